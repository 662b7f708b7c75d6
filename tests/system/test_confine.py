"""What init does to accounts: a new installation, the upgrade of 0.7.0's accounts, and --confine (R39)."""

import re
import textwrap

import pytest

from database.claims import claim
from database.installed_schema import drop_schema
from database.sql_session import Session, statements_of
from database.stored import run_client
from faults.db_faults import DDL_COUNT
from members.check_report import CheckReport
from members.init_site import FREE
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree
from members.sidecars import ROOT

pytestmark = pytest.mark.ci

DENIED, TABLE_DENIED = 1370, 1142
ON_OBJECTS = """SELECT User, Table_name FROM mysql.tables_priv WHERE Db = 'galera_lease'
    UNION SELECT User, Routine_name FROM mysql.procs_priv WHERE Db = 'galera_lease'"""
ROLES = "SELECT User FROM mysql.user WHERE User RLIKE '^galera_lease_(reader|operator|sidecar|controller)$'"
DEFINER_VIEWS = """SELECT table_name FROM information_schema.views
    WHERE table_schema = 'galera_lease' AND security_type = 'DEFINER'"""
READ = "SELECT COUNT(*) >= 0 FROM galera_lease.leader"
WRITE = "UPDATE galera_lease.lease SET counter = counter WHERE FALSE"
INSTALLER = "ALTER, ALTER ROUTINE, CREATE, CREATE ROUTINE, CREATE VIEW, DELETE, DROP, EXECUTE, INSERT, SELECT"


@pytest.fixture
def site(site):
    """The MySQL server outlives a test."""

    def drop_accounts():
        drop_schema(site.node)
        ours = "SELECT User, Host FROM mysql.user WHERE User RLIKE '^(sidecar$|t_)'"
        for user, host in site.node.query_retry(ours):
            site.node.query(f"DROP USER '{user}'@'{host}'" if host else f"DROP ROLE {user}")

    drop_accounts()
    yield site
    drop_accounts()


def send(site, *statements):
    for sql in statements:
        site.node.query(sql)


def add_account(site, name, *grants, role=None):
    send(site, f"CREATE USER {name}@localhost", *(f"GRANT {what} TO {name}@localhost" for what in grants))
    if role:
        to = "TO" if site.is_mysql else "FOR"
        send(site, f"GRANT {role} TO {name}@localhost", f"SET DEFAULT ROLE {role} {to} {name}@localhost")
    return Session(site.node, name)


def add_administrator(site, privileges):
    """Returns its flags for init."""
    path = site.member.group.dir / "password"
    send(
        site,
        f"CREATE USER t_dba@localhost IDENTIFIED BY '{path.read_text().strip()}'",
        *(f"GRANT {what} TO t_dba@localhost WITH GRANT OPTION" for what in privileges),
    )
    return "--user", "t_dba", "--password-file", str(path)


def login_as_sidecar(site):
    return Session(site.node, "sidecar", (site.member.group.dir / "password").read_text().strip())


def use_account(site, user):
    """One that logs in by the socket."""
    lines = site.member.config.read_text().splitlines()
    kept = [line for line in lines if not line.startswith(("user", "password_file", "endpoints"))]
    site.member.config.write_text(
        "\n".join([*kept, f'user = "{user}";', f'endpoints = ("unix:{site.node.socket}");', ""])
    )


def as_sidecar(lease):
    return f"CALL galera_lease.delete_timer('{lease}', 'none')"


def as_operator(lease):
    return f"CALL galera_lease.alarm_ack('{lease}', 'x')"


def works(result):
    return not isinstance(result, int)


def leases_of(site, user):
    rows = site.root(f"SELECT lease FROM galera_lease.lease_access WHERE account = '{user}'")
    return {row[0] for row in rows}


def assert_is_like_new(query):
    assert (query(ON_OBJECTS), query(ROLES), query(DEFINER_VIEWS)) == ((), (), ())


def assert_is_refused(site, flags, words):
    def state():
        return site.root(DDL_COUNT), site.root("SELECT * FROM galera_lease.lease_access")

    before = state()
    assert words in site.init(*flags, code=1)
    assert state() == before


