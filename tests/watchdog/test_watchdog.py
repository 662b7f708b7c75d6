"""What a watchdog is for, and what must never end in a reset. Judged from outside: QEMU says when the guest was reset, and the
database when its lease was renewed. A boot takes seconds, so a guest goes through several cases. Odd drivers: unit/test_watchdog.c."""
import json
import time

import pytest
from sidecars import wait_for

TTL_S = 12
# Under emulation a hook needs many times as long as on a host.
BUDGETS = {"renew": "500ms", "demote_budget": "3s", "kill_budget": "3s", "check_budget": "1500ms"}
FAULTS = {"missing": "there is no watchdog there", "nowayout": "(nowayout)", "busy": "another program uses it"}
DRIVER = "/sys/bus/pci/drivers/i6300*"


class Member:
    """A sidecar in the guest."""

    def __init__(self, group, guest, watchdog, lease, port):
        self.guest, self.port, self.required = guest, port, watchdog == "required"
        self.dir = f"/{watchdog}"
        settings = {"name": lease, "member": "guest", "user": "sidecar", "password_file": "/etc/password", "tls": False,
                    "ttl": f"{TTL_S}s", "state_dir": f"{self.dir}/state", "run_dir": f"{self.dir}/run", "libexec_dir": "/opt",
                    "restarts": 3, "stop_timeout": "10s", "controller_command": f"/opt/ticker /data/{watchdog}", "watchdog": watchdog,
                    "http_listen": f"127.0.0.1:{port}"} | BUDGETS
        lines = [f"{name} = {json.dumps(value)};" for name, value in settings.items()]
        guest.write("/etc/password", "secret\n", 0o600)
        guest.write(f"{self.dir}/conf", "\n".join([*lines, f'endpoints = ("{group.lab.nodes[0].address}:3306");', ""]))

    def start(self):
        self.pid = int(self.guest.run(f"/opt/galera-lease run --config {self.dir}/conf 2>>{self.dir}/log & echo $!").split()[-1])
        return self

    def stop(self):
        self.guest.run(f"kill -TERM {self.pid}; wait {self.pid}", 30)

    def cli(self, words):
        return self.guest.run(f"/opt/galera-lease {words} --config {self.dir}/conf", 30)

    def log(self):
        return self.guest.run(f"cat {self.dir}/log")

    def status(self):
        """Empty until this very process has written one."""
        text = self.guest.run(f"cat {self.dir}/run/status.json 2>/dev/null")
        said = json.loads(text[text.index("{"):text.rindex("}") + 1]) if "{" in text else {}
        return said if said.get("pid") == self.pid else {}

    def wait(self, what, condition):
        def look():
            time.sleep(0.2)  # the guest has one slow CPU
            said = self.status()
            return said and condition(said) and said
        try:
            return wait_for(what, look, 30)
        except TimeoutError as error:
            raise AssertionError(f"{error}\n{self.log()}") from None

    def leads(self, armed=True):
        return self.wait("a leader", lambda s: s["role"] == "leader" and not s["starting"] and s["watchdog"]["armed"] == armed)

    def signal_both(self, name):
        """Freezes both processes first, so that neither reacts to the other's death."""
        both = f"{self.pid} {self.status()['guardian_pid']}"
        return f"kill -STOP {both}; kill -{name} {both}"

    def metrics(self):
        return self.guest.run(f"wget -q -O - http://127.0.0.1:{self.port}/metrics | grep ^galera_lease_watchdog")

    def assert_says(self, fault):
        text = FAULTS[fault]
        self.wait(fault, lambda s: text in s["watchdog"]["fault"] and not s["watchdog"]["armed"])
        assert text in self.guest.run(f"grep 'event=watchdog.*armed=' {self.dir}/log | tail -n 1")
        assert any(line.startswith("watchdog:") and text in line for line in self.cli("status").splitlines())
        checked = " ".join(self.cli("check").split())
        assert text in checked and ("This member does not lead" if self.required else "This host is not reset") in checked
        assert f'fault="{fault}"}} 1' in self.metrics()


@pytest.fixture
def member(group, guest):
    group.add(2, ttl=f"{TTL_S}s")
    group.init()
    return Member(group, guest, "required", group.lease, 8001)


def device(guest, attribute="state"):
    return guest.run(f"cat /sys/class/watchdog/watchdog0/{attribute}")


def assert_disarmed(guest):
    wait_for("the magic close", lambda: device(guest) == "inactive", 10)


def row(group, column):
    return group.lab.nodes[0].query(f"SELECT {column} FROM galera_lease.lease WHERE name = %s", (group.lease,))[0][0]


def assert_reset_before_the_deadline(guest, group):
    """The deadline is counted from the last renewal that the database has."""
    reset = wait_for("the reset", guest.was_reset, 3 * TTL_S)
    renewed = float(row(group, "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', renewed_at)")) / 1e6 - time.time() + time.monotonic()
    early = renewed + 0.99 * TTL_S - reset
    print(f"reset {early:.2f} s before the deadline")
    assert 0 < early < TTL_S + 1


