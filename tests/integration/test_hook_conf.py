"""Tests the shipped hooks with configuration files as editors save them. Each file must work like the clean
file, or give a clear error.

Scripts replace ip, arping and mariadb, and keep the address or the scheduler's state in a file. The hook
`process` starts a real controller, which logs how it was called."""

import pathlib
import shutil
import subprocess
import time

import pytest
from program import BUILD, HOOK_DIR

RUNNING, STOPPED = 0, 3
DASH, BASH = "dash", "bash --posix"  # what /bin/sh is on most hosts
STARTS_NOTHING = "Nothing is started"
STATE_UNKNOWN = "So the hook cannot tell whether"

IP = r"""#!/bin/sh
here=$TOOLS/addresses
case "$*" in
"-o -4 address show to "*) grep -F " ${6%/32}/" "$here" ;;
"address add "*) echo "2: $5 inet $3 scope global" >>"$here" ;;
"address del "*) grep -vF " $3 " "$here" >"$here.new"; mv "$here.new" "$here" ;;
esac
exit 0
"""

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
        self.addresses = directory / "addresses"
        self.addresses.write_text("")
        self.called = directory / "called"
        tools = {
            "ip": IP,
            "mariadb": MARIADB,
            "arping": "#!/bin/sh\n",
            "sleep": "#!/bin/sh\n",
            "controller": CONTROLLER,
        }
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
            "GALERA_LEASE_LIBEXECDIR": str(BUILD / "sidecar/guardian"),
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
        return (
            "10.0.0.100/24" in self.addresses.read_text()
            if self.name == "floating-ip"
            else self.server.read_text() == "ON 0\n"
        )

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
    "floating-ip": 'ADDRESS="10.0.0.100/24"\nINTERFACE="eth0"\n',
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


def parametrize_fixture(fixture, cases):
    return pytest.mark.parametrize(fixture, cases, indirect=True, ids=["-".join(case) for case in cases])


def cases_of(forms, for_each_hook):
    """All hooks share the code that reads the file (hooks/conf.sh), so one hook is enough for most
    forms."""
    return [
        (hook, form)
        for form in forms
        for hook in (VALID_CONFIG if form in for_each_hook else ["floating-ip"])
    ]


@pytest.fixture
def equivalent_host(request, tmp_path):
    hook, form = request.param
    for host in make_host(tmp_path, hook):
        write_variant(host, EQUIVALENT[form])
        yield host


def write_variant(host, variant):
    """Replaces the valid file by a variant of it."""
    if host.conf.is_dir():
        host.conf.rmdir()
    host.conf.unlink(missing_ok=True)
    if variant == "directory":
        host.conf.mkdir()
    elif isinstance(variant, bytes):
        host.conf.write_bytes(variant.replace(b"VALID", host.config_text.encode()))
    elif variant is not None:
        host.conf.write_bytes(variant(host.config_text))


# ---- equivalent spellings

EQUIVALENT = {
    "crlf": lambda t: t.replace("\n", "\r\n").encode(),
    "byte_order_mark": lambda t: t.encode("utf-8-sig"),
    "both": lambda t: t.replace("\n", "\r\n").encode("utf-8-sig"),
    "cr_alone": lambda t: ("# one\n" + t).replace("\n", "\r").encode(),
    "no_last_newline": lambda t: t.rstrip("\n").encode(),
    "comment_last_without_newline": lambda t: (t + "# the end").encode(),
    "crlf_and_blank_lines": lambda t: ("\n# one\n\n" + t + "\n\n").replace("\n", "\r\n").encode(),
    "latin1_comment": lambda t: ("# für alle\n" + t).encode("latin-1"),
    "no_quotes": lambda t: t.replace('"', "").encode(),
    "exported": lambda t: ("export " + t).encode(),
    # They are shell files.
    "substitution": lambda t: t.replace('="', '="$(echo)', 1).encode(),
    "another_file": lambda t: (t + "ulimit -n 100\n[ -r /nowhere ] && . /nowhere\n").encode(),
    "return": lambda t: (t + "return 1\nSOCKET= ADDRESS=\n").encode(),
    "a_command_that_fails": lambda t: (t + "false\n").encode(),
}


