"""One Galera cluster for the whole run; one lease, and one outside observer, for each test."""

import fcntl
import pathlib
import re
import shutil
import sys
import tempfile
import zlib

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
pytest.register_assert_rewrite(
    "cluster.extra_servers",
    "cluster.replicas",
    "database.dba_page",
    "database.ddl_load",
    "database.sql_leases",
    "database.sql_session",
    "faults.db_faults",
    "faults.disks",
    "faults.fault_fixtures",
    "members.adoption",
    "members.check_report",
    "members.drill_steps",
    "members.init_site",
    "members.many_leases",
    "members.member_http",
    "members.member_steps",
    "members.mixed_versions",
    "members.quick_steps",
    "members.selftest_steps",
    "members.stall_steps",
    "members.stored_site",
    "members.synced",
    "observers.thread_sampler",
)

from cluster.lab import Lab
from cluster.mysql_lab import MySQLLab
from cluster.service_network import ServiceNetwork
from database import stored
from database.installed_schema import drop_accounts_of_tests, drop_unless_current
from members.sidecars import Group, closest_wait, open_to_all_users, wait_for
from observers import role_coverage
from observers.canary import Canary
from observers.event_log import contradictions, first_missing, merged_events
from observers.expected_events import FAULT_MODULES, expected_sequences
from observers.observer import Observer

# Fixtures that several test files use. pytest finds them by their names.
from cluster.extra_servers import initialized_cluster, plain_server, start_cluster  # noqa: F401
from cluster.replicas import replicas  # noqa: F401
from members.init_site import site  # noqa: F401
from database.sql_leases import held_lease, lease  # noqa: F401
from faults.disks import small_disk_member  # noqa: F401
from faults.fault_fixtures import (  # noqa: F401
    change_password,
    proxied_member,
    set_schema_version,
    slow_claims,
)
from faults.takeover_faults import standby  # noqa: F401
from members.adoption import adoptable_controller  # noqa: F401
from members.check_report import healthy_group  # noqa: F401
from members.drill_steps import begin_drill  # noqa: F401
from members.many_leases import leases  # noqa: F401
from members.mixed_versions import current_tree, mixed_members  # noqa: F401
from members.scheduler_hook import event_schema  # noqa: F401
from members.stored_site import stored_site  # noqa: F401
from members.synced import synced_pair  # noqa: F401

STALL_MAX = 0.05  # seconds that one callback may block a sidecar's loop
# Above this share of CPU pressure, a delay in the kernel or below it may hit a sidecar and miss the canary.
HIGH_PRESSURE, BUSY_STALL_MAX = 0.25, 0.1


def pytest_addoption(parser):
    parser.addoption("--mysql", action="store_true", help="use one MySQL server in place of the cluster")


def remove_unless_failed(config, directory):
    session = config.pluginmanager.get_plugin("session")
    if session is None or session.exitstatus == 0:
        shutil.rmtree(directory, ignore_errors=True)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    """Each pytest that starts resets the mode of the shared directory for its runs. That would lock out the
    controllers of other users, and change the snapshot of a synced path. The files of a failed run stay."""
    if not config.option.basetemp:
        directory = tempfile.mkdtemp(prefix="pytest-")
        config.option.basetemp = f"{directory}/run"
        config.add_cleanup(lambda: remove_unless_failed(config, directory))


def runs_on(mysql, item):
    marks = {mark.name for mark in item.iter_markers()}
    if "mysql_only" in marks:
        return mysql
    return not mysql or ("any_server" in marks and "mariadb_only" not in marks)


def needs_other_release(item):
    system = pathlib.Path("/etc/os-release").read_text()
    return any(item.get_closest_marker(r) and f"CODENAME={r}\n" not in system for r in ("bookworm", "trixie"))


def pytest_collection_modifyitems(config, items):
    """A mere list has the tests of all releases, because the slices are planned on any host."""
    mysql, listing = config.getoption("mysql"), config.option.collectonly
    left_out = {i for i in items if not runs_on(mysql, i) or (not listing and needs_other_release(i))}
    config.hook.pytest_deselected(items=list(left_out))
    items[:] = [item for item in items if item not in left_out]


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish():
    role_coverage.write("system")


