"""The sidecars' password: a change reaches all of their accounts, and only its hash reaches the cluster."""

import contextlib
import secrets
import subprocess

import pymysql
import pytest

pytestmark = pytest.mark.ci


class Installation:
    """One member with its own user name. At first its only endpoint is the socket."""

    def __init__(self, group):
        self.group = group
        self.user = "pw_" + secrets.token_hex(4)
        self.member = group.add(1, user=self.user)
        self.node = self.member.node
        self.member.endpoints = [f"unix:{self.node.socket}"]
        self.member.write_config()
        self.new_password()

    def new_password(self):
        self.password = "Gl-1" + secrets.token_hex(8)
        (self.group.dir / "password").write_text(self.password + "\n")

    def add_other_nodes(self):
        self.member.endpoints = None
        self.member.write_config()

    def init(self, *options):
        done = self.member.cli("init", "--socket", str(self.node.socket), *options)
        assert done.returncode == 0, done.stderr
        return done

    def run_printed_sql(self, *options):
        sql = self.init("--print-sql", *options).stdout.replace("<password>", f"'{self.password}'")
        subprocess.run(
            ["mariadb", "--no-defaults", "--skip-ssl", f"--socket={self.node.socket}"],
            input=sql,
            text=True,
            check=True,
        )

    def check(self):
        return self.member.cli("check", inside=True)

    def follow_advice(self, output):
        """Runs init as the output advises."""
        advice = [line for line in output.splitlines() if "do:" in line and "galera-lease init" in line]
        assert advice, output
        return self.init(*(["--change-password"] if "--change-password" in advice[0] else []))

    def hosts_with_password(self):
        return [
            host
            for (host,) in self.node.query(
                "SELECT Host FROM mysql.global_priv WHERE User = %s AND INSTR(Priv, PASSWORD(%s)) ORDER BY 1",
                (self.user, self.password),
            )
        ]

    def is_in_gcache(self, text):
        """The last node has the text only if it was replicated."""
        node = self.group.lab.nodes[-1]
        node.causal("SELECT COUNT(*) FROM galera_lease.lease")
        return subprocess.run(["grep", "-qaF", text, node.dir / "data/galera.cache"]).returncode == 0

    def assert_healthy_after_restart(self):
        if self.member.process:
            self.member.terminate()
        self.member.start()
        self.group.wait_leader(15)
        output = self.check().stdout
        assert "Access denied" not in output and "not allowed to connect" not in output, output
        assert "\nFAIL  endpoint" not in output, output

    def add_account(self, host, login, marked=True):
        self.node.query(f"CREATE USER {self.user}@'{host}' IDENTIFIED {login}")
        if marked:
            self.node.query(f"GRANT SELECT, EXECUTE, REFERENCES ON galera_lease.* TO {self.user}@'{host}'")


@pytest.fixture
def installation(group):
    installation = Installation(group)
    yield installation
    group.end()
    accounts = "SELECT User, Host FROM mysql.global_priv WHERE User LIKE %s"
    for account in installation.node.query(accounts, (installation.user + "%",)):
        installation.node.query("DROP USER %s@%s", account)


@contextlib.contextmanager
def plugin(node, library):
    node.query(f"INSTALL SONAME '{library}'")
    try:
        yield
    finally:
        node.query(f"UNINSTALL SONAME '{library}'")


def test_password_change_reaches_all_accounts(installation):
    installation.init()
    installation.add_other_nodes()
    installation.follow_advice(installation.check().stdout)
    assert installation.hosts_with_password() == ["%", "localhost"]
    installation.assert_healthy_after_restart()

    installation.new_password()
    done = installation.follow_advice(installation.check().stdout)
    assert done.stderr == "" and f"the password of {installation.user} is changed" in done.stdout
    assert installation.hosts_with_password() == ["%", "localhost"]
    installation.assert_healthy_after_restart()
    assert installation.is_in_gcache(installation.user) and not installation.is_in_gcache(
        installation.password
    )


@pytest.mark.slice
@pytest.mark.parametrize("verb", ["check", "init", "init-without-socket"])
def test_account_with_old_password_is_reported(installation, verb):
    """An earlier version changed only the account for all hosts. The leader does not notice yet."""
    installation.init()
    installation.add_other_nodes()
    installation.init()
    installation.member.start()
    installation.group.wait_leader(10)
    installation.new_password()
    installation.node.query("ALTER USER %s@'%%' IDENTIFIED BY %s", (installation.user, installation.password))
    if verb == "check":
        checked = installation.check()
        output = checked.stdout
        assert checked.returncode == 2 and "this member then cannot take over" in output, output
    elif verb == "init":  # this host's sidecar needs that account
        refused = installation.member.cli("init", "--socket", str(installation.node.socket))
        output = refused.stderr
        assert refused.returncode == 1, output
        assert f"'{installation.user}'@'localhost' already exists, and does not log in" in output
    else:
        installation.member.endpoints = [f"{node.address}:3306" for node in installation.group.lab.nodes]
        installation.member.write_config()
        output = installation.init().stderr
        assert f"'{installation.user}'@'localhost' does not take the password" in output
        installation.add_other_nodes()
    assert installation.hosts_with_password() == ["%"]
    assert "--change-password" in output
    installation.init("--change-password")
    installation.assert_healthy_after_restart()


