galera-lease.conf(5)

# NAME

galera-lease.conf - configuration of one galera-lease sidecar

# SYNOPSIS

/etc/galera-lease/NAME.conf

# DESCRIPTION

One file for each lease and host: lines of the form *option = value;*. Texts and durations stand in quotes, numbers and true or false do
not. A duration is a whole number and its unit, ms, s, m, h or d, or several: "1m30s". A list stands in round brackets, with a comma between two
entries. Comments begin with # or //. *@include "FILE"*, alone on its line, reads another file; its path is relative to the file in which it stands.

Nothing is guessed over: an option that is not known, that is given twice or whose value does not fit is a mistake. All of
them are named, with file and line, by *galera-lease run --check-config*; what every option comes to is shown by *galera-lease run
\--print-config*.

This file, passwords, secrets, certificates and keys may have a byte-order mark and the line ends of Windows. UTF-16 is refused.

Some values are taken as they stand, with a warning: a blank at either end, an IP address with a leading zero or fewer than four numbers, a password
with quotes around it or with an invisible character. *galera-lease check* shows these warnings, too.

A sidecar starts in spite of a few mistakes, because it can lead with them: a certificate or key that cannot be used, a backup in a hook folder, a
comma that is missing in a list. It says so in its log, and \--check-config refuses them.

# RELOADING

On SIGHUP a running sidecar reads its file again, also while it leads; the controller is not touched. A file with any mistake changes
nothing. Of a good one, the options marked *reload* below take effect at once; any other that was changed is named in the log and by
*galera-lease status*, and keeps its value until the sidecar is started again. The files that *password_file* and the *tls_* options name
are read at each connect anyway.

# THE LEASE AND ITS MEMBER

*name* (must be given)
	The lease: one name for each controller service, the same on all its hosts. 1 to 63 letters, digits, dots, underscores or dashes.

*member* (default the host name)
	This member. Must differ between hosts: of two that bear one name the newcomer ends.

*address* (default ""; reload)
	Where people and clients find this host's controller, like "10.0.0.1"; shown in the list. A network, like "10.0.0.0/24", is this host's address in it:
	so one file serves all hosts.

*priority* (default 100; reload)
	Higher leads first, up to 1000; 0 never leads.

*controller_version* (default ""; reload)
	Of the controller, shown in the list.

*controller_port* (default 0; reload)
	Of the controller, shown in the list.

*controller_unit* (default "")
	The controller's systemd unit, like "cmon.service". With it no hooks need to be given: the shipped _hooks/systemd_ is all four. *galera-lease
	enable* then makes the unit start only where this member leads (*galera-lease*(1), *UNDER SYSTEMD*). With hooks of your own *galera-lease check* looks
	whether the unit would start at boot, and whether it runs on a member that does not lead.

*controller_command* (default "")
	For a controller that is no unit: a command that runs it in the foreground, like "/usr/sbin/cmon --nodaemon". With it no hooks need to be given,
	either: the shipped _hooks/process_ is all four. It runs as the sidecar's user and gets none of its environment; a wrapper changes that:
	"setpriv --reuid cmon --regid cmon --init-groups env HOME=/var/lib/cmon /usr/sbin/cmon --nodaemon".

# HTTP

_/_ is a page for people: who leads, the members, the last events, holds and alarms. Every member shows it, and it keeps itself up to date. A member without a
database says so, and shows what it knew and since when. The page loads nothing from elsewhere.

For programs, read only: _/leader_ (200 on the leader until its controller is to be stopped, else 503), _/follower_ (200 on a follower that is well),
_/health_ (200, or 503 and why), _/status_ (JSON, as *galera-lease status --json*), _/status.json_ (what the page shows, see below), _/metrics_ (for Prometheus, see *METRICS*) and _/redirect_. Other
methods than GET, HEAD and OPTIONS are refused.

