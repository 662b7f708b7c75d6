"""A stop that systemd was asked for is no crash. Each lease here hands over at its first crash."""

import pytest
import shapes
from leases import now
from shapes import WORK, Shape
from steps import wait_for, write


def service(name, settings="", start=None, files=None):
    """It is not enabled, so systemd unloads it as soon as it has stopped."""
    start = start or f"{WORK} {name}.main"
    unit = f"{name}.service"
    return Shape(name, [unit], {unit: f"[Service]\nExecStart={start}\n{settings}\n", **(files or {})})


def script(name, text, settings=""):
    """A daemon that is this shell script, with the work as its child."""
    program = f"/usr/local/sbin/{name}-daemon"
    return service(name, settings, program, {program: f"#!/bin/bash\n{WORK} {name}.main &\n{text}\n"})


def with_store(name, relation):
    store = {f"{name}-store.service": "[Service]\nExecStart=/bin/sleep 3600\n"}
    return service(name, f"[Unit]\n{relation}={name}-store.service\nAfter={name}-store.service", files=store)


NOTIFY = "Type=notify\nNotifyAccess=all"
ANNOUNCES_END = "trap 'systemd-notify STOPPING=1; sleep 0.2; exit 0' USR1; systemd-notify --ready; wait"


def lead(install, shape, settings=""):
    lease = install(shape)
    lease.first.run(f"systemctl start {shape.units[0]}")
    lease.wait_work(lease.first)
    lease.enable()
    config = lease.first.root / lease.config
    write(lease.first, lease.config, config.read_text() + f"restarts = 0;\n{settings}")
    lease.join(stop_timeout=10)
    return lease


def crashes(lease):
    return [line for line in lease.run(lease.second, "history").stdout.splitlines() if " crashed " in line]


def assert_restarts_here(lease, command):
    before, epoch = now(), lease.status(lease.first)["epoch"]
    lease.first.run(command)
    wait_for(
        f"a new epoch after {command}",
        lambda: (status := lease.status(lease.first))["role"] == "leader" and status["epoch"] > epoch,
        15,
    )
    lease.wait_work(lease.first, started_after=before)
    assert crashes(lease) == [] and not lease.spans(lease.second)


@pytest.mark.parametrize(
    "shape",
    [
        service("plain"),
        pytest.param(script("jvm", "trap 'exit 143' TERM; wait"), marks=pytest.mark.slice),
        pytest.param(script("deaf", "trap '' TERM; sleep 3600", "TimeoutStopSec=1"), marks=pytest.mark.slice),
        pytest.param(script("notifying", ANNOUNCES_END, NOTIFY), marks=pytest.mark.slice),
        pytest.param(script("forked", "/bin/sleep 3600 &", "Type=forking"), marks=pytest.mark.slice),
        pytest.param(script("remaining", "", "Type=oneshot\nRemainAfterExit=yes"), marks=pytest.mark.slice),
        pytest.param(service("cleaning", "ExecStopPost=/bin/sleep 1"), marks=pytest.mark.slice),
    ],
    ids=lambda shape: shape.name,
)
def test_restart_and_stop_keep_the_host(install, shape):
    lease = lead(install, shape)
    for verb in ("restart", "stop", "try-restart"):
        assert_restarts_here(lease, f"systemctl {verb} {shape.name}")
    assert_restarts_here(lease, f"galera-lease restart --lease {shape.name}")
    if shape.name == "deaf":
        words = "deaf.service exceeded its TimeoutStopSec="
        wait_for("the forced stop", lambda: words in lease.run(lease.second, "history").stdout, 10)


@pytest.mark.slice
@pytest.mark.parametrize(
    "shape", [shapes.target("team", 0), shapes.timer("clock", job=0)], ids=lambda shape: shape.name
)
def test_stopped_set_keeps_the_host(install, shape):
    assert_restarts_here(lead(install, shape), f"systemctl stop {shape.units[0]}")


