"""Booted Debian containers, each with its own systemd, network address and disk.

They need root, overlayfs and cgroup v2, which may be mounted beside v1."""

import functools
import os
import pathlib
import re
import signal
import subprocess
import time

ADDRESS, ADDRESS_V6 = "10.78.0.", "fd00:78::"
RELEASE = os.environ.get("GALERA_LEASE_FLEET_RELEASE", "bookworm")
# The machines reach no mirror, so they need the package's libraries beforehand.
LIBRARIES = {
    "bullseye": ("libconfig9", "libcurl4", "libmicrohttpd12"),
    "bookworm": ("libconfig9", "libcurl4", "libmicrohttpd12"),
    "trixie": ("libconfig11", "libcurl4t64", "libmicrohttpd12t64"),
}
# For test_sync_programs.py and test_sync_typo.py. Not every mirror still has them for Debian 11.
SYNCED_SERVICES = (
    () if RELEASE == "bullseye" else ("slurmctld", "munge", "icinga2", "redis-server", "kea-dhcp4-server")
)
# For the Ansible role, and the DNS update of docs/hooks.md. Debian 11 runs neither.
OTHER_PROGRAMS = () if RELEASE == "bullseye" else ("python3-apt", "bind9", "bind9-dnsutils")
PACKAGES = (
    "systemd",
    "systemd-sysv",
    "dbus",
    "iproute2",
    "procps",
    "e2fsprogs",
    "mariadb-server",
    "galera-4",
    "rsync",
    "libnss-systemd",
    "libpam-systemd",
    "libmariadb3",
    "libsystemd0",
    "libjansson4",
    "libsmartcols1",
    "openssl",
    "openssh-client",
    "openssh-server",
    "haproxy",
    "curl",
    "cron",
    "at",
    "monit",
    "supervisor",
    "beanstalkd",
    *SYNCED_SERVICES,
    *(["slurm-client"] if SYNCED_SERVICES else []),
    *OTHER_PROGRAMS,
    *LIBRARIES[RELEASE],
)
# Each daemon-reload would run them, and they have nothing to do in a container.
IDLE_GENERATORS = "cryptsetup debug gpt-auto hibernate-resume integritysetup run system-update veritysetup"
APT_LISTS = "var/lib/apt/lists"
BOOT_S = 180  # a busy host; an idle one needs 5
DEBIAN = pathlib.Path(__file__).resolve().parent.parent / "runner/debian"


def command(*args):
    return subprocess.run(args, capture_output=True, text=True, check=True).stdout


def is_of_release(root):
    return f"VERSION_CODENAME={RELEASE}\n" in (root / "etc/os-release").read_text()


def make_base(directory, more_packages=(), downloads=()):
    """Makes the base system that all machines start from. DOWNLOADS: tests install these with apt."""
    assert not directory.exists() or is_of_release(directory), (
        f"{directory} is not {RELEASE}: set GALERA_LEASE_FLEET_BASE to another directory"
    )
    directory.parent.mkdir(parents=True, exist_ok=True)
    lock = "flock", "--close", f"{directory}.lock"  # several fleets share the base
    command(*lock, DEBIAN, "make", directory, RELEASE, *PACKAGES, *more_packages)
    if downloads:
        command(
            *lock, "chroot", directory, "apt-get", "install", "-dy", "--no-install-recommends", *downloads
        )


@functools.cache
def short_package_list(base, name):
    """Only what is installed or downloaded. With all of Debian, each call of apt computes for two seconds."""
    wanted = set(re.findall(r"(?m)^Package: .*", (base / "var/lib/dpkg/status").read_text()))
    wanted |= {f"Package: {deb.name.split('_')[0]}" for deb in base.glob("var/cache/apt/archives/*.deb")}
    entries = (base / APT_LISTS / name).read_text().split("\n\n")
    return "".join(f"{entry}\n\n" for entry in entries if entry.partition("\n")[0] in wanted)


def save_cpu(root, base):
    """The CPU limits how many fleets can run side by side."""
    for path in list((root / APT_LISTS).iterdir()):
        if path.name.endswith(("_Packages", "_Translation-en")):
            path.unlink()
            path.write_text(short_package_list(base, path.name))
    for name in IDLE_GENERATORS.split():
        (root / f"lib/systemd/system-generators/systemd-{name}-generator").unlink(missing_ok=True)


def cgroup_root():
    for line in pathlib.Path("/proc/mounts").read_text().splitlines():
        _, point, kind, *_ = line.split()
        if kind == "cgroup2":
            return pathlib.Path(point)
    raise RuntimeError("there is no cgroup v2 on this host")


