#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Creates a database in leat-sql, then inserts and queries from several threads. Kill a node while it runs.

    examples/sql_threads.py 127.0.0.1:3306 127.0.0.1:3307 127.0.0.1:3308

It needs PyMySQL (Debian: python3-pymysql).
"""
import argparse
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pymysql  # type: ignore

CONFLICT = 1213
UNAVAILABLE = {1297, 2003, 2006, 2013}


class Client:
    """Uses one gateway, and moves to the next when that one fails."""

    def __init__(self, addresses: list[str]) -> None:
        self.addresses = list(addresses)
        self.connection: Any = None

    def run(self, sql: str, *arguments: object) -> Any:
        """A lost connection leaves the outcome unknown, so the statement must be safe to repeat."""
        deadline = time.monotonic() + 120
        while True:
            try:
                if not self.connection:
                    host, port = self.addresses[0].rsplit(":", 1)
                    self.connection = pymysql.connect(host=host, port=int(port), user="root", autocommit=True)
                with self.connection.cursor() as cursor:
                    cursor.execute(sql, arguments or None)
                    return cursor.fetchall()
            except pymysql.MySQLError as error:
                if error.args[0] not in {CONFLICT, *UNAVAILABLE} or time.monotonic() > deadline:
                    raise
                if error.args[0] != CONFLICT:
                    self.connection = None
                    self.addresses.append(self.addresses.pop(0))
                    print(f"error {error.args[0]}: moving to {self.addresses[0]}", flush=True)
                    time.sleep(0.1)


def work(addresses: list[str], run: str, thread: int, count: int) -> None:
    client = Client(addresses)
    for number in range(1, count + 1):
        # The primary key makes a repeated insert harmless.
        client.run("INSERT IGNORE INTO example.events (run, thread, number) VALUES (%s, %s, %s)", run, thread, number)
        if number % 25 == 0:
            seen = client.run("SELECT COUNT(*) FROM example.events WHERE run = %s AND thread = %s", run, thread)[0][0]
            if seen != number:
                raise RuntimeError(f"thread {thread} inserted {number} rows but sees {seen}")
            if number == 25 or number % 500 == 0:
                print(f"thread {thread}: {seen} of {count}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("addresses", nargs="*", default=[f"127.0.0.1:{port}" for port in (3306, 3307, 3308)])
    parser.add_argument("--threads", type=int, default=8)
    parser.add_argument("--rows", type=int, default=5000, help="for each thread")
    options = parser.parse_args()
    client, run = Client(options.addresses), uuid.uuid4().hex
    client.run("CREATE DATABASE IF NOT EXISTS example")
    client.run("CREATE TABLE IF NOT EXISTS example.events (run CHAR(32), thread INT, number INT,"
               " created DATETIME DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (run, thread, number))")
    with ThreadPoolExecutor(options.threads) as pool:
        list(pool.map(lambda thread: work(options.addresses, run, thread, options.rows), range(options.threads)))
    total = client.run("SELECT COUNT(*) FROM example.events WHERE run = %s", run)[0][0]
    print(f"{total} rows, of {options.threads * options.rows} inserted")
    return 0 if total == options.threads * options.rows else 1


if __name__ == "__main__":
    sys.exit(main())
