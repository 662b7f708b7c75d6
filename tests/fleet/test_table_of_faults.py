"""Runs each controller shape through each fault. The work's timestamps show overlaps and missed crashes."""

import pytest
from fault_table import COLUMNS, Table
from floating_lease import FloatingLease
from leases import Lease
from shapes import SHAPES

IN_CI = "forking startpre timer address".split()


@pytest.fixture(scope="module")
def table(fleet, request):
    selected = [
        test.callspec.params for test in request.session.items if test.function is test_shape_survives_fault
    ]
    shapes = {params["shape"]: SHAPES[params["shape"]] for params in selected}.values()
    leases = [(FloatingLease if shape.floating_ips else Lease)(fleet, shape) for shape in shapes]
    table = Table(fleet, [(params["column"], params["shape"]) for params in selected], leases)
    yield table
    for lease in table.leases.values():
        lease.remove()
    table.hosts.wait_settled()
    table.hosts.assert_exclusive()


@pytest.mark.parametrize(
    "shape", [pytest.param(name, marks=() if name in IN_CI else pytest.mark.slice) for name in SHAPES]
)
@pytest.mark.parametrize("column", COLUMNS)
def test_shape_survives_fault(table, column, shape):
    table.run_cell(column, shape)
