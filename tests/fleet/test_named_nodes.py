"""enable with certificates that have only DNS names. These are not the names of the hosts."""

import pytest
from cluster.certificates import Authority
from cmon_hosts import REMOVE_CONFIG, drop_schema
from steps import switch_over, write

pytestmark = pytest.mark.slice

ENABLE = "galera-lease enable --unit cmon.service"
NODES = [f"db{i}.example.test:3306" for i in (1, 2, 3)]
EACH_NODE = " ".join(f"--endpoint {node}" for node in NODES)
SOCKET = "unix:/run/mysqld/mysqld.sock"
CA = "/etc/mysql/tls/ca.pem"
ADMIN = f"--user admin --password-file /root/admin --tls-ca {CA}"
CONFIG = "/etc/galera-lease/cmon.conf"


def remove_lease(machines):
    for machine in machines:
        machine.run(f"galera-lease disable; systemctl stop cmon; {REMOVE_CONFIG}")
    drop_schema(machines)


@pytest.fixture
def named(unconfigured_hosts, tmp_path):
    machines, authority = unconfigured_hosts.machines, Authority(tmp_path)
    names = {machine: node.split(":")[0] for machine, node in zip(machines, NODES)}
    lines = "".join(f"{machine.address} {name}\n" for machine, name in names.items())
    for machine, name in names.items():
        machine.run(f"cp -a /etc/mysql/tls /etc/hosts /root/; printf '{lines}' >>/etc/hosts")
        authority.issue(tmp_path / "server.pem", tmp_path / "server.key", name, name=name)
        for file in "ca.pem", "server.pem", "server.key":
            write(machine, f"etc/mysql/tls/{file}", (tmp_path / file).read_text())
        write(machine, "root/admin", "Trial-1\n", 0o600)
        machine.run("mariadb -e 'FLUSH LOCAL SSL'")
    machines[0].run("""mariadb -e "GRANT ALL ON *.* TO admin IDENTIFIED BY 'Trial-1' WITH GRANT OPTION" """)
    yield unconfigured_hosts
    remove_lease(machines)
    for machine in machines:
        machine.run("cd /root; cp -a tls /etc/mysql/; cp hosts /etc/; rm -r tls hosts admin")
        machine.run("mariadb -e 'FLUSH LOCAL SSL; DROP USER IF EXISTS admin'")
    unconfigured_hosts.reinstall()


def endpoints_line(endpoints):
    return "endpoints = (" + ", ".join(f'"{one}"' for one in endpoints) + ");"


def enable(machine, flags, endpoints):
    said = machine.run(f"systemctl start cmon; {ENABLE} {flags}").stdout
    assert endpoints_line(endpoints) in machine.run(f"cat {CONFIG}").stdout, said
    assert "Nothing to change" in machine.run(f"{ENABLE} {flags}").stdout
    return said


def test_enable_with_names(named):
    first, second, third = named.machines
    for flags, endpoints in (f"--endpoint {NODES[0]}", NODES[:1]), (EACH_NODE, NODES):
        said = enable(third, f"{ADMIN} {flags}", endpoints)  # it does not use its own socket
        assert ("To add a node" in said) == (endpoints != NODES)
        remove_lease([third])

    assert "Set own_node_first = true. Set tls_ca" in enable(first, "", [SOCKET])
    advised = f'{endpoints_line([SOCKET, *NODES])} own_node_first = true; tls_ca = "{CA}";'
    first.run(f"sed -i 's|^endpoints.*|{advised}|' {CONFIG} && {ENABLE}")
    assert " 0 failed" in first.run("galera-lease check", check=False).stdout
    remove_lease([first])

    said = enable(first, EACH_NODE, [SOCKET, *NODES])
    assert "left out" not in said
    named.join([second, third])
    named.wait_settled()
    assert f'address = "{second.address}"' in second.run("galera-lease run --print-config").stdout
    report = second.run("galera-lease check", check=False).stdout
    assert " 0 failed" in report and "only once" not in report, report
    switch_over(first, second)
