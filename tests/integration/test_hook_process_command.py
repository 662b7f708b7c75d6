"""The hook `process` as a script: the forms of COMMAND, and what it logs about a dead controller."""

import pathlib
import shutil
import subprocess
import sys
import time

import pytest
from program import BUILD, HOOK_DIR

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from members.hook_host import RUNNING, STARTS_NOTHING, STOPPED, Host, make_host  # noqa: E402

COMMANDS = {
    "no_quotes": b"COMMAND=DIR/controller --in foreground\n",
    "some_quotes": b'COMMAND="DIR/controller" --in "foreground"\n',
    "a_blank_before": b"COMMAND= DIR/controller --in foreground\n",
    "env_and_no_quotes": b"COMMAND=env HOME=/tmp DIR/controller --in foreground\n",
    "variables_and_no_quotes": b"A=DIR B=foreground\nCOMMAND=$A/controller --in ${B}\n",
    "crlf_and_no_quotes": b"COMMAND=DIR/controller --in foreground\r\nLOG=/dev/null\r\n",
    # Valid shell syntax has the same meaning as in the shell.
    "two_on_a_line": b'LOG=/nowhere/log\nCOMMAND=DIR/controller\\ --in\\ foreground LOG="DIR/own log"\n',
    "a_default": b"COMMAND=${CMD:-DIR/controller --in foreground}\n",
    "a_substitution": b'COMMAND="DIR/controller $(echo "--in foreground")"; LOG=/dev/null\n',
    "two_lines": b'COMMAND="DIR/controller \\\n  --in foreground"  # it\'s the one\n',
    "ulimit_and_include": b'. /etc/os-release\nulimit -n 100 && COMMAND="DIR/controller --in foreground"\n',
}


@pytest.mark.parametrize("form", COMMANDS)
def test_command_forms_are_started(tmp_path, form):
    for host in make_host(tmp_path, "process"):
        host.conf.write_bytes(COMMANDS[form].replace(b"DIR", str(tmp_path).encode()))
        assert host.run("promote") == (0, "")
        assert host.is_running()


def test_promote_fails_without_command(tmp_path):
    host = Host(tmp_path, "process")
    assert host.run("promote") == (1, f"CONF cannot be read: No such file or directory. {STARTS_NOTHING}\n")
    host.conf.write_text('COMMAND=""\n')
    code, message = host.run("promote")
    assert code == 1 and "does not set COMMAND" in message


def test_program_is_found_through_link(tmp_path):
    """Without GALERA_LEASE_LIBEXECDIR, as from an older sidecar."""
    hooks = tmp_path / "libexec/hooks"
    hooks.mkdir(parents=True)
    shutil.copy(BUILD / "sidecar/controller/libexec/galera-lease-process", hooks.parent)
    (tmp_path / "link").symlink_to(shutil.copy(HOOK_DIR / "process", hooks))
    variables = {"HOOK": "check", "NAME": "cmon", "MEMBER": "node1", "RUNDIR": tmp_path, "STATEDIR": tmp_path}
    environment = {f"GALERA_LEASE_{name}": value for name, value in variables.items()}
    assert subprocess.run([tmp_path / "link"], env=environment, check=False).returncode == STOPPED


def test_last_output_of_dead_controller_is_logged_once(tmp_path):
    """The controller's last output appears once in the sidecar's log, unless a hook stopped the
    controller."""
    for host in make_host(tmp_path, "process"):
        host.conf.write_text("COMMAND=\"sh -c 'echo one; echo the password is wrong; exit 1'\"\n")
        assert host.run("promote") == (0, "")
        until = time.monotonic() + 20
        while (result := host.run("check")) == (RUNNING, ""):
            assert time.monotonic() < until
        assert result == (
            STOPPED,
            "the controller has ended. The last line in DIR/controller.log: the password is wrong\n",
        )
        assert host.run("check") == (STOPPED, "")
        for stop in ("demote", "fence"):
            host.conf.write_text(host.config_text)
            assert host.run("promote") == (0, "") and host.is_running()
            assert host.run(stop) == (0, "")
            assert host.run("check") == (STOPPED, "")
            host.called.unlink()
