"""Root runs no command that another user can change (R32.13). `check` reports each way to such a program."""

import json
import os
import pathlib
import tempfile

import pytest
from program import BUILD, needs_root, run

pytestmark = needs_root

NOBODY = 65534
CASES = {  # the command, more options, the text of process.conf, and whether another user can change it
    "root's program": ("DIR/own", "", None, False),
    "a user's program": ("DIR/user/job", "", None, True),
    "behind a wrapper": ("nice sh DIR/user/job", "", None, True),
    "a user's interpreter": ("DIR/script", "", None, True),
    "still missing": ("DIR/user/bin/later", "", None, True),
    "run_as": ("DIR/user/job", 'run_as = "nobody";', None, False),
    "run_as root": ("DIR/user/job", 'run_as = "root";', None, True),
    "beside a LOG": ("DIR/user/job", "", "LOG=/dev/null", True),
    "in process.conf": ("DIR/own", "", 'D=DIR/user\nCOMMAND="$D/job -f"', True),
    "replaced by process.conf": ("DIR/user/job", "", "COMMAND=DIR/own", False),
}


@pytest.fixture
def directory():
    with tempfile.TemporaryDirectory(dir="/run") as name:
        top = pathlib.Path(name)
        (top / "user").mkdir()
        for path, interpreter in ("own", "/bin/sh"), ("user/job", "/bin/sh"), ("script", f"{top}/user/job"):
            (top / path).write_text(f"#!{interpreter}\n")
            (top / path).chmod(0o755)
        os.chown(top / "user", NOBODY, NOBODY)
        yield top


@pytest.mark.parametrize("case", CASES)
def test_check_fails_for_a_program_of_another_user(directory, case):
    command, options, process_conf, is_unsafe = CASES[case]
    config = directory / "a.conf"
    text = f"""name = "a"; endpoints = ("unix:DIR/none"); user = "u"; controller_command = "{command}";
        state_dir = "DIR"; run_dir = "DIR/run"; libexec_dir = "{BUILD}/sidecar/controller/libexec";
        {options}"""
    config.write_text(text.replace("DIR", str(directory)))
    if process_conf:
        (directory / "process.conf").write_text(process_conf.replace("DIR", str(directory)) + "\n")
    findings = json.loads(run("check", "--json", "--config", str(config))[1])["findings"]
    assert [f["level"] for f in findings if "another user can change it" in f["text"]] == ["FAIL"] * is_unsafe
