"""Asynchronous replicas with filters go on, from the installation to the removal."""

import subprocess

import pytest

from cluster.extra_servers import run_ok
from cluster.replicas import NO_FILTER
from database import dba_page
from database.dba_page import leftovers, run_script
from members import synced
from members.member_steps import run_init
from members.mixed_versions import use_release, use_this_build
from members.sidecars import BINARY
from members.terminal import run_on_terminal, unwrapped

pytestmark = pytest.mark.ci

STEP = unwrapped(dba_page.sql("Replicas"))
QUESTION = "Are the replicas ready? [y/N]"
NEED_THE_STEP = {"wild-do-table=shop.%": 1049, "wild-ignore-table=galera_lease.%": 1049}


@pytest.fixture
def members(group):
    added = [synced.add_member(group, index, user="galera_lease") for index in (1, 2, 3)]
    for member in added:
        member.write_config()
    return added


def run_printed_sql(member):
    run_script(member.node, run_ok(member, "init", "--print-sql").replace("<password>", "'secret'"))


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
        USE shop; CREATE TABLE jobs (id SERIAL PRIMARY KEY);
        USE galera_lease; GRANT galera_lease_controller TO clerk@localhost;
        SET DEFAULT ROLE galera_lease_controller FOR clerk@localhost""",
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


@pytest.mark.parametrize("way", [run_init, pytest.param(run_printed_sql, marks=pytest.mark.slice)])
def test_step_keeps_replicas_going(group, members, replicas, way):
    replicas.start()
    replicas.take_step()
    way(members[0])
    assert replicas.stopped() == {}
    use_for_a_day(members, replicas)
    assert failed_dumps(replicas) == []
    remove_us(group, replicas)


@pytest.mark.slice
@pytest.mark.parametrize("way", [run_init, run_printed_sql])
def test_step_repairs_the_replicas_that_need_it(members, replicas, way):
    """This installation runs on the replicas' own source."""
    replicas.start()
    way(members[1])
    assert replicas.stopped() == NEED_THE_STEP
    assert failed_dumps(replicas) == ["wild-ignore-table=mysql.%"]
    replicas.take_step()
    assert replicas.stopped() == {} and failed_dumps(replicas) == []

    run_script(replicas.source, "CREATE USER clerk@localhost; GRANT galera_lease_reader TO clerk@localhost")
    assert list(replicas.stopped()) == ["ignore-db=galera_lease"]
    repair = "SET SESSION sql_log_bin = 0; CREATE ROLE galera_lease_reader; START REPLICA"
    run_script(replicas["ignore-db=galera_lease"], repair)
    assert replicas.stopped() == {}


@pytest.mark.slice
@pytest.mark.parametrize("way", [run_init, run_printed_sql])
def test_replicas_follow_the_upgrade(group, members, replicas, way):
    replicas.start()
    replicas.take_step()
    use_release(members[0])
    run_init(members[0])
    assert replicas.stopped() == {}
    use_this_build(members[0])
    way(members[0])
    assert replicas.stopped() == {}
    use_for_a_day(members, replicas)
    assert failed_dumps(replicas) == []
    remove_us(group, replicas)


@pytest.mark.slice
def test_init_names_the_step_and_asks_only_a_person(members, replicas):
    elsewhere, on_source, _ = members

    def init(member, *flags, answer="n", first=True):
        if first:
            run_script(member.node, dba_page.sql("Remove us"))
        code, output = run_on_terminal(BINARY, "init", "--config", member.config, *flags, typed=f"{answer}\n")
        assert (code == 0) == bool(leftovers(member.node)), output
        return code, STEP in unwrapped(output), QUESTION in output

    silent, warned, refused = (0, False, False), (0, True, False), (1, True, True)
    assert init(elsewhere) == silent
    assert init(on_source) == warned
    run_script(on_source.node, dba_page.sql("Remove us"))
    replicas.start([NO_FILTER])
    assert init(elsewhere) == refused
    run_script(on_source.node, "GRANT SUPER ON *.* TO repl")  # now only its connection shows the replica
    assert init(on_source) == init(on_source, answer="") == refused
    assert init(on_source, answer="y") == (0, True, True)
    assert init(on_source, "--yes") == init(on_source, "--json") == warned
    assert init(on_source, first=False) == silent
    on_source.node.query("DROP VIEW galera_lease.alarms")
    assert init(on_source, first=False) == warned

    run_script(on_source.node, dba_page.sql("Remove us"))
    script = on_source.cli("init")
    assert script.returncode == 0 and STEP in unwrapped(script.stderr) and QUESTION not in script.stderr
