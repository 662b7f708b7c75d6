"""A sidecar takes over a controller that runs without a lease (R14). tests/fleet does it with `enable`."""

import signal

import pytest

from cluster.service_network import V4, present
from members.adoption import BOOT_ID, GRACEFUL, RESTART
from members.sidecars import wait_for
from members.synced import add_member, mark_as_seed, wait_state, write

pytestmark = pytest.mark.any_server


@pytest.mark.ci
def test_adopted_controller_runs_until_its_sidecar_dies(group, adoptable_controller):
    member = group.add(1)
    controller = adoptable_controller(member)
    group.init().start().wait_leader(10)
    status = member.status()
    assert (status["reason"], status["epoch"], status["adoption"]["done"]) == ("adopt", 1, True)
    assert controller.poll() is None and "event=hook-start" not in member.log_text()
    wait_for("the history", lambda: "leading" in member.cli("history").stdout, 5)
    member.kill()
    controller.wait(5)


@pytest.mark.ci
def test_adoption_is_refused_when_another_member_leads(group, adoptable_controller):
    leader = group.add(1)
    group.init().start().wait_leader(10)
    member = group.add(2)
    controller = adoptable_controller(member, observed=False)
    member.start()
    wait_for("a follower", lambda: member.role() == "follower", 5)
    controller.wait(5)
    assert "another member has the lease" in member.status()["adoption"]["refusal"]
    assert "event=not-adopted" in member.log_text() and group.leader() is leader


@pytest.mark.ci
def test_adoption_request_is_used_only_once(group, adoptable_controller):
    member = group.add(1, precheck="/bin/false")  # keeps the first sidecar from claiming
    controller = adoptable_controller(member)
    group.init().start()
    wait_for("the wait", lambda: "adoption" in member.status(), 5)
    member.kill()
    assert controller.poll() is None
    del member.options["precheck"]
    group.start().wait_leader(10)
    assert "adoption" not in member.status() and controller.poll() is not None


@pytest.mark.ci
@pytest.mark.parametrize("defect", [{"age_s": 181}, {"boot": BOOT_ID[::-1]}], ids=["old", "other-boot"])
def test_stale_adoption_request_is_ignored(group, adoptable_controller, defect):
    member = group.add(1)
    controller = adoptable_controller(member, **defect)
    group.init().start().wait_leader(10)
    assert "adoption" not in member.status() and controller.poll() is not None


@pytest.mark.ci
def test_refused_controller_gets_stop_timeout(group, adoptable_controller):
    member = group.add(1, priority=0, stop_timeout="20s")
    controller = adoptable_controller(member, flags=GRACEFUL)
    group.init().start()
    wait_for("the stop", lambda: member.status().get("adoption", {}).get("stopped"), 10)
    assert controller.wait(5) != -signal.SIGKILL and "forced_stop" not in member.status()


@pytest.mark.ci
def test_controller_is_restarted_under_the_lease(group, adoptable_controller, network):
    member = add_member(group, 1, restarts=0, stop_timeout="20s", floating_ip=f"{V4}/24")
    write(member, "etc/state", "1\n")
    mark_as_seed(member)
    controller = adoptable_controller(member, flags=GRACEFUL | RESTART)
    group.init().start().wait_leader(10)
    status = member.status()
    assert (status["reason"], status["epoch"]) == ("restart", 2) and controller.wait(0) != -signal.SIGKILL
    assert status["adoption"].items() >= {"done": False, "restarted": True, "stopped": True}.items()
    assert wait_state(member, "stored")["snapshot"] == 1 and present(member) == {V4}
    assert "level=error" not in member.log_text() and "event=crashed" not in member.log_text()
