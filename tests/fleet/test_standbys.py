"""If check has no warning, a failover works. Each test breaks both standbys as an administrator might."""

import contextlib
import json
import time

import pytest
from steps import wait_for
from web_site import CERTIFICATE, CONFIG, FLOATING, HOOKS, PAGE, PAGES, PORT, SETTINGS, WebSite

# docs/limits.md: Galera drops the lost node, and then the failover comes. The rest is for the start.
BOUND_S = 6.5 + 13.5 + 3
STATE, RUN = "/var/lib/galera-lease/site", "/run/galera-lease/site"
DROP_INS = "/etc/systemd/system/haproxy.service.d"
RELOAD, RESTART = "systemctl daemon-reload", "systemctl restart galera-lease@site"
HOOK = f"{HOOKS}/20-announce"
ACK = "alarm ack --reason repaired"  # it fails if there is nothing to acknowledge


def moved_away(path, then="true"):
    return f"mv {path} /root/away && {then}", f"mv /root/away {path} && {then}"


def edited(path, script, then="true"):
    return f"cp -p {path} /root/old && sed -i '{script}' {path} && {then}", f"mv /root/old {path} && {then}"


def read_only(path):
    return f"mount --bind {path} {path} && mount -o remount,bind,ro {path}", f"umount -l {path}"


