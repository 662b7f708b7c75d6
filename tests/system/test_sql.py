"""The SQL interface for operators: the procedures, their errors, and the views."""

import concurrent.futures
import json
import re
import shlex

import pytest

from database.claims import claim
from database.sql_session import execute, login, signal_text
from members.sidecars import ROOT, wait_for

pytestmark = pytest.mark.any_server


@pytest.mark.slice
def test_history_shows_newest_500_events(held_lease):
    """There are more events than fit in one answer. The newest are shown, in order."""
    rows = ", ".join(
        f"('{held_lease.lease}', {n}, 'm1', 'promoted', 'start {n}', "
        f"UTC_TIMESTAMP(3) - INTERVAL {2000 - n} SECOND)"
        for n in range(1200)
    )
    execute(
        held_lease.root,
        f"INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at) VALUES {rows}",
    )
    done = held_lease.members[0].cli("history", "--json")
    assert done.returncode == 0 and "these are the newest 500" in done.stderr, done.stderr
    assert [e["epoch"] for e in json.loads(done.stdout)] == list(range(700, 1200))
    short = held_lease.members[0].cli("history --json", "--since", "20m")
    assert short.returncode == 0 and short.stderr == "" and 300 < len(json.loads(short.stdout)) < 500


def test_switchover_reports_target_in_backoff(held_lease, lab):
    execute(
        held_lease.root,
        "UPDATE galera_lease.member SET priority = 0, reason_code = 'backoff', "
        "why_not = 'It backs off after a failed start or a step-down.' "
        f"WHERE lease = '{held_lease.lease}' AND name = 'm2'",
    )
    text = signal_text(
        login(lab.nodes[0], "sql_operator"),
        f"CALL galera_lease.switchover('{held_lease.lease}', 'm2', 'back')",
    )
    assert "m2 cannot take the lease now: It backs off after a failed start or a step-down." in text


def test_switchover_to_ended_member_lists_candidates(held_lease, lab):
    execute(
        held_lease.root,
        "UPDATE galera_lease.member SET role = 'ended', priority = 0, seen_at = '2026-01-02 03:04:05' "
        f"WHERE lease = '{held_lease.lease}' AND name = 'm3'",
    )
    text = signal_text(
        login(lab.nodes[0], "sql_operator"),
        f"CALL galera_lease.switchover('{held_lease.lease}', 'm3', 'back')",
    )
    assert (
        "m3 is not alive: its sidecar ended at 2026-01-02 03:04:05 (UTC). Alive and able to lead: m2" in text
    )


@pytest.mark.parametrize(
    "call, message",
    [
        ("hold(NULL, 60, 'disks')", "which lease?"),
        ("hold('', 60, 'disks')", "which lease?"),
        ("hold('a b', 60, 'disks')", "cannot be the name of a lease"),
        ("hold('{long}', 60, 'disks')", "cannot be the name of a lease"),
        ("hold('nosuch', 60, 'disks')", "there is no such lease as nosuch"),
        ("hold('{lease}', NULL, 'disks')", "1 to 86400"),
        ("hold('{lease}', 0, 'disks')", "1 to 86400"),
        ("hold('{lease}', 86401, 'disks')", "1 to 86400"),
        ("hold('{lease}', -5, 'disks')", "1 to 86400"),
        ("hold('{lease}', 1.5, 'disks')", "1 to 86400"),
        ("hold('{lease}', '10m', 'disks')", "1 to 86400"),
        ("hold('{lease}', 99999999999999999999, 'disks')", "1 to 86400"),
        ("hold('{lease}', 60, NULL)", "give a reason"),
        ("hold('{lease}', 60, '  ')", "give a reason"),
        ("hold('{lease}', 60, REPEAT('x', 256))", "256 characters"),
        ("hold('{lease}', 60, 'a\\nb')", "one line"),
        ("alarm_ack('{lease}', '')", "give a reason"),
        ("release_stopped('{lease}', 7, NULL)", "give a reason"),
        ("release_stopped('nosuch', 7, 'off')", "there is no such lease as nosuch"),
        ("switchover('{lease}', NULL, '')", "to which member?"),
        ("switchover('{lease}', 'm2\\n', '')", "cannot be the name of a member"),
        ("switchover('{lease}', 'm9', '')", "there is no such member as m9"),
        ("switchover('{lease}', 'm1', '')", "m1 is the leader already"),
        ("switchover('{lease}', 'm3', '')", "m3 cannot take the lease now: Its priority is 0"),
        ("step_down('nosuch', '')", "there is no such lease as nosuch"),
        ("request_outcome(0)", "there is no such request"),
        ("request_outcome(NULL)", "there is no such request"),
    ],
)
def test_procedures_refuse_bad_arguments(held_lease, lab, call, message):
    connection = login(lab.nodes[0], "sql_operator")
    for mode in ("STRICT_TRANS_TABLES", ""):  # a lax mode must not truncate an argument to a valid one
        execute(connection, f"SET sql_mode = '{mode}'")
        text = signal_text(
            connection, "CALL galera_lease." + call.format(lease=held_lease.lease, long="x" * 70)
        )
        assert message in text and text.startswith("galera_lease." + call.split("(")[0] + ": "), text
    assert execute(
        held_lease.root, f"SELECT COUNT(*) FROM galera_lease.request WHERE lease = '{held_lease.lease}'"
    ) == ((0,),)


