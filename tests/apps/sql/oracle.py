# SPDX-License-Identifier: Apache-2.0
"""Real MySQL and MariaDB servers, and a client that gives the same values for the text and the prepared protocol."""
import decimal
import getpass
import os
import shutil
import struct
import subprocess
from typing import NamedTuple

import pymysql
from pymysql.constants import COMMAND, FIELD_TYPE, FLAG

from clients import HERE, cached, run
from gateways import check, wait_for
from tap import Skip

INTEGER_FORMATS = {FIELD_TYPE.TINY: "b", FIELD_TYPE.SHORT: "h", FIELD_TYPE.YEAR: "h", FIELD_TYPE.LONG: "i",
                   FIELD_TYPE.INT24: "i", FIELD_TYPE.LONGLONG: "q"}
REAL_FORMATS = {FIELD_TYPE.FLOAT: "f", FIELD_TYPE.DOUBLE: "d"}
TEMPORALS = FIELD_TYPE.DATE, FIELD_TYPE.DATETIME, FIELD_TYPE.TIMESTAMP, FIELD_TYPE.TIME
Row = tuple[bytes | float | None, ...]


class Field(NamedTuple):
    type: int
    flags: int
    scale: int


class Server:
    """Listens only on a socket in the cluster's directory, and ends with the cluster. root has no password."""

    def is_ready(self):
        check(self.process.poll() is None, f"the server ended with {self.process.poll()}")
        try:
            return self.connect(None).close() is None
        except pymysql.OperationalError:
            return False

    def connect(self, database="db", **options):
        return pymysql.connect(unix_socket=self.socket, user="root", database=database, autocommit=True, **options)


