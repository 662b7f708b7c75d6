"""enable and disable are killed with -9 between any two of their steps."""

import itertools
import pathlib
import shutil

import pytest
from cmon_hosts import assert_blocked, assert_ungated, controller_pid
from steps import wait_for

HERE = pathlib.Path(__file__).parent
KILLED = 137


@pytest.fixture
def interrupt_each_step():
    """Runs a command once for each of its steps, and kills it at that step. Yields a description each
    time."""
    machines = []

    def interrupt_at_each_step(machine, command):
        shutil.copy(HERE / "interrupting_systemctl.sh", machine.root / "usr/local/sbin/systemctl")
        machines.append(machine)
        for step in itertools.count():
            call, when = step // 2 + 1, ("before", "after")[step % 2]
            code = machine.run(
                f"echo {call} {when} >/run/kill-at; {command}; code=$?; rm /run/kill-at; exit $code",
                check=False,
            ).returncode
            if code != KILLED:
                assert code == 0 and call > 1, (call, when, code)
                return
            yield f"{command}: killed {when} call {call} of systemctl"

    yield interrupt_at_each_step
    for machine in machines:
        (machine.root / "usr/local/sbin/systemctl").unlink(missing_ok=True)


@pytest.mark.slice
def test_killed_enable_can_be_undone_or_repeated(hosts, interrupt_each_step):
    """After an interrupted enable, disable undoes the changes, and a second enable completes them."""
    machine = hosts.followers()[0]
    machine.run("galera-lease disable")
    for step in interrupt_each_step(machine, "galera-lease enable"):
        print(step)
        machine.run("galera-lease disable")
        assert_blocked(machine)
    hosts.wait_settled()


@pytest.mark.slice
def test_killed_disable_on_leader_is_recoverable(hosts, interrupt_each_step):
    """After an interrupted disable, a second disable completes the changes, and enable undoes them."""
    for number, step in enumerate(interrupt_each_step(hosts.leader(), "galera-lease disable")):
        print(step)
        machine = next(m for m in hosts.machines if (m.root / "usr/local/sbin/systemctl").exists())
        if number % 2:
            machine.run("galera-lease disable")
            assert_blocked(machine)
        machine.run("galera-lease enable")
        hosts.wait_settled()
        if hosts.leader() is not machine:
            machine.run(f"galera-lease switchover --to {machine.name}")
            wait_for("its controller", lambda: controller_pid(machine) != "0", 15)
    machine.run("galera-lease enable")  # the last disable completed
    hosts.wait_settled()


@pytest.mark.slice
def test_killed_disable_keeps_last_controller_running(hosts, interrupt_each_step):
    """Whether disable or enable follows, the controller runs on with the same process."""
    last, others = hosts.leader(), hosts.followers()
    wait_for("its controller", lambda: controller_pid(last) != "0", 15)
    pid = controller_pid(last)
    for machine in others:
        machine.run("galera-lease disable")
    for disable_again in (True, False):
        for step in interrupt_each_step(last, "galera-lease disable"):
            print(step)
            if disable_again:
                last.run("galera-lease disable")
                assert_ungated(last)
            last.run("galera-lease enable")
            assert hosts.wait_leader() is last and controller_pid(last) == pid
        last.run("galera-lease enable")
    for machine in others:
        machine.run("galera-lease enable")
