"""What --check-config reports about hook scripts as editors save them, and about a hook's own configuration.
test_hook_conf.py tests every form of that configuration."""

import pathlib

import pytest
from inputs import check, config_text, mkdir, write
from program import BUILD, HOOK_DIR

CRLF_ERROR = "DIR/hook has Windows line endings, so it cannot be started: sed -i 's/\\r$//' DIR/hook fixes it"
HOOKS = {
    "clean": (b"#!/bin/sh\nexit 0\n", None),
    "no_last_newline": (b"#!/bin/sh", None),
    "blanks_and_an_option": (b"#! /bin/sh -e \nexit 0\n", None),
    "crlf": (b"#!/bin/sh\r\nexit 0\r\n", CRLF_ERROR),
    "crlf_and_env": (b"#!/usr/bin/env python3\r\n", CRLF_ERROR),
    "cr_alone": (
        b"#!/bin/sh\rexit 0\r",
        "DIR/hook has CR as its line ends, so it cannot be started: sed -i 's/\\r/\\n/g' DIR/hook fixes it",
    ),
    "harmless_crlf": (b"#!/usr/bin/env python3\npass\r\n", None),
    "no_shebang": (
        b"exit 0\n",
        "DIR/hook cannot be started: it does not begin with the program that runs it, like #!/bin/sh",
    ),
    "comment_first": (
        b"# a hook\n#!/bin/sh\n",
        "DIR/hook cannot be started: it does not begin with the program that runs it, like #!/bin/sh",
    ),
    "no_such_program": (
        b"#!/usr/bin/bsh\n",
        'DIR/hook cannot be started: its first line names "/usr/bin/bsh": No such file or directory',
    ),
    "byte_order_mark": (
        b"\xef\xbb\xbf#!/bin/sh\n",
        "DIR/hook cannot be started: it begins with a byte-order mark: save it without one",
    ),
    "utf16": ("#!/bin/sh\n".encode("utf-16"), "DIR/hook cannot be started: it is UTF-16: save it as UTF-8"),
    "empty": (b"", "DIR/hook cannot be started: it is empty"),
    "binary": (pathlib.Path("/bin/true").read_bytes(), None),
}


@pytest.mark.parametrize("form", HOOKS)
def test_hook_file_is_accepted_or_its_error_explained(directory, form):
    data, message = HOOKS[form]
    write(directory / "hook", 0o755)
    (directory / "hook").write_bytes(data)
    assert check(directory, config_text(promote='"DIR/hook"')) == (
        (2, [f"CONF:1: promote: hook refused: {message}"]) if message else (0, [])
    )


def test_hook_with_crlf_lines_gets_a_warning(directory):
    hooks = mkdir(directory / "h", 0o755)
    write(hooks / "1", 0o755, text="#!/bin/sh\n# stop\r\nexit 0\r\n")
    for hook in '"DIR/h/1"', '"DIR/h"':
        assert check(directory, config_text(demote=hook)) == (
            0,
            [
                "CONF:1: warning: demote: line 3 of DIR/h/1 has the line end of Windows, "
                "which the shell takes as a part of the last word: "
                "sed -i 's/\\r$//' DIR/h/1 fixes it"
            ],
        )
    write(hooks / "2", 0o755, text="")  # the warning hides nothing worse
    assert check(directory, config_text(demote='"DIR/h"')) == (
        2,
        ["CONF:1: demote: hook refused: DIR/h/2 cannot be started: it is empty"],
    )


CONFS = {
    "crlf": (b'COMMAND="/bin/sleep 600"\r\n', 0, None),
    "include_and_ulimit": (b'. /etc/os-release\nulimit -n 100\nCOMMAND="/bin/sleep $(echo 600)"\n', 0, None),
    "misspelt": (
        b'\nCOMAND="/bin/sleep 600"\n',
        2,
        "DIR/process.conf does not set COMMAND, although line 2 seems to try",
    ),
    "no_such_program": (
        b'COMMAND="/usr/sbin/cmmon --nodaemon"\n',
        2,
        "DIR/process.conf: line 1: COMMAND: there is no program /usr/sbin/cmmon, or it is not executable",
    ),
    "missing": (None, 0, "warning: DIR/process.conf cannot be read: No such file or directory"),
}


@pytest.mark.parametrize("form", CONFS)
def test_hook_configuration_is_checked_once(directory, form):
    """The hook is called once, although it serves as all four hooks. Its directory also has a script
    without a configuration, and a backup. The directory's name is not read as a pattern."""
    data, code, message = CONFS[form]
    if data is not None:
        (directory / "process.conf").write_bytes(data)
    hooks = mkdir(directory / "hooks[1]", 0o755)
    write(hooks / "10-own", 0o755, text="#!/bin/sh\necho must not run\nexit 1\n")
    write(hooks / "20-process", 0o755, text=(HOOK_DIR / "process").read_text())
    hook_options = {name: '"DIR/hooks[1]"' for name in ("promote", "demote", "fence", "check")}
    directories = {"state_dir": '"DIR"', "libexec_dir": f'"{BUILD}/sidecar/controller/libexec"'}
    assert check(directory, config_text(**hook_options, **directories)) == (
        code,
        [message] if message else [],
    )
