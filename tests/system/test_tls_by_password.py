"""tls_by_password: servers with their own certificates, proxies with another one, and what enable writes."""

import base64
import contextlib
import hashlib
import os
import re
import subprocess
import sys

import pymysql
import pytest

from cluster.certificates import Authority
from database.installed_schema import drop_schema
from members.check_report import CheckReport
from members.member_steps import reload
from members.own_etc import enable
from members.sidecars import BINARY, BUILD, ROOT, UNUSED_PROGRAM, wait_for

pytestmark = [pytest.mark.trixie, pytest.mark.ci]

LONG, OTHER, SHORT = "p" * 32, "o" * 32, "p" * 31
PROOF = "galera_lease_proof_"
OLD_CONNECTOR = f"LD_PRELOAD={BUILD}/tests/lib/libold_connector.so"
ACCOUNTS = "SELECT host FROM mysql.user WHERE user = 'galera_lease'"


def restart_all(lab, **options):
    for node in lab.nodes:
        node.stop()
        node.start(**options)
        lab.wait_complete()


@pytest.fixture(scope="module", autouse=True)
def default_servers(lab):
    restart_all(lab, tls="own")
    yield
    restart_all(lab)


@pytest.fixture
def member(group, lab):
    """On the first host, and it knows only the two others."""
    (group.dir / "password").write_text(LONG)
    member = group.add(1, tls=True, tls_by_password=True, tls_proof_for="proven", user="proven")
    use_endpoints(member, *(f"{node.address}:3306" for node in lab.nodes[1:]))
    init(member)
    yield member
    group.end()
    lab.nodes[0].query("DROP USER IF EXISTS proven, proven@localhost")
    drop_proof_accounts(lab.nodes[0])


def use_endpoints(member, *endpoints):
    member.endpoints = endpoints
    member.options["controller_endpoint"] = endpoints[-1]
    member.write_config()


def in_use(member):
    return [e["endpoint"] for e in member.status()["endpoints"] if e["in_use"]]


@contextlib.contextmanager
def proxy(group, host, address, node, authority, named=None):
    """Runs on HOST, before NODE. Yields its endpoint, and a list that gets its output at the end."""
    files = group.dir / "proxy.pem", group.dir / "proxy.key"
    authority.issue(*files, "proxy", named or address)
    if authority.certificate.stem == "self":
        files = authority.certificate, authority.key
    program = sys.executable, ROOT / "tests/lib/programs/tls_proxy.py"
    command = *host.inside(), *program, address, "3307", node.address, *files
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        seen = []
        try:
            assert process.stdout.readline() == "ready\n"
            yield f"{address}:3307", seen
        finally:
            process.kill()
            seen += process.stdout.read().split()


def test_member_leads_over_tls(group, lab, member):
    lab.nodes[0].query("ALTER USER proven REQUIRE SSL")
    member.start()
    group.wait_leader(10)
    assert in_use(member) == [member.endpoints[0]] and "event=database" not in member.log_text()
    wait_for("the list", lambda: "Acting as leader." in member.cli("list", inside=True).stdout, 5)
    problems = CheckReport(member, inside=True).problems()
    assert [f for f in problems if f["topic"] in ("config", "certificate", "endpoint")] == []


@pytest.mark.parametrize(
    "signer, named, proof_for",
    [
        pytest.param("self", None, "proven", id="self_signed"),
        pytest.param("unknown", None, "proven", id="unknown_ca"),
        pytest.param("system", None, "proven", id="system_ca"),
        pytest.param("system", "10.9.9.9", "proven", id="system_ca_for_other_host"),
        pytest.param("self", None, "", id="self_signed_alone"),
        pytest.param("system", None, "", id="system_ca_alone"),
    ],
)
def test_proxy_with_its_own_certificate_gets_no_statement(group, lab, member, signer, named, proof_for):
    member.options["tls_proof_for"] = proof_for
    authority = Authority(group.dir / "ca", name=signer)
    if signer == "system":
        member.prefix = ["env", f"SSL_CERT_FILE={authority.certificate}"]
    member.environment = {"MARIADB_TLS_DISABLE_PEER_VERIFICATION": "1"}  # the connector would obey it
    host, node = lab.nodes[1:]
    with proxy(group, host, host.address, node, authority, named) as (endpoint, seen):
        use_endpoints(member, endpoint)
        refused = member.cli("history", "--timeout", "5s", inside=True)
        assert refused.returncode == 4 and "has not proved its certificate" in refused.stderr, refused.stderr
        if signer == "system" and not named:
            assert "it is from a CA" in refused.stderr
        use_endpoints(member, endpoint, f"{node.address}:3306")
        member.start()
        group.wait_leader(12)
        assert in_use(member) == [f"{node.address}:3306"]
    assert set(seen) == {f"login:{proof_accounts(node)[0][0] if proof_for else 'proven'}"}


