galera-lease.conf(5)

# NAME

galera-lease.conf - configuration of one galera-lease sidecar

# SYNOPSIS

/etc/galera-lease/NAME.conf

# DESCRIPTION

Each host has one file for each lease. Its lines have the form *option = value;*. Strings and durations need
quotes; numbers, true and false do not. A duration is a whole number with a unit (ms, s, m, h or d), or
several of them: "1m30s". A list has parentheses around it and commas between its entries. Comments begin
with # or //. *@include "FILE"*, alone on its line, reads another file. The path is relative to the including
file.

An unknown option, a repeated option or an invalid value is an error. *galera-lease run --check-config*
reports all errors with file and line. *galera-lease run --print-config* shows the effective value of every
option.

This file, passwords, secrets, certificates and keys may have a byte-order mark and Windows line endings.
UTF-16 is refused.

Some values are used as written, but cause a warning: a space at either end, an IP address with a leading zero
or fewer than four numbers, and a password in quotes or with an invisible character. *galera-lease check* also
shows these warnings.

A few errors do not prevent a sidecar from starting and leading: an unusable certificate or key, a backup file
beside its original in a hook directory, and a missing comma in a list. The sidecar logs them, and
\--check-config refuses them.

# RELOADING

On SIGHUP a sidecar reloads its file, even while it leads. *systemctl reload* and *galera-lease enable* send
that signal. The controller keeps running. Nothing changes if the file has an error that prevents a start, or
if a changed list lacks a comma. Otherwise the options marked *reload* below take effect. Other changes need a
restart of the sidecar; the log, *galera-lease status* and *galera-lease check* list them.

- *endpoints*, *own_node_first*, *controller_endpoint* and the *tls* options change together. One endpoint
  must stay, so that a typo cannot cost the lease. With other *tls* options, only a local endpoint counts for
  that. They also wait for a restart if *user*, *password_file* or *standalone* has changed.
- Changed *health_* options get *start_timeout* for their first healthy answer.
- An unchanged webhook keeps its queue and its _number_. A changed or removed one tries each notice once more.
- A leader keeps its *floating_ip* if a new entry does not fit its host, and its *extra_hooks* unless it is
  being fenced.
- The HTTP process restarts if *http_listen* or its certificate options change.

The files named by *password_file* and the *tls_* options are read at each connect, without a reload.

# THE LEASE AND ITS MEMBER

*name* (must be given)
	The lease: one name for each controller service, the same on all its hosts. 1 to 63 letters, digits,
	dots, underscores or dashes.

*member* (default the host name)
	This member's name. It must differ between hosts. If two sidecars have the same name, the newer one
	exits.

*address* (default ""; reload)
	The address of this host's controller, like "10.0.0.1"; shown in the list. A network, like
	"10.0.0.0/24", means this host's address in that network. One file can then serve all hosts.

*floating_ip* (default (); reload)
	Addresses that move with the lease, like "10.0.0.100/24" or ("10.0.0.100/24 dev eth1",
	"fd00::100/64"); 16 at most. Without "dev", each host uses the interface that has its own address in
	that network. *ttl* must be at least 3 s longer than *renew*. docs/placement.md has the details.

*priority* (default 100; reload)
	Higher is preferred, up to 1000; 0 never leads. After a leader's failure a member with a lower
	priority can win, because the members read the lease at different times.

*prefer* (default (); reload)
	Members that lead before all others, in this order, like ("node2", "node1"); 64 at most. Use the same
	list on all hosts. The first has the priority 2000, the next 1999, and so on. A listed member with
	*priority* 0 still never leads. Neither option moves a running controller, unless you set the next
	one.

*failback_after* (default "0s"; reload)
	A follower with a higher priority than the leader's asks for a switchover to itself, once it has been
	ready for this time; at most 24h. 0: never. Only the best follower asks, and only its own value
	counts. docs/placement.md says when it waits.

*controller_version* (default ""; reload)
	The controller's version, shown in the list.

*controller_port* (default 0; reload)
	The controller's port, shown in the list.

*controller_unit* (default "")
	The controller's systemd unit, like "cmon.service", or a list of all its units, like ("report.timer",
	"report.service"); 64 at most. You then need no hooks: the shipped _hooks/systemd_ serves as all four.
	After *galera-lease enable*, the units start only on the leader (*galera-lease*(1), *UNDER SYSTEMD*).
	After a change, run *enable* and restart the sidecar. If you use your own hooks, *galera-lease check*
	reports whether a unit would start at boot, or runs on a member that does not lead.

*controller_exclude* (default ""; reload)
	A unit, or a list of units, that may run on every host although it is tied to the controller: its
	target wants it, or it has PartOf= or BindsTo=. *enable* and *check* demand that each such unit is
	listed here or in *controller_unit*.

*controller_accept_risk* (default false; reload)
	true: *enable* accepts units whose stop it cannot prove, such as a container's client, and *check*
	only warns. Their work may run on two hosts at once. Run *enable* after a change.

*controller_command* (default "")
	For a controller that is not a unit: a command that runs it in the foreground, like
	"/usr/sbin/cmon --nodaemon". You then need no hooks: the shipped _hooks/process_ serves as all four.
	The command runs as the sidecar's user, without the sidecar's environment. Use a wrapper to change
	that: "setpriv --reuid cmon --regid cmon --init-groups env HOME=/var/lib/cmon
	/usr/sbin/cmon --nodaemon".

# HTTP

