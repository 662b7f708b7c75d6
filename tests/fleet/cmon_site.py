"""Three hosts with the stand-in for cmon, set up with the commands of docs/guides/clustercontrol.md."""

import contextlib
import itertools
import json
import re
import shutil
import textwrap

import activity
import cmon_stand_in as stand_in
import product
from cmon_hosts import DROP_SCHEMA, REMOVE_CONFIG, UNIT, Hosts, controller_pid
from machines import ADDRESS
from steps import wait_for, write

DOC_TEXT = (product.ROOT / "docs/guides/clustercontrol.md").read_text()
OWN_UNIT = "etc/systemd/system/cmon.service"
HAPROXY = "etc/haproxy/haproxy.cfg"
DOC_FILES = (
    "/usr/local/sbin/cmon-files /var/backups/cmon-files /etc/systemd/system/cmon-* "
    "/etc/systemd/system/cmon.service.d /etc/needrestart/conf.d/galera-lease-cmon.conf /root/cmon.sql "
    "/etc/systemd/system/galera-lease@cmon.service.d /usr/lib/systemd/system/cmon*.d /root/example"
)
cluster_numbers = itertools.count(1)


def code_blocks(page):
    text = re.sub(r"(?ms)^```.*?^```", "", page)
    return [textwrap.dedent(block) for block in re.findall(r"(?m)(?<=\n\n)(?:^ {4}.*\n)+", text)]


def page_section(page, heading):
    return (product.ROOT / page).read_text().split(f"\n## {heading}")[1].split("\n## ")[0]


def read_doc_blocks():
    blocks = code_blocks(DOC_TEXT)
    names = (
        "stop_new_host",
        "dump",
        "load",
        "root_keys",
        "ping",
        "first_host",
        "other_host",
        "list",
        "haproxy",
        "grant",
        "stop",
        "upgrade",
        "start",
        "unhold",
    )
    assert len(blocks) == len(names), f"the page has other blocks of commands: {blocks}"
    return dict(zip(names, blocks))


def run_lines(machine, text, **values):
    """Runs a block of commands from a document. Each of its lines must succeed."""
    text = text.replace("10.0.0.", ADDRESS)
    for name, value in values.items():
        text = text.replace(name.replace("_", "-"), value)
    lines = text.replace("\\\n", "").splitlines()
    return machine.run("cd; " + "\n".join(f"{line} || exit" for line in lines)).stdout


def run_block(machine, block, **values):
    return run_lines(machine, read_doc_blocks()[block], **values)


def status(machine):
    return json.loads(machine.run("galera-lease status --json", check=False).stdout or "{}")


def get(machine, url):
    return machine.run(f"curl --silent --fail --insecure --max-time 3 {url}", check=False)


def clusters(machine):
    return sorted(path.name for path in (machine.root / "etc/cmon.d").glob("*.cnf"))


def add_cluster(leader):
    """Makes cmon write a new cluster file. Returns the file's name."""
    number = next(cluster_numbers)
    wait_for("an answer of cmon", lambda: get(leader, f"https://localhost/add/{number}").returncode == 0, 30)
    return f"cmon_{number}.cnf"


def text_of(machine, path):
    return (machine.root / path).read_text()


def backups(machine):
    kept = machine.root.glob("var/lib/galera-lease/cmon/files/backups/**/*")
    return "".join(path.read_text() for path in kept if path.is_file())


def wait_healthy(leader):
    wait_for("a healthy cmon", lambda: status(leader).get("health_url", {}).get("state") == "healthy", 30)


def assert_has_files_of(machine, source):
    """Only the host's own lines differ."""
    for path in ("etc/cmon.cnf", *(f"etc/cmon.d/{name}" for name in clusters(source))):
        assert text_of(machine, path) == text_of(source, path).replace(source.address, machine.address)
        assert (machine.root / path).stat().st_mode & 0o777 == 0o600
    assert clusters(machine) == clusters(source)
    options = f'RPC_BIND_ADDRESSES="127.0.0.1,{machine.address}"\nINSTALLED_ON=h1\n'
    assert sorted(text_of(machine, "etc/default/cmon").split()) == sorted(options.split())
    for path in (*stand_in.SECRETS, f"{stand_in.TLS[1:]}.key", "root/.ssh/id_rsa"):
        assert text_of(machine, path) == text_of(source, path)


