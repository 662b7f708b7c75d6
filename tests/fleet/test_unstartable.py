"""R11: a member whose units cannot start is not eligible. The printed remedy makes it healthy again."""

import json
import re
import time

import pytest
from shapes import WORK, Shape
from steps import wait_for

UNIT = "/etc/systemd/system/cmon.service"
PACKAGED_UNIT = "/lib/systemd/system/cmon.service"
VENDOR = "/usr/local/sbin/vendor"
RUN_DIR = "/run/galera-lease/cmon"
RELOAD = "systemctl daemon-reload"
FOLLOWER_COMMENT = "Accepting heartbeats."

# Columns: the damage to a standby, the text in list, the remedy, and its commands (None: the remedy is a
# command).
CAUSES = {
    "masked": (
        f"mv {UNIT} {PACKAGED_UNIT} && systemctl mask cmon",
        "cmon.service is masked",
        "systemctl unmask cmon.service",
        None,
    ),
    "no_program": (
        f"mv {VENDOR} /root",
        f"cmon.service runs {VENDOR}, which is missing",
        f"install {VENDOR} on this host",
        f"mv /root/vendor {VENDOR}",
    ),
    "not_executable": (
        f"chmod -x {VENDOR}",
        f"{VENDOR}, which is not executable",
        "make it executable",
        f"chmod +x {VENDOR}",
    ),
    "not_installed": (
        f"mv {UNIT} /root && {RELOAD}",
        "cmon.service is not installed",
        f"install the unit and run {RELOAD}",
        f"mv /root/cmon.service {UNIT} && {RELOAD}",
    ),
    "bad_setting": (
        f"sed -i s/^ExecStart/#ExecStart/ {UNIT} && {RELOAD}",
        "cmon.service has a bad setting",
        "systemctl status cmon.service",
        f"sed -i s/^#ExecStart/ExecStart/ {UNIT} && {RELOAD}",
    ),
    "no_drop_in": (
        f"rm {UNIT}.d/zz-galera-lease.conf /usr/lib/systemd/system/cmon.service.d/zz-* && {RELOAD}",
        "drop-in for cmon.service is missing",
        "galera-lease enable",
        None,
    ),
}


def list_comment(client, machine, lease="cmon"):
    listed = json.loads(client.run(f"galera-lease list --json --lease {lease}", check=False).stdout)
    return next(m["comment"] for m in listed["members"] if m["name"] == machine.name)


def wait_comment(client, machine, message, lease="cmon"):
    wait_for(f'"{message}" of {machine.name}', lambda: message in list_comment(client, machine, lease), 30)


def wait_healthy(machine):
    end = time.monotonic() + 30
    while (done := machine.run("galera-lease check --lease cmon", check=False)).returncode != 0:
        assert time.monotonic() < end, done.stdout


@pytest.mark.parametrize(
    "cause", [pytest.param(c, marks=() if c == "masked" else pytest.mark.slice) for c in CAUSES]
)
def test_remedy_makes_member_electable(hosts, cause):
    damage, message, remedy, commands = CAUSES[cause]
    leader, standby = hosts.leader(), hosts.followers()[0]
    leader.run('mariadb -e "DELETE FROM galera_lease.event"')  # check would report earlier tests' crashes
    standby.run(damage)
    try:
        wait_comment(leader, standby, message)
        refused = leader.run(f"galera-lease switchover --lease cmon --to {standby.name}", check=False)
        assert refused.returncode == 1 and message in refused.stderr
        checked = standby.run("galera-lease check --lease cmon", check=False).stdout
        assert re.search(f"(?m)^FAIL  unit cmon.service: .*\n +do: .*{remedy}", checked), checked
        printed = re.search("(?m)^do: +(.*)", standby.run("galera-lease status --lease cmon").stdout)[1]
        assert remedy in printed
        standby.run(commands or printed)
        wait_comment(leader, standby, FOLLOWER_COMMENT)
        wait_healthy(standby)
    finally:
        standby.run(
            f"systemctl unmask cmon; mv {PACKAGED_UNIT} {UNIT}; {commands or 'true'}; {RELOAD}", check=False
        )
    wait_comment(leader, standby, FOLLOWER_COMMENT)
    assert hosts.leader() is leader


