"""A fake server on loopback asks for the password in clear text, and must not get it."""

import concurrent.futures
import contextlib
import os
import pathlib
import socket
import struct
import subprocess
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from cluster.certificates import Authority  # noqa: E402
from members.sidecars import BINARY, BUILD, CONNECTOR_RESTRICTS_AUTH  # noqa: E402

PASSWORD = b"a-long-secret"
MYSQL, PROTOCOL_41, SSL, SECURE_CONNECTION, PLUGIN_AUTH = 1, 1 << 9, 1 << 11, 1 << 15, 1 << 19
OLD_CONNECTOR = {"LD_PRELOAD": str(BUILD / "tests/lib/libold_connector.so")}


def packet(number, payload):
    return struct.pack("<I", len(payload) | number << 24) + payload


def serve(listener, plugin, capabilities):
    """Greets, then switches to PLUGIN, then denies access. Returns all that the clients have sent."""
    first = plugin if plugin == b"caching_sha2_password" else b"mysql_native_password"  # as MySQL greets
    flags = capabilities | PROTOCOL_41 | SECURE_CONNECTION | PLUGIN_AUTH
    greeting = (
        b"\x0a10.11.14-MariaDB\0"
        + bytes(4)
        + b"12345678\0"
        + struct.pack("<HBHHB", flags & 0xFFFF, 45, 2, flags >> 16, 21)
        + bytes(10)
        + b"123456789012\0%s\0" % first
    )
    data = b"\x05Password:" if plugin == b"dialog" else b"12345678901234567890\0"
    answers = (
        packet(0, greeting),
        packet(2, b"\xfe" + plugin + b"\0" + data),
        packet(4, b"\xff" + struct.pack("<H", 1045) + b"#28000Access denied"),
    )
    received = b""
    with contextlib.suppress(OSError):  # until the listener is shut down
        while client := listener.accept()[0]:
            with contextlib.suppress(OSError), client:
                for answer in answers:
                    client.sendall(answer)
                    received += client.recv(4096)
    return received


def run_against_fake_server(command, plugin, environment=None, capabilities=0):
    """Runs COMMAND(port). Returns its output, and what the server has received."""
    with socket.create_server(("127.0.0.1", 0)) as listener, concurrent.futures.ThreadPoolExecutor() as pool:
        received = pool.submit(serve, listener, plugin, capabilities)
        try:
            done = subprocess.run(
                command(listener.getsockname()[1]),
                env=os.environ | (environment or {}),
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=30,
            )
        finally:
            listener.shutdown(socket.SHUT_RDWR)
    assert done.returncode != 0
    return done.stderr, received.result()


def list_verb(directory, tls=False, option=""):
    def command(port):
        (directory / "password").write_bytes(PASSWORD)
        (directory / "password").chmod(0o600)
        (directory / "x.conf").write_text(
            f'name = "x"; endpoints = ("127.0.0.1:{port}"); password_file = "{directory}/password";\n'
            f'run_dir = "{directory}/run"; user = "lease"; controller_command = "/bin/true";\n'
            + (f'tls_ca = "{Authority(directory).certificate}";\n' if tls else "")
            + option
        )
        return [BINARY, "list", "--config", directory / "x.conf"]

    return command


@pytest.mark.parametrize("plugin", [b"mysql_clear_password", b"dialog"])
def test_mariadb_client_sends_clear_password(plugin):
    """The control for the other tests."""

    def client(port):
        return ["mariadb", "--no-defaults", "--skip-ssl", "-h127.0.0.1", f"-P{port}", b"-p" + PASSWORD]

    assert PASSWORD in run_against_fake_server(client, plugin)[1]


@pytest.mark.parametrize("plugin", [b"mysql_clear_password", b"dialog"])
def test_password_is_not_sent_in_clear(tmp_path, plugin):
    message, received = run_against_fake_server(list_verb(tmp_path), plugin)
    assert PASSWORD not in received
    assert ("restricted_auth" if CONNECTOR_RESTRICTS_AUTH else "TCP without TLS is refused") in message
    assert "MySQL" not in message


def test_old_connector_does_not_connect_without_tls(tmp_path):
    message, received = run_against_fake_server(list_verb(tmp_path), b"mysql_clear_password", OLD_CONNECTOR)
    assert received == b""
    assert (
        "TCP without TLS is refused" in message
        and "do: use the server's unix socket, or set tls_ca" in message
    )


def test_old_connector_demands_tls_on_loopback(tmp_path):
    message, received = run_against_fake_server(
        list_verb(tmp_path, tls=True), b"mysql_clear_password", OLD_CONNECTOR
    )
    assert PASSWORD not in received
    assert "the server does not support it" in message


def test_refused_login_of_a_proxy_keeps_its_advice(tmp_path):
    """A proxy for MariaDB may greet as MySQL, too."""
    message, _ = run_against_fake_server(
        list_verb(tmp_path, tls=not CONNECTOR_RESTRICTS_AUTH), b"mysql_native_password", capabilities=MYSQL
    )
    assert ("do: check user and" if CONNECTOR_RESTRICTS_AUTH else "do: check the server's") in message


@pytest.mark.parametrize("option", ["", "standalone = true;"])
def test_mysql_login_is_refused_without_tls(tmp_path, option):
    """That plugin would encrypt the password with any key that the server sends."""
    message, received = run_against_fake_server(list_verb(tmp_path, option=option), b"caching_sha2_password")
    assert "Access denied" not in message and PASSWORD not in received
    assert (
        "does not allow" if CONNECTOR_RESTRICTS_AUTH and not option else "without TLS is refused"
    ) in message


def first_enable(directory, *flags):
    (directory / "password").write_bytes(PASSWORD)
    (directory / "password").chmod(0o600)
    return [BINARY, "enable", "--dry-run", "--lease", "no-such-lease", "--command", "/bin/sleep 987", *flags]


@pytest.mark.parametrize("with_password", [True, False])
@pytest.mark.parametrize("flags", [[], ["--no-tls"]], ids=["default", "no_tls"])
def test_first_login_is_in_clear_only_on_request(tmp_path, flags, with_password):
    """127.1 is loopback, but not in a form that we know, so it counts as another host."""
    login = ["--user", "the-admin"] + ["--password-file", tmp_path / "password"] * with_password
    message, received = run_against_fake_server(
        lambda port: first_enable(tmp_path, "--endpoint", f"127.1:{port}", *login, *flags),
        b"mysql_native_password",
    )
    assert (b"the-admin" in received) == (bool(flags) and CONNECTOR_RESTRICTS_AUTH), message
    assert flags or not with_password or ("add --tls-ca FILE" in message and "add --no-tls" in message)


def test_verb_does_not_shut_down_openssl(tmp_path):
    """After a failed handshake, the connection's thread may still be freeing its errors."""
    probe = {"LD_PRELOAD": str(BUILD / "tests/lib/libexit_probe.so")}
    command = list_verb(tmp_path, tls=True, option=f'tls_fingerprint = "{":".join(["AB"] * 20)}";')
    message, _ = run_against_fake_server(command, b"dialog", probe, SSL)
    assert "TLS" in message and "OpenSSL works" in message
