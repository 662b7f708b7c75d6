"""The package refuses an upgrade that would cause an outage. Each test then takes the step that it names.

The tests share hosts of the last release, and install on a follower."""

import contextlib
import shutil
import subprocess

import product
import pytest
from cmon_hosts import DROP_IN, Hosts
from database import stored
from machines import ADDRESS
from released_site import (
    ENABLE,
    INIT,
    INSTALL,
    INSTALL_OLDER,
    RESTART,
    SYNCED,
    assert_serves,
    guide_blocks,
    holders,
    run,
    running_release,
    sql,
    wait_follower,
)
from steps import wait_for, write

pytestmark = [pytest.mark.slice, pytest.mark.trixie]

PACKAGES = ("iputils-arping",)  # for the hook floating-ip
CONFIG, HOOKS = "etc/galera-lease/cmon.conf", "etc/galera-lease/cmon.d"
REMOVED_HOOK = "/usr/libexec/galera-lease/hooks/floating-ip"
OVERRIDE = "GALERA_LEASE_UPGRADE_UNREAD=yes "
STATE = """dpkg-query -Wf '${Version} ${Status}\\n' galera-lease
    find /usr/bin/galera-lease /usr/libexec/galera-lease /etc/galera-lease /etc/systemd/system \\
        ! -type d -printf '%p %i %T@\\n'
    systemctl show -p MainPID cmon galera-lease@cmon
    mariadb -Ne 'SELECT * FROM galera_lease.schema_code; SELECT name, epoch, holder FROM galera_lease.lease'
    ls -d /tmp/tmp.*"""


@pytest.fixture(scope="module")
def site(fleet, package, released_package):
    hosts = Hosts(fleet)
    with running_release(hosts, package, released_package):
        yield hosts


@pytest.fixture
def host(site):
    """A follower. Afterwards the site must still serve, and have had no overlap."""
    site.wait_settled()
    yield site.followers()[0]
    assert_serves(site, site.wait_leader())
    site.assert_exclusive()


def assert_refused(machine, *texts, environment=""):
    before = machine.run(STATE, check=False).stdout
    done = machine.run(f"exec 2>&1; {environment}{INSTALL}", check=False)
    print(done.stdout)
    assert done.returncode != 0 and "the upgrade is refused" in done.stdout
    assert [text for text in texts if text not in done.stdout] == []
    assert machine.run(STATE, check=False).stdout == before


def assert_installs(machine, environment=""):
    run(machine, environment + INSTALL)
    assert " 0.7." not in machine.run("galera-lease version").stdout
    run(machine, INSTALL_OLDER.replace("--check-config", "--check-config --lease cmon"))


@contextlib.contextmanager
def added_to_config(machine, text):
    before = (machine.root / CONFIG).read_text()
    write(machine, CONFIG, before + text)
    try:
        yield
    finally:
        write(machine, CONFIG, before)


def test_version_before_the_last_release(host, released_package, tmp_path):
    shutil.copy(product.with_version(released_package, tmp_path, "0.6.0"), host.root / "root/oldest.deb")
    host.run("dpkg -i /root/oldest.deb")
    assert_refused(host, "version 0.6.0 is installed", "upgrade to 0.7.0 first", environment=OVERRIDE)
    host.run("systemctl disable --now galera-lease@cmon")
    assert_installs(host)  # a configuration alone is no lease
    run(host, ENABLE)


def test_older_sidecar_that_still_runs(host):
    host.run(r"sed -i 's/0\.7\.0/0.6.0/g' /usr/bin/galera-lease")
    run(host, RESTART)
    host.run("dpkg -i /root/older.deb")
    assert_refused(host, "a sidecar of 0.6.0", "restart it")
    run(host, RESTART)
    assert_installs(host)
    assert_installs(host)  # now the sidecar's program is replaced, too, but it is of 0.7.0


def test_drop_in_of_the_first_release(host):
    host.run(f"sed -i /started-by-galera-lease/d {DROP_IN} && systemctl daemon-reload")
    assert_refused(host, "cmon.service has the drop-in of 0.1.0", "galera-lease enable")
    run(host, ENABLE)
    assert_installs(host)


