"""tls_by_password: servers with their own certificates, proxies with another one, and what enable writes."""

import contextlib
import re
import subprocess
import sys

import pytest

from cluster.certificates import Authority
from database.installed_schema import drop_schema
from members.check_report import CheckReport
from members.member_steps import reload
from members.own_etc import enable
from members.sidecars import BUILD, ROOT, UNUSED_PROGRAM, wait_for

pytestmark = [pytest.mark.trixie, pytest.mark.ci]

LONG, SHORT = "p" * 32, "p" * 31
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
    member = group.add(1, tls=True, tls_by_password=True, user="proven")
    use_endpoints(member, *(f"{node.address}:3306" for node in lab.nodes[1:]))
    group.init()
    yield member
    group.end()
    lab.nodes[0].query("DROP USER IF EXISTS proven, proven@localhost")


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
    "signer, named",
    [("self", None), ("unknown", None), ("system", None), ("system", "10.9.9.9")],
    ids=["self_signed", "unknown_ca", "system_ca", "system_ca_for_other_host"],
)
def test_proxy_with_its_own_certificate_gets_no_statement(group, lab, member, signer, named):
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
            assert "it is from a CA" in refused.stderr, "the connector did not know this CA"
        use_endpoints(member, endpoint, f"{node.address}:3306")
        member.start()
        group.wait_leader(12)
        assert in_use(member) == [f"{node.address}:3306"]
    assert "statement" not in seen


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


# ---- the first host


@pytest.fixture
def first_host(group, lab):
    node = lab.nodes[0]
    drop_schema(node)
    yield group.add(1)
    node.query("DROP USER IF EXISTS galera_lease, galera_lease@localhost, admin")
    drop_schema(node)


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
    assert listed_nodes(config) == [node.address for node in lab.nodes], output
    assert "\ntls_by_password = true;" in config and "tls_ca" not in config
    assert len((first_host.dir / "etc/password").read_text().strip()) >= 32


def test_enable_works_on_a_host_without_a_node(group, lab, first_host):
    lab.nodes[0].query(f"GRANT ALL ON *.* TO admin IDENTIFIED BY '{LONG}' REQUIRE SSL WITH GRANT OPTION")
    (group.dir / "password").write_text(LONG)
    login = "--user", "admin", "--password-file", group.dir / "password"
    output, config = enable_first(first_host, "--endpoint", f"{lab.nodes[1].address}:3306", *login)
    assert sorted(listed_nodes(config)) == [node.address for node in lab.nodes], output
    assert "\ntls_by_password = true;" in config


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
    assert node.query(ACCOUNTS) == (("localhost",),)
