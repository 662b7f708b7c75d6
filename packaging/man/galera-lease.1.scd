galera-lease(1)

# NAME

galera-lease - one leader among the copies of a controller, decided by the Galera cluster that is already there

# SYNOPSIS

*galera-lease* _VERB_ (*--lease* _NAME_ | *--config* _FILE_) [_OPTION_...]

# DESCRIPTION

Of several copies of a controller (a cluster manager, a scheduler, a queue runner) only one may run. Beside each of them
*galera-lease run* competes for one row in a MariaDB Galera cluster; the holder starts its controller through hooks, all others keep
theirs stopped. The other verbs look and ask. They work from every host that has the configuration: what is asked goes through the
database to the leader, which acts and answers.

They go through the first of the configuration's endpoints that answers; those that write prefer one that is Synced and not read-only.

The configuration is described in *galera-lease.conf*(5), what stands in the database in *galera-lease-sql*(7).

# VERBS

Each takes *--lease* or *--config* (but *replay* and *version*) and *--help*. Where /etc/galera-lease has one configuration, neither is needed. The time behind *--timeout* is the limit when none is given;
*step-down* and *switchover* then add *stop_timeout*.

*run* [*--json*] [*--check-config*] [*--print-config*] [*--trace* _FILE_]
	The sidecar itself, until SIGTERM. *--check-config* only says what is wrong with the configuration, and looks at hooks and their own
	configurations, password file and certificates of this host as the user who calls. *--print-config* only prints every value, where it was read,
	and the arithmetic of the times. *--json* is for these two. *--trace*
	records every decision.

*init* [*--timeout* _60s_] [*--json*] [*--socket* _PATH_] [*--user* _NAME_] [*--password-file* _FILE_] [*--account-host* _HOST_] [*--change-password*] [*--accept-cluster*] [*--print-sql*]
	Makes the schema, the row of the lease, and the account that the sidecars log in as, with its role. May be repeated, also while a member
	leads. In a schema that is there it adds what is missing (tables, columns, views, procedures, functions, triggers, roles, rights) and replaces
	views, procedures, functions and triggers that differ from those of this version. It names each. Rows stay, and so does what a later version
	of galera-lease has written. *password_file* must hold the same on every host, and for every lease whose sidecars log in as this account: where the
	account has another password, *init* changes nothing and says so, unless *--change-password* is given (without a password_file the login
	is by unix_socket, and the same is true of it; one by another plugin stays as it is). Repeat it with the same
	*--account-host*: another one makes another account, and those that are there keep their password. An account that somebody else uses,
	with rights of its own, is refused, and without a password_file its login is left as it is. Needs an account that may create schemas
	and accounts. If that account may not add what is missing, nothing is changed.
	*init* also writes down the uuid of this cluster. No member leads through a node of a cluster with another uuid, and *init* there
	changes nothing without *--accept-cluster*.
	It may run on all hosts at the same time: one makes the schema, the others wait for it. If that one dies, another goes on after 10 s. What
	is there already is not made again, so that no write of the cluster has to wait. Before it changes anything, *init* writes a row and removes it, to see that
	this reaches the cluster. Where _binlog-do-db_ or _binlog-ignore-db_ of the server prevents that, it ends, and names the option.

*enable* [*--timeout* _30s_] [*--socket* _PATH_] [*--user* _NAME_] [*--password-file* _FILE_] [*--account-host* _HOST_] [*--unit* _UNIT_] [*--command* _TEXT_] [*--endpoint* _NODE_] [*--tls-ca* _FILE_] [*--no-tls*] [*--change-password*] [*--accept-cluster*] [*--dry-run*]
	Runs the sidecar of this host as a service, now and after each boot. Says each step. May be repeated.
	On the first host name the controller: its systemd unit, or the command that runs it in the foreground. *enable* then finds the database server, writes the
	configuration with a password and a ttl that fits the cluster, and runs *init*, whose options it takes, too. One that was interrupted is begun anew. On each other host copy
	/etc/galera-lease first, and give no options.
	A unit that runs already is not stopped if the lease is free and no other member lives: this member leads then, with
	the same process, which has no epoch in its environment until its next start. On the other hosts it is stopped.
	Changes nothing while the lease cannot be read. After an installation into a prefix that systemd does not search, it links
	galera-lease@.service into /usr/local/lib/systemd/system. That prefix must be on the root file system.

