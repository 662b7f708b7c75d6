"""In a write stall, a member holds at most eight server threads on a node (database/client/route_stall.h)."""

import contextlib
import resource
import time

import pymysql
import pytest

from database.accounts import SIDECAR_THREADS
from faults import write_stall
from faults.db_faults import global_variable
from members.sidecars import wait_for
from observers.thread_sampler import ThreadSampler

pytestmark = pytest.mark.ci


def init_with_socket_account(group):
    """Socket and TCP then log in to different accounts."""
    member = group.members[0]
    group.init()
    done = member.cli("init", "--socket", str(member.node.socket), "--account-host", "localhost")
    assert done.returncode == 0, done.stderr
    return group


def start_leader_with_hold(group, endpoints=None, ttl="2s"):
    """The only member. Under a hold it keeps renewing in any stall."""
    member = group.add(1, ttl=ttl)
    member.endpoints = endpoints
    init_with_socket_account(group).start()
    group.wait_leader(10)
    held = member.cli("hold", "--for", "5m", "--reason", "stall", inside=True)
    assert held.returncode == 0, held.stderr
    return member


def counter(member, node=None):
    return (node or member.node).query(
        "SELECT counter FROM galera_lease.lease WHERE name = %s", (member.group.lease,)
    )[0][0]


def wait_renewal(member, timeout, node=None):
    """The first change may be a write that had waited."""
    before = counter(member, node)
    wait_for("a new renewal", lambda: counter(member, node) >= before + 2, timeout)


def endpoints_of(lab, layout):
    socket, tcp = f"unix:{lab.nodes[0].socket}", [f"{node.address}:3306" for node in lab.nodes]
    return {
        "socket": [socket],
        "each": [socket, *tcp[1:]],
        "twice": [socket, *tcp],
        "only-twice": [socket, tcp[0]],
    }[layout]


def connection_ids(lab, condition="TRUE"):
    return {
        (node.name, number)
        for node in lab.nodes
        for (number,) in node.query(
            f"SELECT id FROM information_schema.processlist WHERE {SIDECAR_THREADS} AND {condition}"
        )
    }


def logins(lab):
    """Of the sidecar, while userstat is on."""
    sql = "SELECT total_connections FROM information_schema.user_statistics WHERE user = 'sidecar'"
    return sum(count for node in lab.nodes for (count,) in node.query(sql))


@pytest.fixture
def userstat(lab):
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "userstat", 1))
        yield


@contextlib.contextmanager
def donor_locks(nodes):
    """The lock that a donor holds during a state transfer with rsync."""
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(node.connect()).query("FLUSH TABLES WITH READ LOCK")
        yield