@pytest.mark.full
def test_no_orderly_end_is_a_reset(member, guest):
    guest.boot()
    first = member.start().leads()

    # A new guardian, a reload that cannot switch it off, and a hold that outlasts the ttl.
    guest.run(f"kill -9 {first['guardian_pid']}")
    guest.run(f"cp {member.dir}/conf /conf; sed -i '/^watchdog/d' {member.dir}/conf; kill -HUP {member.pid}")
    member.wait("the reload", lambda s: s["reload"] != first["reload"] and s["guardian_pid"] not in (0, first["guardian_pid"]))
    guest.run(f"cp /conf {member.dir}/conf")
    member.cli("hold --for 10m --reason test")
    member.wait("a long time-out", lambda s: s["hold_left_ms"] and int(device(guest, "timeout")) > TTL_S)
    guest.run(f"ip route add unreachable {guest.node.address}; sleep {TTL_S + 1}; ip route del {guest.node.address}", 30)
    member.cli("unhold")
    member.wait("a short time-out", lambda s: not s["hold_left_ms"] and int(device(guest, "timeout")) < TTL_S)
    assert member.leads()["epoch"] == first["epoch"] and device(guest) == "active"

    # An upgrade: the files are replaced, then the service is restarted.
    guest.run("for f in /opt/galera-lease*; do cp $f /new; mv /new $f; done")
    member.stop()
    assert_disarmed(guest)
    member.start().leads()

    # The sidecar is killed: its guardian stops the controller, then the device.
    guest.run(f"kill -9 {member.pid}; wait")
    assert_disarmed(guest)
    assert guest.run("pidof ticker") == ""
    member.start().leads()

    # A reboot: every process gets SIGTERM at once.
    guest.run("kill -TERM -1; wait", 30)
    assert_disarmed(guest)
    guest.type("reboot -f")
    wait_for("the reboot", lambda: "SHUTDOWN" in guest.events, 20)
    assert not guest.was_reset()


def test_controller_in_the_hands_of_the_kernel(member, guest, group):
    """The controller hangs in a disk write, so even SIGKILL cannot end it. Then the database is lost."""
    guest.boot()
    guest.run("dd if=/dev/zero of=/disk bs=1M count=8; mke2fs -F /disk; mount -o loop /disk /data")
    member.start().leads()
    guest.run(f"fsfreeze --freeze /data; ip route add unreachable {guest.node.address}")
    assert_reset_before_the_deadline(guest, group)


@pytest.mark.full
def test_devices_then_both_are_frozen(member, guest, group):
    """A fault is named everywhere. With "required" the member does not lead, with "automatic" it does."""
    other = Member(group, guest, "automatic", group.lease + ".2", 8002)
    group.add(3, name="other").options["name"] = group.lease + ".2"
    group.members[-1].write_config()
    assert group.members[-1].cli("init", "--socket", str(guest.node.socket)).returncode == 0
    guest.boot()

    guest.run("rmmod i6300esb")
    member.start().assert_says("missing")
    guest.run("insmod /modules/i6300esb.ko nowayout=1")
    member.assert_says("nowayout")
    guest.run("rmmod i6300esb")
    other.start().leads(armed=False)
    other.assert_says("missing")

    # A device comes, and the other lease gets it first.
    guest.run(f"kill -STOP {member.status()['guardian_pid']}; insmod /modules/i6300esb.ko")
    other.leads()
    guest.run(f"kill -CONT {member.status()['guardian_pid']}")
    member.assert_says("busy")
    assert row(group, "epoch") == 0 and guest.run("ls /data | cat") == "automatic"
    other.stop()
    member.leads()
    assert "fault" not in member.metrics()

    # The device disappears while the member leads.
    guest.run(f"cd {DRIVER}; echo 0000:* >unbind; cd /")
    gone = time.monotonic()
    member.wait("a step-down", lambda s: s["role"] == "follower")
    member.assert_says("missing")
    assert row(group, "state") == "free" and guest.run("pidof ticker") == ""
    time.sleep(max(0, gone + TTL_S - time.monotonic()))
    assert not guest.was_reset()

    # The device returns, and resets the guest.
    guest.run("rmmod i6300esb; insmod /modules/i6300esb.ko")
    member.leads()
    guest.type(member.signal_both("STOP"))
    assert_reset_before_the_deadline(guest, group)


def test_both_are_killed(member, guest, group):
    guest.boot()
    member.start().leads()
    orphan = f"/opt/galera-lease-guardian --orphan {group.lease} {member.dir}/run {member.dir}/state"
    gone = "wait; while pidof galera-lease-guardian; do sleep 0.1; done"

    # Under systemd ExecStopPost kills the controller, and stops the device.
    guest.run(f"{member.signal_both('KILL')}; {gone}; {orphan}")
    assert device(guest) == "inactive" and guest.run("pidof ticker") == ""
    member.start().leads()

    # If it knows of no controller, it confirms nothing.
    guest.type(f"{member.signal_both('KILL')}; {gone}; mkdir /only; cp {member.dir}/run/watchdog /only; "
               + orphan.replace(f"{member.dir}/run", "/only"))
    assert_reset_before_the_deadline(guest, group)
