"""faulty_proxy.py PORT SOCKET MODE-FILE: a proxy to a database socket that injects faults.

It reads the mode before every chunk: pass, silent (accepts, but forwards nothing), garbage (replaces the
server's bytes with random ones), or reset (half a reply, then RST)."""

import os
import pathlib
import select
import socket
import struct
import sys
import threading


def reset(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def serve(client, path, mode_file):
    server = socket.socket(socket.AF_UNIX)
    server.connect(path)
    while True:
        ready, _, _ = select.select([client, server], [], [], 0.05)
        current = mode_file.read_text().strip()
        if current == "silent":
            # Read nothing, so that sent data stays unanswered while this mode lasts.
            threading.Event().wait(0.05)
            continue
        for end in ready:
            data = end.recv(65536)
            if not data:
                client.close()
                server.close()
                return
            if end is client:
                server.sendall(data)
            elif current == "garbage":
                client.sendall(os.urandom(len(data)))
            elif current == "reset":
                client.sendall(data[: len(data) // 2])
                reset(client)
                return
            else:
                client.sendall(data)


def serve_quietly(*args):
    try:
        serve(*args)
    except OSError:
        pass


if __name__ == "__main__":
    listener = socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=64)
    print("ready", flush=True)
    while True:
        threading.Thread(
            target=serve_quietly,
            args=(listener.accept()[0], sys.argv[2], pathlib.Path(sys.argv[3])),
            daemon=True,
        ).start()
