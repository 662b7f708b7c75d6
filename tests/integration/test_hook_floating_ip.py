"""Which addresses the hook `floating-ip` accepts."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from members.hook_host import STARTS_NOTHING, STATE_UNKNOWN, STOPPED, Host  # noqa: E402

INVALID_ADDRESSES = [
    "10.0.0.070/24",
    "010.0.0.1",
    "10.0.0.00",
    "10.0.0.100/024",
    "10.0.0.256",
    "10.0.0.1000",
    "10.0.0.100/33",
    "10.0.0.100/",
    "/24",
    "10.0.0",
    "10.0.0.1.2",
    "10.0.0.1.",
    "10..0.1",
    "10.0.0.1/24/",
    "10.0/0.1/24",
    "fd00::1/64",
    "10.0.0.100 ",
    "vip",
    "10.0.0.*",
]


@pytest.mark.parametrize("address", INVALID_ADDRESSES)
def test_invalid_address_is_refused(tmp_path, address):
    host = Host(tmp_path, "floating-ip")
    host.conf.write_text(f'ADDRESS="{address}"\nINTERFACE=eth0\n')
    leading_zero_hint = ": a number may not begin with 0" if address in INVALID_ADDRESSES[:4] else ""
    shown = address if "/" in address else f"{address}/32"
    message = (
        f'CONF: ADDRESS "{shown}" is not an IPv4 address with a prefix length, like 10.0.0.100/24'
        f"{leading_zero_hint}. "
    )
    assert host.run("promote") == (1, f"{message}{STARTS_NOTHING}\n")
    assert host.run("check") == (1, f"{message}{STATE_UNKNOWN} this host has the address\n")


@pytest.mark.parametrize("address", ["0.0.0.0/0", "255.255.255.255", "10.0.0.1/32", "10.20.30.40/8"])
def test_valid_address_is_accepted(tmp_path, address):
    host = Host(tmp_path, "floating-ip")
    host.conf.write_text(f'ADDRESS="{address}"\nINTERFACE=eth0\n')
    assert host.run("check") == (STOPPED, "")