class Machine:
    def __init__(self, fleet, number):
        self.fleet, self.name, self.address = fleet, f"h{number}", f"{ADDRESS}{number}"
        self.address_v6 = f"{ADDRESS_V6}{number}"
        self.label = f"{fleet.prefix}{self.name}"
        self.dir = fleet.dir / self.name
        self.root = self.dir / "root"
        self.cgroup = cgroup_root() / self.label
        self.nspawn = None

    def make(self):
        for part in ("upper", "work", "root"):
            (self.dir / part).mkdir(parents=True)
        # volatile: no fsync waits for the host's disk, which all machines share. A power cut keeps the cache.
        command(
            "mount",
            "-t",
            "overlay",
            self.label,
            "-o",
            f"volatile,lowerdir={self.fleet.base},upperdir={self.dir}/upper,workdir={self.dir}/work",
            str(self.root),
        )
        (self.root / "etc/hostname").write_text(self.name + "\n")
        (self.root / "etc/machine-id").write_text("")
        save_cpu(self.root, self.fleet.base)
        bridge, port = self.fleet.bridge, f"p{self.name}"
        command("ip", "netns", "add", self.label)
        command(
            "ip",
            "-n",
            bridge,
            "link",
            "add",
            port,
            "type",
            "veth",
            "peer",
            "name",
            "host0",
            "netns",
            self.label,
        )
        command("ip", "-n", bridge, "link", "set", port, "master", "br0", "up")
        command("ip", "-n", self.label, "link", "set", "lo", "up")
        command("ip", "-n", self.label, "addr", "add", self.address + "/24", "dev", "host0")
        command("ip", "-n", self.label, "link", "set", "host0", "up")
        command("ip", "-n", self.label, "addr", "add", self.address_v6 + "/64", "dev", "host0", "nodad")

    def remove(self):
        if self.nspawn:  # else it may have no link, and that error would hide why
            self.power_off()
        subprocess.run(["umount", "-l", str(self.root)], check=False)
        subprocess.run(["ip", "netns", "del", self.label], check=False)
        end = time.monotonic() + BOOT_S
        for directory in sorted((p for p in self.cgroup.glob("**/") if p.is_dir()), reverse=True):
            while directory.exists():
                try:
                    directory.rmdir()
                except OSError:  # killed processes have not exited yet
                    assert time.monotonic() < end, f"{directory} is still in use"
                    time.sleep(0.05)

    def set_link(self, up):
        command("ip", "-n", self.fleet.bridge, "link", "set", f"p{self.name}", "up" if up else "down")

    def pid1(self):
        """The pid of the machine's init, as this host sees it. None if the machine is off."""
        if not self.nspawn or self.nspawn.poll() is not None:
            return None
        for pid in (
            pathlib.Path(f"/proc/{self.nspawn.pid}/task/{self.nspawn.pid}/children").read_text().split()
        ):
            try:
                status = pathlib.Path(f"/proc/{pid}/status").read_text()
            except OSError:  # it has just ended
                continue
            if status.split("NSpid:")[1].splitlines()[0].split()[-1] == "1":
                return int(pid)
        return None

    def boot(self):
        """Starts the boot, and does not wait for it."""
        self.set_link(True)
        self.cgroup.mkdir(exist_ok=True)
        with open(self.dir / "console", "ab") as console:
            # With --keep-unit, nspawn creates the machine's cgroups below its own.
            self.nspawn = subprocess.Popen(
                [
                    "sh",
                    "-c",
                    'echo 0 >"$0/cgroup.procs" && exec "$@"',
                    str(self.cgroup),
                    "systemd-nspawn",
                    "--quiet",
                    "--boot",
                    "--directory",
                    str(self.root),
                    "--machine",
                    self.label,
                    "--register=no",
                    "--keep-unit",
                    f"--network-namespace-path=/run/netns/{self.label}",
                    "--capability=CAP_NET_ADMIN",
                    "--resolv-conf=off",
                    "--timezone=off",
                    "--link-journal=no",
                    "--console=pipe",
                ],
                env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=console,
                start_new_session=True,
            )

    def wait_up(self):
        end = time.monotonic() + BOOT_S
        while self.run("systemctl is-system-running", check=False).stdout.strip() not in (
            "running",
            "degraded",
        ):
            assert time.monotonic() < end, (
                f"{self.name} does not come up: {(self.dir / 'console').read_text(errors='replace')[-2000:]}"
            )
            time.sleep(0.1)

    def run(self, text, check=True, timeout=180):
        """Runs a shell command in the machine."""
        pid = self.pid1()
        if pid is None:
            assert not check, f"{self.name} is off"
            return subprocess.CompletedProcess(text, 255, "", "off")
        # Enter a cgroup of the machine, so that the command's children belong to the machine.
        scope = self.cgroup / "payload/command.scope"
        enter = (
            f'mkdir -p "{scope}"; echo 0 >"{scope}/cgroup.procs"; exec nsenter -t {pid} -m -u -i -n '
            "-p -C -r -w env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "
            'HOME=/root TERM=dumb LANG=C.UTF-8 sh -c "$0"'
        )
        done = subprocess.run(
            ["sh", "-c", enter, text], capture_output=True, text=True, timeout=timeout, check=False
        )
        assert not check or done.returncode == 0, (
            f"{self.name}: {text}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        )
        return done

    def run_offline(self, text):
        """Runs a shell command on the disk of a machine that is off."""
        command("chroot", str(self.root), "sh", "-c", text)

    def power_off(self):
        """Simulates a power cut."""
        pid = self.pid1()
        self.set_link(False)
        if pid:
            os.kill(pid, signal.SIGKILL)  # this kills all its processes
        if self.nspawn:
            self.nspawn.wait(30)
        self.nspawn = None

    def shut_down(self):
        """The first half of a reboot."""
        self.run("systemctl reboot", check=False)  # the shutdown may kill this shell
        self.nspawn.wait(120)  # with --keep-unit, nspawn does not boot again

    def reboot(self):
        """Shuts down cleanly, then starts the next boot."""
        self.shut_down()
        self.boot()


class Fleet:
    def __init__(self, directory, base, count=3):
        self.dir, self.base, self.prefix = directory, base, f"gl{os.getpid()}"
        self.bridge = self.prefix + "br"
        self.machines = [Machine(self, n) for n in range(1, count + 1)]

    def make(self, more_packages=(), downloads=()):
        make_base(self.base, more_packages, downloads)
        command("ip", "netns", "add", self.bridge)
        command("ip", "-n", self.bridge, "link", "add", "br0", "type", "bridge")
        command("ip", "-n", self.bridge, "link", "set", "br0", "up")
        for machine in self.machines:
            machine.make()

    def remove(self):
        for machine in self.machines:
            machine.remove()
        subprocess.run(["ip", "netns", "del", self.bridge], check=False)