class Site(Hosts):
    def wait_ready(self):
        """Waits until both followers could take over. Returns the leader and the followers."""

        def ready():
            listed = self.machines[0].run("galera-lease list", check=False).stdout
            return listed.count("Accepting heartbeats.\n") == 2 and "Acting as leader.\n" in listed

        wait_for("a leader and two followers", ready, 60)
        return self.leader(), *self.followers()

    def wait_web_interface(self, client, leader, version=None, at=f"{ADDRESS}100"):
        def reaches_leader():
            words = get(client, f"https://{at}/").stdout.split()
            return (
                words[:1] == [leader.name]
                and version in (None, words[1])
                and [f"cmon_{n}.cnf" for n in words[2:]] == clusters(leader)
            )

        wait_for(f"{leader.name} at {at}", reaches_leader, 30)

    def clear_activity(self):
        super().clear_activity()
        for machine in self.machines:
            machine.run("truncate --no-create -s 0 /var/log/work/cmon-*")

    def assert_exclusive(self):
        """No part of ClusterControl acts while any part acts on another host."""
        logs = ["activity", *(f"work/{name}" for name in stand_in.COMPANIONS)]
        spans = [activity.spans(self.machines, log) for log in logs]
        assert all(spans), "a unit did not act"
        for a, b in itertools.combinations(sorted(itertools.chain(*spans)), 2):
            assert a.host == b.host or a.end < b.begin, f"overlap: {a} and {b}"
        super().assert_exclusive()

    def remove_lease(self):
        """Stops sidecars and controllers, and removes the lease."""
        self.on_all(lambda m: m.run("systemctl disable --now galera-lease@cmon; systemctl stop cmon"))
        self.on_all(lambda m: m.run(f"rm -rf /run/galera-lease/cmon; {REMOVE_CONFIG}"))
        self.machines[0].run(f'mariadb -e "{DROP_SCHEMA}; DROP DATABASE IF EXISTS cmon"')
        self.drop_accounts("localhost", "127.0.0.1")

    def drop_accounts(self, *more_hosts):
        accounts = ", ".join(f"cmon@'{host}'" for host in (*more_hosts, *(m.address for m in self.machines)))
        self.machines[0].run(f'mariadb -e "DROP USER IF EXISTS {accounts}"')

    def move_from_mysql(self):
        """The fleet has its cluster already, and no MySQL. So a function prints the dump."""
        first = self.machines[0]
        shutil.copy(stand_in.DUMP, first.root / "var/lib/cmon/dump")
        run_lines(first, "mysqldump() { cat /var/lib/cmon/dump; }\n" + read_doc_blocks()["dump"])
        first.run("mariadb -e 'DROP DATABASE cmon'")
        run_block(first, "load", PASSWORD=stand_in.PASSWORD)
        wait_for("an answer of cmon", lambda: get(first, "https://localhost/").returncode == 0, 30)
        self.clear_activity()

    def install_cmon(self, package, **extra):
        first, *others = self.machines
        for machine in self.machines:
            (machine.root / OWN_UNIT).unlink(missing_ok=True)
            machine.run("rm -f /etc/systemd/system/multi-user.target.wants/cmon.service")
        self.on_all(lambda m: stand_in.install(m, package, **extra))
        for machine in others:
            run_block(machine, "stop_new_host")
        add_cluster(first)
        self.clear_activity()
        self.may_run_without_lease = True  # before enable

    def set_up(self, package):
        first = self.machines[0]
        self.install_cmon(package)
        self.move_from_mysql()
        assert run_block(first, "ping") == "200\n"
        self.on_all(lambda m: m is first or run_block(m, "root_keys", FIRST_HOST=first.address))
        pid = controller_pid(first)
        run_block(first, "first_host")
        assert self.wait_leader() is first and controller_pid(first) == pid
        self.on_all(lambda m: m is first or run_block(m, "other_host", FIRST_HOST=first.address))
        self.stop_ssh()

    def stop_ssh(self):
        self.on_all(lambda m: m.run("systemctl stop ssh"))

    def restore(self):
        """Restores the lease of the installation guide."""

        def clean(machine):
            machine.run("systemctl stop haproxy; systemctl disable --now cmon-files; systemctl start ssh")
            stand_in.remove(machine)
            shutil.copy(self.fleet.base / HAPROXY, machine.root / HAPROXY)
            write(machine, OWN_UNIT, UNIT)
            machine.run(f"rm -rf {DOC_FILES}; systemctl daemon-reload")

        first = self.machines[0]
        self.remove_lease()
        self.on_all(clean)
        first.run(f"systemctl enable --quiet --now cmon && {product.install_section()[1][0]}")
        self.on_all(lambda m: m is first or self.join([m]))
        self.wait_settled()
        self.clear_activity()


@contextlib.contextmanager
def without_readme_lease(fleet):
    site = Site(fleet)
    site.wait_settled()
    try:
        site.remove_lease()
        yield site
    finally:
        site.restore()
