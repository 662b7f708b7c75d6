"""Sidecars under test: real processes in their host's namespace, with real hooks."""

import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time

from database.accounts import let_root_serve
from faults.freezer import freeze

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", ROOT / "build"))
BINARY = BUILD / "sidecar/cli/galera-lease"
HOOK_DIR = BUILD / "hooks"
LIBEXEC = BUILD / "sidecar/controller/libexec"
TICKER = BUILD / "tests/lib/ticker"
# For enable, which refuses a program that runs anywhere on this machine.
UNUSED_PROGRAM = "/usr/bin/tsort"
# With an older Connector/C, sidecars refuse TCP without TLS.
CONNECTOR_RESTRICTS_AUTH = subprocess.call(["pkg-config", "--atleast-version=3.3", "libmariadb"]) == 0
# A text with {verb} that has missed advise(). The two exceptions belong to the option http_redirect.
RAW_ADVICE = re.compile(r"(?<![$%]){(?!address}|port})[a-z][a-z -]+}")


def boottime_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


SCALED_FROM_S = 5  # A timeout of this length only waits for an event, and does not check speed.
# Multiplies such timeouts, for busy machines. It is 1 where they should expire.
timeout_factor = int(os.environ.get("TIMEOUT_FACTOR", 3))
# Delays each controller's first tick, so that a test that checks too early fails.
LATE_MS = int(os.environ.get("LATE_MS", 0))
closest_wait = {"used": 0.0, "what": ""}  # This test's successful wait that came closest to its timeout.


def open_to_all_users(directory):
    for parent in (directory, *directory.parents):
        assert not parent.name.startswith("pytest-of-"), f"the next pytest that starts would close {parent}"
        if str(parent).startswith("/tmp/"):
            parent.chmod(0o755)


def wait_for(what, condition, timeout, strict=False):
    """Returns condition() once it is true. After `timeout` seconds, raises an error that names `what`. With
    `strict`, the timeout is not extended."""
    started = time.monotonic()
    limit = timeout * (timeout_factor if timeout >= SCALED_FROM_S and not strict else 1)
    while True:
        value = condition()
        took = time.monotonic() - started
        if value:
            if took / limit > closest_wait["used"]:
                closest_wait.update(used=took / limit, what=what)
            return value
        if took > limit:
            raise TimeoutError(f"{what}: not within {limit} s")
        time.sleep(0.01 if strict or took < 1 else 0.03)  # the CPU limits how many tests run at once


def wait_value(what, read, accept, timeout):
    """Returns the first value of read() that is true and that accept() accepts."""
    return wait_for(what, lambda: value if accept(value := read()) else None, timeout)


# Explicit times, as divisors of the ttl. They give an urgent stop more time than the defaults do.
TTL_DIVISORS = {
    "renew": 10,
    "demote_budget": 4,
    "kill_budget": 10,
    "margin": 20,
    "poll": 40,
    "check_budget": 10,
}


class Raw(str):
    """An option's value that is written to the configuration without quoting."""


