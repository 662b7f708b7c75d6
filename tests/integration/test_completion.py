"""Tests the bash completion in a real bash."""

import os
import re
import subprocess

import pytest
from program import BINARY, ROOT, run

SCRIPT = ROOT / "packaging/completion/galera-lease"
# Calls the completion as bash does on Tab: with the command, the current word and the previous word.
COMPLETE_SCRIPT = """
source "$SCRIPT"
[ "$(complete -p galera-lease)" = "complete -F _galera_lease galera-lease" ] || exit 9
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
_galera_lease galera-lease "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
printf '%s\\n' "${COMPREPLY[@]}"
"""


def complete(*words, script=SCRIPT, cwd=None):
    """The completions of the last word."""
    done = subprocess.run(
        ["bash", "--norc", "-c", COMPLETE_SCRIPT, "bash", "galera-lease", *words],
        capture_output=True,
        text=True,
        timeout=20,
        cwd=cwd,
        env={"PATH": f"{BINARY.parent}:{os.environ['PATH']}", "SCRIPT": str(script)},
    )
    assert (done.returncode, done.stderr) == (0, "")
    return sorted(line for line in done.stdout.splitlines() if line)


def verbs():
    return [line[2:13].strip() for line in run("--help")[1].splitlines() if re.match(r"  [a-z]", line)]


def test_verbs_are_completed():
    assert complete("") == sorted({v.split()[0] for v in verbs()} | {"--help", "--version"})
    assert complete("s") == ["selftest", "start", "status", "step-down", "stop", "switchover"]
    assert complete("alarm", "") == ["ack"]
    assert complete("files", "") == ["diff", "export", "off", "push", "restore", "seed", "show"]
    assert complete("files", "restore", "1", "--path", "/a", "--p") == ["--path"]
    assert complete("files", "--json", "s") == ["seed", "show"]
    assert complete("files", "push", "s") == []
    assert complete("elect", "") == ["--help"]


@pytest.mark.parametrize("verb", verbs())
def test_options_match_the_help(verb):
    options = re.findall(r"^  (--[a-z-]+)", run(*verb.split(), "--help")[1], re.M)
    assert options
    assert complete(*verb.split(), "--") == sorted([*options, "--help"])


def test_given_option_is_not_offered_again():
    assert complete("version", "--json", "--") == ["--help"]
    offered = complete("list", "--config", "x", "--long", "--")
    assert "--watch" in offered and not {"--config", "--lease", "--long"} & set(offered)


@pytest.mark.parametrize("option", ["--unit", "--sync", "--endpoint", "--exclude-unit", "--floating-ip"])
def test_option_that_can_be_repeated_is_offered_again(option):
    assert option in complete("enable", option, "x", "--")


def test_file_names_are_completed(tmp_path):
    (tmp_path / "a.conf").touch()
    (tmp_path / "a dir").mkdir()
    assert complete("list", "--config", "a", cwd=tmp_path) == ["a dir", "a.conf"]
    assert complete("list", "--config", "=", "a.", cwd=tmp_path) == ["a.conf"]
    assert complete("init", "--socket", str(tmp_path / "a."), cwd=tmp_path) == [str(tmp_path / "a.conf")]
    assert complete("files", "export", "3", "a ", cwd=tmp_path) == ["a dir"]
    assert complete("replay", "a.", cwd=tmp_path) == ["a.conf"]
    # Times, names and reasons are not completed.
    assert (
        complete("hold", "--for", "", cwd=tmp_path) == complete("switchover", "--to", "", cwd=tmp_path) == []
    )


def test_lease_names_are_completed(tmp_path):
    """Uses a copy of the script with another configuration directory."""
    script = SCRIPT.read_text()
    assert script.count("/etc/galera-lease") == 1
    copy, directory = tmp_path / "script", tmp_path / "etc"
    copy.write_text(script.replace("/etc/galera-lease", str(directory)))
    assert complete("list", "--lease", "", script=copy) == []
    directory.mkdir()
    assert complete("list", "--lease", "", script=copy) == []
    for name in ("cmon", "ci"):
        (directory / f"{name}.conf").touch()
    assert complete("list", "--lease", "", script=copy) == ["ci", "cmon"]
    assert complete("list", "--lease", "cm", script=copy) == ["cmon"]
    assert complete("list", "--lease", "=", "ci", script=copy) == ["ci"]
    assert complete("list", "--lease", "=", script=copy) == ["ci", "cmon"]
