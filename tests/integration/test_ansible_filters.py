"""The filters of the Ansible role. The program itself reads what they write."""

import json
import os
import pathlib
import runpy
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BINARY = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", ROOT / "build")) / "sidecar/cli/galera-lease"
FILTERS = runpy.run_path(str(ROOT / "packaging/ansible/roles/galera_lease/filter_plugins/galera_lease.py"))
apply_settings, choose_first = FILTERS["apply_settings"], FILTERS["choose_first"]
BASE = 'name = "cmon";\nuser = "u";\nendpoints = ("unix:/s");\ncontroller_command = "/bin/true";\n'
SETTINGS = {
    "ttl": "12s",
    "prefer": ["b", "a"],
    "priority": 7,
    "standalone": True,
    "controller_version": 'a"\\b',
}


def effective(tmp_path, text):
    (tmp_path / "conf").write_text(text)
    return subprocess.check_output(
        [BINARY, "run", "--print-config", "--config", tmp_path / "conf"], text=True
    )


@pytest.mark.parametrize(
    "own",
    [
        "restarts = 9;",
        'ttl = "30s"; # why\nrestarts = 9;\n',
        'ttl : "30s" restarts = 9; priority = 1;\n',
        'prefer = (\r\n  "c", # ); ttl = \r\n  "d"\r\n);\r\nrestarts = 9;\r\n',
        '/* ttl = "1s";\n */ address = "ttl = 1;"; restarts = 9;\n',
    ],
)
def test_settings_replace_the_files_own_until_they_are_taken_out(tmp_path, own):
    text = apply_settings(BASE + own, SETTINGS) + "history_days = 3;\n"
    assert apply_settings(text, SETTINGS) == text
    printed = effective(tmp_path, text)
    for name, value in (SETTINGS | {"restarts": 9, "history_days": 3}).items():
        assert f"\n{name} = {json.dumps(value).replace('[', '(').replace(']', ')')};" in printed
    assert apply_settings(text, {}).split() == f"{BASE}{own} history_days = 3;".split()


def test_first_enable_gets_the_address_and_the_hooks():
    settings = {"floating_ip": ["10.0.0.9/24"], "extra_hooks": "/x", "ttl": "12s"}
    assert FILTERS["make_flags"](settings) == ["--floating-ip=10.0.0.9/24", "--extra-hooks=/x"]
    written = BASE + 'extra_hooks = "/x";\nfloating_ip = ("10.0.0.9/24");\n'
    assert apply_settings(apply_settings(written, settings, is_new=True), {}) == BASE


def test_first_enable_gets_the_scripts():
    settings = {"promote_command": "ctl up", "controller_untracked": False, "controller_accept_risk": True}
    assert FILTERS["make_flags"](settings) == ["--promote=ctl up", "--accept-risk"]
    assert FILTERS["make_flags"]({"run_as": "app", "controller_accept_risk": True}) == ["--run-as=app"]
    written = BASE + 'promote_command = "ctl up";\n'
    assert apply_settings(apply_settings(written, settings, is_new=True), {}) == BASE


def hosts(**states):
    flags = ("configured", "active", "leads")
    return [{"name": name} | {flag: flag in state for flag in flags} for name, state in states.items()]


def test_running_controller_goes_first():
    assert choose_first(hosts(a="", b="active"), "")["name"] == "b"
    assert choose_first(hosts(a="active", b="active"), "b")["name"] == "b"
    assert choose_first(hosts(a="active", b="configured", c="configured leads"), "a")["name"] == "c"
    for a, b, named in (("", "", ""), ("active", "active", ""), ("", "active", "a")):
        with pytest.raises(ValueError, match="galera_lease_first_host"):
            choose_first(hosts(a=a, b=b), named)
