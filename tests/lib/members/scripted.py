"""Members whose controller has a start script, a stop script and a pid file."""

import os
import shutil
import subprocess

from members.member_steps import write_script
from members.sidecars import TICKER, wait_for

USER = "daemon"
START = '"$daemon" "$ticks" $options & echo $! >"$pid"'
STOP = 'kill "$(cat "$pid")"'
CTL = """daemon={home}/appd ticks=${{TICKS:-{ticks}}} pid={home}/pid options=${{OPTIONS-'{options}'}}
case $1 in
start) {start} ;;
stop) {stop} ;;
restart) "$0" stop; sleep 1; rm -f "$pid"; "$0" start ;;
status) start-stop-daemon --status --pidfile "$pid" ;;
esac
"""


def add_scripted(group, index, start=START, stop=STOP, daemon_options="", **options):
    """The scripts run as USER, who owns them."""
    member = group.add(index)
    member.home = member.dir / "app"
    member.ticks, member.pid_file = member.home / "ticks", member.home / "pid"
    member.home.mkdir()
    shutil.copy(TICKER, member.home / "appd")
    text = CTL.format(home=member.home, ticks=member.ticks, options=daemon_options, start=start, stop=stop)
    member.ctl = write_script(member.home / "ctl", text)
    for path in member.home, member.ctl:
        shutil.chown(path, USER)
    member.hook = {}
    member.options |= {
        "promote_command": f"{member.ctl} start",
        "demote_command": f"{member.ctl} stop",
        "pid_file": str(member.pid_file),
        "run_as": USER,
    } | options
    return member


def wait_identity(member):
    """A sidecar recognizes copies only after the leader's daemon has run for two seconds."""
    file = member.run / "identity.holder"
    wait_for("the leader's program", lambda: file.exists() and f"{USER} appd appd " in file.read_text(), 10)


def is_alive(pid):
    try:
        with open(f"/proc/{pid}/stat") as stat:
            return stat.read().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def main_pid(member):
    return int(member.pid_file.read_text())


def start_by_hand(member, options="", user=USER, verb="start"):
    """Returns the pid of a copy that the observer does not see."""
    ticks = member.home / "unobserved"
    ticks.unlink(missing_ok=True)
    settings = {"GALERA_LEASE_EPOCH": "0", "TICKS": str(ticks), "OPTIONS": options}
    subprocess.run([member.ctl, verb], env=os.environ | settings, user=user, check=True)
    return int(wait_for("the copy", lambda: ticks.exists() and ticks.read_text(), 5).split()[1])
