"""Debian's Tomcat, started from a login, goes under the lease with the commands of the guide."""

import re
import shlex

import drills
import pytest
from cmon_site import code_blocks
from leases import Lease
from product import ROOT
from shapes import Shape
from steps import apt, wait_for, write

pytestmark = pytest.mark.slice

DOWNLOADS = {"tomcat10-user"}
BLOCKS = code_blocks((ROOT / "docs/hooks.md").read_text())
[PROFILE] = [block for block in BLOCKS if "export CATALINA_BASE" in block]
[ENABLE] = [block.strip() for block in BLOCKS if "catalina.sh start" in block]
FETCH = (
    r"""bash -c 'exec 3<>/dev/tcp/127.0.0.1/8282; printf "GET / HTTP/1.0\r\n\r\n" >&3; timeout 5 cat <&3'"""
)


def as_user(machine, command):
    machine.run(f"su - shop -c {shlex.quote(command)}")


def processes(machine):
    return machine.run("pgrep -u shop -f 'Bootstrap start$'", check=False).stdout.split()


def wait_serving(lease, machine):
    """Looks at the new host first: a process on the old one after that is an overlap."""

    def serves():
        assert not (processes(machine) and processes(lease.other(machine)))
        return "welcome" in machine.run(FETCH, check=False).stdout

    wait_for(f"Tomcat on {machine.name}", serves, 120, 0.3)
    assert len(processes(machine)) == 1


@pytest.fixture
def shop(hosts):
    lease = Lease(hosts.fleet, Shape("shop", [], {}, parts=()))
    for machine in lease.machines:
        apt(machine, "install --no-download --no-install-recommends tomcat10-user")
        machine.run("useradd -rm -d /srv/shop shop")
        as_user(machine, "tomcat10-instance-create -p 8282 tomcat </dev/null")
        as_user(machine, f"echo {shlex.quote(PROFILE)} >>.profile")
        write(machine, "srv/shop/tomcat/webapps/ROOT/index.html", "welcome\n")
    yield lease
    lease.print_journals()
    lease.remove()
    for machine in lease.machines:
        machine.run("pkill -KILL -u shop; userdel -rf shop")
        apt(machine, "purge --autoremove tomcat10-user")


def test_tomcat_runs_by_the_guide(hosts, shop):
    first, second = shop.machines
    as_user(first, re.search(r"\S+ start", ENABLE)[0])
    wait_serving(shop, first)
    old = processes(first)
    warned = first.run(f"{ENABLE.replace('. ~/.profile; ', '')} --dry-run").stderr
    assert "CATALINA_BASE" in warned and "begin both with: . ~/.profile;" in warned

    done = first.run(ENABLE)
    print(done.stdout, done.stderr)
    assert "by force" not in done.stdout and "outlived" not in done.stderr
    wait_serving(shop, first)
    assert processes(first) != old
    shop.join(stop_timeout=60)
    shop.wait_clean()
    shop.move_to(second)
    wait_serving(shop, second)
    assert "Destroying ProtocolHandler" in first.run("tail -n3 /srv/shop/tomcat/logs/catalina.out").stdout

    shop.run(second, "drill --force-stop --yes")
    wait_serving(shop, second)
    with drills.failing_over(hosts, second, [shop.name], lambda: second.set_link(False)):
        wait_serving(shop, first)
    assert "rogue" not in shop.run(first, "history").stdout