@pytest.mark.parametrize(
    "line, text",
    [
        (f"exec {REMOVED_HOOK}", "calls, the hook floating-ip"),
        ("record=$GALERA_LEASE_RUNDIR/unit.cgroup", "copy of the hook systemd of 0.1.0"),
    ],
    ids=["wrapper", "copy"],
)
def test_own_hook_that_would_stop_working(host, line, text):
    write(host, "usr/local/sbin/own-hook", f"#!/bin/sh\n{line}\n", 0o755)
    with added_to_config(host, 'extra_hooks = "/usr/local/sbin/own-hook";\n'):
        assert_refused(host, "/usr/local/sbin/own-hook", text, "its hooks are unknown")


def test_bytes_that_the_new_version_refuses(host):
    harmless = "# caf\u00e9\u2003\r\nhistory_days\u00a0= 30; /* \u2003 */\r\n"
    for text in "history_days\u2003= 30;\n", "# no option\r", "history_days = 0x10000001e;\n":
        write(host, "etc/galera-lease/included", text)
        with added_to_config(host, '@include "included"\n'):
            assert_refused(host, "/etc/galera-lease/included has a lone CR", environment=OVERRIDE)
    with added_to_config(host, harmless):
        assert_installs(host)


def test_hook_floating_ip(site, host):
    stop, enable, start = guide_blocks("Replace the hook floating-ip")
    address, settings = f"{ADDRESS}100/24", "var/lib/galera-lease/cmon/floating-ip.conf"

    def hosts_with_address():
        return [machine for machine in site.machines if address in machine.run("ip address").stdout]

    for machine in site.machines:
        write(machine, settings, f"ADDRESS={address}\nINTERFACE=host0\n")
        machine.run(f"mkdir /{HOOKS} && ln -s {REMOVED_HOOK} /{HOOKS}/10-address")
    run(host, stop)
    for machine in site.machines:
        machine.run(f"galera-lease enable --extra-hooks /{HOOKS} && systemctl restart galera-lease@cmon")
    run(host, start)
    site.wait_settled()
    assert hosts_with_address() == [site.leader()]
    assert_refused(site.leader(), f"/{HOOKS}/10-address is", "--floating-ip")

    run(host, stop)
    assert hosts_with_address() == []
    for machine in site.machines:
        machine.run(f"sed -i /^extra_hooks/d /{CONFIG} && rm -r /{HOOKS} /{settings}")
        run(machine, enable)
    run(host, start)
    site.wait_settled()
    wait_for("the address", lambda: hosts_with_address() == [site.leader()], 30)
    assert_installs(site.leader())
    for machine in site.machines:  # the last member to leave would keep the address
        machine.run(f"sed -i 's|, \"{address}\"||' /{CONFIG} && systemctl reload galera-lease@cmon")


def test_account_without_a_right(host):
    sql(host, "REVOKE UPDATE ON galera_lease.member_detail FROM galera_lease_sidecar")
    assert_refused(host, "UPDATE on member_detail", "galera-lease init", environment=OVERRIDE)
    run(host, INIT)
    assert_installs(host)


def test_standby_whose_files_are_more_open(site, host):
    leader, parent = site.leader(), f"/{SYNCED}/.."

    def warns():
        return "files-access" in host.run("galera-lease check --json", check=False).stdout

    site.on_all(lambda machine: machine.run(f"mkdir -p /{SYNCED} && touch {parent}/other"))
    leader.run(f"chmod 700 {parent} && galera-lease files push")
    wait_for("the warning", warns, 90, 1)
    assert_refused(host, "may not elect that member", "make that directory equal")
    site.on_all(lambda machine: machine.run(f"chmod 700 {parent}"))
    wait_for("its end", lambda: not warns(), 90, 1)
    assert_installs(host)


def test_lease_table_with_triggers(site, host):
    [steps] = guide_blocks("Make the lease table plain")
    stop, make_plain, start = steps.splitlines(keepends=True)
    run(host, stop + make_plain.replace("plain", "triggers") + start)
    site.wait_settled()
    assert_refused(host, "the lease table has triggers", "init --lease-table plain", environment=OVERRIDE)
    run(host, stop)
    assert holders(site) == []
    run(host, make_plain + start)
    assert_installs(host)


def test_protected_table_is_no_obstacle(site, host):
    sql(host, "CREATE TABLE jobs.old (id INT PRIMARY KEY); CREATE USER old@localhost")
    sql(host, f"CALL galera_lease.allow_writer('old', 'cmon', '{host.name}')")
    sql(host, "CALL galera_lease.protect_table('jobs', 'old', 'cmon')")
    try:
        run(host, INSTALL + RESTART)
        wait_follower(host)
        run(host, INSTALL_OLDER + RESTART)
    finally:
        sql(host, "DROP TABLE jobs.old; DROP USER old@localhost")
        sql(host, "CALL galera_lease.forget_writer('old', 'cmon')")


