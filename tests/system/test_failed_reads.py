"""Each statement and each file of each verb fails in turn. The result stays, or the verb names the error.

The verbs' work with systemd is in tests/fleet/test_failed_reads.py."""

import contextlib
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from database.accounts import GRANTS
from faults.failing_reads import KILLED, TURNS_MAX, Result, sweep_files, sweep_statements
from members import own_etc, synced
from members.check_report import settled_report, use_sockets
from members.member_steps import published_priority, start_follower, start_leader
from members.sidecars import BINARY, BUILD, UNUSED_PROGRAM, wait_for

OTHER_CLUSTER = "00000000-1111-2222-3333-444444444444"


class Scene(contextlib.ExitStack):
    """The state in which a verb runs. A function below makes it."""

    def __init__(self, group):
        super().__init__()
        self.group, self.node = group, group.lab.nodes[0]
        self.reset = lambda: None  # before each run
        self.effect = lambda: None

    def add(self, index, **options):
        """With one endpoint, a verb cannot get around a fault. The verb runs on the first member."""
        member = synced.add_member(self.group, index, **{"paths": (), "ttl": "4s"} | options)
        member.endpoints = [f"unix:{member.node.socket}"]
        member.write_config()
        self.member = self.group.members[0]
        return member

    def sql(self, text):
        return self.node.causal(text.replace("LEASE", f"'{self.group.lease}'"))

    def do(self, *words):
        done = self.member.cli(*words, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr

    def run(self, command, **failing):
        m, log = self.member, self.group.dir / "reads"
        self.reset()
        shutil.rmtree(m.dir / "export", ignore_errors=True)
        words = command.format(m=m, root=self.group.root).split()
        inside = [*m.prefix, *m.node.inside()]
        if words[0] in ("enable", "disable"):
            inside += ["unshare", "-m", "sh", "-c", own_etc.SCRIPT, "sh", m.dir / "etc"]
            words += ["--dry-run", "--lease", self.group.lease]
        elif words[0] != "replay":
            words += ["--config", m.config]
        variables = {"LD_PRELOAD": BUILD / "tests/lib/libfailing_reads.so", "READS_LOG": log} | failing
        done = subprocess.run(
            [*inside, "env", *(f"{k}={v}" for k, v in variables.items()), BINARY, *words],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=200,
        )
        return Result(done.returncode, done.stdout + done.stderr, log.read_bytes(), self.effect())


# ---- without a sidecar


def idle(s):
    s.add(1)
    s.group.init()


def no_schema(s):
    idle(s)
    s.reset = lambda: s.sql("DROP DATABASE IF EXISTS galera_lease")
    routines = "SELECT COUNT(*) FROM mysql.proc WHERE db = 'galera_lease' AND name <> 'log_less'"
    s.effect = lambda: s.sql(routines)
    s.callback(s.group.init)


def other_cluster(s):
    idle(s)
    s.reset = lambda: s.sql(f"UPDATE galera_lease.cluster SET uuid = '{OTHER_CLUSTER}'")
    s.effect = lambda: s.sql("SELECT uuid FROM galera_lease.cluster")
    s.callback(s.do, "init", "--accept-cluster")


def with_account(s, host, *statements):
    idle(s)
    s.member.options["user"] = "probed"
    s.member.write_config()
    s.callback(s.sql, f"DROP USER IF EXISTS probed, probed@localhost, probed@'{host}'")
    for statement in (f"CREATE USER probed@'{host}' IDENTIFIED BY 'its own'", *statements):
        s.sql(statement)
    s.effect = lambda: s.sql(
        "SELECT host, authentication_string, default_role FROM mysql.user WHERE user = 'probed' ORDER BY 1"
    )


def other_password(s):
    with_account(s, "localhost")


def foreign_account(s):
    with_account(s, "localhost", "GRANT PROCESS ON *.* TO probed@localhost")


def narrow_account(s):
    with_account(s, "10.%", f"GRANT {GRANTS['sidecar']} TO probed@'10.%'")
    use_tcp(s)
    s.reset = lambda: s.sql("ALTER USER probed@'10.%' IDENTIFIED BY 'its own'")


def anonymous_account(s):
    with_account(s, "%", "ALTER USER probed IDENTIFIED BY 'secret'", "CREATE USER ''@localhost")
    s.callback(s.sql, "DROP USER ''@localhost")
    use_tcp(s)


def use_tcp(s):
    s.member.endpoints = None
    s.member.write_config()


def all_nodes(s):
    idle(s)
    use_sockets(s.member)


def damaged_row(s):
    idle(s)
    s.reset = lambda: s.sql(
        "SET STATEMENT check_constraint_checks = 0 FOR "
        "UPDATE galera_lease.lease SET ttl_ms = 4000000 WHERE name = LEASE"
    )
    s.effect = lambda: s.sql("SELECT COUNT(*) FROM galera_lease.damaged_leases WHERE lease = LEASE")


# ---- with sidecars


def alone(s):
    idle(s)
    start_leader(s.member)
    s.reset = lambda: settle(s)


def settle(s):
    """Waits until the first member leads, and all can."""
    open_requests = "SELECT 1 FROM galera_lease.request WHERE lease = LEASE AND outcome = ''"
    leads = (
        "SELECT holder FROM galera_lease.lease l JOIN galera_lease.member m ON m.lease = l.name "
        "AND m.name = holder WHERE l.name = LEASE AND state = 'held' AND role = 'leader' "
        "AND epoch_seen = epoch"
    )

    def leader():
        ready = not s.sql(open_requests) and all(published_priority(m)[0] for m in s.group.members)
        return ready and s.sql(leads)

    while wait_for("a settled lease", leader, 30)[0][0] != s.member.name:
        s.do("switchover", "--to", s.member.name, "--reason", "test")


def pair(s):
    alone(s)
    start_follower(s.add(2))
    settle(s)
    s.effect = lambda: s.sql("SELECT name FROM galera_lease.member WHERE lease = LEASE ORDER BY 1")


def with_files(s):
    members = [s.add(index, paths=("etc",), ttl="6s") for index in (1, 2)]
    synced.write(s.member, "etc/a.cnf", "a=1\n")
    synced.start_synced(*members)
    s.reset = lambda: settle(s)


def changed_file(s):
    with_files(s)
    synced.write_and_store(s.member, "etc/a.cnf", "a=2\n")


def healthy(s):
    with_files(s)
    settled_report(s.member)


def follower(s):
    with_files(s)
    s.member, s.reset = s.group.members[1], lambda: None
    s.effect = (s.member.state / "files/seed").exists


def alarm_in_hold(s):
    pair(s)
    s.do("hold", "--for", "30m", "--reason", "test")
    raise_alarm(s)


def new_alarm(s):
    alone(s)
    s.reset = lambda: raise_alarm(s)


def raise_alarm(s):
    s.sql(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm) "
        "VALUES (LEASE, 1, 'm2', 'rogue', 'none', UTC_TIMESTAMP(3), 1)"
    )


