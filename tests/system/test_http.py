"""A sidecar's HTTP answers: for load balancers, operators, Prometheus, and misbehaving clients."""

import json
import os
import re
import select
import signal
import subprocess
import time

import pytest

from faults.freezer import freeze, frozen
from faults.takeover_faults import findings
from members.member_http import HTTP_PORT, add_http_member, fetch, metrics, start_three_with_http, status_code
from members.member_steps import hook_script, reload
from members.member_steps import published_priority
from members.sidecars import BUILD, boottime_ns, wait_for, wait_value
from members.webclient import connect_from, http_request, read_reply

TTL = 6.0
PATHS = ("/leader", "/follower", "/health", "/redirect")


def status_codes(member):
    return {path: status_code(member, path) for path in PATHS}


def test_status_codes_match_each_role(group):
    """Takes one member through all lasting roles. A slow hook prolongs each role."""
    m = add_http_member(group, 1, demote_budget="2500ms", kill_budget="1500ms")
    m.hook["promote"] = hook_script(m, "promote", f"sleep 1\nexec {m.hook['promote']}\n")
    m.hook["demote"] = hook_script(m, "demote", f"sleep 1.5\nexec {m.hook['demote']}\n")
    m.hook["fence"] = hook_script(m, "fence", f"sleep 0.5\nexec {m.hook['fence']}\n")
    group.init().start()
    no_leader = {"/leader": 503, "/follower": 503, "/health": 200, "/redirect": 503}

    def assert_codes(role, expected):
        wait_for(role, lambda: m.role() == role, 15)
        # The role lasts only a second.
        wait_for(f"{role}: {expected}", lambda: status_codes(m) == expected and m.role() == role, 0.9)

    assert_codes("boot", no_leader)
    assert_codes("promoting", no_leader)
    assert_codes("leader", {"/leader": 200, "/follower": 503, "/health": 200, "/redirect": 307})
    assert fetch(m, "/redirect").headers["Location"] == f"http://{m.node.address}:9501/"
    reload(m, priority=0)  # or it would lead again at once
    m.cli("step-down", "--no-wait")
    assert_codes("demoting", no_leader)
    assert_codes("follower", no_leader | {"/follower": 200})
    reload(m, priority=100)
    wait_for("leader again", lambda: m.role() == "leader", 15)
    group.lab.nodes[0].query(
        "UPDATE galera_lease.lease SET counter = counter + 1000 WHERE name = %s", (group.lease,)
    )
    assert_codes("fenced", no_leader)


@pytest.mark.ci
def test_leader_path_fails_before_demote_hook(group):
    """Requests /leader just before each hook starts. It may answer 200 only before a check hook."""
    m = add_http_member(group, 1, http_listen=f"127.0.0.1:{HTTP_PORT}", restarts=1)
    # the sidecar may skip the shipped hook, but not a wrapper
    m.hook["check"] = hook_script(m, "check", f"exec {m.hook['check']}\n")
    log = m.dir / "leader-probe.log"
    m.environment = {
        "LD_PRELOAD": str(BUILD / "tests/lib/libleader_probe.so"),
        "LEADER_PROBE_PORT": str(HTTP_PORT),
        "LEADER_PROBE_LOG": str(log),
    }
    group.init().start()

    def responses(*hooks):
        return [line for line in log.read_text().splitlines() if line.split()[0] in hooks]

    group.wait_leader(10)
    wait_for("a check while leading", lambda: "check 200" in responses("check"), 5)
    # No handover is announced before a restart in place: finding the controller dead and stopping it are one
    # step.
    wait_for("the watch on its controller", lambda: group.observer.watched, 5)
    os.kill(group.observer.spans()[-1][1], signal.SIGKILL)
    wait_for("the restart", lambda: len(responses("promote")) == 2 and m.role() == "leader", 10)
    m.cli("step-down")
    group.wait_leader(10)
    group.lab.nodes[0].query(
        "UPDATE galera_lease.lease SET counter = counter + 1000 WHERE name = %s", (group.lease,)
    )
    wait_for("the fence", lambda: responses("fence"), 5)
    wait_for("leader again", lambda: m.role() == "leader", 15)
    assert m.terminate() == 0
    assert len(responses("promote")) >= 4 and set(responses("promote")) == {"promote 503"}
    assert len(responses("demote")) >= 4
    # The first demote runs at boot, maybe before the port is open.
    assert responses("demote")[0] in ("demote 0", "demote 503") and set(responses("demote")[1:]) == {
        "demote 503"
    }, responses("demote")
    assert set(responses("fence")) == {"fence 503"}


