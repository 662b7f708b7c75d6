"""R8.7, R29.11: a dump is loaded beside running sidecars. They use nodes 1 and 2, and the load node 3.

LOADS is the number of loads in the test with busy writers."""

import contextlib
import itertools
import os
import signal
import subprocess
import time

import pytest

from database.backups import Mydumper, run
from database.lease_row import alarms, wait_renewals
from database.loads import client, dump, load, marked_leases, split
from database.sql_session import SIGNAL, Session, login
from members import own_etc
from members.check_report import FAIL, CheckReport
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.quick_steps import wait_quick
from members.sidecars import Group, boottime_ns, wait_for
from members.synced import add_member, head, start_synced, wait_state, write, write_and_store
from observers.observer import spans
from programs.background import repeated

pytestmark = pytest.mark.slice

LOADS = int(os.environ.get("LOADS", 4))
TTL_S = 3
TIMES = {"ttl": f"{TTL_S}s"}
DUMPS = (), ("--routines",), ("--single-transaction",), ("--single-transaction", "--routines")
REHEARSAL = (
    "CALL galera_lease.write_lease('~', 1, 0, '', 2, 'nonce', 'm1', 10000, 'held', '{}', NULL, 0, 0, NULL, "
    "FALSE)"
)


@pytest.fixture
def node(group):
    """The node of the loads. A load closes all leases, so no test shares its schema with another one."""
    group.lab.nodes[0].query_retry("DROP DATABASE IF EXISTS galera_lease")
    yield group.lab.nodes[2]
    group.end()
    with contextlib.suppress(Exception):  # the fixture group replaces a cluster that hangs
        group.lab.nodes[0].query("DROP DATABASE IF EXISTS galera_lease")


def start_pair(group, **options):
    first, second = (group.add(index, **TIMES | options) for index in (1, 2))
    group.init()
    start_leader(first)
    start_follower(second)
    return first, second


def add_lease(group, name, **options):
    """Another lease, with a member that does not run."""
    directory = group.dir / name
    directory.mkdir()
    other = Group(group.lab, directory, f"{name}.{group.lease[-20:]}")
    member = other.add(1, **options)
    other.init()
    return member


def init(member, *flags):
    return member.cli("init", "--socket", str(member.node.socket), *flags, timeout=90)


def wait_no_controller(group):
    wait_for("the controller's end", lambda: not group.observer.watched, 10)


def reopen_and_wait(group, reopen):
    """The next start must come a whole ttl after REOPEN began, with an epoch above all earlier ones."""
    before, began = spans(group), boottime_ns()
    result = reopen()
    new, *_ = wait_for("the next start", lambda: spans(group)[len(before) :], 30)
    assert new.start_ns - began > TTL_S * 1e9
    assert new.epoch > max((span.epoch for span in before), default=0) + 10
    return result


def history(group, what):
    sql = "SELECT member FROM galera_lease.event WHERE lease = %s AND what = %s"
    return [member for (member,) in group.lab.nodes[0].causal(sql, (group.lease, what))]


def warnings(member):
    return [(w["code"], w["text"].partition(",")[0]) for w in member.status().get("warnings", ())]


@contextlib.contextmanager
def paused_load(node, sql, text):
    """Loads the part before TEXT, and the rest when the block has ended."""
    first, rest = split(sql, text)
    command = client(node, "mariadb", "-Nn")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as tool:
        try:
            tool.stdin.write(first + b"SELECT 'paused';\n")
            tool.stdin.flush()
            assert tool.stdout.readline() == b"paused\n"
            yield
            tool.communicate(rest, timeout=60)
            assert tool.returncode == 0
        finally:
            tool.kill()


@contextlib.contextmanager
def busy_writers(group):
    """Changes the leader's files, and runs verbs and rehearsals. Yields how many of each have succeeded."""
    done = {"verbs": 0, "rehearsals": 0}
    rehearser = Session(group.lab.nodes[1])
    rehearser.connection = login(group.lab.nodes[1], "sidecar")

    def change_files():
        if leader := group.leader():
            write(leader, "etc/busy", os.urandom(2000))

    def run_verbs():
        for verb in ("alarm ack", "--reason", "busy"), ("list", "--timeout", "2s"):
            done["verbs"] += group.members[0].cli(*verb, timeout=120).returncode == 0

    def rehearse():
        done["rehearsals"] += rehearser(REHEARSAL.format(group.lease)) == ((1,),)
        rehearser(f"CALL galera_lease.alarm_ack('{group.lease}', 'busy')")

    with (
        repeated(lambda: 0.1, change_files),
        repeated(lambda: 0.3, run_verbs),
        repeated(lambda: 0.03, rehearse),
    ):
        yield done


