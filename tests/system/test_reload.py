"""SIGHUP on a leader: reloadable options change, and the controller keeps running. See also
integration/test_reload.py."""

import json
import os
import signal

import pytest

from database.accounts import SIDECAR_THREADS
from database.lease_row import wait_marked, wait_renewals
from faults import write_stall
from members.member_http import HTTP_PORT, fetch, status_code
from members.member_steps import reload, start_leader
from members.sidecars import Raw, wait_for
from members.stall_steps import TTL, assert_undisturbed, start_members
from observers.webhook_sink import WebhookSink, webhook, webhooks

pytestmark = pytest.mark.ci


@pytest.fixture
def leader(group):
    """The only member. It has an HTTP server for its webhooks and its health URL."""
    member = group.add(1)
    group.init()
    start_leader(member)
    member.sink = WebhookSink(group.dir, member.node)
    yield member
    member.sink.end()


def set_endpoints(member, *endpoints, **options):
    member.endpoints = list(endpoints)
    reload(member, **options)
    return member.status()["reload"]["waits_for_restart"]


def listed_endpoints(member):
    return [e["endpoint"] for e in member.status()["endpoints"]]


def test_reload_keeps_controller_running(running_group):
    leader = running_group.leader()
    wait_for("its ticks", lambda: running_group.observer.watched, 5)
    reload(leader, priority=0, restarts=3, controller_version="9.9", controller_port=4711, log_level="debug")
    wait_for("the new port in the list", lambda: "4711" in leader.cli("list", "--long").stdout, 5)
    assert "9.9" in leader.cli("list", "--long").stdout
    wait_for("a line of debug", lambda: "level=debug" in leader.log_text(), 5)
    # After an error in the file, nothing changes and the member still leads.
    reload(leader, priority=50, check_failures=0)
    assert "check_failures: 0 is not between" in leader.status()["reload"]["mistake"]
    assert "option=priority from=0" not in leader.log_text()
    reload(leader, check_failures=3, margin="400ms")
    wait_for("the priority", lambda: "option=priority from=0 to=50" in leader.log_text(), 5)
    assert leader.status()["reload"]["waits_for_restart"] == ["margin"]
    assert running_group.leader() is leader
    assert len(running_group.observer.spans()) == 1


def test_lowered_priority_applies_to_next_election(running_group):
    """A higher "restarts" also applies at once, when the running controller dies."""
    leader = running_group.leader()
    chosen, other = [m for m in running_group.members if m is not leader]
    reload(leader, restarts=1)
    reload(other, priority=0)
    wait_for("the controller", lambda: running_group.observer.watched, 5)
    os.kill(running_group.observer.spans()[-1][1], signal.SIGKILL)
    wait_for("its restart in place", lambda: len(running_group.observer.spans()) == 2, 10)
    assert running_group.wait_leader(5) is leader  # the controller ticks before its promote hook has ended
    assert leader.cli("step-down").returncode == 0
    assert running_group.wait_leader(10, other_than=leader) is chosen


def test_leader_leaves_a_removed_endpoint(leader, lab):
    own, second, third = listed_endpoints(leader)
    assert set_endpoints(leader, third, second) == []
    assert listed_endpoints(leader) == [third, second]
    sql = f"SELECT COUNT(*) FROM information_schema.processlist WHERE {SIDECAR_THREADS}"
    wait_for("the end of its connections", lambda: leader.node.query(sql) == ((0,),), 5)
    wait_for("the loss of the protection", lambda: leader.status()["stall_protection"] == "needs-nodes", 5)
    assert set_endpoints(leader, own, second, third) == []
    wait_for("the protection", lambda: leader.status()["stall_protection"] == "ready", 5)
    assert_undisturbed(leader.group)


def test_reload_keeps_one_endpoint(leader):
    before = listed_endpoints(leader)
    assert set_endpoints(leader, "unix:/typo") == ["endpoints"]
    assert "a reload must keep one endpoint" in leader.log_text()
    assert "until it is restarted: endpoints" in leader.cli("check").stdout
    leader.endpoints = before
    leader.write_config()
    leader.config.write_text(leader.config.read_text().replace('.sock", "', '.sock" "'))
    assert "has not reloaded it: endpoints" in leader.cli("check", inside=True).stdout
    leader.signal(signal.SIGHUP)
    wait_for("the refusal", lambda: '"," is missing' in leader.status()["reload"]["mistake"], 5)
    assert listed_endpoints(leader) == before
    assert_undisturbed(leader.group)


