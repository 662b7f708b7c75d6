"""The system suite's cluster with one member. The leader runs in a guest with a watchdog."""

import importlib.util
import pathlib

import pytest

_spec = importlib.util.spec_from_file_location(
    "system_conftest", pathlib.Path(__file__).parents[1] / "system/conftest.py"
)
_module = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(_module)
lab, clean_lab, group = _module.lab, _module.clean_lab, _module.group
pytest_configure, pytest_runtest_makereport = _module.pytest_configure, _module.pytest_runtest_makereport
_module.STALL_MAX = _module.BUSY_STALL_MAX = float("inf")  # a guest under emulation keeps a whole CPU busy

from guest import Guest, fetch_kernel
from member import TTL_S, Member


@pytest.fixture(scope="session")
def kernel():
    fetch_kernel()


@pytest.fixture
def guest(kernel, lab, tmp_path):
    guest = Guest(tmp_path / "guest", lab.nodes[0])
    yield guest
    if guest.process:
        print(guest.console)  # shown with a failure
    guest.end()


@pytest.fixture
def member(group, guest):
    group.add(2, ttl=f"{TTL_S}s")
    group.init()
    return Member(group, guest, "required", group.lease, 8001)