*disable* [*--socket* _PATH_] [*--user* _NAME_] [*--password-file* _FILE_] [*--dry-run*]
	Ends that. The controller goes to another member, and its unit stays stopped and disabled on this host. If no other member lives, the unit is started once more without the
	lease. The lease is taken out of the database then, so that a host that is off now does not start a second one; this needs the administrator (options as for *init*).

*list* [*--timeout* _10s_] [*--json*] [*--long*] [*--watch*] [*--interval* _TIME_]
	The members: *l* leads, *f* follows, *-* is not seen, *?* is changing. Then a hold, and alarms that nobody has acknowledged. Exits
	with 3 when nobody leads, and says so if the reason is that writes do not reach the cluster (_obstacle_ in JSON). With *--watch* again and again until Ctrl-C, also while the database is away.

*status* [*--timeout* _10s_] [*--json*]
	The sidecar of this host, as it wrote itself down: role, epoch, time left, and in one sentence why it does not lead, and what to do first. If none runs
	here, what the database knows of this member (exit 3). A sidecar that has stopped writing is named as such (exit 1).

*check* [*--timeout* _10s_] [*--json*] [*--hooks*]
	The doctor: connects to every endpoint as the sidecar would, looks at this host, and says of each thing whether it is well (OK), should
	be looked at (WARN) or does not work (FAIL), why, and what to do. Changes nothing: to see whether writes reach the cluster, it makes a
	row and removes it in one transaction. The shipped hooks look at their own configuration files. While this host leads, it gives what _health_url_
	answered. If there is no leader, it gives the reason that the sidecar of this host gives, and the last line that a controller of the hook
	_process_ printed. That is a warning for as long as a takeover may take, and a failure after it. The first line is a summary. Its exit codes
	are those of monitoring plug-ins, see below. What it cannot look at it says (SKIP).

*step-down* [*--timeout* _30s_] [*--json*] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Asks the leader to stop its controller and to let another member lead. Waits and answers like *switchover*.

*switchover* [*--timeout* _30s_] [*--json*] [*--to* _MEMBER_] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Asks the leader to hand the lease to that member; without *--to* to any other. It ends when the next leader's promote hook has ended,
	and says who leads, with which epoch, and for how long no controller acted. While the old controller ends, for which it has *stop_timeout*, a
	line on a terminal tells for how long it has been at it:

```
node1: done: the controller is stopped and the lease is given back
node2 leads now with epoch 8; no controller acted for about 0.3 s
```

	That time runs from the confirmed stop of the old controller to the end of the promote hook, by the clocks of the two hosts. It is left out
	where it is not known. With *--json* the fields are _leader_, _epoch_ and _gap_ms_; _null_ means not known.

	Exit code 0 means that the old controller is stopped, and that its lease was given back or has expired. If there is no leader
	when the time limit passes, the exit code is still 0, _leader_ is _null_, and a line for each living member says why it does not lead. If
	another member than _MEMBER_ took the lease, the command names it. Refused (exit 1) if _MEMBER_ is not alive: the message says when it was last
	seen, and who could lead instead.
	The old leader stands back until another one leads, for half a ttl at most; then it may lead again.

*hold* [*--timeout* _10s_] [*--json*] [*--for* _TIME_] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Lengthens the lease for maintenance: so long the database may be away without the controller being stopped; and so long nobody
	takes over if the leader's host dies: then see *release*. A host that was only reset gives the lease back once it is up. Both *--for* and *--reason* must be given.

