"""check names a cause and a remedy. Each test follows that remedy, and check has nothing more to say."""
import pytest
from certificates import Authority
from sidecars import wait_for
from test_check import Checked
from test_http import web
from test_tls import certified

__all__ = ["certified"]
pytestmark = pytest.mark.deep


class Inside:
    """A member whose verbs run on its own host."""

    def __init__(self, member):
        self.cli = lambda *args, **more: member.cli(*args, inside=True, **more)


def check(member):
    return Checked(Inside(member))


def wait_healthy(member):
    wait_for("a clean check", lambda: check(member).code == 0, 20)


def warning(member):
    """The only complaint of check."""
    checked = check(member)
    assert checked.code == 1 and len(checked.bad()) == 1, checked.bad()
    return checked.bad()[0]


def start_with_tls(group, **options):
    """Two members. Returns the first."""
    for index in (1, 2):
        group.add(index, tls=True, **{"tls_ca": str(group.lab.authority.certificate)} | options)
    group.init().start()
    group.wait_leader(10)
    return group.members[0]


def test_check_warns_of_expiring_server_certificate(certified, group):
    member, server = start_with_tls(group), certified.nodes[2]
    server.certify(days=15)
    wait_healthy(member)
    server.certify(days=13)
    found = warning(member)
    assert found["where"] == f"{server.address}:3306" and "the server's certificate expires" in found["text"]
    assert "ssl_cert and ssl_key" in found["fix"] and "FLUSH LOCAL SSL" in found["fix"]
    server.certify()
    wait_healthy(member)


@pytest.mark.full
def test_check_warns_of_expiring_ca_certificate(certified, group):
    old, new = Authority(group.dir / "old", "old", days=13), certified.authority
    bundle = group.dir / "ca.pem"
    bundle.write_text(old.certificate.read_text())
    for node in certified.nodes:
        node.certify(authority=old)
    member = start_with_tls(group, tls_ca=str(bundle))
    wait_for("two members", lambda: len(check(member).bad()) == 1, 10)
    found = warning(member)
    assert found["where"] == str(bundle) and "/CN=galera-lease test old expires" in found["text"]
    assert found["fix"].startswith("add the new CA certificate to this file")
    bundle.write_text(old.certificate.read_text() + new.certificate.read_text())
    for node in certified.nodes:
        node.certify()
    assert warning(member) == found
    bundle.write_text(new.certificate.read_text())
    wait_healthy(member)
    assert len(group.observer.spans()) == 1


@pytest.mark.full
@pytest.mark.parametrize("kind, option", [("client", "tls"), ("HTTP", "http_tls")])
def test_check_warns_of_expiring_own_certificate(certified, group, kind, option):
    cert, key = group.dir / "own.pem", group.dir / "own.key"
    host = certified.nodes[0].address
    certified.authority.issue(cert, key, "own", host, days=13)
    more = {"http_listen": "0.0.0.0:8008"} if kind == "HTTP" else {}
    member = start_with_tls(group, **{f"{option}_cert": str(cert), f"{option}_key": str(key)}, **more)
    wait_for("two members", lambda: len(check(member).bad()) == 1, 10)
    found = warning(member)
    assert found["where"] == str(cert) and f"the {kind} certificate /CN=own expires" in found["text"]
    assert found["fix"].startswith(f"replace this file and {option}_key")
    renewer = Authority(group.dir / "new") if kind == "HTTP" else certified.authority
    renewer.issue(cert, key, "own", host)
    wait_healthy(member)
    if kind == "HTTP":
        wait_for("the new certificate", lambda: member.log_text().count("tls=yes") == 2, 15)
        assert web(member, "/metrics", tls=renewer.certificate).status == 200


@pytest.mark.full
def test_check_advises_on_unreachable_host(certified, group):
    member, gone = start_with_tls(group), certified.nodes[2]
    wait_healthy(member)
    gone.cut()
    try:
        wait_for("the cluster of two", lambda: member.node.cluster_size() == 2, 20)
        (found,) = [f for f in check(member).bad() if f["where"].startswith(gone.address)]
        assert "host is up" in found["fix"] and "disk" not in found["fix"] and "DDL" not in found["fix"]
    finally:
        gone.heal()
    certified.wait_whole()
    wait_healthy(member)
