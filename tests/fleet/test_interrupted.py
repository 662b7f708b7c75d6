"""enable and disable are killed with -9 between any two of their steps."""

import itertools
import shutil

import pytest
from conftest import HERE, assert_blocked, assert_free, controller
from steps import wait_for

KILLED = 137


@pytest.fixture
def interrupted():
    """Runs a command once for each of its steps, and kills it at that step. Yields a description each
    time."""
    machines = []

    def interrupt_at_each_step(machine, command):
        shutil.copy(HERE / "killer.sh", machine.root / "usr/local/sbin/systemctl")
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


def test_killed_enable_can_be_undone_or_repeated(hosts, interrupted):
    """After an interrupted enable, disable undoes the changes, and a second enable completes them."""
    machine = hosts.followers()[0]
    machine.run("galera-lease disable")
    for step in interrupted(machine, "galera-lease enable"):
        print(step)
        machine.run("galera-lease disable")
        assert_blocked(machine)
    hosts.wait_complete()


@pytest.mark.full
def test_killed_disable_on_leader_is_recoverable(hosts, interrupted):
    """After an interrupted disable, a second disable completes the changes, and enable undoes them."""
    for number, step in enumerate(interrupted(hosts.leader(), "galera-lease disable")):
        print(step)
        machine = next(m for m in hosts.machines if (m.root / "usr/local/sbin/systemctl").exists())
        if number % 2:
            machine.run("galera-lease disable")
            assert_blocked(machine)
        machine.run("galera-lease enable")
        hosts.wait_complete()
        if hosts.leader() is not machine:
            machine.run(f"galera-lease switchover --to {machine.name}")
            wait_for("its controller", lambda: controller(machine) != "0", 15)
    machine.run("galera-lease enable")  # the last disable completed
    hosts.wait_complete()


@pytest.mark.full
def test_killed_disable_keeps_last_controller_running(hosts, interrupted):
    """Whether disable or enable follows, the controller runs on with the same process."""
    last, others = hosts.leader(), hosts.followers()
    wait_for("its controller", lambda: controller(last) != "0", 15)
    pid = controller(last)
    for machine in others:
        machine.run("galera-lease disable")
    for again in (True, False):
        for step in interrupted(last, "galera-lease disable"):
            print(step)
            if again:
                last.run("galera-lease disable")
                assert_free(last)
            last.run("galera-lease enable")
            assert hosts.wait_leader() is last and controller(last) == pid
        last.run("galera-lease enable")
    for machine in others:
        machine.run("galera-lease enable")
