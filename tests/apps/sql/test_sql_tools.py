#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-sql with migration tools and ORMs, unmodified. Each creates a schema, changes it, reflects it and uses it.

The programs are in tools/. Their libraries go to a cache outside the tree. Each test also lints its program.
"""
import glob
import hashlib
import os
import shutil
import subprocess
import sys

from clients import HERE, cached, equal, new_database, run
from gateways import PATIENCE, check, run_gateway_tests, start_gateways
from toolchains import MAVEN_PLUGIN, go_tool, interpreter, jdk_tool

TOOLS = os.path.join(HERE, "tools")
DJANGO = "Django==6.1.4", "mysqlclient==2.3.2"
ALCHEMY = "SQLAlchemy==2.1.11", "alembic==1.21.0", "PyMySQL==1.2.4"


def start(cluster):
    gateways = start_gateways(cluster, "sql")
    new_database(gateways[0])
    return gateways


def python_environment(python, wanted, **more):
    packages = cached(" ".join([*wanted, os.path.basename(python)]), lambda path: run(
        python, "-m", "pip", "install", "--quiet", "--target", path, *wanted))
    return {**os.environ, "PYTHONPATH": packages, **more}


def cached_for(manifest, *command):
    """The folder in which a command has fetched what a manifest names."""
    def fetch(path):
        shutil.copy(manifest, path)
        run(*command, cwd=path)
    with open(manifest, "rb") as file:
        return cached(f"{command[0]} {hashlib.sha256(file.read()).hexdigest()[:16]}", fetch)


def copy_of(cluster, name):
    return shutil.copytree(os.path.join(TOOLS, name), os.path.join(cluster.dir, name))


def django(cluster):
    first, second, _ = start(cluster)
    site = copy_of(cluster, "django")
    environment = python_environment(interpreter(), DJANGO, DJANGO_SETTINGS_MODULE="settings",
                                     LEAT_SQL_PORT=str(first.port))

    def manage(*words):
        return run(interpreter(), "-m", "django", *words, cwd=site, env=environment)
    manage("makemigrations", "polls")
    manage("migrate")
    environment["LEAT_SECOND_VERSION"] = "1"
    manage("makemigrations", "polls", "--no-input")
    check("Applying polls.0002" in manage("migrate"), "there was no second migration")
    models = manage("inspectdb", "polls_question", "polls_choice")
    for line in ("details = models.JSONField()", "prize = models.DecimalField(max_digits=20, decimal_places=2)",
                 "question = models.ForeignKey(PollsQuestion", "unique_together = (('question', 'choice_text'),)"):
        check(line in models, models)

    visitor = subprocess.Popen([interpreter(), "visit.py"], cwd=site, env=environment, text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    cluster.helpers.append(visitor)
    equal(visitor.stdout.readline(), "halfway\n")
    first.kill()
    first.node.kill()
    equal(visitor.communicate(f"{second.port}\n", timeout=240 * PATIENCE)[0], "done\n")
    environment["LEAT_SQL_PORT"] = str(second.port)
    manage("migrate", "polls", "zero")


def alchemy(cluster):
    equal(run(interpreter(), "-W", "error", os.path.join(TOOLS, "alchemy.py"), str(start(cluster)[0].port),
              env=python_environment(interpreter(), ALCHEMY)), "done\n")


def gorm(cluster):
    folder, program = os.path.join(TOOLS, "gorm"), os.path.join(cluster.dir, "gorm")
    equal(run(*go_tool("gofmt"), "-l", folder), "")
    run(*go_tool(), "vet", ".", cwd=folder)
    run(*go_tool(), "build", "-buildvcs=false", "-o", program, ".", cwd=folder)
    equal(run(program, str(start(cluster)[0].port)).splitlines()[-1], "done")


def node(cluster, program):
    folder = copy_of(cluster, "node")
    packages = cached_for(os.path.join(folder, "package.json"), "npm", "install", "--ignore-scripts", "--no-audit")
    os.symlink(os.path.join(packages, "node_modules"), os.path.join(folder, "node_modules"))
    run("node_modules/.bin/eslint", program, "eslint.config.js", cwd=folder)
    equal(run("node", program, str(start(cluster)[0].port), cwd=folder), "done\n")


def java(cluster):
    folder = copy_of(cluster, "java")
    packages = cached_for(os.path.join(folder, "pom.xml"), "mvn", "-B", "-q", "-DoutputDirectory=.",
                          f"{MAVEN_PLUGIN}:copy-dependencies")
    path = ":".join([folder, *glob.glob(os.path.join(packages, "*.jar"))])
    run(jdk_tool("javac"), "-Xlint:all", "-Werror", "-cp", path, "Tools.java", cwd=folder)
    ports = [str(gateway.port) for gateway in start(cluster)[:2]]
    equal(run(jdk_tool(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, "Tools", folder, *ports),
          "done\n")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("Django's migrations, a poll application and the admin, while a node is killed", django, {}),
        ("SQLAlchemy and Alembic", alchemy, {"count": 1}),
        ("GORM", gorm, {"count": 1}),
        ("Knex and mysql2", lambda cluster: node(cluster, "use_knex.js"), {"count": 1}),
        ("Sequelize", lambda cluster: node(cluster, "use_sequelize.js"), {"count": 1}),
        ("Flyway through two gateways, and Connector/J's metadata", java, {}),
    ]))