@pytest.mark.slice
def test_endpoints_change_in_a_stall(group, lab):
    leader = start_members(group)
    wait_marked(group)
    own, second, third = listed_endpoints(leader)
    with write_stall.Ddl(lab, 2 * TTL):
        wait_for("the first rounds", lambda: "event=stalled" in leader.log_text(), 5)
        assert set_endpoints(leader, own, "unix:/a/future/node", third, second) == []
    assert_undisturbed(group)


def test_write_on_a_removed_endpoint_ends_at_once(leader, lab):
    """The node hangs while a renewal is under way. The write may still be applied later (R3)."""
    _, second, third = listed_endpoints(leader)
    with leader.node.connect() as locker:
        locker.cursor().execute("FLUSH TABLES WITH READ LOCK")
        sql = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE galera_lease.lease %'"
        wait_for("a renewal that waits", lambda: leader.node.query(sql + " AND time_ms > 50"), 5)
        assert set_endpoints(leader, second, third) == []
    wait_renewals(leader.group)
    assert "no answer in time" not in leader.log_text()
    assert_undisturbed(leader.group)


def test_webhooks_change(leader):
    def received(name):
        bodies = [json.loads(request["body"]) for request in leader.sink.requests(f"/ok/{name}")]
        return [(body["number"], body["event"]) for body in bodies]

    def set_webhooks(*names):
        hooks = (webhook(leader.sink.url(f"/ok/{name}"), events=("hold", "unhold")) for name in names)
        reload(leader, webhooks=webhooks(*hooks))

    set_webhooks("removed", "kept")
    assert leader.cli("hold", "--for", "1m", "--reason", "a notice").returncode == 0
    set_webhooks("kept", "added")
    assert leader.cli("unhold").returncode == 0
    wait_for("the notices", lambda: received("added") and len(received("kept")) == 2, 5)
    assert received("kept") == [(1, "hold"), (2, "unhold")]
    assert (received("removed"), received("added")) == ([(1, "hold")], [(1, "unhold")])
    assert [r["name"] for r in leader.status()["receivers"]] == ["webhook1", "webhook2"]
    assert_undisturbed(leader.group)


@pytest.mark.slice
def test_new_health_url_counts_once_it_has_passed(leader):
    answer = leader.dir / "health"
    answer.write_text("404 a typo")
    wait_renewals(leader.group)  # the first check has ended the start
    reload(leader, health_url=leader.sink.url(f"/file{answer}"), check_failures=1, restarts=1)
    wait_for("three bad answers", lambda: len(leader.sink.requests(f"/file{answer}")) >= 3, 5)
    assert leader.status()["health_url"]["state"] == "unhealthy"
    assert len(leader.starts()) == 1
    answer.write_text("200 well")
    wait_for("a good answer", lambda: leader.status()["health_url"]["state"] == "healthy", 5)
    answer.write_text("500 broken")
    wait_for("a restart", lambda: len(leader.starts()) == 2, 5)
    reload(leader, health_url="")
    wait_for("the end of the start", lambda: not leader.status()["starting"], 5)
    assert "health_url" not in leader.status()


@pytest.mark.slice
def test_http_changes(leader, lab):
    def answers_through_tls():
        try:
            return fetch(leader, "/leader", tls=lab.authority.certificate).status == 200
        except OSError:
            return False

    reload(leader, http_listen=f"{leader.node.address}:{HTTP_PORT}")
    wait_for("HTTP", lambda: status_code(leader, "/leader") == 200, 5)
    reload(leader, http_redirect="https://{address}/ui")
    assert fetch(leader, "/redirect").headers["Location"] == f"https://{leader.node.address}/ui"
    cert, key = leader.dir / "cert.pem", leader.dir / "key.pem"
    lab.authority.issue(cert, key, leader.name, leader.node.address)
    reload(leader, http_tls_cert=str(cert), http_tls_key=str(key))
    wait_for("HTTPS", answers_through_tls, 5)
    reload(leader, http_listen="", http_tls_cert="", http_tls_key="")
    assert not answers_through_tls() and status_code(leader, "/leader") == 0
    assert "level=error" not in leader.log_text()
    assert_undisturbed(leader.group)


def test_compared_files_change(group):
    for index in (1, 2):
        member = group.add(index)
        member.cwd = member.dir  # both need the same path
        (member.dir / "app.cnf").write_text(f"host = {member.name}\n")
    start_members(group)
    follower = group.members[1]
    for member in group.members:
        reload(member, files=Raw('("/proc/self/cwd/app.cnf")'), require_match=True)
    wait_for("the drift", lambda: "app.cnf differs" in follower.status()["drift"], 10)
    assert follower.status()["takeover_ms"] is None
    for member in group.members:
        reload(member, ignore_lines=Raw('("^host")'))
    wait_for("equal files", lambda: follower.status()["takeover_ms"], 10)
    assert_undisturbed(group)
