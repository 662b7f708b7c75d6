"""The example of docs/hooks.md, word for word, beside copies of its daemon that others start (R13.5, R32)."""

import re
import time

import pytest
from cmon_site import code_blocks
from leases import Lease
from product import ROOT
from script_lease import CTL, ENABLE, JOIN
from shapes import Shape
from steps import apt, wait_for

pytestmark = pytest.mark.slice

DOWNLOADS = {"logrotate", "memcached"}
GUIDE = (ROOT / "docs/hooks.md").read_text()
LIMIT_S = 10
DAEMON = "#!/bin/sh\nwhile :; do sleep 1; done\n"
NOTES_SIGNALS = "#!/bin/sh\ntrap 'echo $0 >>/tmp/signalled' HUP INT TERM CONT\nwhile :; do sleep 1; done\n"
ROTATION = (
    "/var/log/app.log {\ncreate\nsize 0\npostrotate\n/opt/app/ctl stop; /opt/app/ctl start\nendscript\n}\n"
)
AS_APP = "setpriv --reuid app --regid app --init-groups"
STARTS = (
    f"{AS_APP} /opt/app/ctl start",
    "/opt/app/ctl start",  # the pid file of the last start belongs to app
    "rm /run/app/app.pid; /opt/app/ctl start",
    f"cd /opt/app; {AS_APP} ./appd",
    "echo line >>/var/log/app.log; logrotate -f /opt/app/rotation",
)
BYSTANDERS = (
    "/opt/other/job",
    "/opt/other/appd",
    f"{AS_APP} /opt/other/job",
    f"{AS_APP} /opt/other/appd",
    f"{AS_APP} /opt/other/job /opt/app/appd",
    f"{AS_APP} env -C /opt/other ./appd",
    f"{AS_APP} /opt/app/appd --another-queue",
    f"{AS_APP} tail -f /opt/app/appd",
    f"{AS_APP} /opt/other/bin/appd 3600",
    "unshare --pid --fork --kill-child /opt/app/appd",
)


def in_background(machine, line):
    return machine.run(f"setsid sh -c '{line}' </dev/null >/dev/null 2>&1 & echo $!").stdout.strip()


class App(Lease):
    pattern = "/bin/sh (/opt/app|[.])/appd"

    def __init__(self, fleet, shape):
        super().__init__(fleet, shape)
        self.bystanders = {machine: [] for machine in self.machines}

    def daemons(self, machine):
        """Each is a session with such a process."""
        listed = machine.run(f"pgrep -fx '{self.pattern}' | xargs -r ps -o sid= -p", check=False).stdout
        return set(listed.split()) - set(self.bystanders[machine])

    def alarm_count(self):
        sql = f"SELECT COUNT(*) FROM galera_lease.event WHERE lease = '{self.name}' AND what = 'rogue'"
        return int(self.first.run(f'mariadb -Ne "{sql}"').stdout)

    def settle(self):
        """Returns the leader and the follower, once one daemon runs and check is OK."""
        self.run(self.first, "alarm ack --reason test", check=False)
        self.wait_clean()
        leader, follower = self.wait_settled()
        assert (len(self.daemons(leader)), len(self.daemons(follower))) == (1, 0)
        return leader, follower

    def assert_copy_is_noticed(self, machine, line):
        before, began = self.alarm_count(), time.monotonic()
        session = in_background(machine, line)
        wait_for("the copy", lambda: session in self.daemons(machine) or self.alarm_count() > before, 5)
        while self.alarm_count() == before:
            assert time.monotonic() - began < LIMIT_S, f"no alarm for: {line}"
            said = self.run(machine, "check", check=False)
            assert said.returncode != 0 or session not in self.daemons(machine), said.stdout
        print(f"{machine.name}: {line}: an alarm after {time.monotonic() - began:.1f} s")
        assert self.run(self.other(machine), "check", check=False).returncode != 0
        wait_for(
            "its end, or a finding",
            lambda: session not in self.daemons(machine) or "rogue" in self.warnings(self.other(machine)),
            LIMIT_S,
        )
        machine.run(f"pkill -s {session}", check=False)

    def remove(self):
        for machine in self.machines:
            machine.run(
                f"pkill -KILL -fx '{self.pattern}'; pkill -KILL -s {','.join(self.bystanders[machine])}",
                check=False,
            )
        super().remove()
        for machine in self.machines:
            machine.run(f"rm -rf /opt/{self.name} /opt/other /run/{self.name}; userdel -f {self.name}")
            machine.run(f"dpkg --purge {' '.join(DOWNLOADS)}")


def test_readme_example_sees_each_copy(hosts, install):
    files = {"/opt/app/ctl": CTL, "/opt/app/appd": DAEMON, "/opt/app/rotation": ROTATION}
    files |= {"/opt/other/job": NOTES_SIGNALS, "/opt/other/appd": NOTES_SIGNALS}
    prepare = "useradd -r app; install -D /bin/sleep /opt/other/bin/appd"
    app = install(Shape("app", [], files, parts=(), prepare=prepare), App)
    app.first.run(ENABLE)
    app.second.run(JOIN.replace("node1", app.first.address))
    app.second.reboot()
    for machine in app.machines:
        apt(machine, "install --no-download logrotate")
        app.bystanders[machine] = [in_background(machine, f"exec {line}") for line in BYSTANDERS]
    app.wait_settled()
    time.sleep(LIMIT_S)
    app.settle()
    assert app.alarm_count() == 0

    for line in STARTS:
        app.assert_copy_is_noticed(app.settle()[1], line)
    for line in STARTS:
        app.assert_copy_is_noticed(app.settle()[0], line)
        # Each of these counts as a crash, and a crash loop would keep check from being OK.
        app.wait_settled()
        app.first.run(
            "mariadb -e \"DELETE FROM galera_lease.event WHERE lease = 'app' AND what = 'crashed'\""
        )
    app.settle()
    for machine, pids in app.bystanders.items():
        states = machine.run(f"! cat /tmp/signalled && ps -o state= -p {','.join(pids)}").stdout.split()
        assert len(states) == 10 and "T" not in states


class Memcached(App):
    pattern = "memcached -d .*"


def test_memcached_changes_its_user_and_moves(hosts, install):
    [enable] = [block for block in code_blocks(GUIDE) if "memcached" in block]
    start = re.search(r"--promote '(.*?)'", enable)[1]
    cache = install(Shape("cache", [], {}, parts=(), prepare="useradd -r cache"), Memcached)
    first, second = cache.machines
    for machine in cache.machines:
        apt(machine, "install --no-download memcached")
        machine.run("systemctl disable --now memcached")
    first.run(f"install -d -o cache /run/cache; {start}; until [ -s /run/cache/pid ]; do sleep 0.1; done")
    first.run(enable)
    second.run(JOIN.replace("node1", first.address).replace("--lease app", "--lease cache"))
    second.reboot()
    cache.settle()
    assert second.run("stat -c %U /run/cache").stdout == "cache\n"
    second.run(start)
    # If the search finds it before the check hook does, each raises the alarm.
    wait_for("the copy's end", lambda: cache.alarm_count() > 0 and not cache.daemons(second), LIMIT_S)
    time.sleep(11)  # R4: for one ttl, a host that has returned takes no free lease
    cache.move_to(second)
    assert cache.settle()[0] is second
    answer = second.run("bash -c 'exec 3<>/dev/tcp/127.0.0.1/11211; echo version >&3; head -n 1 <&3'")
    assert answer.stdout.startswith("VERSION")
    cache.run(second, "drill --force-stop --yes")
