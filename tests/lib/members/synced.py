"""Members that sync files. Each has its own mount namespace, in which one path leads to its own directory."""

import json
import os
import pathlib
import stat

import pytest

from members.member_steps import start_follower, start_leader
from members.sidecars import Raw, wait_for

KEY = "0123456789abcdef" * 4


def add_member(group, index, paths=("etc",), **options):
    """`m.root / name` is this member's copy of the synced path `group.root / name`."""
    m = group.add(index, **({"restarts": 3} | options))
    group.root = group.dir / "host"
    m.root = m.dir / "host"
    m.root.mkdir()
    group.root.mkdir(exist_ok=True)
    m.key = m.dir / f"{group.lease}.key"
    m.key.write_text(KEY + "\n")
    m.key.chmod(0o600)
    script = 'mount --bind "$1" "$2" && shift 2 && exec "$@"'
    m.prefix = ["unshare", "-m", "--propagation=slave", "sh", "-c", script, "sh", m.root, group.root]
    if paths:
        m.options["sync"] = sync_option(group, paths)
    return m


def sync_option(group, paths):
    return Raw("(" + ", ".join(json.dumps(str(group.root / p)) for p in paths) + ")")


def write(member, name, data):
    path = member.root / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return path


def tree(root):
    """All that file sync keeps of the entries below `root`, which may be a member."""
    root = root if isinstance(root, pathlib.Path) else root.root
    found = {}
    for directory, directories, files in os.walk(root):
        for path in (pathlib.Path(directory, name) for name in directories + files):
            s = path.lstat()
            entry = (s.st_mode, s.st_uid, s.st_gid)
            if stat.S_ISREG(s.st_mode):
                entry += (s.st_mtime_ns, path.read_bytes())
            elif stat.S_ISLNK(s.st_mode):
                entry += (os.readlink(path),)
            found[str(path.relative_to(root))] = entry
    return found


def sync_status(member):
    return member.status().get("sync") or {}


def wait_state(member, state, timeout=10):
    def status():
        found = sync_status(member)  # a new member is also blocked until its first look at the files
        is_unchecked = state == "blocked" and "not been checked yet" in found.get("problem", "")
        return found if found.get("state") == state and not is_unchecked else None

    return wait_for(f"{member.name} {state}", status, timeout)


def head(member):
    """The row of the view `files`, as a dictionary."""
    with member.node.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SET SESSION wsrep_sync_wait = 1")
        cursor.execute("SELECT * FROM galera_lease.files WHERE lease = %s", (member.group.lease,))
        row = cursor.fetchone()
        return dict(zip((d[0] for d in cursor.description), row)) if row else {}


def write_and_store(member, name, data):
    """Returns the number of the snapshot."""
    before = head(member)["snapshot"]
    write(member, name, data)
    wait_for("the push", lambda: head(member)["snapshot"] > before, 10)
    wait_for("its status", lambda: sync_status(member)["snapshot"] > before, 10)
    return wait_state(member, "stored")["snapshot"]


def alarms(member, what):
    sql = "SELECT reason FROM galera_lease.event WHERE lease = %s AND alarm AND what = %s ORDER BY id"
    return [row[0] for row in member.node.causal(sql, (member.group.lease, what))]


def worker_pid(member):
    pid = member.process.pid
    for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
        if pathlib.Path(f"/proc/{child}/cmdline").read_bytes().startswith(b"galera-lease-sync"):
            return int(child)
    return None


def mark_as_seed(member):
    """What `enable --sync` leaves on the first host."""
    (member.state / "files").mkdir(parents=True, exist_ok=True)
    (member.state / "files/seed").write_text("new 0\n")


def start_synced(first, *others, busy=False):
    """`first` seeds and leads. The others could take over. `busy` files are never all stored."""
    first.group.init()
    mark_as_seed(first)
    start_leader(first)
    if not busy:
        wait_state(first, "stored")
    for m in others:
        start_follower(m)
    for m in others:
        wait_ready(m)


def wait_ready(member):
    wait_state(member, "ready")
    # After three heartbeats the leader has seen two, and knows that this member is alive.
    sql = "SELECT heartbeat FROM galera_lease.member WHERE lease = %s AND name = %s AND priority > 0"
    seen = set()
    wait_for(
        "its heartbeats",
        lambda: seen.update(member.node.query(sql, (member.group.lease, member.name))) or len(seen) >= 3,
        10,
    )


def switch_to(member, *flags):
    done = member.cli("switchover", "--to", member.name, "--reason", "test", *flags, timeout=90)
    assert done.returncode == 0, done.stdout + done.stderr
    assert member.group.wait_leader() is member


@pytest.fixture
def synced_pair(group):
    """A leader that has stored etc/a.cnf, and a follower without files."""
    first, second = add_member(group, 1), add_member(group, 2)
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    return first, second
