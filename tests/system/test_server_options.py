"""Servers with unusual options: galera-lease works there, or every verb names the option at fault.

Each case starts a cluster of one node, with these options and without our schema."""

import pathlib
import subprocess
import tempfile

import pytest

from cluster.extra_servers import GALERA_OPTIONS, PASSWORD, SingleNodeCluster, add_member_on, run_ok
from members.sidecars import wait_for

pytestmark = pytest.mark.ci
PASSWORD_PLUGINS = ("--plugin-load-add=simple_password_check", "--plugin-load-add=password_reuse_check")

SUPPORTED_OPTIONS = {
    "latin1": [
        "--character-set-server=latin1",
        "--skip-character-set-client-handshake",
        "--default-time-zone=-07:00",
        "--sql-mode=",
        "--lower-case-table-names=1",
        "--default-storage-engine=Aria",
        "--old-mode=",
    ],
    "transactions": [
        "--autocommit=0",
        "--completion-type=CHAIN",
        "--transaction-read-only=1",
        "--transaction-isolation=SERIALIZABLE",
        "--innodb-snapshot-isolation=ON",
        "--wsrep-sync-wait=15",
        "--wsrep-osu-method=RSU",
        "--wsrep-trx-fragment-size=1",
        "--sql-mode=ORACLE,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH",
    ],
    "limits": [
        "--log-bin=b",
        "--innodb-strict-mode=OFF",
        "--sql-mode=ANSI_QUOTES,TRADITIONAL",
        "--character-set-server=utf8mb4",
        "--collation-server=utf8mb4_unicode_520_ci",
        "--max-connections=10",
        # Galera itself does not start with these:
        "SET GLOBAL innodb_force_primary_key = ON",
        "SET GLOBAL sql_safe_updates = 1",
        "SET GLOBAL sql_select_limit = 1",
        "SET GLOBAL max_join_size = 1",
        "SET GLOBAL max_statement_time = 0.001",
    ],
    "passwords": [*PASSWORD_PLUGINS, "--default-password-lifetime=1", "--disconnect-on-expired-password=ON"],
    "init_connect": [
        "--init-connect=SET NAMES latin1, autocommit=0, sql_mode='ANSI_QUOTES', completion_type=2; SET "
        "SESSION TRANSACTION READ ONLY"
    ],
}


@pytest.mark.parametrize("name", SUPPORTED_OPTIONS)
@pytest.mark.slice
def test_lease_works_with_server_options(start_cluster, group, name):
    """Creates a lease on an empty server, takes it, holds it, and runs the verbs."""
    server = start_cluster(*SUPPORTED_OPTIONS[name])
    member = add_member_on(group, server)
    run_ok(member, "init", "--socket", str(server.socket))
    run_ok(member, "init", "--socket", str(server.socket))  # again, as configuration management does
    member.start()
    group.wait_leader(10)
    wait_for("its member row", lambda: member.cli("list").returncode == 0, 5)
    run_ok(member, "hold", "--for", "10s", "--reason", 'it\'s \\ "quoted"')
    run_ok(member, "unhold")
    assert 'it\'s \\ "quoted"' in run_ok(member, "history")
    assert "Acting as leader." in run_ok(member, "list")
    checked = member.cli("check")
    assert " 0 failed" in checked.stdout, checked.stdout
    assert "event=role" in member.log_text() and " level=warning " not in member.log_text(), member.log_text()