def test_proxy_works_with_tls_ca(group, lab, member):
    """So it is the option that refuses it."""
    host, node = lab.nodes[1:]
    member.options |= {"tls_by_password": False, "tls_ca": str(lab.authority.certificate)}
    with proxy(group, host, host.address, node, lab.authority) as (endpoint, seen):
        use_endpoints(member, endpoint)
        assert member.cli("history", inside=True).returncode == 0
    assert "statement" in seen


def test_loopback_stays_without_tls(group, lab, member):
    """The connector would accept any certificate there, so we claim no protection."""
    with proxy(group, member.node, "127.0.0.1", lab.nodes[1], lab.authority) as (endpoint, seen):
        use_endpoints(member, endpoint)
        member.cli("history", "--timeout", "3s", inside=True)
    assert seen == [], "it has asked for TLS"


@pytest.mark.slice
def test_server_without_tls_is_refused_and_skipped(group, lab, member):
    node = lab.nodes[1]
    node.stop()
    node.start(tls=False)
    lab.wait_complete()
    try:
        member.start()
        group.wait_leader(12)
        assert in_use(member) == [member.endpoints[1]]
        report = CheckReport(member, inside=True)
        assert any("set tls_ca instead" in f["fix"] for f in report.problems()), report.text
    finally:
        node.stop()
        node.start(tls="own")
        lab.wait_complete()


def test_only_commands_refuse_a_short_password(group, lab, member):
    (group.dir / "password").write_text(SHORT)
    change = "init", "--change-password", "--socket", str(member.node.socket)
    account = member.node.query("SHOW CREATE USER proven")
    refused = member.cli(*change)
    assert refused.returncode == 2 and "needs 32 characters" in refused.stderr, refused.stderr
    assert member.node.query("SHOW CREATE USER proven") == account
    code, output = enable(member)
    assert code == 2 and "needs 32 characters" in output and "systemctl" not in output, output

    member.node.query(f"ALTER USER proven IDENTIFIED BY '{SHORT}'")
    init(member)
    member.start()
    group.wait_leader(10)
    assert CheckReport(member, inside=True).has_finding("WARN", "certificate", "needs 32 characters")
    (group.dir / "password").write_text("q" * 32)
    assert member.cli(*change).returncode == 0
    assert not CheckReport(member, inside=True).has_finding("WARN", "certificate", "needs 32 characters")


def test_joining_host_is_told_of_an_old_connector(member):
    member.prefix = ["env", OLD_CONNECTOR]
    output = enable(member, "--dry-run")[1]
    assert "is too old for tls_by_password" in output and "install Connector/C 3.4" in output, output


def test_joining_host_is_told_of_its_clock(group, member):
    """Its own socket works, so only the other nodes can show that."""
    use_endpoints(member, *member.endpoints, f"unix:{member.node.socket}")
    (group.dir / "offset").write_text("-86400")
    member.prefix = ["env", f"LD_PRELOAD={BUILD}/tests/lib/libwallclock.so"]
    assert "clock is behind" not in enable(member, "--dry-run")[1]
    member.prefix.append(f"WALLCLOCK_OFFSET={group.dir}/offset")
    output = enable(member, "--dry-run")[1]
    assert "this host's clock is behind" in output and "timedatectl" in output, output


def test_step_that_check_offers_works(group, lab):
    """For a lease of an older release: the local socket, and an account for localhost."""
    (group.dir / "password").write_text(LONG)
    member = group.add(1, tls=True, user="older")
    use_endpoints(member, f"unix:{member.node.socket}")
    group.init().start().wait_leader(10)
    try:
        assert member.node.query("SELECT host FROM mysql.user WHERE user = 'older'") == (("localhost",),)
        offer = "set tls_by_password = true, run galera-lease init"
        assert offer in member.cli("check", inside=True).stdout
        member.options["tls_by_password"] = True
        member.endpoints += tuple(f"{node.address}:3306" for node in lab.nodes[1:])
        group.init()
        reload(member)
        protected = "would keep leading through a write stall"
        wait_for("pulses", lambda: protected in member.cli("check", inside=True).stdout, 10)
        assert len(group.observer.spans()) == 1
    finally:
        group.end()
        member.node.query("DROP USER IF EXISTS older, older@localhost")
        drop_proof_accounts(member.node)


