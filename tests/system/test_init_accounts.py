"""init creates narrow accounts, and leaves the accounts and passwords of others alone."""

from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from database.claims import rehearsal_sql
from database.lease_row import wait_renewals
from database.sql_session import execute, login
from members.check_report import CheckReport
from members.member_steps import run_init, start_leader
from members.sidecars import wait_for

pytestmark = [pytest.mark.any_server, pytest.mark.ci]


@pytest.mark.mariadb_only("several nodes")
def test_init_limits_account_hosts_to_endpoints(group, lab):
    member = group.add(1)
    member.write_config()
    hosts = "SELECT host FROM mysql.user WHERE user = 'narrow' ORDER BY host"

    def init(endpoints, *args):
        lab.nodes[0].query(
            "DROP USER IF EXISTS narrow@'%', narrow@localhost, narrow@'10.77.%'".replace("%", "%%"), ()
        )
        text = member.config.read_text().splitlines()
        member.config.write_text(
            "\n".join(
                [t for t in text if not t.startswith(("endpoints", "user"))]
                + [f"endpoints = ({endpoints});", 'user = "narrow";']
            )
            + "\n"
        )
        done = member.cli("init", "--socket", str(member.node.socket), *args)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()[-1], [row[0] for row in lab.nodes[0].query(hosts)]

    socket, tcp = f'"unix:{member.node.socket}"', f'"{member.node.address}:3306"'
    assert init(socket) == (f"lease {group.lease} is ready; account narrow@localhost", ["localhost"])
    expected, made = init(f"{socket}, {tcp}")
    assert made == ["%"] and "--account-host restricts" in expected
    assert init(f"{socket}, {tcp}", "--account-host", "10.77.%")[1] == ["10.77.%", "localhost"]
    assert init(tcp, "--account-host", "10.77.%")[1] == ["10.77.%"]


def test_later_init_keeps_account_host(group, lab):
    member, node = group.add(1), lab.nodes[0]
    member.write_config()
    text = [t for t in member.config.read_text().splitlines() if not t.startswith(("endpoints", "user"))]
    socket, tcp = f'"unix:{node.socket}"', f'"{node.address}:3306"'

    def hosts_after_init(user, endpoints, *args):
        member.config.write_text("\n".join([*text, f"endpoints = ({endpoints});", f'user = "{user}";', ""]))
        done = member.cli("init", "--socket", str(node.socket), *args)
        assert done.returncode == 0, done.stderr
        hosts = {row[0] for row in node.query("SELECT host FROM mysql.user WHERE user = %s", (user,))}
        assert ("from everywhere" in done.stdout) == ("%" in hosts)
        return hosts

    assert hosts_after_init("kept", tcp, "--account-host", "10.77.%") == {"10.77.%"}
    assert hosts_after_init("kept", tcp) == {"10.77.%"}
    assert hosts_after_init("kept", socket) == {"10.77.%", "localhost"}
    assert hosts_after_init("kept", tcp, "--change-password") == {"10.77.%", "localhost"}
    assert hosts_after_init("kept", tcp, "--account-host", "%") == {"10.77.%", "localhost", "%"}
    assert hosts_after_init("kept", tcp) == {"10.77.%", "localhost", "%"}
    # An account for sockets says nothing about TCP.
    assert hosts_after_init("grown", socket) == {"localhost"}
    assert hosts_after_init("grown", tcp) == {"localhost", "%"}
    node.query("DROP USER kept, kept@'10.77.%', kept@localhost, grown, grown@localhost")


@pytest.mark.mariadb_only("its grant tables")
@pytest.mark.parametrize("fault", ["timeout", "kill"])
def test_failed_read_keeps_account_host(group, lab, fault):
    """The query for the existing accounts fails. init must not conclude that there are none."""
    member, node, user = group.add(1), lab.nodes[0], f"read_{fault}"
    member.write_config()
    text = [t for t in member.config.read_text().splitlines() if not t.startswith(("endpoints", "user"))]
    text += [f'endpoints = ("{node.address}:3306");', f'user = "{user}";', ""]
    member.config.write_text("\n".join(text))
    init = ("init", "--socket", str(node.socket))
    assert member.cli(*init, "--account-host", "10.77.%").returncode == 0

    def blocked_queries():
        return node.query(
            "SELECT query_id FROM information_schema.processlist WHERE state LIKE %s AND info LIKE %s",
            ("Waiting for table%", f"%{user}%"),
        )

    with ThreadPoolExecutor() as pool, node.connect() as locker:
        locker.cursor().execute("LOCK TABLES mysql.roles_mapping WRITE")
        running = pool.submit(member.cli, *init)
        (first,) = wait_for("init to wait for the lock", blocked_queries, 10)
        if fault == "kill":
            node.query("KILL QUERY ID %s", first)
        wait_for("the end of that query", lambda: first not in blocked_queries(), 10)
    done = running.result()
    hosts = {row[0] for row in node.query("SELECT host FROM mysql.user WHERE user = %s", (user,))}
    assert hosts == {"10.77.%"}
    if fault == "kill":
        assert done.returncode == 1 and "so nothing was changed" in done.stderr, done.stderr
    else:
        assert done.returncode == 0, done.stderr
    node.query(f"DROP USER {user}@'10.77.%'")