def undrained(s):
    drained(s)
    s.reset = lambda: (s.do("undrain", "m2"), settle(s))


def drained(s):
    pair(s)
    s.reset = lambda: s.do("drain", "m2", "--reason", "test")
    s.effect = lambda: s.sql("SELECT member FROM galera_lease.drains WHERE lease = LEASE")


def new_lease(s):
    idle(s)
    s.reset = s.group.init
    s.effect = lambda: s.sql("SELECT COUNT(*) FROM galera_lease.lease WHERE name = LEASE")


def new_hold(s):
    alone(s)
    s.reset = lambda: s.do("hold", "--for", "1m", "--reason", "test")


def ended(s):
    alone(s)
    assert s.member.terminate() == 0
    s.reset = lambda: None


def outage(s):
    ended(s)
    wait_for("the outage", lambda: "FAIL" in s.member.cli("list").stdout, 20)


def dead_holder(s):
    ended(s)
    s.reset = lambda: s.sql(
        "UPDATE galera_lease.lease SET state = 'held', holder = 'gone', nonce = REPEAT('x', 16), "
        "epoch = epoch + 1, claimed_nonce = 'xxxx', claimed_epoch = epoch, "
        "counter = counter + 1 WHERE name = LEASE"
    )
    s.effect = lambda: s.sql("SELECT state FROM galera_lease.lease WHERE name = LEASE")


def stopped(s):
    alone(s)
    s.reset = lambda: s.do("stop", "--reason", "test")


def started(s):
    with_files(s)
    s.reset = lambda: s.do("start")


def unstored_files(s):
    with_files(s)
    with open(s.member.root / "etc/huge", "wb") as huge:
        huge.truncate(65 << 20)
    s.member.cli("stop", "--reason", "test", timeout=60)
    wait_for("the owner's report", lambda: synced.head(s.member)["unstored_s"] is not None, 10)
    s.reset = lambda: None


def retired(s):
    ended(s)
    s.sql("CALL galera_lease.retire(LEASE, 'm1')")


# ---- for enable and disable


def install_config(s, name):
    """For a host of that NAME on which no sidecar runs."""
    m = s.member
    text = m.config.read_text().replace(str(m.run), f"{m.run}-unused").replace(f'"{m.name}"', f'"{name}"')
    (m.dir / "etc").mkdir()
    (m.dir / f"etc/{s.group.lease}.conf").write_text(text + f'sync_key_file = "{m.key}";\n')


