"""The example of docs/hooks.md: a daemon with a start script, a stop script and a pid file."""

import re

from leases import Lease
from product import ROOT
from shapes import WORK, Shape

README = (ROOT / "README.md").read_text()
PAGE = (ROOT / "docs/hooks.md").read_text()
[CTL] = re.findall(r"(?ms)^```sh\n(#!/bin/sh\n# /opt/app/ctl\n.*?)^```", PAGE)
[ENABLE] = re.findall(r"(?m)^ +(galera-lease enable --lease app --promote .*\\\n.*\n)", PAGE)
[JOIN] = re.findall(r"(?m)^    (scp .*?) +#", README)
STOP_S = 2  # how long the daemon needs after SIGTERM


class ScriptLease(Lease):
    """Each test has its own name in place of the page's "app"."""

    def __init__(self, fleet, name):
        self.name = name
        self.ctl, self.pid_file = f"/opt/{name}/ctl", f"/run/{name}/{name}.pid"
        files = {
            self.ctl: self.renamed(CTL),
            f"/opt/{name}/appd": f"#!/bin/sh\nexec /opt/{name}/lib/appd {name}.main {STOP_S}\n",
        }
        prepare = f"useradd -r {name}; install -D {WORK} /opt/{name}/lib/appd; chown -R {name} /opt/{name}"
        super().__init__(fleet, Shape(name, [], files, prepare=prepare))

    def renamed(self, text):
        return re.sub(r"\bapp\b", self.name, text)

    def start_copy(self, machine, user=None):
        """As the old start at boot would."""
        machine.run(
            f"install -d -o {self.name} /run/{self.name}; systemd-run --collect --wait -u old-{self.name} "
            f"-p KillMode=process -p User={user or self.name} {self.ctl} start"
        )
        self.wait_work(machine)

    def runs(self, machine):
        return machine.run(f"pgrep -f '^/opt/{self.name}/lib/appd'", check=False).stdout.split()

    def remove(self):
        self.paths.add(f"etc/galera-lease/{self.name}.key")
        for machine in self.machines:  # a stale pid file can keep a test's own check from confirming the stop
            machine.run(f"pkill -KILL -f '^/opt/{self.name}/'; rm -f {self.pid_file}", check=False)
        super().remove()
        for machine in self.machines:
            machine.run(f"rm -rf /opt/{self.name} /run/{self.name}; userdel -f {self.name}")
