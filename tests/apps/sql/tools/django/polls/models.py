# SPDX-License-Identifier: Apache-2.0
"""The models of a poll, as in Django's tutorial. With LEAT_SECOND_VERSION they have changed."""
import os

from django.db import models

IS_SECOND_VERSION = "LEAT_SECOND_VERSION" in os.environ


class Question(models.Model):
    question_text = models.CharField(max_length=300 if IS_SECOND_VERSION else 200)
    pub_date = models.DateTimeField()
    if IS_SECOND_VERSION:
        details = models.JSONField(default=dict, blank=True)
        prize = models.DecimalField(max_digits=20, decimal_places=2, default=0, db_index=True)
    else:
        views = models.PositiveIntegerField(default=0)

    def __str__(self):
        return self.question_text


class Choice(models.Model):
    question = models.ForeignKey(Question, on_delete=models.CASCADE)
    choice_text = models.CharField(max_length=200)
    votes = models.IntegerField(default=0)

    if IS_SECOND_VERSION:
        class Meta:
            constraints = [models.UniqueConstraint(fields=["question", "choice_text"], name="one_of_each"),
                           models.CheckConstraint(condition=models.Q(votes__gte=0), name="counts_up")]
