"""Fixtures that put a fault between a sidecar and the database, and remove it after the test."""

import pathlib
import subprocess
import sys

import pytest

PROXY = pathlib.Path(__file__).with_name("faulty_proxy.py")


@pytest.fixture
def proxied_member(group):
    """The first member. It reaches its own node through a faulty proxy, and the other nodes directly."""
    member = group.add(1)
    mode = group.dir / "mode"
    mode.write_text("pass")
    proxy = subprocess.Popen(
        [*member.node.inside(), sys.executable, str(PROXY), "3399", str(member.node.socket), str(mode)],
        stdout=subprocess.PIPE,
        text=True,
    )
    assert proxy.stdout.readline() == "ready\n"
    member.endpoints = ["127.0.0.1:3399"] + [f"{n.address}:3306" for n in group.lab.nodes[1:]]
    member.options["controller_endpoint"] = member.endpoints[1]
    member.set_mode = mode.write_text
    group.init()
    yield member
    group.end()  # stop the sidecars while the proxy is still in its last mode
    proxy.kill()
    proxy.wait()


def set_password(lab, password):
    for host in ("%", "localhost"):
        lab.nodes[0].query("ALTER USER IF EXISTS sidecar@%s IDENTIFIED BY %s", (host, password))


@pytest.fixture
def change_password(lab):
    yield lambda password: set_password(lab, password)
    set_password(lab, "secret")


@pytest.fixture
def set_schema_version(lab):
    """Sets the schema's version on every node. Restores it afterwards."""

    def set_version(version):
        lab.nodes[0].query("UPDATE galera_lease.schema_version SET version = %s", (version,))
        for node in lab.nodes:
            assert node.causal("SELECT MAX(version) FROM galera_lease.schema_version") == ((version,),)

    yield set_version
    set_version(1)


@pytest.fixture
def slow_claims(group):
    """Yields a function that delays every claim of the group's lease in the database. The delay is half of
    a write's time-out at a ttl of 6 s."""
    node = group.lab.nodes[0]
    yield lambda: node.query(
        "CREATE TRIGGER galera_lease.slow_claims BEFORE UPDATE ON galera_lease.lease "
        f"FOR EACH ROW IF NEW.name = '{group.lease}' AND OLD.state = 'free' "
        "AND NEW.state = 'held' THEN DO SLEEP(0.7); END IF"
    )
    group.end()
    node.query("DROP TRIGGER IF EXISTS galera_lease.slow_claims")
