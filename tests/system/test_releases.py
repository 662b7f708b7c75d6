"""Members of an earlier release and of this version share a schema. Each leads in turn, whichever version created the schema."""
import re
import shutil
import subprocess

import pytest
import released as releases
from sidecars import BUILD, wait_for

PREFIX = "usr/local/libexec/galera-lease"


@pytest.fixture(params=releases.ALL, ids=lambda release: release.commit)
def release(request):
    return request.param


@pytest.fixture
def released(release):
    return release.tree()


@pytest.fixture
def current(tmp_path):
    return releases.installed(BUILD, tmp_path / "root")


def sample(member, release):
    """The configuration that came with the release, with what every user has to change."""
    text = release.source("packaging/galera-lease.conf.sample")
    nodes = [member.node, *(n for n in member.group.lab.nodes if n is not member.node)]
    values = {"name": f'"{member.group.lease}"', "member": f'"{member.name}"', "address": f'"{member.node.address}"',
              "endpoints": "(" + ", ".join(f'"unix:{n.socket}"' for n in nodes) + ")", "user": '"sidecar"',
              "password_file": f'"{member.group.dir}/password"', "state_dir": f'"{member.state}"', "run_dir": f'"{member.run}"',
              "libexec_dir": f'"{member.dir}/libexec"'}
    for name, value in values.items():
        text, found = re.subn(rf"(?m)^(# )?{name} = .*?;", lambda _: f"{name} = {value};", text, count=1)
        assert found == 1, name
    return text.replace("/" + PREFIX, f"{member.dir}/libexec").replace('tls_ca = "', '# tls_ca = "')


def install(member, root):
    """Its sidecar ends; the files are replaced; configuration and state stay."""
    if member.process and member.process.poll() is None:
        assert member.terminate(40) == 0
    shutil.rmtree(member.dir / "libexec", ignore_errors=True)
    shutil.copytree(root / PREFIX, member.dir / "libexec")
    member.binary = root / "usr/local/bin/galera-lease"


def add(group, index, release, root):
    member = group.add(index)
    member.trace = None  # only the build that wrote a trace can replay it
    member.disturbed = True  # its stall times come from two builds
    member.write_config()  # and what its controller is
    member.config.write_text(sample(member, release))
    member.write_config = lambda: None
    install(member, root)
    return member


def verb(member, *words):
    done = subprocess.run([member.binary, *words, "--config", member.config], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=90)
    assert done.returncode == 0, done.stdout
    return done.stdout


def init(member):
    return verb(member, "init", "--socket", member.node.socket)


def lead_in_turn(group, rounds=1):
    """Each hands over to the other and gets it back, with a controller that runs each time."""
    for _ in range(2 * rounds):
        leader = group.wait_leader(30)
        other = next(m for m in group.members if m is not leader)
        wait_for("a follower that stands back no more", lambda: other.role() == "follower" and leader.node.query(
            "SELECT priority > 0 FROM galera_lease.member WHERE lease = %s AND name = %s", (group.lease, other.name)) == ((1,),), 30)
        verb(other, "switchover", "--to", other.name, "--reason", "its turn")
        assert group.wait_leader(30, other_than=leader) is other
        wait_for("its controller", lambda: [key[0] for key in group.observer.watched] == [other.name], 10)


def forget_schema(node):
    node.insist("DROP DATABASE IF EXISTS galera_lease")
    for account in ("USER IF EXISTS galera_lease_owner@localhost", *(f"ROLE IF EXISTS galera_lease_{role}" for role in (
            "reader", "operator", "sidecar", "controller"))):
        node.insist(f"DROP {account}")


@pytest.mark.deep
def test_an_upgrade_member_by_member(group, lab, release, released, current):
    """Starts on the released schema. Then the schema is upgraded under a released leader. Then the last member is upgraded."""
    forget_schema(lab.nodes[0])
    old, new = add(group, 1, release, released), add(group, 2, release, released)
    init(old)
    group.start()
    lead_in_turn(group)
    install(new, current)
    new.start()
    lead_in_turn(group)
    outdated = release is releases.FIRST  # the latest release has today's schema
    assert ("event=schema " in new.log_text()) == ("run galera-lease init once" in new.log_text()) == outdated

    def check():
        return subprocess.run([new.binary, "check", "--config", new.config], stdout=subprocess.PIPE, text=True, timeout=60)
    wait_for("a check without an alarm", lambda: check().returncode == 0, 30)  # the other one stands back for a while
    assert ("WARN  schema: the schema is from an earlier version" in check().stdout) == outdated
    leader = group.wait_leader(10)
    said = init(new)
    for change in ("replaced TRIGGER lease_moves_epoch", "added FUNCTION schema_objects"):
        assert (f"schema: {change}\n" in said) == outdated, said
    assert group.leader() is leader
    assert init(new).startswith("lease ")  # nothing is left to mend
    lead_in_turn(group)
    install(old, current)
    old.start()
    lead_in_turn(group)
    assert "event=schema " not in old.log_text()


@pytest.mark.deep
def test_a_released_member_on_a_new_schema(group, lab, release, released, current):
    """One host was forgotten at the upgrade, and its init is run once more: it changes nothing."""
    forget_schema(lab.nodes[0])
    old, new = add(group, 1, release, released), add(group, 2, release, current)
    init(new)
    code = "SELECT * FROM galera_lease.schema_code ORDER BY object"
    before = lab.nodes[0].causal(code)
    init(old)
    assert lab.nodes[0].causal(code) == before and init(new).startswith("lease ")
    group.start()
    lead_in_turn(group)