*unhold* [*--timeout* _10s_] [*--json*] [*--wait*] [*--no-wait*]
	Ends a hold before its time. Only a living leader can: a leader that died is *release*'s.

*history* [*--timeout* _10s_] [*--json*] [*--since* _TIME_]
	What happened, what was asked, by whom and why, and what was answered.

*alarm ack* [*--timeout* _10s_] [*--json*] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Acknowledges the open alarms. *--reason* must be given.

*release* [*--timeout* _10s_] [*--json*] [*--i-stopped-it*] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Break-glass: frees a lease whose controller _you_ have stopped, when its sidecar is gone or cannot confirm it. *--i-stopped-it* and
	*--reason* must be given. If the controller does run, two run. Refused while a living sidecar leads:
	by the members, and by the lease itself, which is watched for the time of two renewals. Refused, too, if the node that is asked lags and
	cannot show in time what was committed through the others.

*forget* [*--timeout* _40s_] [*--json*] [*--member* _NAME_] [*--reason* _TEXT_]
	Takes a member whose host is gone for good out of the list, and out of what *check* says. *forget* _NAME_ and *member forget* _NAME_ do the same. Refused while its sidecar
	lives, which is watched for up to 25 s (12 s at a ttl of 10 s), while it holds the lease, and while it remembers a higher epoch than the
	lease has. If its sidecar starts again, it is back in the list.

*replay* [*--json*] [*--scenario*] _FILE_
	Tells the core of this program again what a recording says (_FILE_.1 first, if there is one), and compares what it answers, byte by
	byte. Exits with 0 when all is as recorded; with 1 at the first difference, with the line; with 2 when the recording is damaged or
	cut off (what stands before that was compared), or was made by another core. Needs no configuration.

*version* [*--json*]
	The version of this program.

# OPTIONS

*--config* _FILE_
	Configuration of the lease.

*--lease* _NAME_
	Short for *--config* /etc/galera-lease/NAME.conf.

*--timeout* _TIME_
	Give up after this long, at most an hour. What was asked before may still happen.

*--json*
	Print for programs.

*--help*
	What a verb takes.

*--check-config*, *--print-config*, *--print-sql*
	Only say what is wrong; only print what the configuration comes to; only print what would be done, for somebody else to run. The SQL
	is all of it, also what *init* would leave alone where it is there, and has no password in it: _<password>_ must be replaced first, else it is refused there.
	Run it on one node only, and not while an *init* runs. It also replaces what a later version has written, and accepts the cluster that it is run in:
	print it with the latest version that you use. Its last part needs the right BINLOG ADMIN; all works without that part.

*--dry-run*
	Only say what *enable* or *disable* would do.

*--unit* _UNIT_, *--command* _TEXT_
	The controller, on the first host: its systemd unit, or the command that runs it in the foreground. The lease gets its name, if *--lease* gives no other.

*--tls-ca* _FILE_, *--no-tls*
	Database nodes on other hosts are used if they answer with a certificate that this file vouches for; if not given, what the local server names as ssl_ca.
	*--no-tls* speaks to them in clear. Without either each host uses its own server only.

*--endpoint* _NODE_
	A node of the cluster, like db1:3306, for a first host that has no database server.

*--socket* _PATH_, *--user* _NAME_, *--password-file* _FILE_
	How *init* (also that of *enable*) logs in: the unix socket (else the first endpoint), the account (else root), and its password in a file that group and
	others cannot touch.

*--account-host* _HOST_
	From where the sidecars log in over TCP, like 10.0.0.%; everywhere if not given. For accounts with a password only.

*--change-password*
	Give an account that is there the password in *password_file* (or unix_socket, if there is none). Every host must be configured so by
	then.

*--accept-cluster*
	The leases in this database belong to another cluster, which this one replaces: members lead here from now on. Stop the nodes of the
	other one first: a controller may still run there.

*--hooks*
	Run the check hook, too (no other), and tell whether it agrees with this member's role.

*--long*
	With the time since each member was seen.