@pytest.mark.slice
@pytest.mark.parametrize("printed", [False, True])
def test_password_change_skips_unrelated_accounts(installation, printed):
    run = installation.run_printed_sql if printed else installation.init
    installation.init()
    with plugin(installation.node, "auth_ed25519"):
        installation.add_account("10.0.0.1", "BY 'old'")
        installation.add_account("10.0.0.2", "BY 'old'", marked=False)
        installation.add_account("10.0.0.3", "VIA unix_socket")
        installation.add_account("10.0.0.4", "VIA ed25519 USING PASSWORD('old')")
        installation.add_account("10.0.0.5", "VIA unix_socket OR mysql_native_password USING PASSWORD('old')")
        installation.add_account("10.0.0.6", "BY 'older'")
        installation.new_password()
        done = run("--change-password")
    assert installation.hosts_with_password() == ["10.0.0.1", "10.0.0.6", "localhost"]
    assert installation.is_in_gcache(installation.user) and not installation.is_in_gcache(
        installation.password
    )
    if not printed:
        assert "'10.0.0.4' logs in with ed25519" in done.stderr and done.stderr.count("do:") == 2
        assert "'10.0.0.5' logs in with several plugins" in done.stderr


@pytest.mark.slice
@pytest.mark.parametrize("printed", [False, True])
def test_clear_text_is_sent_only_if_hashes_are_refused(installation, lab, printed):
    """A refused hash would throw the node out of the cluster."""
    run = installation.run_printed_sql if printed else installation.init
    warning = "the password is sent in clear text"
    installation.group.add(2, directory="other", user=installation.user + "_other").write_config()
    assert (
        installation.group.members[1].cli("init", "--socket", str(installation.node.socket)).returncode == 0
    )
    with plugin(installation.node, "simple_password_check"):
        done = run()
        assert printed or (warning in done.stderr and "strict_password_validation is OFF" in done.stderr)
        assert installation.is_in_gcache(installation.password) and installation.hosts_with_password() == [
            "localhost"
        ]
        assert installation.init().stderr == ""

        installation.new_password()
        installation.node.query("SET GLOBAL strict_password_validation = OFF")
        try:
            done = run("--change-password")
        finally:
            installation.node.query("SET GLOBAL strict_password_validation = ON")
        assert printed or done.stderr == ""
        assert not installation.is_in_gcache(
            installation.password
        ) and installation.hosts_with_password() == ["localhost"]
    assert lab.is_complete()


def test_password_is_not_in_general_log(installation):
    """Not even in the log of the node that init connects to."""
    log = installation.node.dir / "general.log"
    installation.node.query("SET GLOBAL general_log_file = %s, GLOBAL general_log = ON", (str(log),))
    try:
        for options in (), (), ("--change-password",):
            installation.init(*options)
    finally:
        installation.node.query("SET GLOBAL general_log = OFF")
    text = log.read_text(errors="replace")
    assert "IDENTIFIED BY PASSWORD" in text and installation.password not in text
    pymysql.connect(
        unix_socket=str(installation.node.socket), user=installation.user, password=installation.password
    ).close()


@pytest.fixture
def blind_admin(installation):
    """An administrator who may not read the database mysql."""
    installation.init()
    admin = f"{installation.user}_dba"
    installation.node.query(f"CREATE USER {admin}@localhost")
    for privilege in "CREATE USER ON *.*", "ALL ON galera_lease.*":
        installation.node.query(f"GRANT {privilege} TO {admin}@localhost WITH GRANT OPTION")
    yield admin
    installation.node.query(f"DROP USER {admin}@localhost")


def test_unreadable_account_keeps_its_password(installation, blind_admin):
    """init cannot compare the password, and must not replace it without --change-password."""
    first = installation.password
    installation.new_password()
    assert "cannot check whether" in installation.init("--user", blind_admin).stderr
    pymysql.connect(unix_socket=str(installation.node.socket), user=installation.user, password=first).close()
    assert "keep the old password" in installation.init("--user", blind_admin, "--change-password").stderr
    assert installation.hosts_with_password() == ["localhost"]


def test_unreadable_account_keeps_its_host(installation, blind_admin):
    """init learns the host from a login of that account. Without one, it asks."""
    installation.add_other_nodes()
    done = installation.member.cli("init", "--user", blind_admin, inside=True)
    assert done.returncode == 1 and "do: add --account-host" in done.stderr, done.stderr
    installation.init("--user", blind_admin, "--account-host", "10.%")
    installation.group.lab.nodes[-1].causal("SELECT COUNT(*) FROM galera_lease.lease")
    done = installation.member.cli("init", "--user", blind_admin, inside=True)
    assert done.returncode == 0, done.stderr
    assert installation.hosts_with_password() == ["10.%", "localhost"]