class MySQL(Server):
    """MySQL 8.4 with named time zones. `options` go to mysqld."""

    def __init__(self, cluster, *options):
        found = subprocess.run([f"{HERE}/../../../tools/toolchain.sh", "mysql"], capture_output=True, text=True)
        if found.returncode == 77:
            raise Skip(found.stderr.splitlines()[-1])
        check(found.returncode == 0, found.stderr)
        self.programs = found.stdout.strip() + "/bin"
        version = run(f"{self.programs}/mysqld", "--version").split(" Ver ")[1].split()[0]
        data = shutil.copytree(cached(f"mysql {version}", self.initialize) + "/data", f"{cluster.dir}/mysql")
        self.socket = os.path.join(data, "socket")
        with open(data + ".log", "wb") as log:
            self.process = subprocess.Popen([*self.command(data), f"--socket={self.socket}", *options],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cluster.helpers.append(self.process)
        wait_for(self.is_ready, "MySQL to start", 90)

    def command(self, data):
        return [f"{self.programs}/mysqld", "--no-defaults", f"--user={getpass.getuser()}", f"--datadir={data}",
                "--skip-networking", "--loose-mysqlx=0", "--skip-log-bin", "--performance-schema=0", "--tls-version=",
                "--default-time-zone=+00:00", "--innodb-buffer-pool-size=64M", "--innodb-redo-log-capacity=16M",
                "--innodb-log-buffer-size=4M", "--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync",
                "--innodb-doublewrite=0", "--innodb-file-per-table=0", "--innodb-stats-persistent=0",
                "--innodb-use-native-aio=0", "--innodb-log-writer-threads=0", "--secure-file-priv=NULL",
                "--character-set-server=utf8mb4", "--collation-server=utf8mb4_general_ci"]

    def initialize(self, folder):
        with open(f"{folder}/zones.sql", "w", encoding="utf-8") as script:
            script.write("USE mysql;\n" + run(f"{self.programs}/mysql_tzinfo_to_sql", "/usr/share/zoneinfo"))
        run(*self.command(f"{folder}/data"), "--initialize-insecure", f"--init-file={script.name}")


class MariaDB(Server):
    def __init__(self, cluster):
        data = os.path.join(cluster.dir, "mariadb")
        os.mkdir(data)
        self.socket = os.path.join(data, "socket")
        with open(data + ".log", "wb") as log:
            self.process = subprocess.Popen(
                ["/usr/sbin/mariadbd", "--no-defaults", f"--user={getpass.getuser()}", f"--datadir={data}",
                 f"--socket={self.socket}", "--skip-networking", "--skip-grant-tables",
                 "--character-set-server=utf8mb4", "--default-time-zone=+00:00", "--innodb-buffer-pool-size=32M",
                 "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0",
                 "--innodb-stats-persistent=0", "--innodb-use-native-aio=0", "--debug-no-sync",
                 "--loose-character-set-collations="],  # from 11.5 on, utf8mb4 would default to a UCA collation
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cluster.helpers.append(self.process)
        wait_for(self.is_ready, "MariaDB to start", 90)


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


def temporal_text(field: Field, data: bytes) -> bytes:
    data = data.ljust(12, b"\0")
    if field.type == FIELD_TYPE.TIME:
        is_negative, days, hour, minute, second, micros = struct.unpack("<BIBBBI", data)
        text = f"{'-' * is_negative}{days * 24 + hour:02}:{minute:02}:{second:02}"
    else:
        year, month, day, hour, minute, second, micros = struct.unpack_from("<HBBBBBI", data)
        text = f"{year:04}-{month:02}-{day:02}"
        if field.type != FIELD_TYPE.DATE:
            text += f" {hour:02}:{minute:02}:{second:02}"
    return (text + f".{micros:06}"[:field.scale + 1] if 0 < field.scale <= 6 else text).encode()


def read_number(packet: bytes, at: int) -> tuple[int, int]:
    """A length-encoded integer, and the position after it."""
    if packet[at] < 251:
        return packet[at], at + 1
    end = at + {252: 3, 253: 4, 254: 9}[packet[at]]
    return int.from_bytes(packet[at + 1:end], "little"), end


def text_row(fields: list[Field], packet: bytes) -> Row:
    row, at = [], 0
    for field in fields:
        if packet[at] == 251:
            value, at = None, at + 1
        else:
            length, begin = read_number(packet, at)
            at = begin + length
            value = float(packet[begin:at]) if field.type in REAL_FORMATS else packet[begin:at]
        row.append(value)
    return tuple(row)


def binary_row(fields: list[Field], packet: bytes) -> Row:
    row, at = [], 1 + (len(fields) + 9) // 8
    nulls = int.from_bytes(packet[1:at], "little") >> 2
    for i, field in enumerate(fields):
        if nulls >> i & 1:
            value = None
        elif letter := INTEGER_FORMATS.get(field.type):
            begin, at = at, at + struct.calcsize(letter)
            value = b"%d" % int.from_bytes(packet[begin:at], "little", signed=not field.flags & FLAG.UNSIGNED)
        elif letter := REAL_FORMATS.get(field.type):
            value, at = struct.unpack_from("<" + letter, packet, at)[0], at + struct.calcsize(letter)
        else:
            length, begin = read_number(packet, at)
            at = begin + length
            value = temporal_text(field, packet[begin:at]) if field.type in TEMPORALS else packet[begin:at]
        row.append(value)
    return tuple(row)


class Rows(NamedTuple):
    """A result as it was sent. Most comparisons need no more."""
    definitions: list[bytes]
    packets: list[bytes]
    is_binary: bool

    def fields(self) -> list[Field]:
        return [Field(*struct.unpack("<BHB", packet[-6:-2])) for packet in self.definitions]

    def values(self) -> list[Row]:
        fields = self.fields()
        return [(binary_row if self.is_binary else text_row)(fields, packet) for packet in self.packets]


Outcome = int | Rows | pymysql.MySQLError
Request = tuple[str, list | None]  # without parameters, it uses the text protocol


def attempt(action, *arguments):
    try:
        return action(*arguments)
    except pymysql.MySQLError as error:
        return error


def execution(statement: bytes, parameters: list) -> bytes:
    request = statement + b"\0\1\0\0\0"
    if parameters:
        types, values = zip(*map(encode_parameter, parameters))
        nulls = sum(1 << i for i, value in enumerate(parameters) if value is None)
        request += nulls.to_bytes((len(parameters) + 7) // 8, "little") + b"\1" + b"".join(types + values)
    return request


class Client:
    """Runs a statement, and returns the count of changed rows, or the rows as bytes, floats and None.

    It reads the packets itself, because PyMySQL would take most of a comparison's time.
    """

    def __init__(self, connection):
        self.connection = connection

    def send(self, *commands: tuple[int, bytes]) -> None:
        self.connection._sock.sendall(b"".join(struct.pack("<IB", len(data) + 1, command) + data
                                               for command, data in commands))

    def packet(self) -> bytes:
        read = self.connection._rfile.read
        packet = read(int.from_bytes(read(4)[:3], "little"))
        if not packet or packet[0] == 255:
            check(packet, "the server closed the connection")
            pymysql.err.raise_mysql_exception(packet)
        return packet

    def packets_to_end(self) -> list[bytes]:
        found = []
        while (packet := self.packet())[0] != 254:
            found.append(packet)
        return found

    def reply(self, is_binary: bool) -> int | Rows:
        first = self.packet()
        if first[0] == 0:
            return read_number(first, 1)[0]
        return Rows(self.packets_to_end(), self.packets_to_end(), is_binary)

    def statement_id(self) -> bytes:
        statement, *counts = struct.unpack_from("<x4sHH", self.packet())
        for _ in filter(None, counts):
            self.packets_to_end()
        return statement

    def run_all(self, requests: list[Request]) -> list[Outcome]:
        """Prepares in one round trip and executes in another. The requests must fit the socket's buffer."""
        self.send(*((COMMAND.COM_STMT_PREPARE, sql.encode()) for sql, parameters in requests if parameters is not None))
        ids = [None if parameters is None else attempt(self.statement_id) for _, parameters in requests]
        commands = []
        for (sql, parameters), statement in zip(requests, ids):
            if statement is None:
                commands.append((COMMAND.COM_QUERY, sql.encode()))
            elif isinstance(statement, bytes):
                commands.append((COMMAND.COM_STMT_EXECUTE, execution(statement, parameters)))
                commands.append((COMMAND.COM_STMT_CLOSE, statement))
        self.send(*commands)
        return [statement if isinstance(statement, Exception) else attempt(self.reply, statement is not None)
                for statement in ids]

    def execute(self, sql: str, parameters: list | None) -> int | list[Row]:
        reply, = self.run_all([(sql, parameters)])
        if isinstance(reply, Exception):
            raise reply
        return reply if isinstance(reply, int) else reply.values()

    def query(self, sql: str) -> int | list[Row]:
        return self.execute(sql, None)