def upgrade(site, printed):
    if printed:
        site.run_printed_sql()
    assert ("schema:" in site.init()) == (not printed)


# ---- a new installation


def test_no_node_gets_a_role_or_a_grant_on_one_object(group, lab):
    drop_schema(lab.nodes[0])
    lab.nodes[0].query("DROP USER IF EXISTS sidecar, sidecar@localhost")
    group.add(1)
    group.init()
    for node in lab.nodes:
        assert_is_like_new(node.causal)
        grants = [row[0] for row in node.query("SHOW GRANTS FOR sidecar")]
        assert grants[1:] == ["GRANT SELECT, REFERENCES, EXECUTE ON `galera_lease`.* TO `sidecar`@`%`"]


@pytest.mark.any_server
@pytest.mark.parametrize("printed", [False, True])
def test_new_account_is_confined(site, printed):
    if printed:
        site.run_printed_sql()
        assert leases_of(site, "sidecar") == {site.name}
        assert site.root("SELECT name FROM galera_lease.sidecar_account") == (("sidecar",),)
        site.init("--change-password")
    else:
        site.init()
    assert_is_like_new(site.root)
    site.root("CALL galera_lease.add_lease('other', 1000)")
    sidecar = login_as_sidecar(site)
    assert works(sidecar(as_sidecar(site.name))) and sidecar(WRITE) == TABLE_DENIED
    assert sidecar(as_sidecar("other")) == sidecar(as_operator("other")) == DENIED
    assert CheckReport(site.member).has_finding("OK", "rights", "and no more")

    send(site, "DELETE FROM galera_lease.lease_access")
    assert CheckReport(site.member).has_finding("FAIL", "rights", "has no row", fix="galera-lease init")

    # As after the load of a dump from before the account was confined.
    send(site, "DELETE FROM galera_lease.sidecar_account")
    send(site, "INSERT INTO galera_lease.lease_access VALUES ('sidecar', '*')")
    add_account(site, "t_other", "SELECT, EXECUTE, REFERENCES ON galera_lease.*")
    site.run_printed_sql() if printed else site.init()
    assert leases_of(site, "sidecar") == {site.name}
    assert sidecar(as_operator("other")) == Session(site.node, "t_other")(as_operator("other")) == DENIED


def test_installer_needs_no_write_on_mysql(site):
    ours = f"{INSTALLER}, SHOW VIEW, TRIGGER, UPDATE ON galera_lease.*"
    login = add_administrator(site, [ours, "SELECT ON mysql.*", "CREATE USER, SET USER ON *.*"])
    assert_is_refused(site, login, "it lacks REFERENCES. Nothing was changed")
    send(site, "GRANT REFERENCES ON galera_lease.* TO t_dba@localhost")
    site.init(*login)
    assert_is_like_new(site.root)
    assert site.root("SELECT name FROM galera_lease.sidecar_account") == (("sidecar",),)


@pytest.mark.any_server
def test_name_of_an_operator_is_refused(site):
    send(site, "CREATE USER sidecar@elsewhere", "CREATE ROLE t_role", "GRANT t_role TO sidecar@elsewhere")
    send(site, "GRANT SELECT, EXECUTE ON galera_lease.* TO t_role")
    assert_is_refused(site, (), "'sidecar'@'elsewhere'. Nothing was changed")
    assert "Nothing was changed: an operator" in site.run_printed_sql(code=1)
    send(site, "REVOKE EXECUTE ON galera_lease.* FROM t_role")
    site.init()


@pytest.mark.parametrize("printed", [False, True])
def test_administrator_gets_only_a_row(site, printed):
    use_account(site, "root")
    before = site.root("SHOW GRANTS FOR root@localhost")
    site.run_printed_sql() if printed else site.init()
    assert site.root("SHOW GRANTS FOR root@localhost") == before and leases_of(site, "root") == {site.name}
    site.root("CALL galera_lease.add_lease('other', 1000)")
    assert works(site.root(as_sidecar(site.name), as_operator("other")))
    assert "So it is not confined" in site.init("--confine", "other")
    assert site.root("SELECT name FROM galera_lease.sidecar_account") == ()