def test_only_alarm_ack_works_without_leader(held_lease, lab):
    execute(
        held_lease.root,
        "UPDATE galera_lease.lease SET state = 'free', nonce = '', counter = 2 "
        f"WHERE name = '{held_lease.lease}'",
    )
    connection = login(lab.nodes[0], "sql_operator")
    for call in (
        "step_down('{0}', '')",
        "switchover('{0}', 'm2', '')",
        "hold('{0}', 60, 'disks')",
        "unhold('{0}')",
        "release_stopped('{0}', 7, 'off')",
    ):
        assert "nobody holds" in signal_text(connection, "CALL galera_lease." + call.format(held_lease.lease))
    assert (
        execute(connection, f"CALL galera_lease.alarm_ack('{held_lease.lease}', 'restored on purpose')")[0][0]
        > 0
    )


def test_requests_record_caller_and_replicate(held_lease, lab):
    operator = login(lab.nodes[0], "sql_operator")
    ids = {}
    for action, call in (
        ("hold", "hold('{0}', 600, 'new disks')"),
        ("unhold", "unhold('{0}')"),
        ("ack", "alarm_ack('{0}', 'seen')"),
        ("switchover", "switchover('{0}', 'm2', 'new kernel')"),
        ("step_down", "step_down('{0}', NULL)"),
    ):
        ids[action] = execute(operator, "CALL galera_lease." + call.format(held_lease.lease))[0][0]
    assert len(set(ids.values())) == 5
    rows = execute(
        held_lease.root,
        "SELECT action, target, hold_ms, epoch, who, why FROM galera_lease.request "
        f"WHERE lease = '{held_lease.lease}' ORDER BY id",
    )
    who = "sql_operator@localhost"  # the caller, not the owner of the procedure
    assert rows == (
        ("hold", "", 600000, 7, who, "new disks"),
        ("unhold", "", 0, 7, who, ""),
        ("ack", "", 0, 7, who, "seen"),
        ("switchover", "m2", 0, 7, who, "new kernel"),
        ("step_down", "", 0, 7, who, ""),
    )

    execute(
        held_lease.root,
        "UPDATE galera_lease.request SET claimed_by = 'm1', outcome = 'done: held until noon', "
        f"finished_at = UTC_TIMESTAMP(3) WHERE id = {ids['hold']}",
    )
    # wait until the node has applied the accounts
    lab.nodes[1].causal("SELECT COUNT(*) FROM mysql.global_priv")
    on_other_node = login(lab.nodes[1], "sql_operator")
    (row,) = execute(on_other_node, f"CALL galera_lease.request_outcome({ids['hold']})")
    assert (
        row[0] == ids["hold"]
        and row[2:7] == (held_lease.lease, "hold", "", 600, who)
        and row[8:11] == ("done", "m1", "done: held until noon")
    )
    (row,) = execute(on_other_node, f"CALL galera_lease.request_outcome({ids['unhold']})")
    assert row[8] == "open"


def test_alarms_last_until_acknowledged(held_lease, lab):
    operator = login(lab.nodes[0], "sql_operator")
    of_lease = f"WHERE lease = '{held_lease.lease}'"

    def outcome(call):
        request = execute(operator, "CALL galera_lease." + call.format(held_lease.lease))[0][0]
        return execute(operator, f"CALL galera_lease.request_outcome({request})")[0][8:11]

    assert outcome("alarm_ack('{0}', 'seen')") == ("refused", "", "refused: there is no open alarm")
    for member in ("m1", "m2"):
        execute(
            held_lease.root,
            "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
            f"VALUES ('{held_lease.lease}', 7, '{member}', 'regression', UTC_TIMESTAMP(3), TRUE)",
        )
    assert execute(operator, f"SELECT member, what FROM galera_lease.alarms {of_lease}") == (
        ("m1", "regression"),
        ("m2", "regression"),
    )
    assert outcome("alarm_ack('{0}', 'restored on purpose')") == ("done", "", "done: 2 alarm(s) acknowledged")
    assert execute(operator, f"SELECT * FROM galera_lease.alarms {of_lease}") == ()
    assert execute(
        operator, f"SELECT DISTINCT acked_by, ack_reason FROM galera_lease.event {of_lease} AND alarm"
    ) == (("sql_operator@localhost", "restored on purpose"),)