def new_host(s):
    with_files(s)
    install_config(s, "new")


def wrong_key(s):
    follower(s)
    install_config(s, "new")
    s.member.key.write_text("f" * 64)


def same_name(s):
    alone(s)
    install_config(s, "m1")


def path_of_other_lease(s):
    idle(s)
    install_config(s, "m1")
    (s.member.dir / "etc/other.conf").write_text(f'sync = ("{s.group.root}/etc");\n')


def second_host(s):
    idle(s)
    s.sql("CREATE OR REPLACE USER galera_lease@localhost IDENTIFIED BY 'of the first host'")
    s.callback(s.sql, "DROP USER galera_lease@localhost")


FIRST_ENABLE = f"enable --command {UNUSED_PROGRAM} --socket {{m.node.socket}}"
# The first three name the tier of a row's test_lasting_failure. test_every_failure runs all rows: a SLOW one
# gets one error for each statement, and a LONG one only at its first turn.
IN_DEFAULT, IN_CI, IN_SLICE, ORDINARY, SLOW, LONG = range(6)

# The state, the command, and its exit code and output without a fault.
CASES = [
    (other_cluster, "init", 1, "--accept-cluster", IN_DEFAULT),
    (other_password, "init", 1, "does not log in with", IN_SLICE),
    (foreign_account, "init --change-password", 1, "not the sidecar's", IN_DEFAULT),
    (narrow_account, "init --change-password", 0, "probed@10.%", SLOW),
    (anonymous_account, "init", 1, "DROP USER ''@localhost", SLOW),
    (idle, "init", 0, "is ready", ORDINARY),
    (no_schema, "init", 0, "is ready", LONG),
    (healthy, "check", 0, "LEASE OK", IN_CI),
    (alarm_in_hold, "check --hooks", 1, "alarm", LONG),
    (healthy, "list", 0, "Acting as leader", ORDINARY),
    (alarm_in_hold, "list", 0, "rogue", IN_SLICE),
    (outage, "list", 3, "FAIL", ORDINARY),
    (alarm_in_hold, "status", 0, "leader", IN_SLICE),
    (outage, "status", 3, "no sidecar", ORDINARY),
    (alone, "history", 0, "leading", ORDINARY),
    (alone, "history --handovers", 0, "the lease was free", ORDINARY),
    (all_nodes, "selftest --timeout 150s", 0, "passed", LONG),
    (with_files, "files", 0, "All files of this host are stored", ORDINARY),
    (with_files, "files show 1", 0, "a.cnf", ORDINARY),
    (with_files, "files export 1 {m.dir}/export", 0, "1 file(s)", ORDINARY),
    (changed_file, "files diff 1", 0, "+a=2", ORDINARY),
    (changed_file, "files diff 1 2", 0, "+a=2", ORDINARY),
    (with_files, "files push", 0, "are stored", ORDINARY),
    (with_files, "files seed", 0, "are stored", SLOW),
    (follower, "files seed", 1, "m1 holds the lease", ORDINARY),
    (with_files, "files restore 1", 0, "has restored", SLOW),
    (with_files, "files restore 1 --path {root}/etc/a.cnf", 0, "has restored a part", SLOW),
    (with_files, "files off --reason test", 0, "off", ORDINARY),
    (alone, "step-down --reason test", 0, "no other member can lead", SLOW),
    (pair, "switchover --to m2 --reason test", 0, "m2 leads", SLOW),
    (alarm_in_hold, "drill --yes", 1, "in a hold", IN_SLICE),
    (with_files, "drill", 2, "Snapshot to return to", ORDINARY),
    (pair, "drill --yes", 0, "Drill passed", LONG),
    (alone, "restart --reason test", 0, "m1 leads again", SLOW),
    (started, "stop --reason test", 0, "the controller is stopped", SLOW),
    (unstored_files, "stop --reason test", 1, "files are not stored", ORDINARY),
    (retired, "stop --no-wait --reason test", 1, "Stop it there", IN_SLICE),
    (stopped, "start", 0, "m1 leads", SLOW),
    (stopped, "start --hold 1m --reason test", 0, "done", SLOW),
    (retired, "start --no-wait", 3, "no member leads", ORDINARY),
    (alone, "hold --for 1m --reason test", 0, "done", SLOW),
    (new_hold, "unhold", 0, "done", SLOW),
    (new_alarm, "alarm ack --reason test", 0, "done", ORDINARY),
    (pair, "release --i-stopped-it --reason test", 1, "is alive", ORDINARY),
    (dead_holder, "release --i-stopped-it --reason test", 0, "done", SLOW),
    (damaged_row, "release --i-stopped-it --reason test", 0, "done", SLOW),
    (pair, "forget --member m2", 1, "nothing was changed", SLOW),
    (undrained, "drain m2 --reason test", 0, "m2 is drained", SLOW),
    (alone, "drain --reason test", 1, "no member but m1", ORDINARY),
    (drained, "undrain m2", 0, "can be elected again", ORDINARY),
    (new_lease, "delete --yes --socket {m.node.socket}", 0, "is deleted", SLOW),
    (alone, "delete --yes --socket {m.node.socket}", 1, "holds the lease", ORDINARY),
    (idle, FIRST_ENABLE, 0, "systemctl enable", ORDINARY),
    (other_cluster, FIRST_ENABLE, 1, "--accept-cluster", IN_CI),
    (second_host, FIRST_ENABLE, 1, "another host of this cluster", IN_SLICE),
    (new_host, "enable --change-password", 0, "systemctl enable", SLOW),
    (wrong_key, "enable", 1, "another key", IN_SLICE),
    (same_name, "enable", 6, "has this member's name", IN_SLICE),
    (path_of_other_lease, "enable --sync {root}/etc", 2, "other.conf syncs", IN_DEFAULT),
    (same_name, "disable", 0, "Nothing to change", ORDINARY),
    (idle, "run --check-config", 0, "", ORDINARY),
    (ended, "replay {m.trace}", 0, "", ORDINARY),
]