@parametrize_fixture("equivalent_host", cases_of(EQUIVALENT, ["crlf", "no_quotes", "another_file"]))
def test_equivalent_spelling_is_accepted(equivalent_host):
    host = equivalent_host
    assert host.run("check-config") == (0, "")
    assert host.run("check") == (STOPPED, "")
    assert host.run("promote", BASH) == (0, "")
    assert host.is_running()
    assert host.run("check") == (RUNNING, "")
    assert host.run("demote") == (0, "")
    assert not host.is_running()
    assert host.run("check", BASH) == (STOPPED, "")


# ---- unreadable and invalid files

UNREADABLE = {  # the variant, and the expected text in the last line of output
    "directory": ("directory", "CONF cannot be read: Is a directory"),
    "utf16": (
        lambda t: t.encode("utf-16"),
        "CONF cannot be read: it is not plain text, but maybe UTF-16: save it as UTF-8",
    ),
    "utf16_without_mark": (
        lambda t: t.encode("utf-16-be"),
        "CONF cannot be read: it is not plain text, but maybe UTF-16: save it as UTF-8",
    ),
    "quote_not_closed": (b'VALIDX="a\n', "CONF cannot be understood: line "),
    "if_not_closed": (b"VALIDif true; then\n", "CONF cannot be understood: line "),
    "typographic_quotes": (b"VALID(\n", "CONF cannot be understood: line "),
    "unset_variable": (b"VALIDX=$NOWHERE\n", ": NOWHERE: "),
    "unset_variable_and_crlf": (b"VALIDX=$NOWHERE\r\n", ": NOWHERE: "),
    "missing_file": (b"VALID. /nowhere/default\n", "/nowhere/default"),
    "exits": (b"VALIDexit 3\n", "CONF cannot be understood: it ends the shell that reads it"),
}
NOT_SET = ' (is its name misspelt, or is there a blank beside the "="?). '
NO_ADDRESS = f'CONF: ADDRESS "" is not an IPv4 address with a prefix length, like 10.0.0.100/24{NOT_SET}'
INVALID = {
    "floating-ip": {
        "missing": (None, "CONF cannot be read: No such file or directory"),
        "empty": (b"", NO_ADDRESS),
        "misspelt": (b'ADRESS="10.0.0.100/24"\nINTERFACE="eth0"\n', NO_ADDRESS),
        "blanks": (b'ADDRESS = "10.0.0.100/24"\nINTERFACE="eth0"\n', NO_ADDRESS),
        "no_interface": (
            b'ADDRESS="10.0.0.100/24"\nINTERFACE=""\n',
            f'CONF: INTERFACE "" is not a valid interface name{NOT_SET}',
        ),
        "option_as_interface": (
            b'ADDRESS="10.0.0.100/24"\nINTERFACE="-all"\n',
            'CONF: INTERFACE "-all" is not a valid interface name',
        ),
    },
    "event-scheduler": {
        "misspelt": (
            b'SOKET="DIR/mysqld.sock"\n',
            "CONF: line 1 seems meant for SOCKET, but does not set it",
        ),
        "misspelt_after_another": (
            b'DEFAULTS_FILE=/dev/null\nMYSQL_SOCK="DIR/mysqld.sock"\n',
            "CONF: line 2 seems meant for SOCKET, but does not set it",
        ),
        "blanks": (
            b'SOCKET = "DIR/mysqld.sock"\n',
            "CONF: line 1 seems meant for SOCKET, but does not set it",
        ),
        "lower_case": (
            b'socket="DIR/mysqld.sock"\n',
            "CONF: line 1 seems meant for SOCKET, but does not set it",
        ),
        "empty": (b'SOCKET=""\n', "CONF: SOCKET is empty"),
        "no_such_socket": (
            b'SOCKET="/nowhere/mysqld.sok"\n',
            "CONF: no server has ever answered at SOCKET /nowhere/mysqld.sok: "
            "it is misspelt, or its server has not run yet",
        ),
    },
    "process": {
        "missing": (None, "CONF cannot be read: No such file or directory"),
        "empty": (b"", "CONF does not set COMMAND. "),
        "empty_value": (b'\nCOMMAND=""\n', "CONF does not set COMMAND, although line 2 seems to try. "),
        "misspelt": (
            b'# one\nCOMAND="/bin/sleep 600"\n',
            "CONF does not set COMMAND, although line 2 seems to try. ",
        ),
        "blanks": (
            b'COMMAND = "/bin/sleep 600"\n',
            "CONF does not set COMMAND, although line 1 seems to try. ",
        ),
        "no_such_program": (
            b'\nCOMMAND="/usr/sbin/cmmon --nodaemon"\n',
            "CONF: line 2: COMMAND: there is no program /usr/sbin/cmmon, or it is not executable. ",
        ),
        "no_such_name": (
            b"COMMAND=cmmon\n",
            "CONF: line 1: COMMAND: there is no program cmmon, or it is not executable. ",
        ),
        "not_executable": (
            b"COMMAND=/etc/passwd\n",
            "CONF: line 1: COMMAND: there is no program /etc/passwd, or",
        ),
        "directory_as_program": (
            b"COMMAND=/usr/sbin\n",
            "CONF: line 1: COMMAND: there is no program /usr/sbin, or",
        ),
        "no_quotes_and_more": (
            b"# one\nCOMMAND=env A=b /bin/sleep 1 & LOG=/dev/null\n",
            "CONF cannot be understood: line 2: COMMAND: a value with blanks needs quotes around it. ",
        ),
        "no_quotes_and_a_substitution": (
            b"COMMAND=/bin/sleep $(echo 600)\n",
            "CONF cannot be understood: line 1: COMMAND: a value with blanks needs quotes around it. ",
        ),
        "cr_from_another_file": (
            b"\nX=$(printf '600\\r')\nCOMMAND=\"/bin/sleep $X\"\n",
            "CONF: line 3: COMMAND contains a carriage return: "
            "a file that CONF reads has Windows line endings. ",
        ),
    },
}
BROKEN_FILES = cases_of(UNREADABLE, ["directory", "exits"]) + [
    (hook, form) for hook in VALID_CONFIG for form in INVALID[hook]
]


