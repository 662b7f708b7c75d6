"""The column request.origin, beside the schema and the sidecars of 0.3.0, which lack it."""

import re
import subprocess

import pytest

from database.lease_forms import use_triggers
from members.member_steps import hook_script, start_follower, start_leader
from members.mixed_versions import drop_schema, install_tree, run_init, run_verb
from members.released import FOURTH
from members.sidecars import wait_for
from members.stall_steps import start_members

pytestmark = [pytest.mark.any_server, pytest.mark.ci]


def is_mysql(member):
    return "MariaDB" not in member.node.query("SELECT VERSION()")[0][0]


def run_printed_sql(member):
    mysql = is_mysql(member)
    sql = member.cli("init", "--print-sql", "--dialect", "mysql" if mysql else "mariadb").stdout
    program = member.group.lab.client if mysql else "mariadb"
    client = [program, "--no-defaults", f"--socket={member.node.socket}", "--user=root"]
    subprocess.run(client, input=sql.replace("<password>", "'secret'"), text=True, check=True, timeout=120)


def use_release(member):
    use_triggers(member.group)
    install_tree(member, FOURTH.tree())
    member.options["libexec_dir"] = str(member.dir / "libexec")
    member.hook = dict.fromkeys(member.hook, str(member.dir / "libexec/hooks/process"))
    member.write_config()


def wait_leads(member):
    wait_for(f"{member.name} as leader", lambda: member.group.leader() is member, 20)


def fail_back(leader, preferred):
    """The lease goes to LEADER by a shutdown, and comes back."""
    preferred.terminate()
    wait_leads(leader)
    start_follower(preferred)
    wait_leads(preferred)


@pytest.mark.slice
@pytest.mark.parametrize("upgrade, released_asks", [(run_init, False), (run_printed_sql, True)])
def test_failback_and_stop_before_and_after_the_upgrade(group, lab, upgrade, released_asks):
    first, best = group.add(1), group.add(2, priority=200, failback_after="1s")
    old, new = (best, first) if released_asks else (first, best)
    use_release(old)
    drop_schema(lab.nodes[0])
    run_init(old)
    start_leader(first)
    start_follower(best)
    wait_leads(best)
    run_verb(new, "restart")
    assert f"Run galera-lease init --config {new.config} first" in new.cli("drill --yes").stderr

    upgrade(new)
    upgrade(new)
    if upgrade is run_printed_sql and is_mysql(new):  # that script cannot replace a trigger
        assert "lease_bars_claims" in new.cli("check").stdout
        assert re.findall("schema: (.*)", run_init(new)) == ["replaced TRIGGER lease_bars_claims"]
    assert "schema:" not in run_init(new)
    run_init(old)
    fail_back(first, best)
    run_verb(old, "restart", "--reason", "stop: only a word")
    run_verb(new, "stop", "--reason", "an upgrade")
    origins = new.node.causal("SELECT origin FROM galera_lease.request ORDER BY asked_at")
    assert [row[0] for row in origins] == ["", "", "" if released_asks else "failback", "operator", "stop"]
    stops = [line for line in run_verb(new, "history").splitlines() if " demoting " in line]
    assert sum("a preferred member asked" in line for line in stops) == 2


@pytest.mark.slice
def test_drill_with_released_sidecars(group):
    for index in (1, 2, 3):
        use_release(group.add(index))
    first, _, third = group.members
    third.command = hook_script(third, "dies", f"timeout 2 {third.command}\nexit 9\n")
    start_members(group)
    done = first.cli("drill --yes", timeout=120)
    assert re.search("m2 +passed.*\nm3 +failed .*unhealthy.* 9.*\nm1 +passed", done.stdout), done
    assert done.returncode == 1 and group.leader() is first
