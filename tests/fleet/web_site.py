"""Debian's haproxy serves a page over TLS, at a floating IP. The page and the configuration are synced."""

import json
import time

from cluster.certificates import Authority
from machines import ADDRESS
from shapes import Shape
from steps import wait_for, write
from synced_lease import SyncedLease

FLOATING, PORT = f"{ADDRESS}120", 8443
PAGES, SETTINGS, HOOKS = "/srv/site/pages", "/srv/site/settings", "/etc/site/hooks"
PAGE, CERTIFICATE, CA = f"{PAGES}/en/index", "/etc/site/site.pem", "/etc/site/ca.pem"
CONFIG = "/etc/galera-lease/site.conf"
HAPROXY_CFG = f"""global
    maxconn 50
    user haproxy
frontend site
    mode http
    timeout client 5s
    bind {FLOATING}:{PORT} ssl crt {CERTIFICATE}
    http-request return content-type text/plain lf-file {PAGE}
"""
SHAPE = Shape(
    "site",
    ["haproxy.service"],
    {
        "haproxy.service.d/site.conf": "[Unit]\nRequires=site-backend.service\n"
        f"[Service]\nEnvironment=CONFIG={SETTINGS}/haproxy.cfg\n",
        "/lib/systemd/system/site-backend.service": "[Service]\nExecStart=/bin/sleep infinity\n"
        "[Install]\nWantedBy=multi-user.target\n",
        f"{SETTINGS}/haproxy.cfg": HAPROXY_CFG,
        PAGE: "from the package",
        f"{HOOKS}/10-log": '#!/bin/sh\necho "$GALERA_LEASE_HOOK"\n',
        f"{HOOKS}/20-announce": '#!/bin/sh\n[ "$GALERA_LEASE_HOOK" != promote ] || cat /etc/site/token\n',
        "/etc/site/token": "announced\n",
    },
    parts=(),
    options=f"--unit haproxy.service --floating-ip {FLOATING}/24 --extra-hooks {HOOKS}",
    synced=(PAGES, SETTINGS),
    prepare=f"useradd -N editor && groupadd editors && chown editor:editors {PAGE} && "
    "systemctl enable --quiet --now site-backend",
)


class WebSite(SyncedLease):
    def __init__(self, fleet):
        super().__init__(fleet, SHAPE)
        self.edition = 0

    def open(self, directory):
        authority, certificate, key = Authority(directory), directory / "site.pem", directory / "site.key"
        authority.issue(certificate, key, "site", FLOATING)
        self.install()
        for machine in self.machines:
            write(machine, CERTIFICATE[1:], certificate.read_text() + key.read_text())
            write(machine, CA[1:], authority.certificate.read_text())
        self.enable(self.sync_options)
        self.first.run(f"""echo 'check_interval = "1s";' >>{CONFIG} && systemctl restart {self.sidecar}""")
        self.wait_role(self.first, "leader")
        self.join_others(self.first)

    def remove(self):
        super().remove()
        undo = "systemctl disable site-backend; systemctl stop site-backend; userdel editor; groupdel editors"
        self.hosts.on_all(lambda machine: machine.run(f"{undo}; rm -rf /etc/site /srv/site"))

    def publish(self, leader):
        """Stores a page that no standby has. haproxy reads it when it starts."""
        before = self.status(leader)["sync"]["snapshot"]
        self.edition += 1
        leader.run(f"printf '%%H {self.edition}' >{PAGE}")
        self.run(leader, "files push")
        wait_for("the snapshot", lambda: self.status(leader)["sync"]["snapshot"] > before, 30)

    def server_of_new_page(self, client):
        """The machine that gives the client the last published page, or None."""
        page = client.run(f"curl -s -m 1 --cacert {CA} https://{FLOATING}:{PORT}/", check=False).stdout
        return next((m for m in self.machines if page == f"{m.name} {self.edition}"), None)

    def wait_check(self, machine, condition, seconds=45):
        """Waits until the exit status and the warnings of check fit. Tests edit standbys on purpose."""
        end = time.monotonic() + seconds
        while True:
            done = self.run(machine, "check --json", check=False)
            found = json.loads(done.stdout)["findings"]
            found = [f for f in found if f["level"] in ("WARN", "FAIL")]
            warnings = [f"{f['where']}: {f['text']}" for f in found if f.get("code") != "files-edited"]
            if condition(0 if found and not warnings else done.returncode, warnings):
                print(*warnings, sep="\n")
                return
            assert time.monotonic() < end, f"check exits with {done.returncode}:\n" + "\n".join(warnings)
            time.sleep(0.5)

    def wait_no_warning(self, machine):
        self.wait_check(machine, lambda status, warnings: status == 0 and not warnings)

    def wait_warning(self, machine, about, cause):
        self.wait_check(
            machine,
            lambda status, warnings: (
                status != 0
                and all(any(m.name in warning and cause in warning for warning in warnings) for m in about)
            ),
        )
