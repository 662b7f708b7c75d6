"""tls_proxy.py LISTEN-ADDRESS PORT SERVER-ADDRESS CERTIFICATE KEY: a database proxy that ends TLS.

It presents its own certificate, and passes everything on. It prints "login:USER" for each login that a
client sends, and "statement" for each statement."""

import contextlib
import os
import select
import socket
import ssl
import sys
import threading

COM_QUERY = b"\0\3"  # the packet's number, and the command
USER_OFFSET = 36  # in the packet of a login

address, port, server_address, certificate, key = sys.argv[1:]
as_server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
as_server.load_cert_chain(certificate, key)
as_client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
as_client.check_hostname, as_client.verify_mode = False, ssl.CERT_NONE


def report(word):
    os.write(1, f"{word}\n".encode())  # in one piece: there are several threads


def read_packet(source):
    header = source.recv(4, socket.MSG_WAITALL)
    return header + source.recv(int.from_bytes(header[:3], "little"), socket.MSG_WAITALL)


def relay(client, server):
    data = client.recv(1 << 16)
    if data:
        report("login:" + data[USER_OFFSET:].split(b"\0")[0].decode())
    server.sendall(data)
    for end in client, server:
        end.setblocking(False)  # a session ticket makes a socket readable, and is no data
    while data:
        for source in select.select([client, server], [], [])[0]:
            with contextlib.suppress(ssl.SSLWantReadError):
                data = source.recv(1 << 16)
                if source is client and data[3:5] == COM_QUERY:
                    report("statement")
                (server if source is client else client).sendall(data)
            if not data:
                break


def serve(client):
    with contextlib.suppress(OSError), client, socket.create_connection((server_address, 3306)) as server:
        client.sendall(read_packet(server))  # the greeting
        server.sendall(read_packet(client))  # the request for TLS
        with as_client.wrap_socket(server) as inner, as_server.wrap_socket(client, server_side=True) as outer:
            relay(outer, inner)


with socket.create_server((address, int(port))) as listener:
    print("ready", flush=True)
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
