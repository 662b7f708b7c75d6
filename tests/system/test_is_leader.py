"""galera-lease status --is-leader (R34)."""

import os
import re
import shutil
import signal
import subprocess

import pytest

from members.drill_steps import add, run, start
from members.member_http import add_http_member, status_code
from members.sidecars import BINARY, ROOT, wait_for

# A host with the default directories. $1: the configuration, $2: its mode, $3: run_dir, $4: a line for cron.
AS_NOBODY = f"""
mount -t tmpfs -o mode=755 own /run && mkdir -p /run/upper /run/temporary /run/bin /run/galera-lease/app &&
mount -t overlay own -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/temporary /etc &&
install -D -m "$2" "$1" /etc/galera-lease/app.conf && mount --bind "$3" /run/galera-lease/app &&
sed -i '/^run_dir/d; s/^name = .*/name = "app";/' /etc/galera-lease/app.conf && install {BINARY} /run/bin &&
PATH=/run/bin:$PATH exec setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "$4"
"""


def leads(member):
    done = member.cli("status --is-leader")
    assert done.returncode in (0, 3) and done.stdout + done.stderr == "", done
    return done.returncode == 0


def as_nobody(member, mode, line):
    """(exit code, output), without a network."""
    command = ["unshare", "-mn", "sh", "-c", AS_NOBODY, "sh", member.config, mode, member.run, line]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30)
    return done.returncode, done.stdout + done.stderr


def test_script_of_an_ordinary_user(group):
    first, second = add(group, 2)
    first.prefix = ["sh", "-c", 'umask 077; exec "$@"', "sh"]
    start(group)
    guide = (ROOT / "docs/controllers.md").read_text()
    line = re.search(r"`(galera-lease status .* --is-leader)`", guide)[1] + " && echo job"
    for mode in ("644", "600"):
        assert as_nobody(first, mode, line) == (0, "job\n") and as_nobody(second, mode, line) == (3, "")
    code, output = as_nobody(first, "644", line.replace("app", "apq"))
    assert code == 2 and "apq" in output
    first.run.chmod(0o700)
    code, output = as_nobody(first, "644", line)
    assert code == 1 and "it is unknown" in output
    run(first, "switchover --to m2")
    assert leads(second) and not leads(first)
    with second.config.open("a") as config:
        config.write("misspelt = 1;\n")
    assert leads(second)


@pytest.fixture
def leader(group):
    member = add_http_member(group, 1)
    start(group)
    wait_for("/leader", lambda: status_code(member, "/leader") == 200, 5)
    assert leads(member)
    return member


@pytest.mark.slice
def test_frozen_sidecar_says_no_in_time(leader):
    leader.signal(signal.SIGSTOP)
    assert leads(leader)
    wait_for("the demote point", lambda: status_code(leader, "/leader") == 503, 10)
    assert not leads(leader)


@pytest.mark.slice
def test_fence_beside_a_frozen_sidecar_says_no(leader):
    run(leader, "hold --for 1m --reason test")
    leader.signal(signal.SIGSTOP)
    os.kill(leader.guardian(), signal.SIGTERM)
    wait_for("the fence", lambda: "reason=sigterm" in leader.log_text(), 5)
    assert not leads(leader)


@pytest.mark.slice
def test_file_outlasts_no_sidecar_and_no_boot(leader):
    """A copy of run_dir is what a boot leaves on a disk, if the pid and the clock fit again."""
    run(leader, "hold --for 1m --reason test")
    socket = shutil.ignore_patterns("web")
    leader.options["run_dir"] = str(
        shutil.copytree(leader.run, leader.dir / "copy", symlinks=True, ignore=socket)
    )
    leader.write_config()
    assert not leads(leader)
    del leader.options["run_dir"]
    leader.write_config()
    assert leads(leader)
    leader.kill()
    assert not leads(leader)
