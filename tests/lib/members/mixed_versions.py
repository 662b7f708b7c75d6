"""Members of the last release beside members of this build."""

import os
import re
import shutil
import subprocess

import pytest

from database.installed_schema import drop_schema
from members import released
from members.sidecars import BINARY, BUILD, HOOK_DIR, LIBEXEC

PREFIX = "usr/local/libexec/galera-lease"
TTL_S = 10
# The tables and routines that the release has, and that this build's init drops.
RETIRED = re.compile(
    r"\b(writer|protection|guard_receipt|(allow|exempt|forget|guard)_writer|(un)?protect_table|protection_ack"
    r"|count_unacked_tables|add_exempt_epoch|guard_(account|exempt)|write_receipt|prune_receipts"
    r"|schema_objects|read_table_times|file_drift|backlog|pulse_age_ms|shared_now"
    r"|(first|stop|previous_leader)_event|require_plain_form)\b"
)


def installed(directory):
    """Installs this build into DIRECTORY, once."""
    if not directory.exists():
        subprocess.run(
            ["meson", "install", "-C", BUILD, "--no-rebuild", "--quiet"],
            env=os.environ | {"DESTDIR": str(directory)},  # the meson of Debian 11 has no option for it
            check=True,
        )
    return directory


@pytest.fixture
def current_tree(tmp_path):
    return installed(tmp_path / "root")


def sample_config(member):
    """The release's sample configuration, with the settings that every user must change, and a fixed ttl."""
    text = released.source("packaging/galera-lease.conf.sample")
    nodes = [member.node, *(n for n in member.group.lab.nodes if n is not member.node)]
    values = {
        "name": f'"{member.group.lease}"',
        "member": f'"{member.name}"',
        "address": f'"{member.node.address}"',
        "endpoints": "(" + ", ".join(f'"unix:{n.socket}"' for n in nodes) + ")",
        "user": '"sidecar"',
        "password_file": f'"{member.group.dir}/password"',
        "state_dir": f'"{member.state}"',
        "run_dir": f'"{member.run}"',
        "libexec_dir": f'"{member.dir}/libexec"',
        "ttl": f'"{TTL_S}s"',
    }
    for name, value in values.items():
        text, found = re.subn(rf"(?m)^(# )?{name} = .*?;", lambda _: f"{name} = {value};", text, count=1)
        assert found == 1, name
    return text.replace("/" + PREFIX, f"{member.dir}/libexec").replace('tls_ca = "', '# tls_ca = "')


def install_tree(member, root):
    """Stops the sidecar and replaces its programs. Configuration and state stay."""
    if member.process and member.process.poll() is None:
        assert member.terminate(40) == 0
    shutil.rmtree(member.dir / "libexec", ignore_errors=True)
    shutil.copytree(root / PREFIX, member.dir / "libexec")
    member.binary = root / "usr/local/bin/galera-lease"


def _use(member, binary, libexec, hooks):
    member.binary, member.options["libexec_dir"] = binary, str(libexec)
    member.hook = dict.fromkeys(member.hook, str(hooks / "process"))
    member.trace, member.ignore_stalls = None, True  # both would come from two builds
    member.write_config()


def use_release(member):
    """Its verbs and its next start run the release."""
    _use(member, released.program(), released.tree() / PREFIX, released.tree() / PREFIX / "hooks")


def install_release(member):
    """Replaces the schema by the release's. Its sidecars work only on that one, also after our init."""
    drop_schema(member.node)
    member.node.query_retry("DROP USER IF EXISTS sidecar@localhost")  # of an earlier test; it may get no role
    member.write_config()
    config = member.dir / "released.conf"
    config.write_text(re.sub(r"(?m)^quick_ttl .*\n", "", member.config.read_text()))
    command = released.program(), "init", "--config", config, "--socket", member.node.socket
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def use_this_build(member):
    _use(member, BINARY, LIBEXEC, HOOK_DIR)


def add_with_sample_config(group, index, root):
    member = group.add(index)
    member.trace = None  # only the build that wrote a trace can replay it
    member.ignore_stalls = True  # its stall times come from two builds
    member.write_config()  # this also writes process.conf
    member.config.write_text(sample_config(member))
    member.write_config = lambda: None
    install_tree(member, root)
    return member


@pytest.fixture
def mixed_members(group, lab, current_tree):
    """A released member and a new one. Neither runs, and there is no schema."""
    drop_schema(lab.nodes[0])
    return add_with_sample_config(group, 1, released.tree()), add_with_sample_config(group, 2, current_tree)
