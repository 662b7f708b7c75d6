"""A server without Galera: refused, unless the configuration says that it is the only one. And a server that
is too old."""
import shutil
import signal
import subprocess

import pymysql
import pytest
from lab import sh
from sidecars import wait_for

NOT_GALERA = ("this server is not a member of a Galera cluster (or wsrep_on is off); a single server needs "
              "standalone = true")


class ExtraServer:
    """A real MariaDB of its own on the first host."""

    def __init__(self, lab, directory):
        self.node = lab.nodes[0]
        self.dir = directory
        self.dir.mkdir()
        self.socket = directory / "s"
        shutil.copytree(lab.template / "alone", directory / "data")
        sh("chown", "-R", "mysql:mysql", str(directory))

    def start(self, *extra):
        self.process = subprocess.Popen([
            *self.node.inside(), "mariadbd", "--no-defaults", "--user=mysql", f"--datadir={self.dir}/data",
            f"--tmpdir={self.dir}", f"--socket={self.socket}", f"--pid-file={self.dir}/pid",
            f"--log-error={self.dir}/error.log", "--skip-networking", "--innodb-buffer-pool-size=32M",
            "--innodb-log-file-size=16M", *extra], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL, start_new_session=True)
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


def add_member_on(group, server, **options):
    member = group.add(1, **options)
    member.endpoints = [f"unix:{server.socket}"]
    member.write_config()
    return member


def test_single_server_is_refused_by_default(group, plain_server):
    member = add_member_on(group, plain_server)
    refused = member.cli("init")
    assert refused.returncode == 1
    assert refused.stderr == (
        f"galera-lease: unix:{plain_server.socket} is not a member of a Galera cluster (or wsrep_on is off): "
        "nothing was changed; a single server needs standalone = true\n")
    # Set standalone, create the schema, then unset it.
    member.options["standalone"] = True
    member.write_config()
    done = member.cli("init")
    assert done.returncode == 0, done.stderr
    del member.options["standalone"]
    member.start()
    refused = member.cli("list")
    assert refused.returncode == 4
    assert refused.stderr == f"galera-lease: cannot use the database: unix:{plain_server.socket}: {NOT_GALERA}\n"
    wait_for("the refusal", lambda: f'error=65003 text="{NOT_GALERA}"' in member.log_text(), 10)
    wait_for("a role", member.role, 5)
    assert member.role() in ("boot", "follower") and not member.starts()
    assert member.terminate(5) == 0


@pytest.mark.deep
def test_member_leads_on_standalone_server(group, plain_server):
    member = add_member_on(group, plain_server, standalone=True)
    checked = member.cli("run", "--check-config")
    assert checked.returncode == 0
    assert checked.stderr == (
        f"{member.config}: warning: standalone = true: one server without a quorum decides; when it is down, "
        "nobody leads\n")
    assert member.cli("init").returncode == 0
    member.start()
    group.wait_leader(15)
    assert member.log_text().count("event=standalone ") == 1
    assert "event=server " not in member.log_text()
    # the member row is written after the lease
    wait_for("its word in the database", lambda: member.cli("list").returncode == 0, 5)
    # The server dies and returns as an old version. The member leads again, with a warning.
    plain_server.stop(signal.SIGKILL)
    wait_for("the stop", lambda: member.role() not in ("leader", "promoting"), 15)
    plain_server.start("--version=10.11.8-MariaDB-0ubuntu0.24.04.1")
    wait_for("a new reign", lambda: len(group.observer.spans()) == 2 and member.role() == "leader", 40)
    lines = [line for line in member.log_text().splitlines() if "event=server " in line]
    assert len(lines) == 1 and 'version="10.11.8-MariaDB-0ubuntu0.24.04.1"' in lines[
        0] and "older than 10.11.11" in lines[0]
    assert "warning: unix:" in member.cli("init").stderr


def test_standalone_refuses_several_endpoints(group, plain_server):
    member = add_member_on(group, plain_server, standalone=True)
    member.endpoints.append("127.0.0.1:3306")
    member.write_config()
    refused = member.cli("run", "--check-config")
    line = member.config.read_text().splitlines().index("standalone = true;") + 1
    assert refused.returncode == 2
    assert (refused.stderr == (
        f"{member.config}:{line}: standalone: true is for a single endpoint, but there are 2: servers that "
        "are not in one "
        "cluster would each have a leader\n"))
