"""The HTTP process: its privileges and its life cycle. No database is needed."""

import ctypes
import http.client
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import time

import pytest
from program import BINARY, BUILD, HOOK_DIR, VALID_CONFIG, needs_root

pytestmark = needs_root

NOBODY, OTHER_UID = 65534, 4711
SECRET = "the-password-of-the-database"
PIDFD_GETFD = 438
libc = ctypes.CDLL(None, use_errno=True)


def wait_for(what, condition, seconds=20):
    end = time.monotonic() + seconds
    while not (found := condition()):
        assert time.monotonic() < end, f"{what}: not within {seconds} s"
        time.sleep(0.02)
    return found


def alive(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


class Sidecar:
    """A sidecar with its own copy of the programs, in a directory that only its user can enter."""

    def __init__(self, directory):
        self.dir, self.process, self.tls = directory, None, False
        shutil.copy(BINARY, directory)
        shutil.copy(HOOK_DIR / "process", directory)
        for name in ("guardian", "launch", "process"):
            shutil.copy(BUILD / f"sidecar/controller/libexec/galera-lease-{name}", directory)
        (directory / "password").write_text(SECRET)
        (directory / "password").chmod(0o600)

    def start(self, *prefix, extra_config="", user=0):
        (self.dir / "conf").write_text(
            VALID_CONFIG.replace(str(HOOK_DIR), str(self.dir))
            + extra_config
            + f'state_dir = "{self.dir}/state"; run_dir = "{self.dir}/run"; libexec_dir = "{self.dir}";\n'
            f'cgroup = "off"; password_file = "{self.dir}/password"; http_listen = "127.0.0.1:80";\n'
        )
        for path in (self.dir, *self.dir.iterdir()):
            os.chown(path, user, user)
        with open(self.dir / "log", "w") as log, open(self.dir / "password") as inherited:
            self.process = subprocess.Popen(
                [*prefix, self.dir / "galera-lease", "run", "--config", self.dir / "conf"],
                stderr=log,
                stdin=subprocess.DEVNULL,
                pass_fds=[inherited.fileno()],
                env=os.environ | {"PWD2": SECRET},
            )
        return self

    def issue_certificate(self, name):
        command = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} "
        command += f"-keyout {name}.key -out {name}.pem"
        subprocess.run(command.split(), cwd=self.dir, check=True, capture_output=True)
        return (self.dir / f"{name}.pem").read_text(), (self.dir / f"{name}.key").read_text()

    def log(self):
        return (self.dir / "log").read_text()

    def get(self, path):
        """(status, body); None: no answer."""
        connection = http.client.HTTPConnection("127.0.0.1", 80, timeout=5)
        try:
            connection.request("GET", path)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def wait_http_pid(self, other_than=None):
        """The pid of the HTTP process, once it answers."""

        def find_pid():
            output = subprocess.run(
                ["pgrep", "-P", str(self.process.pid), "-xf", "galera-lease-http"],
                capture_output=True,
                text=True,
            ).stdout.split()
            return output and int(output[0]) != other_than and self.get("/leader") and int(output[0])

        return wait_for("the HTTP process", find_pid)

    def end(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
            self.process.terminate()
            self.process.wait(20)


@pytest.fixture
def sidecar():
    """Each test has a network of its own, so port 80 is free."""
    assert libc.unshare(0x40000000) == 0  # CLONE_NEWNET
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as directory:
        instance = Sidecar(pathlib.Path(directory))
        yield instance
        instance.end()


def proc_status(pid):
    lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
    return {name: value.split() for name, _, value in (line.partition(":") for line in lines)}


def assert_confined(pid, uid):
    fields = proc_status(pid)
    assert fields["Uid"] == fields["Gid"] == [str(uid)] * 4
    assert {int(fields[f"Cap{kind}"][0], 16) for kind in ("Inh", "Prm", "Eff", "Amb")} == {0}
    assert fields["NoNewPrivs"] == ["1"]
    assert int(fields["Seccomp_filters"][0]) == int(proc_status(os.getpid())["Seccomp_filters"][0]) + 1
    assert os.stat(f"/proc/{pid}/mem").st_uid == 0  # the kernel's mark of a process that is not dumpable
    assert os.getsid(pid) == pid


def test_root_serves_port_80_as_nobody(sidecar):
    pid = sidecar.start("setpriv", "--groups", "0,6").wait_http_pid()
    assert_confined(pid, NOBODY)
    assert proc_status(pid)["Groups"] == []
    assert sidecar.get("/leader") == (503, "not the leader\n")
    for path in ("/", "/status.json", "/metrics", "/status"):
        wait_for(path, lambda: sidecar.get(path)[0] == 200)
    assert "level=warning event=http" not in sidecar.log()


def test_dedicated_account_is_preferred(sidecar):
    (sidecar.dir / "passwd").write_text(f"galera-lease-http:x:{OTHER_UID}:{OTHER_UID}::/:/bin/false\n")
    script = f'mount --bind {sidecar.dir}/passwd /etc/passwd; exec "$@"'
    sidecar.start("unshare", "--mount", "sh", "-c", script, "sh")
    assert_confined(sidecar.wait_http_pid(), OTHER_UID)


def test_unprivileged_sidecar_confines_http_process(sidecar):
    sidecar.start(
        "setpriv",
        f"--reuid={OTHER_UID}",
        f"--regid={OTHER_UID}",
        "--clear-groups",
        "--inh-caps=+net_bind_service",
        "--ambient-caps=+net_bind_service",
        user=OTHER_UID,
    )
    assert_confined(sidecar.wait_http_pid(), OTHER_UID)


def test_failed_user_change_is_logged(sidecar):
    assert_confined(sidecar.start("setpriv", "--bounding-set=-setuid,-setgid").wait_http_pid(), 0)
    wait_for("the warning", lambda: "It runs as root, without capabilities" in sidecar.log())


def test_http_process_inherits_nothing(sidecar):
    pid = sidecar.start().wait_http_pid()
    os.kill(pid, signal.SIGSTOP)  # or it may close a connection during the check
    wait_for("its stop", lambda: proc_status(pid)["State"][0] == "T")
    open_files = {os.readlink(fd) for fd in pathlib.Path(f"/proc/{pid}/fd").iterdir()}
    assert {name for name in open_files if not name.startswith(("anon_inode:[event", "socket:"))} == {
        "/dev/null"
    }
    assert SECRET.encode() not in pathlib.Path(f"/proc/{pid}/environ").read_bytes()
    # "mw": it could make the mapping writable.
    shared = re.findall(
        r"memfd:galera-lease-(\w+).*?VmFlags:([^\n]*)", pathlib.Path(f"/proc/{pid}/smaps").read_text(), re.S
    )
    assert sorted(name for name, _ in shared) == ["board", "page"]
    assert not any({"wr", "mw"} & set(flags.split()) for _, flags in shared)


def test_http_process_restarts_from_the_running_build(sidecar):
    first = sidecar.start().wait_http_pid()
    (sidecar.dir / "new").write_text("#!/bin/sh\nexit 9\n")
    (sidecar.dir / "new").chmod(0o755)
    (sidecar.dir / "new").rename(sidecar.dir / "galera-lease")
    os.kill(first, signal.SIGKILL)
    assert_confined(sidecar.wait_http_pid(other_than=first), NOBODY)
    assert 'error="signal 9" msg="The HTTP process has ended' in sidecar.log()
    assert re.search(r"(?m)^galera_lease_old_build\S* 1$", sidecar.get("/metrics")[1])


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
def test_hung_http_process_ends_with_the_sidecar(sidecar, end):
    pid = sidecar.start().wait_http_pid()
    os.kill(pid, signal.SIGSTOP)
    sidecar.process.send_signal(end)
    sidecar.process.wait(20)
    wait_for("its end", lambda: not alive(pid))
    assert sidecar.get("/leader") is None


def test_frozen_sidecar_is_reported_in_health(sidecar):
    sidecar.start().wait_http_pid()
    sidecar.process.send_signal(signal.SIGSTOP)
    wait_for("the hang in /health", lambda: sidecar.get("/health") == (503, "the sidecar's loop hangs\n"))


@pytest.mark.parametrize(
    "reports",
    [[b"short"], [bytes(9)], [b"\xff" * 8], [bytes(8)] * 100],
    ids=["short", "long", "unknown", "too-many"],
)
def test_malformed_report_ends_only_the_http_process(sidecar, reports):
    pid = sidecar.start().wait_http_pid()
    pidfd = os.pidfd_open(pid)
    with socket.socket(fileno=libc.syscall(PIDFD_GETFD, pidfd, 5, 0)) as channel:
        os.close(pidfd)
        try:
            for report in reports:
                channel.send(report)
        except OSError:
            pass  # the sidecar has closed it already
    sidecar.wait_http_pid(other_than=pid)
    assert sidecar.log().count("The HTTP server listens") < 20


def served_name():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    try:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", 80), 5)) as connection:
            return "new" if b"\x03new" in connection.getpeercert(binary_form=True) else "old"
    except OSError:
        return None


def test_root_only_key_is_reloaded(sidecar):
    """The new key is wrong at first, and is then repaired without a change of size or time."""
    (old_cert, old_key), (new_cert, new_key) = (
        sidecar.issue_certificate("old"),
        sidecar.issue_certificate("new"),
    )
    cert, key = sidecar.dir / "cert", sidecar.dir / "key"
    cert.write_text(old_cert)
    key.write_text(old_key)
    key.chmod(0o600)
    sidecar.start(extra_config=f'http_tls_cert = "{cert}"; http_tls_key = "{key}";')
    assert wait_for("TLS", served_name) == "old"
    key.write_text("x" * len(new_key))
    cert.write_text(new_cert)
    wait_for("the error", lambda: "are no certificate and its key" in sidecar.log())
    assert served_name() == "old"
    written = key.stat().st_mtime_ns
    key.write_text(new_key)
    os.utime(key, ns=(written, written))
    wait_for("the new pair", lambda: served_name() == "new")