def rows(*kinds, marks=()):
    found = []
    for row in (row for row in CASES if row[-1] in kinds):
        verb = re.match("[a-z-]+( [a-z]+)?", row[1])[0].replace(" ", "_")
        found.append(pytest.param(row, id=f"{verb}-{row[0].__name__}", marks=marks))
    return found


def sweep(group, row, **how):
    state, command, code, words, _ = row
    with Scene(group) as scene:
        state(scene)

        def run(**failing):
            return scene.run(command, **failing)

        normal = run()
        assert normal.code == code and words in normal.output, normal.output
        faults = sweep_files(run, normal) + sweep_statements(run, normal, **how)
    if faults:
        pytest.fail("\n".join(faults), pytrace=False)


def test_each_verb_has_a_case():
    def described(*words):
        return subprocess.check_output([BINARY, *words, "--help"], text=True)

    verbs = {line[:13].strip() for line in described().splitlines() if re.match(r"  \S", line)}
    commands = [f"{row[1]} " for row in CASES]
    assert {v for v in verbs if not any(c.startswith(f"{v} ") for c in commands)} == {"version", "web"}


@pytest.mark.ci
def test_init_waits_for_a_locked_table(group):
    """The lock outlasts the first query for the accepted cluster."""
    waiting = "SELECT query_id FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'"
    with Scene(group) as s:
        other_cluster(s)
        s.reset()
        with ThreadPoolExecutor() as pool, s.node.connect() as locker:
            locker.cursor().execute("LOCK TABLES galera_lease.cluster WRITE")
            init = pool.submit(s.member.cli, "init")
            (first,) = wait_for("its query", lambda: s.node.query(waiting), 10)
            wait_for("the lock timeout", lambda: first not in s.node.query(waiting), 10)
        assert "--accept-cluster" in init.result().stderr and s.effect() == ((OTHER_CLUSTER,),)


@pytest.mark.slice
def test_step_down_warns_if_a_heartbeat_comes_between_two_reads(group):
    """The verb has no sightings, so the first read cannot tell whether the leader is alive."""
    with Scene(group) as s:
        alone(s)
        config = s.member.config
        config.write_text(config.read_text().replace(str(s.member.run), f"{s.member.run}-unused"))
        reads = s.run("step-down").reads("statement")
        members = next(read for read in reads if read.text.startswith("SELECT m.name, "))
        late = s.run("step-down", LATE_STATEMENT=f"{members.key} 1200")
        assert late.code == 0 and "no other member can lead now" in late.output, late.output


@pytest.mark.parametrize(
    "row", rows(IN_DEFAULT) + rows(IN_CI, marks=pytest.mark.ci) + rows(IN_SLICE, marks=pytest.mark.slice)
)
def test_lasting_failure(group, row):
    """A verb that reads twice may get over one failure by chance."""
    sweep(group, row, errors=[KILLED], turns=1, lasting=True)


@pytest.mark.slice
@pytest.mark.parametrize("row", rows(IN_DEFAULT, IN_CI, IN_SLICE, ORDINARY, SLOW, LONG))
def test_every_failure(group, row):
    sweep(group, row, rotate=row[-1] >= SLOW, turns=1 if row[-1] == LONG else TURNS_MAX)
