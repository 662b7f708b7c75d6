"""The dashboard on /, and its data in /status.json."""

import base64
import hashlib
import re
import time

import pytest

from database.sql_session import Session
from members.member_http import (
    add_http_member,
    fetch,
    read_dashboard,
    start_three_with_http,
    status_code,
    wait_dashboard,
)
from members.member_steps import hook_script
from members.sidecars import wait_for, wait_value

TTL = 6.0
HOSTILE_HTML = "<script>alert(1)</script><img src=x onerror=\"alert('x')\">"


def states(entries):
    return {e["name"]: e["state"] for e in entries}


def test_dashboard_allows_only_its_own_script(group):
    """The page's policy allows only its own script and style. Health checks can still send OPTIONS for /."""
    m = start_three_with_http(group).members[0]
    page = fetch(m, "/")
    assert page.status == 200 and page.headers["Content-Type"] == "text/html; charset=utf-8"
    policy = page.headers["Content-Security-Policy"]
    assert policy.startswith("default-src 'none'; ") and "unsafe" not in policy and "http" not in policy
    for tag in ("style", "script"):
        texts = re.findall(f"<{tag}[^>]*>(.*?)</{tag}>", page.body, re.S)
        digest = base64.b64encode(hashlib.sha256(texts[0].encode()).digest()).decode()
        assert len(texts) == 1 and f"{tag}-src 'sha256-{digest}'" in policy
    assert not re.search(r"(src|href)=\"?(https?:)?//", page.body)
    assert fetch(m, "/", method="HEAD").status == 200 and fetch(m, "/", method="OPTIONS").status == 204
    # A browser also sends the cookies of other services on that host.
    assert fetch(m, "/", headers={"Cookie": "a" * 5000}).status == 200


@pytest.mark.ci
def test_all_members_show_the_same_state(group):
    """Covers a switchover, a hold and an alarm. An operator's text arrives unchanged."""
    start_three_with_http(group)
    leader = group.leader()
    other, third = (m for m in group.members if m is not leader)
    assert leader.cli("switchover", "--to", other.name, "--reason", HOSTILE_HTML).returncode == 0
    for m in group.members:
        wait_value(
            "the new leader",
            lambda m=m: read_dashboard(m),
            lambda data: (data["state"], data["holder"]) == ("leads", other.name),
            5,
        )
        wait_for(
            "all members",
            lambda m=m: sorted(states(read_dashboard(m)["members"]).values()) == ["f", "f", "l"],
            5,
        )
        data = wait_value(
            "the answer",
            lambda m=m: wait_dashboard(m),
            lambda data: any(e["what"] == "answered: switchover" for e in data["events"]),
            5,
        )
        assert (data["lease"], data["member"], data["epoch"], data["unwell"]) == (group.lease, m.name, 2, "")
        assert data["since"] and data["hold"] is None and data["alarms"] == [] and data["redirect"]
        (request_event,) = (e for e in data["events"] if e["what"] == "asked: switchover")
        assert (
            request_event["reason"] == HOSTILE_HTML
            and request_event["who"]
            and request_event["member"] == other.name
        )
        assert [e["at"] for e in data["events"]] == sorted((e["at"] for e in data["events"]), reverse=True)
        assert {e["member"] for e in data["events"] if e["what"] == "leading"} == {leader.name, other.name}
        assert {p["page"] for p in data["members"]} == {
            f"http://{p.node.address}:8008/" for p in group.members
        }
    assert other.cli("hold", "--for", "10m", "--reason", "new disks").returncode == 0
    wait_for(
        "the hold", lambda: "new disks" in (read_dashboard(third)["hold"] or {"reason": ""})["reason"], 5
    )
    assert other.cli("unhold").returncode == 0
    wait_for("its end", lambda: read_dashboard(third)["hold"] is None, 5)
    # Database content is untrusted, both member rows and alarms.
    group.lab.nodes[0].query(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm) "
        "VALUES (%s, 7, 'm9', 'rogue', %s, UTC_TIMESTAMP(3), 1)",
        (group.lease, HOSTILE_HTML),
    )
    group.lab.nodes[0].query(
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, "
        "epoch_seen, role, address, http_port, seen_at) VALUES (%s, 'm9', '', 1, 1, "
        "%s, 'x/?<b>', 80, UTC_TIMESTAMP(3))",
        (group.lease, HOSTILE_HTML),
    )
    data = wait_value(
        "the alarm",
        lambda: read_dashboard(third),
        lambda data: data["alarms"] and "m9" in states(data["members"]),
        5,
    )
    assert [(a["what"], a["member"], a["reason"]) for a in data["alarms"]] == [("rogue", "m9", HOSTILE_HTML)]
    assert [m["page"] for m in data["members"] if m["name"] == "m9"] == [""]


