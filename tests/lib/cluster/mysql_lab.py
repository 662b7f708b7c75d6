"""The lab with one MySQL 8.4 in place of the cluster. GALERA_LEASE_MYSQLD names its program.

Each of the three hosts has that server as its node, through one unix socket."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pymysql

from cluster.certificates import Authority
from cluster.lab import BUILD, Lab, Node, sh

MYSQLD = pathlib.Path(os.environ.get("GALERA_LEASE_MYSQLD", "mysqld"))

# The tests write their own statements for MariaDB. The product's statements never pass through here.
SPELLINGS = [
    (r"^SET (SESSION )?wsrep_sync_wait = \d+$", "DO 0"),
    (r"^SET STATEMENT wsrep_sync_wait = \d+ FOR ", ""),
    (r"^(SET DEFAULT ROLE \w+) FOR", r"\1 TO"),
    (
        r"^CREATE OR REPLACE (USER|TABLE|PROCEDURE|TRIGGER|ROLE) ([^\s(]+)",
        "DROP \\1 IF EXISTS \\2\0CREATE \\1 \\2",
    ),
    (r", check_constraint_checks = 0$", ""),
    (
        r"galera_lease\.seq_1_to_(\d+)",
        r"(WITH RECURSIVE s (seq) AS (SELECT 1 UNION SELECT seq + 1 FROM s LIMIT \1) TABLE s) s",
    ),
    (r"information_schema\.global_status", "performance_schema.global_status"),
    (r"JSON_VALUE\(Priv, '\$\.(\w+)'\)", r"\1"),
    (r"mysql\.global_priv", "mysql.user"),
]


def respell_test_statements():
    send = pymysql.connections.Connection.query

    def query(connection, sql, **options):
        for mariadb, mysql in SPELLINGS:
            sql = re.sub(mariadb, mysql, sql)
        return [send(connection, statement, **options) for statement in sql.split("\0")][-1]

    pymysql.connections.Connection.query = query


class MySQLNode(Node):
    def __init__(self, lab, index):
        super().__init__(lab, index)
        self.dir = lab.dir / "n1"
        self.socket = self.dir / "mysqld.sock"

    def command(self, data):
        return [
            str(MYSQLD),
            "--no-defaults",
            "--user=root",
            f"--datadir={data}",
            f"--tmpdir={self.dir}",
            f"--log-error={self.dir}/error.log",
            "--innodb-redo-log-capacity=32M",
            "--innodb-buffer-pool-size=64M",
        ]

    def start(self, *options):
        first = self.lab.nodes[0]
        first.process = subprocess.Popen(
            [
                *first.inside(),
                *self.command(self.dir / "data"),
                f"--socket={self.socket}",
                f"--pid-file={self.dir}/pid",
                "--mysqlx=OFF",
                "--skip-name-resolve",
                *options,
            ],
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        )
        self.wait_synced()

    def kill(self):
        if self.lab.nodes[0].process:
            Node.kill(self.lab.nodes[0])

    def stop(self):
        if self.lab.nodes[0].process:
            Node.stop(self.lab.nodes[0])

    def causal(self, sql, args=None):
        return self.query_retry(sql, args)

    def age_s(self):
        return int(self.query("SHOW GLOBAL STATUS LIKE 'Uptime'")[0][1])

    def synced(self):
        try:
            return bool(self.query("SELECT 1"))
        except pymysql.MySQLError:
            return False


class MySQLLab(Lab):
    standalone = True
    dialect = "mysql"
    client = str(MYSQLD.with_name("mysql"))
    dump = str(MYSQLD.with_name("mysqldump"))

    def __init__(self):
        super().__init__()
        self.nodes = [MySQLNode(self, i) for i in (1, 2, 3)]

    def up(self):
        respell_test_statements()
        self._make_network()
        self.authority = Authority(self.dir / "tls")
        server = self.nodes[0]
        server.dir.mkdir()
        template = BUILD / (
            "lab-mysql-" + re.search(r"Ver (\S+)", sh(MYSQLD, "--no-defaults", "--version"))[1]
        )
        if not template.exists():
            staging = template.with_name(f"{template.name}.{self.tag}")
            sh(*server.command(staging), "--initialize-insecure")
            with contextlib.suppress(OSError):  # another run was quicker
                staging.rename(template)
            shutil.rmtree(staging, ignore_errors=True)
        shutil.copytree(template, server.dir / "data")
        server.start()
        return self

    def replace_if_hung(self):
        return ""

    def repair(self):
        for node in self.nodes:
            node.heal()
        if not self.nodes[0].process:
            self.nodes[0].start()
        self.nodes[0].signal(signal.SIGCONT)
        self.wait_min_uptime()

    def start_cluster(self):
        self.nodes[0].start()

    def is_complete(self):
        return self.nodes[0].synced()

    @contextlib.contextmanager
    def restarted_with(self, *options):
        self.nodes[0].kill()
        self.nodes[0].start(*options)
        try:
            yield
        finally:
            self.nodes[0].kill()
            self.nodes[0].start()
