"""One server and one member, for tests of what init does to the schema."""

import os
import re
import subprocess

import pytest

from cluster.extra_servers import add_member_on
from database.accounts import access_sql
from database.claims import claim
from database.installed_schema import drop_schema
from database.sql_session import Session
from members import released

FREE = "UPDATE galera_lease.lease SET nonce = '', state = 'free', mark = NULL"
NO_SUCH_PROCEDURE = 1305


def update_sql(lease, epoch, holder, nonce=None):
    """A claim as a release makes it on a table with triggers."""
    return (
        f"UPDATE galera_lease.lease SET epoch = {epoch}, counter = counter + 1, "
        f"nonce = x'{(nonce or os.urandom(16)).hex()}', holder = '{holder}', state = 'held', "
        f"acquired_at = UTC_TIMESTAMP(3), renewed_at = UTC_TIMESTAMP(3) WHERE name = '{lease}'"
    )


class Site:
    def __init__(self, member, node):
        self.member, self.node, self.name, self.root = member, node, member.group.lease, Session(node)
        self.is_mysql = member.group.lab.standalone
        self.root("SET wsrep_retry_autocommit = 0")

    def init(self, *flags, code=0):
        done = self.member.cli("init", "--socket", str(self.node.socket), *flags, timeout=120)
        assert done.returncode == code, done
        if code == 0 and not flags:
            self.let_root_serve()
        return done.stdout + done.stderr

    def let_root_serve(self):
        """An older schema has no such table, and needs no row."""
        self.root(access_sql("root", self.name))

    def run_printed_sql(self, code=0):
        """Returns what the client has printed on stderr."""
        flags = "--print-sql", "--dialect", "mysql" if self.is_mysql else "mariadb"
        sql = self.member.cli("init", *flags).stdout.replace("<password>", "'unused'")
        program = self.member.group.lab.client if self.is_mysql else "mariadb"
        return self.client(program, sql, code=code).stderr

    def released_init(self, *flags):
        command = released.program(), "init", "--config", self.member.config, "--socket", self.node.socket
        subprocess.run([*command, *flags], check=True, stdout=subprocess.DEVNULL)

    def install_triggers(self):
        drop_schema(self.node)
        self.released_init("--lease-table", "triggers")

    def client(self, program, sql, *flags, code=0):
        command = program, "--no-defaults", f"--socket={self.node.socket}", "--user=root", *flags
        done = subprocess.run(command, input=sql, capture_output=True, text=True)
        assert done.returncode == code, done.stderr[-2000:]
        return done

    def dump(self, *flags):
        return self.client("mariadb-dump", "", "--single-transaction", "--hex-blob", *flags).stdout

    def epochs(self):
        """Of the lease row, and of the table epoch."""
        sql = "SELECT epoch FROM galera_lease.{} WHERE name = '{}'"
        return [self.root(sql.format(table, self.name)) for table in ("lease", "epoch")]

    def can_claim(self, by_update=False):
        """Claims and releases. Like 0.7.0, it sends an UPDATE if the procedure is missing, or says so. A
        claim that succeeds must have its fence."""
        before = self.epochs()
        if isinstance(before[0], int) or not before[0]:
            return False
        self.let_root_serve()
        epoch = 1 + max(rows[-1][0] for rows in before if rows and not isinstance(rows, int))
        result = NO_SUCH_PROCEDURE if by_update else claim(self.root, self.name, epoch, "m1")
        if result == NO_SUCH_PROCEDURE:
            result = self.root(update_sql(self.name, epoch, "m1"))
        assert self.epochs() == ([((epoch,),)] * 2 if result == () else before), result
        self.root(FREE)
        return result == ()

    def add_member(self, lease, name, version, role="follower"):
        self.node.query(
            "REPLACE INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, "
            f"sidecar, role) VALUES ('{lease}', '{name}', 'a', 1, 0, '2020-01-01', '{version}', '{role}')"
        )

    def tables(self):
        names = "lease", "epoch", "request", "schema_lock"
        return [
            re.sub(r" AUTO_INCREMENT=\d+", "", self.root(f"SHOW CREATE TABLE galera_lease.{name}")[0][1])
            for name in names
        ]


@pytest.fixture
def site(request, group, lab):
    """A cluster of one node, or the MySQL server. It has no schema."""
    server = lab.nodes[0] if lab.standalone else request.getfixturevalue("start_cluster")("--debug-no-sync")
    drop_schema(server)
    member = group.add(1) if lab.standalone else add_member_on(group, server)
    member.write_config()
    return Site(member, server)
