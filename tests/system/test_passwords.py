"""The sidecars' password: a change reaches all of their accounts, and only its hash reaches the cluster."""

import contextlib
import secrets
import subprocess

import pymysql
import pytest

pytestmark = pytest.mark.deep


class Site:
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

    def run_printed(self, *options):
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

    def is_in_cache(self, text):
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

    def add_account(self, host, login, role=True):
        self.node.query(f"CREATE USER {self.user}@'{host}' IDENTIFIED {login}")
        if role:
            self.node.query(f"GRANT galera_lease_sidecar TO {self.user}@'{host}'")


@pytest.fixture
def site(group):
    site = Site(group)
    yield site
    group.end()
    accounts = "SELECT User, Host FROM mysql.global_priv WHERE User LIKE %s"
    for account in site.node.query(accounts, (site.user + "%",)):
        site.node.query("DROP USER %s@%s", account)


@contextlib.contextmanager
def plugin(node, library):
    node.query(f"INSTALL SONAME '{library}'")
    try:
        yield
    finally:
        node.query(f"UNINSTALL SONAME '{library}'")


def test_password_change_reaches_all_accounts(site):
    site.init()
    site.add_other_nodes()
    site.follow_advice(site.check().stdout)
    assert site.hosts_with_password() == ["%", "localhost"]
    site.assert_healthy_after_restart()

    site.new_password()
    assert site.follow_advice(site.check().stdout).stderr == ""
    assert site.hosts_with_password() == ["%", "localhost"]
    site.assert_healthy_after_restart()
    assert site.is_in_cache(site.user) and not site.is_in_cache(site.password)


@pytest.mark.parametrize("verb", ["check", "init"])
def test_account_with_old_password_is_reported(site, verb):
    """An earlier version changed only the account for all hosts. The leader does not notice yet."""
    site.init()
    site.add_other_nodes()
    site.init()
    site.member.start()
    site.group.wait_leader(10)
    site.new_password()
    site.node.query("ALTER USER %s@'%%' IDENTIFIED BY %s", (site.user, site.password))
    if verb == "check":
        checked = site.check()
        output = checked.stdout
        assert checked.returncode == 2 and "after a restart this member is not elected" in output, output
    else:
        output = site.init().stderr
        assert f"'{site.user}'@'localhost' does not take the password" in output
    assert site.hosts_with_password() == ["%"]
    site.follow_advice(output)
    site.assert_healthy_after_restart()


@pytest.mark.parametrize("printed", [False, True])
def test_change_leaves_other_logins_alone(site, printed):
    run = site.run_printed if printed else site.init
    site.init()
    with plugin(site.node, "auth_ed25519"):
        site.add_account("10.0.0.1", "BY 'old'")
        site.add_account("10.0.0.2", "BY 'old'", role=False)
        site.add_account("10.0.0.3", "VIA unix_socket")
        site.add_account("10.0.0.4", "VIA ed25519 USING PASSWORD('old')")
        site.add_account("10.0.0.5", "VIA unix_socket OR mysql_native_password USING PASSWORD('old')")
        site.add_account("10.0.0.6", "BY 'older'")
        site.new_password()
        done = run("--change-password")
    assert site.hosts_with_password() == ["10.0.0.1", "10.0.0.6", "localhost"]
    assert site.is_in_cache(site.user) and not site.is_in_cache(site.password)
    if not printed:
        assert "'10.0.0.4' logs in with ed25519" in done.stderr and done.stderr.count("do:") == 2
        assert "'10.0.0.5' logs in with several plugins" in done.stderr


@pytest.mark.parametrize("printed", [False, True])
def test_clear_text_is_sent_only_if_hashes_are_refused(site, lab, printed):
    """A refused hash would throw the node out of the cluster."""
    run = site.run_printed if printed else site.init
    warning = "the password is sent in clear text"
    site.group.add(2, directory="other", user=site.user + "_other").write_config()
    assert site.group.members[1].cli("init", "--socket", str(site.node.socket)).returncode == 0
    with plugin(site.node, "simple_password_check"):
        done = run()
        assert printed or (warning in done.stderr and "strict_password_validation is OFF" in done.stderr)
        assert site.is_in_cache(site.password) and site.hosts_with_password() == ["localhost"]
        assert site.init().stderr == ""

        site.new_password()
        site.node.query("SET GLOBAL strict_password_validation = OFF")
        try:
            done = run("--change-password")
        finally:
            site.node.query("SET GLOBAL strict_password_validation = ON")
        assert printed or done.stderr == ""
        assert not site.is_in_cache(site.password) and site.hosts_with_password() == ["localhost"]
    assert lab.is_complete()


def test_password_is_not_in_general_log(site):
    """Not even in the log of the node that init connects to."""
    log = site.node.dir / "general.log"
    site.node.query("SET GLOBAL general_log_file = %s, GLOBAL general_log = ON", (str(log),))
    try:
        for options in (), (), ("--change-password",):
            site.init(*options)
    finally:
        site.node.query("SET GLOBAL general_log = OFF")
    text = log.read_text(errors="replace")
    assert "IDENTIFIED BY PASSWORD" in text and site.password not in text
    pymysql.connect(unix_socket=str(site.node.socket), user=site.user, password=site.password).close()


def test_unreadable_account_keeps_its_password(site):
    """init cannot compare the password, and must not replace it without --change-password."""
    site.init()
    first, admin = site.password, f"{site.user}_dba"
    site.node.query(f"CREATE USER {admin}@localhost")
    try:
        for right in ("CREATE USER ON *.*", "UPDATE ON mysql.*", "ALL ON galera_lease.*"):
            site.node.query(f"GRANT {right} TO {admin}@localhost")
        site.node.query(f"GRANT galera_lease_sidecar TO {admin}@localhost WITH ADMIN OPTION")
        site.new_password()
        site.init("--user", admin)
        pymysql.connect(unix_socket=str(site.node.socket), user=site.user, password=first).close()
        assert "may not read the database mysql" in site.init("--user", admin, "--change-password").stderr
        assert site.hosts_with_password() == ["localhost"]
    finally:
        site.node.query(f"DROP USER {admin}@localhost")
