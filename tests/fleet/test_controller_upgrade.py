"""R25: apt and dpkg upgrade the controller as on any other host."""

import time

import pytest
from cmon_hosts import Hosts
from shapes import AT_BOOT, Shape
from steps import apt, wait_for, write

DOWNLOADS = ("needrestart", "pdns-server", "pdns-backend-bind", "slapd", "nginx")
UNITS = {"pdns-server pdns-backend-bind": "pdns", "slapd": "slapd", "nginx nginx-common": "nginx"}
# A script of the package waits while /run/wait-NAME exists.
WAIT = "touch /run/at-{0}; while [ -e /run/wait-{0} ]; do sleep 0.1; done"
STOP = "[ $1 != upgrade ] || systemctl stop app"


def build_app(machine, version, preinst=STOP, start="systemctl start app"):
    files = {
        "DEBIAN/control": f"Package: app\nVersion: {version}\nArchitecture: all\nMaintainer: none\n"
        "Description: a daemon\n",
        "DEBIAN/conffiles": "/etc/app/conf\n",
        "DEBIAN/preinst": f"#!/bin/sh\n{preinst}\n",
        "DEBIAN/postinst": f"#!/bin/sh\n{WAIT.format('migration')}\nsystemctl daemon-reload\n{start}\n"
        f"{WAIT.format('end')}\n",
        "etc/app/conf": f"version {version}\n",
        "lib/systemd/system/app.service": f"{AT_BOOT}[Service]\nExecStart=/usr/sbin/appd infinity\n",
    }
    for path, text in files.items():
        write(machine, f"root/app/{path}", text, 0o755 if text.startswith("#!") else 0o644)
    machine.run("cd; install -D /bin/sleep app/usr/sbin/appd && dpkg-deb -Znone -b app app.deb")


def begin_upgrade(machine, **scripts):
    """Returns during the migration. dpkg also waits before its end."""
    build_app(machine, 2, **scripts)
    machine.run("rm /run/at-*; touch /run/wait-migration /run/wait-end")
    machine.run("systemd-run --collect -u upgrade dpkg -i /root/app.deb")
    machine.run("until [ -e /run/at-migration ]; do sleep 0.1; done", timeout=30)


def end_upgrade(machine):
    machine.run("rm -f /run/wait-*; while systemctl -q is-active upgrade; do sleep 0.1; done")


def programs(lease):
    """What the unit runs, on each host where it does."""
    listing = f"cd /sys/fs/cgroup/system.slice/{lease.units} && xargs -I% readlink /proc/%/exe <cgroup.procs"
    found = {m.name: set(m.run(listing, check=False).stdout.splitlines()) for m in lease.machines}
    return {name: paths for name, paths in found.items() if paths}


def wait_new_program(lease, machine):
    def is_new():
        found = programs(lease)
        return list(found) == [machine.name] and "deleted" not in str(found)

    wait_for(f"the new program, only on {machine.name}", is_new, 20, 0.2)


def assert_no_crash(lease):
    history = lease.run(lease.first, "history").stdout
    assert not any(word in history for word in ("crash", "unhealthy", "promote-failed", "rogue")), history


@pytest.fixture
def app(fleet, install, request):
    """Version 1 under a lease, with its configuration synced."""

    def install_app(machine):
        build_app(machine, 1, start="")
        machine.run("dpkg -i /root/app.deb")

    Hosts(fleet).on_all(install_app)
    name = request.node.name[5:35]
    lease = install(Shape(name, ["app.service"], {}, parts=(), synced=("/etc/app",)))
    yield lease.set_up()
    Hosts(fleet).on_all(end_upgrade)
    lease.run(lease.first, "stop --reason over")
    Hosts(fleet).on_all(lambda machine: machine.run("dpkg --purge app"))


@pytest.mark.full
def test_controller_stays_stopped_until_its_package_starts_it(app):
    begin_upgrade(app.first)
    app.wait_warning(app.second, "upgrading")
    time.sleep(1)
    assert programs(app) == {}
    app.first.run("rm /run/wait-migration")
    wait_new_program(app, app.first)
    app.wait_role(app.first, "leader")
    epoch = app.status(app.first)["epoch"]
    app.first.run("systemctl restart app")  # dpkg still runs
    wait_for("the restart", lambda: app.status(app.first)["epoch"] > epoch, 10)
    assert_no_crash(app)