INIT = "init"
# The damage, its undo, the reported reason, and the advice.
CAUSES = {
    "queries": (
        "ALTER USER sidecar@localhost WITH MAX_QUERIES_PER_HOUR 1",
        "ALTER USER sidecar@localhost WITH MAX_QUERIES_PER_HOUR 0",
        "has exceeded the 'max_queries_per_hour' resource",
        "MAX_QUERIES_PER_HOUR 0",
    ),
    "locked": (
        "ALTER USER sidecar@localhost ACCOUNT LOCK",
        "ALTER USER sidecar@localhost ACCOUNT UNLOCK",
        "this account is locked",
        "ACCOUNT UNLOCK",
    ),
    "expired": (
        "ALTER USER sidecar@localhost PASSWORD EXPIRE",
        f"ALTER USER sidecar@localhost IDENTIFIED BY '{PASSWORD}' PASSWORD EXPIRE NEVER",
        "You must SET PASSWORD",
        "PASSWORD EXPIRE NEVER",
    ),
    "init_connect": (
        "SET GLOBAL init_connect = 'SET nonsense = 1'",
        "SET GLOBAL init_connect = ''",
        "init_connect command failed",
        "fix init_connect",
    ),
    "read_only": ("SET GLOBAL read_only = 1", "SET GLOBAL read_only = 0", "read-only", "read_only = 0"),
    "reject": (
        "SET GLOBAL wsrep_reject_queries = 'ALL'",
        "SET GLOBAL wsrep_reject_queries = 'NONE'",
        "WSREP has not yet prepared node",
        "wsrep_reject_queries = NONE",
    ),
    "right": (
        "REVOKE EXECUTE ON galera_lease.* FROM sidecar@localhost",
        INIT,
        "execute command denied",
        "galera-lease init",
    ),
    "access": ("DELETE FROM galera_lease.lease_access", INIT, "does not serve", "galera-lease init"),
    "grant": (
        "REVOKE ALL ON galera_lease.* FROM sidecar@localhost",
        INIT,
        "SELECT command denied",
        "galera-lease init",
    ),
    "owner": (
        "DROP USER galera_lease_owner@localhost",
        INIT,
        "galera_lease_owner",
        "galera-lease init",
    ),
    "table": (
        "DROP TABLE galera_lease.schema_version",
        INIT,
        "schema_version' doesn't exist",
        "galera-lease init",
    ),
}


def assert_same_cause(member, reason, action):
    """Every verb gives this reason for the missing leader, and the same first step."""
    wait_for("its reason", lambda: reason in member.status().get("why_not_leader", ""), 10)
    status, listed, checked = (member.cli(verb) for verb in ("status", "list", "check"))
    for verb, output in (
        ("status", status.stdout),
        ("list", listed.stdout + listed.stderr),
        ("check", checked.stdout),
    ):
        assert reason in output and any("do:" in line and action in line for line in output.splitlines()), (
            f"{verb}: {output}"
        )
    assert listed.returncode in (1, 3, 4) and checked.returncode == 2, checked.stdout
    assert " 0 failed" not in checked.stdout


@pytest.mark.slice
def test_all_verbs_report_the_same_cause(initialized_cluster, group):
    server, member = initialized_cluster
    for name, (damage, undo, reason, action) in CAUSES.items():
        server.query(damage)
        member.start()
        try:
            assert_same_cause(member, reason, action)
        except AssertionError as error:
            raise AssertionError(f"{name}: {error}") from None
        assert not member.starts(), name
        member.terminate()
        if undo == INIT:
            run_ok(member, "init", "--socket", str(server.socket))
        else:
            server.query(undo)
    member.start()
    group.wait_leader(10)


@pytest.mark.slice
def test_all_verbs_report_failing_check_hook(initialized_cluster, group):
    """The only member never confirms that its controller is stopped. The database does not know this
    member."""
    _, member = initialized_cluster
    hook = member.hook["check"]
    member.hook["check"] = str(member.dir / "hook")
    (member.dir / "hook").write_text("#!/bin/sh\nexit 9\n")
    (member.dir / "hook").chmod(0o755)
    member.start()
    assert_same_cause(member, "exit code 9", "run the check hook by hand")
    member.terminate()
    member.hook["check"] = hook
    member.start()
    group.wait_leader(10)


@pytest.mark.slice
def test_init_reports_refused_password(start_cluster, group):
    server = start_cluster(*PASSWORD_PLUGINS)
    refused = add_member_on(group, server, "0a1b2c3d4e5f").cli("init", "--socket", str(server.socket))
    assert (
        refused.returncode == 1
        and "do: a password plugin of the server refuses the password in password_file" in refused.stderr
    ), refused.stderr


