"""The commands of docs/guides/recipes.md, with Debian's packages, real clients and a power cut.

Each recipe is a lease with its own address, so all of them share one power cut."""

import concurrent.futures
import dataclasses
import re
import shlex
import time

import drills
import machines
import pytest
from cmon_hosts import Hosts
from cmon_site import code_blocks, page_section
from machines import ADDRESS, PACKAGES, command
from observers.failover import drill
from product import ROOT
from shapes import Shape, daemon
from steps import apt, wait_for
from synced_lease import SyncedLease

_, STEPS, *SECTIONS, TWO_LEASES = (ROOT / "docs/guides/recipes.md").read_text().split("\n## ")
INSTALL, PASSWORD, JOIN, DRILL = code_blocks(STEPS)
UPSTREAM = f"{ADDRESS}3"
LOSS_S = 6  # the most that docs/files.md allows for small changes


@dataclasses.dataclass
class Client:
    """Its commands run on a follower, with $ip, $password and $leader, until they succeed."""

    write: str
    read: str
    found: str = "kept"  # in the output of `read`
    stranger: str = ""  # a write without permission
    refusal: str = ""  # in its output
    packages: str = ""
    setting: str = ""  # in the lines of the recipe that make the service write its state
    save_s: int = 0  # how long the service may take to write


AMTOOL = "amtool --alertmanager.url=http://app:$password@$ip:9093 silence"
DHCP = "busybox udhcpc -i host0 -fnq -t 2 -T 1 -s /bin/true -x 0x3d:01020000000077"
DIG = "dig +short +time=1 @$ip note.example.test TXT | grep kept"
UPDATE = r"printf 'server %s\nzone example.test\nadd note.example.test 60 TXT kept\nsend\n' $ip | nsupdate"
MAIL = "echo 'Subject: kept' | curl -sS --crlf -T - --mail-from a@example.test --mail-rcpt b@example.test"
CLIENTS = {
    "Redis": Client(
        write="redis-cli -e -h $ip -a $password set note kept",
        read="redis-cli -e -h $ip -a $password get note",
        stranger="redis-cli -h $ip set note other",
        refusal="NOAUTH",
        setting="appendonly",
    ),
    "Mosquitto": Client(
        write="mosquitto_pub -h $ip -u app -P $password -t note -q 1 -r -m kept",
        read="mosquitto_sub -h $ip -u app -P $password -t note -C 1 -W 2 || [ $? = 27 ]",  # 27: no message
        stranger="mosquitto_pub -h $ip -t note -r -m other",
        refusal="not authorised",
        packages="mosquitto-clients",
        setting="autosave",
    ),
    "Alertmanager": Client(
        write=f"{AMTOOL} add alertname=note --comment kept",
        read=f"{AMTOOL} query",
        stranger="curl -sS -d {} http://$ip:9093/api/v2/silences",
        refusal="Unauthorized",
        setting="maintenance-interval",
        save_s=5,
    ),
    # A server that has forgotten this client offers the first address of its pool.
    "Kea DHCP": Client(
        write=f"{DHCP} -r {ADDRESS}177",
        read=f'{DHCP} 2>&1 | grep "obtained from $ip"',
        found=f"lease of {ADDRESS}177 ",
        packages="busybox",
    ),
    "BIND": Client(
        write=f"{UPDATE} -k <(ssh -n $leader cat /etc/bind/update.key)",
        read=DIG,
        stranger=UPDATE,
        refusal="REFUSED",
    ),
    "PowerDNS": Client(
        write=r"""ssh -n $leader 'pdnsutil add-record example.test note TXT \"kept\"'""",
        read=DIG,
    ),
    # The upstream server runs only for the read. Until then, the mail stays in the queue.
    "Postfix relay": Client(
        write=f"{MAIL} smtp://$ip",
        read=f"ssh {UPSTREAM} timeout 4 smtp-sink -u nobody -D /tmp/mail {UPSTREAM}:587 1 & "
        f"sleep 1; ssh -n $leader postqueue -f; wait; ssh {UPSTREAM} 'grep kept /tmp/mail && rm /tmp/mail'",
    ),
    "nginx with uploads": Client(
        write="echo kept | curl -fsS -u app:$password -T - http://$ip/note",
        read="curl -sS -u app:$password http://$ip/note",
        stranger="curl -sS -X DELETE http://$ip/note",
        refusal="401",
    ),
}


