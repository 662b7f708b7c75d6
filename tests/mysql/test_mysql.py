"""Every verb recognizes a real MySQL server (GALERA_LEASE_MYSQLD), and reports that it is not supported."""

import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from sidecars import BINARY, HOOK_DIR, LIBEXEC, wait_for  # noqa: E402

REASON = ("--reason", "a test")
VERBS = [
    ("list",),
    ("check",),
    ("history",),
    ("step-down", *REASON),
    ("switchover", "--to", "m2", *REASON),
    ("stop", *REASON),
    ("start",),
    ("restart",),
    ("hold", "--for", "1m", *REASON),
    ("unhold",),
    ("init",),
    ("release", "--i-stopped-it", *REASON),
    ("forget", "--member", "m2", *REASON),
    ("alarm", "ack", *REASON),
]
UNSUPPORTED = r"the server is MySQL[^\n]*, which is not supported"
USERS = "CREATE USER lease IDENTIFIED {0} BY 'secret';\nALTER USER root@localhost IDENTIFIED {0} BY '';\n"
# With MySQL's default method, the login fails. With the older one it succeeds, and the server reports its
# version.
METHODS = {
    "default": ("", [], UNSUPPORTED),
    "native": (
        "WITH mysql_native_password",
        ["--default-authentication-plugin=mysql_native_password"],
        r"the server is MySQL 8\.0\.\d+, which is not supported",
    ),
}


@pytest.fixture(scope="module", params=METHODS)
def server(request):
    """Yields its endpoints, and the message that it causes."""
    method, options, message = METHODS[request.param]
    with tempfile.TemporaryDirectory(prefix="gl-mysql-") as name, socket.socket() as port:
        directory = pathlib.Path(name)
        port.bind(("127.0.0.1", 0))
        number = port.getsockname()[1]
        port.close()
        (directory / "users.sql").write_text(USERS.format(method))
        mysqld = [
            os.environ["GALERA_LEASE_MYSQLD"],
            "--no-defaults",
            "--user=root",
            f"--datadir={directory}/data",
            f"--log-error={directory}/error.log",
            "--innodb-flush-method=nosync",
        ]
        subprocess.run([*mysqld, "--initialize-insecure"], check=True)
        process = subprocess.Popen(
            [
                *mysqld,
                *options,
                f"--socket={directory}/socket",
                "--mysqlx=OFF",
                "--bind-address=127.0.0.1",
                f"--port={number}",
                f"--init-file={directory}/users.sql",
            ]
        )
        try:
            wait_for("MySQL", lambda: "ready for connections" in (directory / "error.log").read_text(), 60)
            yield {"socket": f"unix:{directory}/socket", "tcp": f"127.0.0.1:{number}"}, message
        finally:
            process.kill()
            process.wait()


@pytest.fixture(params=["socket", "tcp"])
def config(request, server, tmp_path):
    (tmp_path / "password").write_text("secret\n")
    (tmp_path / "password").chmod(0o600)
    hooks = "".join(f'{hook} = "{HOOK_DIR}/process";\n' for hook in ("promote", "demote", "fence", "check"))
    (tmp_path / "process.conf").write_text('COMMAND="/bin/sleep 600"\n')
    (tmp_path / "x.conf").write_text(
        f'name = "x"; endpoints = ("{server[0][request.param]}"); user = "lease";\n'
        f'password_file = "{tmp_path}/password"; libexec_dir = "{LIBEXEC}";\n'
        f'state_dir = "{tmp_path}"; run_dir = "{tmp_path}/run";\n{hooks}'
    )
    return tmp_path / "x.conf"


def run(*args, wrapper=()):
    return subprocess.run(
        [*wrapper, BINARY, *args],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=60,
    )


@pytest.mark.parametrize("verb", VERBS, ids=lambda verb: verb[0])
def test_verb_reports_unsupported_mysql(server, config, verb):
    done = run(*verb, "--config", config)
    assert done.returncode != 0 and re.search(server[1], done.stdout), done.stdout
    assert "use a Galera cluster of MariaDB" in done.stdout


def test_enable_reports_unsupported_mysql(server, config):
    """It reads only /etc/galera-lease, so it gets an /etc of its own."""
    layers = config.parent / "etc"
    script = (
        f"mkdir {layers} && mount -t tmpfs own {layers} && mkdir {layers}/upper {layers}/temporary && "
        f"mount -t overlay own -o lowerdir=/etc,upperdir={layers}/upper,workdir={layers}/temporary /etc && "
        'install -D -m 644 "$0" /etc/galera-lease/x.conf && exec "$@"'
    )
    done = run("enable", "--dry-run", "--lease", "x", wrapper=["unshare", "-m", "sh", "-c", script, config])
    assert done.returncode != 0 and re.search(server[1], done.stdout), done.stdout


def test_first_enable_reports_unsupported_mysql(server):
    path = server[0]["socket"].removeprefix("unix:")
    done = run("enable", "--dry-run", "--lease", "x", "--command", "/bin/sleep 600", "--socket", path)
    assert done.returncode != 0 and re.search(server[1], done.stdout), done.stdout


def test_sidecar_reports_unsupported_mysql_and_does_not_lead(server, config):
    with subprocess.Popen([BINARY, "run", "--config", config], stderr=subprocess.PIPE, text=True) as sidecar:
        try:
            wait_for("the status", lambda: re.search(server[1], run("status", "--config", config).stdout), 10)
            wait_for("a follower", lambda: "follower" in run("status", "--config", config).stdout, 10)
        finally:
            sidecar.terminate()
        assert re.search(server[1], sidecar.stderr.read())