@pytest.mark.full
def test_end_of_the_package_manager_starts_it(app):
    begin_upgrade(app.first, start="")
    app.first.run("rm /run/wait-migration; sleep 15")
    assert programs(app) == {}
    end_upgrade(app.first)
    wait_new_program(app, app.first)
    assert "1 of the controller, and h1 has 2" in app.wait_warning(app.third, "version-differs")["text"]
    assert_no_crash(app)


@pytest.mark.full
def test_long_wait_is_an_outage_with_a_remedy(app):
    app.first.run(f"echo 'start_timeout = \"8s\";' >>/{app.config}; systemctl reload {app.sidecar}")
    begin_upgrade(app.first)
    remedy = app.wait_warning(app.second, "outage")["action"]
    kind = f"mariadb -Ne \"SELECT kind, member FROM galera_lease.outages WHERE lease = '{app.name}'\""
    assert app.second.run(kind).stdout.split() == ["upgrade", "h1"]
    app.second.run(remedy.rpartition(": ")[2])
    wait_new_program(app, app.wait_leader(other_than=app.first))
    assert "package manager" in app.wait_warning(app.second, "not-elected")["text"]
    end_upgrade(app.first)
    wait_for("h1 as a standby", lambda: "not-elected" not in app.warnings(app.second), 10)


@pytest.mark.full
def test_upgrade_of_a_required_service_hands_over(app):
    app.write_files({"app.service.d/ssh.conf": "[Unit]\nRequires=ssh.service\nAfter=ssh.service\n"})
    try:
        begin_upgrade(app.first, preinst="systemctl stop ssh")
        wait_new_program(app, app.wait_leader(other_than=app.first, seconds=10))
    finally:
        app.first.run("systemctl start ssh")


@pytest.mark.full
def test_verb_restart_ends_the_wait(app):
    begin_upgrade(app.first)
    app.wait_warning(app.second, "upgrading")
    app.run(app.second, "restart")
    wait_new_program(app, app.first)


@pytest.mark.full
def test_lost_host_is_replaced_during_the_wait(app):
    begin_upgrade(app.first)
    app.wait_warning(app.second, "upgrading")
    app.first.set_link(False)
    try:
        leader = app.wait_leader(other_than=app.first, seconds=25)
        end_upgrade(app.first)
    finally:
        app.first.set_link(True)
    app.hosts.wait_settled()
    wait_new_program(app, leader)


@pytest.mark.full
def test_replaced_program_is_reported(app):
    begin_upgrade(app.first, preinst="", start="")
    end_upgrade(app.first)
    warning = app.wait_warning(app.second, "old-program")
    assert "/usr/sbin/appd was replaced" in warning["text"]
    app.second.run(warning["action"])
    wait_new_program(app, app.first)
    wait_for("no warning", lambda: "old-program" not in app.warnings(app.second), 5)


@pytest.mark.full
def test_rolling_upgrade_changes_a_synced_file(app):
    for machine in (app.second, app.third, app.first):
        build_app(machine, 2)
        apt(machine, "install ./app.deb")
        time.sleep(6)  # a follower finds its edit
    wait_new_program(app, app.first)
    app.wait_clean()
    app.run(app.first, "switchover --to h2")
    wait_new_program(app, app.second)
    assert (app.second.root / "etc/app/conf").read_text() == "version 2\n"
    app.wait_clean()
    assert_no_crash(app)


@pytest.mark.full
@pytest.mark.parametrize("packages", UNITS)
def test_debian_package_is_reinstalled(install, packages):
    name = UNITS[packages]
    lease = install(Shape(name, [f"{name}.service"], {}, parts=()))
    try:
        for machine in lease.machines:
            apt(machine, f"install --no-download --no-install-recommends needrestart {packages}")
            machine.run(f"systemctl stop {name}")
        lease.adopt(stop_timeout=10, works=False)
        for machine in (lease.second, lease.first, lease.second, lease.first):
            print(apt(machine, f"install --no-download --reinstall {packages}"))
            wait_new_program(lease, lease.first)
            lease.wait_clean()
        version = lease.first.run(f"dpkg-query -Wf '${{Version}}' {packages.split()[0]}").stdout
        assert lease.run(lease.second, "list").stdout.count(version) == 2
        # Nothing but needrestart restarts it now, as after the update of a library.
        (program,) = programs(lease)[lease.first.name]
        lease.first.run(f"cp -a {program} {program}.new && mv {program}.new {program} && needrestart -l -r a")
        wait_new_program(lease, lease.first)
        lease.wait_clean()
        assert_no_crash(lease)
    finally:
        lease.run(lease.first, "stop --reason over", check=False)
        for machine in lease.machines:
            apt(machine, f"purge needrestart {packages}")