@pytest.fixture
def broken_host(request, tmp_path):
    hook, form = request.param
    for host in make_host(tmp_path, hook):
        host.variant, host.expected = (UNREADABLE | INVALID[hook])[form]
        yield host


@parametrize_fixture("broken_host", BROKEN_FILES)
def test_broken_file_starts_nothing_and_never_reports_stopped(broken_host):
    write_variant(broken_host, broken_host.variant)
    code, message = broken_host.run("check-config")
    assert code == 1 and broken_host.expected.removesuffix(". ") in message.splitlines()[-1], message
    for kind, shell in (("check", DASH), ("demote", BASH), ("promote", DASH), ("promote", BASH)):
        code, message = broken_host.run(kind, shell)
        if broken_host.name == "process" and kind != "promote":  # these need no configuration
            assert (code, message) == (STOPPED if kind == "check" else 0, "")
            continue
        assert code == 1, kind
        last = message.splitlines()[-1]
        assert broken_host.expected in last and last.startswith("CONF"), message
        assert (STARTS_NOTHING if kind == "promote" else STATE_UNKNOWN) in last
    assert not broken_host.is_running() and broken_host.addresses.read_text() == ""


@parametrize_fixture(
    "broken_host",
    [
        case
        for case in BROKEN_FILES
        if case[1] in ["missing", "misspelt", "directory", "quote_not_closed", "unset_variable", "exits"]
    ],
)
def test_controller_is_stopped_although_its_file_broke(broken_host):
    """The state that promote stored is enough to find and stop the controller. Then the lease can be
    released."""
    stop, shell = ("fence", BASH) if broken_host.name == "event-scheduler" else ("demote", DASH)
    expected = (
        broken_host.expected if broken_host.name != "process" else ""
    )  # process stops without a configuration
    broken_host.conf.write_text(broken_host.config_text)
    assert broken_host.run("promote") == (0, "")
    write_variant(broken_host, broken_host.variant)
    code, message = broken_host.run("check", shell)
    assert code == RUNNING and expected in (message.splitlines() or [""])[-1], message
    code, message = broken_host.run(stop, shell)
    assert code == 0 and expected in message, message
    assert not broken_host.is_running()
    assert broken_host.run("check", shell)[0] == STOPPED
    code, message = broken_host.run("promote", shell)
    assert code == 1 and STARTS_NOTHING in message and not broken_host.is_running()