def test_release_frees_only_the_given_epoch(held_lease, lab):
    operator = login(lab.nodes[0], "sql_operator")
    row = (
        "SELECT state, epoch, counter, HEX(nonce) = REPEAT('0', 32) FROM galera_lease.lease "
        f"WHERE name = '{held_lease.lease}'"
    )
    for epoch, state in (("6", "refused"), ("NULL", "refused"), ("8", "refused"), ("7", "done")):
        assert execute(held_lease.root, row) == (("held", 7, 1, 0),)
        request = execute(
            operator, f"CALL galera_lease.release_stopped('{held_lease.lease}', {epoch}, 'its host is off')"
        )[0][0]
        assert execute(operator, f"CALL galera_lease.request_outcome({request})")[0][8] == state
    assert execute(held_lease.root, row) == (("free", 7, 2, 1),)


def columns(connection, view):
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT * FROM galera_lease.{view} LIMIT 0")
        return [c[0] for c in cursor.description]


@pytest.mark.parametrize("view", ["controllers", "write_stalls"])
def test_views_work_in_a_prepared_statement(held_lease, lab, view):
    """The server has refused the second run of a view with a correlated subquery."""
    reader = login(lab.nodes[0], "sql_reader")
    execute(reader, f"PREPARE q FROM 'SELECT lease FROM galera_lease.{view}'")
    assert execute(reader, "EXECUTE q") == execute(reader, "EXECUTE q")


def test_views_show_members_and_leader(held_lease, lab):
    reader = login(lab.nodes[0], "sql_reader")
    assert columns(reader, "controllers") == [
        "lease",
        "name",
        "standing",
        "version",
        "address",
        "port",
        "epoch",
        "seen_s",
        "priority",
        "comment",
        "takeover_s",
        "differs",
        "last_start",
        "last_start_at",
        "last_start_cause",
    ]
    rows = execute(
        reader,
        "SELECT name, standing, epoch, comment FROM galera_lease.controllers "
        f"WHERE lease = '{held_lease.lease}'",
    )
    assert rows[0] == ("m1", "leader", 7, "Acting as leader.")
    assert rows[1] == ("m2", "follower", 7, "Accepting heartbeats.")
    assert rows[2][:3] == ("m3", "not seen", 7) and rows[2][3].startswith("Not seen since ")

    execute(
        held_lease.root,
        f"UPDATE galera_lease.member SET role = 'ended' WHERE name = 'm2' AND lease = '{held_lease.lease}'",
    )
    ((state, comment),) = execute(
        reader,
        "SELECT standing, comment FROM galera_lease.controllers WHERE name = 'm2' "
        f"AND lease = '{held_lease.lease}'",
    )
    assert state == "ended" and comment.startswith("Ended at ")

    assert columns(reader, "leader") == [
        "lease",
        "leader",
        "state",
        "epoch",
        "address",
        "port",
        "since",
        "renewed_at",
        "ttl_ms",
        "hold_until",
        "hold_reason",
    ]
    assert execute(
        reader,
        f"SELECT leader, state, epoch, address FROM galera_lease.leader WHERE lease = '{held_lease.lease}'",
    ) == (("m1", "held", 7, "10.0.0.1"),)
    execute(
        held_lease.root,
        "UPDATE galera_lease.lease SET state = 'free', nonce = '', counter = 2 "
        f"WHERE name = '{held_lease.lease}'",
    )
    assert execute(
        reader, f"SELECT leader, state, address FROM galera_lease.leader WHERE lease = '{held_lease.lease}'"
    ) == ((None, "free", None),)
    # A member that reports "leader" without holding the lease is not shown as leader.
    assert execute(
        reader,
        f"SELECT standing FROM galera_lease.controllers WHERE name = 'm1' AND lease = '{held_lease.lease}'",
    ) == (("unclear",),)


