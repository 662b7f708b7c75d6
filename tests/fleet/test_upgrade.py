"""Hosts run the package of 0.1.0, and get this one. A fence works in each state on the way.

Each test has its own lease, which the released package has set up.
"""

import shutil

import pytest
import shapes
from cmon_hosts import Hosts
from leases import Lease, now
from members import released
from steps import wait_for

# Its drop-in and its records are of an older kind. test_rolling_upgrade.py has the later releases.
pytestmark = [pytest.mark.slice, pytest.mark.bookworm]

RELEASE = released.SECOND

DAEMONS = ("old-guardian", "old-drop-in", "new-drop-in", "old-last")
# enable would refuse it today, because the script names a container engine.
RISKY = shapes.Shape(
    "old-risk",
    ["old-risk.service"],
    {
        "old-risk.service": "[Service]\nExecStart=/opt/old-risk\n",
        "/opt/old-risk": f"#!/bin/sh\ndocker run --detach cache\nexec {shapes.WORK} old-risk.main\n",
    },
)
# Today its workers would have to be members.
INCOMPLETE_SET = shapes.Shape(
    "old-part",
    ["old-part.service", "old-worker.service"],
    {
        "old-part.service": shapes.worker("old-part.main", "Wants=old-worker.service", 0),
        "old-worker.service": "[Unit]\nPartOf=old-part.service\n[Service]\nExecStart=/bin/sleep infinity\n",
    },
)


@pytest.fixture(scope="module")
def upgraded(fleet, package):
    """The new files are installed. All sidecars and guardians are still the released ones."""
    hosts = Hosts(fleet)
    all_shapes = (*(shapes.daemon(name, "KillMode=mixed") for name in DAEMONS), RISKY, INCOMPLETE_SET)
    leases = {shape.name: Lease(fleet, shape) for shape in all_shapes}
    first, second = machines = fleet.machines[:2]

    def install(deb):
        for machine in machines:
            shutil.copy(deb, machine.root / "root/other.deb")
            machine.run("apt-get install -qy /root/other.deb")

    hosts.purge()
    try:
        install(RELEASE.package())
        for lease in leases.values():
            lease.install().start_by_hand()
            lease.enable()
            shutil.copytree(
                first.root / "etc/galera-lease", second.root / "etc/galera-lease", dirs_exist_ok=True
            )
            lease.join()
            # The released hook starts it, and writes its records. A released leader refuses a new member
            # until it has seen two heartbeats.
            switchover = f"switchover --to {second.name}"
            wait_for("a switchover", lambda: lease.run(first, switchover, check=False).returncode == 0, 60)
            lease.wait_work(second)
        install(package)
        yield leases
    finally:
        for lease in leases.values():
            lease.remove()
        hosts.reinstall()


@pytest.fixture
def lease(upgraded, name):
    lease = upgraded[name]
    assert lease.wait_settled()[0] is lease.second
    assert len(lease.spans(lease.second, "main")) == 1, "the upgrade has restarted the controller"
    yield lease
    lease.print_journals()
    lease.assert_exclusive()


def drop_ins(lease):
    return [lease.drop_in(machine).read_text() for machine in lease.machines]


def runs_old_build(lease, machine):
    status = lease.status(machine)
    programs = machine.run(f"readlink /proc/{status['pid']}/exe /proc/{status['guardian_pid']}/exe").stdout
    return programs.count("(deleted)") == 2


def restart_sidecars(lease):
    """Restarts the follower first. Returns the leader and the follower."""
    for machine in lease.machines:
        old = lease.status(machine)["pid"]
        machine.run(f"systemctl restart {lease.sidecar}")
        wait_for("the status of the new sidecar", lambda: lease.status(machine).get("pid", old) != old, 30)
        lease.wait_settled()
        assert not runs_old_build(lease, machine)
    return lease.wait_settled()