@pytest.mark.parametrize("option", ["--binlog-do-db=app", "--binlog-ignore-db=galera_lease"])
@pytest.mark.slice
def test_init_refuses_binlog_filter(start_cluster, group, option):
    """Each node would have its own lock, so several runs of init could create the schema at once."""
    server = start_cluster(option)
    member = add_member_on(group, server)
    for _ in range(2):
        refused = member.cli("init", "--socket", str(server.socket))
        assert (
            refused.returncode == 1
            and "binlog_ignore_db or binlog_do_db" in refused.stderr
            and "restart the server" in refused.stderr
        ), refused.stderr
    assert server.query(
        "SELECT table_name FROM information_schema.tables WHERE table_schema = 'galera_lease'"
    ) == (("schema_lock",),)
    assert server.query("SELECT COUNT(*) FROM galera_lease.schema_lock") == ((0,),)
    assert server.query(
        "SELECT COUNT(*) FROM mysql.global_priv WHERE User LIKE 'galera%%' OR User = 'sidecar'", ()
    ) == ((0,),)


@pytest.mark.parametrize("privilege", ["BINLOG ADMIN", ""])
@pytest.mark.slice
def test_printed_sql_sets_up_empty_server(start_cluster, group, privilege):
    """Runs the printed SQL with the client on an empty server. Only the last part needs a special
    privilege."""
    server = start_cluster()
    member = add_member_on(group, server)
    server.query(f"CREATE USER dba@localhost IDENTIFIED BY '{PASSWORD}'")
    server.query("GRANT ALL ON *.* TO dba@localhost WITH GRANT OPTION")
    if not privilege:
        server.query("REVOKE BINLOG ADMIN ON *.* FROM dba@localhost")
    sql = run_ok(member, "init", "--print-sql").replace("<password>", f"'{PASSWORD}'")
    ran = subprocess.run(
        [
            "mariadb",
            "--no-defaults",
            "--skip-ssl",
            f"--socket={server.socket}",
            "--user=dba",
            f"--password={PASSWORD}",
        ],
        input=sql,
        capture_output=True,
        text=True,
    )
    assert ran.returncode == (0 if privilege else 1), ran.stderr
    output = run_ok(member, "init", "--socket", str(server.socket)) if privilege else "lease "
    assert output.startswith("lease "), output  # nothing was left to do
    member.start()
    group.wait_leader(10)


@pytest.mark.slice
def test_init_lists_missing_privileges(start_cluster, group):
    """Without a right, init changes nothing. With only the rights that it names, it creates everything."""
    server = start_cluster()
    member = add_member_on(group, server)
    for sql in (
        f"CREATE USER dba@localhost IDENTIFIED BY '{PASSWORD}'",
        "GRANT ALL ON galera_lease.* TO dba@localhost WITH GRANT OPTION",
        "CREATE ROLE dbas",
        "GRANT SET USER ON *.* TO dbas",
        "GRANT dbas TO dba@localhost",
        "SET DEFAULT ROLE dbas FOR dba@localhost",
    ):
        server.query(sql)
    as_dba = (
        "init",
        "--socket",
        str(server.socket),
        "--user",
        "dba",
        "--password-file",
        str(group.dir / "password"),
    )

    def assert_refused(missing):
        output = member.cli(*as_dba)
        assert output.returncode == 1 and f"it lacks {missing}. Nothing was changed" in output.stderr, (
            output.stderr
        )

    assert_refused("CREATE USER")
    assert server.query(
        "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'galera_lease'"
    ) == ((0,),)
    server.query("GRANT CREATE USER ON *.* TO dbas")
    run_ok(member, *as_dba)
    member.start()
    group.wait_leader(10)


@pytest.mark.slice
def test_all_verbs_report_server_out_of_space(lab, group):
    """With a binary log, commits wait for free space, while reads are answered."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="gl-disk-"))
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=420m,mode=755", "tmpfs", str(directory)], check=True)
    server = SingleNodeCluster(lab, directory / "server")
    try:
        server.start(*GALERA_OPTIONS, "--log-bin=b")
        wait_for("its quorum", server.ready, 20)
        member = add_member_on(group, server)
        member.options["stall_timeout"] = "5s"
        run_ok(member, "init", "--socket", str(server.socket))
        member.start()
        group.wait_leader(20)
        subprocess.run(
            f"cat /dev/zero > {directory}/fill", shell=True, check=False, stderr=subprocess.DEVNULL
        )
        wait_for("its end", lambda: member.role() == "follower", 60)
        assert_same_cause(member, "answer", "full disk")
    finally:
        group.end()
        server.stop(9)
        subprocess.run(["umount", "-l", str(directory)], check=True)
        directory.rmdir()
