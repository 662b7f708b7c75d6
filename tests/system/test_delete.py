"""delete (R42)."""

import hashlib

import pytest
from database.accounts import add_account
from members import synced
from members.member_steps import start_leader
from members.sidecars import BINARY
from members.terminal import run_on_terminal

pytestmark = pytest.mark.ci
LEASE_TABLES = (
    "SELECT table_name FROM information_schema.columns JOIN information_schema.tables "
    "USING (table_schema, table_name) WHERE table_schema = 'galera_lease' AND column_name = 'lease' "
    "AND table_type = 'BASE TABLE'"
)


def delete(member, *flags):
    return member.cli("delete", "--socket", str(member.node.socket), *flags)


def tables_with_rows(node, lease):
    names = [name for (name,) in node.query(LEASE_TABLES)]
    return {n for n in names if node.causal(f"SELECT 1 FROM galera_lease.{n} WHERE lease = %s", lease)}


def test_later_lease_of_that_name_repeats_no_epoch(group):
    member = synced.add_member(group, 1)
    node = member.node
    synced.write(member, "etc/file", "text")
    synced.mark_as_seed(member)
    group.init()
    start_leader(member)
    assert member.cli("restart").returncode == 0
    assert "m1 holds the lease" in delete(member, "--yes").stderr
    member.terminate()
    refused = delete(member, "--yes")
    assert refused.returncode == 1 and "for each of: m1" in refused.stderr
    assert member.cli("forget", "m1").returncode == 0
    before = tables_with_rows(node, group.lease)
    assert {"event", "request", "file_chunk", "file_head"} <= before

    assert delete(member).returncode == 2
    asking = BINARY, "delete", "--config", member.config, "--socket", node.socket
    assert run_on_terminal(*asking, typed="n\n")[0] == 1
    add_account(node, "operator", "operator")
    password = str(group.dir / "password")
    assert delete(member, "--yes", "--user", "operator", "--password-file", password).returncode == 1
    assert tables_with_rows(node, group.lease) == before

    files = sorted(member.dir.rglob("*"))
    code, output = run_on_terminal(*asking, typed="y\n")
    assert code == 0 and "above epoch 2" in " ".join(output.split()), output
    assert sorted(member.dir.rglob("*")) == files
    assert node.causal("SELECT * FROM galera_lease.leader WHERE lease = %s", group.lease) == ()
    assert tables_with_rows(node, group.lease) == {"event"}
    assert node.query("SELECT what FROM galera_lease.event WHERE lease = %s", group.lease) == (("deleted",),)
    pulse = "pulse_" + hashlib.md5(group.lease.encode()).hexdigest()
    assert node.query(f"SHOW TABLES FROM galera_lease LIKE '{pulse}'") == ()
    assert delete(member, "--yes").returncode == 3

    group.members.clear()  # its log has events that are deleted
    new = group.add(2)
    group.init()
    start_leader(new)
    assert new.status()["epoch"] == 3


@pytest.mark.slice
def test_lease_is_deleted_without_its_file(leases):
    gone, kept = leases.add("a", hosts=(1,)), leases.add("b", hosts=(1,))
    host = leases.hosts[1]
    login = "--socket", host.node.socket, "--yes"
    assert "give --lease" in host.cli("delete", *login, code=2).stderr
    assert host.json("delete", "--lease", gone.lease, *login) == {
        "lease": gone.lease,
        "done": True,
        "epoch": 0,
    }
    left = host.node.causal("SELECT lease FROM galera_lease.leader WHERE lease LIKE %s", f"%{leases.suffix}")
    assert left == ((kept.lease,),)