# ---- the proof account


def proof_accounts(node, user="proven"):
    query = "SELECT User, Host FROM mysql.global_priv WHERE User LIKE %s ORDER BY Host"
    return node.causal(query, (f"{PROOF}{user}\\_%",))


def drop_proof_accounts(node):
    for account in node.causal("SELECT User, Host FROM mysql.global_priv WHERE User LIKE %s", (PROOF + "%",)):
        node.query("DROP USER %s@%s", account)


def await_accounts(lab):
    for node in lab.nodes:
        node.causal("SELECT 1 FROM mysql.global_priv")


def init(member, *flags, printed=False):
    """Returns its warnings."""
    done = member.cli("init", "--socket", str(member.node.socket), *flags, *["--print-sql"] * printed)
    assert done.returncode == 0, done.stderr
    if printed:
        run_script(member.node, done.stdout, (member.group.dir / "password").read_text())
    await_accounts(member.group.lab)
    return done.stderr


def run_script(node, script, password):
    client = "mariadb", "--no-defaults", "--skip-ssl", f"--socket={node.socket}"
    subprocess.run(client, input=script.replace("<password>", f"'{password}'"), text=True, check=True)


def can_log_in(member):
    return member.cli("history", "--timeout", "10s", inside=True).returncode == 0


@contextlib.contextmanager
def setting(nodes, name, value):
    for node in nodes:
        node.query(f"SET GLOBAL {name} = {value}")
    try:
        yield
    finally:
        for node in nodes:
            node.query(f"SET GLOBAL {name} = DEFAULT")


@contextlib.contextmanager
def recorded_logins(node):
    """Yields a function that counts the logins of the users whose names begin with its argument."""
    log = node.dir / "logins.log"
    log.unlink(missing_ok=True)
    with setting([node], "general_log_file", f"'{log}'"), setting([node], "general_log", "ON"):
        yield lambda user: log.read_text().count(f" Connect\t{user}")


@contextlib.contextmanager
def balancer(group, host, nodes):
    """Runs on HOST, and passes each connection unchanged to the next of NODES. Yields its endpoint."""
    endpoint, config = f"{host.address}:3307", group.dir / "haproxy.cfg"
    servers = "".join(f"server {node.name} {node.address}:3306\n" for node in nodes)
    config.write_text(f"listen db\nbind {endpoint}\nbalance roundrobin\nmaxconn 100\n{servers}")
    listening = *host.inside(), "ss", "-Hltn", "sport = 3307"
    with subprocess.Popen([*host.inside(), "haproxy", "-q", "-db", "-n", "100", "-f", config]) as process:
        try:
            wait_for("the balancer", lambda: subprocess.check_output(listening), 10)
            yield endpoint
        finally:
            process.kill()


def test_certificate_is_proved_once_until_it_changes(group, lab, member):
    node = lab.nodes[1]
    use_endpoints(member, f"{node.address}:3306")

    def reconnect():
        before = logins("proven@")
        node.query("KILL CONNECTION USER proven")
        wait_for("a new login", lambda: logins("proven@") > before, 20)
        group.wait_leader(20)

    with recorded_logins(node) as logins:
        member.start()
        group.wait_leader(10)
        reconnect()
        proofs = logins(PROOF)
        reconnect()
        assert logins(PROOF) == proofs > 0
        node.query("FLUSH LOCAL SSL")  # makes a new certificate, as a restart does
        reconnect()
        assert logins(PROOF) > proofs


def test_other_server_at_a_proved_endpoint_gets_only_the_proof_login(group, lab, member):
    host, node = lab.nodes[1:]
    with balancer(group, host, [node]) as endpoint:
        use_endpoints(member, endpoint)
        member.start()
        group.wait_leader(10)
    with proxy(group, host, host.address, node, Authority(group.dir / "ca", name="self")) as (_, seen):
        wait_for("the refusal", lambda: "has not proved its certificate" in member.log_text(), 20)
    assert set(seen) == {f"login:{proof_accounts(node)[0][0]}"}