def test_leader_path_fails_when_loop_hangs(group):
    """The event loop hangs, but the HTTP process runs. It uses the deadline to answer 503 before the guardian
    fences."""
    start_three_with_http(group)
    leader = group.leader()
    wait_for("the watch on its controller", lambda: group.observer.watched, 5)
    last_ok = boottime_ns()
    leader.ignore_stalls = True
    with frozen(leader.process.pid):
        began = boottime_ns()
        while status_code(leader, "/leader") == 200:
            last_ok = boottime_ns()
            assert last_ok - began < 2 * TTL * 1e9
        assert group.observer.watched, "the controller was stopped before /leader failed"
        health = wait_value("the report", lambda: fetch(leader, "/health"), lambda r: r.status == 503, 5)
        assert health.body == "the sidecar's loop hangs\n"
        assert fetch(leader, "/redirect").status == 503
        assert json.loads(fetch(leader, "/status").body)["answers"] is False
        wait_for("the fence", lambda: not group.observer.watched, TTL)
    ((_, end),) = group.observer.ends.items()
    # demote_budget, a quarter of the ttl, lies between the two.
    assert (end - last_ok) / 1e9 > TTL / 8
    other = group.wait_leader(15, other_than=leader)
    wait_for("200 from /leader", lambda: status_code(other, "/leader") == 200, 2)


def http_process(member):
    return int(subprocess.check_output(["pgrep", "-P", str(member.process.pid), "-xf", "galera-lease-http"]))


@pytest.mark.ci
def test_leader_path_fails_after_thaw_past_deadline(group):
    """Requests arrive while everything is frozen. The HTTP process thaws first, and has only the leader's old
    view."""
    start_three_with_http(group)
    leader = group.leader()
    wait_for("200 from /leader", lambda: status_code(leader, "/leader") == 200, 3)
    leader.signal(signal.SIGSTOP)
    freeze(http_process(leader))
    waiting = []
    for _ in range(20):
        waiting.append(connect_from(leader.node, (leader.node.address, HTTP_PORT)))
        waiting[-1].sendall(b"GET /leader HTTP/1.1\r\nHost: x\r\n\r\n")
    group.wait_leader(15, other_than=leader)
    assert select.select(waiting, [], [], 0)[0] == []  # none was answered while it still led
    os.kill(http_process(leader), signal.SIGCONT)
    assert {read_reply(c).status for c in waiting} == {503}
    leader.signal(signal.SIGCONT)
    wait_for("a follower", lambda: status_code(leader, "/follower") == 200, 10)


@pytest.mark.ci
def test_lease_survives_http_process_failure(group):
    m = add_http_member(group, 1)
    group.init().start()
    wait_for("200 from /leader", lambda: status_code(m, "/leader") == 200, 15)
    first = http_process(m)
    freeze(first)
    assert m.cli("step-down").returncode == 0
    wait_for("the next start", lambda: len(m.starts()) == 2, 15)
    os.kill(first, signal.SIGKILL)
    wait_for("200 from the next HTTP process", lambda: status_code(m, "/leader") == 200, 10)
    assert len(m.starts()) == 2
    m.kill()
    wait_for("no answer", lambda: status_code(m, "/leader") == 0, 1)


