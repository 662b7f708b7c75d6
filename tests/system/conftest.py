"""One Galera cluster for the whole run; one lease, and one outside observer, for each test."""
import fcntl
import pathlib
import re
import sys
import zlib

import pytest

HERE = pathlib.Path(__file__).resolve().parent
# the benches load this file, too: for them pytest adds another folder
sys.path[:0] = [str(HERE.parent / "lib"), str(HERE)]

from event_log import merged_events, contradictions, first_missing
from expected_events import ACCOUNTS, FAULTS
from canary import Canary
from lab import Lab
from observer import Observer
import role_coverage
from sidecars import Group, closest_wait, wait_for


STALL_MAX = 0.05  # seconds that one callback may keep a sidecar's loop
# Above this share of CPU pressure, a delay in the kernel or below it may hit a sidecar and miss the canary.
HIGH_PRESSURE, CROWDED_STALL_MAX = 0.25, 0.1


def pytest_sessionfinish(session):
    role_coverage.write("system")


@pytest.fixture(scope="session")
def lab():
    lab = Lab()
    try:
        yield lab.up()
    finally:
        lab.down()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Whether the test itself failed, for what the fixture does after it."""
    outcome = yield
    if call.when == "call":
        item.failed = outcome.get_result().failed


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    closest_wait.update(used=0.0, what="")
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item):
    yield
    item.user_properties.append(("closest_wait", f"{closest_wait['used']:.2f} {closest_wait['what']}"))


@pytest.fixture(autouse=True)
def cpu_lock(request, tmp_path_factory):
    """Two tests run at a time. A test that uses all CPUs is marked `alone`, because it would distort the
    other test's stall times."""
    alone = request.node.get_closest_marker("alone")
    directory = tmp_path_factory.getbasetemp().parent  # the same for all workers of a run
    with open(directory / "next", "w") as queue_lock, open(directory / "room", "w") as cpu_lock:
        # While an `alone` test waits for the room, it holds `turn`, so no other test starts.
        fcntl.flock(queue_lock, fcntl.LOCK_EX)
        fcntl.flock(cpu_lock, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        fcntl.flock(queue_lock, fcntl.LOCK_UN)
        yield


@pytest.fixture
def group(lab, tmp_path, request):
    """An empty group; the test adds members. After every test, the observer judges the run and the traces are
    replayed."""
    lab.repair()
    for parent in (tmp_path, *tmp_path.parents):
        if str(parent).startswith("/tmp/"):
            parent.chmod(0o755)
    # The lease name must be unique on this machine, or the hooks of another run would take our processes for
    # theirs. The checksum distinguishes test cases whose truncated names are equal.
    name = re.sub("[^A-Za-z0-9_]+", ".", request.node.name)
    lease = f"{name[:40].strip('.')}.{zlib.crc32(request.node.name.encode()):08x}.{lab.tag}"
    group = Group(lab, tmp_path, lease)
    observer = Observer(group)
    group.observer = observer
    group.sabotaged = False
    canary = Canary(tmp_path)
    yield group
    if getattr(request.node, "failed", False):
        print("\n".join(f"---- {m.name}\n{m.log_text()}" for m in group.members))  # shown with the failure
    group.end()
    stalls = group.stalls()
    canary_s, pressure = canary.stop(), canary.cpu_pressure()
    observer.stop()
    if group.sabotaged:
        group.kill_leftovers()
        return
    for result in group.replay():
        role_coverage.add(result)
    lines = merged_events(group)
    request.node.user_properties += [("starts", len(observer.spans())),
                                     ("longest_gap_s", observer.longest_gap_s()),
                                     ("account", "\n".join(lines))]
    problems = observer.violations()
    if problems:
        group.kill_leftovers()
    assert problems == [], "\n".join(m.log_text() for m in group.members)
    try:
        wait_for("the end of all that it started", lambda: not group.leftovers(), 10)
    except TimeoutError as error:
        raise AssertionError(f"{error}: {group.leftovers()}") from None
    finally:
        group.kill_leftovers()
    if not getattr(request.node, "failed", False):
        check_events(group, request.node, lines)
    if stalls:
        request.node.user_properties.append(("longest_stall_s", (max(stalls.values()), canary_s)))
    # A delay that also hit the canary is not the sidecar's fault.
    bound = (CROWDED_STALL_MAX if pressure > HIGH_PRESSURE else STALL_MAX) + canary_s
    assert all(s <= bound for s in
               stalls.values()), f"the loop stalled: {stalls} s, others here {canary_s} s, {pressure:.0%} crowded"


def check_events(group, node, lines):
    """Log and history must agree. For a fault test they must contain the story from expected_events.py, in order."""
    if not any(m.process for m in group.members):
        return
    group.lab.repair()
    assert contradictions(group) == [], "\n".join(lines)
    if node.module.__name__ in FAULTS:
        assert (node.name in ACCOUNTS
                or node.originalname in ACCOUNTS), ("a fault without an account: system/expected_events.py")
    stories = ACCOUNTS.get(node.name, ACCOUNTS.get(node.originalname, ""))
    for story in (stories,) if isinstance(stories, str) else stories:
        untold = first_missing(story, lines)
        assert untold is None, f"the account does not tell {untold} at its place:\n" + "\n".join(lines)


@pytest.fixture
def three(group):
    for index in (1, 2, 3):
        group.add(index)
    group.init().start()
    group.wait_leader(10)
    # The others may still be settling a claim that they lost: faults come after that.
    wait_for("two followers",
             lambda: sorted(str(m.role()) for m in group.members) == ["follower", "follower", "leader"], 10)
    wait_for("the controller", group.observer.spans, 5)  # a moment after its promote hook has ended
    return group
