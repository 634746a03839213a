# SPDX-License-Identifier: Apache-2.0
"""The poll's pages, and its place in the admin."""
from django.contrib import admin
from django.db.models import F
from django.http import JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path

from .models import Choice, Question


class ChoiceInline(admin.TabularInline):
    model = Choice


@admin.register(Question)
class QuestionAdmin(admin.ModelAdmin):
    inlines = [ChoiceInline]
    list_display = ["question_text", "pub_date"]
    list_filter = ["pub_date"]
    search_fields = ["question_text"]
    date_hierarchy = "pub_date"


def vote(request, question_id):
    question = get_object_or_404(Question, pk=question_id)
    choice = question.choice_set.get(choice_text=request.POST["choice"])
    choice.votes = F("votes") + 1
    choice.save()
    return JsonResponse(dict(question.choice_set.values_list("choice_text", "votes")))


urlpatterns = [path("polls/<int:question_id>/vote/", vote), path("admin/", admin.site.urls)]