# The member, its role, and whether its heartbeats go on. Then its standing in the view, its state in `list`,
# and what both comments say. m1 holds the lease.
MEMBER_STATES = [
    ("m1", "leader", False, "not seen", "-", r"Not seen since .*t holds the lease\."),
    ("a", "follower", True, "follower", "f", r"Accepting heartbeats\."),
    ("b", "follower", False, "not seen", "-", r"Not seen since [-0-9 :.]*"),
    ("c", "ended", False, "ended", "-", r"Ended at .*"),
    ("d", "leader", True, "unclear", "?", ".*"),
    ("e", "demoting", True, "demoting", "?", ".*"),
]


@pytest.mark.ci
@pytest.mark.parametrize(
    "holder",
    [MEMBER_STATES[0], ("m1", "leader", True, "leader", "l", r"Acting as leader\.")],
    ids=["silent", "live"],
)
def test_view_and_list_agree_on_member_states(held_lease, holder):
    root, key, cases = held_lease.root, f"'{held_lease.lease}'", [holder, *MEMBER_STATES[1:]]
    execute(root, f"UPDATE galera_lease.lease SET renewed_at = '2020-01-01' WHERE name = {key}")
    for name, role, alive, *_ in cases:
        execute(
            root,
            "REPLACE INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, "
            f"role, reason_code, port) VALUES ({key}, '{name}', 'x', 1, 7, "
            f"UTC_TIMESTAMP(3) - INTERVAL 1 HOUR, '{role}', 'held', {alive})",
        )
    beat = "UPDATE galera_lease.member SET heartbeat = heartbeat + 1, seen_at = UTC_TIMESTAMP(3)"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        listing = pool.submit(held_lease.members[0].cli, "list", "--json")
        while concurrent.futures.wait([listing], 0.2).not_done:
            execute(root, f"{beat} WHERE lease = {key} AND port = 1")
    listed = {m["name"]: m for m in json.loads(listing.result().stdout)["members"]}
    view = f"SELECT standing, comment FROM galera_lease.controllers WHERE lease = {key}"
    for name, _, _, standing, state, comment in cases:
        (row,) = execute(root, f"{view} AND name = '{name}'")
        assert (row[0], listed[name]["state"]) == (standing, state), name
        assert re.fullmatch(comment, row[1]) and re.fullmatch(comment, listed[name]["comment"]), name


# A member's files, the leader's files, and the message.
DRIFT_CASES = [
    ("", "/etc/a:1", ""),
    ("/etc/a:1", "", ""),
    ("/etc/a:1", None, ""),
    ("/etc/a:1,/etc/b:2", "/etc/a:1,/etc/b:2", ""),
    ("?", "/etc/a:1", "Its files have not been read yet."),
    ("/etc/a:1", "?", ""),
    ("?", "?", ""),
    ("/etc/a:1,/etc/d:~2", "/etc/a:1", ""),
    ("/etc/a:1", "/etc/a:1,/etc/d:~2", ""),
    ("/etc/d:1", "/etc/d:~2", ""),
    ("/etc/d:~1", "/etc/d:~2", "d differs from the leader's."),
    ("/etc/d:~missing", "/etc/d:~2", "d is missing; the leader has it."),
    (
        "/etc/a:1,/etc/b:2,/etc/c:3",
        "/etc/a:0,/etc/b:2,/etc/c:4",
        "a differs from the leader's. c differs from the leader's.",
    ),
    ("/etc/a:missing", "/etc/a:1", "a is missing; the leader has it."),
    ("/etc/a:1", "/etc/a:missing", "a is missing on the leader's host."),
    ("/etc/a:unreadable", "/etc/a:1", "a is unreadable here."),
    ("/etc/a:1", "/etc/a:too-big", "a is too-big on the leader's host."),
    ("/etc/a:1,/etc/b:2", "/etc/b:2", "a is not among the leader's files."),
    (
        "/etc/b:2",
        "/etc/a:1,/etc/b:2,/etc/c:3",
        "a is among the leader's files only. c is among the leader's files only.",
    ),
    ("/etc/a/x:1,/etc/b/x:2", "/etc/a/x:1,/etc/b/x:3", "/etc/b/x differs from the leader's."),
    # neither path is found within another
    ("/x:1,/etc/x:2", "/x:2,/etc/x:2", "/x differs from the leader's."),
    ("/etc/aa:1", "/etc/a:1,/etc/aa:2", "aa differs from the leader's. a is among the leader's files only."),
    (",".join(f"/{i}{'x' * 100}:1" for i in range(8)), ",".join(f"/{i}{'x' * 100}:2" for i in range(8)), 255),
    ("nonsense", "/etc/a:1", "nonsense is not among the leader's files. a is among the leader's files only."),
]


