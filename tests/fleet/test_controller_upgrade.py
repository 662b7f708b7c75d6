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
LAST_WRITE = {"app.service.d/state.conf": "[Service]\nExecStop=/bin/sh -c 'echo last >/etc/app/state'\n"}


def build_app(machine, version, preinst=STOP, start="systemctl start app", prerm=""):
    files = {
        "DEBIAN/control": f"Package: app\nVersion: {version}\nArchitecture: all\nMaintainer: none\n"
        "Description: a daemon\n",
        "DEBIAN/conffiles": "/etc/app/conf\n",
        "DEBIAN/preinst": f"#!/bin/sh\n{preinst}\n",
        "DEBIAN/prerm": f"#!/bin/sh\n{prerm}\n",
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


def begin_other_package(machine, before=""):
    """Returns while dpkg configures a package that has no unit. BEFORE is installed in the same run."""
    control = "Package: other\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: slow\n"
    write(machine, "root/other/DEBIAN/control", control)
    write(machine, "root/other/DEBIAN/postinst", f"#!/bin/sh\n{WAIT.format('other')}\n", 0o755)
    machine.run("cd; dpkg-deb -Znone -b other other.deb && rm -f /run/at-other && touch /run/wait-other")
    machine.run(f"systemd-run --collect -u upgrade dpkg -i {before} /root/other.deb")
    machine.run("until [ -e /run/at-other ]; do sleep 0.1; done", timeout=30)


def read(machine, name):
    return (machine.root / "etc/app" / name).read_text()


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
    lease.run(lease.first, "stop --reason over", check=False)  # it reports files that are still withheld
    Hosts(fleet).on_all(lambda machine: machine.run("dpkg --purge app other && rm -rf /etc/app"))


@pytest.mark.slice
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


@pytest.mark.slice
def test_end_of_the_package_manager_starts_it(app):
    begin_upgrade(app.first, start="")
    app.first.run("rm /run/wait-migration; sleep 15")
    assert programs(app) == {}
    end_upgrade(app.first)
    wait_new_program(app, app.first)
    assert "1 of the controller, and h1 has 2" in app.wait_warning(app.third, "version-differs")["text"]
    assert_no_crash(app)


@pytest.mark.slice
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


@pytest.mark.slice
def test_upgrade_of_a_required_service_hands_over(app):
    app.write_files({"app.service.d/ssh.conf": "[Unit]\nRequires=ssh.service\nAfter=ssh.service\n"})
    try:
        begin_upgrade(app.first, preinst="systemctl stop ssh")
        wait_new_program(app, app.wait_leader(other_than=app.first, seconds=10))
    finally:
        app.first.run("systemctl start ssh")


@pytest.mark.slice
def test_verb_restart_ends_the_wait(app):
    begin_upgrade(app.first)
    app.wait_warning(app.second, "upgrading")
    app.run(app.second, "restart")
    wait_new_program(app, app.first)


@pytest.mark.slice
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


@pytest.mark.slice
def test_replaced_program_is_reported(app):
    begin_upgrade(app.first, preinst="", start="")
    end_upgrade(app.first)
    warning = app.wait_warning(app.second, "old-program")
    assert "/usr/sbin/appd was replaced" in warning["text"]
    app.second.run(warning["action"])
    wait_new_program(app, app.first)
    wait_for("no warning", lambda: "old-program" not in app.warnings(app.second), 5)


@pytest.mark.slice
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


@pytest.mark.slice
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


@pytest.mark.slice
def test_purge_reaches_no_standby(app):
    build_app(
        app.first,
        1,
        preinst="",
        prerm="[ $1 != remove ] || { systemctl stop app; rm -f /etc/app/*; sleep 4; }",
    )
    app.first.run("dpkg -i /root/app.deb")
    app.write_files(LAST_WRITE)
    apt(app.first, "purge app")
    leader = app.wait_leader(other_than=app.first, seconds=45)
    assert (read(leader, "conf"), read(leader, "state")) == ("version 1\n", "last\n")
    assert "files-old" not in app.run(leader, "history").stdout


@pytest.mark.slice
def test_stop_is_held_in_the_sandbox_of_redis(install):
    """Redis writes its data only when it stops."""
    settings = {"/etc/redis/redis.conf": "dir /var/lib/redis\nbind 127.0.0.1\nsave 3600 1\n"}
    synced = ("/etc/redis", "/var/lib/redis")
    prepare = f"install -d -o redis -g redis {' '.join(synced)}"
    lease = install(
        Shape("held", ["redis-server.service"], settings, parts=(), synced=synced, prepare=prepare)
    ).set_up()
    lease.wait_clean()
    begin_other_package(lease.first)
    try:
        lease.first.run("redis-cli set mark kept && systemctl stop redis-server")
        lease.first.run("rm /etc/redis/redis.conf /var/lib/redis/dump.rdb; sleep 4")
    finally:
        end_upgrade(lease.first)
    leader = lease.wait_leader(other_than=lease.first, seconds=45)
    assert leader.run("redis-cli get mark").stdout == "kept\n"
    assert "files-old" not in lease.run(leader, "history").stdout


@pytest.mark.slice
def test_old_drop_in_gives_the_last_snapshot_and_an_alarm(app):
    app.first.run(
        "sed -i '/package.s stop/,$d' /etc/systemd/system/app.service.d/zz-*; systemctl daemon-reload"
    )
    assert "when a package stops the unit" in app.run(app.first, "check", check=False).stdout
    begin_upgrade(app.first)
    wait_for("the warning", lambda: "A package has stopped" in str(app.warnings(app.second)), 20, 0.3)
    assert app.run(app.second, "switchover --to h2", check=False).returncode != 0
    assert "a package has changed the files" in app.run(app.first, "disable", check=False).stderr
    app.run(app.second, "switchover --to h2 --force", check=False)
    app.wait_role(app.second, "leader")
    assert read(app.second, "conf") == "version 1\n"
    wait_for("the alarm", lambda: "files-old" in app.run(app.second, "history").stdout, 10, 0.3)


@pytest.mark.slice
def test_root_command_leaves_a_unit_that_has_become_unsafe(app):
    app.write_files({"app.service.d/env.conf": "[Service]\nEnvironmentFile=-/home/worker/env\n"})
    assert "runs a command as root" in app.findings(app.first, "FAIL")
    app.run(app.first, "enable")
    assert "galera-lease" not in app.first.run("systemctl show -P ExecStopPost app").stdout
    assert app.findings(app.first, "FAIL") == ""


@pytest.mark.slice
def test_hung_worker_neither_hangs_nor_fails_the_stop(app):
    worker = app.first.run(f"cat /run/galera-lease/{app.name}/sync.worker").stdout.split()[1]
    begin_other_package(app.first)
    app.first.run(f"kill -STOP {worker}; systemctl stop app && echo damaged >/etc/app/conf", timeout=15)
    assert app.first.run("systemctl show -P Result app").stdout == "success\n"
    app.first.run(f"kill -CONT {worker}")
    wait_for("the warning", lambda: "A package has stopped" in str(app.warnings(app.second)), 20, 0.3)
    app.run(app.first, "files push")
    app.run(app.second, "switchover --to h2")
    assert read(app.second, "conf") == "damaged\n"


@pytest.mark.slice
def test_next_sidecar_waits_and_withholds_too(app):
    app.write_files(LAST_WRITE)
    begin_upgrade(app.first)
    app.wait_warning(app.second, "upgrading")
    pid = app.status(app.first)["pid"]
    app.first.run(f"kill -KILL {pid}")
    wait_for("the next sidecar", lambda: app.status(app.first).get("pid", pid) != pid, 20)
    time.sleep(5)
    assert programs(app) == {}
    app.first.run(f"systemctl restart {app.sidecar}")
    leader = app.wait_leader(other_than=app.first)
    assert (read(leader, "conf"), read(leader, "state")) == ("version 1\n", "last\n")
    wait_for(
        "an unfit h1", lambda: "package manager" in str(app.warnings(leader).get("not-elected")), 20, 0.3
    )


@pytest.mark.slice
def test_start_soon_after_a_stop_is_not_cancelled(install):
    unit = f"{AT_BOOT}[Service]\nExecStart=/bin/sleep infinity\n"
    lease = install(Shape("racing", ["racing.service"], {"racing.service": unit}, parts=()))
    lease.adopt(works=False)
    begin_other_package(lease.first)
    try:
        for number in range(80):
            if number == 60:  # systemd forgets the start of a unit that it has unloaded
                lease.first.run("systemctl disable racing")
            epoch = lease.status(lease.first)["epoch"]
            lease.first.run(
                f"sleep 0.3; systemctl stop racing; sleep 0.0{number % 4}; systemctl start racing"
            )
            wait_for(f"start {number}", lambda: lease.status(lease.first)["epoch"] > epoch, 20)
            lease.wait_role(lease.first, "leader")
    finally:
        end_upgrade(lease.first)


@pytest.mark.slice
def test_start_that_is_queued_during_demote_is_not_cancelled(install):
    """The race above, in a fixed order: demote waits for a slow stop, and the start for another unit."""
    service = f"{AT_BOOT}[Service]\nExecStart=/bin/sleep infinity\n"
    files = {
        "queued.service": f"[Unit]\nWants=queued-first.service\nAfter=queued-first.service\n{service}",
        "queued-slow.service": f"{service}ExecStop=/bin/sh -c '{WAIT.format('stop')}'\n",
        "queued-first.service": f"[Service]\nType=oneshot\nExecStart=/bin/sh -c '{WAIT.format('start')}'\n",
    }
    units = ["queued.service", "queued-slow.service"]
    lease = install(Shape("queued", units, files, parts=(), options="--unit queued --unit queued-slow"))
    leader = lease.first
    leader.run("systemctl start queued-slow")
    lease.adopt(stop_timeout=60, works=False)
    epoch = lease.status(leader)["epoch"]
    begin_other_package(leader)
    try:
        leader.run("touch /run/wait-stop /run/wait-start; systemctl stop --no-block queued-slow queued")
        lease.wait_role(leader, "demoting")
        time.sleep(3)  # demote has read the jobs by now; nothing shows that
        leader.run("systemctl start --no-block queued; rm /run/wait-stop")
        stopped = "stopped lease=queued member=h1 reason=restart"
        wait_for("the end of demote", lambda: stopped in lease.journal(leader), 20, 0.3)
        assert "start" in leader.run("systemctl list-jobs --no-legend queued.service").stdout
        leader.run("rm /run/wait-start; systemctl start queued queued-slow")
        wait_for("the next start", lambda: lease.status(leader)["epoch"] > epoch, 20)
        lease.wait_role(leader, "leader")
    finally:
        end_upgrade(leader)


@pytest.mark.slice
def test_disabled_unit_starts_once_its_package_is_configured(app):
    app.first.run("systemctl disable app")
    for migration in ("", "sleep 4; ! systemctl is-active app || touch /run/too-early"):
        build_app(app.first, 2, start=f"{migration}\ndeb-systemd-invoke start app.service")
        begin_other_package(app.first, before="/root/app.deb")
        wait_new_program(app, app.first)
        app.first.run("test ! -e /run/too-early")
        app.wait_role(app.first, "leader")
        end_upgrade(app.first)
    assert_no_crash(app)


@pytest.mark.slice
def test_script_that_needs_its_service_has_a_remedy(app):
    """The steps of the guide."""
    for machine in (app.second, app.first):
        build_app(machine, 2, start="systemctl restart app; pgrep -x appd || exit 1")
        failed = machine.run("dpkg -i /root/app.deb", check=False).returncode != 0
        assert failed or machine is app.first  # there it is a race
    wait_new_program(app, app.first)
    app.wait_role(app.first, "leader")
    for machine in (app.first, app.second):
        if machine is app.second:
            wait_for("a good start", lambda: not app.status(app.first)["sync"]["withheld"], 20)
            app.run(machine, "switchover --to h2")
        machine.run("SYSTEMD_OFFLINE=1 dpkg --configure app; systemctl daemon-reload")
        app.run(machine, "restart")
        assert machine.run("dpkg-query -Wf '${Status}' app").stdout == "install ok installed"
        wait_new_program(app, machine)
