"""What the verbs, HTTP and the SQL views report while writes are stalled, or a node is behind."""

import contextlib
import hashlib
import json
import time

import pymysql
import pytest

from faults import write_stall
from members import webclient
from members.sidecars import wait_for

SILENT_S = 3.4  # with a ttl of 6 s, a heartbeat of this age counts as missing
OK, FAILED, UNKNOWN = 0, 1, 4
HTTP_PORT = 8008
SILENT_NODE = "level=warning event=reach "


def start_http_members(group, local_only=False, ttl="6s"):
    """Three members; m1 leads."""
    for index, node in enumerate(group.lab.nodes, 1):
        member = group.add(index, http_listen=f"{node.address}:{HTTP_PORT}", controller_port=9501, ttl=ttl)
        nodes = [node] + [n for n in group.lab.nodes if n is not node and not local_only]
        member.endpoints = [f"unix:{n.socket}" for n in nodes]
    group.init().members[0].start()
    group.wait_leader(20)
    for member in group.members[1:]:
        member.start()
    wait_for("three heartbeats", lambda: list_states(group.members[0]) == "lff", 10)
    return group.members


def run_json(member, verb):
    done = member.cli(verb, "--json", inside=True)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)


def list_states(member):
    return "".join(m["state"] for m in run_json(member, "list")[1]["members"])


def http_get(member, path):
    return webclient.http_request(member.node, (member.node.address, HTTP_PORT), path)


def view_states(member):
    return [
        row[0]
        for row in member.node.query(
            "SELECT standing FROM galera_lease.controllers WHERE lease = %s", (member.group.lease,)
        )
    ]


def run_check(member):
    """The output of check. It must not report a live member as gone."""
    text = member.cli("check", inside=True).stdout
    assert text and "no member holds" not in text and "forget" not in text, text
    return text


@contextlib.contextmanager
def donor(node):
    """The node is desynced and applies nothing, as during an rsync state transfer."""
    with write_stall.connect(node) as connection:
        connection.query("FLUSH TABLES WITH READ LOCK")
        yield


@pytest.mark.slice
@pytest.mark.parametrize("local_only", [False, True])
def test_donor_does_not_hide_leader(group, local_only):
    m1, m2, _ = start_http_members(group, local_only)
    with donor(m2.node):
        end = time.monotonic() + 12  # two ttl: m2 also tries to claim
        while time.monotonic() < end:
            assert m2.cli("list").returncode in ((OK, UNKNOWN) if local_only else (OK,))
            assert json.loads(http_get(m2, "/status.json").body)["state"] in ("leads", "unknown")
            assert "nobody" not in http_get(m2, "/redirect").body
            assert "not seen" not in view_states(m2)
            time.sleep(0.3)
        code, listed = run_json(m2, "list")
        if local_only:
            assert (code, list_states(m2), listed["write_stall"]["leader"]) == (UNKNOWN, "???", None)
        else:
            assert listed["write_stall"] is None
            assert http_get(m2, "/redirect").status == 307
        assert "this node is behind" in run_check(m2)
        run_check(m1)
        assert "leading" in m2.cli("history").stdout
    assert group.leader() is m1


@pytest.mark.slice
def test_heartbeats_avoid_donor(group):
    """With this ttl, the donor refuses a heartbeat before the sidecar gives up on it."""
    m1, m2, m3 = start_http_members(group, ttl="20s")
    m3.terminate()
    m3.endpoints = [f"unix:{path}" for path in (m3.dir / "down.sock", m2.node.socket, m1.node.socket)]
    m3.start()  # as on a joiner: its own node is down, and the next one is the donor
    wait_for("its return", lambda: list_states(m1) == "lff", 20)
    with donor(m2.node):
        for _ in range(24):  # a member is silent after 9 s
            time.sleep(0.5)
            assert list_states(m1) == "lff"


@pytest.mark.slice
def test_members_are_not_reported_dead_in_stall(group):
    """With one endpoint there are no pulses."""
    m1, m2, _ = start_http_members(group, local_only=True)
    with write_stall.FlowControl(group.lab, 14):
        time.sleep(SILENT_S)
        done = m2.cli("forget", "--member", "m3")
        assert done.returncode == FAILED and "nothing was changed" in done.stderr, done.stderr
        with pytest.raises(pymysql.MySQLError, match="may be alive"):
            m2.node.query("CALL galera_lease.forget_member(%s, 'm3', '')", (group.lease,))
        assert "FAIL  stall: writes are stalled" in run_check(m2)
        done = m2.cli("list")
        assert done.returncode == UNKNOWN and "unknown whether m1 still leads" in done.stdout, done.stdout
        assert view_states(m2) == ["unclear"] * 3


@pytest.mark.slice
@pytest.mark.parametrize("local_only", [False, True])
def test_check_fails_in_a_hung_cluster(group, local_only):
    """DDL that hangs keeps the lease table locked on its node."""
    members = start_http_members(group, local_only)
    wait_for("the controller", lambda: group.observer.watched, 5)
    with write_stall.connect(members[0].node) as locker:
        locker.query("LOCK TABLES galera_lease.lease WRITE")
        members[1].node.query("UPDATE galera_lease.lease SET created_at = NOW(3)")  # blocks the applier
        paused = "SHOW STATUS LIKE 'wsrep_flow_control_active'"
        wait_for("flow control", lambda: members[1].node.query(paused)[0][1] == "true", 60)
        wait_for("the controller's stop", lambda: not group.observer.watched, 20)
        for member in members[:2]:
            done = member.cli("check", inside=True)
            assert done.returncode == 2 and "SHOW PROCESSLIST on every node" in done.stdout, done.stdout