# Columns: the cause that check names, the damage, the repair.
FORESEEN = {
    "immutable_file": (f"{PAGE}: it is immutable", f"chattr +i {PAGE}", f"chattr -i {PAGE}"),
    "read_only_files": ("Read-only file system", *read_only("/srv/site")),
    "mount_below": (f"mounted at {PAGES}/en", f"mount -t tmpfs none {PAGES}/en", f"umount -l {PAGES}/en"),
    "fifo_in_the_way": ("is in the way", f"mv {PAGE} /root/away && mkfifo {PAGE}", f"mv /root/away {PAGE}"),
    "copy_of_database": ("directory of a database", f"touch {PAGES}/en/ibdata1", f"rm {PAGES}/en/ibdata1"),
    "no_user": ("the user editor", "usermod -l author editor", "usermod -l editor author"),
    "no_group": ("the group editors", "groupmod -n authors editors", "groupmod -n editors authors"),
    "other_key": ("another key", *edited("/etc/galera-lease/site.key", "y/01234567/12345670/", RESTART)),
    "read_only_state_dir": (f"{STATE} is read-only", *read_only(STATE)),
    "masked_unit": ("haproxy.service is masked", "systemctl mask haproxy", "systemctl unmask haproxy"),
    "no_drop_in": ("drop-in for haproxy", *edited(f"{DROP_INS}/zz-galera-lease.conf", "4,$d", RELOAD)),
    "stopped_requirement": (
        "site-backend.service, which was stopped",
        "systemctl stop site-backend",
        "systemctl start site-backend",
    ),
    "masked_requirement": (
        "site-backend.service, which is masked",
        "systemctl mask --now site-backend",
        "systemctl unmask site-backend && systemctl start site-backend",
    ),
    "hook_not_executable": (f"{HOOK} is not executable", f"chmod -x {HOOK}", f"chmod +x {HOOK}"),
    "hook_from_windows": ("Windows line endings", *edited(HOOK, r"s/$/\r/")),
    "hook_renamed": ("named like a backup", f"mv {HOOK} {HOOK}.bak", f"mv {HOOK}.bak {HOOK}"),
    "hook_not_copied": ("extra_hooks", *moved_away(HOOK)),
    "address_added_by_hand": (
        "galera-lease did not add it",
        f"ip address add {FLOATING}/32 dev lo",
        f"ip address delete {FLOATING}/32 dev lo",
    ),
    "address_cannot_be_recorded": (
        "cannot be recorded",
        f"mkdir {RUN}/floating-ips && mount -t tmpfs -o ro none {RUN}/floating-ips",
        f"umount -l {RUN}/floating-ips",
    ),
    "wrong_interface": ("the interface eth7", *edited(CONFIG, f"s,{FLOATING}/24,& dev eth7,", RESTART)),
    "config_lacks_address": ("floating_ip", *edited(CONFIG, "/^floating_ip/d", RESTART)),
    "config_lacks_path": (SETTINGS, *edited(CONFIG, f's|, *"{SETTINGS}"||', RESTART)),
    "config_lacks_hooks": ("extra_hooks", *edited(CONFIG, "/^extra_hooks/d", RESTART)),
    "config_other_unit": ("atd.service", *edited(CONFIG, "s/haproxy.service/atd.service/", RESTART)),
    "read_only_database": (
        "read_only is on",
        "mariadb -e 'SET GLOBAL read_only = 1'",
        "mariadb -e 'SET GLOBAL read_only = 0'",
    ),
}
LISTEN = f"systemd-run --collect -u squatter systemd-socket-activate -a -l 0.0.0.0:{PORT} cat"
# docs/failover.md lists these. Columns: what the drill and then check name, the damage, the repair.
FOUND_BY_A_START = {
    "no_certificate": ("haproxy.service: exit status 1", *moved_away(CERTIFICATE)),
    "port_in_use": ("haproxy.service", LISTEN, "systemctl stop squatter"),
    "no_service_user": ("haproxy.service", "usermod -l lb haproxy", "usermod -l haproxy lb"),
    "no_library": ("haproxy.service", *edited("/usr/sbin/haproxy", "s/libssl.so/libssX.so/")),
    "no_program_in_own_mounts": ("haproxy.service", *moved_away("/usr/sbin/haproxy")),
    "failing_command": (
        "exit status 1 of ExecStartPre=/bin/false",
        *edited(f"{DROP_INS}/site.conf", "$a ExecStartPre=/bin/false", RELOAD),
    ),
    "ends_soon": ("haproxy.service", *edited(f"{DROP_INS}/site.conf", "$a RuntimeMaxSec=3", RELOAD)),
    "failing_hook": ("20-announce", *moved_away("/etc/site/token")),
}
# A start repairs these, or does not mind them. Columns: the damage, the repair.
HARMLESS = {
    "old_dump": (f"truncate -s 70M {SETTINGS}/old.dump", f"rm -f {SETTINGS}/old.dump"),
    "many_files": (
        f"mkdir {PAGES}/cache && cd {PAGES}/cache && seq 10001 | xargs touch",
        f"rm -rf {PAGES}/cache",
    ),
    "no_room_for_backup": (
        f"mkdir -p {STATE}/files/backups && mount -t tmpfs -o size=1m none {STATE}/files/backups && "
        f"head -c 2M /dev/urandom >{PAGES}/draft",
        f"rm -f {PAGES}/draft && umount -l {STATE}/files/backups",
    ),
    "files_deleted": (f"rm -rf {SETTINGS}", "true"),
    "file_edited": (f"echo nonsense >{PAGE} && chmod 0 {PAGE}", "true"),
    "directory_for_file": (
        f"rm -rf {SETTINGS} && mkdir -p {SETTINGS}/haproxy.cfg",
        f"[ -f {SETTINGS}/haproxy.cfg ] || rmdir {SETTINGS}/haproxy.cfg",
    ),
    "copy_of_hook": (f"echo nonsense >{HOOK}.bak", f"rm {HOOK}.bak"),
}
pytestmark = pytest.mark.slice


@pytest.fixture(scope="module")
def site(fleet, tmp_path_factory):
    site = WebSite(fleet)
    try:
        site.open(tmp_path_factory.mktemp("site"))
        yield site
    finally:
        site.remove()


@contextlib.contextmanager
def broken_standbys(site, damage, repair):
    """Yields the leader and the standbys. Before the damage, the lease has no warning."""
    leader = site.wait_leader()
    standbys = [m for m in site.machines if m is not leader]
    site.wait_no_warning(leader)
    site.publish(leader)
    with contextlib.ExitStack() as repairs:
        for machine in standbys:
            repairs.callback(machine.run, repair)
            machine.run(damage)
        yield leader, standbys


def run_drill(site, leader, flags=""):
    """Returns the exit status, and the row of each host."""
    done = site.run(leader, f"drill --yes --json {flags}", check=False, timeout=300)
    print(done.stderr, done.stdout)
    wait_for("the page", lambda: site.server_of_new_page(site.third) is leader, 10)
    return done.returncode, {row["member"]: row for row in json.loads(done.stdout)["hosts"]}