QUOTES = 'the value has the quotes of a word processor: write "..."'
SPACE = "it has a no-break or invisible space: type the line again"
BLANKS = 'it sets nothing: remove the blanks around the "="'
MISREAD = {  # the hook, a line after its valid file, and the error of check-config for that line
    "quotes": ("process", "COMMAND=“/bin/sleep 600”", QUOTES),
    "german_quotes": ("floating-ip", "INTERFACE=„eth0“", QUOTES),
    "space_after": ("process", 'LOG="DIR/log"\u00a0', SPACE),
    "space_before": ("process", '\u00a0\u00a0LOG="DIR/log"', SPACE),
    "space_between_words": ("process", 'COMMAND="/bin/sleep\u00a0600"', SPACE),
    "blanks": ("process", 'LOG = "DIR/log"', BLANKS),
    "blanks_and_a_login": ("event-scheduler", "DEFAULTS_FILE = DIR/my.cnf", BLANKS),
    "log_empty": ("process", "LOG=", "LOG is empty: name a file, or /dev/null"),
    "log_is_a_directory": ("process", "LOG=DIR", "LOG: DIR is a folder: name a file in it"),
    "log_in_missing_directory": (
        "process",
        "LOG=DIR/no/log",
        "LOG: the folder of DIR/no/log: No such file or directory",
    ),
    "in_a_comment": ("process", 'LOG="DIR/voilà" # “the”\u00a0LOG=', None),
}


@pytest.mark.parametrize("form", MISREAD)
def test_line_that_the_shell_misreads_is_refused(tmp_path, form):
    hook, line, expected = MISREAD[form]
    for host in make_host(tmp_path, hook):
        host.conf.write_bytes((host.config_text + line.replace("DIR", str(tmp_path))).encode())
        code, message = host.run("check-config")
        number = len(host.config_text.splitlines()) + 1
        assert (code, message.splitlines()[-1:]) == (
            (1, [f"CONF: line {number}: {expected}"]) if expected else (0, [])
        )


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
    shutil.copy(BUILD / "sidecar/guardian/galera-lease-process", hooks.parent)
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


ADDRESSES = [
    "10.0.0.070/24",
    "010.0.0.1",
    "10.0.0.00",
    "10.0.0.100/024",
    "10.0.0.256",
    "10.0.0.1000",
    "10.0.0.100/33",
    "10.0.0.100/",
    "/24",
    "10.0.0",
    "10.0.0.1.2",
    "10.0.0.1.",
    "10..0.1",
    "10.0.0.1/24/",
    "10.0/0.1/24",
    "fd00::1/64",
    "10.0.0.100 ",
    "vip",
    "10.0.0.*",
]


