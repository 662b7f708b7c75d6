"""The commands of docs/guides/tutorial.md. The fleet brings the cluster and the built package."""

import re

import drills
import pytest
from cmon_site import code_blocks, run_lines
from machines import ADDRESS
from observers.failover import drill
from product import ROOT
from steps import wait_for, write

PAGE = (ROOT / "docs/guides/tutorial.md").read_text().split("\n## 2. Create the controller\n")[1]
(UNIT,) = re.findall(r"(?ms)^```ini\n(.*?)^```", PAGE)
START, _, INSTALL, ENABLE, JOIN, LOOK, WRITE, LOOK_AGAIN, MOVE_BACK, DISABLE, REMOVE, DROP = code_blocks(PAGE)
CONFIG = "etc/galera-lease/hello.conf"
LEFT_IN_DATABASE = "SHOW DATABASES LIKE 'galera%'; SELECT user FROM mysql.user WHERE user LIKE 'galera%'"


def run(machine, block):
    return run_lines(machine, block.replace("node1", "h1"))


def wait_follower(machine):
    follows = re.compile(rf"(?m)^f .* {machine.name} .*Accepting heartbeats")
    wait_for(
        f"{machine.name} as follower",
        lambda: follows.search(machine.run("galera-lease list", check=False).stdout),
        60,
    )


@pytest.fixture
def empty_hosts(hosts):
    hosts.purge()
    yield hosts
    hosts.on_all(lambda machine: machine.run(REMOVE.replace("10.0.0.", ADDRESS), check=False))
    hosts.reinstall()


@pytest.mark.slice
@drill()
def test_file_and_address_follow_the_leader(empty_hosts, endpoints):
    hosts = empty_hosts
    first, second, third = hosts.machines
    for machine in hosts.machines:
        write(machine, "etc/systemd/system/hello.service", UNIT)
    run(first, START)
    hosts.on_all(lambda machine: run(machine, INSTALL))
    assert "hello.service keeps running" in run(first, ENABLE)
    if endpoints == "local":
        write(first, CONFIG, drills.ENDPOINTS.sub(drills.LOCAL_ENDPOINT, (first.root / CONFIG).read_text()))
        first.run("galera-lease enable")
    for machine in second, third:
        run(machine, JOIN)
        wait_follower(machine)
    assert run(third, LOOK).endswith("\nstarted on h1\n")

    run(first, WRITE)
    first.power_off()
    try:
        seen = run(third, LOOK_AGAIN)
    finally:
        first.boot()
        first.wait_up()
        hosts.wait_database()
    text = "started on h1\na note from h1\nstarted on h2\n"
    assert seen.startswith(text) and re.search(r"(?m)^l .* h2 ", seen)

    wait_follower(first)
    assert run(first, MOVE_BACK).endswith(text + "started on h1\n")

    for machine in third, second, first:
        run(machine, DISABLE)
    first.run("systemctl is-active hello")
    for machine in hosts.machines:
        run(machine, REMOVE)
        assert machine.run("hostname -I").stdout.split() == [machine.address, machine.address_v6]
    run(first, DROP)
    assert first.run(f'mariadb -Ne "{LEFT_IN_DATABASE}"').stdout == ""
