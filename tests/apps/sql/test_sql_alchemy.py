#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""SQLAlchemy's dialect suite, from its source package, on leat-sql and on MySQL 8.4.

What MySQL passes, leat-sql must pass or refuse with an error that the manual lists.
"""
import collections
import glob
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

from clients import HERE, cached, connect, rows, run
from gateways import PATIENCE, check, run_gateway_tests, start_gateways
from oracle import MySQL
from test_sql_schema import run_script
from toolchains import interpreter

# The suite of 2.1.11 needs NATIONAL CHAR and CAST AS FLOAT, which leat-sql lacks. test_sql_tools.py uses that release.
SQLALCHEMY = "SQLAlchemy==2.0.36"
PACKAGES = "pytest==9.2.0", "PyMySQL==1.2.4", "typing-extensions==4.16.0"
REFERENCE_PASSES_MIN = 1300
# A pattern for a test's name and fault, and the words with which the manual lists the refusal.
REFUSALS = {
    "leat-sql does not support .* more than one database": "that uses two databases",
    "1305, 'FUNCTION REGEXP_REPLACE": "REGEXP_REPLACE",
    # Their table is MyISAM. Its foreign key refuses the DELETE between two tests, and the suite ignores that error.
    r"^CTETest\..* failed on setup .*Duplicate entry '1'": "violates a foreign key of a MyISAM table",
}


def fetch(path):
    pip = interpreter(), "-m", "pip", "--quiet"
    run(*pip, "install", "--no-compile", "--target", f"{path}/packages", *PACKAGES)
    run(*pip, "download", "--no-deps", "--no-binary", "SQLAlchemy", "--dest", path, SQLALCHEMY)
    run("tar", "-xf", *glob.glob(f"{path}/*.tar.gz"), "--strip-components=1", "-C", path)


def run_suite(connection, address, folder, *options):
    source = cached(" ".join([SQLALCHEMY, *PACKAGES]), fetch)
    for name in "test", "test_schema":
        rows(connection, f"CREATE DATABASE {name}")
    done = subprocess.run(
        [interpreter(), "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=native", "--maxfail=0", *options,
         f"--junitxml={folder}/results.xml", f"--dburi=mysql+pymysql://root@{address}", "test/dialect/test_suite.py"],
        cwd=source, env={**os.environ, "PYTHONPATH": f"{source}/lib:{source}/packages:{HERE}/tools"},
        capture_output=True, text=True, timeout=600 * PATIENCE)
    check(done.returncode in (0, 1), done.stdout[-2000:] + done.stderr[-2000:])


def outcomes(folder):
    """Why each test did not pass, or an empty text. A class's name ends in the server's version."""
    found = collections.defaultdict(str)
    for case in ElementTree.parse(f"{folder}/results.xml").iter("testcase"):
        name = re.sub(r".*test_suite\.|_mysql\+.*", "", case.get("classname")) + "." + case.get("name")
        found[name] += "".join(f"{fault.tag}: {fault.get('message')}" for fault in case
                               if fault.tag in ("failure", "error", "skipped"))
    return dict(found)


def dialect_suite(cluster):
    def run_reference(folder):
        mysql = MySQL(cluster, "--innodb-file-per-table=1")
        run_suite(mysql.connect(None), f"/test?unix_socket={mysql.socket}", folder)
    reference = outcomes(cached(f"{SQLALCHEMY} on MySQL 8.4", run_reference))
    expected = [name for name, fault in reference.items() if not fault]
    check(len(expected) >= REFERENCE_PASSES_MIN, f"MySQL passes only {len(expected)} tests")

    gateway, = start_gateways(cluster, "sql")
    run_suite(connect(gateway, None), f"127.0.0.1:{gateway.port}/test", cluster.dir, "-p", "alchemy_one_database")
    actual = outcomes(cluster.dir)
    faults = {name: fault for name in expected if (fault := actual.get(name, "did not run"))}
    print(f"# leat-sql passes {len(expected) - len(faults)} of the {len(expected)} tests that MySQL passes")
    for name, fault in faults.items():
        print(f"# {name}: {' '.join(fault.split())[:400]}")
    unlisted = [name for name, fault in faults.items() if not re.search("|".join(REFUSALS), f"{name} {fault}")]
    check(not unlisted, f"{len(unlisted)} tests fail without a documented refusal: {unlisted[:10]}")
    check(len(faults) <= 0.02 * len(expected), f"{len(faults)} tests are refused")
    with open(f"{HERE}/../../../docs/reference/sql-dialect.md", encoding="utf-8") as page:
        manual = " ".join(page.read().split())
    for words in REFUSALS.values():
        check(words in manual, f"the manual lacks '{words}'")


def schema_script(cluster):
    mysql = MySQL(cluster, "--innodb-file-per-table=1")
    rows(mysql.connect(None), "CREATE DATABASE db")
    run_script(mysql.connect(conv={}, use_unicode=False), "error 1235")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("SQLAlchemy's dialect suite gives MySQL's results", dialect_suite, {"count": 1}),
                                ("MySQL gives the results of schema.txt", schema_script, {"count": 1})]))