class Recipe:
    def __init__(self, number, section):
        self.title = section.splitlines()[0]
        [(self.name, self.packages)] = re.findall(r"(?m)^Name: `(.+)`\. Packages: `(.+)`\.$", section)
        [self.script] = re.findall(r"(?ms)^```bash\n(.*?)^```", section)
        for new, old in re.findall(r"(?s)On Debian 12, .*? write `(.+?)` in\splace of `(.+?)`", section):
            self.script = self.script.replace(old, new) if machines.RELEASE == "bookworm" else self.script
        self.ip = f"{ADDRESS}{110 + number}"


RECIPES = {recipe.title: recipe for recipe in (Recipe(*pair) for pair in enumerate(SECTIONS))}
DOWNLOADS = {name for each in (*RECIPES.values(), *CLIENTS.values()) for name in each.packages.split()}


def bash(machine, script, **extra):
    return machine.run(f"cd; bash -ec {shlex.quote(script)} 2>&1 </dev/null", **extra)


class Service(SyncedLease):
    """A recipe on the fleet."""

    def __init__(self, fleet, title):
        self.recipe, self.client = RECIPES[title], CLIENTS[title]
        self.script, self.password = self.recipe.script, None
        self.packages = f"{self.recipe.packages} {self.client.packages}"
        units = [f"{unit}.service" for unit in re.findall(r"--unit (\S+)", self.script)]
        super().__init__(fleet, Shape(self.recipe.name, units, {}, parts=()))

    def follow(self, machine, block):
        """Runs a block of the page, with the values that a reader puts in."""
        for word, value in {
            "apt install": "DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-download --no-upgrade",
            "PACKAGES": self.packages,
            "NAME": self.name,
            "FIRST-HOST": self.first.address,
            "UPSTREAM": UPSTREAM,
            "eth0": "host0",
            "10.0.0.100": self.recipe.ip,
            "10.0.0.": ADDRESS,
        }.items():
            block = block.replace(word, value)
        output = bash(machine, block, timeout=400).stdout
        print(f"{self.name} on {machine.name}:\n{output}")
        return output

    def follow_recipe(self, endpoints):
        self.password = self.follow(self.first, PASSWORD + self.script).split()[0]
        if endpoints == "local":
            config = self.first.root / self.config
            config.write_text(drills.ENDPOINTS.sub(drills.LOCAL_ENDPOINT, config.read_text()))
            self.run(self.first, "enable")
        for machine in self.second, self.third:
            self.follow(machine, JOIN)
        self.wait_members()

    def ask(self, text):
        leader = self.wait_leader()
        values = f"ip={self.recipe.ip} password={self.password} leader={leader.address}"
        done = bash(self.second if leader is self.third else self.third, f"{values}\n{text}", check=False)
        print(f"{text}: exit {done.returncode}\n{done.stdout}")
        return done

    def wait_answer(self, text):
        return wait_for(text, lambda: (done := self.ask(text)).returncode == 0 and done, 60, 0.5).stdout

    def write_state(self):
        self.wait_answer(self.client.write)
        if self.client.stranger:
            assert self.client.refusal in self.ask(self.client.stranger).stdout

    def has_state(self):
        self.wait_leader(other_than=self.first)
        return self.client.found in self.wait_answer(self.client.read)


def reset(machine, services):
    """Returns to the base system. Other tests use the same packages, with their own files."""
    if added := {name for service in services for name in service.packages.split()} - set(PACKAGES):
        apt(machine, f"purge --autoremove {' '.join(added)}")
    for service in services:
        for path in re.findall(r"--sync /(\S+)", service.script):
            machine.run(f"rm -rf /{path}")
            if (original := machine.fleet.base / path).exists():
                command("cp", "-a", original, machine.root / path)


