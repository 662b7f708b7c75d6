"""A sidecar in the guest, and assertions about its watchdog."""

import json
import time

from members.sidecars import wait_for

TTL_S = 12
# Under emulation a hook needs many times as long as on a host.
BUDGETS = {"renew": "500ms", "demote_budget": "3s", "kill_budget": "3s", "check_budget": "1500ms"}
FAULTS = {
    "missing": "there is no watchdog there",
    "nowayout": "(nowayout)",
    "busy": "another program uses it",
    "too-slow": "too long for margin",
    "undescribed": "the time of its reset is unknown",
}


class Member:
    """A sidecar in the guest."""

    def __init__(self, group, guest, watchdog, lease, port):
        self.guest, self.port, self.required = guest, port, watchdog == "required"
        self.dir = f"/{watchdog}"
        settings = {
            "name": lease,
            "member": "guest",
            "user": "sidecar",
            "password_file": "/etc/password",
            "tls": False,
            "ttl": f"{TTL_S}s",
            "state_dir": f"{self.dir}/state",
            "run_dir": f"{self.dir}/run",
            "libexec_dir": "/opt",
            "restarts": 3,
            "stop_timeout": "10s",
            "controller_command": f"/opt/ticker /data/{watchdog}",
            "watchdog": watchdog,
            "http_listen": f"127.0.0.1:{port}",
        } | BUDGETS
        lines = [f"{name} = {json.dumps(value)};" for name, value in settings.items()]
        guest.write("/etc/password", "secret\n", 0o600)
        lines.append(f'endpoints = ("{group.lab.nodes[0].address}:3306");')
        guest.write(f"{self.dir}/conf", "\n".join([*lines, ""]))

    def start(self):
        output = self.guest.run(f"/opt/galera-lease run --config {self.dir}/conf 2>>{self.dir}/log & echo $!")
        self.pid = int(output.split()[-1])
        return self

    def stop(self):
        self.guest.run(f"kill -TERM {self.pid}; wait {self.pid}", 30)

    def cli(self, args):
        """The console is a terminal, so the verb would wrap its lines there."""
        verb = f"/opt/galera-lease {args} --config {self.dir}/conf"
        return self.guest.run(f'output=$({verb} 2>&1); code=$?; echo "$output"', 30)

    def exit_code(self):
        """The exit code of the last cli()."""
        return int(self.guest.run("echo $code"))

    def log(self):
        return self.guest.run(f"cat {self.dir}/log")

    def status(self):
        """Empty until the current process has written its status."""
        text = self.guest.run(f"cat {self.dir}/run/status.json 2>/dev/null")
        output = json.loads(text[text.index("{") : text.rindex("}") + 1]) if "{" in text else {}
        return output if output.get("pid") == self.pid else {}

    def wait_status(self, what, condition):
        def poll():
            time.sleep(0.2)  # the guest has one slow CPU
            output = self.status()
            return output and condition(output) and output

        try:
            return wait_for(what, poll, 30)
        except TimeoutError as error:
            raise AssertionError(f"{error}\n{self.log()}") from None

    def wait_leader(self, armed=True):
        return self.wait_status(
            "a leader",
            lambda s: s["role"] == "leader" and not s["starting"] and s["watchdog"]["armed"] == armed,
        )

    def signal_both_command(self, name):
        """Freezes both processes first, so that neither reacts to the other's death."""
        both = f"{self.pid} {self.status()['guardian_pid']}"
        return f"kill -STOP {both}; kill -{name} {both}"

    def metrics(self):
        url = f"http://127.0.0.1:{self.port}/metrics"
        return self.guest.run(f"wget -q -O - {url} | grep ^galera_lease_watchdog")

    def assert_fault_reported(self, fault, advice=""):
        text = FAULTS[fault]
        self.wait_status(fault, lambda s: text in s["watchdog"]["fault"] and not s["watchdog"]["armed"])
        assert text in self.guest.run(f"grep 'event=watchdog.*armed=' {self.dir}/log | tail -n 1")
        status, checked = self.cli("status"), " ".join(self.cli("check").split())
        assert any(line.startswith("watchdog:") and text in line for line in status.splitlines())
        assert advice in status and advice in checked
        assert text in checked
        assert ("This member does not lead" if self.required else "This host is not reset") in checked
        assert f'fault="{fault}"}} 1' in self.metrics()


def watchdog_attribute(guest, attribute="state"):
    return guest.run(f"cat /sys/class/watchdog/watchdog0/{attribute}")


def assert_disarmed(guest):
    wait_for("the magic close", lambda: watchdog_attribute(guest) == "inactive", 10)


def lease_column(group, column):
    query = f"SELECT {column} FROM galera_lease.lease WHERE name = %s"
    return group.lab.nodes[0].query(query, (group.lease,))[0][0]


def assert_reset_before_the_deadline(guest, group, ttl_s=TTL_S):
    """The deadline is counted from the last renewal that the database has."""
    reset = wait_for("the reset", guest.reset_time, 3 * ttl_s)
    renewed_us = lease_column(group, "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', renewed_at)")
    renewed = float(renewed_us) / 1e6 - time.time() + time.monotonic()
    early = renewed + 0.99 * ttl_s - reset
    print(f"reset {early:.2f} s before the deadline")
    assert 0 < early < ttl_s + 1
    return early