@pytest.mark.slice
@pytest.mark.parametrize("relation", ["Requires", "PartOf"])
def test_restart_of_another_service_keeps_the_host(install, relation):
    shape = with_store(relation.lower(), relation)
    lease = lead(install, shape)
    assert_restarts_here(lease, f"systemctl restart {shape.name}-store")
    lease.first.run(f"systemctl stop {shape.name}-store")


@pytest.mark.slice
def test_stop_of_required_service_hands_over(install):
    shape = with_store("needy", "Requires")
    shape.files["needy-store.service"] += "Restart=always\n[Install]\nWantedBy=multi-user.target\n"
    shape.prepare = "systemctl enable --now needy-store"
    lease = lead(install, shape)
    lease.first.run("systemctl stop needy-store")
    lease.wait_work(lease.second)
    assert crashes(lease) == []
    for machine in lease.machines:
        machine.run("systemctl disable needy-store")


def during_next_start(name, command):
    activating = f"until systemctl is-active {name} | grep -q ^activating; do sleep 0.05; done"
    return f"galera-lease restart --no-wait --lease {name}; {activating}; {command}"


@pytest.mark.slice
def test_stop_during_the_start_keeps_the_host(install):
    """The second stop is over before the promote hook can ask systemd again."""
    lease = lead(install, script("slow", "sleep 2; systemd-notify --ready; wait", NOTIFY))
    assert_restarts_here(lease, during_next_start("slow", "systemctl stop slow"))
    unseen = "pkill -STOP -x galera-lease-un && systemctl stop slow && pkill -CONT -x galera-lease-un"
    assert_restarts_here(lease, during_next_start("slow", unseen))


@pytest.mark.slice
def test_crash_of_bound_service_during_the_start_hands_over(install):
    """systemd then replaces the start by a stop, as it does for an administrator."""
    shape = with_store("tied", "BindsTo")
    shape.files["tied.service"] += "[Service]\nExecStartPre=/bin/sleep 2\nExecStopPost=/bin/sleep 1\n"
    lease = lead(install, shape)
    lease.first.run(during_next_start("tied", "systemctl kill --signal KILL tied-store"))
    lease.wait_work(lease.second)
    assert len(wait_for("the crash", lambda: crashes(lease), 10)) == 1


@pytest.mark.slice
def test_health_url_does_not_count_during_a_stop(install):
    """The daemon closes its port at once, and exits after several failed checks. The check hook fails once
    if it sees the end before the watch has reported it, so one failure must be allowed."""
    serve = "python3 -m http.server --bind 127.0.0.1 --directory /var/log/work 8098 &"
    lease = lead(install, script("lazy", f"{serve}\ntrap 'sleep 7; exit 0' TERM; wait"))
    health = 'health_url = "http://127.0.0.1:8098/"; check_failures = 2; check_interval = "2s";\n'
    write(lease.first, lease.config, (lease.first.root / lease.config).read_text() + health)
    lease.first.run(f"systemctl restart {lease.sidecar}")
    lease.wait_role(lease.second, "leader")
    lease.wait_role(lease.first, "follower")
    lease.move_to(lease.first)
    wait_for("health", lambda: lease.status(lease.first)["health_url"].get("state") == "healthy", 15)
    before = now()
    lease.first.run("systemctl restart lazy")
    lease.wait_work(lease.first, started_after=before)
    assert crashes(lease) == []


@pytest.mark.parametrize(
    "shape, command",
    [
        (script("quitting", ANNOUNCES_END, NOTIFY), "systemctl start quitting; sleep 0.5; kill -USR1 $MAIN"),
        pytest.param(service("killed"), "kill -TERM $MAIN", marks=pytest.mark.slice),
        pytest.param(
            with_store("bound", "BindsTo"),
            "systemctl kill --signal KILL bound-store",
            marks=pytest.mark.slice,
        ),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_end_without_a_request_is_a_crash(install, shape, command):
    """Each of these daemons exits with 0."""
    lease = lead(install, shape)
    lease.first.run(command.replace("$MAIN", str(lease.main_pid(lease.first))))
    lease.wait_work(lease.second)
    assert len(wait_for("the crash", lambda: crashes(lease), 10)) == 1
