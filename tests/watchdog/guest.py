"""A small QEMU guest with an emulated watchdog device, which really resets it.

It runs from memory: Debian's kernel, busybox, and the programs under test with this host's libraries. It uses
the network of a lab node, and reaches the database by its address. Its serial console is a root shell."""

import fcntl
import hashlib
import json
import os
import re
import shutil
import struct
import subprocess
import threading
import time

from members.sidecars import BINARY, BUILD, HOOK_DIR, LIBEXEC, TICKER, wait_for

BASE_MODULES = ("watchdog", "e1000", "loop", "crc16", "mbcache", "jbd2", "crc32c_generic", "ext4")
Q35 = ("-M", "q35", "-global", "ICH9-LPC.noreboot=false")
# For each driver: QEMU's options, and the modules that the guest loads.
DEVICES = {
    "i6300esb": (("-device", "i6300esb"), ("i6300esb",)),
    "iTCO_wdt": (Q35, ("lpc_ich", "iTCO_vendor_support", "intel_pmc_bxt", "iTCO_wdt")),
    "wdat_wdt": ((*Q35, "-acpitable", "sig=WDAT,data=wdat"), ("wdat_wdt",)),
    "ipmi_watchdog": (
        ("-device", "ipmi-bmc-sim,id=bmc", "-device", "isa-ipmi-kcs,bmc=bmc"),
        ("ipmi_msghandler", "ipmi_si", "ipmi_watchdog"),
    ),
}
MODULES = (*BASE_MODULES, "softdog", *(module for _, modules in DEVICES.values() for module in modules))
KERNEL = BUILD / f"guest-kernel-{hashlib.sha256(' '.join(MODULES).encode()).hexdigest()[:8]}"
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /dev /run /tmp /var/lib /data
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t cgroup2 cgroup /sys/fs/cgroup
for module in MODULES; do insmod /modules/$module.ko; done
ip link set lo up
ip addr add 10.0.2.15/24 dev eth0
ip link set eth0 up
ip route add default via 10.0.2.2
stty -echo -F /dev/ttyS0
echo the-guest-is-up >/dev/ttyS0
while :; do ash </dev/ttyS0 >/dev/ttyS0 2>&1; done
"""


def fetch_kernel():
    """Downloads Debian's kernel once. The host's kernel may lack the driver, and a container cannot read
    it."""
    KERNEL.parent.mkdir(exist_ok=True)
    with open(KERNEL.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # two workers may run this at once
        if not KERNEL.exists():
            _fetch()


def _fetch():
    new = KERNEL.with_name(f"{KERNEL.name}.{os.getpid()}")
    shutil.rmtree(new, ignore_errors=True)
    new.mkdir(parents=True)
    output = subprocess.run(
        ["apt-cache", "depends", "linux-image-amd64"], check=True, capture_output=True, text=True
    ).stdout
    package = re.search(r"Depends: (linux-image-\S+)", output).group(1)
    subprocess.run(["apt-get", "download", "-q", package], check=True, cwd=new, capture_output=True)
    deb = next(new.glob("*.deb"))
    subprocess.run(["dpkg-deb", "-x", deb, new / "all"], check=True)
    shutil.move(next((new / "all/boot").glob("vmlinuz-*")), new / "vmlinuz")
    for module in MODULES:
        shutil.move(next((new / "all").rglob(f"{module}.ko")), new / f"{module}.ko")
    shutil.rmtree(new / "all")
    deb.unlink()
    new.rename(KERNEL)


def libraries(program):
    output = subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout
    return re.findall(r"(/\S+) \(0x", output)


def pack_initrd(directory):
    """Packs DIRECTORY as the guest's root. It is not compressed, because the guest would need seconds to
    unpack it."""
    names = subprocess.run(["find", ".", "-print0"], cwd=directory, check=True, capture_output=True).stdout
    return subprocess.run(
        ["cpio", "--null", "--create", "--format=newc", "--quiet"],
        cwd=directory,
        input=names,
        check=True,
        capture_output=True,
    ).stdout


def wdat_table() -> bytes:
    """The body of an ACPI table that describes the TCO timer of q35, with its ticks of 600 ms."""

    def register(space: int, size: int, address: int) -> bytes:
        return struct.pack("<BBBBQ", space, 4 << size, 0, size, address)

    reload, control, timer = (register(1, 2, port) for port in (0x660, 0x668, 0x672))
    halt, write, write_time, preserve = 0x800, 2, 3, 0x80
    actions = [
        (1, write, reload, 1, 0x3FF),  # feed
        (6, write_time | preserve, timer, 0, 0x3FF),  # set the time-out
        (9, write | preserve, control, 0, halt),  # start
        (9, write, reload, 1, 0x3FF),
        (11, write | preserve, control, halt, halt),  # stop
        (17, write | preserve, register(0, 3, 0xFED1F410), 0, 0x20),
    ]  # clear NO_REBOOT
    head = struct.pack("<IHBBB3xIIIB3xI", 32, 0xFF, 0xFF, 0xFF, 0xFF, 600, 0x3FF, 4, 0x81, len(actions))
    return head + b"".join(struct.pack("<BB2x12sII", *action) for action in actions)


class Guest:
    def __init__(self, directory, node):
        self.dir = directory
        self.node = node
        self.root = directory / "root"
        self.process = None
        self.console = ""  # all output so far
        self.events = {}  # QEMU's events: name -> time.monotonic() of the first one
        for name in ("bin", "modules", "etc"):
            (self.root / name).mkdir(parents=True)
        self.copy_in("/bin/busybox", "/bin/busybox")
        helpers = [LIBEXEC / f"galera-lease-{name}" for name in ("guardian", "launch", "process")]
        for program in (BINARY, *helpers, TICKER):
            self.copy_program_in(program, f"/opt/{program.name}")
        # hooks/process needs the GNU tools; busybox's shell prefers its own
        for program in ("/bin/sh", "/bin/grep", "/bin/sed"):
            self.copy_program_in(program, program)
        self.copy_in(HOOK_DIR / "process", "/opt/hooks/process")
        for module in MODULES:
            self.copy_in(KERNEL / f"{module}.ko", f"/modules/{module}.ko")
        # The HTTP process loads this library itself, so ldd does not list it.
        loaded = subprocess.check_output(["/sbin/ldconfig", "-p"], text=True)
        http = re.search(r"/\S+/libmicrohttpd\.so\.12$", loaded, re.M)[0]
        self.copy_program_in(http, http)
        self.write("/etc/passwd", "root:x:0:0:root:/:/bin/sh\n")

    def copy_in(self, source, path):
        target = self.root / path[1:]
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, target)

    def copy_program_in(self, source, path):
        self.copy_in(source, path)
        for library in libraries(source):
            if not (self.root / library[1:]).exists():
                self.copy_in(library, library)

    def write(self, path, text, mode=0o644):
        target = self.root / path[1:]
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
        target.chmod(mode)

    def boot(self, driver="i6300esb", blacklist=(), load=()):
        """Can be repeated after end()."""
        options, drivers = DEVICES[driver]
        modules = [module for module in (*BASE_MODULES, *drivers, *load) if module not in blacklist]
        self.console, self.events = "", {}
        self.write("/init", INIT.replace("MODULES", " ".join(modules)), 0o755)
        (self.dir / "wdat").write_bytes(wdat_table())
        (self.dir / "initrd").write_bytes(pack_initrd(self.root))
        for end in ("in", "out"):
            (self.dir / f"qmp.{end}").unlink(missing_ok=True)
            os.mkfifo(self.dir / f"qmp.{end}")
        self.process = subprocess.Popen(
            [
                *self.node.inside(),
                "qemu-system-x86_64",
                "-accel",
                "tcg",
                "-m",
                "512",
                "-display",
                "none",
                "-serial",
                "stdio",
                "-nic",
                "user,model=e1000",
                *options,
                "-action",
                "watchdog=reset",
                "-no-reboot",
                "-kernel",
                str(KERNEL / "vmlinuz"),
                "-initrd",
                str(self.dir / "initrd"),
                "-append",
                "console=ttyS0 quiet panic=-1 cryptomgr.notests no_timer_check",
                "-chardev",
                f"pipe,id=qmp,path={self.dir}/qmp",
                "-mon",
                "chardev=qmp,mode=control",
            ],
            cwd=self.dir,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        threading.Thread(target=self._read_console, daemon=True).start()
        threading.Thread(target=self._record_events, daemon=True).start()
        wait_for(
            "the guest", lambda: "the-guest-is-up" in self.console or self.process.poll() is not None, 60
        )
        self.run("true")

    def _read_console(self):
        while data := os.read(self.process.stdout.fileno(), 65536):
            self.console += data.decode(errors="replace")

    def _record_events(self):
        out = os.open(self.dir / "qmp.out", os.O_RDWR)
        os.write(os.open(self.dir / "qmp.in", os.O_RDWR), b'{"execute": "qmp_capabilities"}\n')
        with open(out, "rb") as lines:
            for line in lines:
                output = json.loads(line)
                if "event" in output:  # use QEMU's time stamp, because this thread may be late
                    stamp = output["timestamp"]
                    age = time.time() - stamp["seconds"] - stamp["microseconds"] / 1e6
                    self.events.setdefault(output["event"], time.monotonic() - age)

    def send_line(self, command):
        self.process.stdin.write(command.encode() + b"\n")
        self.process.stdin.flush()

    def run(self, command, timeout=20):
        """Runs a command, and returns its output."""
        number = time.monotonic_ns()
        begin, end = f"begin{number}", f"end{number}"
        # one line, so that no prompt comes in between
        self.send_line(f"echo begin''{number}; {command}; echo end''{number}")
        wait_for(command, lambda: end in self.console or self.process.poll() is not None, timeout)
        assert end in self.console, f"the guest has ended: {self.console[-2000:]}"
        return self.console.partition(begin)[2].partition(end)[0].replace("\r", "").strip()

    def reset_time(self):
        """The time of the reset, by time.monotonic(). None if there was no reset."""
        return self.events.get("WATCHDOG")

    def end(self):
        if self.process:
            self.process.kill()
            self.process.wait()
