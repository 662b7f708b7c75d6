"""slow_proxy.py SOCKET...: makes database nodes slow, without loading the machine.

It listens on a loopback port for each socket, and prints the ports. Each node serves one request at a time,
in the order of arrival, also if its client has gone. So more requests mean later answers, as on a node that
lacks CPU. Each line of input sets the seconds that a request takes. The answer is the number of statements
and of logins so far."""

import asyncio
import contextlib
import sys
import time

QUERY = b"\0\3"  # the sequence number and the command, after the packet's length
LOGIN_REQUESTS = 3  # a login takes as long as so many requests


class Proxy:
    service_s = 0.0
    statements = logins = 0


class Node:
    def __init__(self, path):
        self.path, self.busy_until = path, 0.0

    async def wait_turn(self, requests):
        now = time.monotonic()
        self.busy_until = max(self.busy_until, now) + requests * Proxy.service_s
        await asyncio.sleep(self.busy_until - now)

    async def copy(self, reader, writer, from_client):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while data := await reader.read(65536):
                if from_client and data[3:5] == QUERY:
                    Proxy.statements += 1
                    await self.wait_turn(1)
                writer.write(data)

    async def serve(self, client_reader, client_writer):
        Proxy.logins += 1
        await self.wait_turn(LOGIN_REQUESTS)
        reader, writer = await asyncio.open_unix_connection(self.path)
        await asyncio.gather(self.copy(client_reader, writer, True), self.copy(reader, client_writer, False))


async def main():
    servers = [await asyncio.start_server(Node(path).serve, "127.0.0.1", 0) for path in sys.argv[1:]]
    print(*(server.sockets[0].getsockname()[1] for server in servers), flush=True)
    while line := await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline):
        Proxy.service_s = float(line)
        print(Proxy.statements, Proxy.logins, flush=True)


if __name__ == "__main__":
    asyncio.run(main())
