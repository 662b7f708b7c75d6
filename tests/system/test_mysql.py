"""What only MySQL has: its refusals, its logins and certificates, and upgrades by DROP and CREATE."""

import concurrent.futures
import os
import subprocess

import pytest

from cluster.certificates import Authority, fingerprint
from database.claims import claim
from database.sql_session import Session, login, signal_text
from faults.db_faults import DDL_COUNT
from members.own_etc import enable
from members.selftest_steps import selftest
from members.sidecars import HOOK_DIR, wait_for

pytestmark = pytest.mark.mysql_only

REASON = ("--reason", "a test")
VERBS = [
    *((verb,) for verb in "list check selftest history files start restart unhold init".split()),
    *((verb, *REASON) for verb in ("step-down", "stop", "alarm ack", "release --i-stopped-it")),
    ("switchover", "--to", "m2"),
    ("hold", "--for", "1m", *REASON),
    ("forget", "--member", "m2"),
]


def assert_every_verb_says(member, words):
    member.write_config()
    for verb in VERBS:
        done = member.cli(*verb, inside=True)
        assert done.returncode != 0 and words in done.stdout + done.stderr, done
    code, output = enable(member, "--dry-run")
    assert code != 0 and words in output, output
    member.start()
    wait_for("the refusal", lambda: words in member.log_text() and member.role() == "follower", 10)
    wait_for("its status", lambda: words in member.cli("status").stdout, 10)
    assert not member.starts()


@pytest.mark.parametrize(
    "pxc, words", [(False, "does not allow"), (True, "without Galera, which needs standalone")]
)
def test_mysql_needs_standalone(group, pxc, words):
    member = group.add(1)
    group.init()
    member.options |= {"standalone": False, "experimental_pxc": pxc}
    assert_every_verb_says(member, words)


def test_group_replication_is_refused(group, lab):
    member = group.add(1)
    group.init()
    with lab.restarted_with(
        "--plugin-load-add=group_replication.so",
        "--group-replication-start-on-boot=OFF",
        "--group-replication-group-name=11111111-2222-3333-4444-555555555555",
    ):
        assert_every_verb_says(member, "with Group Replication, which is not supported")
        group.end()


# ---- logins


def test_generated_certificates_need_their_option(group, lab):
    member, server = group.add(2), lab.nodes[0]
    member.endpoints = [server.address]
    group.init()
    generated = {"tls": True, "tls_ca": str(server.dir / "data/ca.pem")}
    foreign = {"tls_fingerprint": fingerprint(Authority(group.dir / "other").certificate)}
    for options, words in (
        ({}, "would give the password to a fake server"),
        (generated, "match tls_fingerprint"),
        (foreign, "Fingerprint"),
    ):
        member.options |= options
        member.write_config()
        done = member.cli("history", inside=True)
        assert done.returncode == 4 and words in done.stderr, done.stderr
    member.options["tls_fingerprint"] = fingerprint(server.dir / "data/server-cert.pem")
    server.query("FLUSH PRIVILEGES")  # so that the server needs the password, and not only its cached hash
    group.start().wait_leader(15)


@pytest.mark.parametrize("length", [1, 31, 32, 33, 64, 255])
def test_password_hash_agrees_with_the_server(group, length):
    password = ("a'\\\"%_" * 50)[:length]
    (group.dir / "password").write_text(password + "\n")
    member = group.add(1, user="hashed")
    member.node.query("DROP USER IF EXISTS hashed@localhost")
    group.init()
    assert member.cli("history").returncode != 4
    member.node.query("ALTER USER hashed@localhost IDENTIFIED BY %s", password)
    group.init()
    member.node.query("ALTER USER hashed@localhost IDENTIFIED BY %s", password[:-1] + "b")
    assert "does not log in with" in member.cli("init").stderr


def test_login_by_os_user_needs_its_plugin(group):
    member = group.add(1, user="nobody", password_file="")
    member.write_config()
    before = member.node.query(DDL_COUNT)
    done = member.cli("init")
    assert done.returncode == 1 and "needs the plugin auth_socket" in done.stderr
    assert member.node.query(DDL_COUNT) == before
    member.node.query("INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'")
    try:
        group.init().init()
        assert member.node.query("SELECT plugin FROM mysql.user WHERE user = 'nobody'") == (("auth_socket",),)
    finally:
        member.node.query("DROP USER IF EXISTS nobody@localhost")
        member.node.query("UNINSTALL PLUGIN auth_socket")


def test_named_privileges_are_enough_for_init(group, lab):
    """An administrator gets what init says that it lacks, and nothing else."""
    member, root = group.add(1), Session(lab.nodes[0])
    member.write_config()
    root("DROP DATABASE IF EXISTS galera_lease", "CREATE OR REPLACE USER least@localhost")
    root("DROP USER IF EXISTS sidecar@localhost, galera_lease_owner@localhost")
    for _ in range(10):
        done = member.cli("init", "--user", "least")
        if done.returncode == 0:
            break
        assert "Nothing was changed" in done.stderr and root("SHOW DATABASES LIKE 'galera_lease'") == (), done
        for privilege in done.stderr.partition("it lacks ")[2].partition(". Nothing")[0].split(", "):
            if root(f"GRANT {privilege} ON galera_lease.* TO least@localhost") != ():
                root(f"GRANT {privilege.removesuffix(' ON *.*')} ON *.* TO least@localhost")
    assert done.returncode == 0 and "schema:" not in member.cli("init").stdout
    assert root("DROP USER least@localhost") == ()


