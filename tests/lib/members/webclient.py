"""An HTTP client whose sockets are in a host's network namespace."""

import ctypes
import http.client
import os
import socket
import ssl

CLONE_NEWNET = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)
OWN_NETNS = os.open("/proc/self/ns/net", os.O_RDONLY | os.O_CLOEXEC)


def enter(fd):
    if libc.setns(fd, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def connect_from(node, address, timeout=5.0):
    """Connects from that host to (address, port). The thread enters the namespace only for socket()."""
    target = os.open(f"/run/netns/{node.ns}", os.O_RDONLY)
    try:
        enter(target)
        connection = socket.socket()
    finally:
        enter(OWN_NETNS)
        os.close(target)
    connection.settimeout(timeout)
    connection.connect(address)
    return connection


class Reply:
    def __init__(self, response):
        self.status = response.status
        self.headers = response.headers
        self.body = response.read().decode()


def read_reply(connection, method="GET"):
    """A reply that is cut short raises OSError, like every other broken connection."""
    response = http.client.HTTPResponse(connection, method=method)
    response.begin()
    try:
        return Reply(response)
    except http.client.IncompleteRead as error:
        raise ConnectionError(f"the reply is cut short: {error!r}") from error


def http_request(node, address, path, method="GET", headers=None, tls=None, timeout=5.0):
    """One request on a new connection. TLS is the CA certificate for HTTPS."""
    with connect_from(node, address, timeout) as plain:
        connection = plain
        if tls:
            context = ssl.create_default_context(cafile=str(tls))
            connection = context.wrap_socket(plain, server_hostname=address[0])
        lines = [f"{method} {path} HTTP/1.1", f"Host: {address[0]}", "Connection: close"]
        lines += [f"{k}: {v}" for k, v in (headers or {}).items()]
        connection.sendall(("\r\n".join(lines) + "\r\n\r\n").encode())
        return read_reply(connection, method)
