"""Named sabotages of a sidecar. They prove that a test notices the fault. Each is applied when its member
starts."""

import os
import shutil
import subprocess

from members.member_steps import hook_script
from members.sidecars import LIBEXEC

IDLE_GUARDIAN = "exec sleep 60\n"


def start_outside_supervisors(member):
    """Another daemon starts the controller. So it has no supervisors, and only hooks can stop it."""
    fifo = member.dir / "start-requests"
    if not fifo.exists():
        os.mkfifo(fifo)
        subprocess.Popen(
            [
                "/bin/sh",
                "-c",
                f"while read -r epoch <{fifo}; do GALERA_LEASE_EPOCH=$epoch {member.command} & done",
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
    member.hook["promote"] = hook_script(member, "request-start", f'echo "$GALERA_LEASE_EPOCH" >{fifo}\n')


def stop_does_nothing(member):
    """Demote and fence do nothing, and the check reports the state that the sidecar expects."""
    fence_does_nothing(member)
    member.hook["demote"] = "/bin/true"


def fence_does_nothing(member):
    """The fence does nothing, but counts as successful. The test keeps its own demote hook."""
    start_outside_supervisors(member)
    member.hook["fence"] = "/bin/true"
    member.hook["check"] = hook_script(
        member, "fake-check", "case $GALERA_LEASE_ROLE in leader | promoting) exit 0 ;; *) exit 3 ;; esac\n"
    )


def guardian_never_fences(member):
    libexec = member.dir / "libexec"
    if not libexec.exists():
        libexec.mkdir()
        shutil.copy(LIBEXEC / "galera-lease-launch", libexec)
        shutil.copy(LIBEXEC / "galera-lease-process", libexec)
        hook_script(member, "libexec/galera-lease-guardian", IDLE_GUARDIAN)
    member.options["libexec_dir"] = str(libexec)


def guardian_starts_once(member):
    libexec = member.dir / "libexec"
    libexec.mkdir(exist_ok=True)
    shutil.copy(LIBEXEC / "galera-lease-launch", libexec)
    shutil.copy(LIBEXEC / "galera-lease-process", libexec)
    # Later guardians live just long enough for the test to see them.
    hook_script(
        member,
        "libexec/galera-lease-guardian",
        f"mkdir {member.dir}/once 2>/dev/null || {{ sleep 0.2; exit 1; }}\n"
        f'exec {LIBEXEC}/galera-lease-guardian "$@"\n',
    )
    member.options["libexec_dir"] = str(libexec)


def check_reports_expected_state(member):
    """The check always reports the expected state, whatever really runs."""
    member.hook["check"] = hook_script(
        member,
        "fake-check",
        "case $GALERA_LEASE_ROLE in leader | promoting) exit 0 ;; "
        "follower) exit 3 ;; esac\n"
        'exec %s "$@"\n' % member.hook["check"],
    )


def check_hangs_on_error(member):
    member.hook["check"] = hook_script(
        member,
        "hangs",
        '%s "$@"\ncode=$?\n[ $code != 1 ] || exec sleep 60\nexit $code\n' % member.hook["check"],
    )


def own_node_only(member):
    member.endpoints = [f"unix:{member.node.socket}"]


def another_node_only(member):
    """The member uses only the node that the test will kill while the member leads."""
    member.endpoints = [next(f"{n.address}:3306" for n in member.group.lab.nodes if n is not member.node)]


def first_endpoint_only(member):
    """The member uses only the first endpoint of the test's list."""
    if member.endpoints:
        member.endpoints = member.endpoints[:1]
        member.options.pop("controller_endpoint", None)
    else:
        own_node_only(member)


def only_the_first_leads(member):
    """A test that waits for another leader then times out."""
    if member is not member.group.members[0]:
        member.options["priority"] = 0


def long_promote_budget(member):
    member.options["promote_budget"] = "1h"


def short_ttl(member):
    """The lease is too short to survive the fault."""
    member.options["ttl"] = "2500ms"
    member.options.pop("check_interval", None)


def no_member_leads(member):
    member.options["priority"] = 0


def starts_once(member):
    """The sidecar cannot be restarted."""
    if member.process:
        member.binary = "/bin/false"


def _own_password(member, password):
    file = member.dir / "password"
    file.write_text(password + "\n")
    file.chmod(0o600)
    member.options["password_file"] = str(file)


def keeps_old_password(member):
    """The member keeps its password when the test changes the group's password."""
    _own_password(member, "secret")


def uses_new_password(member):
    _own_password(member, "rotated")


def separate_state_dir(member):
    """The member uses a healthy state directory instead of the one that the test breaks."""
    member.options["state_dir"] = str(member.dir / "own-state")
    (member.dir / "own-state").mkdir(exist_ok=True)
    (member.dir / "own-state/process.conf").write_text(f'COMMAND="{member.command}"\n')


def sidecar_hangs(member):
    """The sidecar hangs instead of reporting the error."""
    member.binary = hook_script(member, "hung-sidecar", "exec sleep 60\n")