@pytest.mark.ci
def test_first_view_has_open_alarms(group):
    """Also the first view after a pause, when the sidecar still has the history of the last viewer."""
    m = add_http_member(group, 1)
    group.init().start()
    wait_for("200 from /leader", lambda: status_code(m, "/leader") == 200, 15)
    for count, pause in ((1, 0), (2, 5.5)):
        m.node.query(
            "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm) "
            "VALUES (%s, %s, 'm9', 'rogue', 'none', UTC_TIMESTAMP(3), 1)",
            (group.lease, count),
        )
        time.sleep(pause)
        first = read_dashboard(m)
        assert first["history_read_s"] is not None and len(first["alarms"]) == count


@pytest.mark.ci
def test_last_known_state_is_shown_without_database(group):
    """The dashboard shows since when the state is unknown, the last known state, and this member's own later
    events."""
    start_three_with_http(group)
    leader = group.leader()
    before = wait_dashboard(leader)
    leader.ignore_stalls = True
    leader.node.cut()
    try:
        data = wait_value(
            "the report", lambda: read_dashboard(leader), lambda data: data["state"] == "unknown", 3 * TTL
        )
        assert data["unwell"] == "the database does not answer"
        data = wait_value(
            "its own stop",
            lambda: read_dashboard(leader),
            lambda data: any(e["what"] == "stopped" and not e["stored"] for e in data["events"]),
            3 * TTL,
        )
        assert data["database_heard_s"] >= TTL / 2 and data["members_read_s"] >= TTL / 2
        assert (
            states(data["members"]).keys() == states(before["members"]).keys()
            and states(data["members"])[leader.name] != "l"
        )
        assert all(e in data["events"] for e in before["events"])
    finally:
        leader.node.heal()
    wait_for(
        "its return",
        lambda: (
            read_dashboard(leader)["state"] == "leads"
            and all(e["stored"] for e in read_dashboard(leader)["events"])
        ),
        60,
    )


@pytest.mark.slice
def test_history_is_read_only_while_viewed(group):
    m = start_three_with_http(group).members[0]
    node = m.node

    def count_history_reads(seconds, viewing):
        node.query("TRUNCATE mysql.general_log")
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if viewing:
                read_dashboard(m)
            time.sleep(0.05)
        return node.query(
            "SELECT COUNT(*) FROM mysql.general_log WHERE argument LIKE %s AND argument NOT LIKE %s",
            ("%AS newest%", "%general_log%"),
        )[0][0]

    node.query("SET GLOBAL log_output = 'TABLE', general_log = 1")
    try:
        unviewed, viewed = count_history_reads(4, False), count_history_reads(6, True)
    finally:
        node.query("SET GLOBAL general_log = 0, GLOBAL log_output = DEFAULT")
        node.query("TRUNCATE mysql.general_log")
    # At most one read every 2 s, however many requests arrive.
    assert unviewed == 0 and 1 <= viewed <= 4


@pytest.mark.ci
def test_slow_read_delays_no_heartbeat(group):
    """The page's read hangs. Afterwards the page works, and its connection ends when the viewer has left."""
    m = add_http_member(group, 1)
    m.options["notify"] = hook_script(m, "notify", f'touch "{m.dir}/$GALERA_LEASE_EVENT"')
    group.init().start().wait_leader(10)
    wait_for("its notice, which also reads that view", (m.dir / "leader-changed").exists, 15)
    reads = (
        "SELECT id FROM information_schema.processlist WHERE user = 'sidecar' AND info LIKE '%.handovers %'"
    )
    beat = f"SELECT heartbeat FROM galera_lease.member WHERE lease = '{group.lease}'"
    blocker = Session(m.node)
    assert (
        blocker("RENAME TABLE galera_lease.handovers TO galera_lease.quick", "DO GET_LOCK('slow', 1)") == ()
    )
    try:
        m.node.query(
            "CREATE VIEW galera_lease.handovers AS "
            "SELECT quick.* FROM galera_lease.quick JOIN (SELECT GET_LOCK('slow', 60) AS got) s WHERE got"
        )
        ((thread,),) = wait_for("the read", lambda: read_dashboard(m) and m.node.query(reads), 10)
        first = m.node.query(beat)[0][0]
        wait_for("heartbeats", lambda: read_dashboard(m) and m.node.query(beat)[0][0] >= first + 3, 10)
        assert m.node.query(reads) == ((thread,),) and "no answer in time" not in m.log_text()
        blocker.connection.close()
        wait_dashboard(m)
    finally:
        m.node.query("DROP VIEW IF EXISTS galera_lease.handovers")
        m.node.query("RENAME TABLE galera_lease.quick TO galera_lease.handovers")
    is_open = f"SELECT 1 FROM information_schema.processlist WHERE id = {thread}"
    assert m.node.query(is_open)
    wait_for("the end of its connection", lambda: not m.node.query(is_open), 15)