@pytest.mark.slice
def test_list_describes_drift(held_lease):
    member = held_lease.members[0]
    heartbeat = (
        "UPDATE galera_lease.member SET digest = IF(name = 'm2', %s, %s), heartbeat = heartbeat + 1, "
        "incarnation = 'a', seen_at = UTC_TIMESTAMP(3) WHERE lease = %s"
    )
    for own_digest, leader_digest, expected in DRIFT_CASES:
        values = own_digest, leader_digest or "", held_lease.lease
        member.node.query(heartbeat, values)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            listed = pool.submit(member.cli, "list", "--json")
            while concurrent.futures.wait([listed], 0.1).not_done:
                member.node.query(heartbeat, values)
        comment = json.loads(listed.result().stdout)["members"][1]["comment"]
        found = comment.removeprefix("Accepting heartbeats.").strip()
        assert expected == (len(found) if isinstance(expected, int) else found), values


INJECTING_REASON = 'new" level=error event=lost kernel="'


def test_history_records_events_and_caller(group):
    """Real sidecars write the events. An operator's reason must not inject fields into the log."""
    for index in (1, 2):
        group.add(index)
    group.init().start()
    leader = group.wait_leader(10)
    group.wait_followers()
    done = leader.cli("step-down", "--reason", INJECTING_REASON)
    assert done.returncode == 0, done.stderr
    other = group.wait_leader(10, other_than=leader)
    line = next(row for row in leader.log_text().splitlines() if " event=request " in row)
    assert shlex.split(line).count("level=error") == 0 and f"why={INJECTING_REASON}" in shlex.split(line), (
        line
    )
    assert ' who="sidecar@' in line

    def rows():
        return other.node.query(
            "SELECT member, what, reason, who, epoch FROM galera_lease.history WHERE lease = %s", group.lease
        )

    wait_for(
        "the second leader",
        lambda: [r[0] for r in rows() if r[1] == "leading"] == [leader.name, other.name],
        10,
    )
    wait_for("the answer", lambda: "answered: step_down" in [r[1] for r in rows()], 5)
    found = [r[1] for r in rows()]
    assert found.index("leading") < found.index("asked: step_down") < found.index("answered: step_down")
    request_event = next(r for r in rows() if r[1] == "asked: step_down")
    assert (
        request_event[2] == INJECTING_REASON
        and request_event[3].startswith("sidecar@")
        and request_event[4] == 1
    )
    answered = next(r for r in rows() if r[1] == "answered: step_down")
    assert (
        answered[0] == leader.name
        and answered[2] == "done: the controller is stopped and the lease is given back"
    )
    wait_for(
        "its standing",
        lambda: (
            other.node.query(
                "SELECT name, standing FROM galera_lease.controllers WHERE lease = %s "
                "AND standing = 'leader'",
                group.lease,
            )
            == ((other.name, "leader"),)
        ),
        5,
    )


def man_page_examples():
    """The statements in the examples of the man page."""
    inside, found = False, []
    text = (ROOT / "docs/man/galera-lease-sql.7.md").read_text()
    for line in text.replace("\n    WHERE ", " WHERE ").splitlines():
        if line == "```":
            inside = not inside
        elif inside:
            found += [s.strip() for s in line.split(";") if s.strip()]
    return found


def test_man_page_examples_run(group, lab):
    root = lab.nodes[0].connect()
    group.lease = "app"
    group.add(1)
    group.init()
    assert claim(root, "app", 42, "node1") == ()
    for sql in (
        *(
            "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, "
            f"seen_at) VALUES ('app', '{name}', '', 1, 42, UTC_TIMESTAMP(3))"
            for name in ("node1", "node2")
        ),
        "CREATE DATABASE IF NOT EXISTS app",
        "CREATE OR REPLACE TABLE app.job (id INT PRIMARY KEY, v INT)",
        "CREATE USER IF NOT EXISTS grafana@localhost, alice@localhost, app@localhost",
        "INSERT INTO app.job VALUES (7, 0)",
    ):
        assert not isinstance(execute(root, sql), int), sql
    request = 0
    for sql in man_page_examples():
        got = execute(root, sql.replace("request_outcome(1)", f"request_outcome({request})"))
        assert not isinstance(got, int), (sql, got)
        if sql.startswith("CALL galera_lease.switchover"):
            request = got[0][0]
    assert request > 0 and execute(root, "SELECT v FROM app.job") == ((1,),)
    execute(root, "DROP USER grafana@localhost, alice@localhost, app@localhost")
