"""Plans the faults from a seed. Also lists the excluded faults, with the reasons.

The plan names hosts by their role (leader, second, third). The roles are resolved when each round begins."""
import random
from dataclasses import dataclass, replace

HOSTS = ("leader", "second", "third")


@dataclass(frozen=True)
class Kind:
    """A kind of fault. A host has at most one active fault per object. A wide fault runs alone in the
    cluster."""
    name: str
    weight: int
    shortest_s: float
    longest_s: float
    wide: bool = False

    @property
    def promised(self):
        return self.name not in NEVER

    @property
    def object(self):
        return self.name.split(".")[0]


@dataclass(frozen=True)
class Fault:
    kind: Kind
    host: str
    after_s: float
    lasts_s: float

    def __str__(self):
        where = "" if self.kind.wide else f" on {self.host}"
        return f"{self.kind.name}{where} at {self.after_s:.1f} s for {self.lasts_s:.1f} s"


@dataclass(frozen=True)
class Round:
    number: int
    faults: tuple
    pause_s: float

    @property
    def promised(self):
        return all(f.kind.promised for f in self.faults)

    @property
    def stalls(self):
        return any(f.kind in STALLS for f in self.faults)

    @property
    def survivable(self):
        """A stall, and at most faults of the followers' own processes: the controller must run on."""
        return self.stalls and all(
            f.host != "leader" and f.kind.object in LOCAL and "released" not in f.kind.name
            for f in self.faults if f.kind not in STALLS)


KINDS = (Kind("sidecar.kill", 6, 0.05, 8), Kind("sidecar.freeze", 6, 0.5,
                                                12), Kind("sidecar.stop", 4, 0.05, 5),
         Kind("sidecar.released", 5, 6, 16), Kind("guardian.kill", 4, 0.1,
                                                  1), Kind("guardian.kill-again", 2, 0.3,
                                                           1.5), Kind("guardian.freeze", 4, 0.2, 8),
         Kind("guardian.stop", 3, 0.1, 1), Kind("controller.kill", 4, 0.1,
                                                1), Kind("controller.freeze", 6, 0.5,
                                                         12), Kind("controller.stop", 2, 0.1,
                                                                   1), Kind("database.kill", 5, 0.5, 8),
         Kind("database.freeze", 6, 0.5, 12), Kind("database.stop", 3, 0.5, 5), Kind("net.cut", 6, 1, 12),
         Kind("net.deaf", 4, 1, 10), Kind("net.mute", 4, 1, 10), Kind("net.galera-deaf", 4, 1, 10),
         Kind("net.galera-mute", 4, 1, 10), Kind("net.sql-cut", 2, 1, 8), Kind("applier.held", 5, 1, 7),
         Kind("ddl.long", 3, 1, 5), Kind("promote.slow", 3, 4, 12), Kind("promote.hang", 2, 4,
                                                                         12), Kind("promote.fail", 3, 4, 12),
         Kind("demote.slow", 3, 4, 12), Kind("demote.hang", 4, 4, 12), Kind("demote.fail", 3, 4,
                                                                            12), Kind("check.slow", 3, 2, 10),
         Kind("check.hang", 3, 2, 10), Kind("check.fail", 2, 2, 10), Kind("ask.step-down", 4, 0.1, 0.2),
         Kind("ask.switchover", 4, 0.1, 0.2), Kind("ask.hold", 2, 0.1, 0.2), Kind("ask.unhold", 1, 0.1, 0.2),
         Kind("cluster.kill", 1, 1, 4, wide=True), Kind("cluster.split", 2, 2, 10, wide=True),
         )

# A stall begins its round, and outlasts the ttl. The other faults come at any time during it.
STALLS = tuple(Kind(f"stall.{name}", weight, 8, 16) for name, weight in
               (("ddl", 4), ("apart", 5), ("flow-control", 4), ("huge-transaction", 2), ("alter", 1)))
STALL_SHARE = 0.4  # of the rounds
# These two are prepared before the stall: a node has left, or a member already runs the released build.
JOIN = Kind("database.join", 20, 0.5, 3)
DURING_STALL = (*KINDS, JOIN, Kind("sidecar.released-before", 8, 2, 10))
LOCAL = {"guardian", "promote", "demote", "check", "sidecar"}

# With --beyond: a controller outlives its lease. Then S1 is not judged, and all the others are: above all, no
# row of it is committed.
BEYOND = (Kind("host.abandon", 25, 7, 14), Kind("host.freeze", 25, 7, 14))

