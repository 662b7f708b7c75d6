"""The promised time of a failover (docs/limits.md), and how a test measures it."""

import re
from datetime import datetime, timezone

import pytest

PROMOTE_BEGINS = re.compile(r"(?m)^ts=(\S+) level=\w+ event=hook-start .*\bhook=promote\b")


def bound_s(ttl_s, poll_s):
    """Until the next promote hook begins. It counts once the cluster is healthy, and no hold, stop or stall
    lasts."""
    return 1.1 * ttl_s + 3 * poll_s + 1


def seconds(text):
    """A time of the configuration, such as "150ms"."""
    number, unit = re.fullmatch(r"([0-9.]+)(m?s)", text).groups()
    return float(number) / (1000 if unit == "ms" else 1)


def bound_of_config_s(text):
    """The bound for the output of `galera-lease run --print-config`."""
    ttl, poll = (re.search(rf'(?m)^(?:# )?{name} = "(.*?)"', text)[1] for name in ("ttl", "poll"))
    return bound_s(seconds(ttl), seconds(poll))


def first_promote(members, after):
    """The wall time at which the first promote hook after AFTER began. None: there was none."""
    times = [
        datetime.strptime(at, "%Y-%m-%dT%H:%M:%S.%fZ").replace(tzinfo=timezone.utc).timestamp()
        for member in members
        for at in PROMOTE_BEGINS.findall(member.log_text())
    ]
    return min((at for at in times if at > after), default=None)


def drill(in_ci=None):
    """Marks a test that follows a documented procedure, and then cuts the leader off. The test runs with all
    `endpoints`, and with only the local socket. CI runs the case IN_CI. With "no-cut" it runs a third case,
    which saves the time of the failover."""
    cases = [
        pytest.param(case, marks=() if case == in_ci else pytest.mark.slice) for case in ("all", "local")
    ]
    return pytest.mark.parametrize("endpoints", cases + ["no-cut"] * (in_ci == "no-cut"))