class Sidecar:
    def __init__(self, group, node, name=None, directory=None, **options):
        self.group = group
        self.node = node
        self.name = name or f"m{node.index}"
        self.dir = group.dir / (directory or self.name)
        self.dir.mkdir()
        self.state = self.dir / "state"
        self.run = group.memory / self.dir.name / "run"
        self.run.parent.mkdir(exist_ok=True)
        self.log = self.dir / "log"
        self.ticks = self.dir / "ticks"
        self.trace = self.dir / "trace"  # None: no trace
        self.process = None
        self.binary = BINARY
        self.environment = {}
        self.cwd = None
        self.prefix = []  # a command that executes the sidecar and the verbs
        self.derived_times = False  # True: derive the times from the ttl
        self.ignore_stalls = False  # set after a freeze, which the sidecar would report as a stall
        self.command = f"{TICKER} {self.ticks}" + (f" --late {LATE_MS}" if LATE_MS else "")
        self.endpoints = None  # its own node's socket, then the others
        self.options = {"ttl": "6s", "check_interval": "500ms", "restarts": 0, "stop_timeout": "3s"} | options
        self.hook = {h: str(HOOK_DIR / "process") for h in ("promote", "demote", "fence", "check")}

    def times(self):
        """The default values of the time options. Empty with derived_times or a quick ttl."""
        ttl = re.fullmatch(r"([0-9]+)(m?s)", self.options["ttl"])
        if self.derived_times or "quick_ttl" in self.options or not ttl:
            return {}
        ttl_ms = int(ttl[1]) * (1 if ttl[2] == "ms" else 1000)
        return {name: f"{ttl_ms // part}ms" for name, part in TTL_DIVISORS.items()}

    def write_config(self):
        self.state.mkdir(exist_ok=True)
        (self.state / "process.conf").write_text(f'COMMAND="{self.command}"\n')
        standalone = {"standalone": True} if self.group.lab.standalone else {}
        nodes = [self.node] + [n for n in self.group.lab.nodes if n is not self.node and not standalone]
        endpoints = self.endpoints or [f"unix:{nodes[0].socket}"] + [f"{n.address}:3306" for n in nodes[1:]]
        plain = CONNECTOR_RESTRICTS_AUTH or "tls" in self.options
        tls = {"tls": False} if plain else {"tls_ca": str(self.group.lab.authority.certificate)}
        settings = (
            {
                "name": self.group.lease,
                "member": self.name,
                "address": self.node.address,
                "user": "sidecar",
                "password_file": str(self.group.dir / "password"),
                **tls,
                **standalone,
                "state_dir": str(self.state),
                "run_dir": str(self.run),
                "libexec_dir": str(LIBEXEC),
            }
            | self.times()
            | self.hook
            | self.options
        )
        lines = [f"{k} = {v if isinstance(v, Raw) else json.dumps(v)};" for k, v in settings.items()]
        lines.append(f"endpoints = ({', '.join(json.dumps(e) for e in endpoints)});")
        self.config = self.dir / "config"
        self.config.write_text("\n".join(lines) + "\n")

    def give_files_to(self, owner, password_file):
        subprocess.run(["chown", "-R", owner, self.dir, self.run.parent, password_file], check=True)

    def start(self):
        if self.group.sabotage:
            self.group.sabotage(self)
        self.write_config()
        recording = ["--trace", str(self.trace)] if self.trace else []
        self.process = subprocess.Popen(
            [
                *self.prefix,
                "nsenter",
                f"--net=/run/netns/{self.node.ns}",
                str(self.binary),
                "run",
                "--config",
                str(self.config),
                *recording,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=open(self.log, "ab"),
            start_new_session=True,
            env=os.environ | self.environment,
            cwd=self.cwd,
        )
        return self

    def cli(self, *args, timeout=30, inside=False):
        """Runs a verb. With INSIDE it runs on the member's host, which can reach the TCP endpoints."""
        where = self.node.inside() if inside else []
        done = subprocess.run(
            [*self.prefix, *where, str(BINARY), *args[0].split(), "--config", str(self.config), *args[1:]],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            timeout=timeout,
        )
        assert not RAW_ADVICE.search(done.stdout + done.stderr), f"no advise(): {done}"
        return done

    def status(self):
        try:
            status = json.loads((self.run / "status.json").read_text())
        except (OSError, ValueError):
            return {}
        return status if status["pid"] == self.process.pid else {}  # ignore the file of an earlier run

    def role(self):
        return self.status().get("role")

    def wait_joined(self, timeout=10):
        """Waits for a follower that the others can see. The role alone does not prove that: a sidecar
        becomes a follower before it has reached the database."""
        row = (
            "SELECT 1 FROM galera_lease.member "
            "WHERE lease = %s AND name = %s AND role NOT IN ('boot', 'ended')"
        )
        wait_for(
            f"{self.name} as a follower with a member row",
            lambda: self.node.causal(row, (self.group.lease, self.name)) and self.role() == "follower",
            timeout,
        )

    def guardian(self):
        return self.status().get("guardian_pid") or 0

    def signal(self, number):
        if number == signal.SIGSTOP:
            self.ignore_stalls = True
            freeze(self.process.pid)
        else:
            self.process.send_signal(number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.process.wait()

    def terminate(self, timeout=30):
        self.signal(signal.SIGTERM)
        return self.process.wait(timeout)

    def replay(self):
        """The result of replaying the member's trace. None if the core took no step."""
        if not self.trace or "event=role " not in self.log_text():
            return None
        done = subprocess.run(
            [str(self.binary), "replay", "--json", str(self.trace)],
            capture_output=True,
            text=True,
            timeout=60,
        )
        if done.returncode == 0:
            return json.loads(done.stdout)
        result = json.loads(done.stdout or "{}")
        # A signal can interrupt a write and leave half a line. All earlier lines were compared.
        if (
            self.process.returncode in (-signal.SIGKILL, -signal.SIGABRT)
            and result.get("what") == "the trace is cut off in this line"
        ):
            return result
        report = subprocess.run(
            [str(self.binary), "replay", str(self.trace)], capture_output=True, text=True, timeout=60
        )
        raise AssertionError(f"{self.name}: replay: exit {done.returncode}: {report.stdout}{report.stderr}")

    def log_text(self):
        return self.log.read_text() if self.log.exists() else ""

    def starts(self):
        """Every controller process that ever ticked: (pid, epoch, first tick, last tick)."""
        found = {}
        if self.ticks.exists():
            for line in self.ticks.read_text().splitlines():
                parts = line.split()
                if len(parts) == 3:
                    at, pid, epoch = map(int, parts)
                    first = found.get((pid, epoch), (at, at))[0]
                    found[(pid, epoch)] = (first, at)
        return [(pid, epoch, first, last) for (pid, epoch), (first, last) in found.items()]


class Group:
    """The sidecars of one lease. Each test has a new lease, which is free at once."""

    def __init__(self, lab, directory, lease):
        self.lab = lab
        self.dir = directory
        # The loop writes to run_dir itself, because that is memory on a host. On a disk it would stall.
        lab.memory.mkdir(exist_ok=True)
        self.memory = pathlib.Path(tempfile.mkdtemp(dir=lab.memory))
        self.memory.chmod(0o755)
        self.lease = lease
        self.sabotage = None  # called with each member before it starts
        (directory / "password").write_text("secret\n")
        (directory / "password").chmod(0o600)
        self.members = []
        self.replayed = None

    def add(self, index, **options):
        self.members.append(Sidecar(self, self.lab.nodes[index - 1], **options))
        return self.members[-1]

    def add_on(self, host, **options):
        """A member on a host without a node."""
        member = Sidecar(self, host, **options)
        member.endpoints = [f"{node.address}:3306" for node in self.lab.nodes]
        self.members.append(member)
        return member

    def init(self):
        first = self.members[0]
        first.write_config()
        done = first.cli("init", "--socket", str(first.node.socket))
        assert done.returncode == 0, done.stderr
        let_root_serve(first.node, self.lease)
        return self

    def start(self):
        for m in self.members:
            m.start()
        return self

    def loop_stalls(self):
        """Name -> the longest time that a callback blocked the loop, in seconds, without waits for a CPU.
        Skips sidecars that were frozen, or that run with preloaded code or a sanitizer."""
        if "SANITIZED" in os.environ:
            return {}
        stalls = {}
        for m in self.members:
            status = m.status() if m.process and not m.ignore_stalls and not m.environment else {}
            if status:  # else it ended before it wrote one, or was never started
                stalls[m.name] = status["loop_stall_own_max_us"] / 1e6
        return stalls

    def leader(self):
        """The running member that reports the role leader. The highest epoch wins: a frozen member's status
        is old."""
        leading = [m for m in self.members if m.role() == "leader" and m.process.poll() is None]
        return max(leading, key=lambda m: m.status().get("epoch", 0), default=None)

    def wait_leader(self, timeout=20, other_than=None):
        return wait_for("a leader", lambda: m if (m := self.leader()) is not other_than else None, timeout)

    def wait_followers(self):
        """Waits until one member leads and all others have joined."""
        leader = self.wait_leader(10)
        for member in self.members:
            if member is not leader:
                member.wait_joined()

    def leftovers(self):
        """The group's processes that still run: (pid, command line)."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):  # glob() fails if a process ends meanwhile
            process = pathlib.Path("/proc", pid)
            try:
                cmdline = (process / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
            except OSError:
                continue
            if self._names_own_file(cmdline) or self._is_guardian(process, cmdline):
                found.append((int(pid), cmdline.strip()))
        return found

    def _names_own_file(self, text):
        return f"{self.dir}/" in text or f"{self.memory}/" in text

    def _is_guardian(self, process, cmdline):
        """A guardian's arguments are only numbers, so identify it by the group's lock that it holds."""
        if "galera-lease-guardian" not in cmdline:
            return False
        try:
            return any(self._names_own_file(str(fd.readlink())) for fd in (process / "fd").iterdir())
        except OSError:
            return False  # it has just ended

    def kill_leftovers(self):
        """Kills the processes that a sabotage left alive."""
        for pid, _ in self.leftovers():
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass

    def end(self):
        for m in self.members:
            if m.process and m.process.poll() is None:
                m.signal(signal.SIGCONT)
                m.signal(signal.SIGTERM)
        for m in self.members:
            if m.process:
                try:
                    m.process.wait(30)
                except subprocess.TimeoutExpired:
                    m.kill()

    def replay(self):
        """Replays each sidecar's trace and returns the results. Call it after end()."""
        if self.replayed is None:
            self.replayed = [result for result in (m.replay() for m in self.members if m.process) if result]
        return self.replayed