def test_stalled_clients_do_not_block_others(group):
    """500 clients send half a request. Others are answered at once, and neither the lease nor memory use
    suffers."""
    m = add_http_member(group, 1)
    group.init().start()
    group.wait_leader(10)
    wait_for("200 from /leader", lambda: status_code(m, "/leader") == 200, 3)

    def rss_kb():
        return int(re.search(r"VmRSS:\s+(\d+)", open(f"/proc/{http_process(m)}/status").read()).group(1))

    before = rss_kb()
    stalled = []
    for _ in range(500):
        stalled.append(connect_from(m.node, (m.node.address, HTTP_PORT)))
        stalled[-1].sendall(b"GET /lea")
    for _ in range(10):
        started = time.monotonic()
        assert status_code(m, "/leader") == 200
        assert time.monotonic() - started < 1
        time.sleep(0.1)
    found = metrics(m)
    assert found["galera_lease_http_connections_dropped_total"] > 400
    assert found["galera_lease_http_connections"] <= 40
    assert rss_kb() - before < 4096
    assert m.status()["loop_stall_own_max_us"] < 300_000
    assert (
        found["galera_lease_loop_lateness_seconds_count"]
        - found['galera_lease_loop_lateness_seconds_bucket{le="0.25"}']
        <= 1
    )
    for connection in stalled:
        connection.close()


@pytest.mark.slice
def test_tls_certificate_is_served_and_reloaded(group):
    m = group.add(1)
    cert, key = m.dir / "http.pem", m.dir / "http.key"
    authority = group.lab.authority
    authority.issue(cert, key, "http", address=m.node.address)
    for file in cert, key:  # as Windows saves them
        file.write_bytes(file.read_text().replace("\n", "\r\n").encode("utf-8-sig"))
    m.options |= {
        "http_listen": f"{m.node.address}:{HTTP_PORT}",
        "http_tls_cert": str(cert),
        "http_tls_key": str(key),
    }
    group.init().start()
    group.wait_leader(10)
    wait_for("200 from /leader", lambda: fetch(m, "/leader", tls=authority.certificate).status == 200, 3)
    assert fetch(m, "/metrics", tls=authority.certificate).body.startswith("# HELP")
    with pytest.raises(OSError):
        fetch(m, "/leader")  # without TLS
    stalled = [connect_from(m.node, (m.node.address, HTTP_PORT)) for _ in range(100)]
    started = time.monotonic()
    assert fetch(m, "/leader", tls=authority.certificate).status == 200
    assert time.monotonic() - started < 1
    for connection in stalled:
        connection.close()
    # A renewed certificate is loaded. An invalid one is reported, and the old certificate stays in use.
    authority.issue(cert, key, "http", address=m.node.address)
    wait_for("the renewed one", lambda: m.log_text().count("tls=yes") == 2, 15)
    assert fetch(m, "/leader", tls=authority.certificate).status == 200
    cert.write_text("nothing\n")
    wait_for("the report", lambda: "are no certificate and its key" in m.log_text(), 15)
    assert fetch(m, "/leader", tls=authority.certificate).status == 200


def test_busy_port_does_not_affect_lease(group):
    m = add_http_member(group, 1, http_listen=f"127.0.0.1:{HTTP_PORT}")
    blocker = subprocess.Popen(
        [
            *m.node.inside(),
            "python3",
            "-c",
            "import socket, time\n"
            f"s = socket.create_server(('127.0.0.1', {HTTP_PORT}))\n"
            "print('ready', flush=True)\ntime.sleep(600)",
        ],
        stdout=subprocess.PIPE,
    )
    blocker.stdout.readline()
    try:
        group.init().start()
        assert group.wait_leader(10) is m
        wait_for(
            "the report", lambda: "event=http" in m.log_text() and "Address already in use" in m.log_text(), 5
        )
        (warning,) = wait_for("the warning", lambda: findings(m, {"http-off"}), 5)
        assert f"{HTTP_PORT}: Address already in use" in warning["text"] and published_priority(m)[0] > 0
    finally:
        blocker.kill()
        blocker.wait()
        blocker.stdout.close()
    wait_for(
        "the next try",
        lambda: f"event=http lease={group.lease} listen=127.0.0.1:{HTTP_PORT} tls=no" in m.log_text(),
        10,
    )
    assert http_request(m.node, ("127.0.0.1", HTTP_PORT), "/leader").status == 200
    wait_for("the end of the warning", lambda: not findings(m, {"http-off"}), 5)


