"""Plans the faults from a seed. Also lists the excluded faults, with the reasons.

The plan names hosts by their role (leader, second, third). The roles are resolved when each round begins."""

import random
from dataclasses import dataclass, replace

HOSTS = ("leader", "second", "third")


@dataclass(frozen=True)
class Kind:
    """A kind of fault. A host has at most one active fault per component."""

    name: str
    weight: int
    min_s: float
    max_s: float
    cluster_wide: bool = False

    @property
    def supported(self):
        return self.name not in UNSUPPORTED

    @property
    def component(self):
        return self.name.split(".")[0]


@dataclass(frozen=True)
class Fault:
    kind: Kind
    host: str
    after_s: float
    lasts_s: float

    def __str__(self):
        where = "" if self.kind.cluster_wide else f" on {self.host}"
        return f"{self.kind.name}{where} at {self.after_s:.1f} s for {self.lasts_s:.1f} s"


@dataclass(frozen=True)
class Round:
    number: int
    faults: tuple
    pause_s: float

    @property
    def supported(self):
        return all(f.kind.supported for f in self.faults)

    @property
    def stalls(self):
        return any(f.kind in STALLS for f in self.faults)

    @property
    def survivable(self):
        """The controller must survive a stall if the other faults hit only the followers' processes."""
        return self.stalls and all(
            f.host != "leader" and f.kind.component in LOCAL_COMPONENTS and "released" not in f.kind.name
            for f in self.faults
            if f.kind not in STALLS
        )


KINDS = (
    Kind("sidecar.kill", 6, 0.05, 8),
    Kind("sidecar.freeze", 6, 0.5, 12),
    Kind("sidecar.stop", 4, 0.05, 5),
    Kind("sidecar.released", 5, 6, 16),
    Kind("guardian.kill", 4, 0.1, 1),
    Kind("guardian.kill-again", 2, 0.3, 1.5),
    Kind("guardian.freeze", 4, 0.2, 8),
    Kind("guardian.stop", 3, 0.1, 1),
    Kind("controller.kill", 4, 0.1, 1),
    Kind("controller.freeze", 6, 0.5, 12),
    Kind("controller.stop", 2, 0.1, 1),
    Kind("database.kill", 5, 0.5, 8),
    Kind("database.freeze", 6, 0.5, 12),
    Kind("database.stop", 3, 0.5, 5),
    Kind("net.cut", 6, 1, 12),
    Kind("net.drop-input", 4, 1, 10),
    Kind("net.drop-output", 4, 1, 10),
    Kind("net.galera-drop-input", 4, 1, 10),
    Kind("net.galera-drop-output", 4, 1, 10),
    Kind("net.sql-cut", 2, 1, 8),
    Kind("applier.held", 5, 1, 7),
    Kind("ddl.long", 3, 1, 5),
    Kind("promote.slow", 3, 4, 12),
    Kind("promote.hang", 2, 4, 12),
    Kind("promote.fail", 3, 4, 12),
    Kind("demote.slow", 3, 4, 12),
    Kind("demote.hang", 4, 4, 12),
    Kind("demote.fail", 3, 4, 12),
    Kind("check.slow", 3, 2, 10),
    Kind("check.hang", 3, 2, 10),
    Kind("check.fail", 2, 2, 10),
    Kind("request.step-down", 4, 0.1, 0.2),
    Kind("request.switchover", 4, 0.1, 0.2),
    Kind("request.hold", 2, 0.1, 0.2),
    Kind("request.unhold", 1, 0.1, 0.2),
    Kind("cluster.kill", 1, 1, 4, cluster_wide=True),
    Kind("cluster.split", 2, 2, 10, cluster_wide=True),
)

# A stall begins its round, and outlasts the ttl. The other faults come at any time during it.
STALLS = tuple(
    Kind(f"stall.{name}", weight, 8, 16)
    for name, weight in (
        ("ddl", 4),
        ("lagging-ddl", 5),
        ("flow-control", 4),
        ("huge-transaction", 2),
        ("alter", 1),
    )
)
STALL_SHARE = 0.4  # of the rounds
# This is prepared before the stall: the node has left.
JOIN = Kind("database.join", 20, 0.5, 3)
DURING_STALL = (*KINDS, JOIN)
LOCAL_COMPONENTS = {"guardian", "promote", "demote", "check", "sidecar"}

# With --beyond, a controller outlives its lease. S1 is not checked then, but all other rules are. Above all,
# the old controller must commit no row.
BEYOND = (Kind("host.kill-supervisors", 25, 7, 14), Kind("host.freeze", 25, 7, 14))

