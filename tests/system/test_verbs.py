"""Every verb prints valid JSON, has the right exit code, and keeps its time limit, whatever the database
does."""

import json
import re
import signal
import subprocess
import time

import pytest

from database.accounts import add_account
from database.sql_leases import APP_SCHEMA
from faults.db_faults import applier_held, long_receive_queue
from members.member_steps import hook_script
from members.sidecars import BINARY, wait_for

pytestmark = pytest.mark.any_server

OK, FAILED, USAGE, NO_LEADER, UNREACHABLE, TIMEOUT = range(6)
CHECK_FAIL = 2


def verbs_in_help():
    text = subprocess.run([BINARY, "--help"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return {line[2:13].strip() for line in text.splitlines() if line.startswith("  ") and line[2] != " "}


# The arguments that each verb needs. None: the verb takes no configuration.
VERBS = {
    "run": ["--check-config"],
    "init": [],
    "list": [],
    "status": [],
    "check": [],
    "selftest": [],
    "step-down": ["--reason", "test"],
    "switchover": [],
    "drill": [],
    "restart": [],
    "stop": ["--reason", "test"],
    "start": [],
    "hold": ["--for", "30s", "--reason", "test"],
    "unhold": [],
    "history": [],
    "files": [],
    "alarm ack": ["--reason", "test"],
    "release": ["--i-stopped-it", "--reason", "test"],
    "forget": ["--member", "m9"],
    "drain": ["--reason", "test"],
    "undrain": [],
    "delete": ["--yes"],
    "replay": None,  # takes a trace, and no configuration: see tests/integration/test_replay.py
    "version": None,
}
OFFLINE = ("run", "replay", "version")  # need no database
SYSTEMD_VERBS = {"enable", "disable", "web"}  # see tests/fleet


def test_verb_table_matches_help():
    assert verbs_in_help() == set(VERBS) | SYSTEMD_VERBS


def run_json(member, verb, *extra):
    """(exit code, answer as JSON or None, stderr, seconds)"""
    started = time.monotonic()
    if VERBS[verb] is None:
        done = subprocess.run(
            [BINARY, verb, "--json", *extra],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            timeout=60,
        )
    else:
        done = member.cli(verb, "--json", *VERBS[verb], *extra, timeout=60)
    took = time.monotonic() - started
    assert "AddressSanitizer" not in done.stderr
    return done.returncode, json.loads(done.stdout) if done.stdout else None, done.stderr, took


def test_every_verb_answers_in_json(running_group):
    """The verbs run in an order that gives each of them work to do."""
    leader = running_group.leader()
    follower, other = (m for m in running_group.members if m is not leader)
    # the member row is written after the lease
    wait_for("the leader in the list", lambda: follower.cli("list").returncode == OK, 5)
    for verb in ("version", "run", "list", "status", "history"):
        code, answer, stderr, _ = run_json(follower, verb)
        assert code == OK and answer, (verb, code, stderr)
    code, answer, stderr, _ = run_json(follower, "check")
    assert (code, answer["exit"]) == (1, 1), answer  # the endpoints use no TLS
    code, answer, stderr, _ = run_json(leader, "init", "--socket", str(leader.node.socket))
    assert code == OK and answer["lease"] == running_group.lease, stderr
    code, answer, stderr, _ = run_json(other, "hold")
    assert (
        code == OK
        and answer["done"]
        and answer["member"] == leader.name
        and answer["outcome"].startswith("done")
    ), stderr
    code, answer, stderr, _ = run_json(other, "unhold")
    assert code == OK and answer["done"], stderr
    code, answer, stderr, _ = run_json(other, "unhold")
    assert code == FAILED and not answer["done"] and "there is no hold to end" in answer["outcome"]
    code, answer, stderr, _ = run_json(other, "alarm ack")
    assert code == FAILED and not answer["done"] and "no open alarm" in answer["outcome"]
    code, answer, stderr, _ = run_json(other, "release")
    assert code == FAILED and not answer["done"] and "use step-down" in answer["outcome"], stderr
    code, answer, stderr, _ = run_json(other, "switchover", "--to", leader.name)
    assert code == FAILED and not answer["done"] and answer["request"] is None, stderr
    assert answer["outcome"].startswith("refused: ") and "is the leader already" in answer["outcome"]
    code, answer, stderr, _ = run_json(other, "switchover", "--to", follower.name)
    assert code == OK and answer["done"], stderr
    wait_for("the member that was named", lambda: running_group.leader() is follower, 10)
    code, answer, stderr, _ = run_json(leader, "step-down", "--no-wait")
    assert code == OK and answer["request"] > 0 and answer["outcome"] is None, stderr
    running_group.wait_leader(15, other_than=follower)


@pytest.mark.mariadb_only("several nodes")
def test_refusals_advise_what_a_shell_user_can_do(running_group):
    leader = running_group.leader()
    stderr = leader.cli("switchover", "--to", "h9").stderr
    assert "no such member as h9\n      do: galera-lease list " in stderr and "SELECT" not in stderr, stderr

    reader = running_group.add(1, directory="reader", user="clerk")
    reader.write_config()
    add_account(leader.node, "reader", "clerk", host="%")
    try:
        reader.node.causal("SELECT COUNT(*) FROM galera_lease.lease")
        for verb in ("switchover",), ("stop", "--reason", "test"):
            assert "do: use an account with EXECUTE on galera_lease.*" in reader.cli(*verb).stderr
    finally:
        leader.node.query("DROP USER clerk")


def database_verbs():
    return [v for v in VERBS if v not in OFFLINE]


def assert_fails_quickly(member, verb, limit, code, text, *extra):
    got, answer, stderr, took = run_json(member, verb, *extra)
    if verb == "check":
        assert got == CHECK_FAIL and answer["result"] == "FAIL", (verb, got, stderr)
    elif verb == "selftest":
        assert got == 3 and answer["result"] == "inconclusive", (verb, got, stderr)
    else:
        assert got == code and text in stderr, (verb, got, stderr)
        assert answer is None, (verb, answer)
    assert took < limit, (verb, took)


@pytest.mark.mariadb_only("several nodes")
def test_every_verb_fails_quickly_without_quorum(group):
    member = group.add(1)
    group.init()
    member.endpoints = [f"unix:{n.socket}" for n in group.lab.nodes]
    member.write_config()
    for node in group.lab.nodes:
        node.cut()
    try:
        wait_for("the loss of quorum", lambda: not any(n.synced() for n in group.lab.nodes), 30)
        for verb in database_verbs():
            is_admin = verb in ("init", "delete")
            extra = ["--socket", str(member.node.socket)] if is_admin else []
            assert_fails_quickly(
                member,
                verb,
                5,
                UNREACHABLE,
                "" if is_admin else "has no quorum, so it cannot tell who leads",
                *extra,
            )
    finally:
        for node in group.lab.nodes:
            node.heal()


@pytest.mark.mariadb_only("several nodes")
def test_every_verb_fails_quickly_without_database(group):
    member = group.add(1)
    member.endpoints = [f"unix:{member.dir}/none", "127.0.0.1:1"]
    member.write_config()
    for verb in database_verbs():
        assert_fails_quickly(member, verb, 5, UNREACHABLE, "cannot reach the database")


@pytest.mark.slice
def test_every_verb_times_out_on_silent_database(group):
    """The server accepts connections, but never answers."""
    member = group.add(1)
    group.init()
    member.endpoints = [f"unix:{member.node.socket}"]
    member.write_config()
    member.node.signal(signal.SIGSTOP)
    try:
        for verb in database_verbs():
            assert_fails_quickly(member, verb, 2.5 + 2, UNREACHABLE, "no answer in time", "--timeout", "2s")
    finally:
        member.node.signal(signal.SIGCONT)


@pytest.mark.ci
def test_timed_out_request_is_reported_as_unknown(running_group):
    """The server freezes while it waits for a lock. The request may still be written, so it is not
    "refused"."""
    member = next(m for m in running_group.members if m is not running_group.leader())
    with member.node.connect() as lock, lock.cursor() as cursor:
        cursor.execute("LOCK TABLES galera_lease.request WRITE")  # ends with the connection
        client = subprocess.Popen(
            [BINARY, "step-down", "--config", member.config, "--timeout", "5s"],
            stderr=subprocess.PIPE,
            text=True,
        )
        wait_for(
            "its call",
            lambda: member.node.query(
                "SELECT id FROM information_schema.processlist "
                "WHERE state LIKE 'Waiting for%' AND info LIKE "
                "'INSERT INTO galera_lease.request%'"
            ),
            3,
        )
        member.node.signal(signal.SIGSTOP)
        _, stderr = client.communicate(timeout=10)
        member.node.signal(signal.SIGCONT)
    assert client.returncode == TIMEOUT and "it is unknown whether the request was written" in stderr, stderr


@pytest.mark.slice
@pytest.mark.parametrize("endpoints", [1, 2])
@pytest.mark.mariadb_only("several nodes")
def test_request_survives_death_of_its_node(group, endpoints):
    """Another endpoint can report the outcome. Without one, the verb must not report a failure, because the
    request continues."""
    leader, other = group.add(1), group.add(2)
    leader.hook["demote"] = hook_script(
        leader, "demote", f"[ $GALERA_LEASE_REASON = start ] || sleep 1\nexec {leader.hook['demote']}\n"
    )
    other.endpoints = [f"unix:{m.node.socket}" for m in (other, leader)][:endpoints]
    group.init()
    leader.start()
    group.wait_leader(15)
    other.start()
    other.wait_joined()
    client = subprocess.Popen(
        [BINARY, "step-down", "--config", other.config, "--timeout", "15s"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    wait_for(
        "its claim",
        lambda: leader.node.query(
            "SELECT 1 FROM galera_lease.request WHERE lease = %s AND claimed_by <> ''", group.lease
        ),
        5,
    )
    other.node.kill()
    out, stderr = client.communicate(timeout=20)
    if endpoints == 2:
        assert client.returncode == OK and f"{leader.name}: done" in out, (out, stderr)
    else:
        assert client.returncode == TIMEOUT and "the request is written and stays" in stderr, (out, stderr)


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_outcome_is_read_when_first_node_hangs(group, lab):
    """The node neither resets the connection nor answers. Waiting only for this node would use up the time
    limit."""
    leader, requester = group.add(1), group.add(2)
    leader.endpoints = [f"unix:{leader.node.socket}", f"{lab.nodes[2].address}:3306"]
    leader.hook["demote"] = hook_script(
        leader, "demote", f"[ $GALERA_LEASE_REASON = start ] || sleep 1\nexec {leader.hook['demote']}\n"
    )
    requester.endpoints = [f"unix:{n.socket}" for n in (requester.node, leader.node)]
    group.init()
    requester.write_config()
    leader.start()
    group.wait_leader(15)
    client = subprocess.Popen(
        [BINARY, "step-down", "--config", requester.config, "--timeout", "20s"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    wait_for(
        "its claim",
        lambda: leader.node.query(
            "SELECT 1 FROM galera_lease.request WHERE lease = %s AND claimed_by <> ''", group.lease
        ),
        5,
    )
    requester.node.signal(signal.SIGSTOP)
    try:
        out, stderr = client.communicate(timeout=30)
    finally:
        requester.node.signal(signal.SIGCONT)
    assert client.returncode == OK and f"{leader.name}: done" in out, (out, stderr)


# ---- release on a lagging node


@pytest.mark.slice
@pytest.mark.parametrize("catches_up", [True, False])
@pytest.mark.mariadb_only("several nodes")
def test_release_refuses_on_lagging_node(group, lab, catches_up):
    """On the lagging node, the lease row and the member table show the leader as gone. But it renews through
    another node."""
    leader, other = group.add(1), group.add(2)
    leader.endpoints = [f"unix:{leader.node.socket}", f"{lab.nodes[2].address}:3306"]
    other.endpoints = [f"unix:{other.node.socket}"]
    group.init()
    other.write_config()
    for sql in APP_SCHEMA:
        lab.nodes[0].query(sql.replace("%", "%%"), ())
    leader.start()
    group.wait_leader(15)
    wait_for("its row there", lambda: other.cli("list").returncode == 0, 15)
    with long_receive_queue(other.node):
        with applier_held(lab, 2):
            wait_for("its silence there", lambda: "Was leader" in other.cli("list", "--long").stdout, 15)
            client = subprocess.Popen(
                [
                    BINARY,
                    "release",
                    "--i-stopped-it",
                    "--reason",
                    "it looks gone",
                    "--config",
                    other.config,
                    "--timeout",
                    "20s" if catches_up else "3s",
                ],
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )
            if catches_up:
                time.sleep(2.5)  # longer than the lease is watched
                assert client.poll() is None
            else:
                client.wait(10)
        out, stderr = client.communicate(timeout=20)
    assert client.returncode == FAILED, (out, stderr)
    assert (
        "its sidecar is alive" if catches_up else "it is unknown whether the leader is alive"
    ) in stderr, (out, stderr)
    assert other.node.causal("SELECT COUNT(*) FROM galera_lease.request WHERE lease = %s", group.lease) == (
        (0,),
    )
    time.sleep(1)
    assert leader.role() == "leader" and [span[2] for span in group.observer.spans()] == [1]


# ---- the reason for not leading

NOT_LEADER_REASONS = {
    "follower": "Another member holds the lease.",
    "promoting": "Its promote hook is running.",
    "demoting": "It is stopping its controller.",
    "fenced": "The guardian had to stop its controller; the lease must be seen gone first.",
}


def test_status_gives_reason_for_not_leading(group):
    """status gives one sentence, in every role that lasts long enough to query."""
    first = group.add(1, promote_budget="10s")
    hook = first.dir / "slow"
    hook.write_text(
        '#!/bin/sh\nwhile [ -e "$GALERA_LEASE_STATEDIR/slow" ]; do sleep 0.05; done\n'
        f"exec {first.hook['promote']}\n"
    )
    hook.chmod(0o755)
    first.hook = first.hook | {"promote": str(hook), "demote": str(hook)}
    slow = first.state / "slow"
    group.add(2)
    group.init()
    slow.touch()

    def status_in_role(member, role):
        code, answer, stderr, _ = run_json(member, "status")
        # Until the sidecar has written its status file, status reads the database, which may already have the
        # member's row.
        return answer if answer and answer.get("role") == role and answer["source"] == "sidecar" else None

    first.start()
    wait_for("its status file", first.role, 5)  # without one, status takes longer than the boot lasts
    booting = wait_for("its boot", lambda: status_in_role(first, "boot"), 5)
    assert booting["why_not_leader"] == "It is making sure that its controller is stopped."
    slow.unlink()
    wait_for(
        "the end of the boot", lambda: first.role() in ("follower", "acquiring", "promoting", "leader"), 10
    )
    group.wait_leader(15)
    assert status_in_role(first, "leader")["why_not_leader"] == ""
    other = group.members[1].start()
    other.wait_joined()
    wait_for(
        "its reason",
        lambda: status_in_role(other, "follower")["why_not_leader"] == NOT_LEADER_REASONS["follower"],
        5,
    )
    line = re.search(r"^not leader: +(.+)$", other.cli("status").stdout, re.M)
    assert line and line[1] == NOT_LEADER_REASONS["follower"]
    slow.touch()
    first.cli("step-down", "--no-wait")
    assert (
        wait_for("demoting", lambda: status_in_role(first, "demoting"), 5)["why_not_leader"]
        == NOT_LEADER_REASONS["demoting"]
    )
    slow.unlink()
    # if the hook has exceeded its budget, the guardian stops the controller
    group.wait_leader(30, other_than=first)
    wait_for(
        "its back-off",
        lambda: (
            "has handed" in (status_in_role(first, "follower") or {}).get("why_not_leader", "")
            or (status_in_role(first, "follower") or {}).get("why_not_leader")
            == NOT_LEADER_REASONS["follower"]
        ),
        10,
    )
    # Without a sidecar, status reads the database.
    other.signal(signal.SIGKILL)
    other.process.wait()
    code, answer, stderr, _ = run_json(other, "status")
    assert code == NO_LEADER and answer["source"] == "database" and "no sidecar" in stderr


# ---- many former members


def test_old_member_rows_do_not_hide_live_members(group):
    """Member rows are kept. Rows of departed hosts must not hide live members from the list or from each
    other."""
    for index in (1, 2):
        group.add(index)
    group.init()
    group.members[0].node.query(
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, "
        "epoch_seen, role, seen_at) SELECT %s, CONCAT('gone', LPAD(seq, 3, '0')), "
        "'0', 1, 0, IF(seq %% 2, 'ended', 'follower'), UTC_TIMESTAMP(3) - INTERVAL "
        "1 DAY FROM galera_lease.seq_1_to_200",
        (group.lease,),
    )
    group.start()
    leader = group.wait_leader(20)
    other = next(m for m in group.members if m is not leader)

    def listed():
        code, answer, stderr, _ = run_json(other, "list")
        return {m["name"]: m["state"] for m in answer["members"] if not m["name"].startswith("gone")}

    wait_for("both in the list", lambda: listed() == {leader.name: "l", other.name: "f"}, 10)
    code, answer, stderr, _ = run_json(other, "switchover", "--to", other.name)
    assert code == OK and answer["done"], stderr


# ---- list --watch


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_watch_continues_after_endpoint_loss(running_group):
    """The output is not a terminal, so it is printed in blocks. The first endpoint fails and returns. Ctrl-C
    ends the watch."""
    member = running_group.leader()
    follower = next(m for m in running_group.members if m is not member)
    follower.endpoints = [f"unix:{follower.node.socket}", f"unix:{member.node.socket}"]
    follower.write_config()
    out = open(follower.dir / "watched", "a+")  # not "w+": the offset is shared, and reading would move it
    watch = subprocess.Popen(
        [BINARY, "list", "--watch", "--interval", "200ms", "--timeout", "3s", "--config", follower.config],
        stdin=subprocess.DEVNULL,
        stdout=out,
        stderr=subprocess.STDOUT,
        # a background job ignores SIGINT
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    )

    def blocks():
        out.seek(0)
        return out.read().split("\n\n")

    try:
        wait_for("three listings", lambda: len(blocks()) > 3, 10)
        follower.node.kill()
        count = len(blocks())
        wait_for("three more", lambda: len(blocks()) > count + 3, 20)
        last = blocks()[-2]
        assert re.match(
            rf"{re.escape(running_group.lease)} at \d{{4}}-\d\d-\d\d \d\d:\d\d:\d\d \(UTC\)\nS VERSION ", last
        ), last
        assert "Total: 3 controller(s)" in last and "\033" not in last
        watch.send_signal(signal.SIGINT)
        assert watch.wait(5) == -signal.SIGINT
    finally:
        if watch.poll() is None:
            watch.kill()


def test_watch_redraws_on_terminal(running_group):
    wait_for("three rows", lambda: "Total: 3 controller(s)" in running_group.members[0].cli("list").stdout, 5)
    done = subprocess.run(
        [
            "script",
            "-qec",
            f"timeout -s INT 2 {BINARY} list --watch --interval 300ms "
            f"--config {running_group.members[0].config}",
            "/dev/null",
        ],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
        timeout=20,
    )
    screens = done.stdout.split("\033[H\033[J")
    assert screens[0].strip() == "" and len(screens) > 2
    assert all("Total: 3 controller(s)" in s for s in screens[1:-1])