*--watch*, *--interval* _TIME_
	Look again and again, every second or so often (100ms to 1h). On a terminal each look takes the place of the last; elsewhere they
	follow each other. *--timeout* is for each look.

*--to* _MEMBER_
	Who is to lead.

*--member* _NAME_
	Which member to forget.

*--for* _TIME_
	How long to hold: whole seconds, up to 24h.

*--reason* _TEXT_
	Why; at most 255 bytes, kept in the history beside who asked.

*--wait*, *--no-wait*
	Wait for the outcome, as is done anyway; or only leave the request and return at once.

*--since* _TIME_
	How far back, 24h if not given; at most the newest 500 events are shown.

*--trace* _FILE_
	Record every decision: what the core was told, with clocks and random bytes, and what it answered. At most 32 MB, in _FILE_ and
	_FILE_.1, about half a day of a lease at rest; a restarted sidecar goes on in them. They hold nonces, and are readable by their owner only.
	What a slow or full disk cannot take is left out, and the recording says so; the lease never waits for it. Where either name is a file that
	is no such recording, or cannot be used, nothing starts (exit code 2); where the disk fails, the sidecar runs and says that nothing is recorded.

*--scenario*
	Print the last run in the recording as a scenario of the test suite instead, up to its end or the first difference.

*--i-stopped-it*
	You made sure that the old controller is stopped.

A _TIME_ is a whole number and its unit, ms, s, m, h or d, or several: 1m30s.

# EXIT STATUS

*0*
	Done.

*1*
	The command failed. If its result is not known, the outcome begins with _unknown_. *run* ends with 1 also when it was told to end
	before its check hook had confirmed that no controller runs.

*2*
	The command line or the configuration is wrong; nothing was tried. *run* also where the schema in the database is of a version that it
	does not know.

*3*
	Nobody leads, or there is no such lease, or no sidecar on this host.

*4*
	No database node answered, or the one that did has no quorum.

*5*
	The time limit passed, or the connection broke; what was asked may have happened, or may still happen.

*6*
	*run*: another live sidecar bears this member's name; the controller is stopped.

*check* alone ends with 0 (all is well), 1 (warnings), 2 (failures) or 3 (it could not look: a wrong command line, or no right to read
the configuration or the password). A schema of an earlier version is a warning that leaves the code at 0: sidecars lead on it until *init* has run.

# SIGNALS

SIGTERM, SIGINT
	*run* stops its controller, which may take *stop_timeout*, gives the lease back once the stop is confirmed, and ends. A second one changes nothing. During a hold,
	with the database away, it ends after a ttl without giving it back: the next start on this host goes on with it. A sidecar that
	is killed with SIGKILL while it leads leaves its guardian, which stops the controller at once.

SIGHUP
	*run* reads its configuration again; the controller is not touched. A file with any mistake changes nothing. See *RELOADING* in
	*galera-lease.conf*(5).

# LOG

*run* and its guardian write to standard error, a line for each event: ts=, level=, event=, lease= and the event's own fields. Then msg= says what
happened, and hint= what you can do. What hooks print comes as event=hook-output. Under systemd the lines go to the journal, with
their priority and the fields GALERA_LEASE_NAME and GALERA_LEASE_EVENT:

```
journalctl -p warning GALERA_LEASE_NAME=cmon
```

# UNDER SYSTEMD

_galera-lease@cmon.service_ is the sidecar with the configuration /etc/galera-lease/cmon.conf. *galera-lease enable* starts it, now and after each
boot; *systemctl status galera-lease@cmon* shows the role. Its *TimeoutStopSec* does not limit *stop_timeout*: the sidecar asks systemd for as long
as its controller may take.

What another unit for *galera-lease run* must have is in that file, each line with its reason. Above all *KillMode=process*: by default a stop sends
SIGTERM to all processes of the unit, the controller and the guardian too, and no stop is graceful then; and a sidecar that dies must
not take its guardian along. Name in *RequiresMountsFor* what _state_dir_, hooks and password file lie on. With _User=_ give _run_dir_ by
_RuntimeDirectory=galera-lease/cmon_ and _RuntimeDirectoryPreserve=yes_.