@pytest.mark.parametrize("way", FORESEEN)
def test_check_warns_beforehand(site, way):
    cause, damage, repair = FORESEEN[way]
    epoch = site.status(site.wait_leader())["epoch"]
    with broken_standbys(site, damage, repair) as (leader, standbys):
        site.wait_warning(leader, standbys, cause)
    site.wait_no_warning(leader)
    assert site.status(leader)["epoch"] == epoch


def test_check_warns_of_stopped_sidecars(site):
    with broken_standbys(site, "systemctl stop galera-lease@site", RESTART) as (leader, standbys):
        site.wait_warning(leader, standbys, "The sidecar was stopped")
    site.wait_members()
    site.wait_no_warning(leader)


@pytest.mark.parametrize("way", FOUND_BY_A_START)
def test_drill_finds_what_only_a_start_can(site, way):
    cause, damage, repair = FOUND_BY_A_START[way]
    try:
        # The restart ends the back-off, which would double from test to test.
        with broken_standbys(site, damage, f"{repair} && {RESTART}") as (leader, standbys):
            status, rows = run_drill(site, leader)
            assert status == 1 and rows[leader.name]["result"] == "passed"
            for row in (rows[machine.name] for machine in standbys):
                assert row["result"] == "failed" and row["moved"] and cause in row["reason"]
            site.wait_warning(leader, standbys, cause)
    finally:
        site.run(site.first, ACK, check=False)
    site.wait_no_warning(leader)


def test_drill_finds_damaged_contents(site):
    with broken_standbys(site, "true", RESTART) as (leader, standbys):
        leader.run(f"head -c 30000 /dev/urandom >{PAGES}/logo")
        site.run(leader, "files push")
        damage = "DELETE FROM galera_lease.file_chunk WHERE lease = 'site' AND size > 30000"
        leader.run(f'mariadb -e "{damage}"')
        try:
            status, rows = run_drill(site, leader)
            assert status == 1 and [rows[machine.name]["result"] for machine in standbys] == ["failed"] * 2
            site.wait_warning(leader, standbys, "logo is missing or damaged")
        finally:
            leader.run(f"rm {PAGES}/logo")
            site.run(leader, ACK, check=False)
    site.wait_no_warning(leader)


def test_drill_kills_a_unit_on_each_host(site):
    leader = site.wait_leader()
    site.wait_no_warning(leader)
    site.publish(leader)
    status, rows = run_drill(site, leader, "--force-stop")
    assert status == 0 and [row["forced_stop"]["verdict"] for row in rows.values()] == ["passed"] * 3
    site.wait_no_warning(leader)


def test_good_drill_ends_the_warning(site):
    """The repair does not end it, and neither does a restart of the sidecar."""
    cause, damage, repair = FOUND_BY_A_START["failing_hook"]
    with broken_standbys(site, damage, f"{repair} && {RESTART}") as (leader, standbys):
        assert run_drill(site, leader)[0] == 1
    site.wait_members()
    site.wait_warning(leader, standbys, cause)
    status, rows = run_drill(site, leader)
    assert status == 0 and [row["result"] for row in rows.values()] == ["passed"] * 3
    site.wait_no_warning(leader)


@pytest.mark.parametrize("way", HARMLESS)
def test_failover_comes_without_a_warning(site, way):
    with broken_standbys(site, *HARMLESS[way]) as (leader, standbys):
        time.sleep(15)  # each standby checks its files, and sends a heartbeat
        site.wait_check(leader, lambda status, warnings: status == 0 and not warnings, seconds=0)
        began = time.monotonic()
        leader.power_off()
        try:
            for client in standbys:
                server = wait_for("the page", lambda: site.server_of_new_page(client), 60)
            took_s = time.monotonic() - began
        finally:
            site.power_on(leader)
    site.wait_members()
    site.run(server, ACK, check=False)  # a start has kept the edited files
    print(f"{server.name} has served the page after {took_s:.1f} s")
    assert took_s < BOUND_S
    site.wait_no_warning(server)
