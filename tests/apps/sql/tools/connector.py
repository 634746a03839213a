# SPDX-License-Identifier: Apache-2.0
"""mysql-connector-python against leat-sql, with and without its C extension. Usage: connector.py PORT PASSWORD"""
import datetime
import decimal
import sys

from mysql import connector

ROW = ("it's é", decimal.Decimal("19.90"), datetime.datetime(2024, 2, 29, 1, 2, 3, 456), datetime.date(1999, 1, 2),
       datetime.timedelta(hours=30, seconds=1), 0.5, -5, None)

port, password = sys.argv[1:]
for is_pure, is_prepared in (True, False), (True, True), (False, False), (False, True):
    connection = connector.connect(host="127.0.0.1", port=int(port), user="root", password=password, database="db",
                                   use_pure=is_pure)
    cursor = connection.cursor(prepared=is_prepared)
    cursor.execute("DROP TABLE IF EXISTS p")
    cursor.execute("CREATE TABLE p (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(9), b DECIMAL(6,2),"
                   " c DATETIME(6), d DATE, e TIME, f DOUBLE, g SMALLINT, h INT)")
    for end in connection.commit, connection.rollback:
        cursor.execute("INSERT INTO p VALUES (NULL, %s, %s, %s, %s, %s, %s, %s, %s)", (*ROW[:4], "30:00:01", *ROW[5:]))
        end()
    connection.reset_session()
    cursor = connection.cursor(prepared=is_prepared)
    cursor.execute("SELECT * FROM p WHERE g < %s", (0,))
    found = cursor.fetchall()
    assert found == [(1, *ROW)], found
    connection.close()
print("done")