@pytest.fixture(scope="session")
def lab(request):
    lab = MySQLLab() if request.config.getoption("mysql", False) else Lab()
    try:
        yield lab.up()
    finally:
        lab.down()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Records whether the test or its setup failed, for the teardown of the fixtures."""
    outcome = yield
    if call.when != "teardown":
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
    with open(directory / "queue.lock", "w") as queue_lock, open(directory / "cpu.lock", "w") as cpu_lock:
        # An `alone` test holds queue_lock while it waits, so no other test starts.
        fcntl.flock(queue_lock, fcntl.LOCK_EX)
        fcntl.flock(cpu_lock, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        fcntl.flock(queue_lock, fcntl.LOCK_UN)
        yield


def replace_hung_cluster(lab, node):
    """A cluster that one test leaves hung must not fail all later tests."""
    if getattr(node, "failed", False):
        evidence = lab.replace_if_hung()
        assert not evidence, f"the cluster hung, and was replaced:\n{evidence}"


@pytest.fixture
def clean_lab(lab, request):
    """Tests share the cluster, in any order. This removes the faults and accounts of the earlier ones."""
    request.addfinalizer(lambda: replace_hung_cluster(lab, request.node))
    lab.repair()
    stored.unload_all(lab.nodes)
    drop_unless_current(lab.nodes[0])
    drop_accounts_of_tests(lab.nodes[0])
    lab.flush_grant_tables()


@pytest.fixture(autouse=True)
def clean_lab_if_used(cpu_lock, request):
    if "lab" in request.fixturenames:
        request.getfixturevalue("clean_lab")


@pytest.fixture
def group(lab, clean_lab, tmp_path, request):
    """An empty group; the test adds members. Afterwards the observer checks the run, and the traces are
    replayed."""
    open_to_all_users(tmp_path)
    # The lease name must be unique on this machine, or the hooks of another run would take our processes for
    # theirs. The checksum distinguishes test cases whose truncated names are equal.
    name = re.sub("[^A-Za-z0-9_]+", ".", request.node.name)
    lease_name = f"{name[:40].strip('.')}.{zlib.crc32(request.node.name.encode()):08x}.{lab.tag}"
    group = Group(lab, tmp_path, lease_name)
    observer = Observer(group)
    group.observer = observer
    group.sabotaged = False
    canary = Canary(tmp_path)
    yield group
    if getattr(request.node, "failed", False):
        print("\n".join(f"---- {m.name}\n{m.log_text()}" for m in group.members))  # shown with the failure
    group.end()
    stalls = group.loop_stalls()
    canary_s, pressure = canary.stop(), canary.cpu_pressure()
    observer.stop()
    if group.sabotaged:
        group.kill_leftovers()
        return
    for result in group.replay():
        role_coverage.add(result)
    lines = merged_events(group)
    request.node.user_properties += [
        ("starts", len(observer.spans())),
        ("longest_gap_s", observer.longest_gap_s()),
        ("events", "\n".join(lines)),
    ]
    problems = observer.violations()
    if problems:
        group.kill_leftovers()
    assert problems == [], "\n".join(m.log_text() for m in group.members)
    try:
        wait_for("the end of all its processes", lambda: not group.leftovers(), 10)
    except TimeoutError as error:
        raise AssertionError(f"{error}: {group.leftovers()}") from None
    finally:
        group.kill_leftovers()
    if not getattr(request.node, "failed", False):
        check_events(group, request.node, lines)
    if stalls:
        request.node.user_properties.append(("longest_stall_s", (max(stalls.values()), canary_s)))
    # A delay that also hit the canary is not the sidecar's fault.
    bound = (BUSY_STALL_MAX if pressure > HIGH_PRESSURE else STALL_MAX) + canary_s
    assert all(s <= bound for s in stalls.values()), (
        f"the loop stalled: {stalls} s, canary {canary_s} s, CPU pressure {pressure:.0%}"
    )


def check_events(group, node, lines):
    """The logs must agree with the history, and show the events that the test expects."""
    if not any(m.process for m in group.members):
        return
    group.lab.repair()
    assert contradictions(group) == [], "\n".join(lines)
    sequences = expected_sequences(node)
    if node.module.__name__ in FAULT_MODULES:
        assert sequences, "a fault test must name its events with @expect_events"
    for sequence in sequences or ():
        missing = first_missing(sequence, lines)
        assert missing is None, f"{missing} is missing or out of order:\n" + "\n".join(lines)


@pytest.fixture
def two_member_group(group):
    """A running leader and a follower."""
    for index in (1, 2):
        group.add(index)
    group.init().start().wait_followers()
    return group


@pytest.fixture
def running_group(group):
    """Three running members: a leader with its controller, and two followers."""
    for index in (1, 2, 3):
        group.add(index)
    group.init().start()
    # A member may still be handling a lost claim. Faults must come after that.
    group.wait_followers()
    wait_for("the controller", group.observer.spans, 5)  # it ticks a moment after its promote hook has ended
    return group


@pytest.fixture
def long_ttl_group(group):
    """Two members with a ttl of 20 s, so a back-off of 10 s cannot be taken for a slow machine. The servers
    are old enough that a free lease is taken at once."""
    for index in (1, 2):
        group.add(index, ttl="20s")
    group.init()
    for m in group.members:
        wait_for(
            "a server that was up for a ttl",
            lambda m=m: int(m.node.query("SHOW GLOBAL STATUS LIKE 'Uptime'")[0][1]) > 25,
            40,
        )
    return group


@pytest.fixture
def tls_lab(lab):
    """The lab. Afterwards every node has TLS and a valid certificate again."""
    yield lab
    for node in lab.nodes:
        node.issue_certificate()
        if not node.query("SELECT @@have_ssl = 'YES' AND @@ssl_cert IS NOT NULL")[0][0]:
            node.stop()
            node.start()
            node.wait_synced()


@pytest.fixture
def network(group):
    network = ServiceNetwork(group.lab.nodes)
    yield network
    group.end()
    network.remove()
