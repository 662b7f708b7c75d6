"""Asynchronous replicas with filters go on, from the installation to the removal."""

import subprocess

import pytest

from cluster.extra_servers import add_member_on, run_ok
from cluster.replicas import NO_FILTER
from database import dba_page
from database.dba_page import leftovers, run_script
from members import synced
from members.member_steps import run_init
from members.mixed_versions import use_release, use_this_build
from members.own_etc import enable
from members.sidecars import BINARY, UNUSED_PROGRAM
from members.terminal import run_on_terminal, unwrapped

pytestmark = pytest.mark.ci

STEP = unwrapped(dba_page.sql("Replicas"))
QUESTION = "Are the replicas ready? [y/N]"
STEP_OF_THE_RELEASE = """
CREATE USER IF NOT EXISTS galera_lease_owner@localhost IDENTIFIED VIA unix_socket ACCOUNT LOCK;
GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE, TRIGGER ON galera_lease.* TO galera_lease_owner@localhost;
"""
NEED_THE_STEP = {"wild-do-table=shop.%": 1049, "wild-ignore-table=galera_lease.%": 1049}


@pytest.fixture
def members(group):
    added = [synced.add_member(group, index, user="galera_lease") for index in (1, 2, 3)]
    for member in added:
        member.write_config()
    return added


def printed_sql(member, *flags):
    return run_ok(member, "init", "--print-sql", *flags).replace("<password>", "'secret'")


def by_init(member):
    run_init(member, "--replicas-ready")


def by_script(member):
    run_script(member.node, printed_sql(member, "--replicas-ready"))


def use_for_a_day(members, replicas):
    first, second, _ = members
    lease = first.group.lease
    synced.write(first, "etc/a.cnf", "a=1\n")
    synced.start_synced(*members)
    synced.write_and_store(first, "etc/a.cnf", "a=2\n")
    synced.switch_to(second)
    synced.write_and_store(second, "etc/a.cnf", "a=3\n")
    run_ok(first, "hold", "--for", "1m", "--reason", "test")
    run_ok(first, "unhold")
    run_script(
        second.node,
        """CREATE USER clerk@localhost; GRANT INSERT ON shop.* TO clerk@localhost;
        GRANT SELECT ON galera_lease.* TO clerk@localhost;
        USE shop; CREATE TABLE jobs (id SERIAL PRIMARY KEY);
        USE galera_lease; GRANT EXECUTE ON PROCEDURE galera_lease.guard TO clerk@localhost""",
    )
    run_script(
        second.node,
        f"""BEGIN; CALL galera_lease.guard('{lease}', {second.status()["epoch"]});
        INSERT INTO shop.orders VALUES (); COMMIT; INSERT INTO shop.jobs VALUES ()""",
        user="clerk",
    )
    first.group.end()
    (first.group.dir / "password").write_text("another\n")
    run_ok(first, "init", "--change-password")
    assert replicas.stopped() == {}
    assert {replica.query("SELECT COUNT(*) FROM shop.jobs") for replica in replicas.values()} == {((1,),)}
    assert replicas[NO_FILTER].query("SELECT holder FROM galera_lease.lease") == replicas.source.query(
        "SELECT holder FROM galera_lease.lease"
    )


def failed_dumps(replicas):
    def fails(replica):
        dump = ["mariadb-dump", "--no-defaults", f"--socket={replica.socket}", "--all-databases", "-R"]
        return subprocess.run(dump, stdout=subprocess.DEVNULL).returncode != 0

    return [name for name, replica in replicas.items() if fails(replica)]


def remove_us(group, replicas):
    group.members.clear()  # their history goes with the schema
    run_script(replicas.lab.nodes[0], dba_page.sql("Remove us") + "INSERT INTO shop.jobs VALUES ()")
    assert replicas.stopped() == {} and leftovers(replicas.source) == leftovers(replicas[NO_FILTER]) == []
    for name, replica in replicas.items():
        run_script(replica, "SET SESSION sql_log_bin = 0;" + dba_page.sql("Remove us"))
        assert leftovers(replica) == [], name
    assert replicas.stopped() == {}


@pytest.mark.parametrize("way", [by_init, pytest.param(by_script, marks=pytest.mark.slice)])
def test_step_keeps_replicas_going(group, members, replicas, way):
    replicas.start()
    replicas.take_step()
    way(members[0])
    assert replicas.stopped() == {}
    use_for_a_day(members, replicas)
    assert failed_dumps(replicas) == []
    remove_us(group, replicas)


@pytest.mark.slice
@pytest.mark.parametrize("way", [by_init, by_script])
def test_step_repairs_the_replicas_that_need_it(members, replicas, way):
    """This installation runs on the replicas' own source."""
    replicas.start()
    way(members[1])
    assert replicas.stopped() == NEED_THE_STEP
    assert failed_dumps(replicas) == []
    replicas.take_step()
    assert replicas.stopped() == {} and failed_dumps(replicas) == []


@pytest.mark.slice
@pytest.mark.parametrize("way", [by_init, by_script])
def test_replicas_follow_the_upgrade(group, members, replicas, way):
    replicas.start()
    replicas.take_step(STEP_OF_THE_RELEASE)
    use_release(members[0])
    run_init(members[0])
    assert replicas.stopped() == {}
    use_this_build(members[0])
    way(members[0])
    assert replicas.stopped() == {}
    use_for_a_day(members, replicas)
    assert failed_dumps(replicas) == []
    remove_us(group, replicas)