@pytest.mark.alone
def test_loads_beside_busy_writers(group, node):
    first, second = (add_member(group, index, **TIMES) for index in (1, 2))
    for member in first, second:
        member.endpoints = [f"unix:{member.node.socket}"]
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    dumps = [dump(node, *options) for options in DUMPS]
    with busy_writers(group) as done:
        for number, sql in zip(range(LOADS), itertools.cycle(dumps)):
            snapshot, seen = head(first)["snapshot"], dict(done)
            wait_for("a push", lambda: head(first)["snapshot"] > snapshot, 30)
            wait_for("the writers", lambda: all(done[kind] > seen[kind] for kind in done), 20)
            began = time.monotonic()
            load(node, sql)
            print(f"load {number + 1}: {time.monotonic() - began:.1f} s", flush=True)
            assert marked_leases(first.node) == [group.lease]
            reopen_and_wait(group, lambda: run_init(first))
    assert group.lab.is_complete()


def test_write_never_meets_the_locks_of_a_load(group, node):
    """Without the gate, a write set would wait for the load's LOCK TABLES, and the node would hang."""
    start_pair(group)
    with paused_load(node, dump(node), "INSERT INTO `event`"):
        writer = Session(group.lab.nodes[0])
        assert writer(f"CALL galera_lease.stop('{group.lease}', 'x')") == SIGNAL
        wait_no_controller(group)  # its sidecar has events to store
        assert group.lab.nodes[0].query("SELECT COUNT(*) FROM galera_lease.event") == ((0,),)
    assert group.lab.is_complete()


@pytest.mark.ci
def test_load_is_reported_and_one_init_reopens_all_leases(group, node):
    first, second = start_pair(group)
    other = add_lease(group, "other")
    sql = dump(node)
    run_verb(first, "switchover", "--to", second.name)
    with paused_load(node, sql, "DROP TABLE IF EXISTS `request`"):
        wait_no_controller(group)
        for member in first, second:
            wait_for("its status", lambda: warnings(member) == [("restored", "a dump is being loaded")], 10)
        assert "a dump is being loaded" in init(first).stderr
        assert "as connection" in init(first, "--restored", "--socket", str(node.socket)).stderr
    text = "a dump has set the lease back"
    for member in first, second:
        wait_for("its status", lambda: warnings(member) == [("restored", text)], 10)
    report = CheckReport(first)
    (failure,) = (f for f in report.findings if f["level"] == "FAIL" and f["topic"] != "times")  # a short ttl
    assert report.code == FAIL and failure["code"] == "restored" and "galera-lease init" in failure["fix"]
    for verb in "list", "status", "start":
        done = first.cli(verb)
        assert done.returncode != 0 or verb == "status", done
        output = done.stdout + done.stderr
        assert output.count(text) == 1 and "galera-lease init" in output
    assert Session(node)(f"CALL galera_lease.stop('{group.lease}', 'x')") == SIGNAL
    time.sleep(TTL_S)
    assert not group.observer.watched

    output = reopen_and_wait(group, lambda: run_init(first))
    assert f"leader of {other.group.lease} starts above" in output and marked_leases(node) == []
    group.wait_followers()
    wait_for("the queued events", lambda: second.name in history(group, "stopped"), 10)
    assert [what for _, what, _ in wait_for("the alarm", lambda: alarms(group), 10)] == ["regression"]
    for member in first, second:
        wait_for("its status", lambda: "restored" not in dict(warnings(member)), 10)
        counts = [member.log_text().count(f"event={event} ") for event in ("loading", "restored", "reopened")]
        assert counts == [1, 1, 1] and "event=no-row" not in member.log_text()
    assert "starts above" not in run_init(first)


