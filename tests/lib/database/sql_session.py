"""Database sessions whose statements return their rows or their error number."""

import threading
import time

import pymysql
import pytest

# MariaDB error numbers.
DEADLOCK, NO_REFERENCED_ROW, LOCK_WAIT, SIGNAL, RECORD_CHANGED, READ_ONLY = 1213, 1452, 1205, 1644, 1020, 1792


def read_results(cursor):
    """The rows of the first result. A procedure's error can follow them."""
    rows = tuple(cursor.fetchall())
    while cursor.nextset():
        pass
    return rows


class Session:
    """A connection. A call returns the rows of its last statement, or the number of the first error."""

    def __init__(self, node, user="root", password=""):
        self.connection = pymysql.connect(
            unix_socket=str(node.socket), user=user, password=password, autocommit=True, read_timeout=60
        )

    def __call__(self, *statements):
        for sql in statements:
            with self.connection.cursor() as cursor:
                try:
                    cursor.execute(sql)
                    rows = read_results(cursor)
                except pymysql.MySQLError as error:
                    return error.args[0]
        return rows

    def in_background(self, *statements):
        """Runs the statements in a thread. The thread has .result when it ends."""

        def run():
            thread.result = self(*statements)

        thread = threading.Thread(target=run)
        thread.start()
        return thread


def assert_blocked(thread):
    """The statement was sent, and waits behind the write sets that are not applied yet."""
    time.sleep(0.3)
    assert thread.is_alive()


def login(node, user):
    return pymysql.connect(
        unix_socket=str(node.socket), user=user, password="secret", autocommit=True, read_timeout=20
    )


def execute(connection, sql):
    """Rows of the last statement, or the error number."""
    with connection.cursor() as cursor:
        try:
            cursor.execute(sql)
            return read_results(cursor)
        except pymysql.MySQLError as error:
            return error.args[0]


def signal_text(connection, sql):
    with connection.cursor() as cursor, pytest.raises(pymysql.MySQLError) as caught:
        cursor.execute(sql)
    assert caught.value.args[0] == SIGNAL, caught.value
    return caught.value.args[1]


def statements_of(script):
    """Of a dump, or of the printed SQL."""
    delimiter, lines = ";", []
    for line in script.splitlines():
        if line.startswith("DELIMITER "):
            delimiter = line.split()[1]
        elif lines or (line and not line.startswith(("--", "/*M!999999"))):
            lines.append(line)
            if line.endswith(delimiter):
                yield "\n".join(lines).removesuffix(delimiter)
                lines = []
