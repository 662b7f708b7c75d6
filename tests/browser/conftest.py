"""The tests in a browser use the cluster and sidecars of the system suite."""

import pathlib
import runpy

_system = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "system/conftest.py"))
lab, clean_lab, leases = _system["lab"], _system["clean_lab"], _system["leases"]
pytest_configure, pytest_runtest_makereport = (
    _system["pytest_configure"],
    _system["pytest_runtest_makereport"],
)
