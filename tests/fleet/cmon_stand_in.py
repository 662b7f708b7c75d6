"""A stand-in for ClusterControl, as a Debian package, and the files that its installer would write."""

import pathlib
import shutil
import subprocess

from steps import write

PROGRAMS = pathlib.Path(__file__).resolve().parent / "clustercontrol"
PACKAGE = "cmon-stand-in"
# Invented tables, dumped from MySQL 8.4 with the guide's command.
DUMP = PROGRAMS.with_name("cmon_mysql84.dump")
PASSWORD = "cmon$ecret"
COMPANIONS = ("cmon-events", "cmon-ssh", "cmon-cloud", "cmon-mcp")
LEASED = " ".join(("cmon", *COMPANIONS))
PATHS = (
    "/etc/cmon.cnf /etc/cmon.d /etc/cmon-ldap.cnf /etc/cmon /etc/default/cmon /etc/default/cmon-mcp "
    "/etc/s9s.conf /var/lib/cmon /root/.s9s /root/.ssh/id_rsa /root/.ssh/id_rsa.pub /var/log/work/cmon-*"
)
TLS = "/var/lib/cmon/ca/cmon/rpc_tls"
CLOUD = "var/lib/cmon/cloud_credentials.json"
SECRETS = ("etc/s9s.conf", "etc/default/cmon-mcp", "var/lib/cmon/cmon.data", CLOUD, "root/.s9s/admin.key")
SERVICES = {
    "cmon": "Type=forking\nPIDFile=/run/cmon.pid\n"
    "EnvironmentFile=/etc/default/cmon\nRuntimeDirectory=cmon\nExecStart=/usr/sbin/cmon",
    "cmon-proxy": f"ExecStart=/usr/bin/socat OPENSSL-LISTEN:443,reuseaddr,fork,verify=0,cert={TLS}.crt,"
    f"key={TLS}.key OPENSSL:127.0.0.1:9501,verify=0",
    **{name: f"ExecStart=/usr/local/sbin/work {name}" for name in COMPANIONS},
}
POSTINST = f"""#!/bin/sh -e
systemctl daemon-reload
systemctl enable --quiet --no-reload {LEASED} cmon-proxy
systemctl restart {LEASED} cmon-proxy
"""


def build(directory, version):
    tree, package = directory / f"tree{version}", directory / f"{PACKAGE}_{version}.deb"
    files = {
        "DEBIAN/control": f"Package: {PACKAGE}\nVersion: {version}\nArchitecture: all\n"
        "Maintainer: test <test@test.invalid>\nDescription: stands in for ClusterControl\n",
        "DEBIAN/postinst": POSTINST,
        "usr/share/cmon/version": f"{version}\n",
        **{
            f"usr/lib/systemd/system/{name}.service": (
                f"[Service]\n{lines}\nRestart=always\n[Install]\nWantedBy=multi-user.target\n"
            )
            for name, lines in SERVICES.items()
        },
    }
    shutil.copytree(PROGRAMS, tree / "usr/sbin")
    for name, text in files.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)
    (tree / "DEBIAN/postinst").chmod(0o755)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-b", tree, package], check=True, capture_output=True)
    return package


def install(machine, package, certificate_name="cmon"):
    """Each host gets its own secrets. cmon and its companions run afterwards."""
    name, address = machine.name, machine.address
    cnf = f"mysql_hostname=127.0.0.1\nmysql_password={PASSWORD}\nhostname={address}\nrpc_key=of-{name}\n"
    write(machine, "etc/cmon.cnf", cnf, 0o600)
    write(machine, "etc/default/cmon", f'RPC_BIND_ADDRESSES="127.0.0.1,{address}"\nINSTALLED_ON={name}\n')
    for path in SECRETS:
        write(machine, path, f"of-{name}\n", 0o600)
    for companion in COMPANIONS:
        write(machine, f"var/log/work/{companion}", "")
    shutil.copy(package, machine.root / "root")
    machine.run(f"""set -e; mkdir -p /etc/cmon.d /var/lib/cmon/ca/cmon
        ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_rsa
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 \\
            -subj /CN={certificate_name} -keyout {TLS}.key -out {TLS}.crt
        dpkg -i /root/{package.name}""")


def remove(machine):
    machine.run(
        f"systemctl disable --now {LEASED} cmon-proxy; systemctl reset-failed {LEASED} cmon-proxy; "
        f"dpkg --purge {PACKAGE}; rm -rf {PATHS} /root/{PACKAGE}_*.deb"
    )