# ---- the upgrade


@pytest.mark.any_server
@pytest.mark.parametrize("printed", [False, True])
def test_upgrade_keeps_what_each_account_could_do(site, printed):
    site.released_init()
    site.root("CALL galera_lease.add_lease('other', 1000)")
    send(site, "CREATE ROLE t_outer", "CREATE ROLE t_inner", "GRANT t_inner TO t_outer")
    send(site, "GRANT galera_lease_sidecar TO t_inner")
    on_procedure = "EXECUTE ON PROCEDURE galera_lease."
    sidecars = {
        "t_nested": add_account(site, "t_nested", role="t_outer"),
        "t_direct": add_account(
            site, "t_direct", on_procedure + "write_lease", "UPDATE (counter) ON galera_lease.lease"
        ),
    }
    readers = [
        add_account(site, "t_reader", role="galera_lease_reader"),
        add_account(site, "t_view", "SELECT ON galera_lease.leader"),
    ]
    operators = [add_account(site, "t_operator", role="galera_lease_operator")]
    if not (site.is_mysql and printed):  # that script says to repeat such a grant
        operators.append(add_account(site, "t_procedure", on_procedure + "alarm_ack"))
    controller = add_account(site, "t_controller", role="galera_lease_controller")
    guard = "BEGIN", "CALL galera_lease.guard('other', 7)"
    for session in *readers, *operators, controller:
        assert session("USE galera_lease") == ()
    stale = controller(*guard)
    controller("ROLLBACK")

    upgrade(site, printed)

    assert [session(READ) for session in readers] == [((1,),)] * 2
    assert all(works(session(as_operator("other"))) for session in operators)
    assert controller(*guard) == stale != DENIED
    for name, session in {**sidecars, "sidecar": login_as_sidecar(site)}.items():
        assert "*" in leases_of(site, name) and works(session(as_sidecar("other"))), name
    assert {session(as_sidecar("other")) for session in (*readers, *operators)} == {DENIED}
    named = site.root("SELECT account FROM galera_lease.lease_access WHERE account RLIKE '^t_'")
    assert {row[0] for row in named} == set(sidecars)
    report = CheckReport(site.member)
    assert report.has_finding("WARN", "rights", "not confined", fix=f"--confine {site.name}")


@pytest.mark.slice
def test_no_work_stops_at_any_statement_of_the_upgrade(site):
    """The printed SQL has the order of init. No statement may open an internal routine, either."""
    site.released_init()
    sidecar = add_account(site, "t_sidecar", role="galera_lease_sidecar")
    operator = add_account(site, "t_operator", role="galera_lease_operator")
    controller = add_account(site, "t_controller", role="galera_lease_controller")
    reader = add_account(site, "t_reader", "SELECT ON galera_lease.leader")
    for session in sidecar, operator, controller, reader:
        session("USE galera_lease")
    script = site.member.cli("init", "--print-sql").stdout.replace("<password>", "'unused'")
    dba, epoch = Session(site.node), 0
    for sql in statements_of(re.sub("; (EXECUTE|-- )", r";\n\1", script)):
        assert works(dba(sql)), sql
        if not re.match("CREATE|DROP|GRANT|EXECUTE|INSERT|REPLACE|FOR|IF", sql):
            continue
        epoch += 1
        assert claim(sidecar, site.name, epoch, "m1") == (), sql
        assert works(controller("BEGIN", f"CALL galera_lease.guard('{site.name}', {epoch})", "COMMIT")), sql
        assert works(sidecar(FREE)) and works(operator(as_operator(site.name))) and works(reader(READ)), sql
        internal = f"CALL galera_lease.move_epoch('{site.name}', 1000)"
        assert Session(site.node, "t_sidecar")(internal) in (DENIED, TABLE_DENIED), sql
    assert epoch > 100


