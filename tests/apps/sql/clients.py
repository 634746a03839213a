# SPDX-License-Identifier: Apache-2.0
"""Stock clients for the tests of leat-sql."""
import ctypes
import os
import re
import subprocess
import sys
import tempfile

import pymysql

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
from gateways import PATIENCE, check  # noqa: E402

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache")), "leat")


def connect(gateway, database="db", **options):
    return pymysql.connect(**{"host": "127.0.0.1", "port": gateway.port, "user": "root", "database": database,
                              "autocommit": True, "read_timeout": 120 * PATIENCE, **options})


def rows(connection, sql, *arguments):
    with connection.cursor() as cursor:
        cursor.execute(sql, arguments or None)
        return list(cursor.fetchall())


def error_of(action, *arguments, **options):
    """MySQL's error number, or None."""
    try:
        action(*arguments, **options)
    except pymysql.MySQLError as error:
        return error.args[0]
    return None


def equal(actual, expected):
    check(actual == expected, f"got {str(actual)[:2000]}, expected {str(expected)[:2000]}")


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=240 * PATIENCE, **options)
    check(done.returncode == 0, f"{command[0]}: exit {done.returncode}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def cached(name, fetch):
    """A folder outside the tree, which `fetch` fills once."""
    path = os.path.join(CACHE, re.sub(r"\W+", "-", name))
    if not os.path.exists(path):
        os.makedirs(CACHE, exist_ok=True)
        partial = tempfile.mkdtemp(dir=CACHE)
        fetch(partial)
        os.rename(partial, path)
    return path


def mariadb(gateway, script, *options):
    return run("mariadb", "--no-defaults", "-h127.0.0.1", f"-P{gateway.port}", "-uroot", "-N", *options, input=script)


def new_database(gateway, *statements):
    """Creates the database `db`, and returns a connection to it."""
    connection = connect(gateway, None)
    for sql in ("CREATE DATABASE db", "USE db", *statements):
        rows(connection, sql)
    return connection


class Native:
    """A connection of MariaDB's C library to the database `db`."""

    def __init__(self, gateway, user, password):
        self.lib = ctypes.CDLL("libmariadb.so.3")
        self.lib.mysql_init.restype = self.lib.mysql_store_result.restype = ctypes.c_void_p
        self.lib.mysql_fetch_row.restype = ctypes.POINTER(ctypes.c_char_p)
        self.handle = ctypes.c_void_p(self.lib.mysql_init(None))
        self.lib.mysql_real_connect(self.handle, b"127.0.0.1", user.encode(), password.encode(), b"db", gateway.port,
                                    None, ctypes.c_ulong(0))
        equal(self.lib.mysql_errno(self.handle), 0)

    def change_user(self, user, password, database):
        """The error number, or 0."""
        self.lib.mysql_change_user(self.handle, user.encode(), password.encode(), database and database.encode())
        return self.lib.mysql_errno(self.handle)

    def query(self, sql):
        """The first value as text, None, or the error number."""
        if self.lib.mysql_query(self.handle, sql.encode()) != 0:
            return self.lib.mysql_errno(self.handle)
        result = ctypes.c_void_p(self.lib.mysql_store_result(self.handle))
        value = self.lib.mysql_fetch_row(result)[0] if result else None
        self.lib.mysql_free_result(result)
        return value and value.decode()
