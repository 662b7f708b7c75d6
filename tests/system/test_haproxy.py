"""The shipped HAProxy configuration in front of three running user interfaces. Clients reach only the
leader's."""

import subprocess
import sys
import threading
import time

import pytest

from cluster.topology import bare_hosts
from members.sidecars import ROOT, boottime_ns, wait_for
from members.webclient import connect_from, read_reply

SAMPLE = ROOT / "packaging/haproxy/haproxy.cfg"
FRONT_PORT, CHECK_PORT, UI_PORT = 8080, 8008, 9501
CHECK_S = 0.5  # as in the sample
SLACK_S = 1.0


@pytest.fixture
def client_host(lab):
    """A fourth host, outside the cluster."""
    with bare_hosts(lab, 1) as (host,):
        yield host


class Processes:
    """Processes that a test starts. They end with the test."""

    def __init__(self):
        self.list = []

    def start(self, *command, ready):
        process = subprocess.Popen(
            [str(c) for c in command],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE if ready else subprocess.DEVNULL,
        )
        self.list.append(process)
        if ready:
            process.stdout.readline()
        return process

    def end(self):
        for process in self.list:
            process.terminate()
        for process in self.list:
            process.wait(10)
            if process.stdout:
                process.stdout.close()


@pytest.fixture
def processes():
    found = Processes()
    yield found
    found.end()


class Client(threading.Thread):
    """Sends requests to the front end all the time. Records (sent, received, the responder's name or the
    error)."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.responses = []
        self.stopping = False
        self.start()

    def run(self):
        while not self.stopping:
            sent = boottime_ns()
            try:
                with connect_from(self.node, (self.node.address, FRONT_PORT)) as connection:
                    connection.sendall(b"GET / HTTP/1.1\r\nHost: ui\r\nConnection: close\r\n\r\n")
                    reply = read_reply(connection)
                    responder = reply.body if reply.status == 200 else str(reply.status)
            except OSError as error:
                responder = repr(error)
            self.responses.append((sent, boottime_ns(), responder))
            time.sleep(0.02)

    def last(self):
        return self.responses[-1][2] if self.responses else None

    def end(self):
        self.stopping = True
        self.join()
        return self.responses


def adapt_sample(sample, client_host, members):
    text = sample.read_text().replace(f"127.0.0.1:{FRONT_PORT}", f"{client_host.address}:{FRONT_PORT}")
    for m in members:
        text = text.replace(f"10.0.0.{m.node.index}:", f"{m.node.address}:")
    assert text.count(client_host.address) == 1 and all(
        text.count(m.node.address + ":") == 1 for m in members
    )
    return text


@pytest.mark.slice
def test_clients_reach_only_the_leader(group, client_host, processes):
    subprocess.run(["haproxy", "-c", "-f", str(SAMPLE)], check=True, stdout=subprocess.DEVNULL)
    for index in (1, 2, 3):
        m = group.add(index)
        m.options["http_listen"] = f"{m.node.address}:{CHECK_PORT}"
        processes.start(
            *m.node.inside(),
            sys.executable,
            ROOT / "tests/lib/programs/fake_ui.py",
            m.node.address,
            UI_PORT,
            m.name,
            ready=True,
        )
    config = group.dir / "haproxy.cfg"
    config.write_text(adapt_sample(SAMPLE, client_host, group.members))
    group.init().start()
    first = group.wait_leader(10)
    # Followers leave the row to the switchover target only after they have seen each other.
    wait_for(
        "followers that know each other",
        lambda: sorted(m.status().get("rank", 9) for m in group.members if m is not first) == [0, 1],
        10,
    )
    processes.start(*client_host.inside(), "haproxy", "-db", "-f", config, ready=False)
    client = Client(client_host)
    wait_for("the route to the leader", lambda: client.last() == first.name, 10)
    settled = len(client.responses)
    second = next(m for m in group.members if m is not first)
    assert first.cli("switchover", "--to", second.name, "--reason", "x").returncode == 0
    wait_for("the route to the new leader", lambda: client.last() == second.name, 10)
    time.sleep(1)
    second.kill()
    third = group.wait_leader(20, other_than=second)
    wait_for("a reply from the last leader", lambda: client.last() == third.name, 10)
    wait_for("its controller", lambda: len(group.observer.spans()) == 3, 5)
    responses = client.end()[settled:]
    check_responses(responses, group.observer.spans(), [first, second, third])


def check_responses(responses, spans, leaders):
    assert [s[0] for s in spans] == [m.name for m in leaders]
    names = {m.name for m in leaders}
    # Each answer came from a host whose controller was running, or had stopped at most one check earlier. No
    # answer came before the start.
    for sent, received, responder in responses:
        if responder in names:
            assert any(
                s[0] == responder and s[3] < received and sent < s[4] + (CHECK_S + SLACK_S) * 1e9
                for s in spans
            ), (sent, received, responder)
    # Requests failed only during a switchover: from its announcement to the first check of the new leader.
    for sent, _, responder in responses:
        if responder not in names:
            assert any(
                before[4] - SLACK_S * 1e9 < sent < after[3] + (CHECK_S + SLACK_S) * 1e9
                for before, after in zip(spans, spans[1:])
            ), (sent, responder, spans)
    # The leaders answered in order, and an earlier one never returned.
    answered = [responder for _, _, responder in responses if responder in names]
    assert [responder for i, responder in enumerate(answered) if i == 0 or responder != answered[i - 1]] == [
        m.name for m in leaders
    ]