def on_each(services, what):
    with concurrent.futures.ThreadPoolExecutor(len(services)) as pool:
        return list(pool.map(what, services))


@pytest.fixture
def installed(hosts):
    """Installs the packages of some recipes, and returns their services."""
    services = []

    def install(titles):
        services.extend(Service(hosts.fleet, title) for title in titles)
        known = hosts.machines[0].run("mariadb -Ne 'SELECT lease FROM galera_lease.leader'").stdout.split()
        if any(service.name in known for service in services):
            hosts.reinstall()  # the page begins with a new lease, and an earlier test has used this name
        hosts.on_all(lambda machine: reset(machine, services))
        hosts.on_all(lambda machine: [service.follow(machine, INSTALL) for service in services])
        return services

    yield install
    for service in services:
        service.print_journals()
        service.remove()
    hosts.on_all(lambda machine: reset(machine, services))


def lost_in_power_cut(services):
    """Returns the titles of the recipes whose client does not find its write afterwards."""
    first = services[0].first
    on_each(services, Service.write_state)
    time.sleep(LOSS_S + max(service.client.save_s for service in services))
    assert all(service.leader() is first for service in services)
    first.power_off()
    try:
        kept = on_each(services, Service.has_state)
    finally:
        services[0].power_on(first)
    return [service.recipe.title for service, is_kept in zip(services, kept) if not is_kept]


def test_each_recipe_has_a_client():
    assert list(RECIPES) == list(CLIENTS)
    assert [title for title, client in CLIENTS.items() if client.setting not in RECIPES[title].script] == []


@pytest.mark.slice
def test_redis_keeps_a_write(installed):
    [redis] = installed(["Redis"])
    redis.follow_recipe("all")
    assert lost_in_power_cut([redis]) == []


@drill()
def test_each_recipe_keeps_a_write(installed, endpoints):
    services = installed(RECIPES)
    for service in services:
        service.follow_recipe(endpoints)
    # Without the drill, the failover is the first start on the other host.
    if endpoints == "all":
        on_each(services, lambda service: service.follow(service.third, f"{DRILL.strip()} --yes"))
    assert lost_in_power_cut(services) == []


@pytest.mark.slice
def test_write_is_lost_without_the_setting(installed):
    titles = [title for title, client in CLIENTS.items() if client.setting]
    services = installed(titles)
    for service in services:
        service.script = re.sub(rf".*{service.client.setting}.*\n", "", service.script)
        service.follow_recipe("all")
    assert lost_in_power_cut(services) == titles


@pytest.mark.slice
def test_second_lease_follows_the_first(install):
    front, back = (install(daemon(name, "KillMode=mixed")) for name in ("front", "back"))
    one, two = front.machines
    front.adopt()
    one.run("systemctl disable front")  # its lease starts it after a boot
    back.start_by_hand()
    [enable] = code_blocks(TWO_LEASES)
    one.run(enable.replace("SECOND", "back").replace("FIRST", "front"))
    back.join()
    back.wait_clean()
    assert "does not run here" not in two.run("galera-lease enable --lease back 2>&1").stdout
    front.move_to(two)
    back.wait_work(two)
    back.wait_clean()

    front.run(one, "disable")  # now nothing would start the tracked unit there
    back.wait_warning(two, "no-failover")
    front.run(one, "enable")
    back.wait_clean()
    with drills.failing_over(Hosts(two.fleet), two, ["front"], lambda: two.set_link(False)):
        back.wait_work(one)


@pytest.mark.slice
def test_log_rotation_works_on_each_host(install):
    lease = install(daemon("rotated", "KillMode=mixed\nExecReload=/usr/bin/touch /run/rotated.reloaded"))
    lease.adopt()
    pid = lease.main_pid(lease.first)
    postrotate = code_blocks(page_section("docs/controllers.md", "Rotate the logs"))[0]
    assert lease.second.run("systemctl reload rotated", check=False).returncode != 0
    for machine in lease.machines:
        machine.run(postrotate.replace("UNIT", "rotated"))
    lease.first.run("rm /run/rotated.reloaded")
    assert [lease.main_pid(machine) for machine in lease.machines] == [pid, 0]
