"""The administrator's login takes a socket, a user and a password from the option files, and no more."""

import shutil

import pytest

from members.own_etc import enable
from members.sidecars import UNUSED_PROGRAM

pytestmark = [pytest.mark.ci, pytest.mark.mariadb_only("unix_socket")]

ELSEWHERE = "host = 127.0.0.1\nport = 1\nprotocol = tcp\ninit-command = DO nonsense()\ncompress\n"
PLAN = "--command", UNUSED_PROGRAM, "--dry-run"


@pytest.fixture
def host(group, start_cluster):
    """Root needs a password on this server."""
    member, server = group.add(1), start_cluster()
    member.server, member.prefix = server, ["env", f"HOME={member.dir}"]
    member.write_my_cnf = lambda text: (member.dir / ".my.cnf").write_text(f"[client]\n{ELSEWHERE}{text}\n")
    server.query("GRANT ALL ON *.* TO dba@localhost IDENTIFIED BY 'of-dba' WITH GRANT OPTION")
    server.query("ALTER USER root@localhost IDENTIFIED BY 'of-root'")
    return member


def test_enable_logs_in_as_the_client_does(host):
    socket = f"socket = {host.server.socket}"
    assert "add --socket PATH" in enable(host, *PLAN)[1]
    for login in "password = of-root", "user = dba\npassword = of-dba":
        host.write_my_cnf(f"{socket}\n{login}")
        code, output = enable(host, *PLAN)
        assert code == 0 and f'"unix:{host.server.socket}"' in output, output

    assert "Access denied for user 'root'" in enable(host, *PLAN, "--user", "root")[1]
    assert "/none" in enable(host, *PLAN, "--socket", host.dir / "none")[1]
    (host.dir / "wrong").touch(0o600)
    (host.dir / "wrong").write_text("wrong")
    assert "Access denied" in enable(host, *PLAN, "--password-file", host.dir / "wrong")[1]


def test_password_goes_only_to_the_servers_own_socket(host):
    host.write_my_cnf(f"socket = {host.server.socket}\nuser = dba\npassword = of-dba")
    shutil.chown(host.server.socket, "nobody")
    assert "belongs neither to root nor to mysql" in enable(host, *PLAN)[1]
    assert "Access denied for user 'root'" in enable(host, *PLAN, "--socket", host.server.socket)[1]