*http_listen* (default "")
	A numeric address of this host and a port, like "127.0.0.1:8008" or "[::1]:8008"; "0.0.0.0:8008" or "[::]:8008" for all. Anybody who
	reaches it may ask, and sees who asked for what. Empty: off. A port that cannot be had is tried again every 5 s; the lease does not depend on it.

*http_tls_cert* (default "")
	A certificate, and those between it and its authority, as PEM: HTTP goes through TLS. Read again when the file changes.

*http_tls_key* (default "")
	The key of that certificate.

*http_redirect* (default "http://{address}:{port}/")
	Where _/redirect_ sends a client, so that every host can be the bookmark: {address} and {port} become the leader's *address* and
	*controller_port*. A user interface elsewhere: "https://{address}:9443/ui/". While nobody leads, or the
	leader has no *address*, or no *controller_port* where {port} stands, the answer is 503.

## What the page shows

_/status.json_ has these fields. Texts are as people typed them: escape them before you show them. All times are UTC. The history is read from the database only after
this route was asked for, every 2 s at most.

[[ *Field*
:[ *Meaning*
|  *lease*, *member*, *version*, *now*
:  the lease, the member that answers, its version of galera-lease, and its time
|  *state*
:  "leads": there is a leader. "starting", "stopping": the member that holds the lease starts or stops its controller. "silent": it does not renew the lease.
   "nobody": the lease is free. "unknown": this member cannot tell
|  *holder*, *epoch*, *since*
:  who has the lease, with which epoch, and since when
|  *redirect*
:  true: _/redirect_ leads to the leader's user interface
|  *unwell*
:  why the sidecar is not well, as _/health_ says; empty: it is
|  *database_heard_s*, *members_read_s*, *history_read_s*
:  how many seconds ago the database answered about the lease, the members and the history; null: never
|  *members*
:  as *galera-lease list --json* has them; *page* is the address of the member's own page
|  *hold*
:  null, or *until* when and the *reason*
|  *alarms*
:  alarms that are open, at most 20
|  *events*
:  the newest, at most 40, and those of this member that the database does not have yet (*stored* is false)
|  *status*
:  as _/status_

# METRICS

What _/metrics_ has, each with the prefix *galera_lease_* and the label lease; other labels in braces. What ends in \_total only rises.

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
:  1 while the sidecar is well, as _/health_ says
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
:  {alarm}: alarms that this member raised: lost, rogue, regression, no-row, double (*galera-lease-sql*(7))
|  *hook_duration_seconds*
:  {hook}, histogram: hooks that ended; fence: until the stop is confirmed
|  *hook_failures_total*
:  {hook}: promote, demote, check and precheck that failed, ran out of time or could not be run (a fence is repeated until the stop is confirmed: *fence-unconfirmed* in the log)
|  *controller_healthy*
:  what *health_url* said last of the controller that leads here: 1 or 0; no sample where it is not asked
|  *health_answers_total*
:  {outcome}: answers of *health_url*: healthy, unhealthy
|  *guardian_up*
:  1 while the guardian runs
|  *guardian_restarts_total*
:  times that the guardian had to be started again
|  *guardian_fences_total*
:  times that the guardian stopped the controller
|  *clock_seconds*
:  the clock on which leases are held; if it gains or loses 1 % against Prometheus' own, two controllers may run
|  *watchdog_armed*
:  1: the kernel's watchdog runs: it resets this host if the controller cannot be stopped
|  *watchdog_fault*
:  1 while the configured watchdog cannot be used, by _fault_: missing, denied, busy, nowayout, no-magic-close, too-slow, failed, run-dir, untried
|  *loop_stall_max_seconds*
:  the longest that one callback kept the event loop
|  *loop_lateness_seconds*
:  histogram: how late the loop's timers were
|  *database_heard_age_seconds*
:  since the database last answered about the lease; +Inf: never
|  *endpoint_in_use*
:  {endpoint}: 1 where the lease goes through it
|  *endpoint_failures_total*
:  {endpoint}: its failures
|  *endpoint_switches_total*
:  times that the lease went on through another endpoint
|  *statements_total*
:  statements sent to the database
|  *bookkeeping_dropped_total*
:  heartbeats, history and the like that found no room or no answer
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

_packaging/prometheus/galera-lease.rules.yml_ has alerts for Prometheus: two members lead, nobody leads, a controller that cannot be stopped, lost commits, a clock that
is too fast or too slow, and what else an operator must know. Each says what to do. The head of the file says how to use it. The Debian package has it in
_/usr/share/doc/galera-lease/examples_.

A fence after the death of the sidecar is in no metric: *GaleraLeaseMemberDown* tells of the death, and the log of that host of the fence.

*regression* lasts only until the next start with an epoch above everything remembered, which may be over before Prometheus asks: the rules use
*alarms_total*. An alarm in the database stays open until it is acknowledged (*galera-lease alarm ack*): *galera-lease check* ends with 1 while one is open,
*galera-lease list* shows them, and _events = ("alarm", "unstopped")_ sends them to a webhook.

# THE DATABASE

*endpoints* (must be given)
	Galera nodes in order of preference, 1 to 16: "unix:/path", "host:port", "host" or "[v6-address]:port". First the local socket, then the
	others. A sidecar keeps two connections to the first and one, the spare, to the second. It has one more to *controller_endpoint* if that is not the first,
	and needs another one for a short time. With many
	members that all name the same node second, that one's max_connections must have room for a spare of each; better give
	each host another order.

	How a server is set for other needs does not matter to a sidecar: its sessions have their own character set, _sql_mode_, transactions and
	limits, whatever the server, the account or _init_connect_ gives them. What a session cannot change, *galera-lease check* names: limits by the
	hour on the account (_MAX_UPDATES_PER_HOUR_ and the like), _read_only_, _require_secure_transport_ with *tls* = false, a password that has expired.

*own_node_first* (default false)
	true: one list serves all hosts. Each begins with its own node: by the socket, if this host has a database server, else by an endpoint with an address
	of this host. The others follow in turn. A host without a server leaves out the socket.

*controller_endpoint* (default the first one)
	Which of them the controller itself uses, written as there. A new epoch must be seen there before the controller is started. So a
	member that cannot read there is not elected, also when it is the only one left: it could hold the lease, but not start its
	controller. If no member can read on its endpoint, there is no leader, and *galera-lease list* shows each member's reason. A member that leads already
	stays leader when this endpoint fails.

*standalone* (default false)
	true: the one endpoint may be a server without Galera, to try things out. No quorum decides then.

*user* (must be given)
	Database account of the sidecar; *galera-lease init* makes it.

*password_file* (default "")
	The file with its password in the first line, the same on every host: *galera-lease init* makes the account with it. It must
	belong to root or the running user, and group and others may have no permission. A server with a password plugin may ask for small and
	capital letters, digits and other characters in it. It is read at each connect, so the password may
	change. Empty: unix_socket authentication, for the OS user of that name, on unix sockets only.

*tls* (default true)
	false: endpoints on other hosts are spoken to in clear, where anybody may read and change what is said. Unix sockets and loopback do
	without TLS anyway.

*tls_ca* (default "")
	Certificates, as PEM, of those who vouch for the database servers. Must be given where endpoints are on other hosts, unless *tls*
	is false. The server's certificate must be made out for the host as it is written in *endpoints*.

*tls_cert* (default "")
	This host's own certificate, for servers that ask for one.

*tls_key* (default "")
	The key of that certificate.

*history_days* (default 90; reload)
	The leader clears history that is older, 1 to 36500; alarms only once they are acknowledged. What was asked, by whom and why, stays.

# TIMES

One knob, *ttl*; all others but *stop_timeout* follow from it and are set only when they must be. A set in which a rule of the lease cannot hold is refused,
with the arithmetic. After a renewal a leader counts on the lease for a little less than *ttl*, and what belongs to its end is taken from there:

```
|- renew -|--- silence ---|- demote_budget -|- kill_budget -|- margin -|
^ renewal                 ^ demote hook     ^ fence hook               ^ end
```

In _silence_ the database may say nothing, and the controller runs on: a node that dies costs that.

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

Between two of these each lies between, in proportion; below 4s and above 20s they are in proportion to the ttl. *galera-lease run
\--print-config* has them for your configuration, with the arithmetic.

*ttl* (default "20s")
	How long one renewal lasts, 1s to 1h. When a Galera node dies, every other one blocks commits for up to 6.5 s at Galera's default times: *10s*
	outlives that, *4s* the tuned times below. All members must have the same. To change it, change it on the followers first, one after the
	other, each with a restart of its sidecar, then on the leader, and while no database node has to be brought up.

*renew* (default from ttl)
	The leader renews this often.

*demote_budget* (default from ttl)
	Time for a graceful stop, with the check that confirms it, when it cannot wait: the lease was not renewed, or the controller runs where it
	should not. One that has failed has 3 s while the database confirms the lease, a planned stop *stop_timeout*, both at least this.

*kill_budget* (default from ttl)
	Time for a stop by force, with the check that confirms it. Where that was not enough it is tried again until the check confirms the stop,
	with more time each time, up to four times this.

*margin* (default from ttl)
	For what is late: at least ttl/50.

*promote_budget* (default 3\*ttl, at least 60s)
	Time for the promote hook. What the controller needs after that hook has ended is *start_timeout*.

*poll* (default from ttl)
	Followers look at the lease this often.

*check_interval* (default from ttl)
	The check hook runs this often, and the precheck hook too. It runs at once when a process of the controller ends. Where *check* is a shipped
	_hooks/process_ or _hooks/systemd_, unchanged, the sidecar looks by itself whether a process of the controller lives, and runs the hook only when
	that is not as it should be. A hook of yours that calls a shipped one is run each time.

*check_budget* (default from ttl)
	Time for one check; at most *kill_budget* or ttl/5.

*stop_timeout* (default "1m"; reload)
	Time for the demote hook when a stop is planned (a shutdown of the sidecar, *step-down*, *switchover*), 1s to 1h. The leader renews the lease
	meanwhile, so this does not depend on *ttl*, and no other controller starts before this one has ended. When the database falls silent,
	the guardian is gone or a higher epoch is seen, the hook is ended, and runs again with *demote_budget*. Give it what the vendor gives the
	controller, and more: the shipped _hooks/process_ and _hooks/systemd_ kill after 70 % of it. A unit of your own for the sidecar needs a longer *TimeoutStopSec*, or *Type=notify*
	(*galera-lease*(1), *UNDER SYSTEMD*).

*galera-lease check* reads the timeouts of your cluster, and says which ttl they allow. With these on every node a ttl of 4s works
(evs.inactive_check_period takes effect with the next start of a node):

```
wsrep_provider_options = "evs.suspect_timeout=PT1S;evs.keepalive_period=PT0.25S;evs.inactive_check_period=PT0.25S;evs.inactive_timeout=PT3S;evs.install_timeout=PT3S;evs.join_retrans_period=PT0.3S"
```

One more wait is not a failure: a sidecar that has just started, and finds a used lease free on a node that was itself started just now,
watches it for a whole ttl before it takes it. Commits that were acknowledged may have been lost there.

# HOOKS

A hook is an executable or a folder of executables, run in name order (demote and fence: in reverse). It must be writable by nobody but
root or the running user, and so must every folder on the way. Exit 0 is success. What it prints goes to the log. A budget is for the whole
folder. The parts of a fence share it: each has an equal part of what is left at its turn, so that one that hangs keeps no other from stopping
what it can; so do those of notify.

*The controller is all that the promote hook has started*, also in the background, in another session or cgroup, as another user. Two small
processes (_galera-lease-launch_) stand above it and live as long as it does. Three things follow:

- A fence begins with SIGKILL to all of it; the fence hook runs after that, for what is no process of the hook's: an address, a systemd unit.
- When the check hook says "stopped", the rest is killed before the stop counts. So promote must not start anything that is to outlive the
  controller.
- When a part of it ends, the check hook is asked at once.

Demote, fence and check hooks get CPU time before other processes (nice -10), so that a busy host does not delay a stop. The controller and
whatever a hook starts keep the sidecar's original nice value. Nothing is changed if that value is not 0, or if the sidecar runs without root.

What another daemon starts on the hook's behalf (systemd-run, at, Docker, a tmux server that runs already) is not below them: the fence hook
has to stop it. A sidecar without root cannot kill processes of other users. A daemon that waits until its parent is process 1 waits for ever.
As process 1 of a container the sidecar does not collect ended processes that are not its own: start the container with an init
(_docker run \--init_).

A folder has at most 32 parts; names that begin with a dot are left out, every other file must be executable. A file that is named like
a backup (_10-hook~_, _10-hook.bak_, _10-hook.dpkg-old_, "10-hook (copy)") does not run: it would be one more hook. *run \--check-config* refuses it by name. While its original is missing,
it may be the hook itself, which an editor has just moved away: then promote does not start.

*run \--check-config* also runs every hook with the line "# galera-lease: check-config", with this word as GALERA_LEASE_HOOK. Such a hook only looks at its own
configuration. If it exits with another code than 0, the last line that it has printed is the mistake. The shipped hooks do that.

promote, check and precheck end at the first part that fails; demote, fence and notify run them all. A check is "stopped" only if every part
exits with 3: parts that differ are unhealthy.

The shipped _hooks/process_ is all four for any command: *controller_command*, or what a file says: _process.conf_ in *state_dir* (or the file that a wrapper script names in
GALERA_LEASE_PROCESS_CONF) sets, as a shell would, COMMAND, and maybe LOG, the file to which the command's output is added. Without LOG that is _controller.log_ in
*run_dir*, which lies in memory and grows: for a command that prints more than a little name a file that is rotated by copying and
truncating it, or /dev/null. When the controller ends and no hook has stopped it, the last line of that file stands in the log. Only promote reads
_process.conf_: a file that it cannot understand, or a COMMAND that is not there, starts nothing, and the log names file, line and cause. The
hook knows only what its own promote started: a controller that a unit, a cron job or a person started it does not
see, so that is neither stopped nor *rogue*. Where that can happen, have a check (and demote and fence) that finds the program itself.

*promote* (must be given)
	Starts the controller. What it leaves stays, and is the controller; unless it fails or is out of time, or its sidecar ends before it does:
	then all of that is killed. What the controller prints after the hook has ended stands in the log as _controller-output_, at most 200 lines
	a minute, until its sidecar ends.

*demote* (must be given)
	Stops it gracefully. Also runs when the sidecar starts.

*fence* (must be given)
	Stops it by force. The guardian runs it, also when the sidecar is gone.

*check* (must be given)
	Tells the truth: 0 it runs, 3 it is stopped and nothing of it is left, anything else: unhealthy.

*precheck* (default "")
	May this host lead? 0 yes; else the first line of output says why not. One that leads already leads on.

*notify* (default "")
	Hears of changes of role and alarms. Nothing waits for it.

*notify_budget* (default "10s"; reload)
	Time for one notify hook, up to 1h.

*health_url* (default "")
	Asked every *check_interval* while the controller leads. An answer of 200 to 299 is healthy, anything else and no answer is not; both
	are counted like checks, and apart from them. Redirects are not followed, proxies not used, TLS is verified.

*health_text* (default "")
	What the answer must hold, in its first 64 KB.

*health_timeout* (default "2s")
	Time for one answer, 100ms to 1m.

*health_ca* (default "")
	Certificates of those who vouch for it, as PEM. Empty: as the system says.

*check_failures* (default 3; reload)
	Unhealthy checks in a row, or answers of *health_url*, before the controller counts as failed, 1 to 100.

*restarts* (default 3; reload)
	Restarts in place before another host leads, 0 to 100. The first follows at once, the second after a second, each further one after five.

*restart_window* (default "10m"; reload)
	A controller that ran this long has earned its restarts back, 1s to 168h.

*start_timeout* (default "5m"; reload)
	A controller that was started may take this long until *check* exits with 0 and *health_url*, where it is set, answers well, 1s to 24h. Until that
	first good answer bad ones do not count; *galera-lease list*, _status_ and the history say _starting_. When the time runs out, the controller
	is stopped and another host leads: here it is not restarted in place, whatever *restarts* says. One that has stopped (*check* exits with 3, or
	all its processes have ended) is not waited for. After a restart of the sidecar bad answers count at once.

	If your controller starts in seconds, say so here: then another host leads sooner when it does not.

Hooks inherit nothing of the sidecar's environment, nor does a controller that they start (there is no HOME). They find PATH, LANG=C.UTF-8 and:

[[ *Variable*
:- *Meaning*
|  GALERA_LEASE_HOOK
:  which hook is meant: promote, demote, fence, check, precheck, notify; or check-config
|  GALERA_LEASE_NAME, _MEMBER
:  the lease and this member
|  GALERA_LEASE_EPOCH, _NONCE
:  the epoch of this start, for *guard* (*galera-lease-sql*(7)), and the holder's nonce
|  GALERA_LEASE_ROLE, _REASON, _PREVIOUS
:  the role, why, and who held the lease before
|  GALERA_LEASE_BUDGET_MS
:  how long it may take; a part of a folder: what is left at its turn, or its share of that
|  GALERA_LEASE_STATEDIR, _RUNDIR, _CGROUP
:  *state_dir*, *run_dir*, and the cgroup that the controller lives in, if there is one
|  GALERA_LEASE_MARKED
:  check only, on a member that does not lead: the pids of all processes on this host that have GALERA_LEASE_CONTROLLER=1, this lease and this
   member in their environment, with a blank between two. Empty: there is no such process. Not set: the sidecar has not searched, and the hook has to
|  GALERA_LEASE_UNIT
:  *controller_unit*, if it is given
|  GALERA_LEASE_COMMAND
:  promote only: *controller_command*, if it is given
|  GALERA_LEASE_EVENT, _FROM, _ALARM
:  notify only: "role" or the alarm, the role before, 1 for an alarm

Roles are boot, follower, acquiring, promoting, leader, demoting and fenced. The reasons are those of *galera-lease-sql*(7); the guardian's fence and
check get *ordered*, *deadline*, *sidecar-died* or *sigterm*, and a check that *galera-lease check --hooks* runs gets *doctor*.

# FILES

*files* (default ())
	Files of the controller that should be the same on all hosts: at most 8 absolute paths, without ',' and ':'. A path may be a pattern
	(*glob*(7)), or a folder, which stands for all files in it but hidden ones: up to 1000 files, of up to 1 MB each. They are
	hashed every *check_interval* and compared with the leader's; when nobody leads, with those of the last leader. A member that differs says
	so in *galera-lease list*, and leads after those that do not. A file that is missing differs from one that is there.

*ignore_lines* (default ())
	Lines that do not count: at most 16 extended regular expressions (*regex*(7)), like "^#".

*require_match* (default false)
	true: a member whose files differ, or have not been compared yet, does not lead. If the last leader is gone for good and nobody matches it,
	nobody leads until files match again, or this is false. One that leads already leads on.

```
files = ("/etc/cmon.cnf", "/etc/cmon.d/*.cnf");
ignore_lines = ("^[[:space:]]*#", "^hostname=");
```

# WEBHOOKS

*webhooks* (default ())
	Who else hears of changes of role and alarms: a list of at most 8 groups. Each receiver has a queue of its own (32 notices; the oldest
	is dropped), and nothing waits for it. In a group:

[[ *Key*
:- *Meaning*
|  url
:  where notices are posted to; http or https, with TLS verified. Proxies of the environment are not used
|  secret_file
:  what notices are signed with, in a file as private as *password_file*; read at each delivery. Not given: not signed
|  events
:  ("role", "alarm") if not given; or by name: acquired, released, lost, stopped, unstopped, hold, unhold, rogue, regression, no-row, double, starting, started, start-timeout
|  ca_file
:  certificates of those who vouch for it, as PEM, and nobody else; not given: as the system says
|  timeout
:  for one delivery, "100ms" to "1m"; "10s" if not given
|  tries
:  of one notice, 1 to 20; 5 if not given

```
webhooks = ( { url = "https://alerts.example.net/cmon"; secret_file = "/etc/galera-lease/secret"; events = ("role", "alarm"); } );
```

A notice is a POST of a JSON object: _version_ (1), _lease_, _member_, _event_ ("role" or what else happened), _from_ and _role_, _reason_,
_epoch_, _alarm_ (true: somebody must look at it), _number_ (of this webhook since the sidecar started: a gap is a loss), _at_ (UTC).
The header X-Galera-Lease-Signature is "sha256=" and the HMAC-SHA256 of the body's bytes in hexadecimal.

2xx is delivered. 408, 429, 5xx and no answer are tried again after 1s, 2s, 4s and so on, at most 1m; a receiver may get a notice twice.
Any other answer is final; redirects are not followed. *galera-lease status* counts the outcomes.

# WHERE THINGS ARE

*state_dir* (default /var/lib/galera-lease/NAME)
	What survives a restart. Not to be shared between hosts, nor copied.

*run_dir* (default /run/galera-lease/NAME)
	What does not survive the boot: the status for the command line, and what says which controller is to be stopped. The sidecar takes
	nothing in it over from another boot. Each configuration on a host has its own; a second sidecar with the same one is not started.

*libexec_dir* (default as installed)
	Where the guardian and the launcher are.

*watchdog* (default "off")
	The kernel's watchdog resets this host if its controller cannot be stopped before the lease ends: when sidecar and guardian were both killed or
	hang, or when the kernel does not let the controller end. "automatic": it is used where there is one; else the log and *check* warn.
	"required": this member leads only with it, and steps down when the device is lost.

	The guardian starts the device before each start of the controller, and stops it when the stop is confirmed. If a fence fails, the reset comes between *margin*
	and 0.1s before the end of the lease, so *margin* is at least 1.3s: the shortest time-out of a device, 1s, and 300ms. A slower device needs a longer
	*margin*, and twice its shortest time-out and 300ms must fit into *ttl* less 1 % and *renew*. If the guardian is dead or frozen, the reset can come earlier: at most 60s after the last feeding, also in a hold.

	A device is not used if it cannot be stopped again (nowayout), if another program has it (systemd's _RuntimeWatchdogSec_, sbd, the sidecar of
	another lease), or if it stops when its program is killed. The log, *status*, *check* and the metric _watchdog_fault_ say so. The kernel must describe
	the device in _/sys/class/watchdog_. A device that failed while it was open is tried again after a restart of the sidecar.

	A hypervisor that stops a guest stops its watchdog, too. A guardian
	that stands still for seconds, as in a debugger, also ends in a reset.

*watchdog_device* (default "/dev/watchdog")
	That device.

*cgroup* (default "auto")
	"auto": cgroup v2 where it is writable, else sessions; "off": never.

*log_level* (default "info"; reload)
	"error", "warning", "info" or "debug".

# EXAMPLE

```
name = "cmon";
endpoints = ("unix:/run/mysqld/mysqld.sock", "10.0.0.2:3306", "10.0.0.3:3306");
user = "galera_lease";
password_file = "/etc/galera-lease/password";
tls_ca = "/etc/galera-lease/ca.pem";
promote = "/usr/local/libexec/galera-lease/hooks/process";
demote = "/usr/local/libexec/galera-lease/hooks/process";
fence = "/usr/local/libexec/galera-lease/hooks/process";
check = "/usr/local/libexec/galera-lease/hooks/process";
```

# SEE ALSO

*galera-lease*(1), *galera-lease-sql*(7)
