"""MariaDB servers beside the lab's cluster: one without Galera, or a cluster of one node."""

import pathlib
import shutil
import signal
import subprocess
import tempfile

import pymysql
import pytest

from cluster.lab import sh
from members.sidecars import wait_for

GALERA_OPTIONS = (
    "--wsrep-on=ON",
    "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
    "--wsrep-new-cluster",
    "--wsrep-cluster-address=gcomm://",
    "--binlog-format=ROW",
    "--innodb-autoinc-lock-mode=2",
    "--wsrep-node-address=127.0.0.1",
    "--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:45671;ist.recv_addr=127.0.0.1:45681",
)
PASSWORD = "Gl-0a1b2c3d4e5f"  # has every character class that password plugins require


class ExtraServer:
    """A separate MariaDB server on the first host."""

    def __init__(self, lab, directory):
        self.node = lab.nodes[0]
        self.dir = directory
        self.dir.mkdir()
        self.socket = directory / "s"
        shutil.copytree(lab.template / "alone", directory / "data")
        sh("chown", "-R", "mysql:mysql", str(directory))

    def start(self, *extra):
        self.process = subprocess.Popen(
            [
                *self.node.inside(),
                "mariadbd",
                "--no-defaults",
                "--user=mysql",
                f"--datadir={self.dir}/data",
                f"--tmpdir={self.dir}",
                f"--socket={self.socket}",
                f"--pid-file={self.dir}/pid",
                f"--log-error={self.dir}/error.log",
                "--skip-networking",
                "--innodb-buffer-pool-size=32M",
                "--innodb-log-file-size=16M",
                *extra,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        wait_for("the plain server", self.is_up, 60)

    def is_up(self):
        try:
            pymysql.connect(unix_socket=str(self.socket), user="root").close()
            return True
        except pymysql.MySQLError:
            return False

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait(30)


@pytest.fixture
def plain_server(lab, tmp_path):
    server = ExtraServer(lab, tmp_path / "plain")
    server.start()
    yield server
    if server.process.poll() is None:
        server.stop(signal.SIGKILL)


class SingleNodeCluster(ExtraServer):
    def query(self, sql, args=None, **options):
        """Runs as root, in a session with the server's defaults."""
        with (
            pymysql.connect(
                **{"unix_socket": str(self.socket), "user": "root", "autocommit": True} | options
            ) as c,
            c.cursor() as cursor,
        ):
            cursor.execute(sql, args)
            return cursor.fetchall()

    causal = query_retry = query  # there is no other node

    def ready(self):
        return self.query("SHOW STATUS LIKE 'wsrep_ready'")[0][1] == "ON"


@pytest.fixture
def start_cluster(lab):
    """Uses a separate directory, because processes left in the test's directory count as leftovers of
    the sidecars."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="gl-server-"))
    directory.chmod(0o755)
    server = SingleNodeCluster(lab, directory / "server")

    def start(*options):
        server.start(*GALERA_OPTIONS, *(o for o in options if o.startswith("--")))
        wait_for("its quorum", server.ready, 20)
        for statement in (o for o in options if not o.startswith("--")):
            server.query(statement)
        return server

    yield start
    if server.process.poll() is None:
        server.stop(9)
    shutil.rmtree(directory)


def add_member_on(group, server, password=PASSWORD):
    (group.dir / "password").write_text(password + "\n")
    member = group.add(1, ttl="10s")
    member.derived_times = True  # like a user's configuration, because Galera has its default timeouts here
    member.endpoints = [f"unix:{server.socket}"]
    member.write_config()
    return member


def run_ok(member, *args):
    done = member.cli(*args)
    assert done.returncode == 0, f"{args}: {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout


@pytest.fixture
def initialized_cluster(start_cluster, group):
    """A cluster with a lease, and a member that is not started yet."""
    server = start_cluster()
    member = add_member_on(group, server)
    run_ok(member, "init", "--socket", str(server.socket))
    return server, member
