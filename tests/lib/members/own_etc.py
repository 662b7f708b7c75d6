"""Runs `enable` with an /etc of its own, and without systemd. So a real run ends at its first systemctl."""

import subprocess

from members.sidecars import BINARY

# What it writes to /etc/galera-lease stays in $1. The unit file stands in for the installed one.
SCRIPT = """
mount -t tmpfs own /run && mkdir /run/upper /run/temporary &&
mount -t overlay own -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/temporary /etc &&
mkdir -p /etc/galera-lease /etc/systemd/system "$1" && touch /etc/systemd/system/galera-lease@.service &&
mount --bind "$1" /etc/galera-lease && shift && exec "$@"
"""


def enable(member, *flags, lease=None):
    """(exit code, output). The member's configuration, if it has one, is in member.dir / "etc"."""
    etc = member.dir / "etc"
    etc.mkdir(exist_ok=True)
    if hasattr(member, "config"):
        (etc / f"{member.group.lease}.conf").write_text(member.config.read_text())
    done = subprocess.run(
        [*member.prefix, *member.node.inside(), "unshare", "-m", "sh", "-c", SCRIPT, "sh", etc]
        + [BINARY, "enable", "--lease", lease or member.group.lease, *map(str, flags)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=120,
    )
    return done.returncode, done.stdout
