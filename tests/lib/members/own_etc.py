"""Runs a verb with an /etc of its own, and no systemd. So a real `enable` ends at its first systemctl."""

import subprocess

from members.sidecars import BINARY

# What it writes to /etc/galera-lease stays in $1. The unit file stands in for the installed one.
SCRIPT = """
mount -t tmpfs own /run && mkdir /run/upper /run/temporary &&
mount -t overlay own -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/temporary /etc &&
mkdir -p /etc/galera-lease /etc/systemd/system "$1" && touch /etc/systemd/system/galera-lease@.service &&
mount --bind "$1" /etc/galera-lease && shift && exec "$@"
"""


def run_verb_in(member, *words, stderr=subprocess.PIPE):
    """The member's configuration, if it has one, is in member.dir / "etc"."""
    etc = member.dir / "etc"
    etc.mkdir(exist_ok=True)
    if hasattr(member, "config"):
        (etc / f"{member.group.lease}.conf").write_text(member.config.read_text())
    return subprocess.run(
        [*member.prefix, *member.node.inside(), "unshare", "-m", "sh", "-c", SCRIPT, "sh", etc]
        + [BINARY, *map(str, words)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=stderr,
        text=True,
        timeout=120,
    )


def enable(member, *flags, lease=None):
    """(exit code, output)."""
    words = "enable", "--lease", lease or member.group.lease, *flags
    done = run_verb_in(member, *words, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout
