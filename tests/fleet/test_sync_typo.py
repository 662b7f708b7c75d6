"""R24 with Debian's redis and kea: a typo is cured as on one host, by an edit and `systemctl restart`."""

import json
import time

import pytest
from shapes import Shape
from steps import wait_for

CURE_S = 15


class Redis:
    """It writes its data only when it stops. Its start fails while systemd waits for it."""

    unit, config, state = "redis-server.service", "/etc/redis/redis.conf", "/var/lib/redis"
    settings = f"dir {state}\nbind 127.0.0.1\nsave 3600 1\ntimeout 100\n"
    good, typo, better = "timeout 100", "timeuot 200", "timeout 200"

    def prepare(self):
        return f"install -d -o redis -g redis /etc/redis {self.state}"

    def add(self, machine, number):
        return machine.run(f"redis-cli set key{number} x", check=False).stdout == "OK\n"

    def read(self, machine):
        """The setting, and the number of records."""
        words = machine.run("redis-cli config get timeout && redis-cli dbsize", check=False).stdout.split()
        return tuple(int(word) for word in words if word.isdigit())


class Kea:
    """It appends each lease to a file. It ends only after systemd has called it started."""

    unit, config, state = "kea-dhcp4-server.service", "/etc/kea/kea-dhcp4.conf", "/var/lib/kea"
    socket = "/run/kea/kea4-ctrl-socket"
    settings = json.dumps(
        {
            "Dhcp4": {
                "valid-lifetime": 100,
                "control-socket": {"socket-type": "unix", "socket-name": socket},
                "lease-database": {"type": "memfile"},
                "hooks-libraries": [{"library": "HOOK"}],
                "subnet4": [{"id": 1, "subnet": "192.0.2.0/24"}],
            }
        }
    )
    good, typo, better = 'lifetime": 100', 'lifetmie": 200', 'lifetime": 200'

    def prepare(self):
        return f'sed -i "s|HOOK|$(ls /usr/lib/*/kea/hooks/libdhcp_lease_cmds.so)|" {self.config}'

    def ask(self, machine, command, **more):
        text = json.dumps({"command": command} | more)
        done = machine.run(f"echo '{text}' | socat -t 5 - UNIX-CONNECT:{self.socket}", check=False)
        return json.loads(done.stdout or "{}")

    def add(self, machine, number):
        lease = {"ip-address": f"192.0.2.{number}", "hw-address": f"02:00:00:00:00:0{number}"}
        return self.ask(machine, "lease4-add", arguments=lease | {"valid-lft": 9000}).get("result") == 0

    def read(self, machine):
        config, leases = (self.ask(machine, c).get("arguments") for c in ("config-get", "lease4-get-all"))
        return config and leases and (config["Dhcp4"]["valid-lifetime"], len(leases["leases"]))


@pytest.mark.slice
@pytest.mark.parametrize(
    "service, delay_s",
    [
        pytest.param(Redis(), 0, id="redis"),
        pytest.param(Kea(), 0, id="kea"),
        pytest.param(Redis(), 130, id="redis-later"),
        pytest.param(Kea(), 130, id="kea-later"),
    ],
)
def test_corrected_typo_ends_the_outage(install, service, delay_s):
    lease = install(
        Shape(
            f"{service.unit.split('-')[0]}{delay_s}",
            [service.unit],
            {service.config: service.settings},
            parts=(),
            synced=(service.config.rsplit("/", 1)[0], service.state),
            prepare=service.prepare(),
        )
    ).set_up()
    first = lease.first

    def warnings(code):
        listed = json.loads(lease.run(lease.second, "list --json", check=False).stdout)["warnings"]
        return [warning for warning in listed if warning["code"] == code]

    wait_for("the service", lambda: service.add(first, 1), 15)
    first.run(f"sed -i 's/{service.good}/{service.typo}/' {service.config}")
    time.sleep(delay_s)  # long enough to make the snapshot with the typo the proven one
    assert service.add(first, 2)
    first.run(f"systemctl restart {service.unit}", check=False)
    wait_for("a failed start on each host", lambda: len(warnings("start-failed")) == 3, 90)
    [suspects] = wait_for("the advice", lambda: warnings("files-suspect"), 15)
    assert suspects["action"].endswith(f"files restore 1 --lease {lease.name} --path {service.config}")
    print(lease.run(first, "list", check=False).stdout)

    first.run(f"sed -i 's/{service.typo}/{service.better}/' {service.config}")
    corrected = time.monotonic()
    first.run(f"systemctl restart {service.unit}", check=False)
    wait_for("the end of other starts", lambda: {lease.second, lease.third} <= set(lease.followers()), 45)
    wait_for("the service, with both records", lambda: service.read(first) == (200, 2), CURE_S)
    print(f"cured after {time.monotonic() - corrected:.1f} s")

    wait_for("a good start", lambda: len(warnings("start-failed")) == 2, 20)
    lease.move_to(lease.third)
    wait_for("the correction on another host", lambda: service.read(lease.third) == (200, 2), 15)