@pytest.mark.parametrize("count", [2, 3])
def test_login_works_through_a_balancer(group, lab, member, count):
    """The connection after a proof reaches another server."""
    with balancer(group, lab.nodes[1], lab.nodes[:count]) as endpoint:
        use_endpoints(member, endpoint)
        assert can_log_in(member)


def test_new_password_ends_the_trust_in_a_certificate(group, lab, member):
    node = lab.nodes[1]
    use_endpoints(member, f"{node.address}:3306")
    member.start()
    group.wait_leader(10)
    with recorded_logins(node) as logins:
        (group.dir / "password").write_text(OTHER)
        init(member, "--change-password")
        node.query("KILL CONNECTION USER proven")
        wait_for("a new proof", lambda: logins(proof_accounts(node)[0][0]), 20)
        group.wait_leader(20)


@pytest.mark.parametrize("printed", [False, True])
def test_proof_account_can_read_nothing_not_even_its_hash(lab, member, printed):
    """With that hash, a server could prove any certificate."""
    node = member.node
    drop_proof_accounts(node)
    init(member, printed=printed)
    ((user, host),) = proof_accounts(node)
    digest = hashlib.sha256(f"galera-lease proof password {LONG}".encode()).digest()
    password = "Gl-7Pr_4Qf+9" + base64.b64encode(digest).decode()
    digits = hashlib.sha256(f"galera-lease proof name {LONG}".encode()).hexdigest()[:8]
    assert user == f"{PROOF}proven_{digits}"
    assert [row[0].split(" TO ")[0] for row in node.query("SHOW GRANTS FOR %s@%s", (user, host))] == [
        "GRANT USAGE ON *.*"
    ]
    with pymysql.connect(unix_socket=str(node.socket), user=user, password=password) as session:
        for statement in "SHOW GRANTS", "SHOW CREATE USER", "SELECT 1":
            with pytest.raises(pymysql.MySQLError, match="1820"):
                session.cursor().execute(statement)
    with setting(lab.nodes, "disconnect_on_expired_password", "ON"):
        assert can_log_in(member)


def test_missing_proof_account_is_no_reason_to_log_in_without_it(lab, member):
    """As after the restore of a dump that has no accounts."""
    drop_proof_accounts(member.node)
    await_accounts(lab)
    with recorded_logins(lab.nodes[1]) as logins:
        refused = member.cli("history", inside=True)
        assert logins(PROOF) > 0 and logins("proven@") == 0
    assert refused.returncode == 4 and "Access denied for the proof account of proven" in refused.stderr
    assert "galera-lease init" in refused.stderr
    init(member)
    assert can_log_in(member)


@pytest.mark.parametrize("printed", [False, True])
def test_init_expires_the_password_again_after_a_load_of_the_accounts(lab, member, printed):
    unexpired = "WARN", "certificate", "the proof account is not expired"
    node = member.node
    dump = "mariadb-dump", "--no-defaults", "--skip-ssl", f"--socket={node.socket}", "--system=users"
    lines = [line for line in subprocess.check_output(dump, text=True).splitlines() if PROOF in line]
    drop_proof_accounts(node)
    run_script(node, "\n".join(lines), "")
    await_accounts(lab)
    assert can_log_in(member)
    assert CheckReport(member, inside=True).has_finding(*unexpired, fix="galera-lease init")
    assert "proof account" not in init(member, printed=printed)
    assert not CheckReport(member, inside=True).has_finding(*unexpired)
    assert "PASSWORD EXPIRE" in node.query("SHOW CREATE USER %s@%s", proof_accounts(node)[0])[0][0]


@pytest.mark.parametrize("printed", [False, True])
def test_proof_accounts_follow_the_hosts_and_the_password(group, lab, member, printed):
    """Also if a lease without tls_by_password changes it, and for the longest name of a user."""
    node, user = member.node, "u" * 63
    pattern = node.address.rsplit(".", 1)[0] + ".%"
    member.options |= {"user": user, "tls_proof_for": user}
    member.write_config()
    local = group.add(1, directory="local", user=user)
    use_endpoints(local, f"unix:{node.socket}")
    try:
        init(member, "--account-host", "10.9.9.9", printed=printed)
        init(member, "--account-host", pattern, printed=printed)
        old = proof_accounts(node, user)
        assert {host for _, host in old} == {pattern, "10.9.9.9"} and can_log_in(member)

        (group.dir / "password").write_text(OTHER)
        with setting(lab.nodes, "max_password_errors", 2):
            assert not any(can_log_in(member) for _ in range(3))
            init(local, "--change-password", printed=printed)
            assert can_log_in(member)
        new = proof_accounts(node, user)
        assert {host for _, host in new} == {pattern, "10.9.9.9", "localhost"}
        assert len({name for name, _ in new}) == 1 and not set(old) & set(new)
        assert len(proof_accounts(node)) == 1, "that of another user"
    finally:
        node.query("DROP USER IF EXISTS %s@%s, %s@'10.9.9.9', %s@localhost", (user, pattern, user, user))