@pytest.mark.parametrize("address", ADDRESSES)
def test_invalid_address_is_refused(tmp_path, address):
    host = Host(tmp_path, "floating-ip")
    host.conf.write_text(f'ADDRESS="{address}"\nINTERFACE=eth0\n')
    zero = ": a number may not begin with 0" if address in ADDRESSES[:4] else ""
    shown = address if "/" in address else f"{address}/32"
    message = (
        f'CONF: ADDRESS "{shown}" is not an IPv4 address with a prefix length, like 10.0.0.100/24{zero}. '
    )
    assert host.run("promote") == (1, f"{message}{STARTS_NOTHING}\n")
    assert host.run("check") == (1, f"{message}{STATE_UNKNOWN} this host has the address\n")


@pytest.mark.parametrize("address", ["0.0.0.0/0", "255.255.255.255", "10.0.0.1/32", "10.20.30.40/8"])
def test_valid_address_is_accepted(tmp_path, address):
    host = Host(tmp_path, "floating-ip")
    host.conf.write_text(f'ADDRESS="{address}"\nINTERFACE=eth0\n')
    assert host.run("check") == (STOPPED, "")


# ---- a server that is down or has changed


@pytest.fixture
def scheduler_host(tmp_path):
    host = Host(tmp_path, "event-scheduler")
    host.server.write_text("OFF 0\n")
    host.conf.write_text(f'SOCKET="{host.server}"\n')
    return host


def test_vanished_server_counts_as_stopped(scheduler_host):
    assert scheduler_host.run("check") == (STOPPED, "")
    scheduler_host.server.unlink()
    assert scheduler_host.run("check") == (STOPPED, "")
    assert scheduler_host.run("demote") == (0, "")
    code, message = scheduler_host.run("promote")
    assert code == 1 and "2002" in message


def test_scheduler_is_stopped_although_new_login_fails(scheduler_host):
    assert scheduler_host.run("promote") == (0, "")
    scheduler_host.conf.write_text(f'SOCKET="{scheduler_host.server}"\nDEFAULTS_FILE=/nowhere\n')
    code, message = scheduler_host.run("check")
    assert (
        code == RUNNING
        and "with DEFAULTS_FILE /nowhere the server says: Could not open required defaults file" in message
    )
    assert scheduler_host.run("demote")[0] == 0 and scheduler_host.server.read_text() == "OFF 0\n"
    assert scheduler_host.run("check")[0] == STOPPED
    assert scheduler_host.run("promote")[0] == 1 and scheduler_host.server.read_text() == "OFF 0\n"


def test_both_servers_are_checked_after_a_change(scheduler_host):
    """Both servers count until the scheduler has stopped on the first."""
    second = scheduler_host.dir / "second.sock"
    second.write_text("OFF 0\n")
    assert scheduler_host.run("promote") == (0, "")
    scheduler_host.conf.write_text(f'SOCKET="{second}"\n')
    assert scheduler_host.run("check") == (RUNNING, "")
    code, message = scheduler_host.run("promote")
    assert code == 1 and "events still run at DIR/mysqld.sock" in message and second.read_text() == "OFF 0\n"
    assert scheduler_host.run("demote") == (0, "")
    assert scheduler_host.run("check") == (STOPPED, "")
    assert scheduler_host.run("promote") == (0, "") and second.read_text() == "ON 0\n"
    assert scheduler_host.run("fence") == (0, "") and second.read_text() == "OFF 0\n"
    scheduler_host.server.write_text("ON 0\n")  # this server is no longer ours
    second.unlink()
    assert scheduler_host.run("check") == (STOPPED, "")


def test_refused_login_at_new_server_is_not_stopped(scheduler_host):
    assert scheduler_host.run("check") == (STOPPED, "")
    (scheduler_host.dir / "second.sock").write_text("ERROR 1045 (28000): Access denied\n")
    scheduler_host.conf.write_text(f'SOCKET="{scheduler_host.dir}/second.sock"\n')
    assert scheduler_host.run("check") == (
        1,
        "the server at DIR/second.sock says: ERROR 1045 (28000): Access denied. "
        "So the hook cannot tell whether events run here (CONF)\n",
    )
