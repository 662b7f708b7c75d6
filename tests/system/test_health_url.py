"""The health URL. A running but unhealthy controller is restarted in place; then another host leads."""

import time

import pytest

from cluster.certificates import Authority
from members.member_http import HTTP_PORT, metrics
from members.sidecars import wait_for
from observers.webhook_sink import WebhookSink


@pytest.fixture
def health_url_group(group):
    """Two members. Each has an HTTP receiver that reads its answer from its own file."""
    sinks = []
    for i in (1, 2):
        m = group.add(i)
        m.sink = WebhookSink(group.dir, m.node)
        m.health = m.dir / "health"
        m.health.write_text("200 all is well")
        sinks.append(m.sink)
        m.options |= {
            "restarts": 2,
            "check_failures": 2,
            "health_url": m.sink.url(f"/file{m.health}"),
            "health_text": "is well",
            "health_timeout": "300ms",
            "start_timeout": "1s",
            "http_listen": f"{m.node.address}:{HTTP_PORT}",
        }
    group.init()
    yield group
    for sink in sinks:
        sink.end()


def request_count(m):
    return len(m.sink.requests(f"/file{m.health}"))


def epochs(m):
    return sorted(epoch for _, epoch, _, _ in m.starts())


@pytest.mark.slice
@pytest.mark.parametrize(
    "answer, reason",
    [
        ("500 all is well", "it answered 500"),
        ("200 all is lost", "without the expected text"),
        ("hang", "timed out"),
    ],
)
def test_unhealthy_controller_is_restarted_then_released(health_url_group, answer, reason):
    first, second = health_url_group.members
    first.start()
    assert health_url_group.wait_leader(15) is first
    second.start()
    second.wait_joined()
    wait_for("a good answer", lambda: first.status().get("health_url", {}).get("state") == "healthy", 10)
    assert "health URL: healthy" in first.cli("status").stdout
    # a follower's controller is stopped
    assert request_count(second) == 0 and second.status()["health_url"]["state"] == "not asked"
    first.health.write_text(answer)
    wait_for("a bad answer", lambda: reason in first.status().get("health_url", {}).get("why", ""), 10)
    health_url_group.wait_leader(30, other_than=first)
    wait_for("its controller", lambda: epochs(second) == [3], 10)
    assert (
        epochs(first) == [1, 2] and health_url_group.leader() is second
    )  # its second start never became healthy
    assert "event=start-timeout" in first.log_text()
    assert "healthy=no" in first.log_text() and first.status()["loop_stall_own_max_us"] < 300_000
    wait_for(
        "the other one's good answer",
        lambda: second.status().get("health_url", {}).get("state") == "healthy",
        10,
    )
    start = time.monotonic()
    second.health.write_text("hang")
    time.sleep(0.6)  # a health request is hanging by now
    assert second.terminate() == 0
    assert time.monotonic() - start < 6


def test_failures_below_limit_are_tolerated(health_url_group):
    first = health_url_group.members[0]
    first.options |= {"check_failures": 100}
    first.start()
    health_url_group.wait_leader(15)
    first.health.write_text("503")
    wait_for("a bad answer", lambda: first.status().get("health_url", {}).get("state") == "unhealthy", 10)
    first.health.write_text("200 it is well again")
    wait_for("a good answer", lambda: first.status().get("health_url", {}).get("state") == "healthy", 10)
    assert epochs(first) == [1] and health_url_group.leader() is first
    values = metrics(first)
    assert values["galera_lease_controller_healthy"] == 1
    assert all(
        values[f'galera_lease_health_answers_total{{outcome="{o}"}}'] > 0 for o in ("healthy", "unhealthy")
    )


@pytest.mark.slice
def test_pin_accepts_only_its_key_under_any_name(group):
    """The server's certificate has expired, names another host, and comes from an unknown CA."""
    m, authority, pin = group.add(1, check_failures=100), Authority(group.dir / "ca"), group.dir / "pin"
    own, other = ((group.dir / f"{name}.crt", group.dir / f"{name}.key") for name in ("own", "other"))
    for files in own, other:
        authority.issue(*files, "elsewhere", days=-1)
    sink = WebhookSink(group.dir, m.node, *own)

    def wait_answer(key, text):
        wait_for(text, lambda: text in m.status().get("health_url", {}).get(key, ""), 10)

    try:
        m.options |= {"health_url": sink.url("/ok"), "health_pin": str(pin)}
        group.init().start()
        wait_answer("why", "cannot read health_pin: No such file")
        assert f"there is no {pin} on this host" in m.cli("check").stdout
        pin.write_bytes(other[0].read_bytes())
        wait_answer("why", "does not match pinned public key")
        pin.write_text("text\n")
        wait_answer("why", "contains no certificate")
        assert sink.requests("/ok") == []
        pin.write_bytes(own[0].read_bytes())
        wait_for("a good answer", lambda: m.status()["health_url"]["state"] == "healthy", 10)
    finally:
        sink.end()


@pytest.mark.slice
def test_slow_start_gets_grace_period(group):
    """The controller runs, but its port is not open yet. It gets time, and list, status and history report
    that."""
    m = group.add(1, check_failures=2, health_url="http://127.0.0.1:8100/", health_timeout="300ms")
    open_port_flag, program = m.dir / "opens", m.dir / "controller"
    program.write_text(
        f"#!/bin/sh\n{m.command} &\nwhile [ ! -e {open_port_flag} ]; do sleep 0.1; done\n"
        f"exec /usr/bin/python3 -m http.server --bind 127.0.0.1 --directory {m.run} 8100\n"
    )
    program.chmod(0o755)
    m.command = str(program)
    group.init()
    m.start()
    group.wait_leader(15)
    wait_for("the first bad answer", lambda: m.status().get("starting"), 10)
    assert "\ncontroller: starting" in m.cli("status").stdout
    assert "\nWARN  health_url http://127.0.0.1:8100/: " in m.cli("check").stdout
    wait_for("the list", lambda: "Acting as leader. Its controller is starting." in m.cli("list").stdout, 10)
    time.sleep(3)  # long enough for six bad answers
    assert epochs(m) == [1] and m.role() == "leader"
    open_port_flag.touch()
    wait_for("a good answer", lambda: not m.status()["starting"], 20)
    wait_for("the history", lambda: " started " in m.cli("history").stdout, 10)
    assert (
        " starting " in m.cli("history").stdout
        and epochs(m) == [1]
        and "reason=unhealthy" not in m.log_text()
    )