*The controller's own unit* is the lease's once _controller_unit_ in *galera-lease.conf*(5) names it and *enable* has run: it starts where this member
leads, and nowhere else. Whatever else starts it, a boot, an administrator, a package or a tool like Ansible, does nothing, and systemd tells why:

```
cmon.service was skipped because of an unmet condition check (ConditionPathExists=/run/galera-lease/cmon/only-galera-lease-starts-it).
```

The unit may stay enabled. *systemctl restart* on the leader stops the controller, and the sidecar starts it again, with a new epoch; the same happens after
*systemctl stop*. To move it, type *galera-lease step-down*. The unit gets GALERA_LEASE_NAME, GALERA_LEASE_MEMBER, GALERA_LEASE_EPOCH and
GALERA_LEASE_NONCE in its environment. A stop by force does not need systemd: it works while that hangs, too. Needs cgroup v2 and systemd 247 or later.

# MAINTENANCE

Upgrade of galera-lease
	Install it on all hosts. A sidecar that runs is not touched: it goes on with the old build, its guardian and what starts its hooks, too, and *check* says so. Then
	start the sidecars again (*systemctl restart galera-lease@cmon*), the followers first, one after the other: wait until *list* shows each as a follower. The leader last,
	after a *switchover* to a member that has the new build. Last, run *init* once, on any host: it brings the schema up to date while a member leads. Until then
	the new sidecars work on the old schema, and log and *check* name what is outdated. Sidecars of the earlier version work on the new schema, too, so
	the order does not matter, and one host may stay behind.

From a build in /usr/local to the package
	Install the package on all hosts. The sidecars run on with the old build, whose program a shell still finds first. Then change over one host after the other, the
	followers first: stop and disable the unit that runs the sidecar, delete /usr/local/bin/galera-lease, and type */usr/bin/galera-lease enable*. Wait until *list* shows
	the host as a follower. Last, run *init* once, on any host. Configuration and memory stay as they are. Hooks that the configuration names in /usr/local/libexec
	must stay, too, until it names those in /usr/libexec.

A new member
	Copy /etc/galera-lease from another host. What *enable* wrote serves all hosts; in a configuration of your own change _member_, _address_ and the order of _endpoints_. The
	new host's address must be within the *--account-host* of *init*; with protected tables it needs a writer of its own (*galera-lease-sql*(7)). Then *enable*; no *init*. Never
	copy _state_dir_ of another host.

A reinstalled host
	Install and enable galera-lease first, as for a new member. Install the controller second: then its package cannot start it beside the leader's.

A member that goes, or gets another name
	End its sidecar first; with protected tables *forget_writer* of its accounts. It stays in *list* until *forget --member node3*.

Another password
	Write the file on every host first: connections that are open go on. Then *init --change-password* once,
	with the same *--account-host* as before.

A restore of the database
	Leave every _state_dir_ as it is: what it remembers lifts the next epoch above all that was given before, in the restored row as well. End all
	sidecars, restore, run *init* (*--accept-cluster* if it is a new cluster), start them. *mariadb-dump* leaves out procedures and functions unless it is told *--routines*, and the restore of such
	a dump stops with "FUNCTION galera_lease.file_drift does not exist": *init* adds what is missing. The alarm *regression* is to be expected then: *alarm ack* ends it. Where it comes unasked, commits were
	lost: *history* and the error logs of the nodes say when, and the controller's own data from then on are to be looked through.

A new cluster with the old data
	A backup that is restored into a new cluster, and a node that is bootstrapped without its grastate.dat, have another uuid. No member leads
	there: log, *status*, *list* and *check* say "this node is in cluster ..., but the lease belongs to cluster ...". If the new cluster replaces the
	old one, stop the old one's nodes first, for a controller may still run there; then run *init --accept-cluster* on the new one. If the node should be in
	the old cluster, stop it, remove its grastate.dat and start it as a joining node. A restart of the whole cluster keeps the uuid.