def test_database_that_never_answers(host):
    """A lease of `run --` that does not run now. The port accepts connections, and says nothing."""
    listen = "import socket, time; s = socket.create_server(('127.0.0.1', 3399)); time.sleep(600)"
    host.run(f'systemd-run --collect -u mute python3 -c "{listen}"')
    write(
        host,
        "etc/galera-lease/mute.conf",
        'name = "mute"; endpoints = ("127.0.0.1:3399"); user = "mute";\n'
        'password_file = "/etc/galera-lease/password";',
    )
    try:
        assert_refused(host, "mute.conf: the schema cannot be read", OVERRIDE.strip())
        assert_installs(host, OVERRIDE)
    finally:
        host.run("systemctl stop mute; rm /etc/galera-lease/mute.conf")


class SingleServer:
    """A server without Galera, and a user's lease on it. It has what database.stored needs of a node."""

    SOCKET, CONFIG = "/run/single/socket", "/home/worker/own lease.conf"

    def __init__(self, machine):
        self.machine, self.socket = machine, f"/proc/{machine.pid1()}/root{self.SOCKET}"

    def query(self, text):
        done = subprocess.run(
            ["mariadb", "--no-defaults", f"--socket={self.socket}", "-Ne", text],
            capture_output=True,
            text=True,
            check=True,
        )
        return [line.split("\t") for line in done.stdout.splitlines()]

    causal = query

    def configure(self, endpoint):
        write(self.machine, "home/worker/password", "a-password-of-the-worker\n", 0o600)
        write(
            self.machine,
            self.CONFIG[1:],
            f'name = "own"; standalone = true; endpoints = ("{endpoint}");\n'
            'user = "own"; password_file = "/home/worker/password";\n',
        )
        self.machine.run("chown -R worker /home/worker")

    def init(self, flags=""):
        as_root = f"sed s,/home/worker/password,/root/password, '{self.CONFIG}' >/root/own.conf"
        self.machine.run(f"install -m 600 /home/worker/password /root/ && {as_root}")
        self.machine.run(f"galera-lease init --config /root/own.conf --socket {self.SOCKET} {flags}")

    @contextlib.contextmanager
    def running_command(self):
        command = "galera-lease run --config 'own lease.conf' -- sleep 600"
        self.machine.run(f"systemd-run --collect -u own --uid worker -p WorkingDirectory=~ {command}")
        try:
            wait_for("it", lambda: self.machine.run("pgrep -xu worker galera-lease", check=False).stdout, 30)
            yield
        finally:
            self.machine.run("systemctl stop own")


@pytest.fixture
def single(host):
    options = "--no-defaults --datadir=/run/single/data --user=mysql --innodb-log-file-size=8M"
    host.run(f"install -d -o mysql /run/single && mariadb-install-db {options} --skip-test-db")
    options += f" --socket={SingleServer.SOCKET} --bind-address=127.0.0.1 --port=3307"
    host.run(f"systemd-run --collect -u single -p Type=notify -p NotifyAccess=all mariadbd {options}")
    yield SingleServer(host)
    host.run("systemctl stop single; rm -r /run/single")


@pytest.mark.parametrize("endpoint", [f"unix:{SingleServer.SOCKET}", "127.0.0.1:3307"], ids=["socket", "tcp"])
def test_users_command_on_a_single_server_with_triggers(host, single, endpoint):
    single.configure(endpoint)
    single.init("--lease-table triggers")
    with single.running_command():
        assert_refused(host, f"{single.CONFIG}: the lease table has triggers")
    single.init("--lease-table plain")
    with single.running_command():
        assert_installs(host)


def test_schema_before_the_last_release(host, single):
    single.configure(f"unix:{single.SOCKET}")
    single.init()
    stored.load(single, "r20")
    single.query("GRANT galera_lease_sidecar TO own@localhost")
    single.query("SET DEFAULT ROLE galera_lease_sidecar FOR own@localhost")
    host.run(f"ln -s '{single.CONFIG}' /etc/galera-lease/own.conf")
    try:
        assert_refused(host, "own.conf: the schema is older", "galera-lease init", environment=OVERRIDE)
        single.init()
        assert_installs(host)
    finally:
        host.run("rm /etc/galera-lease/own.conf")
