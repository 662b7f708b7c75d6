"""check names a cause and a remedy. Each test follows that remedy, and the warning disappears."""

import pytest

from cluster.certificates import Authority
from members.check_report import CheckReport
from members.member_http import fetch
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


class MemberOnOwnHost:
    """A member whose verbs run on its own host."""

    def __init__(self, member):
        self.cli = lambda *args, **extra: member.cli(*args, inside=True, **extra)


def check(member):
    return CheckReport(MemberOnOwnHost(member))


def wait_healthy(member):
    wait_for("a clean check", lambda: check(member).code == 0, 20)


def only_warning(member):
    """Returns the only warning of check."""
    report = check(member)
    assert report.code == 1 and len(report.problems()) == 1, report.problems()
    return report.problems()[0]


def start_with_tls(group, **options):
    """Two members. Returns the first."""
    for index in (1, 2):
        group.add(index, tls=True, **{"tls_ca": str(group.lab.authority.certificate)} | options)
    group.init().start()
    group.wait_leader(10)
    return group.members[0]


def test_check_warns_of_expiring_server_certificate(tls_lab, group):
    member, server = start_with_tls(group), tls_lab.nodes[2]
    server.issue_certificate(days=15)
    wait_healthy(member)
    server.issue_certificate(days=13)
    warning = only_warning(member)
    assert (
        warning["where"] == f"{server.address}:3306" and "the server's certificate expires" in warning["text"]
    )
    assert "ssl_cert and ssl_key" in warning["fix"] and "FLUSH LOCAL SSL" in warning["fix"]
    server.issue_certificate()
    wait_healthy(member)


@pytest.mark.slice
def test_check_warns_of_expiring_ca_certificate(tls_lab, group):
    old, new = Authority(group.dir / "old", "old", days=13), tls_lab.authority
    bundle = group.dir / "ca.pem"
    bundle.write_text(old.certificate.read_text())
    for node in tls_lab.nodes:
        node.issue_certificate(authority=old)
    member = start_with_tls(group, tls_ca=str(bundle))
    wait_for("two members", lambda: len(check(member).problems()) == 1, 10)
    warning = only_warning(member)
    assert warning["where"] == str(bundle) and "/CN=galera-lease test old expires" in warning["text"]
    assert warning["fix"].startswith("add the new CA certificate to this file")
    bundle.write_text(old.certificate.read_text() + new.certificate.read_text())
    for node in tls_lab.nodes:
        node.issue_certificate()
    assert only_warning(member) == warning
    bundle.write_text(new.certificate.read_text())
    wait_healthy(member)
    assert len(group.observer.spans()) == 1


@pytest.mark.slice
@pytest.mark.parametrize("kind, option", [("client", "tls"), ("HTTP", "http_tls")])
def test_check_warns_of_expiring_own_certificate(tls_lab, group, kind, option):
    cert, key = group.dir / "own.pem", group.dir / "own.key"
    host = tls_lab.nodes[0].address
    tls_lab.authority.issue(cert, key, "own", host, days=13)
    extra = {"http_listen": "0.0.0.0:8008"} if kind == "HTTP" else {}
    member = start_with_tls(group, **{f"{option}_cert": str(cert), f"{option}_key": str(key)}, **extra)
    wait_for("two members", lambda: len(check(member).problems()) == 1, 10)
    warning = only_warning(member)
    assert warning["where"] == str(cert) and f"the {kind} certificate /CN=own expires" in warning["text"]
    assert warning["fix"].startswith(f"replace this file and {option}_key")
    issuer = Authority(group.dir / "new") if kind == "HTTP" else tls_lab.authority
    issuer.issue(cert, key, "own", host)
    wait_healthy(member)
    if kind == "HTTP":
        wait_for("the new certificate", lambda: member.log_text().count("tls=yes") == 2, 15)
        assert fetch(member, "/metrics", tls=issuer.certificate).status == 200


@pytest.mark.slice
def test_check_advises_on_unreachable_host(tls_lab, group):
    member, unreachable = start_with_tls(group), tls_lab.nodes[2]
    wait_healthy(member)
    unreachable.cut()
    try:
        wait_for("the cluster of two", lambda: member.node.cluster_size() == 2, 20)
        (warning,) = [f for f in check(member).problems() if f["where"].startswith(unreachable.address)]
        assert "host is up" in warning["fix"] and "disk" not in warning["fix"] and "DDL" not in warning["fix"]
    finally:
        unreachable.heal()
    tls_lab.wait_complete()
    wait_healthy(member)