@pytest.mark.parametrize("printed", [False, True])
def test_proof_account_passes_a_password_plugin(lab, member, printed):
    drop_proof_accounts(member.node)
    member.node.query("INSTALL SONAME 'simple_password_check'")
    try:
        await_accounts(lab)
        init(member, printed=printed)
    finally:
        member.node.query("UNINSTALL SONAME 'simple_password_check'")
    assert can_log_in(member) and lab.is_complete()


def test_sidecars_account_may_have_another_plugin(lab, member):
    member.node.query("INSTALL SONAME 'auth_ed25519'")
    try:
        member.node.query(f"ALTER USER proven IDENTIFIED VIA ed25519 USING PASSWORD('{LONG}')")
        drop_proof_accounts(member.node)
        init(member)
        assert can_log_in(member)
    finally:
        member.node.query("DROP USER proven")
        member.node.query("UNINSTALL SONAME 'auth_ed25519'")


def test_init_never_sets_the_password_of_a_proof_account_again(group, member):
    """The session that has changed it could read the hash."""
    node = member.node
    (account,) = proof_accounts(node)
    node.query("SET PASSWORD FOR %s@%s = PASSWORD('changed')", account)
    changed = node.query("SHOW GRANTS FOR %s@%s", account)
    assert "somebody has set the password of the proof account" in init(member, "--change-password")
    assert node.query("SHOW GRANTS FOR %s@%s", account) == changed and not can_log_in(member)
    (group.dir / "password").write_text(OTHER)
    assert "proof account" not in init(member, "--change-password")
    assert can_log_in(member) and account not in proof_accounts(node)


def test_enable_writes_the_option_once_the_account_exists(group, lab, member):
    """For a configuration of 0.7.0."""
    step = "WARN", "certificate", "tls_proof_for does not name proven"
    written = member.dir / f"etc/{group.lease}.conf"
    del member.options["tls_proof_for"]
    member.write_config()
    drop_proof_accounts(member.node)
    await_accounts(lab)
    assert can_log_in(member) and CheckReport(member, inside=True).has_finding(*step, fix="galera-lease init")
    output = enable(member)[1]
    assert "systemctl" in output and written.read_text() == member.config.read_text(), output
    init(member)
    output = enable(member)[1]
    assert written.read_text() == member.config.read_text() + 'tls_proof_for = "proven";\n', output
    member.config.write_text(written.read_text())
    assert can_log_in(member) and not CheckReport(member, inside=True).has_finding(*step)


def test_reload_turns_the_proof_on(group, lab, member):
    """A connection from before would log in again without a proof."""

    def sessions():
        return set(lab.nodes[1].query("SELECT id FROM information_schema.processlist WHERE user = 'proven'"))

    del member.options["tls_proof_for"]
    use_endpoints(member, *member.endpoints, f"unix:{member.node.socket}")
    with recorded_logins(lab.nodes[1]) as logins:
        member.start()
        group.wait_leader(10)
        unproved = sessions()
        assert logins(PROOF) == 0 and unproved
        reload(member, tls_proof_for="proven")
        wait_for("a proof", lambda: logins(PROOF), 20)
        wait_for("the end of the earlier sessions", lambda: not unproved & sessions(), 5)
    assert len(group.observer.spans()) == 1


def test_operator_needs_no_proof_account(group, lab, member):
    """With a copy of the configuration in which only the account is replaced, as in security.md."""
    member.node.query(f"GRANT SELECT, EXECUTE ON galera_lease.* TO alice IDENTIFIED BY '{LONG}'")
    try:
        await_accounts(lab)
        member.options["user"] = "alice"
        member.write_config()
        assert can_log_in(member)
    finally:
        member.node.query("DROP USER alice")


@pytest.mark.parametrize("proof_for", ["proven", ""])
def test_login_reads_no_ca_of_the_system(group, member, proof_for):
    os.mkfifo(group.dir / "cas")  # a reader would wait for ever
    member.prefix = ["env", f"SSL_CERT_FILE={group.dir}/cas"]
    member.options["tls_proof_for"] = proof_for
    member.write_config()
    assert can_log_in(member)