A part of the schema that was dropped or edited
	*check* names it. *init* makes it again, and says what it did.

The leader's host is dead during a hold
	If it can be started again, start it: its sidecar gives the lease back after one ttl, for it knows that its controller is dead. It does so
	only where it runs on the very machine that took the lease, by the firmware's serial numbers (or its network cards), and not from a copy
	of the disk. Else make sure that it is off. Then, from any other host, *release --i-stopped-it --reason "host off"*: one of the others leads.

A member stays in boot
	Before anything else it makes sure that no controller runs here, and its check hook does not say so. Often that hook exits with 1 where 3
	is meant: *status* says which exit code came. Told to end, the sidecar ends all the same.

A sidecar waits for the lock at its start
	The guardian of the sidecar before it has not yet heard _stopped_ from its check hook. If that hook cannot tell, *kill* the guardian with
	SIGTERM: it ends once no process of the controller is left.

A member stays fenced, or demoting
	The check hook does not say _stopped_. Run it by hand in the environment that *galera-lease.conf*(5) lists (3: stopped), look for what is
	left of the controller, and stop it. Fenced ends, too, only once the database says that the lease is somebody else's or nobody's.

A guardian that is gone
	It is started again at once. Gone for longer than *kill_budget* and *margin*, or twice within three ttl, it costs the lead, and the member
	stands back for a ttl. One that cannot be started is missing from _libexec_dir_, or of another build: the log says which. Do not
	kill a guardian with SIGKILL: when the sidecar is dead, only the guardian stops the controller.

# WITHOUT ROOT

What the configuration's password_file holds is for the sidecar, and readable for root only. People need neither: each has an account of their
own with the role *galera_lease_operator* (or *galera_lease_reader*, to look), as *galera-lease-sql*(7) shows, and a copy of the
configuration that names it; then the history says who asked. *status* needs no password at all while a sidecar runs here. *check* is for the
sidecar's account: it looks at that account's rights. Or without this program: the procedures in *galera-lease-sql*(7).

```
sed 's|^user = .*|user = "alice";|; s|^password_file = .*|password_file = "'$HOME'/password";|' /etc/galera-lease/cmon.conf >cmon.conf
galera-lease switchover --config cmon.conf --to node2 --reason "new kernel on node1"
```

# FILES

/etc/galera-lease/NAME.conf
	The configuration of the lease NAME.

/var/lib/galera-lease/NAME/
	What survives a restart: the lock and the state file; not to be copied to another host. And what the shipped hooks are configured by:
	process.conf, floating-ip.conf, event-scheduler.conf. (event-scheduler.server is a note of that hook.)

/run/galera-lease/NAME/
	status.json, which *status* reads. controller.log, what a controller of the hook _process_ prints. incarnation, promoting, fenced, controller.0 (and further numbers),
	process.started, process.output, process.log, floating-ip.added and event-scheduler.started belong to sidecar and hooks: leave them. When it is full the lease goes on as before, but status.json grows old: the
	log warns (event=status), *status* (exit code 1) and *check* say so. assert.trace, if the core ever stopped on an assertion: its last decisions, for *replay* and for a report.

# EXAMPLES

```
galera-lease init --lease cmon --socket /run/mysqld/mysqld.sock
galera-lease run --lease cmon --check-config
galera-lease check --lease cmon
galera-lease list --lease cmon --long
galera-lease switchover --lease cmon --to node2 --reason "new kernel on node1"
galera-lease hold --lease cmon --for 10m --reason "new disks"
galera-lease history --lease cmon --since 12h
galera-lease forget --lease cmon --member node3 --reason "scrapped"
galera-lease run --lease cmon --trace /var/lib/galera-lease/cmon/trace
galera-lease replay /var/lib/galera-lease/cmon/trace
```

# SEE ALSO

*galera-lease.conf*(5), *galera-lease-sql*(7)
