"""Failed handshakes and logins back off, so that no server blocks the host (database/link/backoff.h)."""

import math
import shutil
import signal
import subprocess
import time

import pytest

from cluster.certificates import Authority
from members.sidecars import wait_for

pytestmark = pytest.mark.ci
FAILURES_FOR_LONG_PAUSE = 8  # failures; the pause is then 32 s


@pytest.fixture
def server(lab):
    node = lab.nodes[1]
    yield node
    node.issue_certificate()


@pytest.fixture
def member(group, server):
    """It runs on the first host, and knows only the second node."""
    ca = shutil.copy(group.lab.authority.certificate, group.dir / "trusted.pem")
    member = group.add(1, tls=True, tls_ca=str(ca), ttl="3s")
    member.endpoints = [f"{server.address}:3306"]
    group.init()
    server.causal("SELECT 1 FROM galera_lease.lease")
    return member


def aborted_connects(node):
    return int(node.query("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")[0][1])


def max_aborted_connects(started):
    """The first connections fail together. Then the pause doubles from 0.25 s."""
    return 5 + math.log2(1 + 4 * (time.monotonic() - started))


def has_heartbeat(member):
    return member.node.query("SELECT 1 FROM galera_lease.member WHERE lease = %s", (member.group.lease,))


@pytest.mark.parametrize("remedy", ["reload", pytest.param("new-ca", marks=pytest.mark.slice)])
def test_handshakes_back_off_with_stale_ca(group, member, server, remedy):
    authority = Authority(group.dir / "new")
    server.issue_certificate(authority=authority)
    before, started = aborted_connects(server), time.monotonic()
    for _ in range(3):
        member.start()
        time.sleep(1)
        for verb in ("check", "list") * 3:
            done = member.cli(verb, inside=True)
            assert "issuer" in done.stdout + done.stderr and "touch tls_ca" in done.stdout + done.stderr
        member.terminate()
    assert 3 <= aborted_connects(server) - before <= max_aborted_connects(started)

    member.start()
    wait_for("its start", lambda: member.status().get("pid") == member.process.pid, 5)
    for _ in range(FAILURES_FOR_LONG_PAUSE - 3):
        before = aborted_connects(server)
        member.signal(signal.SIGHUP)
        wait_for("one more try", lambda before=before: aborted_connects(server) > before, 3)
        time.sleep(0.2)  # the sidecar records the failure
    if remedy == "reload":
        server.issue_certificate()
        member.signal(signal.SIGHUP)
    else:
        shutil.copy(authority.certificate, member.options["tls_ca"])
    wait_for("a heartbeat", lambda: has_heartbeat(member), 4)
    group.wait_leader(10)


@pytest.mark.slice
def test_handshakes_back_off_through_a_local_proxy(group, member, server):
    """The server counts them against the proxy's host. A refused login would pause for 8 s at most."""
    config = group.dir / "haproxy.cfg"
    config.write_text(f"listen db\n mode tcp\n bind 127.0.0.1:3307\n server one {server.address}:3306\n")
    member.endpoints = ["127.0.0.1:3307"]
    member.options |= {"tls_fingerprint": ":".join(["01"] * 20), "priority": 0}
    with subprocess.Popen([*member.node.inside(), "haproxy", "-db", "-q", "-f", config]) as proxy:
        try:
            member.start()
            time.sleep(34)  # the pauses double: one try comes at 32 s, and the next at 64 s
            before = aborted_connects(server)
            time.sleep(20)
            assert "error=2026" in member.log_text() and aborted_connects(server) == before
        finally:
            proxy.terminate()


@pytest.mark.slice
def test_logins_back_off_with_wrong_password(group, member, server):
    file = group.dir / "password"
    correct = file.read_text()
    file.write_text("Another-password-1\n")
    before, started = aborted_connects(server), time.monotonic()
    member.start()
    time.sleep(9)  # the next try is after 16 s
    assert 3 <= aborted_connects(server) - before <= max_aborted_connects(started)
    assert "Access denied" in member.status()["why_not_leader"]
    file.write_text(correct)
    wait_for("a heartbeat", lambda: has_heartbeat(member), 4)
    group.wait_leader(10)


@pytest.mark.slice
def test_refused_connection_does_not_back_off(group, member, server):
    server.stop()
    member.start()
    wait_for("a refusal", lambda: "error=2002" in member.log_text(), 5)
    for _ in range(FAILURES_FOR_LONG_PAUSE):  # each try would double a pause
        (group.dir / "trusted.pem").touch()
        assert member.cli("list", inside=True).returncode != 0
    server.start()
    server.wait_synced()
    wait_for("a heartbeat", lambda: has_heartbeat(member), 4)


@pytest.fixture
def resolving_server(group, server, monkeypatch):
    """A server counts errors only for hosts whose names it has resolved. It gets its own /etc/hosts."""
    hosts = group.dir / "hosts"
    hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{n.address} {n.name}\n" for n in group.lab.nodes))
    script = f'mount --bind {hosts} /etc/hosts && exec "$@" --skip-name-resolve=0 --max-connect-errors=2'
    inside = server.inside()

    def restart():
        server.stop()
        server.start()
        server.wait_synced()

    with monkeypatch.context() as patch:
        patch.setattr(server, "inside", lambda: [*inside, "unshare", "--mount", "sh", "-c", script, "sh"])
        restart()
    yield
    restart()


@pytest.mark.slice
def test_check_reports_blocked_host(group, member, server, resolving_server):
    password = group.dir / "password"
    correct = password.read_text()
    password.write_text("Another-password-1\n")
    for _ in range(4):  # refused logins do not count
        assert "Access denied" in member.cli("list", inside=True).stderr
    password.write_text(correct)
    server.issue_certificate(authority=Authority(group.dir / "new"))
    for _ in range(3):  # no sidecar has made run_dir, so nothing backs off
        member.cli("list", inside=True)
    server.issue_certificate()
    output = member.cli("check", inside=True).stdout
    assert "(error 1129)" in output and "then run mariadb-admin flush-hosts" in " ".join(output.split()), (
        output
    )
    member.start()
    wait_for("its reason", lambda: "is blocked" in member.status().get("why_not_leader", ""), 5)
    server.query("FLUSH LOCAL HOSTS")
    group.wait_leader(15)