@pytest.mark.slice
def test_full_run_dir_makes_member_unelectable(hosts):
    leader, standby = hosts.leader(), hosts.followers()[0]
    size = standby.run("findmnt -bno SIZE /run").stdout.strip()
    standby.run("mount -o remount,size=$(($(findmnt -bno USED /run) + 1000000)) /run")
    try:
        standby.run("cat /dev/zero >/run/fill", check=False)
        wait_comment(leader, standby, f"run_dir {RUN_DIR} is full")
    finally:
        standby.run(f"rm /run/fill; mount -o remount,size={size} /run")
    wait_comment(leader, standby, FOLLOWER_COMMENT)


def mount(name):
    return f"[Mount]\nWhat=/usr/local/sbin\nWhere=/srv/{name}\nOptions=bind\n"


# The program is missing on a standby until the unit starts. Columns: service settings, other units.
PROVIDED_AT_START = {
    "pre": (f"ExecStartPre=/bin/cp {WORK} /run/pre\nExecStopPost=/bin/rm /run/pre\nExecStart=/run/pre", {}),
    "optional": (f"ExecStartPre=-/no/program\nExecStart={WORK}", {}),
    "bound": ("BindReadOnlyPaths=/usr/local/sbin:/media\nExecStart=/media/work", {}),
    "rooted": ("RootDirectory=/usr/local\nBindPaths=/var/log/work\nExecStart=/sbin/work", {}),
    "required": ("ExecStart=/srv/required/work", {"srv-required.mount": mount("required")}),
    "fetched": (
        "ExecStart=/run/fetched",
        {"fetch.service": f"[Service]\nType=oneshot\nExecStart=/bin/cp {WORK} /run/fetched\n"},
    ),
}
DEPENDENCIES = {
    "required": "RequiresMountsFor=/srv/required",
    "fetched": "Wants=fetch.service\nAfter=fetch.service",
}


@pytest.mark.slice
@pytest.mark.parametrize("name", PROVIDED_AT_START)
def test_program_provided_at_start_is_accepted(install, name):
    settings, files = PROVIDED_AT_START[name]
    unit = f"[Unit]\n{DEPENDENCIES.get(name, '')}\n[Service]\n{settings} {name}.main\n"
    lease = install(Shape(name, [f"{name}.service"], {f"{name}.service": unit, **files}))
    try:
        lease.enable()
        lease.join()
        wait_comment(lease.first, lease.second, FOLLOWER_COMMENT, name)
        lease.second.run(f"systemctl stop 'srv-{name}.*' && systemctl daemon-reload")
        time.sleep(3)  # more than check_interval
        assert list_comment(lease.first, lease.second, name) == FOLLOWER_COMMENT
        assert lease.findings(lease.second, "FAIL") == ""
        lease.move_to(lease.second)
        lease.wait_work(lease.second)
    finally:
        for machine in lease.machines:
            machine.run(f"systemctl stop {lease.sidecar}; systemctl stop 'srv-{name}.*'", check=False)


@pytest.mark.slice
def test_controller_without_program_is_adopted(install):
    """As in the middle of an upgrade. The path contains a space."""
    unit = '[Service]\nExecStart="/opt/a vendor" gone.main\n[Install]\nWantedBy=multi-user.target\n'
    lease = install(Shape("gone", ["gone.service"], {"gone.service": unit}))
    lease.first.run(f"cp {WORK} '/opt/a vendor'")
    lease.start_by_hand()
    lease.wait_work(lease.first)
    pid = lease.main_pid(lease.first)
    lease.first.run("rm '/opt/a vendor'")
    lease.enable()
    lease.join()
    wait_comment(lease.first, lease.second, "gone.service runs /opt/a vendor, which is missing", "gone")
    assert lease.main_pid(lease.first) == pid and lease.status(lease.first)["role"] == "leader"
