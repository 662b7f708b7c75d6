"""`galera-lease run -- COMMAND` (R38)."""

import os
import signal
import subprocess
import time

import pytest
from members.commands import GAVE_UP, LOST, NOT_STARTED, finish, rows, sidecar_of, start, start_ticker
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.commands import wait_member, wrapper
from members.sidecars import BINARY, TICKER, wait_for
from observers.observer import spans

pytestmark = pytest.mark.ci
NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]


def lease_row(member):
    return rows(member, "SELECT state, epoch FROM galera_lease.lease WHERE name = %s")[0]


def test_command_runs_as_without_us(hosts, tmp_path):
    one, two = hosts
    script = 'read line; echo "$line $1 $OWN $GALERA_LEASE_EPOCH $(pwd) $(umask)"; echo error >&2; exit 7'
    options = {"cwd": tmp_path, "env": os.environ | {"OWN": "mine"}, "umask": 0o27, "stdin": subprocess.PIPE}
    done = finish(start(one, "sh", "-c", script, "sh", "two  words", **options), "typed\n")
    assert done == (7, f"typed two  words mine 1 {tmp_path} 0027\n", "error\n")
    assert finish(start(two, "printenv", "GALERA_LEASE_EPOCH")) == (0, "2\n", "")
    assert finish(start(one, "sh", "-c", "kill -USR1 $$"))[0] == 128 + signal.SIGUSR1
    assert finish(start(one, "no-such-program"))[0] == 127
    assert finish(start(one, tmp_path))[0] == 126
    assert lease_row(one) == ("free", 5)
    assert not rows(one, "SELECT name FROM galera_lease.member WHERE lease = %s AND role <> 'ended'")
    assert not rows(one, "SELECT what FROM galera_lease.event WHERE lease = %s")


def test_commands_take_turns_here_and_on_other_hosts(hosts, tmp_path):
    """Each leaves a process behind, which must end before the next one begins."""
    script = f"mkdir {tmp_path}/busy || exit 9; {TICKER} $0 & sleep 0.5; rmdir {tmp_path}/busy"
    processes = [start(member, "sh", "-c", script, member.ticks) for member in hosts * 2]
    assert [finish(process) for process in processes] == [(0, "", "")] * 4
    assert len(spans(hosts[0].group)) == 4


def test_signals_reach_the_command_or_end_the_wait(hosts):
    one, two = hosts
    script = "trap 'echo hup' HUP; trap 'exit 3' TERM; echo up; while :; do sleep 0.1; done"
    running = start(one, "sh", "-c", script)
    assert running.stdout.readline() == "up\n"
    for waiting in [start(member, "echo", "started") for member in hosts]:
        wait_member(two)
        waiting.terminate()
        assert finish(waiting)[:2] == (128 + signal.SIGTERM, "")
    running.send_signal(signal.SIGHUP)
    assert running.stdout.readline() == "hup\n"
    running.terminate()
    assert finish(running)[0] == 3


def test_it_works_as_process_1_and_without_root(hosts, tmp_path):
    one = hosts[0]
    one.give_files_to("nobody", one.group.dir / "password")
    one.prefix = ["unshare", "--pid", "--fork", "--mount-proc", *NOBODY]
    script = "trap 'exit 5' TERM; (sleep 0.1 &); sleep 1; id -un; ps -e -o stat= | grep -c Z; sleep 60 & wait"
    process = start(one, "sh", "-c", script)
    assert [process.stdout.readline() for _ in range(2)] == ["nobody\n", "0\n"]
    os.kill(sidecar_of(process), signal.SIGTERM)  # the child of unshare
    assert finish(process) == (5, "", "")
    assert lease_row(one) == ("free", 1)


SLOW_FAULTS = [pytest.param(f, marks=pytest.mark.slice) for f in ("killed-sidecar", "killed-guardian-too")]


@pytest.mark.parametrize("fault", ["step-down", "frozen-sidecar", *SLOW_FAULTS])
def test_lost_lease_ends_the_command_for_good(hosts, fault):
    one, two = hosts
    process, waiting = start_ticker(one), start(two, TICKER, two.ticks)
    wait_member(two)
    sidecar = sidecar_of(process)
    wait_member(one, "leader")
    if fault == "step-down":
        refused = one.cli("restart")
        assert refused.returncode == 1 and "runs a command once" in refused.stdout + refused.stderr
        one.cli("step-down")
    elif fault == "frozen-sidecar":
        os.kill(sidecar, signal.SIGSTOP)
        wait_for("the other command", two.starts, 15)
        os.kill(sidecar, signal.SIGCONT)
    else:
        os.kill(sidecar, signal.SIGSTOP)
        if fault == "killed-guardian-too":
            os.kill(int((one.run / "guardian").read_text().split()[1]) % (1 << 22), signal.SIGKILL)
        os.kill(sidecar, signal.SIGKILL)
    code, _, errors = finish(process)
    assert code == LOST and "It is not started again" in errors
    wait_for("the other command", two.starts, 15)
    waiting.terminate()
    finish(waiting)
    assert len(one.starts()) == 1