def test_init_leaves_foreign_account_unchanged(group, lab):
    member, root = group.add(1), lab.nodes[0].connect()
    member.write_config()
    execute(root, "CREATE OR REPLACE USER other@localhost IDENTIFIED BY 'its own'")
    execute(root, "CREATE DATABASE IF NOT EXISTS app")
    text = [t for t in member.config.read_text().splitlines() if not t.startswith(("endpoints", "user"))]
    login = "SELECT plugin, HEX(authentication_string) FROM mysql.user WHERE user = 'other'"

    def init(grant=None):
        if grant:
            execute(root, grant)
        before = execute(root, login)
        done = member.cli("init", "--socket", str(member.node.socket))
        return done, before == execute(root, login)

    member.config.write_text(
        "\n".join([*text, f'endpoints = ("unix:{member.node.socket}");', 'user = "other";']) + "\n"
    )
    done, same = init("GRANT SELECT ON app.* TO other@localhost")
    assert done.returncode == 1 and same and "account 'other'@'localhost' already exists" in done.stderr
    # now it looks like ours, but has another password
    done, same = init("REVOKE SELECT ON app.* FROM other@localhost")
    assert done.returncode == 1 and same and "does not log in with" in done.stderr
    execute(root, "ALTER USER other@localhost IDENTIFIED BY 'secret'")
    done, same = init()
    assert done.returncode == 0 and same, done.stderr
    done, same = init("GRANT SELECT ON app.* TO other@localhost")  # ours, with an extra privilege
    assert done.returncode == 0 and same
    execute(root, "DROP USER other@localhost")


def test_init_changes_password_only_on_request(group, lab):
    """Another lease's sidecars may use the account. Their next login would fail."""
    member, root = group.add(1), lab.nodes[0].connect()
    member.write_config()
    text = [t for t in member.config.read_text().splitlines() if not t.startswith(("endpoints", "user"))]
    member.config.write_text(
        "\n".join([*text, f'endpoints = ("unix:{member.node.socket}");', 'user = "shared";']) + "\n"
    )

    def login():
        return execute(
            root,
            "SELECT JSON_VALUE(Priv, '$.authentication_string') FROM mysql.global_priv WHERE User = 'shared'",
        )

    def init(*args):
        before = login()
        done = member.cli("init", "--socket", str(member.node.socket), *args)
        return done, before == login()

    execute(root, "DROP USER IF EXISTS shared@localhost")
    done, _ = init()
    assert done.returncode == 0, done.stderr
    done, same = init()
    assert done.returncode == 0 and same, done.stderr
    (group.dir / "password").write_text("another's\n")
    done, same = init()
    assert done.returncode == 1 and same, done.stderr
    assert "account 'shared'@'localhost' already exists, and does not log in with" in done.stderr, done.stderr
    assert "Nothing was changed" in done.stderr and "--change-password" in done.stderr
    done, same = init("--change-password")
    assert done.returncode == 0 and not same, done.stderr
    done, same = init()
    assert done.returncode == 0 and same, done.stderr
    member.config.write_text(
        "\n".join(t for t in member.config.read_text().splitlines() if not t.startswith("password_file"))
        + "\n"
    )
    done, same = init()
    assert done.returncode == 1 and same and "does not log in with unix_socket" in done.stderr, done.stderr
    execute(root, "DROP USER shared@localhost")


@pytest.mark.mariadb_only("an anonymous account")
@pytest.mark.parametrize("remedy", ["drop", "account-host"])
def test_init_reports_anonymous_account(group, lab, remedy):
    member, node = group.add(1, user="hidden"), lab.nodes[0]
    member.write_config()
    node.query("CREATE USER ''@localhost")
    try:
        done = member.cli("init")
        assert done.returncode == 1 and "ready" not in done.stdout, done.stdout
        assert "DROP USER ''@localhost" in done.stderr and "--account-host localhost" in done.stderr
        if remedy == "drop":
            node.query("DROP USER ''@localhost")
        else:
            assert member.cli("init", "--account-host", "localhost").returncode == 0
        assert "is ready" in member.cli("init").stdout
        pymysql.connect(unix_socket=str(node.socket), user="hidden", password="secret").close()
    finally:
        node.query("DROP USER IF EXISTS ''@localhost, hidden, hidden@localhost")


@pytest.mark.mariadb_only("several endpoints")
@pytest.mark.parametrize("password", ["secret", "another"])
def test_init_grants_to_the_account_that_a_socket_uses(group, lab, password):
    """There the server prefers an account @localhost, such as one that a removal has left."""
    member, node = group.add(1, user="shadow"), lab.nodes[0]
    member.endpoints = [f"unix:{node.socket}", f"{node.address}:3306"]
    member.write_config()
    node.query("CREATE USER shadow@localhost IDENTIFIED BY %s", (password,))
    flags = ()
    if password != "secret":
        refused = member.cli("init", "--socket", str(node.socket))
        assert refused.returncode == 1 and "'shadow'@'localhost' already exists" in refused.stderr
        flags = ("--change-password",)
    assert "shadow@% and the same @localhost" in run_init(member, *flags)
    with login(node, "shadow") as session:
        assert execute(session, rehearsal_sql(group.lease)) == ((1,),)


def test_limit_of_updates_does_not_count_our_calls(group, lab):
    member = group.add(1, user="limited")
    group.init()
    for (host,) in member.node.query("SELECT host FROM mysql.user WHERE user = 'limited'"):
        member.node.query("ALTER USER limited@%s WITH MAX_UPDATES_PER_HOUR 1", (host,))
    start_leader(member)
    wait_renewals(group)
    assert CheckReport(member).has_finding("OK", "rights", "has the rights that a sidecar needs")
    assert "has a limit" not in CheckReport(member).text and len(member.starts()) == 1