def test_claim_works_with_a_statement_log(held_lease):
    """Such a server refuses writes under READ COMMITTED."""
    root = Session(held_lease.lab.nodes[0])
    assert root("SET binlog_format = 'STATEMENT'") == claim(root, held_lease.lease, 8, "m2") == ()


# ---- upgrades


def replace_all_code(group, times):
    for _ in range(times):
        group.lab.nodes[0].query("DELETE FROM galera_lease.schema_code")
        group.init()


def test_upgrade_has_no_unguarded_moment(lease, group, lab):
    """Takeovers go on, and a stale controller that ignores every error tries to commit."""
    stale, rounds = Session(lab.nodes[0]), 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upgrades = pool.submit(replace_all_code, group, 6)
        while not upgrades.done():
            old = lease.claim(1, "m1") - 1
            for sql in ("START TRANSACTION", lease.guard_sql(old), lease.work_sql(old, "stale"), "COMMIT"):
                stale(sql)
            rounds += 1
        upgrades.result()
    assert rounds > 100 and lease.committed_work() == []


def test_upgrade_keeps_guard_and_all_grants(held_lease):
    root = Session(held_lease.lab.nodes[0])
    assert root("GRANT EXECUTE ON PROCEDURE galera_lease.hold TO sql_controller@localhost") == ()
    grants = (
        "SELECT User, Routine_name FROM mysql.procs_priv WHERE User <> 'galera_lease_owner' ORDER BY 1, 2"
    )
    before = root(grants)
    root("SET GLOBAL log_output = 'TABLE', general_log = ON")
    replace_all_code(held_lease, 1)
    drops = root(
        "SET GLOBAL general_log = OFF",
        "SELECT argument FROM mysql.general_log WHERE argument LIKE 'DROP PROC%'",
    )
    dropped = {sql.decode().rpartition(".")[2] for (sql,) in drops}
    assert root(grants) == before
    assert "hold" in dropped and not {"guard", "refuse_writes"} & dropped
    root("REVOKE EXECUTE ON PROCEDURE galera_lease.hold FROM sql_controller@localhost")


def test_printed_sql_does_not_accept_an_edited_guard(group, lab):
    """The script never drops the guard. So init must still see that it differs."""
    member, node = group.add(1), lab.nodes[0]
    group.init()
    node.query("CREATE OR REPLACE PROCEDURE galera_lease.guard(lease TEXT, epoch BIGINT) DO 0")
    sql = member.cli("init", "--print-sql", "--dialect", "mysql").stdout.replace("<password>", "'secret'")
    client = [lab.client, "--no-defaults", f"--socket={node.socket}", "--user=root"]
    subprocess.run(client, input=sql, text=True, check=True)
    group.init()
    assert "guard_row" in node.query("SHOW CREATE PROCEDURE galera_lease.guard")[0][2]


def test_enable_accepts_a_standalone_server(group):
    member = group.add(1)
    group.init()
    output = enable(member)[1]
    assert "systemctl" in output and "selftest" not in output, output


# ---- what is off, or shorter


def test_event_scheduler_hook_refuses_in_plain_words(lab, tmp_path):
    (tmp_path / "event-scheduler.conf").write_text(f'SOCKET="{lab.nodes[0].socket}"\n')
    facts = {"HOOK": "check", "STATEDIR": tmp_path, "RUNDIR": tmp_path, "BUDGET_MS": "5000", "NAME": "x"}
    environment = os.environ | {f"GALERA_LEASE_{name}": value for name, value in facts.items()}
    done = subprocess.run([HOOK_DIR / "event-scheduler"], env=environment, capture_output=True, text=True)
    assert done.returncode not in (0, 3) and "this hook needs MariaDB" in done.stdout + done.stderr, done


def test_verb_shows_the_whole_of_a_long_error(held_lease, lab):
    name = "m" * 63
    call = f"CALL galera_lease.switchover('{held_lease.lease}', '{name}', '')"
    assert signal_text(login(lab.nodes[0], "sql_operator"), call).endswith("...")
    lab.nodes[0].query("UPDATE galera_lease.member SET epoch_seen = 9 WHERE lease = %s", held_lease.lease)
    assert "which takes an epoch above both" in held_lease.members[0].cli("forget", "--member", "m3").stderr


def test_selftest_runs_the_cases_for_one_node(group):
    member = group.add(1)
    group.init()
    report = selftest(member)
    assert report["result"] == "inconclusive" and "two nodes or more" in report["detail"]
    assert report["results"]["triggers"] == "passed" and report["results"]["race"] == "not run"
