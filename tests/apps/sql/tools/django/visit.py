# SPDX-License-Identifier: Apache-2.0
"""Uses the site. It prints "halfway", and then reads the port of another gateway from its input."""
import datetime
from decimal import Decimal

import django
from django.apps import apps
from django.db import IntegrityError, OperationalError, connection, transaction
from django.db.models import Avg, Count, F, Sum
from django.db.models.functions import TruncMonth
from django.test import Client

DAY = datetime.datetime(2024, 2, 29, 12, tzinfo=datetime.timezone.utc)


def page(response, status=200):
    assert response.status_code == status, (response.status_code, response.content[-3000:])
    return response.content.decode()


def add_question(client, text):
    page(client.post("/admin/polls/question/add/", {
        "question_text": text, "pub_date_0": "2024-02-29", "pub_date_1": "12:00", "prize": "1000000000000000.01",
        "details": '{"topic": "food", "rank": 3}', "choice_set-TOTAL_FORMS": 2, "choice_set-INITIAL_FORMS": 0,
        "choice_set-0-choice_text": "Yes", "choice_set-0-votes": 0,
        "choice_set-1-choice_text": "No", "choice_set-1-votes": 0}), 302)
    return apps.get_model("polls.Question").objects.get(question_text=text)


def query(questions, choices):
    assert questions.aggregate(total=Sum("prize"))["total"] == Decimal("2000000000000000.02")
    assert questions.filter(details__topic="food", details__rank__gt=2, details__has_key="rank").count() == 2
    assert questions.filter(question_text__iregex="^T.A", pub_date__year=2024, pub_date__week_day=5).count() == 1
    assert questions.filter(pub_date__lt=F("pub_date") + datetime.timedelta(microseconds=1)).count() == 2
    months = questions.annotate(month=TruncMonth("pub_date")).values_list("month").annotate(Count("id"))
    assert list(months) == [(DAY.replace(day=1, hour=0), 2)]
    assert choices.aggregate(mean=Avg("votes"))["mean"] == 0.5
    assert "polls_choice" in choices.filter(votes=1).explain()
    with transaction.atomic():
        first = questions.select_for_update(skip_locked=True).earliest("id")
        try:
            with transaction.atomic():
                choices.create(question=first, choice_text="YES")
            raise AssertionError("a duplicate choice was stored")
        except IntegrityError:
            assert choices.filter(question__question_text="Tea?", votes=0).delete()[0] == 1


def main():
    django.setup()
    questions, choices = (apps.get_model("polls", name).objects for name in ("Question", "Choice"))
    apps.get_model("auth.User").objects.create_superuser("admin", password="secret")
    client = Client()
    page(client.post("/admin/login/?next=/admin/", {"username": "admin", "password": "secret"}), 302)
    tea = add_question(client, "Tea?")
    assert client.post(f"/polls/{tea.id}/vote/", {"choice": "yes"}).json() == {"Yes": 1, "No": 0}

    print("halfway", flush=True)
    port = input()
    try:
        questions.count()
        raise AssertionError("the first gateway still answers")
    except OperationalError:
        connection.close()
        connection.settings_dict["PORT"] = port  # as a load balancer would choose

    assert client.post(f"/polls/{tea.id}/vote/", {"choice": "yes"}).json() == {"Yes": 2, "No": 0}
    cake = add_question(client, "Cake?")
    assert "added successfully" in page(client.get("/admin/"))
    listing = page(client.get("/admin/polls/question/?q=CAKE&pub_date__year=2024"))
    assert "Cake?" in listing and "Tea?" not in listing and "February" in listing
    for path in "auth/user/", "auth/user/1/change/", f"polls/question/{tea.id}/history/":
        page(client.get("/admin/" + path))
    query(questions, choices)
    page(client.post(f"/admin/polls/question/{cake.id}/delete/", {"post": "yes"}), 302)
    assert list(choices.values_list("question__question_text", "votes")) == [("Tea?", 2)]
    print("done")


main()