# Unsupported faults: the controller may outlive its lease, and only guarded rows are safe. The
# simulator uses them as controls, and this suite's self-test as sabotage.
UNSUPPORTED = {
    "host.kill-supervisors": "sidecar and guardian are killed, so nothing stops the controller",
    "host.freeze": "no timer runs on a frozen host, so its controller acts until a supervisor wakes up",
    "fence.slow": "a fence hook that exceeds its share of K is like a controller that cannot be killed",
    "fence.hang": "like fence.slow",
    "check.false-stopped": "'stopped' from a check hook is trusted, because there is no other source",
    "controller.unkillable": "nothing can stop a controller that cannot be killed",
    "hook.freeze": "a frozen fence or demote hook does not kill",
    "cluster.stale-bootstrap": "a bootstrap from a lagging node loses commits without a trace",
}


def _has_fault(faults, host, *names):
    return any(f.host == host and not f.kind.cluster_wide and f.kind.name in names for f in faults)


def _on_one_host(first, second):
    return lambda faults: any(_has_fault(faults, h, *first) and _has_fault(faults, h, *second) for h in HOSTS)


UNSUPPORTED_COMBINATIONS = {
    "sidecar and guardian of one host killed or frozen: nothing stops the controller in time": _on_one_host(
        ("sidecar.kill", "sidecar.freeze"), ("guardian.kill", "guardian.kill-again", "guardian.freeze")
    ),
    "guardian frozen and a faulty demote hook: only the guardian kills a controller": _on_one_host(
        ("guardian.freeze",), ("demote.slow", "demote.hang", "demote.fail")
    ),
    "guardian frozen and a faulty check hook: only the guardian retries a stop": _on_one_host(
        ("guardian.freeze",), ("check.slow", "check.hang", "check.fail")
    ),
}


HOOKS = {"promote", "demote", "check"}
STOP_TRIGGERS = tuple(
    k
    for k in KINDS
    if k.name in ("request.step-down", "request.switchover", "sidecar.stop", "controller.kill")
)


def _draw(rng, kinds=KINDS):
    kind = rng.choices(kinds, [k.weight for k in kinds])[0]
    on_leader = kind.component == "controller" or kinds in (BEYOND, STOP_TRIGGERS)
    host = "leader" if on_leader else rng.choices(HOSTS, (6, 2, 2))[0]
    return Fault(kind, host, rng.uniform(0, 2.5), rng.uniform(kind.min_s, kind.max_s))


def _is_compatible(faults, new):
    """Two faults of one component would undo each other's healing."""
    for f in faults:
        cluster_wide = (f.kind.cluster_wide or new.kind.cluster_wide) and {
            f.kind.component,
            new.kind.component,
        } & {"cluster"}
        if cluster_wide and {f.kind.component, new.kind.component} & {
            "database",
            "net",
            "applier",
            "ddl",
            "cluster",
        } - {"cluster"}:
            return False
        if {f.kind.component, new.kind.component} - {"sidecar", "guardian", "controller"} == {
            "host"
        } and f.host == new.host:
            return False
        if f.kind.component == new.kind.component and (
            f.host == new.host or f.kind.cluster_wide or f.kind.component in ("applier", "ddl", "request")
        ):
            return False
        if new.kind is JOIN and (f.kind is JOIN or (f.kind in STALLS and f.host == new.host)):
            return False  # a stall needs its own node, and one more
    return True


def exclusion_reason(faults):
    """Returns why this set of faults is excluded, or None if it is supported."""
    return next((reason for reason, applies in UNSUPPORTED_COMBINATIONS.items() if applies(faults)), None)


def rounds(seed, count, beyond=False, mixed=False):
    """
    Returns rounds with at least @count faults, and how often each reason excluded a fault. A larger count
    only appends rounds. With @beyond, each round has a fault in which a controller outlives its lease.
    Only with @mixed does a member change to the last release, which cannot use a new installation.
    """
    rng = random.Random(seed)
    planned, excluded, total = [], {}, 0
    while total < count:
        wanted = rng.choices((1, 2, 3, 4), (20, 35, 30, 15))[0]
        faults = [_draw(rng, BEYOND)] if beyond else []
        stall = _draw(rng, STALLS) if rng.random() < STALL_SHARE else None
        if stall:
            faults.append(replace(stall, after_s=0))
        while len(faults) < wanted:
            new = _draw(rng, DURING_STALL if stall else KINDS)
            if stall:
                new = replace(new, after_s=rng.uniform(0, stall.lasts_s))
            if not _is_compatible(faults, new) or (new.kind.name == "sidecar.released" and not mixed):
                continue
            reason = exclusion_reason([*faults, new])
            if reason:
                excluded[reason] = excluded.get(reason, 0) + 1
                continue
            faults.append(new)
        if {f.kind.component for f in faults} <= HOOKS:  # a hook fault has no effect unless the hook runs
            faults.append(_draw(rng, STOP_TRIGGERS))
        pause = rng.uniform(0.2, 2)
        planned.append(Round(len(planned) + 1, tuple(faults), pause))
        total += len(faults)
    return planned, excluded
