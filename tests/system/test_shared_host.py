"""Two configurations on one host. Neither stops the other's controller, or mistakes it for its own."""

import os

import pytest

from members.member_steps import hook_script
from members.sidecars import Group, wait_for

pytestmark = pytest.mark.ci


@pytest.fixture
def neighbour(group, lab, plain_server, tmp_path):
    """A sidecar on the same host, for a lease and a member of the same names, in another database."""
    (tmp_path / "neighbour").mkdir()
    other = Group(lab, tmp_path / "neighbour", group.lease)
    member = other.add(1, standalone=True)
    member.endpoints = [f"unix:{plain_server.socket}"]
    member.write_config()
    done = member.cli("init")
    assert done.returncode == 0, done.stderr
    yield member
    other.end()
    try:
        wait_for("the neighbour's end", lambda: not other.leftovers(), 10)
    finally:
        other.kill_leftovers()


def controllers(member):
    return {pid for pid, *_ in member.starts() if os.path.exists(f"/proc/{pid}")}


def test_same_names_in_two_databases_do_not_interfere(group, neighbour):
    m = group.add(1)
    group.init().start()
    group.wait_leader()
    neighbour.start()
    wait_for(
        "the neighbour's controller", lambda: neighbour.role() == "leader" and controllers(neighbour), 20
    )
    for end in (neighbour.kill, neighbour.terminate):
        end()
        wait_for("the end of the neighbour's controller", lambda: not controllers(neighbour), 10)
        neighbour.start()
        wait_for("its next one", lambda: neighbour.role() == "leader" and controllers(neighbour), 20)
    assert m.role() == "leader" and len(m.starts()) == 1 and controllers(m)
    first = controllers(neighbour)
    assert m.terminate() == 0
    wait_for("its controller's end", lambda: not controllers(m), 5)
    assert controllers(neighbour) == first and neighbour.role() == "leader"


def test_run_dir_of_another_lease_is_refused(group, neighbour):
    """The records in run_dir name the controller that a starting sidecar must stop."""
    m = group.add(1)
    good = m.hook["check"]
    m.hook["check"] = hook_script(m, "check", f"[ -e {m.dir}/broken ] && exit 1\n{good}\n")
    group.init().start()
    group.wait_leader()
    wait_for("its controller", lambda: controllers(m), 5)
    neighbour.run = m.run
    neighbour.start()
    assert neighbour.process.wait(20) == 2
    assert "this run_dir is used by the sidecar of another lease or database" in neighbour.log_text()
    assert m.role() == "leader" and len(m.starts()) == 1 and controllers(m)
    # Also while only its guardian is left.
    guardian = m.guardian()
    (m.dir / "broken").touch()
    m.kill()
    neighbour.start()
    assert neighbour.process.wait(20) == 2
    (m.dir / "broken").unlink()
    wait_for("the guardian's end", lambda: not os.path.exists(f"/proc/{guardian}"), 20)
    neighbour.start()
    wait_for("the neighbour's start in the free run_dir", lambda: neighbour.role() == "leader", 20)
