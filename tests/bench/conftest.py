"""The benches use the cluster and sidecars of the system suite, and share one result table.

Most benches mainly wait, so they run in parallel, each worker with its own cluster. Benches that measure
milliseconds or CPU time are marked `alone`, and run last."""

import importlib.util
import pathlib

_spec = importlib.util.spec_from_file_location(
    "system_conftest", pathlib.Path(__file__).parents[1] / "system/conftest.py"
)
_module = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(_module)
lab, clean_lab, group, leases = _module.lab, _module.clean_lab, _module.group, _module.leases
pytest_configure, pytest_runtest_makereport = _module.pytest_configure, _module.pytest_runtest_makereport
_module.STALL_MAX = _module.BUSY_STALL_MAX = float("inf")  # benches do not assert on loop stalls

import pytest

pytest.register_assert_rewrite("observers.bench_table")
pytest_plugins = ["observers.bench_table"]

from default_config import default_group  # noqa: F401
from observers.bench_table import SHORT

if not SHORT:  # the numbers of a short run do not matter
    cpu_lock = _module.cpu_lock
    # MariaDB's defaults. With the tests' redo log of 16 MB, a large push waits for InnoDB's flushes.
    _module.Lab.server_options = ("--innodb-buffer-pool-size=128M", "--innodb-log-file-size=96M")

# The longest benches come first, so that the workers finish together. Each worker takes two at the start, so
# the first, the third ... begin at once.
LONGEST_BENCHES = (
    "test_quick_leader_survives_loss_of_another_host[cut]",
    "test_longest_cut[etcdctl]",
    "test_quick_leader_survives_loss_of_another_host[kill]",
    "test_longest_cut[quick]",
    "test_longest_cut[default]",
    "test_server_threads_in_long_stall",
    "test_restarts_and_alarms_in_each_kind_of_stall[lagging-ddl]",
    "test_failover_time_after_host_is_cut_off[default]",
    "test_cost_by_member_count[3]",
    "test_leader_survives_death_of_another_node",
    "test_cost_by_member_count[10]",
    "test_failover_time_after_host_is_cut_off[tuned]",
    "test_failover_time_after_network_cut[etcdctl]",
    "test_failover_time_after_network_cut[galera-lease]",
    "test_failover_time_after_kill[galera-lease]",
)


def pytest_collection_modifyitems(items):
    def position(item):
        return item.get_closest_marker("alone") is not None, LONGEST_BENCHES.index(
            item.name
        ) if item.name in LONGEST_BENCHES else len(LONGEST_BENCHES)

    items.sort(key=position)