def test_files_stay_the_newest(group, node):
    first, second = (add_member(group, index, **TIMES) for index in (1, 2))
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    run_verb(first, "stop", "--reason", "x")
    first.cli("files restore", "1")  # it waits for the next start
    assert head(first)["restore_asked"]
    sql = dump(node)
    run_verb(first, "start")
    group.wait_followers()
    last = group.leader()
    wait_state(last, "stored")
    write_and_store(last, "etc/a.cnf", "a=2\n")
    load(node, sql)
    wait_no_controller(group)
    assert "so it stays stopped" in run_init(first)
    assert not head(first)["restore_asked"]
    time.sleep(TTL_S + 1)
    assert not group.observer.watched
    run_verb(first, "start")
    assert group.wait_leader() is last
    wait_state(last, "stored")
    other = second if last is first else first
    wait_for("a handover", lambda: last.cli("switchover", "--to", other.name).returncode == 0, 20)
    assert (other.root / "etc/a.cnf").read_text() == "a=2\n"


@pytest.mark.parametrize("quick", [False, True], ids=["ttl", "quick_ttl"])
def test_member_without_memory_waits_a_ttl(group, node, quick):
    """The dump has a free row, which that member would take at once. A DBA reopens the lease by SQL."""
    options = {"ttl": "12s", "quick_ttl": "3s"} if quick else TIMES
    first, second = (group.add(index, **options) for index in (1, 2))
    group.init()
    sql = dump(node)
    start_leader(first)
    if quick:
        start_follower(second)
        wait_quick(group)
        sql = dump(node)  # with an offer
        assert second.terminate() == 0
    load(node, sql)
    new, began = group.add(3, **options), boottime_ns()
    node.query("CALL galera_lease.raise_epoch(%s, NULL)", (group.lease,))
    new.start()
    first.signal(signal.SIGTERM)
    (start,) = wait_for("its start", lambda: [s for s in spans(group) if s.member == new.name], 30)
    assert (start.start_ns - began) / 1e9 > int(options["ttl"][:-1]) and start.epoch > 1000


def test_second_restore_ends_above_the_first(group, node):
    """Also with an older dump than the one before, and without a member that remembers."""
    member = group.add(1)
    group.init()
    older, epochs = dump(node), []
    for sql in older, None, older:
        load(node, sql or dump(node))
        run_init(member)
        epochs += node.causal("SELECT epoch FROM galera_lease.epoch")
        time.sleep(2)
    assert epochs == sorted(set(epochs))


@pytest.mark.parametrize("has_mark", [True, False], ids=["dump", "copy_of_files"])
def test_restored_hold_does_not_block(group, node, has_mark):
    """The dump also has a request for a hold by the next leader."""
    first, second = start_pair(group)
    run_verb(first, "hold", "--for", "1h", "--reason", "backup")
    sql = dump(node, "--single-transaction")
    run_verb(first, "unhold")
    wait_renewals(group)
    if not has_mark:
        assert second.terminate() == 0 and first.terminate() == 0
    load(node, sql)
    node.query(
        "INSERT INTO galera_lease.request (lease, action, hold_ms, epoch, who, asked_at, origin) "
        "VALUES (%s, 'hold', 3600000, 0, 'dba', UTC_TIMESTAMP(), 'start')",
        (group.lease,),
    )
    if has_mark:
        wait_no_controller(group)
        reopen_and_wait(group, lambda: run_init(first))
    else:
        node.query("UPDATE IGNORE galera_lease.lease SET dump_mark = 0")
        reopen_and_wait(group, lambda: (run_init(first, "--restored"), first.start()))
    wait_renewals(group)
    assert node.causal("SELECT hold_until FROM galera_lease.lease") == ((None,),)
    assert node.causal("SELECT 1 FROM galera_lease.request WHERE outcome = ''") == ()


def test_live_hold_outlasts_the_load_and_ends_with_init(group, node):
    first, _ = start_pair(group)
    sql = dump(node)
    run_verb(first, "hold", "--for", "1h", "--reason", "restore")
    load(node, sql)
    time.sleep(TTL_S + 1)
    assert len(spans(group)) == 1 and group.observer.watched
    reopen_and_wait(group, lambda: run_init(first))
    assert [span.member for span in spans(group)] == [first.name] * 2


FAILURES = {
    "before_lease": "INSERT INTO `event`",
    "without_table": "CREATE TABLE `lease` ",
    "without_row": "INSERT INTO `lease` ",
    "after_lease": "CREATE TABLE `request`",
}


