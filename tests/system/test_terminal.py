"""An operator at a terminal of 80 columns, on a host with two leases."""

import json
import re
import subprocess

import pytest

from members.member_steps import start_follower, start_leader, use_controller_command
from members.own_etc import SCRIPT
from members.sidecars import BINARY, wait_for
from members.terminal import run_on_terminal, too_wide, unwrapped

REASON = "replace the mainboard, and then the second power supply, as galera-lease check advises"

pytestmark = pytest.mark.ci


def test_output_fits_and_its_advice_runs_as_printed(group):
    first, second = group.add(1), group.add(2)
    for member in first, second:
        use_controller_command(member)
    group.init()
    start_leader(first)
    start_follower(second)
    etc = group.dir / "etc"
    etc.mkdir()
    (etc / f"{group.lease}.conf").write_text(second.config.read_text())
    (etc / "other.conf").write_text("a typo")
    shell = *second.node.inside(), "unshare", "-m", "sh", "-c", SCRIPT, "sh", etc, "sh", "-c"

    def typed(command, code=0):
        done = run_on_terminal(*shell, f"PATH={BINARY.parent}:$PATH; {command}", SUDO_USER="ops")
        assert code in (None, done[0]) and too_wide(done[1]) == [], done[1]
        return done[1]

    def verb(words, code=0):
        return typed(f"galera-lease {words} --lease {group.lease}", code)

    def advice(text, name):
        return re.search(rf"galera-lease {name}(\\\n|.)*", text)[0]

    assert group.lease in unwrapped(typed("galera-lease unhold", 2)).partition("This host has: ")[2]
    verb(f"switchover --to m2 --reason '{REASON}'")
    history = verb("history")
    assert f"{REASON} (by ops@" in unwrapped(history) and history.count("its sidecar started") == 2
    assert f"why: switchover: {REASON} asked by: ops@" in unwrapped(typed(advice(history, "history")))

    verb("hold --for 10m --reason 'until galera-lease check passes'")
    listed = verb("list")
    assert re.match(rf"Lease: +{group.lease}\nController: +\S.*\nSidecars: +\d", listed), listed
    piped = subprocess.check_output([*shell, f"{BINARY} list --lease {group.lease}"], text=True)
    assert piped.startswith("S VERSION") and f"galera-lease unhold --lease {group.lease}\n" in piped
    assert "until galera-lease check passes" in piped and "galera-lease check passes" in unwrapped(listed)
    assert f'galera-lease unhold --lease {group.lease}"' in subprocess.check_output(
        [*shell, f"{BINARY} list --json --lease {group.lease}"], text=True
    )
    wait_for(
        "the sidecar's own advice",
        lambda: f"unhold --config {second.config}" in second.cli("status", "--json").stdout,
        10,
    )
    typed(advice(listed, "unhold"))
    wait_for(
        "the end of the hold", lambda: json.loads(second.cli("list", "--json").stdout)["hold"] is None, 10
    )

    first.terminate()
    verb("status")
    typed(advice(verb("check", None), "check"), None)
    overview = typed("galera-lease list --all", 2)
    assert re.search(rf"(?m)^WARN +{group.lease} +m2 ", overview) and re.search(r"FAIL +other +\?", overview)
    whole = typed("galera-lease list --all --long", 2)
    assert "S VERSION" in whole and whole.count("Lease:") == 1 and "other.conf" in whole
    verb("stop --reason test")
    typed(advice(verb("list", 3), "start"))
    assert group.wait_leader() is second
