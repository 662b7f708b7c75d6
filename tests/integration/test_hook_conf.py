"""Tests the shipped hooks with configuration files as editors save them. Each file must work like the clean
file, or give a clear error."""

import os
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from members.hook_host import (  # noqa: E402
    BASH,
    DASH,
    RUNNING,
    STARTS_NOTHING,
    STATE_UNKNOWN,
    STOPPED,
    VALID_CONFIG,
    make_host,
)


def parametrize_fixture(fixture, cases):
    return pytest.mark.parametrize(fixture, cases, indirect=True, ids=["-".join(case) for case in cases])


def cases_of(forms, for_each_hook):
    """All hooks share the code that reads the file (hooks/conf.sh), so one hook is enough for most
    forms."""
    return [
        (hook, form)
        for form in forms
        for hook in (VALID_CONFIG if form in for_each_hook else ["event-scheduler"])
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
    elif variant == "fifo":
        os.mkfifo(host.conf)
    elif isinstance(variant, bytes):
        host.conf.write_bytes(variant.replace(b"VALID", host.config_text.encode()))
    elif variant is not None:
        host.conf.write_bytes(variant(host.config_text))


# ---- equivalent spellings

EQUIVALENT = {
    "crlf": lambda t: t.replace("\n", "\r\n").encode(),
    "byte_order_mark": lambda t: t.encode("utf-8-sig"),
    "byte_order_mark_and_crlf": lambda t: t.replace("\n", "\r\n").encode("utf-8-sig"),
    "cr_alone": lambda t: ("# one\n" + t).replace("\n", "\r").encode(),
    "no_last_newline": lambda t: t.rstrip("\n").encode(),
    "comment_last_without_newline": lambda t: (t + "# the end").encode(),
    "crlf_and_blank_lines": lambda t: ("\n# one\n\n" + t + "\n\n").replace("\n", "\r\n").encode(),
    "latin1_comment": lambda t: ("# für alle\n" + t).encode("latin-1"),
    "no_quotes": lambda t: t.replace('"', "").encode(),
    "exported": lambda t: ("export " + t).encode(),
    # They are shell files.
    "substitution": lambda t: t.replace('="', '="$(echo)', 1).encode(),
    "ulimit_and_include": lambda t: (t + "ulimit -n 100\n[ -r /nowhere ] && . /nowhere\n").encode(),
    "return": lambda t: (t + "return 1\nSOCKET=\n").encode(),
    "failing_command": lambda t: (t + "false\n").encode(),
}


@parametrize_fixture("equivalent_host", cases_of(EQUIVALENT, ["crlf", "no_quotes", "ulimit_and_include"]))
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
    "fifo": ("fifo", "CONF cannot be read: it is a FIFO, not a file"),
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
    "bracket_not_closed": (b"VALID(\n", "CONF cannot be understood: line "),
    "unset_variable": (b"VALIDX=$NOWHERE\n", ": NOWHERE: "),
    "unset_variable_and_crlf": (b"VALIDX=$NOWHERE\r\n", ": NOWHERE: "),
    "missing_file": (b"VALID. /nowhere/default\n", "/nowhere/default"),
    "exits": (b"VALIDexit 3\n", "CONF cannot be understood: it ends the shell that reads it"),
}
INVALID = {
    "event-scheduler": {
        "misspelt": (
            b'SOKET="DIR/mysqld.sock"\n',
            "CONF: line 1 seems meant for SOCKET, but does not set it",
        ),
        "fifo_as_defaults": (
            b'VALID[ -p "$conf.p" ] || mkfifo "$conf.p"; DEFAULTS_FILE=$conf.p\n',
            "CONF: DEFAULTS_FILE CONF.p is a FIFO, not a file",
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
    assert not broken_host.is_running()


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
    "german_quotes": ("process", "LOG=„DIR/log“", QUOTES),
    "space_after": ("process", 'LOG="DIR/log"\u00a0', SPACE),
    "space_before": ("process", '\u00a0\u00a0LOG="DIR/log"', SPACE),
    "space_between_words": ("process", 'COMMAND="/bin/sleep\u00a0600"', SPACE),
    "blanks": ("process", 'LOG = "DIR/log"', BLANKS),
    "blanks_and_a_login": ("event-scheduler", "DEFAULTS_FILE = DIR/my.cnf", BLANKS),
    "log_empty": ("process", "LOG=", "LOG is empty: name a file, or /dev/null"),
    "log_is_a_directory": ("process", "LOG=DIR", "LOG: DIR is a directory: name a file in it"),
    "log_in_missing_directory": (
        "process",
        "LOG=DIR/no/log",
        "LOG: the directory of DIR/no/log: No such file or directory",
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
