"""The shapes of controllers that galera-lease supports: the rows of the table in test_table_of_faults.py."""

import dataclasses
import pathlib

from machines import ADDRESS, ADDRESS_V6

WORK = "/usr/local/sbin/work"
FOREVER = 3600  # as a grace period: the work ignores SIGTERM
AT_BOOT = "[Install]\nWantedBy=multi-user.target\n"


@dataclasses.dataclass
class Shape:
    name: str  # also the name of its lease
    units: list  # all members; the administrator starts the first one
    files: dict  # by path; a bare name is a unit file
    parts: tuple = ("main",)  # each part of the work has the log NAME.PART
    options: str = ""  # for enable; the default names the first unit
    main: str = ""  # a command that prints the main process; the default is that of the first service
    reload: str = ""  # the unit that can be reloaded
    on_demand: bool = False  # a timer or socket starts the main process, so its death needs no new epoch
    writes_stop_file: bool = False  # its ExecStop= creates /run/NAME.stopped
    client: str = ""  # a unit outside the set that runs on every host
    prepare: str = "true"  # a command for every host
    stop_timeout: int = 2  # short, because much of the work ignores SIGTERM
    disabled_on_second: bool = False  # the second host has the unit disabled, so it lacks the alias
    synced: tuple = ()  # the paths that move with the lease
    floating_ips: tuple = ()  # an IPv4 and an IPv6 address


def with_child(name):
    """A shell command: a main process, and a child that ignores SIGTERM."""
    return f"{WORK} {name}.child {FOREVER} & exec {WORK} {name}.main"


def daemon(name, settings="", start="exec {}", unit=None, files=None, **extra):
    """A vendor's daemon. START is a shell command around its program."""
    unit, program = unit or f"{name}.service", f"/usr/local/sbin/{name}-daemon"
    text = f"""{AT_BOOT}[Service]
ExecStart=/bin/sh -c '{start.format(program)}'
ExecReload=/bin/true
ExecReload=/bin/sleep 0.1
ExecStop=+/usr/bin/touch /run/{name}.stopped
Restart=always
{settings}
"""
    files = {unit.replace("@one", "@"): text, program: f"#!/bin/sh\n{with_child(name)}\n", **(files or {})}
    return Shape(name, [unit], files, ("main", "child"), reload=unit, writes_stop_file=True, **extra)


def worker(log, relation, grace=FOREVER):
    return f"[Unit]\n{relation}\n[Service]\nExecStart={WORK} {log} {grace}\n"


def target(name, grace=FOREVER):
    unit = f"{name}.target"
    workers = {f"{name}-{n}.service": worker(f"{name}.{n}", f"PartOf={unit}", grace) for n in "ab"}
    files = {unit: f"[Unit]\nWants={' '.join(workers)}\n{AT_BOOT}", **workers}
    return Shape(name, list(files), files, ("a", "b"))


def with_workers(name):
    unit = f"{name}.service"
    workers = {
        f"{name}-part.service": worker(f"{name}.part", f"PartOf={unit}\nAfter={unit}"),
        f"{name}-bound.service": worker(f"{name}.bound", f"BindsTo={unit}\nAfter={unit}"),
    }
    main = worker(f"{name}.main", f"Wants={' '.join(workers)}", 0) + "ExecReload=/bin/true\n" + AT_BOOT
    return Shape(name, [unit, *workers], {unit: main, **workers}, ("main", "part", "bound"), reload=unit)


def timer(name, settings="OnCalendar=*:*:*", job=FOREVER):
    """JOB is the grace period and the duration of the work."""
    files = {
        f"{name}.timer": f"[Install]\nWantedBy=timers.target\n[Timer]\nAccuracySec=10ms\n{settings}\n",
        f"{name}.service": "[Unit]\nStartLimitIntervalSec=0\n"
        f"[Service]\nType=oneshot\nExecStart={WORK} {name}.main {job}\n",
    }
    return Shape(name, list(files), files, on_demand=True)


def client(server, name):
    return {
        f"/usr/local/lib/{name}-client.py": pathlib.Path(__file__).with_name("client.py").read_text(),
        f"{name}-client.service": f"{AT_BOOT}[Service]\nExecStart=/usr/bin/python3 "
        f"/usr/local/lib/{name}-client.py {server} {name}.main\n",
    }


def beanstalkd(name):
    return Shape(
        name,
        ["beanstalkd.socket", "beanstalkd.service"],
        client("beanstalkd", name),
        options="--unit beanstalkd.service",
        on_demand=True,
        client=f"{name}-client.service",
    )


def cron(name):
    """Without crond.reboot, the next cron runs its @reboot jobs again. So no test waits for a full minute."""
    jobs = (
        f"@reboot root rm /run/crond.reboot; {WORK} {name}.job {FOREVER}\n"
        f"@reboot root su worker -c '{WORK} {name}.su {FOREVER}'\n"
    )
    return Shape(
        name,
        ["cron.service"],
        {f"/etc/cron.d/{name}": jobs},
        ("job", "su"),
        prepare="rm -f /run/crond.reboot",
    )


def monit(name):
    """It has only a SysV script. The service that it starts stays in its cgroup, and survives its death."""
    start = f"/sbin/start-stop-daemon -S -b -m -p /run/{name}-work.pid -x {WORK} -- {name}.main"
    rule = f'check process work with pidfile /run/{name}-work.pid\n    start program = "{start}"\n'
    return Shape(
        name,
        ["monit.service"],
        {f"/etc/monit/conf.d/{name}": rule},
        options="--unit monit",
        main="cat /run/monit.pid",
        reload="monit.service",
    )