@pytest.mark.parametrize("failure", FAILURES)
def test_init_repairs_a_failed_load(group, node, failure):
    first, second = start_pair(group)
    other = add_lease(group, "other")
    sql = dump(node)
    run_verb(first, "switchover", "--to", second.name)
    load(node, split(sql, FAILURES[failure])[0])
    wait_no_controller(group)
    assert Session(node)(f"CALL galera_lease.raise_epoch('{group.lease}', NULL)") == SIGNAL
    refused = init(first)
    assert refused.returncode == 1 and "init --restored" in refused.stderr
    output = reopen_and_wait(group, lambda: run_init(first, "--restored"))
    assert f"leader of {other.group.lease} starts above" in output
    group.wait_followers()
    assert [f for f in CheckReport(first).problems() if f["topic"] in ("schema", "rights")] == []


def test_init_sees_a_load_on_another_node(group, node):
    member = group.add(1)
    group.init()
    first, _ = split(dump(node), "DROP TABLE IF EXISTS `request`")
    load(node, first)
    with repeated(lambda: 0.3, lambda: node.query("CREATE OR REPLACE TABLE galera_lease.timer (id INT KEY)")):
        assert "our tables keep changing" in init(member, "--restored").stderr
    assert marked_leases(node) == [group.lease]


@pytest.mark.parametrize("by_sql", [False, True], ids=["init", "sql"])
def test_lease_and_account_that_the_dump_lacks(group, node, by_sql):
    older = add_lease(group, "older", user="older")
    sql = dump(node) + b"INSERT INTO galera_lease.lease_access VALUES ('sidecar', '*');"  # not yet confined
    first, new = (group.add(index, **TIMES) for index in (1, 2))
    group.init()
    start_leader(first)
    load(node, sql)
    if by_sql:
        node.query("CALL galera_lease.raise_epoch(%s, NULL)", (older.group.lease,))
    else:
        run_init(older)
    account = Session(node)
    account.connection = login(node, "sidecar")
    node.causal("SELECT 1 FROM galera_lease.lease")
    assert account(f"CALL galera_lease.stop('{older.group.lease}', 'x')") == 1370
    wait_for("its log", lambda: "event=no-row" in first.log_text(), 10)
    assert first.terminate() == 0
    assert "lacks the lease" in reopen_and_wait(group, lambda: (run_init(first), new.start()))[0]
    node.query("DROP USER IF EXISTS older, older@localhost")


def test_init_marks_a_lease_that_was_added_by_hand(group, node):
    member = group.add(1)
    group.init()
    node.query("UPDATE galera_lease.lease SET dump_mark = NULL")
    run_init(member)
    load(node, dump(node))
    assert group.lease in marked_leases(node)
    run_init(member)


def test_retired_lease_keeps_its_epoch(group, node):
    """Its controller runs without the lease, and still calls guard()."""
    member, retired = group.add(1), add_lease(group, "retired")
    group.init()
    with login(node, "sidecar") as account:
        account.cursor().execute("CALL galera_lease.retire(%s, 'm1')", (retired.group.lease,))
    load(node, dump(node))
    assert "as retired, so it stays closed" in run_init(member)
    assert marked_leases(node) == [retired.group.lease]
    run_init(retired)
    assert marked_leases(node) == []


def test_enable_names_the_step(group, node):
    member = group.add(1)
    group.init()
    load(node, dump(node))
    code, output = own_etc.enable(member, "--dry-run")
    assert code == 1 and "a dump has set the lease back" in output and "galera-lease init" in output, output


@pytest.mark.bookworm
def test_myloader_sets_the_mark(group, node, tmp_path):
    member = group.add(1)
    group.init()
    account = Mydumper.NO_DEFAULTS, "-S", node.socket, "-u", "root"
    assert run("mydumper", *account, "--database=galera_lease", f"--outputdir={tmp_path}/dump") == 0
    assert run("myloader", *account, "--overwrite-tables", "-d", tmp_path / "dump") == 0
    assert marked_leases(node) == [group.lease]
    run_init(member)
    assert marked_leases(node) == []


def test_only_a_load_sets_the_mark(group, node):
    start_pair(group, ttl="20s")
    for statement in "OPTIMIZE TABLE {}", "ALTER TABLE {} FORCE", "ALTER TABLE {} FORCE, ALGORITHM = COPY":
        node.query(statement.format("galera_lease.lease"))
    node.stop()
    (node.dir / "data/grastate.dat").unlink()  # it copies all data from the others
    node.start()
    group.lab.wait_complete()
    wait_renewals(group, 1)
    for each in group.lab.nodes:
        assert each.causal("SELECT dump_mark + 0 FROM galera_lease.lease") == ((0,),)
    assert len(spans(group)) == 1
