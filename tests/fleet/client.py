"""client.py haproxy|beanstalkd LOG: runs in a machine, and logs when its local server works, like work.c."""

import contextlib
import socket
import sys
import time


def haproxy():
    """HAProxy's configuration formats the whole log line."""
    with socket.create_connection(("127.0.0.1", 8099), 1) as link:
        link.sendall(b"GET / HTTP/1.0\r\n\r\n")
        at, run, *epoch = link.makefile().read().partition("\n\n")[2].split()
        return at, run, "".join(epoch) or "-"


def beanstalkd():
    """The time lies between two answers on one connection, so the server was alive then."""
    with socket.create_connection(("127.0.0.1", 11300), 1) as link, link.makefile("rb") as answers:

        def server_id():
            link.sendall(b"stats\r\n")
            _, size = answers.readline().split()
            return answers.read(int(size) + 2).decode().split("\nid: ")[1].split()[0]

        server_id()
        return str(time.time_ns() // 1000), server_id(), "-"


if __name__ == "__main__":
    query = {"haproxy": haproxy, "beanstalkd": beanstalkd}[sys.argv[1]]
    with open(f"/var/log/work/{sys.argv[2]}", "a", buffering=1) as log:
        while True:
            with contextlib.suppress(OSError, ValueError, IndexError):  # no server, or half an answer
                log.write(" ".join(query()) + "\n")
            time.sleep(0.05)
