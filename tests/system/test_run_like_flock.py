"""`run --` wraps a command as flock(1) does (R38.1). Each test runs under both, and expects the same."""

import contextlib
import os
import pathlib
import pty
import signal

import pytest
from members.commands import finish, launch, wrapper
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.sidecars import wait_for

pytestmark = pytest.mark.ci


@pytest.fixture
def wrappers(hosts, tmp_path):
    """Without --close, flock would pass on its lock file."""
    return ["flock", "--close", str(tmp_path / "lock")], wrapper(hosts[0])


def in_shell(script, wrap):
    """SCRIPT has the wrapper as "$@"."""
    return finish(launch(["bash", "-c", script, "bash", *wrap]))[:2]


SIGNALS = "grep -E '^Sig(Ign|Blk)' /proc/self/status"
BLOCK_USR1 = "env --block-signal=USR1 --ignore-signal=PIPE"
SCRIPTS = {
    "descriptors": "\"$@\" sh -c 'cat $0; echo three >&3; ls /proc/$$/fd' <(echo secret) 3>&1",
    "signals": f'nohup {BLOCK_USR1} "$@" {SIGNALS}',
    "limits": 'ulimit -Sn 321; nice -n 3 "$@" sh -c "ulimit -Sn; nice"',
    "deleted directory": 'cd $(mktemp -d); rmdir $PWD; "$@" /bin/echo ran',
    "group": 'test "$("$@" cut -d " " -f 5,6 /proc/self/stat)" = "$(cut -d " " -f 5,6 /proc/$$/stat)"',
    "closed pipe": '"$@" yes | head -1; echo ${PIPESTATUS[0]}',
    "timeout": 'timeout 1 "$@" sh -c "trap \'echo trap\' TERM; sleep 30" | cat; echo $((SECONDS / 15))',
}


def test_scripts_see_no_difference(wrappers):
    for name, script in SCRIPTS.items():
        theirs, ours = (in_shell(script, wrap) for wrap in wrappers)
        assert ours == theirs and ours[0] == 0, name


def test_directory_that_the_user_may_not_enter(hosts, tmp_path):
    one = hosts[0]
    one.give_files_to("nobody", one.group.dir / "password")
    one.prefix = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
    (tmp_path / "closed").mkdir(0o700)
    done = finish(launch([*wrapper(one), "readlink", "/proc/self/cwd"], cwd=tmp_path / "closed"))
    assert done == (0, f"{tmp_path}/closed\n", "")


@contextlib.contextmanager
def on_terminal(script, wrap):
    """Yields the shell, and the keyboard. The wrapped command has said "up"."""
    keyboard, terminal = pty.openpty()
    shell = launch(["setsid", "--ctty", "bash", "-c", script, "bash", *wrap], stdin=terminal, stderr=terminal)
    assert shell.stdout.readline() == "up\n"
    yield shell, keyboard
    os.close(keyboard)
    os.close(terminal)


@pytest.mark.parametrize("trap", ["", "trap 'exit 0' INT;"])
def test_ctrl_c_ends_the_calling_script(wrappers, trap):
    for wrap in wrappers:
        script = f'"$@" sh -c "{trap} echo up; while :; do sleep 0.1; done"; echo went on'
        with on_terminal(script, wrap) as (shell, keyboard):
            os.write(keyboard, b"\x03")
            assert finish(shell)[:2] == (-signal.SIGINT, ""), wrap


def test_command_has_the_terminal_and_ctrl_z_stops_it(wrappers):
    def state(pid):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0]

    command = "echo up; echo $$; read word </dev/tty; echo $word"
    for wrap in wrappers:
        script = f"set -m; \"$@\" sh -c '{command}'; echo stopped $?; read; fg >/dev/null; echo ended $?"
        with on_terminal(script, wrap) as (shell, keyboard):
            pid = int(shell.stdout.readline())
            os.write(keyboard, b"\x1a")
            assert shell.stdout.readline() == f"stopped {128 + signal.SIGTSTP}\n"
            wait_for("the stop", lambda: state(pid) == "T", 5)
            os.write(keyboard, b"\ntyped\n")
            assert finish(shell)[:2] == (0, "typed\nended 0\n"), wrap
