"""A directory in which a shipped hook runs without a sidecar.

A script replaces mariadb, and keeps the scheduler's state in a file. The hook `process` starts a real
controller, which logs how it was called."""

import pathlib
import subprocess
import time

from members.sidecars import BUILD, HOOK_DIR

RUNNING, STOPPED = 0, 3
DASH, BASH = "dash", "bash --posix"  # what /bin/sh is on most hosts
STARTS_NOTHING = "Nothing is started"
STATE_UNKNOWN = "So the hook cannot tell whether"

# The fake server is a file that contains "ON 0" or "OFF 0". The defaults file must exist.
MARIADB = r"""#!/bin/sh
for word in "$@"; do
    case $word in
    --defaults-file=*) defaults=${word#*=} ;;
    --socket=*) socket=${word#*=} ;;
    esac
done
read -r statement
echo "${socket##*/} $statement" >>"$TOOLS/statements"
[ -e "$defaults" ] || { echo "Could not open required defaults file: $defaults" >&2; exit 1; }
[ -f "$socket" ] ||
    { echo "ERROR 2002 (HY000): Can't connect to local server through socket '$socket' (2)" >&2; exit 1; }
case $statement in
*@@GLOBAL.event_scheduler*) cat "$socket" ;;
"SET GLOBAL event_scheduler = "*) echo "${statement##* } 0" >"$socket" ;;
esac
"""


CONTROLLER = r"""#!/bin/sh
printf '%s|' "$0" "$@" >"$TOOLS/called.new"
mv "$TOOLS/called.new" "$TOOLS/called"
exec /bin/sleep 600
"""


class Host:
    def __init__(self, directory, hook):
        self.dir, self.name = directory, hook
        self.conf = directory / f"{hook}.conf"
        self.server = directory / "mysqld.sock"
        self.called = directory / "called"
        tools = {"mariadb": MARIADB, "sleep": "#!/bin/sh\n", "controller": CONTROLLER}
        for tool, text in tools.items():
            (directory / tool).write_text(text)
            (directory / tool).chmod(0o755)
        (directory / "bash").mkdir()
        (directory / "bash/sh").symlink_to("/bin/bash")

    def run(self, kind, shell=DASH):
        """(exit code, output)"""
        bash = f"{self.dir}/bash:" if shell == BASH else ""  # for hooks that call "sh"
        environment = {
            "PATH": f"{bash}{self.dir}:/usr/bin:/bin",
            "LANG": "C.UTF-8",
            "TOOLS": str(self.dir),
            "GALERA_LEASE_NAME": "cmon",
            "GALERA_LEASE_MEMBER": "node1",
            "GALERA_LEASE_HOOK": kind,
            "GALERA_LEASE_LIBEXECDIR": str(BUILD / "sidecar/controller/libexec"),
            "GALERA_LEASE_RUNDIR": str(self.dir),
            "GALERA_LEASE_STATEDIR": str(self.dir),
            "GALERA_LEASE_BUDGET_MS": "3000",
        }
        # kills what the hook runs, too
        command = ["timeout", "-s", "KILL", "20", *shell.split(), str(HOOK_DIR / self.name)]
        done = subprocess.run(
            command,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout.replace(str(self.conf), "CONF").replace(str(self.dir), "DIR")

    def is_running(self):
        """Whether the resource that promote starts is up."""
        if self.name == "process":
            return self.controller_is_running()
        return self.server.read_text() == "ON 0\n"

    def controller_is_running(self):
        """Whether the recorded process is alive. If so, asserts that it got the expected arguments."""
        record = self.dir / "process.started"
        pid = record.read_text().split()[1] if record.exists() else "-"
        try:
            state = pathlib.Path("/proc", pid, "stat").read_text().rpartition(")")[2].split()[0]
        except OSError:
            return False
        if state in "ZX":
            return False
        until = time.monotonic() + 20
        while not self.called.exists():
            assert time.monotonic() < until, "the controller was never called"
            time.sleep(0.01)
        assert self.called.read_text() == f"{self.dir}/controller|--in|foreground|"
        return True


VALID_CONFIG = {
    "event-scheduler": 'SOCKET="DIR/mysqld.sock"\n',
    "process": 'COMMAND="DIR/controller --in foreground"\nLOG="DIR/own.log"\n',
}


def make_host(directory, hook):
    host = Host(directory, hook)
    host.server.write_text("OFF 0\n")
    host.config_text = VALID_CONFIG[hook].replace("DIR", str(directory))
    try:
        yield host
    finally:
        if hook == "process":
            assert host.run("fence")[0] == 0