ENGINE = f"""#!/bin/sh
# A model of a container engine: the work runs in a slice, outside the cgroup of the caller.
case $1 in
run) exec systemd-run --quiet --collect --wait --slice "$2" --unit "box-$2" {WORK} "$2.main" {FOREVER} ;;
stop) exec systemctl stop "box-$2" ;;
esac
"""


def container(name):
    engine = f"/opt/{name}/docker"
    files = {
        f"{name}.service": f"{AT_BOOT}[Service]\nExecStart={engine} run {name}\n"
        f"ExecStop={engine} stop {name}\nRestart=always\n",
        f"{name}.slice": "[Slice]\n",
    }
    return Shape(
        name,
        list(files),
        {**files, engine: ENGINE},
        options=f"--unit {name}.service --unit {name}.slice --accept-risk",
    )


def with_floating_ips(name, number):
    """HAProxy answers with its host and epoch. The work shows when it started."""
    v4, v6 = f"{ADDRESS}{number}", f"{ADDRESS_V6}{number}"
    answer = '"${HOST} 0${GALERA_LEASE_EPOCH}"'
    files = {
        f"{name}.service": f"{AT_BOOT}[Service]\nEnvironment=HOST=%H\n"
        f"ExecStart=/bin/sh -c '{WORK} {name}.main & exec haproxy -db -n 50 -f /etc/{name}.cfg'\n",
        f"/etc/{name}.cfg": "frontend work\nmode http\ntimeout client 1s\nbind :::8098 v4v6\n"
        f"http-request return status 200 content-type text/plain string {answer}\n",
    }
    options = f"--unit {name} --floating-ip {v4}/24 --floating-ip {v6}/64"
    return Shape(name, [f"{name}.service"], files, options=options, floating_ips=(v4, v6))


BUS_FILES = {
    "/etc/dbus-1/system.d/vendor.conf": (
        '<busconfig><policy user="root"><allow own="test.Vendor"/></policy></busconfig>\n'
    ),
    "/usr/local/sbin/own-name": """#!/usr/bin/python3
import ctypes, os, sys
systemd, bus = ctypes.CDLL("libsystemd.so.0"), ctypes.c_void_p()
assert systemd.sd_bus_open_system(ctypes.byref(bus)) >= 0
assert systemd.sd_bus_request_name(bus, b"test.Vendor", ctypes.c_uint64(0)) >= 0
os.set_inheritable(systemd.sd_bus_get_fd(bus), True)
os.execv(sys.argv[1], sys.argv[1:])
""",
}
# The exec of the main process is slow, because systemd first changes the owner of all files to User=.
SLOW_EXEC = "User=worker\nStateDirectory=startpre\nExecStartPre=+/bin/chown root /var/lib/startpre"
HAPROXY = """frontend work
    mode http
    timeout client 1s
    bind 127.0.0.1:8099
    http-request return status 200 content-type text/plain lf-string \
"%[date(0,us)] %[env(INVOCATION_ID)] %[env(GALERA_LEASE_EPOCH)]"
"""

SHAPES = {
    shape.name: shape
    for shape in (
        daemon("simple"),
        daemon("exec", "Type=exec\nKillMode=process"),
        daemon("idle", "Type=idle\nKillMode=mixed", stop_timeout=12),  # systemd delays its ExecStop=, too
        daemon(
            "forking",
            "Type=forking\nKillMode=mixed\nSlice=vendor-apps.slice\nPIDFile=/run/forking.pid",
            "{} & echo $! >/run/forking.pid",
        ),
        daemon("nopidfile", "Type=forking\nKillMode=mixed", "{} &"),
        # systemd escapes the dash in the name of the template's slice.
        daemon(
            "notify",
            "Type=notify\nNotifyAccess=all\nKillMode=mixed",
            "systemd-notify --ready; exec {}",
            unit="my-app@one.service",
        ),
        daemon(
            "bus",
            "Type=dbus\nBusName=test.Vendor\nKillMode=none",
            "exec own-name {}",
            files=BUS_FILES,
            prepare="systemctl reload dbus",
        ),
        daemon(
            "oneshot",
            "Type=oneshot\nRemainAfterExit=yes\nRestart=no\nKillMode=mixed",
            "{} & echo $! >/run/oneshot.pid",
            main="cat /run/oneshot.pid",
        ),
        daemon(
            "startpre",
            f"KillMode=mixed\n{SLOW_EXEC}",
            prepare="mkdir -p /var/lib/startpre && cd /var/lib/startpre && seq 5000 | xargs touch",
        ),
        daemon(
            "alias",
            "KillMode=mixed\n[Install]\nAlias=nickname.service",
            options="--unit nickname.service",
            disabled_on_second=True,
        ),
        daemon("dotted", "KillMode=mixed", unit="app2.1.service", options="--unit app2.1"),
        target("target"),
        with_workers("workers"),
        timer("timer"),
        container("container"),
        with_floating_ips("address", 101),
        cron("cron"),
        Shape(
            "supervisor",
            ["supervisor.service"],
            reload="supervisor.service",
            files={"/etc/supervisor/conf.d/work.conf": f"[program:work]\ncommand={WORK} supervisor.main\n"},
        ),
        monit("monit"),
        beanstalkd("beanstalkd"),
        Shape(
            "haproxy",
            ["haproxy.service"],
            reload="haproxy.service",
            client="haproxy-client.service",
            files={"/etc/haproxy/haproxy.cfg": HAPROXY, **client("haproxy", "haproxy")},
        ),
    )
}