_/_ is the dashboard. It shows the leader, the members, recent events, holds and alarms. Every member serves
it, and it refreshes itself. A member that cannot reach the database says so, and shows its last data with
their age. The dashboard loads nothing from other sites.

All routes are read-only. Methods other than GET, HEAD and OPTIONS are refused.

[[ *Route*
:[ *Answer*
|  /leader
:  200 on the leader until its controller is to be stopped, else 503
|  /follower
:  200 on a healthy follower
|  /health
:  200 while the sidecar is healthy, else 503 and the reason
|  /status
:  JSON, as *galera-lease status --json*
|  /status.json
:  the dashboard's data, see below
|  /metrics
:  for Prometheus, see *METRICS*
|  /redirect
:  sends a browser to the leader's user interface

The unprivileged process _galera-lease-http_ answers the requests (docs/security.md). It can still use a port
below 1024, and a key that only root can read.

*http_listen* (default ""; reload)
	A numeric address of this host and a port, like "127.0.0.1:8008" or "[::1]:8008". Use "0.0.0.0:8008"
	or "[::]:8008" for all addresses. Empty: off. There is no authentication: every client can see who
	sent which request. If the port is not available, the sidecar retries every 5 s. The lease is not
	affected.

*http_tls_cert* (default ""; reload)
	A certificate with its intermediate certificates, as PEM. It turns on TLS for HTTP. The sidecar
	reloads the file when it changes.

*http_tls_key* (default ""; reload)
	The key of that certificate.

*http_redirect* (default "http://{address}:{port}/"; reload)
	The target of _/redirect_, so that a bookmark may point to any host. {address} and {port} become the
	leader's *address* and *controller_port*. Example for a user interface on another port:
	"https://{address}:9443/ui/". The answer is 503 if no leader is seen, or the leader has no *address*.
	It is also 503 if {port} is used and the leader has no *controller_port*.

## The dashboard's data

_/status.json_ has these fields. Strings contain user input: escape them before you show them. All times are
UTC. The sidecar reads the history from the database only after a request for this route, and at most every
2 s. A request waits up to a second for that read, if the last one is older than 5 s.

[[ *Field*
:[ *Meaning*
|  *lease*, *member*, *version*, *now*
:  the lease, the member that answers, its version of galera-lease, and its time
|  *state*
:  "leads": there is a leader. "starting", "stopping": the member that holds the lease starts or stops its
   controller. "silent": it does not renew the lease. "nobody": the lease is free. "unknown": this member
   cannot tell
|  *holder*, *epoch*, *since*
:  who has the lease, with which epoch, and when that epoch began: the last start of the controller
|  *redirect*
:  true: _/redirect_ leads to the leader's user interface
|  *unwell*, *health_code*
:  why the sidecar is unhealthy: as in _/health_, and as "loop", "guardian" or "database". Empty if it is
   healthy
|  *database_heard_s*, *members_read_s*, *history_read_s*
:  how many seconds ago the database answered about the lease, the members and the history; null: never
|  *members*
:  as *galera-lease list --json* has them; *page* is the address of the member's own dashboard. *ready* is
   true for a follower with nothing to report, and *can_take_over* for one that could replace a lost leader
   in the promised time
|  *hold*
:  null, or *until* when and the *reason*
|  *stopped*, *retired_by*
:  true if an operator has stopped the lease; null, or the member that has retired it
|  *write_stall*, *warnings*
:  as in *galera-lease list --json*. The banner shows the warnings and the alarms, and is green only
   without them
|  *alarms*
:  alarms that are open, at most 20
|  *events*
:  the newest, at most 40, and those of this member that the database does not have yet (*stored* is false).
   In events and alarms, *explanation* describes the reason in words
|  *role_explanation*
:  why this member has its role, in words
|  *status*
:  as _/status_

# METRICS

_/metrics_ exports these metrics. Each has the prefix *galera_lease_* and the label lease. Other labels are
shown in braces. Names that end in \_total are counters.

[[ *Metric*
:[ *Meaning*
|  *build_info*
:  {version, member}: 1
|  *old_build*
:  1: another build was installed since the sidecar was started
|  *role*
:  {role}: 1 for the role that the member has, 0 for the others
|  *leader*
:  1 while this member leads, as _/leader_ says
|  *healthy*
:  1 while the sidecar is healthy, as in _/health_
|  *stopped*
:  1: an operator has stopped the lease. 0 while the database does not answer
|  *unstopped*
:  1: the controller must be stopped, and its check hook does not confirm it
|  *epoch*
:  the epoch it acts under, or the highest it has seen
|  *epoch_seen*
:  the highest epoch that any member remembers
|  *regression*
:  1: the epoch in the database went back (*EVENTS AND ALARMS* in *galera-lease-sql*(7))
|  *drifted*
:  1: the controller's files differ from the leader's
|  *ttl_seconds*
:  how long one renewal lasts
|  *remaining_seconds*
:  what is left of the lease held here
|  *hold_remaining_seconds*
:  what is left of a hold
|  *renewals_total*
:  {outcome}: renewals of the lease by how they ended: confirmed, mismatch, refused, unknown, silent
|  *renewal_duration_seconds*
:  histogram: confirmed renewals, from sending to the answer
|  *elections_total*
:  times that this member won the lease, or resumed its own
|  *role_changes_total*
:  {role}: changes of role by the new one
|  *alarms_total*
:  {alarm}: alarms that this member raised: lost, rogue, regression, no-row, double (*galera-lease-sql*(7));
   with *sync* also files-kept, files-unstored, files-regression, files-failed
|  *hook_duration_seconds*
:  {hook}, histogram: hooks that ended; fence: until the stop is confirmed
|  *hook_failures_total*
:  {hook}: promote, demote, check and precheck that failed, ran out of time or could not be run (a fence is
   repeated until the stop is confirmed: *fence-unconfirmed* in the log)
|  *failover_limit_seconds*
:  the promised time in which a lost leader is replaced: 1.1 *ttl* + 3 *poll* + 1 s
|  *takeover_seconds*
:  how soon this member could take over; +Inf: it could not; no sample on the leader
|  *write_stall_seconds*
:  for how long writes have been stalled, or this member's database node has been behind
|  *write_stall_leader_info*
:  {leader}: writes are stalled, and that member keeps leading; no sample otherwise
|  *write_stalls_total*
:  stalls in which this member extended its lease by pulses
|  *stall_timeout_seconds*
:  the option *stall_timeout*
|  *stall_protected*
:  1: this leader would keep leading through a stall; no sample on followers, or if that is turned off
|  *pulse_unreadable*
:  1: this member cannot read the pulse, so it cannot take over from a dead leader
|  *floating_ip_present*
:  {address}: 1 if this host has that floating IP
|  *sync_state*
:  {state}: 1 for this host's state of file sync (*STATUS FIELDS* in *galera-lease*(1)); none: it lacks the
   option. The sync metrics exist only if this host or the lease syncs files.
|  *sync_may_lead*
:  0: file sync keeps this member from being elected
|  *sync_unstored_seconds*
:  for how long this host has had changes that are not stored; 0: it has none
|  *sync_problem_info*
:  {problem, remedy}: why files cannot be stored or applied here; no sample otherwise
|  *sync_pushes_total*, *sync_failures_total*, *sync_sent_bytes_total*
:  snapshots that this host stored, steps that failed, and bytes sent, since its worker started
|  *sync_snapshot*, *sync_snapshot_files*, *sync_snapshot_bytes*
:  the number of the newest snapshot, and its size; no sample without one
|  *sync_snapshot_age_seconds*
:  its age, which grows while no file changes: alert on *sync_unstored_seconds* instead
|  *sync_snapshot_torn*
:  1: the files kept changing while that snapshot was read
|  *crash_loop*
:  1: the controller is in a crash loop, on any members (see *restart_window*)
|  *last_crash_info*
:  {member, reason}: the last crash of that loop, with its exit status; no sample without a loop
|  *controller_healthy*
:  the last result of *health_url* on the leader: 1 or 0; no sample where it is not polled
|  *health_answers_total*
:  {outcome}: answers of *health_url*: healthy, unhealthy
|  *guardian_up*
:  1 while the guardian runs
|  *guardian_restarts_total*
:  times that the guardian had to be started again
|  *guardian_fences_total*
:  times that the guardian stopped the controller
|  *clock_seconds*
:  the clock on which leases are held; if it gains or loses 1 % against Prometheus' own, two controllers may
   run
|  *watchdog_armed*
:  1: the kernel's watchdog runs: it resets this host if the controller cannot be stopped
|  *watchdog_fault*
:  1 while the configured watchdog cannot be used, by _fault_: missing, denied, busy, nowayout,
   no-magic-close, too-slow, undescribed, failed, run-dir, untried
|  *loop_stall_max_seconds*
:  the longest time that one callback blocked the event loop
|  *loop_lateness_seconds*
:  histogram: how late the loop's timers were
|  *database_heard_age_seconds*
:  since the database last answered about the lease; +Inf: never
|  *endpoint_in_use*
:  {endpoint}: 1 where the lease goes through it
|  *endpoint_failures_total*
:  {endpoint}: its failures
|  *endpoint_switches_total*
:  times that the lease switched to another endpoint
|  *statements_total*
:  statements sent to the database
|  *bookkeeping_dropped_total*
:  heartbeats, history and similar statements that were dropped: the queue was full, or no answer came
|  *notices_total*
:  {receiver, outcome}: notices of the notify hook and the webhooks: delivered, failed, dropped
|  *notice_retries_total*
:  {receiver}: notices that were tried again
|  *notices_waiting*
:  {receiver}: notices that wait
|  *http_requests_total*
:  requests answered here
|  *http_connections*
:  connections that are open
|  *http_connections_dropped_total*
:  connections closed for being idle or slow, some to make room for others

## Alerts

_packaging/prometheus/galera-lease.rules.yml_ has alerts for Prometheus. They cover two leaders, no leader, a
controller that cannot be stopped, lost commits, a fast or slow clock, and more. Each alert says what to do.
The top of the file explains how to use it. The Debian package installs it in
_/usr/share/doc/galera-lease/examples_.

Fencing after the sidecar has crashed is not counted. *GaleraLeaseMemberDown* reports the crash, and that
host's log shows the fence.

The metric *regression* lasts only until the next start with an epoch above all remembered ones. Prometheus
may miss it, so the rules use *alarms_total*. _events = ("alarm", "unstopped")_ sends alarms to a webhook.
*galera-lease-sql*(7) explains each alarm, and how to acknowledge it.

# THE DATABASE

*endpoints* (must be given; reload)
	1 to 16 Galera nodes in order of preference: "unix:/path", "host:port", "host" or "[v6-address]:port".
	Put the local socket first. A sidecar keeps two connections to the first endpoint, and a spare
	connection to the second. It keeps one more to *controller_endpoint*, if that is not the first. It
	sometimes needs another for a short time. If many members list the same node second, its
	max_connections must allow one spare for each. It is better to give each host a different order.

	The leader also keeps one connection to every endpoint, for its pulses in a write stall, unless
	*stall_timeout* is 0. A candidate opens these connections before it takes the lease.

	While writes are stalled, a member holds at most eight server threads on a node, or ten with _sync_.
	That includes abandoned commits, and one command at a time with this configuration. A statement that
	would add a waiting thread is not sent (error 65020). The limit relies on SHOW PROCESSLIST, and is off
	if that lists over 1024 threads. So do not give the account the PROCESS privilege.

	While the nodes are overloaded, a member keeps its slow connections, and waits up to four times as
	long for them. A follower then sends fewer heartbeats and reads, so *galera-lease list* may show it as
	not seen. The leader renews as usual.

	A sidecar sets the character set, _sql_mode_, transaction mode and limits of its own sessions, and
	turns _wsrep_dirty_reads_ and the query cache off in them. So do the commands. These settings
	override the server, the account and _init_connect_. *galera-lease check* reports what a session
	cannot change: hourly limits of the account (such as _MAX_UPDATES_PER_HOUR_), _read_only_,
	_require_secure_transport_ with *tls* = false, and an expired password.

*own_node_first* (default false; reload)
	true: one list serves all hosts. Each begins with its own node: by the socket, if this host has a
	database server, else by an endpoint with an address of this host. The others follow in turn. A host
	without a server leaves out the socket.

*controller_endpoint* (default the first one; reload)
	The endpoint that the controller itself uses, written as in *endpoints*. A new epoch must be visible
	there before the controller starts. A member is not elected while it cannot read there, or while that
	node has _read_only_ on. That holds even if it is the only one left. If it applies to all members,
	there is no leader, and *galera-lease list* shows each member's reason. A leader keeps leading in both
	cases. _read_only_ does not count while the sidecar's own account commits on that node.

*standalone* (default false)
	true: the one endpoint may be a server without Galera, to try things out. No quorum decides then.
	MySQL 8.4 works only with this option.

*experimental_pxc* (default false)
	true: the cluster may be Percona XtraDB Cluster 8.4. That is experimental: never run on PXC by this
	project. A member is elected there only once *galera-lease selftest* has passed. It uses only nodes
	that have a binary log and no replication filter, and only through TLS or a unix socket.

*user* (must be given)
	Database account of the sidecar; *galera-lease init* creates it.

*password_file* (default "")
	The file whose first line is the account's password. The password must be the same on every host;
	*galera-lease init* creates the account with it. The file must belong to root or the running user.
	Group and others must have no access. A server with a password plugin may require lowercase and
	uppercase letters, digits and other characters. The file is read at each connect, so the password may
	change. Empty: unix_socket authentication, for the OS user of that name, on unix sockets only.

*tls* (default true; reload)
	false: connections to other hosts are not encrypted, so the traffic can be read and changed on the
	network. Unix sockets and loopback do not use TLS in either case.

	A Connector/C before 3.3 would give the password to a fake server. With such a library, TCP endpoints
	are refused unless *tls_ca* is set, and loopback uses TLS, too.

*tls_ca* (default ""; reload)
	CA certificates for the database servers, as PEM. Required for endpoints on other hosts, unless *tls*
	is false. The server's certificate must be issued for the host as it is written in *endpoints*.

	A server blocks all clients of a host after _max_connect_errors_ (100) failed handshakes in a row
	(error 1129). *mariadb-admin flush-hosts* on that server ends the block. To delay it, the pause after
	a failed handshake doubles from 0.25 s to 1 h. Each lease then makes about 40 tries on the first day,
	and 24 a day after that. After a refused login, the sidecar pauses for up to 8 s. A server that is
	down causes no pause.

	A reload tries again at once. So does a change of a TLS file or, for logins, of *password_file*, and
	the loss of an open connection to that server. Commands such as *check* share the pause after a
	handshake, and repeat the last error meanwhile. They record their own failures only if they can write
	in *run_dir*. If monitoring runs as another user, give its configuration an existing *run_dir* that
	this user owns.

*tls_fingerprint* (default ""; reload)
	Accepts only the server certificate with this SHA-1 fingerprint, whichever host it names. All nodes
	must have that one certificate. Loopback then uses TLS, too. The certificates that MySQL and Percona
	XtraDB Cluster generate need this, because they name no host. This command shows the value:
	openssl x509 -noout -fingerprint -sha1 -in server-cert.pem. Connector/C before 3.4 knows no other
	hash. When you replace the certificate, run *hold* first, and change this option on each host.

*tls_cert* (default ""; reload)
	This host's own certificate, for servers that ask for one.

*tls_key* (default ""; reload)
	The key of that certificate.

*history_days* (default 90; reload)
	The leader deletes events and requests older than this many days, 1 to 36500. It keeps alarms that
	are not acknowledged.

# TIMES

Usually you set only *ttl*. All other times except *stop_timeout* are derived from it. Values that break a
rule of the lease are refused, and the error shows the calculation. After a renewal, a leader relies on the
lease for a little less than *ttl*. That includes the time to stop the controller:

```
|- renew -|--- silence ---|- demote_budget -|- kill_budget -|- margin -|
^ renewal                 ^ demote hook     ^ fence hook               ^ end
```

During _silence_ the controller keeps running even if the database does not answer. The failure of a database
node causes such a pause.

[[ from *ttl*
:- 4s
:- 10s
:- 20s
|  _silence_
:  2560ms
:  7400ms
:  9800ms
|  *renew*
:  200ms
:  500ms
:  2s
|  *demote_budget*
:  200ms
:  500ms
:  5s
|  *kill_budget*
:  750ms
:  1s
:  2s
|  *margin*
:  250ms
:  500ms
:  1s
|  *poll*
:  200ms
:  500ms
:  500ms
|  *check_interval*
:  2s
:  5s
:  5s
|  *check_budget*
:  800ms
:  2s
:  2s

Between two columns, the values are interpolated linearly. Below 4s and above 20s they are proportional to the
ttl. *galera-lease run --print-config* shows the values and the calculation for your configuration.

*ttl* (default "20s")
	How long one renewal lasts, 1s to 1h. The sample configuration has 10s, and *galera-lease enable*
	writes a value that fits the cluster. When a Galera node dies, the others block commits for up to
	6.5 s at Galera's default timeouts. *10s* survives that. *4s* is enough with the tuned timeouts below.
	All members must use the same value. docs/operating.md has the steps for a change.

*renew* (default from ttl)
	The leader renews this often.

*demote_budget* (default from ttl)
	Time for an urgent graceful stop, including the check that confirms it. A stop is urgent if the lease
	was not renewed, or the controller runs where it should not. A failed controller gets 3 s while the
	database confirms the lease. A planned stop gets *stop_timeout*. Both get at least this budget.

*kill_budget* (default from ttl)
	Time for a forced stop, including the check that confirms it. The fence is repeated until the check
	confirms the stop. Each attempt gets more time, up to four times this budget.

*margin* (default from ttl)
	Safety margin for delays: at least ttl/50.

*promote_budget* (default 3\*ttl, at least 60s)
	Time for the promote hook. *start_timeout* covers the time that the controller needs after that hook
	has ended.

*poll* (default from ttl)
	Followers read the lease this often.

*check_interval* (default from ttl)
	The check and precheck hooks run this often. The check also runs at once when a controller process
	exits. If *check* is _hooks/process_ or _hooks/systemd_ in *libexec_dir*, or a link to one, the
	sidecar answers routine checks itself. It runs the hook at its start, at every 12th check of a
	follower, and if the result is unexpected. So do not edit these files: edit a copy. A copy or your own
	hook runs every time.

*check_budget* (default from ttl)
	Time for one check; at most *kill_budget* or ttl/5.

*stop_timeout* (default "1m"; reload)
	Time for the demote hook in a planned stop (a shutdown of the sidecar, *step-down*, *switchover*,
	*restart*), 1s to 1h. The leader keeps renewing the lease. So this time does not depend on *ttl*, and
	no other controller starts before this one has stopped. The hook is aborted if the database stops
	answering, the guardian is gone, or a higher epoch appears. It then runs again with *demote_budget*.
	Set this above the vendor's stop timeout: the shipped _hooks/process_ kills after 70 % of it, and
	_hooks/systemd_ in its last 2 s. Your own unit for the sidecar needs a longer *TimeoutStopSec*, or
	*Type=notify* (*galera-lease*(1), *UNDER SYSTEMD*).

*galera-lease check* reads the timeouts of your cluster, and says which ttl they allow. With these on every
node a ttl of 4s works (evs.inactive_check_period takes effect with the next start of a node):

```
wsrep_provider_options =
"evs.suspect_timeout=PT1S;evs.keepalive_period=PT0.25S;evs.inactive_check_period=PT0.25S;evs.inactive_timeout=PT3S;evs.install_timeout=PT3S;evs.join_retrans_period=PT0.3S"
```

A newly started sidecar may find a previously used lease free on a newly started node. It then watches the
lease for a whole ttl before it takes it. This is not a failure: the node may have lost acknowledged commits.

# HOOKS

With *controller_unit* or *controller_command*, leave out *promote*, *demote*, *fence* and *check*: a shipped
hook serves as all four. If you set one of them, you must set all four.

A hook is an executable, or a directory of executables. The parts of a directory run in name order; demote and
fence run in reverse order. Only root or the running user may have write access to the hook and its parent
directories. Exit code 0 means success. The output goes to the log. A budget covers the whole directory. Each
part of a fence or notify hook gets an equal share of the remaining time. So a part that hangs does not block
the others.

*The controller is everything that the promote hook has started.* This includes processes in the background,
in another session or cgroup, or of another user. Two small processes (_galera-lease-launch_) supervise it for
as long as it runs. This has three consequences:

- A fence first sends SIGKILL to all these processes. The fence hook then stops the rest, such as an address
  or a systemd unit.
- When the check hook says "stopped", the remaining processes are killed before the stop counts. So promote
  must not start anything that should outlive the controller.
- When a part of the controller exits, the check hook runs at once.

Demote, fence and check hooks get CPU time before other processes (nice -10), so that a busy host does not
delay a stop. The controller and whatever a hook starts keep the sidecar's original nice value. Nothing is
changed if that value is not 0, or if the sidecar runs without root.

The OOM killer takes the sidecar, the guardian, the supervisors and the fence hook last
(_oom_score_adj_ -999). The controller, the other hooks and the HTTP process get 0. If the sidecar starts with
a third value, as from your own _OOMScoreAdjust=_, all of them keep that one.

Processes that another daemon starts for the hook (systemd-run, at, Docker, a running tmux server) are not
supervised. The fence hook must stop them. A sidecar without root cannot kill processes of other users. A
daemon that waits until its parent is process 1 waits forever. As process 1 of a container, the sidecar reaps
only its own processes. Start the container with an init (_docker run \--init_).

A directory has at most 32 parts. Names that begin with a dot are skipped. Every other file must be
executable. A file that is named like a backup (_10-hook~_, _10-hook.bak_, _10-hook.dpkg-old_, "10-hook
(copy)") does not run beside its original, because it would be an extra hook. *run \--check-config* refuses it
by name. If its original is missing, an editor may just have renamed the real hook. The backup then runs in
its place, except in promote: that hook fails.

*run \--check-config* also runs every hook that contains the line "# galera-lease: check-config". It sets
GALERA_LEASE_HOOK to check-config. The hook should then only validate its own configuration. If its exit code
is not 0, its last line of output is the error message. The shipped hooks support this.

promote, check and precheck stop at the first part that fails. demote, fence and notify run all parts. A check
means "stopped" only if every part exits with 3. If the parts disagree, the result is unhealthy.

The shipped hooks are in /usr/local/libexec/galera-lease/hooks. _hooks/process_ serves as all four hooks for
any command. The command comes from *controller_command*, or from _process.conf_ in *state_dir*. A wrapper
script can name another file in GALERA_LEASE_PROCESS_CONF. The file sets COMMAND and optionally LOG, in shell
syntax. Only promote reads it. If the file is invalid or COMMAND does not exist, nothing starts, and the log
names the file, line and cause.

The command's output is appended to LOG. The default is _controller.log_ in *run_dir*, which grows in memory.
If the command prints much, use /dev/null or a file that is rotated by copying and truncating. If the
controller exits and no hook has stopped it, the sidecar logs the last line of that file.

The first process of the command is its main process. If it is killed or exits with an error, the controller
has died: the sidecar stops the remaining processes at once. Exit status 0 means that the command has
daemonized. If it leaves one process, with any children, that is the new main process. If it leaves several,
the controller runs until the last one ends. Prefer a command that stays in the foreground.

The hook calls the program _galera-lease-process_ in *libexec_dir*. If GALERA_LEASE_LIBEXECDIR does not lead
to it, the hook searches above and beside its own file, then in the usual prefixes.

The hook knows only what its own promote started. It does not see a controller that a unit, a cron job or a
person started. Such a controller is neither stopped nor reported as *rogue*. If that can happen, write check,
demote and fence hooks that find the program itself.

*promote* (must be given without controller_unit or controller_command)
	Starts the controller. The processes that it leaves running are the controller. They are all killed if
	the hook fails or times out, or if the sidecar exits before the hook does. After the hook has ended,
	the sidecar logs the controller's output as _controller-output_. It logs at most 200 lines a minute,
	until it exits.

*demote* (must be given without controller_unit or controller_command)
	Stops it gracefully. Also runs when the sidecar starts.

*fence* (must be given without controller_unit or controller_command)
	Stops it by force. The guardian runs it, also when the sidecar is gone.

*check* (must be given without controller_unit or controller_command)
	Reports the controller's real state by exit code. 0: it runs. 3: it is stopped and nothing is left.
	Any other code: it is unhealthy.

*extra_hooks* (default ""; reload)
	Your own hook beside *controller_unit* or *controller_command*. It runs as _promote_ before each
	start, as _demote_ after each graceful stop, and as _fence_ at the end of each fence. It shares the
	budget of promote and demote. In a fence it has *kill_budget* plus *check_budget*, and up to four
	times that in later attempts. A stop counts only once it has succeeded. docs/hooks.md has examples.

	After a reload, the next stop or start uses it. But a sidecar in the sandbox cannot: run
	*galera-lease enable*, which removes the sandbox.

*precheck* (default "")
	Decides whether this host may lead. Exit code 0 means yes. Otherwise the first line of output gives
	the reason. A leader keeps leading.

*notify* (default "")
	Is notified of role changes and alarms. Nothing waits for it.

*notify_budget* (default "10s"; reload)
	Time for one notify hook, up to 1h.

*health_url* (default ""; reload)
	The leader polls this URL every *check_interval*. A status of 200 to 299 is healthy. Any other status,
	or no answer, is unhealthy. Results count like checks, but separately. The sidecar follows no
	redirects, uses no proxies, and verifies TLS.

*health_text* (default ""; reload)
	Text that the first 64 KB of the answer must contain.

*health_timeout* (default "2s"; reload)
	Time for one answer, 100ms to 1m.

*health_ca* (default ""; reload)
	CA certificates for *health_url*, as PEM. Empty: the system's CAs.

*health_pin* (default ""; reload)
	Instead of *health_ca*: the controller's own certificate, as PEM. The server must have the public key
	of the first certificate in this file. Its name, issuer and expiry do not count. Use it for a
	self-signed certificate that does not name the host of *health_url*.

	Each request reads the file again, so *sync* or the controller may create it. A controller that still
	uses the old key of a replaced file is unhealthy, and is restarted.

*check_failures* (default 3; reload)
	Unhealthy checks in a row, or answers of *health_url*, before the controller counts as failed, 1 to
	100.

*restarts* (default 3; reload)
	Restarts in place before another host leads, 0 to 100. The first follows at once, the second after a
	second, each further one after five. Only crashes count: not *galera-lease restart*, and not a
	*systemctl restart* of *controller_unit*.

*restart_window* (default "10m"; reload)
	The count of restarts is reset after the controller has run this long, 1s to 168h.

	It also defines a crash loop (docs/monitoring.md).

*stall_timeout* (default "1h"; reload)
	How long the leader keeps leading while the cluster commits nothing, as in a schema change or under
	flow control; at most 24h. After that the lease runs out. The leader must reach every node through
	*endpoints*. *galera-lease check* says whether it can.

	During a stall, and up to one *ttl* after it, *promote_budget* and *start_timeout* pause, and
	unhealthy results do not count. A unit's own TimeoutStartSec= does not pause.

	0 turns this off. A downgrade needs that: see *galera-lease*(1).

*start_timeout* (default "5m"; reload)
	Time for a started controller to become healthy, 1s to 24h. It is healthy when *check* exits with 0
	and *health_url*, if set, reports healthy. Until then, unhealthy results do not count, and
	*galera-lease list*, _status_ and the history show _starting_. When the time runs out, the controller
	is stopped and another host leads. It is not restarted in place, regardless of *restarts*. The sidecar
	does not wait for a controller that has stopped (*check* exits with 3, or all its processes have
	exited). After a restart of the sidecar, unhealthy results count at once.

	If your controller starts in seconds, lower this value. Another host then takes over sooner after a
	failed start.

Hooks and their controller do not inherit the sidecar's environment, not even HOME. They get PATH,
LANG=C.UTF-8 and these variables:

[[ *Variable*
:- *Meaning*
|  GALERA_LEASE_HOOK
:  which hook is meant: promote, demote, fence, check, precheck, notify; or check-config
|  GALERA_LEASE_NAME, _MEMBER
:  the lease and this member
|  GALERA_LEASE_EPOCH, _NONCE
:  the epoch of this start, for *guard* (*galera-lease-sql*(7)), and the holder's nonce
|  GALERA_LEASE_ROLE, _REASON, _PREVIOUS
:  the role, its reason, and the previous holder of the lease
|  GALERA_LEASE_BUDGET_MS
:  how long it may take; a part of a directory: what is left when it starts, or its share of that
|  GALERA_LEASE_STATEDIR, _RUNDIR, _CGROUP
:  *state_dir*, *run_dir*, and the cgroup that the controller lives in, if there is one
|  GALERA_LEASE_LIBEXECDIR
:  *libexec_dir*: the shipped hooks find their programs there
|  GALERA_LEASE_MARKED
:  check only, on a member that does not lead: the pids of all processes on this host that have
   GALERA_LEASE_CONTROLLER=1, this lease and this member in their environment, separated by spaces. Empty:
   there is no such process. Not set: the sidecar has not searched, so the hook must
|  GALERA_LEASE_UNIT, GALERA_LEASE_UNITS
:  if *controller_unit* is given: its first unit, and all of them, separated by spaces
|  GALERA_LEASE_COMMAND
:  promote only: *controller_command*, if it is given
|  GALERA_LEASE_ADDRESS
:  promote only: this host's *address*, if it is given
|  GALERA_LEASE_EVENT, _FROM, _ALARM
:  notify only: "role" or the alarm, the role before, 1 for an alarm

Roles are boot, follower, acquiring, promoting, leader, demoting and fenced. The reasons are those of
*galera-lease-sql*(7); the guardian's fence and check get *ordered*, *deadline*, *sidecar-died* or *sigterm*,
and a check that *galera-lease check --hooks* runs gets *doctor*.

# FILES

*sync* (default (); reload)
	The controller's files and directories that move with the lease: at most 64 absolute paths, with
	10,000 files and 64 MB in all. A path may be missing. *galera-lease enable --sync* sets it up.
	A new path is stored once *enable --sync* or *files seed* has named its source. Run
	*galera-lease files off* before you remove the last path.

*sync_exclude* (default (); reload)
	What is neither stored nor removed below those paths: at most 64 patterns (*fnmatch*(3)). A pattern
	with a '/' is compared with the whole path, any other with the name.

*sync_key_file* (default NAME.key beside this file; reload)
	The key that encrypts the stored files: one line of at least 32 characters, in a file as private as
	*password_file*. All hosts need the same key. Without it the snapshots cannot be read.

*files* (default (); reload)
	Controller files that should be the same on all hosts: at most 8 absolute paths, without ',' and ':'.
	A path may be a pattern (*glob*(7)) or a directory. A directory means all its files except hidden
	ones. The limit is 1000 files of up to 1 MB each. The sidecar hashes them every *check_interval*. It
	compares them with the leader's, or with the last leader's if there is none. A member whose files
	differ is marked in *galera-lease list*, and ranks after the others. A missing file differs from an
	existing one. A path that *sync* covers is not compared.

*ignore_lines* (default (); reload)
	Lines that do not count: at most 16 extended regular expressions (*regex*(7)), like "^hostname=". In
	synced text files each host keeps its own such lines.

*require_match* (default false; reload)
	true: a member is not elected if its files differ or have not been compared yet. The last leader may
	be gone permanently while no member matches it. Then there is no leader until the files match again,
	or you set this to false. A leader keeps leading.

```
files = ("/etc/cmon.cnf", "/etc/cmon.d/*.cnf");
ignore_lines = ("^hostname=");
```

# WEBHOOKS

*webhooks* (default (); reload)
	HTTP endpoints that are notified of role changes and alarms: a list of at most 8 groups. Each receiver
	has its own queue of 32 notices. A full queue drops the oldest. Nothing waits for a receiver. A group
	has these keys:

[[ *Key*
:- *Meaning*
|  url
:  where notices are posted to; http or https, with TLS verified. Proxies of the environment are not used
|  secret_file
:  the signing key, in a file as private as *password_file*; read at each delivery. Default: notices are not
   signed
|  events
:  ("role", "alarm") if not given. Single events: acquired, released, lost, stopped, unstopped, hold, unhold,
   rogue, regression, no-row, double, starting, started, start-timeout, not-adopted, stalled, stall-ended,
   stall-timeout
|  ca_file
:  the only CA certificates to trust, as PEM. Default: the system's CAs
|  timeout
:  for one delivery, "100ms" to "1m"; "10s" if not given
|  tries
:  delivery attempts for one notice, 1 to 20; 5 if not given

```
webhooks = ( { url = "https://alerts.example.net/cmon"; secret_file = "/etc/galera-lease/secret";
               events = ("role", "alarm"); } );
```

A notice is a POST of a JSON object: _version_ (1), _lease_, _member_, _event_ ("role" or another event),
_from_ and _role_, _reason_, _epoch_, _alarm_ (true: it needs an operator's attention), _number_ and _at_
(UTC). _number_ counts this webhook's notices since the sidecar started. A gap means a lost notice. The header
X-Galera-Lease-Signature is "sha256=" and the HMAC-SHA256 of the body's bytes in hexadecimal.

A notice is delivered if the status is 2xx. After 408, 429, 5xx or no answer it is retried after 1s, 2s, 4s
and so on, at most 1m. So a receiver may get a notice twice. Any other answer is final; redirects are not
followed. *galera-lease status* counts the outcomes.

# THE HOST

*state_dir* (default /var/lib/galera-lease/NAME)
	The directory for state that survives a restart. Do not share it between hosts, and do not copy it.

*run_dir* (default /run/galera-lease/NAME)
	The directory for files that do not survive a reboot: the status for the command line, and the records
	that name the controller to stop. The sidecar ignores files from another boot. Each configuration on a
	host needs its own directory. A second sidecar with the same one does not start.

*libexec_dir* (default as installed)
	The directory of the guardian, the launcher and the shipped hooks.

*watchdog* (default "off")
	The kernel's watchdog resets this host if its controller cannot be stopped before the lease ends. This
	happens when sidecar and guardian are both killed or hang, or when the kernel does not let the
	controller exit. "automatic": use a watchdog if there is one; otherwise the log and *check* warn.
	"required": this member leads only with a watchdog, and steps down when the device is lost.

	The guardian starts the device before each start of the controller, and stops it when the stop is
	confirmed. If a fence fails, the reset comes between *margin* and 0.1s before the end of the lease. If
	the guardian is dead or frozen, the reset can come earlier: at most 60s after the last feeding, also
	in a hold.

	A device counts only if its reset is known to come in time. With a shortest timeout of _T_, most
	devices need a *margin* of _T_ + 300ms, and 2 _T_ + 300ms must fit into *ttl* less 1 % and *renew*. So
	*margin* is at least 1.3s. iTCO_wdt and wdat_wdt may reset the host only at the second expiry. They
	need 3 _T_ + 300ms and 4 _T_ + 300ms. For iTCO_wdt, _T_ counts as 5s. docs/watchdog.md has the
	resulting times for each driver. ipmi_watchdog is not used, because the kernel must describe the
	device in _/sys/class/watchdog_.

	A device is not used either if it cannot be stopped again (nowayout), if another program has it
	(systemd's _RuntimeWatchdogSec_, sbd, the sidecar of another lease), or if it stops when its program
	is killed. The log, *status*, *check* and the metric _watchdog_fault_ say so. *status*, *check* and
	*run \--check-config* name the times or the driver that would fit. The last two read sysfs, and need
	no sidecar. Two faults show only when the device is opened for a start: a shortest timeout that sysfs
	hides, and a device that stops with its program. A device that failed while it was open is tried again
	after a restart of the sidecar.

	softdog fits the default times, but needs a kernel that still runs its timers. Do not set its
	_soft_noboot_ or _soft_reboot_cmd_. To use it in place of iTCO_wdt, type this while the member
	follows:

	```
	echo blacklist iTCO_wdt >/etc/modprobe.d/watchdog.conf
	echo softdog >/etc/modules-load.d/watchdog.conf
	modprobe -r iTCO_wdt && modprobe softdog
	```

	If the old driver cannot be unloaded, reboot. Where softdog is blacklisted, systemd does not load it
	at boot: run _modprobe softdog_ from a unit.

	A pretimeout, such as that of hpwdt, is off while the guardian has the device, and is then restored.

	A hypervisor that pauses a guest also pauses its watchdog. A guardian that is paused for seconds, as
	in a debugger, causes a reset.

*watchdog_device* (default "/dev/watchdog")
	The path of the watchdog device.

*cgroup* (default "auto")
	"auto": the hooks and the controller that they start get their own cgroups, if cgroup v2 is writable.
	"off": they get none. In both cases the supervisors track and kill the controller, and each hook has
	its own session.

*log_level* (default "info"; reload)
	"error", "warning", "info" or "debug".

# EXAMPLE

```
name = "cmon";
endpoints = ("unix:/run/mysqld/mysqld.sock", "10.0.0.2:3306", "10.0.0.3:3306");
user = "galera_lease";
password_file = "/etc/galera-lease/password";
tls_ca = "/etc/galera-lease/ca.pem";
controller_unit = "cmon.service";
```

# SEE ALSO

*galera-lease*(1), *galera-lease-sql*(7)