def test_earlier_signal_does_not_hide_a_lost_lease(hosts):
    one = hosts[0]
    script = "trap 'echo hup' HUP; trap 'exit 0' TERM; echo up; while :; do sleep 0.1; done"
    process = start(one, "sh", "-c", script)
    assert process.stdout.readline() == "up\n"
    process.send_signal(signal.SIGHUP)
    assert process.stdout.readline() == "hup\n"
    wait_member(one, "leader")
    one.cli("stop", "--reason", "x")
    assert finish(process)[0] == LOST


def test_wait_is_given_up_only_to_a_holder_that_lives(hosts):
    one, two = hosts
    holder = start_ticker(one)
    for member in hosts:
        assert finish(start(member, "echo", "ran", flags=["--no-wait"])) == (GAVE_UP, "", "")
        began = time.monotonic()
        assert finish(start(member, "echo", "ran", flags=["--timeout", "1s"])) == (GAVE_UP, "", "")
        assert time.monotonic() - began >= 1
    os.kill(sidecar_of(holder), signal.SIGKILL)
    assert finish(start(two, "echo", "ran", flags=["--no-wait"]))[:2] == (0, "ran\n")
    assert finish(start(two, "echo", "ran", flags=["--timeout", "36h"]))[:2] == (0, "ran\n")


def test_waiting_hosts_are_served_in_their_order(hosts, tmp_path):
    one, two = hosts
    three = one.group.add(3)
    three.hook = {}
    three.write_config()
    holder, waiting = start_ticker(one), []
    for member in three, two:
        waiting.append(start(member, "sh", "-c", f"echo {member.name} >>{tmp_path}/order; sleep 0.3"))
        wait_member(member)
    waiting.append(start(one, "sh", "-c", f"echo m1 >>{tmp_path}/order"))
    holder.terminate()
    assert [finish(process)[0] for process in waiting] == [0, 0, 0]
    assert (tmp_path / "order").read_text().split() == ["m3", "m2", "m1"]


@pytest.mark.slice
def test_wait_outlasts_a_restart_of_the_own_node(hosts):
    one, two = hosts
    two.options["own_node_first"] = True
    two.write_config()
    holder, waiting = start_ticker(one), start(two, "echo", "ran")
    wait_member(two)
    two.node.stop()
    time.sleep(8)
    two.node.start()
    two.node.wait_synced()
    holder.terminate()
    code, output, errors = finish(waiting)
    assert (code, output) == (0, "ran\n"), errors


def test_command_inside_a_command_is_refused(hosts):
    for inner in hosts:
        code, output, errors = finish(start(hosts[0], *wrapper(inner), "echo", "ran"))
        assert (code, output) == (NOT_STARTED, "") and "would wait for ever" in errors


def test_full_disk_ends_the_wait(hosts):
    one = hosts[0]
    fill = f'mount -t tmpfs -o size=4k none {one.state}; head -c 4096 /dev/zero >{one.state}/x; exec "$@"'
    one.prefix = ["unshare", "-m", "sh", "-c", fill, "sh"]
    code, output, errors = finish(start(one, "echo", "ran"))
    assert (code, output) == (NOT_STARTED, "") and f"space in {one.state}" in errors


def test_killed_front_takes_the_command_with_it(hosts):
    one = hosts[0]
    start_ticker(one).kill()
    assert finish(start(one, "echo", "next")) == (0, "next\n", "")
    assert lease_row(one) == ("free", 2)


@pytest.mark.slice
def test_next_run_resumes_no_earlier_command(hosts):
    """All that would stop the command is killed, so it outlives its run."""
    one = hosts[0]
    process = start_ticker(one)
    wait_member(one, "leader")
    pids = [process.pid, sidecar_of(process), int((one.run / "guardian").read_text().split()[1]) % (1 << 22)]
    for number in signal.SIGSTOP, signal.SIGKILL:
        for pid in reversed(pids):
            os.kill(pid, number)
    assert finish(start(one, "printenv", "GALERA_LEASE_EPOCH"))[:2] == (0, "2\n")


def test_lease_of_a_controller_is_refused(hosts, tmp_path):
    one, two = hosts
    running = start_ticker(one)
    waiting = start(two, "touch", tmp_path / "ran")
    wait_member(two)
    controller = one.group.add(3).start()
    code, _, errors = finish(waiting)
    assert code == NOT_STARTED and "belongs to a controller" in errors
    running.terminate()
    finish(running)
    wait_for("its controller", controller.starts, 15)
    assert controller.terminate() == 0
    for member, words in (two, f"a controller on {controller.name}"), (controller, "a controller,"):
        code, _, errors = finish(start(member, "touch", tmp_path / "ran"))
        assert code == NOT_STARTED and words in errors
    assert not (tmp_path / "ran").exists()


def test_mistakes(hosts):
    one = hosts[0]
    for words, said in (["--", "true"], "--lease NAME"), (["--config", one.config, "--"], "COMMAND"):
        done = subprocess.run([BINARY, "run", *words], capture_output=True, text=True)
        assert done.returncode == NOT_STARTED and said in done.stderr
    done = one.cli("run")
    assert done.returncode == 2 and "promote: is missing" in done.stderr
    assert f"galera-lease run --config {one.config} -- COMMAND" in done.stderr
    one.options["name"] = "never-made"
    one.write_config()
    code, _, errors = finish(start(one, "true"))
    assert code == NOT_STARTED and "galera-lease init" in errors
