"""A sidecar takes over a controller that runs without a lease (R14). tests/fleet does it with `enable`."""

import pytest

from adoption import BOOT_ID
from sidecars import wait_for

pytestmark = pytest.mark.any_server


@pytest.mark.deep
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


@pytest.mark.deep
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


@pytest.mark.deep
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


@pytest.mark.deep
@pytest.mark.parametrize("defect", [{"age_s": 181}, {"boot": BOOT_ID[::-1]}], ids=["old", "other-boot"])
def test_stale_adoption_request_is_ignored(group, adoptable_controller, defect):
    member = group.add(1)
    controller = adoptable_controller(member, **defect)
    group.init().start().wait_leader(10)
    assert "adoption" not in member.status() and controller.poll() is not None
