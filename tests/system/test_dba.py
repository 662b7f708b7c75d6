"""What docs/dba.md says about the SQL to hand over, the privileges and the removal."""

import re
import shutil
import subprocess

import pytest

from cluster.extra_servers import PASSWORD, add_member_on, run_ok
from database import dba_page
from database.dba_page import leftovers, run_script
from members.member_steps import run_verb
from members.mixed_versions import use_release, use_this_build
from members.own_etc import enable, run_verb_in
from members.sidecars import BINARY, UNUSED_PROGRAM

pytestmark = pytest.mark.ci

INSTALLER = "CREATE OR REPLACE USER installer@localhost;" + dba_page.sql("Privileges")
OF_THE_RELEASE = "SUPER ON *.*", "UPDATE ON mysql.*"  # only its installer needs these
REMOVAL = dba_page.sql("Remove us")


@pytest.fixture
def server(start_cluster):
    return start_cluster()


@pytest.fixture
def member(group, server):
    added = add_member_on(group, server)
    added.options["user"] = "galera_lease"
    added.write_config()
    return added


def print_sql(member):
    """Without a configuration."""
    command = [BINARY, "init", "--print-sql", "--lease", member.group.lease, "--account-host", "10.%"]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def hand_over(server, member):
    run_script(server, print_sql(member).replace("<password>", f"'{PASSWORD}'"), user="installer")


def run_init(server, member):
    run_verb(member, "init", "--user", "installer")


def assert_complete(member):
    assert run_ok(member, "init").startswith("lease ")  # root finds nothing to repair
    member.start()
    member.group.wait_leader(30)


def test_printed_sql_needs_no_configuration_and_says_what_it_does(server, member):
    script = print_sql(member)
    summary = script.split("\n\n")[0]
    assert len(summary.splitlines()) < 25 and dba_page.sql("Replicas") in summary.replace("--     ", "")
    assert run_script(server, script, check=False).returncode == 1 and leftovers(server) == []
    run_script(server, INSTALLER)
    hand_over(server, member)
    counts = [
        server.query(f"SELECT COUNT(*) FROM information_schema.{where}_schema = 'galera_lease'")[0][0]
        for where in (
            "tables WHERE engine IS NOT NULL AND table",
            "views WHERE table",
            "routines WHERE routine",
        )
    ]
    assert "{} tables, {} views and {} routines".format(*counts) in summary
    assert run_ok(member, "init").startswith("lease ")


@pytest.mark.slice
@pytest.mark.parametrize("way", [run_init, hand_over])
@pytest.mark.parametrize("upgrade", [False, True], ids=["new", "upgrade"])
def test_listed_privileges_are_enough(server, member, way, upgrade):
    run_script(server, INSTALLER)
    if upgrade:
        use_release(member)
        for privilege in OF_THE_RELEASE:
            server.query(f"GRANT {privilege} TO installer@localhost")
        run_init(server, member)
        for privilege in OF_THE_RELEASE:
            server.query(f"REVOKE {privilege} FROM installer@localhost")
        use_this_build(member)
    way(server, member)
    assert_complete(member)


@pytest.mark.slice
@pytest.mark.parametrize("installed", [False, True], ids=["first", "second"])
def test_init_without_one_privilege_succeeds_or_changes_nothing(server, member, installed):
    """The dry run of enable makes the same check. The second lease has an account of its own."""
    grants = re.findall(r"(?s)GRANT ((?!OPTION).*?) ON (\S+)", INSTALLER)
    written, outcomes = "SHOW STATUS LIKE 'wsrep_last_committed'", {}
    for names, scope in grants:
        for name in [*names.split(","), "GRANT OPTION"]:
            privilege = f"{name.strip()} ON {scope}"
            run_script(server, REMOVAL + INSTALLER)
            if installed:
                run_init(server, member)
                run_script(server, "DROP USER galera_lease@localhost; DELETE FROM galera_lease.lease")
            server.query(f"REVOKE {privilege} FROM installer@localhost")
            before = server.query(written)
            done = member.cli("init", "--user", "installer")
            if done.returncode == 0:
                outcomes[privilege] = "done"
            elif server.query(written) == before and "galera-lease init --print-sql" in done.stderr:
                outcomes[privilege] = "refused"
            else:
                outcomes[privilege] = done.stderr
    assert set(outcomes.values()) == {"done", "refused"}, "\n".join(map(str, outcomes.items()))