@pytest.mark.parametrize("printed", [False, True])
@pytest.mark.parametrize("age", ["old", "new"])
def test_roles_work_after_a_restore(site, age, printed):
    site.released_init()
    controller = add_account(site, "t_controller", role="galera_lease_controller")
    operator = add_account(site, "t_operator", role="galera_lease_operator")
    dumps = {"old": site.dump("--routines", "--databases", "galera_lease")}
    site.init()
    dumps["new"] = site.dump("--routines", "--databases", "galera_lease")
    before = set(site.root(ON_OBJECTS)) - {("galera_lease_sidecar", "log_less")}  # its accounts have EXECUTE
    site.client("mariadb", dumps[age])
    assert controller("CALL galera_lease.guard('other', 7)") == DENIED
    if printed:
        site.run_printed_sql()
    assert ("schema:" in site.init("--restored")) == (not printed)
    assert set(site.root(ON_OBJECTS)) == before and works(operator(as_operator(site.name)))


def test_old_dump_in_a_new_cluster_gets_no_role(site):
    site.released_init()
    dump = site.dump("--routines", "--databases", "galera_lease")
    drop_schema(site.node)
    send(site, "DROP USER sidecar@localhost")
    add_account(site, "t_operator", "SELECT, EXECUTE ON galera_lease.*")
    site.client("mariadb", dump)
    site.init("--restored")
    assert_is_like_new(site.root)
    assert (leases_of(site, "sidecar"), leases_of(site, "t_operator")) == ({site.name}, set())


def test_confine_says_that_a_grant_on_the_database_remains(site):
    site.released_init()
    send(site, "GRANT INSERT ON galera_lease.* TO sidecar@localhost")
    assert "So it is not confined" in site.init("--confine", site.name)
    assert works(login_as_sidecar(site)(as_sidecar(site.name)))
    assert CheckReport(site.member).has_finding("WARN", "rights", "the whole schema", fix="REVOKE")


def test_any_administrator_upgrades_and_confines(site):
    site.released_init()
    login = add_administrator(site, ["ALL ON *.*"])
    flags = *login, "--confine", site.name
    site.init(*login)
    assert_is_refused(site, (*login, "--account-host", "10.%"), "must grant the role galera_lease_sidecar")
    add_account(site, "t_second", role="galera_lease_sidecar")
    assert_is_refused(site, flags, "must revoke the role galera_lease_sidecar")
    send(site, "DROP USER t_second@localhost")
    assert "dropped ROLE galera_lease_sidecar" in site.init(*flags)
    assert_is_like_new(site.root)


# ---- init --confine


@pytest.mark.any_server
def test_confine_refuses_what_would_stop_a_lease(site):
    site.released_init()
    site.root("CALL galera_lease.add_lease('other', 1000)")
    flags = "--confine", f"{site.name},other"
    for wrong in "", "a,", "a b", "*", "a" * 64:
        assert "--confine" in site.init("--confine", wrong, code=2)
    assert_is_refused(site, ("--confine", "typo,other"), "no such lease: typo\n")
    assert_is_refused(site, ("--confine", site.name), "they could stop: other\n")
    site.add_member("other", "old", "0.7.0", "ended")
    assert_is_refused(site, flags, "afterwards: old of lease other\n")
    site.add_member("other", "old", "0.8.0", "ended")
    send(site, "CREATE USER sidecar@elsewhere", "GRANT galera_lease_operator TO sidecar@elsewhere")
    assert_is_refused(site, flags, "'sidecar'@'elsewhere'. Nothing was changed")
    send(site, "GRANT galera_lease_sidecar TO sidecar@elsewhere", "CREATE ROLE t_role")
    send(site, "GRANT galera_lease_sidecar TO t_role", "GRANT t_role TO sidecar@elsewhere")
    assert_is_refused(site, flags, "through your roles: t_role\n")
    send(site, "DROP ROLE t_role", "GRANT DELETE ON galera_lease.event TO sidecar@elsewhere")
    sidecar = login_as_sidecar(site)
    assert sidecar(WRITE) == ()

    assert "confined USER sidecar" in site.init(*flags)

    assert_is_like_new(site.root)
    assert leases_of(site, "sidecar") == {site.name, "other"} and sidecar(WRITE) == TABLE_DENIED
    assert site.root("SELECT DISTINCT References_priv FROM mysql.db WHERE User = 'sidecar'") == (("Y",),)
    assert "DEFAULT ROLE" not in str(site.root("SHOW GRANTS FOR sidecar@elsewhere"))
    assert CheckReport(site.member).has_finding("OK", "rights", "and no more")
    assert "schema:" not in site.init(*flags) + site.init()