# ---- the first host


@pytest.fixture
def first_host(group, lab):
    """Other tests of enable leave its account."""

    def remove_us():
        node.query("DROP USER IF EXISTS galera_lease, galera_lease@localhost, admin")
        drop_proof_accounts(node)
        drop_schema(node)

    node = lab.nodes[0]
    remove_us()
    yield group.add(1)
    remove_us()


def enable_first(member, *flags):
    """(output, the written configuration)"""
    flags = flags or ("--socket", member.node.socket)
    output = enable(member, "--command", UNUSED_PROGRAM, "--no-selftest", *flags)[1]
    config = member.dir / f"etc/{member.group.lease}.conf"
    assert config.exists(), output
    return output, config.read_text()


def listed_nodes(config):
    return re.findall(r'"([\d.]+):3306"', re.search(r"(?m)^endpoints = [^;]*", config)[0])


def test_enable_lists_all_nodes(lab, first_host):
    output, config = enable_first(first_host)
    assert sorted(listed_nodes(config)) == [node.address for node in lab.nodes], output
    assert "\ntls_by_password = true;" in config and "tls_ca" not in config
    assert '\ntls_proof_for = "galera_lease";' in config
    assert len((first_host.dir / "etc/password").read_text().strip()) >= 32


def test_enable_names_an_account_that_has_no_schema(lab, first_host):
    lab.nodes[0].query(f"CREATE USER galera_lease IDENTIFIED BY '{LONG}'")
    flags = "--command", UNUSED_PROGRAM, "--no-selftest", "--socket", first_host.node.socket
    code, output = enable(first_host, *flags)
    assert code == 1 and output.count("galera-lease: ") == 1, output
    assert "the account galera_lease exists" in output and "another host of this cluster" not in output
    enable_first(first_host, *flags[-2:], "--change-password")


def test_enable_works_on_a_host_without_a_node(group, lab, first_host):
    lab.nodes[0].query(f"GRANT ALL ON *.* TO admin IDENTIFIED BY '{LONG}' REQUIRE SSL WITH GRANT OPTION")
    (group.dir / "password").write_text(LONG)
    login = "--user", "admin", "--password-file", group.dir / "password"
    output, config = enable_first(first_host, "--endpoint", f"{lab.nodes[1].address}:3306", *login)
    assert sorted(listed_nodes(config)) == [node.address for node in lab.nodes], output
    assert "\ntls_by_password = true;" in config


def test_first_login_with_the_account_of_a_dba_follows_a_proof(group, lab, first_host):
    host, node = lab.nodes[1:]
    command = BINARY, "init", "--print-sql", "--lease", group.lease
    run_script(node, subprocess.check_output(command, text=True), LONG)
    await_accounts(lab)
    (group.dir / "password").write_text(LONG)
    login = "--user", "galera_lease", "--password-file", group.dir / "password"
    with proxy(group, host, host.address, node, Authority(group.dir / "ca", name="self")) as (endpoint, seen):
        assert enable(first_host, "--command", UNUSED_PROGRAM, "--endpoint", endpoint, *login)[0] == 4
    assert set(seen) == {f"login:{proof_accounts(node, 'galera_lease')[0][0]}"}
    output, config = enable_first(first_host, "--endpoint", f"{node.address}:3306", *login)
    assert len(listed_nodes(config)) == 3 and '\ntls_proof_for = "galera_lease";' in config, output


@pytest.mark.parametrize("obstacle", ["Connector/C is older", "fewer than 32", "only from localhost"])
def test_enable_keeps_to_the_socket_and_says_why(first_host, obstacle):
    """What worked with an older release still works, and its account stays as it is."""
    node, password = first_host.node, first_host.dir / "etc/password"
    password.parent.mkdir()
    password.touch(0o600)
    password.write_text(SHORT if "32" in obstacle else LONG)
    if "Connector" in obstacle:
        first_host.prefix = ["env", OLD_CONNECTOR]
    if "localhost" in obstacle:
        node.query(f"CREATE USER galera_lease@localhost IDENTIFIED BY '{LONG}'")
    output, config = enable_first(first_host)
    assert obstacle in output and "tls_by_password" not in config and listed_nodes(config) == [], output
    assert node.query(ACCOUNTS) == (("localhost",),) and not proof_accounts(node, "galera_lease")