def assert_gate_holds(lease):
    """The follower cannot start the unit, and a restart on the leader gets a new epoch."""
    (leader, follower), unit, before = lease.wait_settled(), lease.shape.units[0], now()
    started = follower.run(f"systemctl start {unit}; systemctl is-active {unit}", check=False)
    assert started.stdout in ("inactive\n", "failed\n")  # a fence leaves it failed
    leader.run(f"systemctl restart {unit}")
    lease.wait_work(leader, started_after=before)
    old, new = lease.spans(leader, "main")[-2:]
    assert int(new.epoch) > int(old.epoch)
    lease.wait_settled()


@pytest.mark.parametrize("name", ["old-guardian"])
def test_old_guardian_fences_with_new_hooks(lease):
    """It fences a start by the old hook, then one by the new hook. enable keeps the drop-in for it."""
    before = drop_ins(lease)
    for machine in lease.machines:
        lease.run(machine, "enable")
        assert runs_old_build(lease, machine)
    assert drop_ins(lease) == before
    lease.fence(lease.second)
    assert_gate_holds(lease)
    assert runs_old_build(lease, lease.first)
    lease.fence(lease.first)


@pytest.mark.parametrize("name", ["old-drop-in"])
def test_new_sidecar_works_with_old_drop_in(lease):
    before = drop_ins(lease)
    leader, _ = restart_sidecars(lease)
    assert lease.findings(leader, "FAIL") == ""
    assert "galera-lease enable" in lease.findings(leader, "WARN")
    assert_gate_holds(lease)
    lease.fence(leader)
    assert drop_ins(lease) == before


@pytest.mark.parametrize("name", ["new-drop-in"])
def test_enable_replaces_the_drop_in_without_a_restart(lease):
    before = drop_ins(lease)
    leader, _ = restart_sidecars(lease)
    pid = lease.main_pid(leader)
    for machine in lease.machines:
        lease.run(machine, "enable")
        assert lease.findings(machine, "WARN") + lease.findings(machine, "FAIL") == ""
    assert not set(drop_ins(lease)) & set(before)
    leader.run(f"systemctl reload {lease.units}")  # its second ExecReload= fails under the old drop-in
    assert lease.main_pid(leader) == pid
    lease.fence(leader)
    assert_gate_holds(lease)


@pytest.mark.parametrize("name, word", [("old-risk", "docker"), ("old-part", "old-worker.service")])
def test_bad_shape_gets_warnings_and_keeps_its_drop_in(lease, word):
    before = drop_ins(lease)
    _, follower = restart_sidecars(lease)
    for machine in lease.machines:
        assert word in lease.run(machine, "enable").stderr
        assert word in lease.findings(machine, "WARN")
        assert lease.findings(machine, "FAIL") == ""
    assert drop_ins(lease) == before
    lease.move_to(follower)
    lease.wait_work(follower)


def test_last_member_leaves_with_old_sidecar_and_schema(upgraded):
    """disable upgrades the schema to retire the lease. The old sidecar stops the unit, so it is restarted."""
    lease = upgraded["old-last"]
    last, other = lease.wait_settled()
    other.run(f"systemctl stop {lease.sidecar}")
    output = lease.run(last, "disable").stdout
    assert "upgrade the schema" in output and "keeps running here" in output
    other.run(f"systemctl start {lease.sidecar}")
    wait_for("the reason", lambda: "retired" in lease.status(other).get("why_not_leader", ""), 30)
    lease.wait_work(last)
    assert lease.status(other)["role"] == "follower"
    lease.assert_exclusive()


def test_init_marks_the_row_without_a_restart(upgraded):
    """The last step of an upgrade. The follower can then take the marked row."""
    lease = upgraded["new-drop-in"]
    leader, _ = restart_sidecars(lease)
    before = lease.main_pid(leader), lease.status(leader)["pid"]
    lease.run(leader, "init")
    marked = "mariadb -Ne 'SELECT name FROM galera_lease.lease WHERE mark IS NOT NULL'"
    wait_for("the mark", lambda: lease.name in leader.run(marked).stdout.split(), 60)
    assert (lease.main_pid(leader), lease.status(leader)["pid"]) == before
    lease.fence(leader)
