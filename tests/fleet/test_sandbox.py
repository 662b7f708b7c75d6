"""The sidecar's unit in the sandbox that enable gives it."""

import re

import pytest
from shapes import AT_BOOT, Shape
from steps import wait_for

SERVICE = "galera-lease@cmon"
CONFIG = "etc/galera-lease/cmon.conf"
GET_LEADER = (
    r"""bash -c 'exec 3<>/dev/tcp/127.0.0.1/80; printf "GET /leader HTTP/1.0\r\n\r\n" >&3; cat <&3'"""
)


def restart_with(machine, text):
    (machine.root / CONFIG).write_text(text)
    machine.run(f"systemctl restart {SERVICE}", check=False)


def test_exposure_score_is_at_most_5(hosts):
    output = hosts.leader().run(f"systemd-analyze security {SERVICE}").stdout
    assert float(re.search(r"Overall exposure level for \S+ ([\d.]+)", output)[1]) <= 5.0, output


def test_watchdog_device_stays_accessible(hosts):
    """A list of allowed devices would deny access to the watchdog."""
    output = hosts.leader().run(f"systemctl show -p PrivateDevices,DevicePolicy,DeviceAllow {SERVICE}").stdout
    assert sorted(output.split()) == ["DevicePolicy=auto", "PrivateDevices=no"]


@pytest.mark.slice
def test_failover_works_with_custom_dirs_and_port_80(hosts):
    leader = hosts.leader()
    successor, third = hosts.followers()
    good = (successor.root / CONFIG).read_text()
    try:
        restart_with(successor, good + 'http_listen = "127.0.0.1:80";\nstate_dir = "/root/lease";\n')
        hosts.wait_settled()
        assert successor.run('ps -o user= -p "$(pgrep -xf galera-lease-http)"').stdout == "nobody\n"
        assert successor.run(
            f'ps -o nice= -p "$(systemctl show -P MainPID {SERVICE})"'
        ).stdout == successor.run("nice -n -10 nice 2>/dev/null").stdout.rjust(4)
        assert " 503 " in successor.run(GET_LEADER).stdout
        third.run(f"systemctl stop {SERVICE}")  # a priority does not guarantee the win
        leader.run(f"systemctl kill --kill-who=main -s STOP {SERVICE}")
        wait_for("200 from /leader", lambda: " 200 " in successor.run(GET_LEADER, check=False).stdout, 60)
        assert (successor.root / "root/lease/lock").exists()
    finally:
        leader.run(f"systemctl kill --kill-who=main -s CONT {SERVICE}")
        third.run(f"systemctl start {SERVICE}")
        restart_with(successor, good)


@pytest.mark.slice
@pytest.mark.parametrize("edit", ['state_dir = "/usr/local/lease";', 'notify = "/bin/true";'])
def test_edit_outside_sandbox_needs_another_enable(hosts, edit):
    follower = hosts.followers()[0]
    good = (follower.root / CONFIG).read_text()

    def advice_is_logged():
        """Whether the sidecar's last start logged the advice."""
        # Not by invocation id: the journal may read that only when the process has ended.
        start = follower.run(f"systemctl show -P ExecMainPID {SERVICE}").stdout.strip()
        log = follower.run(f"journalctl --boot _PID={start}").stdout
        return "Run galera-lease enable --lease cmon again" in log

    try:
        restart_with(follower, f"{good}{edit}\n")
        wait_for("the advice", advice_is_logged, 10)
        assert (
            "Run galera-lease enable --lease cmon again"
            in follower.run("galera-lease run --check-config").stderr
        )
        assert (
            "run galera-lease enable --lease cmon again"
            in follower.run("galera-lease check", check=False).stdout
        )
        follower.run(f"galera-lease enable && systemctl restart {SERVICE}")
        hosts.wait_settled()
        assert not advice_is_logged()
    finally:
        (follower.root / CONFIG).write_text(good)
        follower.run(f"galera-lease enable && systemctl restart {SERVICE}")


@pytest.mark.slice
def test_lost_mount_is_noticed_although_the_sandbox_keeps_it(install):
    """ReadWritePaths= binds a directory of that disk, so the sidecar's namespace cannot unmount it."""
    mount = "mount --bind /disk2 /usr/local/app"
    prepare = f"mkdir -p /disk2/var/data /usr/local/app && {mount} && echo 1 >/disk2/var/data/state"
    files = {"disk.service": f"{AT_BOOT}[Service]\nExecStart=/bin/sleep infinity\n"}
    shape = Shape("disk", list(files), files, parts=(), synced=("/usr/local/app/var/data",), prepare=prepare)
    lease = install(shape).set_up()
    try:
        lease.second.run("umount /usr/local/app")
        assert "only the sidecar's sandbox" in lease.wait_warning(lease.first, "not-elected", 30)["text"]
        assert lease.run(lease.first, "switchover --to h2", check=False).returncode == 1
        lease.second.run(mount)
        lease.move_to(lease.second)
    finally:
        for machine in lease.machines:
            machine.run(f"systemctl stop {lease.sidecar}; umount /usr/local/app; rm -r /disk2", check=False)
