#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Django's own database tests, from its source package, on leat-sql and on MySQL.

A test that passes on MySQL must pass on leat-sql, or meet a refusal that the manual lists. The package and MySQL's
results are kept in a cache outside the tree.
"""
import glob
import hashlib
import json
import os
import re
import sys
from collections import Counter

from clients import HERE, cached, connect, rows, run
from gateways import check, run_gateway_tests, start_gateways
from oracle import MySQL
from toolchains import interpreter

DJANGO = "Django==6.1.4"
# The modules of a group share a process and a database.
GROUPS = [
    "queries lookup ordering or_lookups xor_lookups null_queries extra_regress raw_query string_lookup",
    "expressions expressions_case expressions_window annotations db_functions custom_lookups dates datetimes",
    "aggregation aggregation_regress filtered_relation basic datatypes timezones reserved_names get_earliest_or_latest",
    "model_fields field_defaults",
    "bulk_create update update_only_fields delete delete_regress get_or_create force_insert_update custom_pk",
    "many_to_many many_to_one one_to_one select_related prefetch_related composite_pk",
    "transactions transaction_hooks select_for_update constraints indexes introspection inspectdb",
    "schema",
    "migrations.test_operations",
]
# A pattern of "test: error", and the words of the manual that document it.
REFUSALS = {
    r"test_explain\..*: \((1064|1235),": "EXPLAIN ANALYZE and FORMAT=JSON",
    "does not support the function CHAR": "functions CHAR",
    "does not support indexes of expressions|supports_expression_indexes": "indexes of expressions",
    r"does not support the collation|test_db_collation_\w+: \(1051,": "the collations of single languages",
}
# These need two transactions to hold locks at once. One of them waits instead, or gets error 1205 or 1213.
TWO_WRITERS = {"get_or_create.tests.UpdateOrCreateTransactionTests.test_creation_in_transaction",
               "select_for_update.tests.SelectForUpdateTests.test_skip_locked_skips_locked_rows",
               "transactions.tests.AtomicMySQLTests.test_implicit_savepoint_rollback"}


def fetch_django(folder):
    pip = interpreter(), "-m", "pip", "--quiet"
    run(*pip, "download", "--no-deps", "--no-binary", "Django", "--dest", folder, DJANGO)
    run("tar", "-xf", *glob.glob(f"{folder}/*.tar.gz"), "--strip-components=1", "-C", folder)
    run(*pip, "install", "--target", f"{folder}/needs", "asgiref==3.14.1", "sqlparse==0.6.1", "mysqlclient==2.3.2")


def run_group(group, results, host, port=""):
    source = cached(f"source of {DJANGO}", fetch_django)
    environment = {**os.environ, "PYTHONPATH": f"{source}:{source}/needs:{HERE}/tools", "PYTHONDONTWRITEBYTECODE": "",
                   "PYTHONPYCACHEPREFIX": f"{source}/compiled", "SUITE_RESULTS": results, "SUITE_HOST": host,
                   "SUITE_PORT": str(port)}
    run(interpreter(), "runtests.py", "--settings=django_suite", "--noinput", "--parallel=1", *group.split(),
        cwd=f"{source}/tests", env=environment)


def outcomes(path):
    """Each test's outcomes: it has several if it has subtests."""
    found = {}
    with open(path, encoding="utf-8") as file:
        for name, *outcome in map(json.loads, file):
            found.setdefault(name, []).append(tuple(outcome))
    return found


def create_databases(connection):
    for name in "default_db", "other_db":
        rows(connection, f"CREATE DATABASE {name}")


def passing_on_mysql(cluster):
    def fetch(folder):
        mysql = MySQL(cluster)
        create_databases(mysql.connect(None))
        for group in GROUPS:
            run_group(group, f"{folder}/results", mysql.socket)
    folder = cached(f"{DJANGO} on MySQL {hashlib.sha256(str(GROUPS).encode()).hexdigest()[:16]}", fetch)
    return [name for name, found in outcomes(f"{folder}/results").items() if found == [("passes", "")]]


def judge(expected, actual):
    refused, faults, passed = {}, [], 0
    for name in expected:
        found = actual.get(name) or actual.get(f"setUpClass ({name.rpartition('.')[0]})", [("did not run", "")])
        passed += found == [("passes", "")]
        for outcome, detail in dict.fromkeys(found):
            known = [words for pattern, words in REFUSALS.items() if re.search(pattern, f"{name}: {detail}")]
            if outcome in ("error", "skipped") and known:
                refused[name] = known[0]
            elif outcome != "passes" and name in TWO_WRITERS:
                refused[name] = "one writer"
            elif outcome != "passes":
                faults.append(f"{name} {outcome}: {detail}")
    print(f"# {passed} of the {len(expected)} tests that pass on MySQL pass.")
    print(f"# Refused: {dict(Counter(refused.values()))}", flush=True)
    check(not faults, "\n".join([f"{len(faults)} faults", *faults]))
    check(len(expected) > 3000 and passed >= 0.98 * len(expected), "too few tests pass")


def suite(cluster):
    manual = " ".join(run("cat", *glob.glob(f"{HERE}/../../../docs/*/sql*.md")).split())
    for words in REFUSALS.values():
        check(words in manual, f"the manual does not say: {words}")
    expected = passing_on_mysql(cluster)
    gateway, = start_gateways(cluster, "sql")
    create_databases(connect(gateway, None))
    for group in GROUPS:
        run_group(group, f"{cluster.dir}/results", "127.0.0.1", gateway.port)
    judge(expected, outcomes(f"{cluster.dir}/results"))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("Django's database tests pass as on MySQL", suite, {"count": 1})]))
