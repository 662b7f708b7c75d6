"""Ways to break the takeover of a standby, while its open connections and the leader keep working.

Each fault is a context manager that takes the standby. It has an account of its own, and reaches the second
and the third node by name, with TLS."""

import contextlib
import json
import os
import secrets
import shutil

import pytest

from cluster.certificates import Authority
from cluster.lab import sh
from database.accounts import account_sql
from faults.db_faults import global_variable
from faults.disks import fill_disk
from members.member_steps import start_follower, start_leader
from members.sidecars import wait_for

OWN_NAMES = ": >>/etc/hosts && "  # a bare Debian has none
OWN_NAMES += 'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/resolv.conf" /etc/resolv.conf '
OWN_NAMES += '&& exec "$@"'
DROP_CLAIM = "DROP PROCEDURE galera_lease.write_lease"  # renewals and heartbeats still work
REHEARSAL_CODES = {"cannot-claim", "rehearsal-failed", "name-unresolved"}


def findings(member, codes=None):
    """What `list` prints on the member's host."""
    listed = json.loads(member.cli("list", "--json").stdout or "{}").get("warnings", [])
    return [finding for finding in listed if codes is None or finding["code"] in codes]


def nodes_of(standby):
    return standby.group.lab.nodes[1:]


def account(standby):
    return f"{standby.options['user']}@'%'"


def apply(standby, sql):
    standby.node.query_retry(sql.format(account=account(standby)))
    for node in standby.group.lab.nodes:
        node.causal("SELECT 1 FROM galera_lease.schema_version")


def create_account(member):
    for sql in account_sql("sidecar", member.options["user"], "%", member.group.lease):
        apply(member, sql)


@pytest.fixture
def standby(group, tls_lab):
    leader, member = group.add(1), group.add(2, user="standby_" + secrets.token_hex(4))
    leader.endpoints = [f"unix:{leader.node.socket}"]
    group.init()
    for node in nodes_of(member):
        node.issue_certificate(address=None)
    member.options |= {
        "tls": True,
        "tls_ca": shutil.copy(tls_lab.authority.certificate, member.dir / "ca").as_posix(),
        "password_file": shutil.copy(group.dir / "password", member.dir / "password").as_posix(),
    }
    member.endpoints = [f"{node.name}:3306" for node in nodes_of(member)]
    (member.dir / "hosts").write_text("".join(f"{n.address} {n.name}\n" for n in nodes_of(member)))
    (member.dir / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    member.prefix = ["unshare", "-m", "sh", "-c", OWN_NAMES, str(member.dir)]
    member.state.mkdir()
    sh("mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", str(member.state))
    create_account(member)
    start_leader(leader)
    start_follower(member)
    wait_for("a ready standby", lambda: not findings(leader, {"no-failover", "unknown"}), 10)
    yield member
    group.end()
    sh("umount", "-l", str(member.state))
    apply(member, "DROP USER IF EXISTS {account}")


@contextlib.contextmanager
def then(undo, *arguments):
    try:
        yield
    finally:
        undo(*arguments)


def statement(do, undo=None):
    """Without UNDO, init repairs it."""

    def fault(standby):
        apply(standby, do.replace("{lease}", standby.group.lease))
        return then(apply, standby, undo) if undo else then(standby.group.init)

    return fault


def altered(do, undo):
    return statement("ALTER USER {account} " + do, "ALTER USER {account} " + undo)


def on_each_node(fault_of_node):
    @contextlib.contextmanager
    def fault(standby):
        with contextlib.ExitStack() as stack:
            for node in nodes_of(standby):
                stack.enter_context(fault_of_node(node))
            yield

    return fault


def setting(name, value):
    return on_each_node(lambda node: global_variable(node, name, value))


def unreplicated(node, sql):
    node.query_retry(sql, init_command="SET SESSION wsrep_on = 0")


def without_routine(node):
    """The last statement empties the caches of open connections."""

    def rename(old, new):
        unreplicated(node, f"UPDATE mysql.proc SET name = '{new}' WHERE name = '{old}'")
        unreplicated(node, "ALTER PROCEDURE galera_lease.fail CONTAINS SQL")

    rename("touch_guard", "lost")
    return then(rename, "lost", "touch_guard")


def old_routine_table(node):
    unreplicated(node, "ALTER TABLE mysql.proc DROP COLUMN aggregate")
    column = "aggregate ENUM('NONE', 'GROUP') NOT NULL DEFAULT 'NONE' AFTER body_utf8"
    return then(unreplicated, node, f"ALTER TABLE mysql.proc ADD COLUMN {column}")


def without_tmpdir(node):
    mode = node.dir.stat().st_mode
    node.dir.chmod(0o555)
    return then(node.dir.chmod, mode)


@contextlib.contextmanager
def full_server(node):
    """Keeps a connection for the repair."""
    with contextlib.ExitStack() as stack:
        cursor = [stack.enter_context(node.connect()) for _ in range(11)][0].cursor()
        cursor.execute("SET @old = @@max_connections, GLOBAL max_connections = 10")
        stack.callback(cursor.execute, "SET GLOBAL max_connections = @old")
        yield


def certificate(**options):
    def fault(node):
        node.issue_certificate(**{"address": None} | options)
        return then(lambda: node.issue_certificate(address=None))

    return on_each_node(fault)


def replaced(name, make_text):
    def fault(standby):
        file = standby.dir / name
        old = file.read_text()
        file.write_text(make_text(standby))
        return then(file.write_text, old)

    return fault


def exposed_password(standby):
    (standby.dir / "password").chmod(0o644)
    return then(os.chmod, standby.dir / "password", 0o600)


def full_state_dir(standby):
    fill_disk(standby.state)
    return then(os.unlink, standby.state / "fill")


def firewall(rule, hook="output"):
    def fault(standby):
        chain = f"chain c {{ type filter hook {hook} priority 0; {rule}; }}"
        sh(*standby.node.inside(), "nft", f"table inet takeover {{ {chain}; }}")
        return then(sh, *standby.node.inside(), "nft", "delete table inet takeover")

    return fault


old_password = altered("IDENTIFIED BY 'changed'", "IDENTIFIED BY 'secret'")
locked_account = altered("ACCOUNT LOCK", "ACCOUNT UNLOCK")
lost_claim = statement(DROP_CLAIM)
dropped_connections = firewall("tcp dport 3306 tcp flags == syn drop")
lost_routine = on_each_node(without_routine)
lost_names = replaced("hosts", lambda _: "")
other_ca = replaced("ca", lambda m: Authority(m.dir / "other", "other").certificate.read_text())
