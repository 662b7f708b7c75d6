"""What the releases have stored: loads the sets in tests/stored, whose README.md describes them."""

import functools
import pathlib
import re
import subprocess
import tarfile

DIRECTORY = pathlib.Path(__file__).resolve().parents[2] / "stored"

# The same in each set. Its sidecars' account is that of all tests.
LEASE = "stored"
MEMBERS = "node1", "node2"  # the first one holds the lease
SYNC_ROOT = pathlib.Path("/var/opt")  # each host has its own directory mounted here
SYNCED = SYNC_ROOT / "app"
OWN_TEXT = b"the second host's own\n"  # of a file in its backup
APP = "stored_app"  # the database with the protected table `job`, which also has the user's trigger `own`
WRITERS = "stored_node1", "stored_node2"
TAR_OPTIONS = "--format=posix", "--acls", "--numeric-owner"

ON_ONE_OBJECT = re.compile(rb" ON (PROCEDURE |FUNCTION )?`\w+`\.`")
ACCOUNTS = """SELECT IF(is_role = 'Y', CONCAT('ROLE ', user), CONCAT('USER ', user, '@', QUOTE(host)))
    FROM mysql.user
    WHERE user RLIKE '^(galera_lease_(owner|reader|operator|sidecar|controller)|sidecar|stored_node.)$'"""
OWN_CLUSTER = """UPDATE galera_lease.cluster SET uuid = (SELECT variable_value
    FROM information_schema.global_status WHERE variable_name = 'wsrep_cluster_state_uuid')"""
RENEWAL = "UPDATE galera_lease.lease SET counter = counter + 1, renewed_at = UTC_TIMESTAMP(3)"

loaded: set = set()  # the nodes that have got a set


def revision(name):
    return int(name[1:].partition("-")[0])


NAMES = sorted(
    (file.name.removesuffix(".tar.xz") for file in DIRECTORY.glob("*.tar.xz")),
    key=lambda name: (revision(name), name),
)


def has_triggers(name):
    """Has its lease table the layout with triggers?"""
    return revision(name) < 19 or name.endswith("-triggers")


def has_files(name):
    return revision(name) >= 11


@functools.cache
def read(name, file):
    with tarfile.open(DIRECTORY / f"{name}.tar.xz") as archive:
        return archive.extractfile(f"./{file}").read()


def unpack(name, directory):
    """With owners, modes, times and ACLs."""
    directory.mkdir()
    subprocess.run(["tar", "-xpf", DIRECTORY / f"{name}.tar.xz", *TAR_OPTIONS, "-C", directory], check=True)
    return directory


def mount_disk(directory):
    """A new disk for SYNC_ROOT. The records of file sync name their file system, so it is always the same."""
    image, uuid = directory.with_suffix(".image"), "00000000-0000-4000-8000-000000000002"
    subprocess.run(["mkfs.ext4", "-q", "-U", uuid, image, "32M"], stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["mount", "-o", "loop", image, directory], check=True)
    (directory / "lost+found").rmdir()


def on_host(directory):
    """The prefix for a command that finds DIRECTORY at SYNC_ROOT. It finds no ids of the hardware either, or
    the records of a set would look copied from another machine."""
    script = f'mount --bind "$0" {SYNC_ROOT} && mount -t tmpfs none /sys/class && exec "$@"'
    return ["unshare", "--mount", "sh", "-c", script, directory]


def run_client(node, sql, *options):
    """Returns the numbers of the errors, which only --force allows."""
    client = "mariadb", "--no-defaults", f"--socket={node.socket}", "--user=root", "--comments", *options
    done = subprocess.run(client, input=sql, capture_output=True, timeout=300)
    assert done.returncode == 0 or "--force" in options, done.stderr.decode(errors="replace")[-2000:]
    return {int(number) for number in re.findall(rb"(?m)^ERROR (\d+)", done.stderr)}


def has_table(node, table):
    return bool(node.causal(f"SHOW TABLES FROM galera_lease LIKE '{table}'"))


def unload(node):
    """Removes our database, accounts and roles, and the application of a set."""
    drops = [f"DATABASE IF EXISTS {APP}", "DATABASE IF EXISTS galera_lease"]
    drops += [account for (account,) in node.causal(ACCOUNTS)]
    run_client(node, "".join(f"DROP {what};\n" for what in drops).encode())
    loaded.discard(node)


def unload_all(nodes):
    """Tests share the cluster. None may meet the accounts or the lease of a set."""
    for node in loaded.intersection(nodes):
        unload(node)


def load(node, name):
    """Replaces our database, accounts and roles by those of the set, as if its release had run on NODE's
    cluster until a moment ago. The lease LEASE is held, and both MEMBERS are listed."""
    unload(node)
    loaded.add(node)
    lines = read(name, "accounts.sql").splitlines(keepends=True)
    before = b"".join(line for line in lines if not ON_ONE_OBJECT.search(line))
    after = b"".join(line for line in lines if ON_ONE_OBJECT.search(line))
    run_client(node, before + read(name, "database.sql") + read(name, "views.sql") + after)
    node.query(RENEWAL)  # or init would take the new tables for a restore
    if has_table(node, "cluster"):
        node.query(OWN_CLUSTER)


def load_dump(node, name):
    """Loads the set's default dump as into a new cluster: without routines and accounts, and with the uuid of
    another cluster. It is older than the rest of the set. Returns the numbers of the client's errors."""
    unload(node)
    loaded.add(node)
    return run_client(node, read(name, "default.sql"), "--force")


def load_over(node, name):
    """Loads the set's dump with routines over what NODE has, as a backup of this cluster."""
    loaded.add(node)
    run_client(node, read(name, "database.sql"))
    node.query(OWN_CLUSTER)


def free_lease(node):
    """The write with which the holder releases the lease."""
    unmark = ", mark = NULL" if node.causal("SHOW COLUMNS FROM galera_lease.lease LIKE 'mark'") else ""
    node.query(f"UPDATE galera_lease.lease SET counter = counter + 1, nonce = '', state = 'free'{unmark}")


def forget_members(node):
    for table in "member", "member_detail":
        if has_table(node, table):
            node.query(f"DELETE FROM galera_lease.{table}")


def end_sidecars(node):
    """As if all sidecars had ended, and an operator had forgotten their members."""
    free_lease(node)
    forget_members(node)