def start_with_stall_protection(group):
    members = start_http_members(group)
    wait_for("protection", lambda: members[0].status()["stall_protection"] == "ready", 15)
    return members


@pytest.mark.slice
@pytest.mark.parametrize("kind", ["ddl", "flow-control"])
def test_every_report_names_leader_in_stall(group, kind):
    m1, m2, _ = start_with_stall_protection(group)
    message = "writes are stalled; m1 keeps leading"
    with write_stall.KINDS[kind](group.lab, 16) as stall:
        wait_for("the follower's status", lambda: message in m2.cli("status").stdout, 6)
        time.sleep(max(0, stall.left_s() - 9))  # more than a ttl has passed
        logged = len(m1.log_text()), len(m2.log_text())
        for member in (m1, m2):
            for verb in ("list", "status", "history"):
                done = member.cli(verb)
                assert done.returncode == OK and message in done.stdout + done.stderr, done
            summary = run_check(member).splitlines()[0]
            assert summary.startswith("LEASE WARN") and message in summary, summary
            assert ("has paused the cluster" in summary) == (kind == "flow-control"), summary
            page = json.loads(http_get(member, "/status.json").body)
            assert (page["state"], page["write_stall"]["text"]) == ("leads", message)
            assert 'leader="m1"} 1' in http_get(member, "/metrics").body
            assert http_get(member, "/health").status == 200
            assert http_get(member, "/leader").status == (200 if member is m1 else 503)
            assert m1.node.address in http_get(member, "/redirect").headers["Location"]
            assert view_states(member) == ["leader", "unclear", "unclear"]
        time.sleep(max(0, stall.left_s() - 1))
        for member, length in zip((m1, m2), logged):
            # A member warns once that its node is stalled. It waits longer for a node that was slow before.
            assert [line for line in member.log_text()[length:].splitlines() if SILENT_NODE not in line] == []
            assert member.log_text().count(SILENT_NODE) <= 1
    wait_for("the history", lambda: "stall-ended" in m2.cli("history").stdout, 15)
    assert message in m2.cli("history").stdout
    wait_for("no stall", lambda: all(m.status()["write_stall"] is None for m in group.members), 5)


@pytest.mark.slice
def test_dead_leader_is_not_reported_as_pulsing(group):
    m1, m2, _ = start_with_stall_protection(group)

    def reports():
        return [
            m2.cli("list").stdout,
            m2.cli("status").stdout,
            http_get(m2, "/status.json").body,
            str(m2.node.query("SELECT * FROM galera_lease.write_stalls WHERE lease = %s", group.lease)),
        ]

    with write_stall.Ddl(group.lab, 14):
        wait_for("pulses", lambda: all("keeps leading" in text for text in reports()), 6)
        m1.kill()
        time.sleep(SILENT_S + 1)
        assert [text for text in reports() if "keeps leading" in text] == []
        assert m2.cli("list").returncode == UNKNOWN


@pytest.mark.slice
def test_release_refuses_pulsing_leader(group):
    """Row locks stop the leader's writes, while causal reads answer."""
    m1, m2, _ = start_with_stall_protection(group)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(write_stall.connect(node)) for node in group.lab.nodes]
        for connection in connections:  # the leader's node first: its next write would abort the others
            connection.begin()
            for row in ("lease WHERE name", "member WHERE name = 'm1' AND lease"):
                connection.query(f"SELECT 1 FROM galera_lease.{row} = '{group.lease}' LOCK IN SHARE MODE")
            time.sleep(0.1)
        time.sleep(SILENT_S + 0.5)
        done = m2.cli("release", "--i-stopped-it", "--reason", "test")
        assert done.returncode == FAILED and "m1 keeps leading" in done.stderr, done.stderr
    assert group.leader() is m1


@pytest.mark.slice
def test_check_reports_what_prevents_pulses(group):
    m1, m2, m3 = start_with_stall_protection(group)
    assert "OK    stall: m1 would keep leading" in run_check(m2)
    for variable, wrong in (("read_only", 1), ("check_constraint_checks", 0)):
        m3.node.query(f"SET GLOBAL {variable} = {wrong}")
        try:
            assert f"SET GLOBAL {variable} = {1 - wrong}. Until then" in run_check(m2)
        finally:
            m3.node.query(f"SET GLOBAL {variable} = {1 - wrong}")
    m1.node.query(f"DROP TABLE galera_lease.pulse_{hashlib.md5(group.lease.encode()).hexdigest()}")
    wait_for("no mark", lambda: m1.status()["stall_protection"] != "ready", 15)
    done = m2.cli("check", inside=True)
    assert done.returncode == OK and "the pulse table of this lease is missing" in done.stdout, done.stdout
    group.init()
    wait_for("the remedy", lambda: "m1 would keep leading" in run_check(m2), 20)
