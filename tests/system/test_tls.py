"""TLS to endpoints on other hosts: what is refused, with which message, and that the next endpoint takes
over."""

import re

import pytest

from cluster.certificates import Authority, fingerprint
from members.sidecars import BUILD, wait_for


def add_remote_member(group, **options):
    """One sidecar on the first host that knows only the two other hosts."""
    member = group.add(1, tls=True, tls_ca=str(group.lab.authority.certificate), **options)
    member.endpoints = [f"{n.address}:3306" for n in group.lab.nodes[1:]]
    member.options["controller_endpoint"] = member.endpoints[1]
    group.init()
    return member


def endpoint_errors(member, node):
    """(error, text) of all lines about that endpoint."""
    return re.findall(
        rf'event=database [^\n]*endpoint={node.address}:3306 error=(\d+) text="([^"]*)"', member.log_text()
    )


def in_use(member):
    return [e["endpoint"] for e in member.status()["endpoints"] if e["in_use"]]


def test_member_leads_with_valid_certificates(tls_lab, group):
    member = add_remote_member(group)
    for node in tls_lab.nodes[1:]:
        node.query("SET GLOBAL require_secure_transport = ON")
    try:
        member.start()
        group.wait_leader(10)
        assert in_use(member) == [f"{tls_lab.nodes[1].address}:3306"]
        assert "event=database" not in member.log_text()
        assert member.cli("status", inside=True).returncode == 0
        wait_for("the list", lambda: "Acting as leader." in member.cli("list", inside=True).stdout, 5)
        # These servers refuse connections without TLS, and the verbs report that.
        member.options |= {"tls": False}
        member.options.pop("tls_ca")
        member.write_config()
        refused = member.cli("list", "--timeout", "5s", inside=True)
        assert refused.returncode != 0 and "tls = false" in refused.stderr, refused.stderr
        # 10.11, and newer ones
        assert "Access denied" in refused.stderr or "insecure transport" in refused.stderr, refused.stderr
    finally:
        for node in tls_lab.nodes[1:]:
            node.query("SET GLOBAL require_secure_transport = OFF")


def use_expired_certificate(group, node):
    node.issue_certificate(days=-1)


def use_wrong_host(group, node):
    node.issue_certificate(address="10.9.9.9")


def use_unknown_authority(group, node):
    node.issue_certificate(authority=Authority(group.dir / "other", name="other"))


def disable_tls(group, node):
    node.stop()
    node.start(tls=False)
    node.wait_synced()


@pytest.mark.slice
@pytest.mark.parametrize(
    "damage, expected",
    [
        (use_expired_certificate, "expired"),
        (use_wrong_host, "host"),
        (use_unknown_authority, "issuer"),
        (disable_tls, "the server does not support it"),
    ],
    ids=["expired", "wrong_host", "unknown_authority", "without_tls"],
)
def test_bad_tls_endpoint_is_refused_and_skipped(tls_lab, group, damage, expected):
    bad, good = tls_lab.nodes[1:]
    member = add_remote_member(group)
    member.environment = {"MARIADB_TLS_DISABLE_PEER_VERIFICATION": "1"}  # newer connectors would obey it
    damage(group, bad)
    member.start()
    group.wait_leader(12)
    assert in_use(member) == [f"{good.address}:3306"]
    errors = endpoint_errors(member, bad)
    assert errors and all(expected.lower() in text.lower() for _, text in errors), errors
    # The verbs get the same refusal, and also use the next endpoint.
    wait_for("the list", lambda: member.cli("list", inside=True).returncode == 0, 5)
    member.endpoints = [f"{bad.address}:3306"]
    member.options.pop("controller_endpoint")
    member.write_config()
    alone = member.cli("list", "--timeout", "5s", inside=True)
    assert (
        alone.returncode != 0 and bad.address in alone.stderr and expected.lower() in alone.stderr.lower()
    ), alone.stderr


@pytest.mark.slice
def test_plain_text_fallback_is_refused(tls_lab, group):
    """The connector falls back to plain text despite its options. The cipher check is then the only
    protection."""
    bad, good = tls_lab.nodes[1:]
    member = add_remote_member(group)
    member.environment = {"LD_PRELOAD": str(BUILD / "tests/lib/libtls_fallback.so")}
    disable_tls(group, bad)
    member.start()
    group.wait_leader(12)
    assert in_use(member) == [f"{good.address}:3306"]
    errors = endpoint_errors(member, bad)
    assert errors and all("does not use TLS" in text for _, text in errors), errors


@pytest.mark.slice
def test_client_certificate_is_sent_when_required(tls_lab, group):
    node = tls_lab.nodes[1]
    cert, key = group.dir / "own.pem", group.dir / "own.key"
    tls_lab.authority.issue(cert, key, "sidecar")
    for file in cert, key:  # as Windows saves them
        file.write_bytes(file.read_text().replace("\n", "\r\n").encode("utf-8-sig"))
    member = add_remote_member(group, tls_cert=str(cert), tls_key=str(key))
    node.query("ALTER USER sidecar@'%' REQUIRE X509")
    try:
        member.start()
        group.wait_leader(10)
        member.options.pop("tls_cert")
        member.options.pop("tls_key")
        member.write_config()
        refused = member.cli("list", "--timeout", "5s", inside=True)
        assert refused.returncode != 0 and "denied" in refused.stderr, refused.stderr
    finally:
        node.query("ALTER USER sidecar@'%' REQUIRE NONE")


def test_plain_tcp_must_be_explicit(group):
    member = group.add(1)
    member.options |= {"tls": True}
    member.write_config()
    refused = member.cli("run", "--check-config")
    assert refused.returncode == 2
    assert len(refused.stderr.splitlines()) == 1 and "tls = false" in refused.stderr, refused.stderr
    member.options |= {"tls": False}
    member.write_config()
    accepted = member.cli("run", "--check-config")
    assert accepted.returncode == 0 and "warning" in accepted.stderr


@pytest.mark.slice
@pytest.mark.parametrize(
    "damage",
    [None, use_wrong_host, use_unknown_authority, disable_tls],
    ids=["same", "other_certificate", "unknown_authority", "without_tls"],
)
def test_fingerprint_admits_only_its_certificate(tls_lab, group, damage):
    """A server that is refused must not see a login: with MySQL that would have the password."""
    node, accepted = tls_lab.nodes[2], not damage
    use_wrong_host(group, node)
    certificate = node.dir / node.query("SELECT @@ssl_cert")[0][0]
    member = add_remote_member(group, tls_fingerprint=fingerprint(certificate))
    member.endpoints = member.endpoints[1:]
    member.write_config()
    if damage:
        damage(group, node)
        (group.dir / "password").write_text("wrong\n")
    denied = "SHOW GLOBAL STATUS LIKE 'Access_denied_errors'"
    before = node.causal(denied)
    done = member.cli("history", inside=True)
    assert (done.returncode != 4) == accepted and node.query(denied) == before, done.stderr
