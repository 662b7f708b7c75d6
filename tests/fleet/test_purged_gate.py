"""Configuration management deletes the drop-ins that it does not know."""

import pytest
import shapes
from cmon_hosts import DROP_IN, SPARE, assert_blocked, controller_pid
from steps import wait_for

PURGE = f"rm -r $(dirname {DROP_IN}); systemctl daemon-reload"


@pytest.mark.parametrize(
    "boots", [False, pytest.param(True, marks=pytest.mark.slice)], ids=["reload", "boot"]
)
def test_gate_outlives_a_purge(hosts, boots):
    machine = hosts.followers()[0]
    machine.run(f"systemctl enable cmon; {PURGE}")
    if boots:
        machine.reboot()
        machine.wait_up()
        hosts.wait_database()
        hosts.wait_settled()
    machine.run("systemctl start cmon")
    assert controller_pid(machine) == "0"
    assert "only galera-lease starts" in machine.run("galera-lease check", check=False).stdout
    machine.run("galera-lease disable")
    assert_blocked(machine)
    machine.run(PURGE)
    assert "galera-lease" not in machine.run("systemctl cat cmon").stdout, "the block is not lifted"
    machine.run("galera-lease enable")
    hosts.wait_settled()


@pytest.mark.slice
def test_host_with_read_only_usr_is_warned(hosts):
    machine = hosts.followers()[0]
    machine.run(f"rm {SPARE}; systemctl daemon-reload")
    said = machine.run("unshare -m sh -c 'mount -o bind,ro /usr /usr && galera-lease enable'").stderr
    assert f"{SPARE} cannot be written" in said
    assert "its drop-in has no spare" in machine.run("galera-lease check", check=False).stdout
    assert f"write {SPARE}" in machine.run("galera-lease enable").stdout


@pytest.mark.slice
def test_unit_that_ran_before_its_sidecar_is_a_rogue(install):
    lease = install(shapes.daemon("early", "KillMode=mixed"))
    lease.adopt()
    leader, follower = lease.wait_settled()
    lease.run(leader, "stop --reason test")
    follower.run(f"systemctl restart {lease.sidecar}; systemctl stop {lease.sidecar}")
    assert "rogue" not in lease.run(leader, "history").stdout
    follower.run("rm -r /etc/systemd/system/early.service.d /usr/lib/systemd/system/early.service.d")
    follower.run(f"systemctl daemon-reload; systemctl start early; systemctl start {lease.sidecar}")
    wait_for("the alarm", lambda: "rogue" in lease.run(leader, "history").stdout, 10)
    wait_for("its stop", lambda: lease.main_pid(follower) == 0, 10)
