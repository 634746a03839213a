# SPDX-License-Identifier: Apache-2.0
"""The settings of Django's own tests, and a runner that appends each test's outcome to the file SUITE_RESULTS."""
import json
import os
import sys
import unittest

from django.db import Error, connection
from django.db.backends.mysql.features import DatabaseFeatures
from django.test.runner import DiscoverRunner

DATABASES = {alias: {"ENGINE": "django.db.backends.mysql", "NAME": alias + "_db", "USER": "root",
                     "HOST": os.environ["SUITE_HOST"], "PORT": os.environ["SUITE_PORT"]}
             for alias in ("default", "other")}
SECRET_KEY = "of the tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False
TEST_RUNNER = "django_suite.Runner"
IS_LEAT = bool(os.environ["SUITE_PORT"])
# These modules cannot start if a model is refused. The tests that are skipped instead count as refused.
if IS_LEAT and {"inspectdb", "model_fields"} & set(sys.argv):
    DatabaseFeatures.test_collations = {"non_default": "utf8mb4_unicode_ci", "virtual": "utf8mb4_unicode_ci"}
    DatabaseFeatures.supports_expression_indexes = False


def record(test, outcome, detail=""):
    with open(os.environ["SUITE_RESULTS"], "a", encoding="utf-8") as file:
        print(json.dumps([getattr(test, "test_case", test).id(), outcome, detail[:600]]), file=file)


def record_exception(test, exception):
    """The server's first error explains the exceptions that follow it."""
    first, cause = None, exception
    while cause:
        if isinstance(cause, Error) and cause.args and isinstance(cause.args[0], int):
            first = cause
        cause = cause.__cause__ or cause.__context__
    record(test, "error" if first else "differs", str(first) if first else repr(exception))


class Result(unittest.TextTestResult):
    def stopTest(self, test):
        """A test of `schema` that meets an error leaves its index in a model that later tests use."""
        super().stopTest(test)
        if test.id().startswith("schema.tests."):
            sys.modules["schema.models"].Book._meta.indexes = []

    def addSuccess(self, test):
        record(test, "passes")

    def addSkip(self, test, reason):
        record(test, "skipped", reason)

    def addError(self, test, err):
        super().addError(test, err)
        record_exception(test, err[1])

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        if err:
            self.addError(subtest, err)


class Runner(DiscoverRunner):
    def get_resultclass(self):
        return Result

    def setup_databases(self, **kwargs):
        databases = super().setup_databases(**kwargs)
        if IS_LEAT:  # Django asks for READ COMMITTED
            connection.cursor().execute("ALTER DATABASE test_default_db LEAT_ISOLATION = 'requested'")
        return databases

    def suite_result(self, suite, result, **kwargs):
        return 0  # an exit status means that the tests could not run
