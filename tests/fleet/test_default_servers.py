"""The README's commands on Debian 13, whose servers make their own certificates. Then a DBA's chores."""

import re
import time

import pytest
from cmon_hosts import controller_pid
from cmon_site import run_lines
from script_lease import README
from steps import wait_for

pytestmark = [pytest.mark.slice, pytest.mark.trixie]

ENABLE, JOIN = re.findall(r"(?m)^    (.*?) +# on (?:node1|the others)$", README)
TTL_S = 10
SERVER = "/etc/mysql/mariadb.conf.d/60-galera.cnf"
TABLE = "CREATE DATABASE chores; CREATE TABLE chores.t (id INT PRIMARY KEY) SELECT seq id FROM chores.{}"
# Each row is expensive until the time is over, on every node.
ALTER = (
    "ALTER TABLE chores.t ADD digits INT DEFAULT (LENGTH(SHA2(REPEAT(id % 10, "
    "IF(UNIX_TIMESTAMP(SYSDATE()) < {}, 4000000, 1)), 512))), ALGORITHM = COPY"
)


def restart_servers(hosts, command):
    for machine in hosts.machines:
        machine.run(f"{command} && systemctl restart mariadb", timeout=300)
        hosts.wait_database()


@pytest.fixture
def new_hosts(hosts):
    hosts.purge()
    restart_servers(hosts, f"sed -i 's/^ssl_/#&/' {SERVER}")
    yield hosts
    hosts.purge()
    hosts.on_all(lambda machine: machine.run("ip address flush to 10.78.0.100/32; rm -rf /var/lib/cmon"))
    hosts.machines[0].run("mariadb -e 'DROP DATABASE IF EXISTS chores'")
    restart_servers(hosts, f"sed -i 's/^#ssl_/ssl_/' {SERVER}")
    hosts.reinstall()


def run(machine, line):
    return run_lines(machine, line.replace("app", "cmon"), node1=machine.fleet.machines[0].address)


def alter_for(machine, seconds):
    machine.run(f'mariadb -e "{TABLE.format("seq_1_to_50000")}"')
    end = int(time.time()) + seconds + 2
    machine.run(f'mariadb -e "{ALTER.format(end)}"')
    assert time.time() >= end


def test_controller_keeps_running_through_chores(new_hosts):
    hosts = new_hosts
    first, *others = hosts.machines
    hosts.on_all(lambda machine: machine.run("cd && apt install -y ./build-deb/galera-lease_*.deb"))
    first.run("mkdir /var/lib/cmon && echo 1 >/var/lib/cmon/file && systemctl start cmon")
    pid = controller_pid(first)
    run(first, ENABLE)
    for machine in others:
        run(machine, JOIN)
    hosts.wait_settled()
    assert "tls_by_password = true" in first.run("cat /etc/galera-lease/cmon.conf").stdout

    def assert_undisturbed():
        for machine in hosts.machines:
            wait_for("a clean check", lambda: machine.run("galera-lease check", False).returncode == 0, 60)
        assert controller_pid(first) == pid and hosts.leader() is first

    assert_undisturbed()
    first.run("systemctl restart mariadb", timeout=300)
    hosts.wait_database()
    assert_undisturbed()
    time.sleep(2 * TTL_S)  # database.md: the leader cannot pulse within a ttl after a node has joined
    alter_for(others[0], 30)
    assert_undisturbed()
    for machine in hosts.machines:
        machine.run("mariadb-check --optimize --all-databases")
    assert_undisturbed()
    first.run("echo 2 >/var/lib/cmon/file && galera-lease files push && galera-lease switchover --to h2")
    assert others[0].run("cat /var/lib/cmon/file").stdout == "2\n"
