"""File sync under systemd: the sandbox, a lease that runs already, disable."""

import time

import pytest
from shapes import AT_BOOT, WORK, Shape
from steps import wait_for, write


def app(name, more_paths=()):
    """Each host has its own default in /etc/NAME.d."""
    return Shape(
        name,
        [f"{name}.service"],
        {f"{name}.service": f"{AT_BOOT}[Service]\nExecStart={WORK} {name}.main\n"},
        synced=(f"/etc/{name}.d", *more_paths),
        prepare=f"mkdir /etc/{name}.d && uname -n >/etc/{name}.d/default",
    )


def add_file(lease, machine, name):
    write(machine, f"etc/{lease.name}.d/{name}", f"{name}\n")


def files(lease, machine):
    return {path.name: path.read_text().strip() for path in (machine.root / f"etc/{lease.name}.d").iterdir()}


def assert_files_move(lease, successor, name):
    """A file that is written just before a switchover arrives, with all others."""
    leader = lease.wait_members()
    add_file(lease, leader, name)
    wanted = files(lease, leader)
    lease.move_to(successor)
    assert files(lease, successor) == wanted


def test_switchover_carries_files_with_their_owners_in_the_sandbox(install):
    """The user has another number on each host. One path and its parent do not exist at first."""
    more = ("/etc/owned.cnf", "/etc/owned-later/sub/file", "/var/lib/owned")
    lease = install(app("owned", more))
    first, second, third = lease.machines
    listing = (
        f"find /etc/owned.d {' '.join(more)} -type f -printf '%p %u %g %m %T@ ' -exec cksum {{}} ';' "
        "-o -printf '%p %u %g %m %l\\n' | sort"
    )
    try:
        for number, machine in enumerate(lease.machines):
            machine.run(f"useradd --uid {2000 + number} owned && install -d -o owned -m 700 /var/lib/owned")
        first.run("install -o owned -g adm -m 640 /etc/hostname /etc/owned.cnf")
        lease.set_up()
        first.run("""set -e; mkdir -p /etc/owned-later/sub; echo later >/etc/owned-later/sub/file
            cd /var/lib/owned; mkdir -m 500 closed empty; echo secret >closed/key; chmod 400 closed/key
            ln -s closed/key link; chown -hR owned: .; chown worker:users empty""")
        for number, (leader, successor) in enumerate(((first, second), (second, third), (third, first))):
            wanted = leader.run(f"echo {number} | tee -a /etc/owned.cnf >/etc/owned.d/{number}; {listing}")
            lease.run(leader, f"switchover --to {successor.name}")
            assert successor.run(listing).stdout == wanted.stdout
            lease.wait_members()
        assert b"h2\n" in lease.backups(second)
        for machine in lease.machines:
            lease.run(machine, "check")
            pid = lease.status(machine)["pid"]
            written = machine.run(f"nsenter -t {pid} -m touch /usr/local/sbin/new", check=False)
            assert "Read-only file system" in written.stderr
    finally:
        for machine in lease.machines:
            machine.run("userdel owned; rm -rf /etc/owned-later")


@pytest.mark.slice
def test_power_cut_after_writes_leaves_a_leader_and_a_backup(install):
    """The last file is written after the network has gone, so it cannot be stored."""
    lease = install(app("powered")).set_up()
    first = lease.first
    for number in range(7):
        time.sleep(1)
        add_file(lease, first, str(number))
    first.set_link(False)
    add_file(lease, first, "unstored")
    first.power_off()
    try:
        successor = lease.wait_leader(other_than=first, seconds=30)
        lease.wait_work(successor)
        assert {"default", "0", "1", "2", "3"} <= set(files(lease, successor))
    finally:
        lease.power_on(first)
    assert_files_move(lease, first, "after")
    assert "unstored" not in files(lease, first) and b"unstored\n" in lease.backups(first)
    wait_for("the alarm", lambda: "files-kept" in lease.history(successor), 10)


@pytest.mark.slice
def test_running_lease_gets_sync_without_a_restart(install):
    lease = install(app("running")).set_up(options="")
    first, second, third = lease.machines
    lease.move_to(second)
    pid = lease.main_pid(second)
    lease.run(second, f"enable {lease.sync_options}")
    lease.join_others(second)
    assert lease.leader() is second and lease.main_pid(second) == pid
    assert_files_move(lease, third, "one")
    assert files(lease, third) == {"default": "h2", "one": "one"}
    assert_files_move(lease, first, "two")


@pytest.mark.slice
@pytest.mark.parametrize("case", ["part", "whole"])
def test_restore_works_in_the_old_sandbox(install, case):
    """The leader's sidecar may not write /etc. For a part, no other host has the option yet."""
    lease = install(app(case)).set_up(options="")
    first = lease.first
    lease.run(first, f"enable {lease.sync_options}")
    if case == "whole":
        lease.join_others(first)
    write(first, f"etc/{case}.d/default", "bad\n")
    add_file(lease, first, "state")
    assert "\n-h1\n+bad\n" in lease.run(first, "files diff 1").stdout
    path, rest = ("", {}) if case == "whole" else ("--path /etc/part.d/default", {"state": "state"})
    assert "has restored" in lease.run(first, f"files restore 1 {path}").stdout
    leader = lease.wait_leader()
    lease.wait_work(leader)
    assert files(lease, leader) == {"default": "h1", **rest}
    assert "ALARM" not in lease.history(leader)


@pytest.mark.slice
def test_files_survive_disable_on_all_hosts(install):
    """The last host keeps the controller. What it writes without the lease spreads later."""
    lease = install(app("leaving")).set_up()
    first, second, third = lease.machines
    lease.run(third, "disable")
    add_file(lease, first, "before")
    lease.run(first, "disable")
    lease.wait_role(second, "leader")
    assert files(lease, second) == {"default": "h1", "before": "before"}
    pid = lease.main_pid(second)
    lease.run(second, "disable")
    add_file(lease, second, "alone")
    for machine in second, first, third:
        lease.run(machine, "enable")
    assert lease.wait_members() is second and lease.main_pid(second) == pid
    assert_files_move(lease, third, "after")
    assert set(files(lease, third)) == {"default", "before", "alone", "after"}


@pytest.mark.slice
def test_enable_adds_and_removes_a_path(install):
    lease = install(app("paths", ("/etc/paths.cnf",))).set_up("--sync /etc/paths.d")
    first, second, third = lease.machines
    pid = lease.main_pid(first)
    write(first, "etc/paths.cnf", "added\n")
    lease.run(first, "enable --sync /etc/paths.cnf")
    lease.join_others(first)
    assert lease.main_pid(first) == pid
    assert_files_move(lease, second, "one")
    assert (second.root / "etc/paths.cnf").read_text() == "added\n"

    pid, config = lease.main_pid(second), second.root / lease.config
    config.write_text(config.read_text().replace(', "/etc/paths.cnf"', ""))
    assert "paths.cnf" not in config.read_text()
    lease.run(second, "enable")
    lease.join_others(second)
    assert lease.main_pid(second) == pid
    write(third, "etc/paths.cnf", "its own\n")
    assert_files_move(lease, third, "two")
    assert files(lease, third) == {"default": "h1", "one": "one", "two": "two"}
    assert [(m.root / "etc/paths.cnf").read_text() for m in (second, third)] == ["added\n", "its own\n"]
