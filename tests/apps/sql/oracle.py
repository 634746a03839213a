# SPDX-License-Identifier: Apache-2.0
"""A real MariaDB server, and a client that gives the same values for the text and the prepared protocol."""
import decimal
import getpass
import os
import struct
import subprocess

import pymysql
from pymysql.constants import COMMAND, FIELD_TYPE, FLAG

from gateways import check, wait_for

# MySQL rounds fractions of a second. MariaDB does so only in this mode.
SQL_MODE = "STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ZERO_DATE,NO_ZERO_IN_DATE,TIME_ROUND_FRACTIONAL"
# These plans convert a value to the type of the column that it is looked up in, and give wrong rows if it does not fit.
OPTIMIZER_SWITCH = "materialization=off,semijoin=off,derived_with_keys=off,subquery_cache=off"
INTEGER_FORMATS = {FIELD_TYPE.TINY: "b", FIELD_TYPE.SHORT: "h", FIELD_TYPE.YEAR: "h", FIELD_TYPE.LONG: "i",
                   FIELD_TYPE.INT24: "i", FIELD_TYPE.LONGLONG: "q"}
DATES = FIELD_TYPE.DATE, FIELD_TYPE.DATETIME, FIELD_TYPE.TIMESTAMP


class MariaDB:
    """Listens only on a socket in the cluster's directory, and ends with the cluster."""

    def __init__(self, cluster):
        data = os.path.join(cluster.dir, "mariadb")
        os.mkdir(data)
        self.socket = os.path.join(data, "socket")
        with open(data + ".log", "wb") as log:
            self.process = subprocess.Popen(
                ["/usr/sbin/mariadbd", "--no-defaults", f"--user={getpass.getuser()}", f"--datadir={data}",
                 f"--socket={self.socket}", "--skip-networking", "--skip-grant-tables", f"--sql-mode={SQL_MODE}",
                 "--character-set-server=utf8mb4", "--default-time-zone=+00:00", "--innodb-buffer-pool-size=32M",
                 "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0",
                 "--innodb-stats-persistent=0", "--innodb-use-native-aio=0", "--debug-no-sync",
                 f"--optimizer-switch={OPTIMIZER_SWITCH}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cluster.helpers.append(self.process)
        wait_for(self.is_ready, "MariaDB to start", 90)

    def is_ready(self):
        check(self.process.poll() is None, f"mariadbd ended with {self.process.poll()}")
        try:
            return self.connect(None).close() is None
        except pymysql.OperationalError:
            return False

    def connect(self, database="db", **options):
        return pymysql.connect(unix_socket=self.socket, user="root", database=database, autocommit=True, **options)


def counted(data):
    return (bytes([len(data)]) if len(data) < 251 else b"\xfd" + len(data).to_bytes(3, "little")) + data


def encode_parameter(value):
    """Its two type bytes, and its bytes."""
    if value is None:
        return bytes([FIELD_TYPE.NULL, 0]), b""
    if isinstance(value, int):
        return bytes([FIELD_TYPE.LONGLONG, 128 * (value >= 1 << 63)]), struct.pack("<Q", value % (1 << 64))
    if isinstance(value, float):
        return bytes([FIELD_TYPE.DOUBLE, 0]), struct.pack("<d", value)
    if isinstance(value, decimal.Decimal):
        return bytes([FIELD_TYPE.NEWDECIMAL, 0]), counted(f"{value:f}".encode())
    if isinstance(value, bytes):
        return bytes([FIELD_TYPE.BLOB, 0]), counted(value)
    return bytes([FIELD_TYPE.VAR_STRING, 0]), counted(value.encode())


def temporal_text(field, data):
    data = data.ljust(12, b"\0")
    if field.type_code == FIELD_TYPE.TIME:
        is_negative, days, hour, minute, second, micros = struct.unpack("<BIBBBI", data)
        text = f"{'-' * is_negative}{days * 24 + hour:02}:{minute:02}:{second:02}"
    else:
        year, month, day, hour, minute, second, micros = struct.unpack_from("<HBBBBBI", data)
        text = f"{year:04}-{month:02}-{day:02}"
        if field.type_code != FIELD_TYPE.DATE:
            text += f" {hour:02}:{minute:02}:{second:02}"
    return (text + f".{micros:06}"[:field.scale + 1] if 0 < field.scale <= 6 else text).encode()


def binary_value(field, packet):
    kind = field.type_code
    if kind in INTEGER_FORMATS:
        letter = INTEGER_FORMATS[kind].upper() if field.flags & FLAG.UNSIGNED else INTEGER_FORMATS[kind]
        return b"%d" % packet.read_struct("<" + letter)[0]
    if kind in (FIELD_TYPE.FLOAT, FIELD_TYPE.DOUBLE):
        return repr(packet.read_struct("<f" if kind == FIELD_TYPE.FLOAT else "<d")[0]).encode()
    data = packet.read_length_coded_string()
    return temporal_text(field, data) if kind in DATES or kind == FIELD_TYPE.TIME else data


class Client:
    """Runs a statement, and returns the count of changed rows, or the rows as bytes, floats and None."""

    def __init__(self, connection):
        self.connection = connection

    def packets_to_end(self, *kind):
        found = []
        while not (packet := self.connection._read_packet(*kind)).is_eof_packet():
            found.append(packet)
        return found

    def result(self, is_binary):
        first = self.connection._read_packet()
        if first.is_ok_packet():
            first.advance(1)
            return first.read_length_encoded_integer()
        fields = [self.connection._read_packet(pymysql.protocol.FieldDescriptorPacket)
                  for _ in range(first.read_length_encoded_integer())]
        self.connection._read_packet()
        found = []
        for packet in self.packets_to_end():
            if is_binary:
                nulls = int.from_bytes(packet.read(1 + (len(fields) + 9) // 8)[1:], "little") >> 2
                row = [None if nulls >> i & 1 else binary_value(field, packet) for i, field in enumerate(fields)]
            else:
                row = [packet.read_length_coded_string() for _ in fields]
            found.append(tuple(float(value) if value and field.type_code in (FIELD_TYPE.FLOAT, FIELD_TYPE.DOUBLE)
                               else value for field, value in zip(fields, row)))
        return found

    def query(self, sql):
        self.connection._execute_command(COMMAND.COM_QUERY, sql)
        return self.result(False)

    def execute(self, sql, parameters):
        self.connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
        statement, *counts = struct.unpack_from("<x4sHH", self.connection._read_packet().get_all_data())
        for _ in filter(None, counts):
            self.packets_to_end()
        request = statement + b"\0\1\0\0\0"
        if parameters:
            types, values = zip(*map(encode_parameter, parameters))
            nulls = sum(1 << i for i, value in enumerate(parameters) if value is None)
            request += nulls.to_bytes((len(parameters) + 7) // 8, "little") + b"\1" + b"".join(types + values)
        try:
            self.connection._execute_command(COMMAND.COM_STMT_EXECUTE, request)
            return self.result(True)
        finally:
            self.connection._execute_command(COMMAND.COM_STMT_CLOSE, statement)