@pytest.mark.slice
def test_advice_for_error_1698_fits_a_missing_account(server, member):
    """The server answers for a missing account as for one of its other accounts."""
    run_script(server, "CREATE USER galera_lease@localhost IDENTIFIED VIA unix_socket")
    assert "do: check user: the account may not exist" in member.cli("list").stderr
    denied = member.cli("init", "--user", "galera_lease")
    assert denied.returncode == 4 and "do: check --user and --password-file" in denied.stderr
    assert f"galera-lease init --print-sql --config {member.config}\n" in denied.stderr


@pytest.mark.slice
@pytest.mark.parametrize("more, error", [("", 1305), ("DROP USER galera_lease_owner@localhost", 1449)])
def test_removal_repairs_a_protected_table(server, member, more, error):
    """The last release has protected it. The user's own trigger stays."""
    lease, write = member.group.lease, "INSERT INTO `a``b`.jobs VALUES (1); SELECT id FROM `a``b`.jobs"
    use_release(member)
    run_verb(member, "init", "--account-host", "10.%")
    run_script(
        server,
        f"""CREATE DATABASE `a``b`; CREATE TABLE `a``b`.jobs (id INT PRIMARY KEY); CREATE USER clerk;
        CREATE TRIGGER `a``b`.own BEFORE INSERT ON `a``b`.jobs FOR EACH ROW SET NEW.id = 7;
        CALL galera_lease.allow_writer('clerk', '{lease}', 'm1');
        CALL galera_lease.protect_table('a`b', 'jobs', '{lease}');
        DROP DATABASE galera_lease; {more}""",
    )
    assert f"ERROR {error}" in run_script(server, write, check=False).stderr
    assert run_script(server, REMOVAL + write).stdout == "7\n" and leftovers(server) == []


def test_script_for_a_second_lease_leaves_the_schema_alone(group, start_cluster):
    server = start_cluster("--log-bin=b")
    member = add_member_on(group, server)
    member.options["user"] = "galera_lease"
    member.write_config()
    run_ok(member, "init")
    assert_complete(member)

    def print_second():
        done = run_verb_in(member, "init", "--print-sql", "--lease", "second")
        assert done.returncode == 0, done.stderr
        return done

    script = print_second().stdout
    server.query("UPDATE galera_lease.schema_code SET revision = revision + 1")
    assert "another revision" in run_script(server, script, check=False).stderr
    server.query("UPDATE galera_lease.schema_code SET revision = revision - 1")
    server.query("FLUSH BINARY LOGS")
    run_script(server, script)
    ddl = dba_page.logged_statements(server)
    assert len(ddl) == 1 and "CREATE TABLE IF NOT EXISTS galera_lease.pulse_" in ddl[0], ddl

    written = "SELECT (SELECT COUNT(*) FROM mysql.global_priv), COUNT(*) FROM galera_lease.lease_access"
    before, config = server.query(written), group.dir / "second.conf"
    config.write_text(member.config.read_text().replace(f'"{group.lease}"', '"second"'))
    output = subprocess.check_output([BINARY, "init", "--config", config], text=True)
    assert output.startswith("lease second ") and server.query(written) == before  # nothing was missing
    assert len(group.observer.spans()) == 1 and member.role() == "leader"

    assert "CREATE DATABASE" in print_second().stdout  # for a repair
    server.query("DELETE FROM galera_lease.lease WHERE name = 'second'")
    server.query("DROP VIEW galera_lease.alarms")
    whole = print_second()
    assert "CREATE DATABASE" in whole.stdout and "stop the sidecars" in whole.stderr


def test_new_lease_leaves_half_of_the_connections(group, server, member):
    """Each lease counts with six connections, even while only its first host runs."""
    host = group.add(2)
    flags = "--command", UNUSED_PROGRAM, "--socket", server.socket
    run_ok(member, "init")
    assert_complete(member)
    (host.dir / "etc").mkdir()
    shutil.copy(group.dir / "password", host.dir / "etc")
    (host.dir / "etc/password").chmod(0o600)

    server.query("SET GLOBAL max_connections = 19")
    for more in (), ("--dry-run",):
        code, output = enable(host, *flags, *more, lease="second")
        assert code == 1 and "need 10 connections" in output and "max_connections (19)" in output, output
    assert server.query("SELECT name FROM galera_lease.lease") == ((group.lease,),)
    assert [file.name for file in (host.dir / "etc").iterdir()] == ["password"]
    server.query(re.search(r"SET GLOBAL max_connections = \d+", output)[0])
    assert enable(host, *flags, "--dry-run", lease="second")[0] == 0
    server.query("SET GLOBAL max_connections = 20")
    assert enable(host, *flags, "--dry-run", lease="second")[0] == 0

    server.query("SET GLOBAL max_connections = 10")
    code, output = enable(host, *flags, "--dry-run")  # it joins
    assert code == 0, output
    assert "over half of its max_connections (10)" in member.cli("check").stdout