def test_status_metrics_and_redirects_follow_switchover(group):
    """Status, metrics and redirects of three members, through a switchover."""
    start_three_with_http(group)
    leader = group.leader()
    other = next(m for m in group.members if m is not leader)
    for m in group.members:
        wait_for(
            "the route to the leader",
            lambda m=m: (
                fetch(m, "/redirect").headers["Location"]
                == f"http://{leader.node.address}:{leader.options['controller_port']}/"
            ),
            5,
        )
    with leader.node.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SELECT DISTINCT http_port FROM galera_lease.member WHERE lease = %s", (group.lease,))
        assert cursor.fetchall() == ((HTTP_PORT,),)
    # /status has the same fields as the status verb.
    from_http, from_cli = (
        json.loads(fetch(other, "/status").body),
        json.loads(other.cli("status", "--json").stdout),
    )
    assert from_http.keys() == from_cli.keys()
    assert from_http["role"] == from_cli["role"] == "follower" and from_http["answers"]
    wait_for("the holder", lambda: json.loads(fetch(other, "/status").body)["holder"] == leader.name, 5)
    assert 0 < json.loads(fetch(leader, "/status").body)["time_left_ms"] < TTL * 1000
    # Prometheus' own tool accepts the metrics.
    checked = subprocess.run(
        ["promtool", "check", "metrics"],
        input=fetch(leader, "/metrics").body,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    assert checked.returncode == 0 and checked.stdout == "", checked.stdout
    before = wait_value(
        "a renewal",
        lambda: metrics(leader),
        lambda f: f["galera_lease_renewal_duration_seconds_count"] > 0,
        5,
    )
    assert before['galera_lease_role{role="leader"}'] == 1 and before["galera_lease_leader"] == 1
    assert before["galera_lease_elections_total"] == 1 and before["galera_lease_epoch"] == 1
    assert 0 < before["galera_lease_remaining_seconds"] < TTL
    assert (
        before['galera_lease_renewals_total{outcome="confirmed"}']
        == before["galera_lease_renewal_duration_seconds_count"]
        > 0
    )
    assert before['galera_lease_hook_duration_seconds_count{hook="promote"}'] == 1
    assert before["galera_lease_guardian_up"] == 1 and before["galera_lease_guardian_restarts_total"] == 0
    wait_for(
        "the endpoint",
        lambda: (
            sum(v for k, v in metrics(leader).items() if k.startswith("galera_lease_endpoint_in_use")) == 1
        ),
        5,
    )
    assert leader.cli("switchover", "--to", other.name, "--reason", "x").returncode == 0
    wait_for("200 from the new leader", lambda: status_code(other, "/leader") == 200, 10)
    for m in group.members:
        wait_for(
            "the route to the new leader",
            lambda m=m: (
                fetch(m, "/redirect").headers["Location"]
                == f"http://{other.node.address}:{other.options['controller_port']}/"
            ),
            5,
        )
    after = metrics(leader)
    assert (
        after["galera_lease_leader"] == 0 and after['galera_lease_role_changes_total{role="demoting"}'] == 1
    )
    assert after['galera_lease_hook_duration_seconds_count{hook="demote"}'] == 2  # one at the start
    # The other members are frozen, so no leader is left to redirect to.
    for m in group.members:
        if m is not leader:
            m.signal(signal.SIGSTOP)
    leader.options["priority"] = 0
    wait_for("no leader", lambda: fetch(leader, "/redirect").status == 503, TTL)
    for m in group.members:
        m.signal(signal.SIGCONT)


def test_bad_requests_are_rejected(group):
    m = add_http_member(group, 1)
    group.init().start()
    wait_for("health", lambda: status_code(m, "/health") == 200, 10)
    for method, expected in (("HEAD", 200), ("OPTIONS", 204), ("POST", 405), ("DELETE", 405), ("TRACE", 405)):
        reply = fetch(m, "/health", method=method)
        assert reply.status == expected and reply.body == ""
        assert (reply.headers["Allow"] == "GET, HEAD, OPTIONS") == (method != "HEAD")
    assert fetch(m, "/nowhere").status == 404 and fetch(m, "/leader/../health").status == 404
    assert fetch(m, "/health?x=1").status == 200
    assert fetch(m, "/health", headers={"X-Long": "a" * 20000}).status == 431
    assert fetch(m, "/" + "a" * 20000).status == 414
    assert status_code(m, "/health") == 200
