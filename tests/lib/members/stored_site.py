"""The database and the hosts of one stored set, with the programs of this build."""

import fcntl
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from database import stored
from members.member_steps import run_init
from members.sidecars import ROOT, wait_for
from members.synced import add_member, tree

TTL_S = 20  # of the stored lease
FOR_EVER = 36500  # days: the sets get older


def entries(directory):
    """All that file sync keeps of the synced path below DIRECTORY."""
    acls = subprocess.check_output(["getfacl", "-Rn", stored.SYNCED.name], cwd=directory)
    return tree(directory), sorted(acls.split(b"\n\n"))


def saved_epoch(state_file):
    return int(re.search(r"(?m)^epoch_seen (\d+)$", state_file.read_text())[1])


def unprotect_sql():
    """What the guide offers for a schema without routines."""
    guide = (ROOT / "docs/guides/upgrade.md").read_text()
    return re.search(r"(?s)```sql\n(SET SESSION [^\n]*\nDELIMITER //\n.*?writer;\n)```", guide)[1]


class StoredSite:
    def __init__(self, group, name, lock):
        self.group, self.name, self.lock, self.node = group, name, lock, group.lab.nodes[0]
        group.lease = stored.LEASE
        self.set = stored.unpack(name, group.dir / "set")
        self.snapshots = {int(path.name): entries(path) for path in self.set.glob("snapshots/*")}
        self.epoch = saved_epoch(self.set / "node1/state/state")  # the last one that the release has used
        self.is_protected = name.endswith("-protected")
        self.last_stored_event = None
        self.first, self.second, self.new = (self._add_host(index) for index in (1, 2, 3))

    def _add_host(self, index):
        """The first two have what the release has left on them."""
        member = add_member(self.group, index, (), name=f"node{index}", history_days=FOR_EVER)
        stored.mount_disk(member.root)
        member.prefix = stored.on_host(member.root)
        if stored.has_files(self.name):
            member.options["sync"] = [str(stored.SYNCED)]
            shutil.copy(self.set / "key", member.key)
        for part, target in ("state", member.state), ("files", member.root):
            if (source := self.set / member.name / part).exists():
                subprocess.run(["cp", "-aT", source, target], check=True)
        member.write_config()
        return member

    def load_live(self):
        """The site after the operator's steps before an upgrade."""
        stored.load(self.node, self.name)
        stored.free_lease(self.node)
        if stored.revision(self.name) < 23:
            stored.forget_members(self.node)
        if self.is_protected:
            self.node.query(f"CALL galera_lease.unprotect_table('{stored.APP}', 'job')")
            for account in stored.WRITERS:
                self.node.query(f"CALL galera_lease.forget_writer('{account}', '{stored.LEASE}')")

    def migrate(self, *flags):
        if self.is_protected and "--restored" in flags:
            stored.run_client(self.node, unprotect_sql().encode())
        ((self.last_stored_event,),) = self.node.causal("SELECT MAX(id) FROM galera_lease.event")
        return run_init(self.first, *flags)

    def start_leader(self, member):
        """Returns its epoch."""
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        member.start()
        assert self.group.wait_leader(2 * TTL_S) is member
        return wait_for("its controller", member.starts, 10)[-1][1]

    def new_alarms(self):
        sql = "SELECT what FROM galera_lease.event WHERE alarm AND id > %s"
        return {what for (what,) in self.node.causal(sql, (self.last_stored_event,))}

    def end(self):
        self.group.end()
        for member in self.group.members:
            subprocess.run(["umount", "--lazy", member.root], check=True)
        if self.last_stored_event:  # the group compares the history with the logs, and has no old ones
            self.node.query_retry("DELETE FROM galera_lease.event WHERE id <= %s", (self.last_stored_event,))


@pytest.fixture
def stored_site(group, name):
    """Of the set NAME. All sets have the same lease, so only one test on this machine may run its sidecars:
    their hooks would take another test's controller for their own."""
    with open(pathlib.Path(tempfile.gettempdir(), "gl-stored.lock"), "w") as lock:
        site = StoredSite(group, name, lock)
        yield site
        site.end()