def run_monitoring_verbs(member, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for verb in ("check", "list", "history"):
            member.cli(verb, "--timeout", "1s", inside=True)


@pytest.mark.parametrize(
    "kind, layout, ttl",
    [
        ("ddl", "only-twice", "2s"),
        pytest.param("ddl", "twice", "10s", marks=pytest.mark.slice),
        pytest.param("ddl", "socket", "1s", marks=pytest.mark.slice),
        pytest.param("flow-control", "twice", "2s", marks=pytest.mark.slice),
        pytest.param("lagging-ddl", "each", "2s", marks=pytest.mark.slice),
        pytest.param("donor", "twice", "2s", marks=pytest.mark.slice),
    ],
)
def test_threads_are_bounded_in_stall(group, lab, kind, layout, ttl):
    """Monitoring verbs run, and the sidecar restarts twice."""
    member = start_leader_with_hold(group, endpoints_of(lab, layout), ttl)
    period_s = max(2, int(ttl[:-1]))
    stall = donor_locks(lab.nodes[:1]) if kind == "donor" else write_stall.KINDS[kind](lab, 4 * period_s + 10)
    with ThreadSampler(lab) as sampler, stall:
        run_monitoring_verbs(member, 2 * period_s)
        for _ in range(2):
            member.kill()
            member.start()
            run_monitoring_verbs(member, period_s)
    sampler.assert_bounded()
    wait_renewal(member, 3 * period_s)


@pytest.mark.slice
def test_verbs_leave_one_thread_in_stall(group, lab):
    member = group.add(1)
    member.endpoints = endpoints_of(lab, "only-twice")
    init_with_socket_account(group)
    with write_stall.Ddl(lab, 8):
        run_monitoring_verbs(member, 4)
        assert len(connection_ids(lab, "info NOT LIKE 'SHOW%'")) == 1


@pytest.mark.slice
@pytest.mark.parametrize("layout", ["socket", "twice"])
def test_connections_stay_open_in_stall(group, lab, userstat, layout):
    member = start_leader_with_hold(group, endpoints_of(lab, layout))
    with write_stall.Ddl(lab, 14) as stall:
        time.sleep(8)
        before = logins(lab)
        assert before > 0
        time.sleep(stall.left_s() - 1)
        new_logins = logins(lab) - before
        print(new_logins, "logins")
        assert new_logins <= (0 if layout == "socket" else 6)  # surveys, and another try of the third node
        if layout == "socket":  # lease, background and probe
            assert len(connection_ids(lab, "COALESCE(info, '') NOT LIKE '%/*%'")) <= 3
            assert "error=65020" in member.log_text()  # a leader that pulses does not log it
        assert member.role() == "leader"
    wait_renewal(member, 1.5)


@pytest.mark.slice
def test_leader_renews_on_only_writable_node(group, lab):
    """Two nodes lag. Without flow control, the third one commits."""
    member = start_leader_with_hold(group)
    working = lab.nodes[2]

    def heartbeat():
        return working.query("SELECT heartbeat FROM galera_lease.member WHERE lease = %s", (group.lease,))

    try:
        for node in lab.nodes[:2]:
            node.query("SET GLOBAL wsrep_desync = ON")
        with write_stall.LaggingDdl(lab, 18, working) as stall:
            time.sleep(6)
            member.kill()  # the next sidecar gets refusals, not timeouts
            member.start()
            time.sleep(1)
            wait_renewal(member, 5, working)
            before = heartbeat()
            wait_for("a heartbeat", lambda: heartbeat() != before, 4)
            assert stall.left_s() > 0
    finally:
        for node in lab.nodes[:2]:
            node.query("SET GLOBAL wsrep_desync = OFF")


@pytest.mark.slice
def test_leader_renews_at_max_connections(group, lab):
    """The applications have taken all connections, and keep them after the stall."""
    member = start_leader_with_hold(group)
    with contextlib.ExitStack() as stack:
        admins = [stack.enter_context(node.connect()) for node in lab.nodes]
        cursor = admins[0].cursor()

        def count():
            cursor.execute("SELECT counter FROM galera_lease.lease WHERE name = %s", (group.lease,))
            return cursor.fetchone()[0]

        for node in lab.nodes * 12:
            stack.enter_context(node.connect())
        with write_stall.Ddl(lab, 8):
            for admin in admins:
                stack.callback(admin.query, "SET GLOBAL max_connections = DEFAULT")
                admin.query("SET GLOBAL max_connections = 10")
        with pytest.raises(pymysql.OperationalError, match="1040"):
            lab.nodes[0].connect()
        before = count()
        wait_for("new renewals", lambda: count() >= before + 3, 3)
        assert member.role() == "leader"


@pytest.mark.slice
def test_history_survives_stall(group, lab):
    """Entries from the stall are stored after it. The unit test background_queue covers long stalls."""
    member = group.add(1, ttl="2s")
    member.endpoints = endpoints_of(lab, "socket")
    group.init().start()
    group.wait_leader(10)
    with write_stall.Ddl(lab, 10):
        wait_for("the stop", lambda: not group.leader(), 5)
    group.wait_leader(10)
    wait_for(
        "the entry",
        lambda: member.node.query(
            "SELECT 1 FROM galera_lease.event WHERE lease = %s AND epoch = 1 AND what = 'stopped'",
            (group.lease,),
        ),
        5,
    )
    assert "refused a history entry" not in member.log_text()


@pytest.mark.slice
def test_member_leads_with_long_process_list(group, lab):
    """With PROCESS, SHOW PROCESSLIST has more rows than the sidecar reads: the application's, too."""
    member = group.add(1)
    member.endpoints = endpoints_of(lab, "socket")
    init_with_socket_account(group)
    member.node.query("GRANT PROCESS ON *.* TO sidecar@localhost")
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with global_variable(member.node, "max_connections", 1200), contextlib.ExitStack() as stack:
        for _ in range(1030):
            stack.enter_context(member.node.connect())
        group.start()
        group.wait_leader(10)
        wait_renewal(member, 10)
        listed = member.cli("list", inside=True)
        assert listed.returncode == 0, listed.stdout + listed.stderr