# Cases outside the promise: the controller may outlive its lease, and only guarded rows are safe. The
# simulator uses them as controls, and this suite's self-test as sabotage.
NEVER = {
    "host.abandon":
    "sidecar and guardian killed: nobody is left who stops the controller", "host.freeze":
    "a host that stands still as a whole has no clock that runs: its controller acts on until somebody "
    "there wakes",
    "fence.slow":
    "a fence hook must kill within its share of K: one that does not is a controller that cannot be killed",
    "fence.hang":
    "the same", "check.lies":
    "'stopped' from a check hook is taken for true: nothing else says so", "controller.immortal":
    "a controller that cannot be killed is stopped by nobody", "hook.freeze":
    "a frozen fence or demote hook is a fence that does not kill", "cluster.stale-bootstrap":
    "a cluster bootstrapped from a node that lags has lost commits that nobody can observe",}


def _hit(faults, host, *names):
    return any(f.host == host and not f.kind.wide and f.kind.name in names for f in faults)


def _on_one_host(first, second):
    return lambda faults: any(_hit(faults, h, *first) and _hit(faults, h, *second) for h in HOSTS)


NOT_TOGETHER = {
    "sidecar and guardian of one host both killed or frozen: nobody is left who stops the controller in time":
    _on_one_host(("sidecar.kill", "sidecar.freeze"),
                 ("guardian.kill", "guardian.kill-again", "guardian.freeze")),
    "guardian frozen, and a demote hook that does not stop: only the guardian kills a controller":
    _on_one_host(("guardian.freeze",), ("demote.slow", "demote.hang", "demote.fail")),
    "guardian frozen, and a check hook that does not say 'stopped': only the guardian goes on trying":
    _on_one_host(("guardian.freeze",), ("check.slow", "check.hang", "check.fail")),}


HOOKS = {"promote", "demote", "check"}
REASONS_TO_STOP = tuple(k for k in KINDS
                        if k.name in ("ask.step-down", "ask.switchover", "sidecar.stop", "controller.kill"))


def _draw(rng, kinds=KINDS):
    kind = rng.choices(kinds, [k.weight for k in kinds])[0]
    on_leader = kind.object == "controller" or kinds in (BEYOND, REASONS_TO_STOP)
    host = "leader" if on_leader else rng.choices(HOSTS, (6, 2, 2))[0]
    return Fault(kind, host, rng.uniform(0, 2.5), rng.uniform(kind.shortest_s, kind.longest_s))


def _fits(faults, new):
    """Two faults of one object would undo each other's healing."""
    for f in faults:
        wide = (f.kind.wide or new.kind.wide) and {f.kind.object, new.kind.object} & {"cluster"}
        if wide and {f.kind.object, new.kind.object
                     } & {"database", "net", "applier", "ddl", "cluster"} - {"cluster"}:
            return False
        if {f.kind.object, new.kind.object} - {"sidecar", "guardian", "controller"} == {
                "host"} and f.host == new.host:
            return False
        if f.kind.object == new.kind.object and (f.host == new.host or f.kind.wide
                                                 or f.kind.object in ("applier", "ddl", "ask")):
            return False
        if new.kind is JOIN and (f.kind is JOIN or (f.kind in STALLS and f.host == new.host)):
            return False  # a stall needs its own node, and one more
    return True


def not_promised(faults):
    """Why this set of faults is left out; None: it is promised."""
    return next((why for why, applies in NOT_TOGETHER.items() if applies(faults)), None)


def rounds(seed, count, beyond=False):
    """
    Rounds with @count faults in all, and how often each reason left something out. More faults: the same ones
    first. With @beyond each round has one of the worlds in which a controller outlives its lease.
    """
    rng = random.Random(seed)
    found, left_out, made = [], {}, 0
    while made < count:
        wanted = rng.choices((1, 2, 3, 4), (20, 35, 30, 15))[0]
        faults = [_draw(rng, BEYOND)] if beyond else []
        stall = _draw(rng, STALLS) if rng.random() < STALL_SHARE else None
        if stall:
            faults.append(replace(stall, after_s=0))
        while len(faults) < wanted:
            new = _draw(rng, DURING_STALL if stall else KINDS)
            if stall:
                new = replace(new, after_s=rng.uniform(0, stall.lasts_s))
            if not _fits(faults, new):
                continue
            why = not_promised([*faults, new])
            if why:
                left_out[why] = left_out.get(why, 0) + 1
                continue
            faults.append(new)
        if {f.kind.object for f in faults} <= HOOKS:  # a hook fault has no effect unless the hook runs
            faults.append(_draw(rng, REASONS_TO_STOP))
        pause = rng.uniform(0.2, 2)
        found.append(Round(len(found) + 1, tuple(faults), pause))
        made += len(faults)
    return found, left_out