# ---------------------------------------------------------------- the stop before the first routine


def last_commit(node):
    return node.query("SHOW STATUS LIKE 'wsrep_last_committed'")


def init(member, *flags):
    """Runs without a terminal, on the member's host. A stop must have the step, and change nothing."""
    before = last_commit(member.node)
    done = member.cli("init", *flags, inside=True, timeout=90)
    if done.returncode != 0:
        assert done.returncode == 1 and STEP in unwrapped(done.stderr), done.stderr
        assert "--replicas-ready" in done.stderr and last_commit(member.node) == before
    return done


def test_default_installation_stops_no_replica(group, replicas):
    elsewhere, on_source, host = (group.add(index, user="galera_lease") for index in (1, 2, 3))
    for member in elsewhere, on_source:
        member.write_config()
    replicas.start(list(NEED_THE_STEP)[:1])
    for flags in (), ("--yes",), ("--json",):
        assert "repl@% has REPLICATION SLAVE" in init(elsewhere, *flags).stderr
    assert f"has connected to unix:{on_source.node.socket}" in init(on_source).stderr
    for member in elsewhere, on_source:
        done = run_script(member.node, printed_sql(member), check=False)
        assert "take the step for replicas" in done.stderr and leftovers(member.node) == []
    for flags in (), ("--yes",), ("--json",), ("--dry-run",):
        code, output = enable(host, "--command", UNUSED_PROGRAM, "--socket", host.node.socket, *flags)
        assert code == 1 and STEP in unwrapped(output) and list((host.dir / "etc").iterdir()) == [], output
    assert leftovers(host.node) == [] and replicas.stopped() == {}

    replicas.take_step()
    run_script(elsewhere.node, printed_sql(elsewhere).replace("_ready = FALSE;", "_ready = TRUE;"))
    assert replicas.stopped() == {}


@pytest.mark.slice
def test_only_an_answer_or_the_flag_passes_the_stop(members, replicas):
    member = members[1]

    def on_terminal(answer, *flags):
        code, output = run_on_terminal(BINARY, "init", "--config", member.config, *flags, typed=f"{answer}\n")
        assert (code == 0) == bool(leftovers(member.node)) and STEP in unwrapped(output), output
        return code, QUESTION in output

    replicas.start([NO_FILTER])
    assert on_terminal("n") == on_terminal("") == (1, True)
    assert on_terminal("y", "--yes") == on_terminal("y", "--json") == (1, False)
    assert on_terminal("y") == (0, True)

    member.node.query("DROP VIEW galera_lease.alarms")  # a filter skips a view
    assert init(member).returncode == 0
    member.node.query("DROP PROCEDURE galera_lease.step_down")
    assert init(member).returncode == 1 and init(member, "--replicas-ready").returncode == 0


@pytest.mark.slice
def test_other_nodes_are_seen_or_named(group, members, replicas):
    """The replica logs in as an administrator, so only its source shows it."""
    member, source = members[0], replicas.source
    sign = f"has connected to {source.address}:3306"
    admin = "--user", "repl", "--password-file", str(group.dir / "password")
    replicas.start([NO_FILTER])
    run_script(member.node, "GRANT ALL ON *.* TO repl WITH GRANT OPTION")
    assert sign in init(member, *admin).stderr
    replicas[NO_FILTER].query("STOP SLAVE")
    assert sign in init(member, *admin).stderr

    note = init(member).stdout.splitlines()[0]  # root may use only the socket
    assert "could not look at 2 of the 3 nodes" in note, note
    assert [node.address in note for node in group.lab.nodes] == [False, True, True], note
    member.node.query("DROP PROCEDURE galera_lease.step_down")
    assert sign in init(member).stderr  # by the sidecars' account


@pytest.mark.slice
@pytest.mark.parametrize("binlog", [("--log-bin=b",), ()], ids=["binlog", "none"])
def test_accounts_that_are_a_sign(group, start_cluster, binlog):
    server = start_cluster(*binlog)
    member = add_member_on(group, server)
    run_script(
        server,
        """GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, REPLICATION SLAVE ON *.* TO sst@localhost
            IDENTIFIED BY 'x';
        GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO backup IDENTIFIED BY 'x';
        GRANT ALL ON *.* TO dba IDENTIFIED BY 'x'""",
    )
    script, first = printed_sql(member), init(member)
    assert first.returncode == 0 and "replica" not in first.stdout + first.stderr
    run_script(server, script)
    for kind, privileges in (
        ("USER", "REPLICATION SLAVE, SUPER"),
        ("USER", "REPLICATION SLAVE, RELOAD, SELECT"),
        ("ROLE", "REPLICATION SLAVE"),
    ):
        run_script(server, f"CREATE {kind} r; GRANT {privileges} ON *.* TO r")
        server.query("DROP PROCEDURE IF EXISTS galera_lease.step_down")
        assert init(member).returncode == run_script(server, script, check=False).returncode == len(binlog)
        server.query(f"DROP {kind} r")
