"""Members of an earlier release beside members of this build."""

import re
import shutil
import subprocess

import pytest

from database.lease_forms import form_of, use_form_of
from members import released as releases
from members.sidecars import BINARY, BUILD, HOOK_DIR, LIBEXEC

PREFIX = "usr/local/libexec/galera-lease"
TTL_S = 10


@pytest.fixture(params=releases.cases(in_ci=(releases.FIRST, releases.LATEST)))
def release(request):
    return request.param


@pytest.fixture
def released_tree(release):
    return release.tree()


@pytest.fixture
def current_tree(tmp_path):
    return releases.installed(BUILD, tmp_path / "root")


def sample_config(member, release):
    """The release's sample configuration, with the settings that every user must change, and a fixed ttl."""
    text = release.source("packaging/galera-lease.conf.sample")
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


def install(member, release=None):
    """The next start runs RELEASE, or this build."""
    if release and not any(m.process for m in member.group.members):
        use_form_of(member.group, release)
    libexec = release.tree() / PREFIX if release else LIBEXEC
    member.binary = release.tree() / "usr/local/bin/galera-lease" if release else BINARY
    member.options["libexec_dir"] = str(libexec)
    member.hook = dict.fromkeys(member.hook, str((libexec / "hooks" if release else HOOK_DIR) / "process"))
    member.trace, member.ignore_stalls = None, True  # both would come from two builds


def add_released(group, index, release, root):
    use_form_of(group, release)
    member = group.add(index)
    member.trace = None  # only the build that wrote a trace can replay it
    member.ignore_stalls = True  # its stall times come from two builds
    member.write_config()  # this also writes process.conf
    member.config.write_text(sample_config(member, release))
    member.write_config = lambda: None
    install_tree(member, root)
    return member


def run_verb(member, *args):
    done = subprocess.run(
        [*member.prefix, member.binary, *args, "--config", member.config],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=90,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def run_init(member):
    """Only a first installation gets the group's flags, and only from a build that knows them."""
    too_old = any(f"/released-{r.commit}/" in str(member.binary) for r in releases.WITHOUT_PLAIN)
    installs = member.group.init_flags and not too_old and not form_of(member.node)
    return run_verb(
        member, "init", "--socket", member.node.socket, *(member.group.init_flags if installs else ())
    )


def drop_schema(node):
    node.query_retry("DROP DATABASE IF EXISTS galera_lease")
    for account in (
        "USER IF EXISTS galera_lease_owner@localhost",
        *(f"ROLE IF EXISTS galera_lease_{role}" for role in ("reader", "operator", "sidecar", "controller")),
    ):
        node.query_retry(f"DROP {account}")


@pytest.fixture
def mixed_members(group, lab, release, released_tree, current_tree):
    """A released member and a new one. Neither runs, and there is no schema."""
    drop_schema(lab.nodes[0])
    return add_released(group, 1, release, released_tree), add_released(group, 2, release, current_tree)