@pytest.mark.any_server
def test_confine_leaves_the_roles_that_others_use(site):
    site.released_init()
    second = add_account(site, "t_second", role="galera_lease_sidecar")
    reader = add_account(site, "t_reader", role="galera_lease_reader")
    site.init()
    site.root("CALL galera_lease.add_lease('other', 1000)")
    send(site, "INSERT INTO galera_lease.lease_access VALUES ('t_second', 'other')")
    output = site.init("--confine", site.name)
    assert ("open sessions of sidecar keep it" in output) == (not site.is_mysql)
    sidecar = login_as_sidecar(site)
    assert (sidecar(WRITE), sidecar(as_sidecar("other"))) == (TABLE_DENIED, DENIED)
    assert works(second(WRITE, as_sidecar("other")))
    send(site, "DROP USER t_second@localhost")
    site.init("--confine", "other")
    assert site.root(ROLES) == (("galera_lease_reader",),) and reader(READ) == ((1,),)


@pytest.mark.slice
def test_leader_goes_on_through_upgrade_and_confinement(group, lab, mixed_members, current_tree):
    first, second = mixed_members
    lab.nodes[0].query("DROP USER IF EXISTS sidecar, sidecar@localhost")
    run_init(first)
    start_leader(second)
    start_follower(first)
    run_init(second)
    assert "could not lead afterwards" in second.cli("init", "--confine", group.lease).stderr
    assert first.terminate() == 0
    install_tree(first, current_tree)
    start_follower(first)
    run_init(second, "--confine", group.lease)
    run_verb(second, "hold", "--for", "1m", "--reason", "x")
    run_verb(second, "unhold")
    assert group.leader() is second and len(group.observer.spans()) == 1
    for node in lab.nodes:
        assert_is_like_new(node.causal)
    second.kill()
    group.wait_leader(3 * TTL_S, other_than=second)


# ---- the downgrade


@pytest.mark.slice
def test_downgrade_of_a_new_installation(group, lab, mixed_members):
    old, new = mixed_members
    page = (ROOT / "docs/guides/upgrade.md").read_text().split("\n## Downgrade")[1].split("\n## ")[0]
    scripts = re.findall(r"(?s)```sql\n(.*?)```", page)
    give_role, take_execute = (textwrap.dedent(sql).encode() for sql in scripts)
    node = new.node
    node.query("DROP USER IF EXISTS sidecar, sidecar@localhost")
    run_init(new)
    node.query("CREATE OR REPLACE USER t_operator@localhost")
    node.query("GRANT SELECT, EXECUTE ON galera_lease.* TO t_operator@localhost")
    run_client(node, give_role)
    run_init(new)
    start_leader(old)
    node.query("DELETE FROM galera_lease.schema_code WHERE revision > 23")
    old.node.causal("SELECT 1 FROM galera_lease.lease")
    run_init(old)
    node.causal("SELECT 1 FROM galera_lease.lease")
    run_client(node, take_execute)
    executing = "SELECT User FROM mysql.db WHERE Db = 'galera_lease' AND Execute_priv = 'Y'"
    assert node.query(executing) == (("galera_lease_owner",),)
    node.query("DROP USER t_operator@localhost")
    assert "OK    rights" in old.cli("check").stdout
    start_follower(new)
    assert "schema:" not in run_init(new, "--accept-cluster"), "it is the complete schema of 0.7.0"
    run_verb(old, "switchover", "--to", new.name)
    assert group.wait_leader(TTL_S) is new and len(group.observer.spans()) == 2
