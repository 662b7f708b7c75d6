galera-lease(1)

# NAME

galera-lease - run a controller on one host at a time, elected through an existing Galera cluster

# SYNOPSIS

*galera-lease* _VERB_ [*--lease* _NAME_ | *--config* _FILE_] [_OPTION_...]

# DESCRIPTION

A controller is a service that must run on only one host at a time, such as a cluster manager, a scheduler or
a queue runner. On each host, *galera-lease run* competes for one row in a MariaDB Galera cluster. The holder
starts its controller through hooks. The other members keep theirs stopped.

The other verbs show the state or send requests. They work on every host that has the configuration. A request
goes through the database to the leader, which acts and answers.

Verbs use the first configured endpoint that answers. Verbs that write prefer an endpoint that is Synced and
not read-only.

See *galera-lease.conf*(5) for the configuration, and *galera-lease-sql*(7) for the database schema.

# VERBS

Every verb takes *--help*. All except *replay* and *version* take *--lease* or *--config*. You need neither if
/etc/galera-lease has only one configuration. Options in brackets are optional. The time shown after
*--timeout* is the default. For *step-down*, *switchover* and *stop*, the default grows by *stop_timeout*,
and with synced files by another 20 s.

*run* [*--json*] [*--check-config*] [*--print-config*] [*--trace* _FILE_]
	Runs the sidecar until SIGTERM. *--check-config* only reports configuration errors. It also checks
	this host's hooks, their configurations, the password file, the certificates and the watchdog, as the
	calling user. *--print-config* only prints every value, its source, and how the times are calculated.
	*--json* applies to these two options. *--trace* writes every decision to a trace.

*init* [*--timeout* _60s_] [*--json*] [*--socket* _PATH_] [*--user* _NAME_] [*--password-file* _FILE_]
\[*--account-host* _HOST_] [*--dialect* _NAME_] [*--change-password*] [*--accept-cluster*] [*--restored*]
\[*--print-sql*]
	Creates the schema, the lease row, and the sidecars' account with its role. You can repeat it, even
	while a member leads. It needs an account that may create schemas and accounts. If that account may
	not add what is missing, nothing changes.

	In an existing schema, *init* adds missing tables, columns, views, procedures, functions, triggers,
	roles and privileges. It replaces views, procedures, functions and triggers that differ from this
	version. It reports each change. It keeps all rows, and everything that a later version has written.

	At the end *init* calls *guard* once, with an epoch that no lease has.
	It fails unless the guard refuses that.

	The password in *password_file* must be the same on every host, and for every lease that uses this
	account. If the account has another password, *init* reports that and changes nothing, unless you give
	*--change-password*. Without a password_file the login uses unix_socket, and the same rule applies.
	Another *--account-host*, or the first TCP endpoint, creates one more account. *--change-password*
	changes all accounts of this user name that have the sidecars' role. A login by another plugin stays
	unchanged, and *init* warns about it. *init* refuses an account that has other uses and its own
	privileges. Without a password_file, its login stays unchanged.

	*init* sends only the hash of the password, because Galera keeps the statement in a file on every
	node. A server with a password plugin and _strict_password_validation_ refuses hashes. There *init*
	sends the password itself, and warns. The SQL of *--print-sql* makes the same choice.

	*init* also stores the uuid of this cluster. No member leads through a node of a cluster with another
	uuid. On such a node, *init* changes nothing without *--accept-cluster*. It never accepts a cluster
	whose uuid is all zeros.

	If the tables are newer than the last write of the lease, *init* assumes a restore, and says so. It
	raises the epoch by 1000, plus 10 for each second since that write. A state transfer to this node
	looks the same while no member leads. The next start then raises the alarm *regression*.

	You can run *init* on all hosts at the same time. One creates the schema, and the others wait. If it
	dies, another continues after 10 s. Existing objects are not created again, so no write in the cluster
	has to wait. Before any change, *init* writes and removes a row to test replication. If the server's
	_binlog-do-db_ or _binlog-ignore-db_ prevents replication, *init* exits and names the option.

*enable* [*--timeout* _30s_] [*--json*] [*--i-stopped-it*] [*--socket* _PATH_] [*--user* _NAME_]
\[*--password-file* _FILE_] [*--account-host* _HOST_] [*--unit* _UNIT_] [*--command* _TEXT_]
\[*--exclude-unit* _UNIT_] [*--accept-risk*] [*--sync* _PATH_] [*--sync-exclude* _PATTERN_]
\[*--floating-ip* _ADDRESS_] [*--extra-hooks* _PATH_]
\[*--endpoint* _NODE_] [*--tls-ca* _FILE_] [*--no-tls*] [*--tls-fingerprint* _HASH_]
\[*--experimental-pxc*] [*--no-selftest*] [*--change-password*] [*--accept-cluster*] [*--dry-run*]
	Runs this host's sidecar as a service, now and after each boot. It reads the state, makes a plan, and
	prints each step as it applies it. *--dry-run* prints only the plan. A second run changes nothing, and
	says so. It changes nothing while the lease cannot be read, or if a live sidecar has this member's
	name (exit 6). If it fails while the controller runs here, it warns that two may run.

	If the sidecar runs with an older configuration, *enable* reloads it. It names the options that need
	a restart.

	With *--json* all other output goes to standard error. _plan_ lists the steps, up to one that fails.
	_changed_ is true if there is one, also with _dry_run_. _exit_ is the exit code, _role_ that of the
	sidecar or null, and _needs_restart_ lists options. _lease_ is null without a configuration.

	On the first host, name the controller: its systemd unit, or the command that runs it in the
	foreground. *enable* then finds the database server. It writes the configuration, with a password and
	a ttl that fits the cluster. Then it runs *init*, and accepts the options of *init* for that. An
	interrupted setup starts again from the beginning. On each other host, copy /etc/galera-lease first.
	If the controller does not run on the first host, *enable* warns that it will start it.

	*enable* adds *--sync*, *--sync-exclude*, *--floating-ip* and *--extra-hooks* to an existing
	configuration. It refuses any other option that differs from it. The options of *init* make it run
	*init*, if they ask for a change. It copies only the certificates of the CA file, to ca.pem. If that
	file has other certificates, the copy is NAME-ca.pem.

	*--sync* makes files move with the lease. Give it on the first host, or on the leader of a running
	lease: the controller keeps running. *enable* creates the key if nothing is stored yet, upgrades an
	old schema, and waits until the files are stored. Then copy /etc/galera-lease to the other hosts, and
	run *enable* there. Until then they cannot take over. A follower's sidecar is restarted if its sandbox
	changes; the leader's restarts itself once another member leads.

	It refuses a path that cannot be synced, that another lease syncs, or that overlaps the database
	server's data directory. It refuses a new path while another member holds the lease, or while a listed
	member has a version before 0.3.0. Once files are stored, it refuses a missing or wrong key. It does
	not adopt a running controller whose files are half-applied, or differ from those that another host
	has stored. The host that revives its own retired lease stores its files again.

	A retired lease (see *disable*) is revived by *enable* on the host that retired it. No other member
	can claim until that host has adopted or stopped its controller. Other hosts refuse. If that host is
	gone, or you have stopped and disabled the controller there, add *--i-stopped-it*.

	A running unit keeps running if the lease is free, this member may lead, and it sees no other live
	member. This member then leads with the same process. The controller has no epoch in its environment
	until its next start. A controller that has run since before a retirement keeps its epoch. It is
	restarted if the epoch was raised meanwhile. On the other hosts the unit is stopped.

	After an installation into a prefix that systemd does not search, *enable* links galera-lease@.service
	into /usr/local/lib/systemd/system. That prefix must be on the root file system.

*disable* [*--json*] [*--socket* _PATH_] [*--user* _NAME_] [*--password-file* _FILE_] [*--dry-run*]
	Undoes *enable*, by a plan like that of *enable*. The controller moves to another member. On this host
	a drop-in then blocks its units, whatever starts them, also after a boot or a purge. *enable* replaces
	that drop-in. *disable* prints the one file whose removal lifts the block. It does not change whether
	the units are enabled. The JSON is that of *enable*.

	If no other member can lead, this member is the last one. It retires the lease, and its units run on
	without it, also after a boot. The database rejects all claims from then on, so a host that returns
	cannot start a second controller. A controller that is a command, or that hooks start, is stopped in
	any case. Units keep their floating IPs until the next boot.

	A member counts if it may lead and its heartbeat changes. A silent one is watched for about a ttl.
	So is a free lease, because the database may have lost its holder.
	This member is not the last one while the lease is stopped, writes are stalled, or the database does
	not answer. The last member upgrades a schema that is too old to retire a lease. Only that needs the
	administrator's account (options as for *init*).

	With synced files, *disable* refuses while this host cannot store its changes. *step-down --force* or
	*files off* gives them up. If only the last push fails, the host is disabled, and the exit code is 1.
	The last member turns file sync off. It refuses if its files are half-applied, and warns if another
	host has stored newer ones.

*list* [*--all*] [*--timeout* _10s_] [*--json*] [*--long*] [*--watch*] [*--interval* _TIME_]
	Lists the members: *l* leads, *f* follows, *-* is not seen, *?* is changing or unknown. Then shows any
	hold and open alarms. Exits with 3 if no leader is seen. If the cause is that writes do not reach the
	cluster, it says so (_obstacle_ in JSON). *--watch* repeats the list until Ctrl-C, even while the
	database is down.

	A member counts as seen while its heartbeat changes, so the wall clocks of the nodes may differ. This
	host's sidecar keeps that record. Without a sidecar, *list*, *status*, *history* and *check* wait for
	one heartbeat of each member: up to 2 s with the default ttl, and 4.5 s if a member is silent.

	A node without a quorum cannot tell who leads: a controller may run on another host. If no other
	endpoint answers, the exit code is 4.

	If the rows of a node are old, it reads another endpoint. It exits with 4 if none shows who leads. In
	JSON, _write_stall_ is null, or has _age_ms_, _leader_ (null: unknown), _pulsing_ (the leader keeps
	leading) and _text_. _blocked_by_mark_ is true if only sidecars of an earlier version are left to take
	a marked lease.

	It says who has stopped the lease and why, or which member has retired it. In JSON, _stopped_ is null,
	or has _at_, _by_, _reason_ and _confirmed_. _retired_ is null, or has _at_, _by_ and _reviving_.

	A crash loop (*restart_window* in *galera-lease.conf*(5)) is a warning that does not change the exit
	status. In JSON, _crash_loop_ is null, or has the number of _crashes_, and _member_, _epoch_, _reason_
	and _age_ms_ of the last one. With synced files, the warning names the last snapshot that ran well.

	With synced files, a line shows the newest snapshot and its age. An old snapshot is healthy. A warning
	names changes that are not stored, as soon as a push fails, or after 10 s. The JSON has _sync_ only
	with synced files: its _state_ ("on", "off" or "unseeded"); the _snapshot_ with _age_ms_, _files_,
	_bytes_ and _torn_; and the _proven_ one. _unstored_on_ (a member) and _unstored_ms_ are null unless
	changes are known to be unstored; _problem_ and _remedy_ say why.

	In JSON, _warnings_ has each message below the table, except alarms: its _code_, _level_ (NOTE, WARN
	or FAIL), _text_ and _action_. The codes are write-stall, stopped, stop-unconfirmed, retired,
	blocked-by-mark, obstacle, no-leader, no-failover, files-unstored, files-unseeded, files-off,
	crash-loop and hold. Each member has _takeover_ms_, as in *STATUS FIELDS*. Its _rank_ is
	that of *--long*: 1 is the best, and null means none.

*status* [*--timeout* _10s_] [*--json*]
	Shows the status that this host's sidecar has written: role, epoch, time left, why it does not lead,
	and what to do first. If no sidecar runs here, shows what the database knows about this member (exit
	3). Reports a sidecar that has stopped writing its status (exit 1).

	*STATUS FIELDS* below describes the JSON.

*check* [*--all*] [*--timeout* _10s_] [*--json*] [*--hooks*]
	Diagnoses the installation. It connects to every endpoint as the sidecar would, and inspects this
	host. Each item is good (OK), needs attention (WARN), does not work (FAIL), or could not be checked
	(SKIP). It gives the cause and the remedy. A NOTE names a limit of an ordinary set-up, such as a
	single endpoint. It is no warning: in JSON its level is OK, and it has a _fix_. The first line is a
	summary. The exit codes are those of monitoring plug-ins; see below.

	It warns if one node alone carries the quorum, and if an option in the file waits for a reload or a
	restart of the sidecar.

	It warns 14 days before a certificate expires: that of a server which it reaches through TLS, or one
	in _tls_ca_, _tls_cert_, _http_tls_cert_, _health_ca_ or a webhook's _ca_file_.

	With synced files (topic _sync_) it checks the key file against the stored files, the paths of both,
	the schema and _max_allowed_packet_. It reports unstored changes, each member's problem, members
	without the option, a torn snapshot, and a sync that is off or has never begun.

	It changes nothing. To test replication, it inserts and removes a row in one transaction. The shipped
	hooks check their own configuration files. On the leader, it shows the answer of _health_url_. If
	there is no leader, it shows the local sidecar's reason, and the last line printed by a controller of
	the _process_ hook. A missing leader is a warning for as long as a takeover may take, and a failure
	after that.

	A stopped or retired lease is a warning. A write stall is a warning while the leader keeps leading,
	and a failure otherwise. *check* names the node that holds the others up, if it reaches that node. If
	a future stall would stop the controller, *check* and *enable* name the cause. That does not change
	the exit status.

*selftest* [*--timeout* _50s_] [*--json*]
	Tests on scratch rows whether this cluster behaves as a lease needs. You can run it in production: it
	runs no DDL, locks no table, and changes no lease. It uses the sidecar's account, and needs every node
	in *endpoints*. Progress goes to standard error. The report goes to standard output, and names no host
	or account. The result is stored, and *check* shows it. Cleaning up can add 9 s to *--timeout*.

	With *--json* the fields are _result_ (passed, failed or inconclusive), _detail_, _stored_, _took_ms_,
	_version_, _dialect_, _schema_revision_, _nodes_ (each with _version_, _provider_ and _appliers_) and
	_cases_ (each with _name_, _result_, _rounds_, _controls_ and _detail_). A case can also be "not run".

*step-down* [*--timeout* _30s_] [*--json*] [*--reason* _TEXT_] [*--force*] [*--wait*] [*--no-wait*]
	Asks the leader to stop its controller and to let another member lead. Waits and answers like
	*switchover*. If no other member can lead, it first prints a warning with each member's reason. The
	leader then restarts its controller at once. If the leader cannot be elected either, the controller
	stays stopped.

*switchover* [*--timeout* _30s_] [*--json*] [*--to* _MEMBER_] [*--reason* _TEXT_] [*--force*] [*--wait*]
\[*--no-wait*]
	Asks the leader to hand the lease to that member, or to any other without *--to*. It returns when the
	next leader's promote hook has ended. It prints the leader, its epoch, and how long no controller
	acted. The old controller has *stop_timeout* to stop. Meanwhile, a terminal shows the elapsed time.

```
node1: done: the controller is stopped and the lease is given back
node2 leads now with epoch 8; no controller acted for about 0.3 s
```

	That time runs from the confirmed stop of the old controller to the end of the promote hook, by the
	clocks of the two hosts. It is left out where it is not known. With *--json* the fields are _leader_,
	_epoch_ and _gap_ms_; _null_ means not known.

	Exit code 0 means that the old controller is stopped, and that its lease was released or has expired.
	If there is no leader when the time limit passes, the exit code is still 0, _leader_ is _null_, and a
	line for each live member says why it does not lead. If a member other than _MEMBER_ took the lease,
	the command names it. Refused (exit 1) if _MEMBER_ is not alive: the message says when it was last
	seen, and who could lead instead. The old leader waits until another one leads, for half a ttl at
	most; then it may lead again.

	Refused (exit 1) if synced files cannot be stored, unless you give *--force*. If that shows only after
	the stop, the controller starts again on the same host.

	A switchover ends a back-off of _MEMBER_. For that it needs no leader. Then the exit code is 3 if no
	member leads within the time limit.

*restart* [*--timeout* _30s_] [*--json*] [*--reason* _TEXT_] [*--wait*] [*--no-wait*]
	Asks the leader to stop its controller, and to start it again at once on the same host, with a new
	epoch. The leader keeps the lease, and the controller has *stop_timeout* to stop. This is no crash,
	and uses none of the *restarts*. It waits and answers like *switchover*.

	Exit code 0 means that the promote hook has succeeded on that host. The exit code is 1 if the start
	failed and another member leads, and 5 if no member leads in time.

	Refused (exit 1) if the leader may not start its controller now, for example after a failed
	*precheck*: the message has the reason. Also refused if the leader's sidecar is too old for this verb.
	In both cases the controller keeps running.

*stop* *--reason* _TEXT_ [*--timeout* _30s_] [*--json*] [*--wait*] [*--no-wait*]
	Stops the controller, and keeps it stopped on all hosts until *start*. The stop is
	stored in the database, so it survives reboots. It ends a hold. You can repeat the command.

	Exit code 0 means that the leader has confirmed the stop, and has released the lease. With *--no-wait*
	it only means that no member can take the lease. In all other cases the controller may still run. The
	exit code is 5 if the leader needs more time. It is 1 if the holder is silent for a ttl: start its
	sidecar, or use *release*. It is also 1 if the lease is retired, because that controller runs without
	the lease. And it is 1 if the controller has stopped, but its synced files are not stored.

	In JSON, _changed_ is false if the lease was stopped already, and _done_ is true once the stop is
	confirmed. _holder_, _leader_ and _retired_by_ are names or null; _epoch_ is the lease's.

*start* [*--timeout* _30s_] [*--json*] [*--wait*] [*--no-wait*]
	Ends a stop, waits until a member leads, and names it. You can repeat the command. If no member leads
	in time, it shows each member's reason and exits with 3. It does not revive a retired lease; *enable*
	does. The JSON is that of *stop*; _done_ is true once a member leads.

*hold* *--for* _TIME_ *--reason* _TEXT_ [*--timeout* _10s_] [*--json*] [*--wait*] [*--no-wait*]
	Extends the lease for maintenance. During the hold, the controller keeps running even if the database
	is down. But no member takes over if the leader's host dies; see *release* for that case. A host that
	was only reset releases the lease after it has booted.

*unhold* [*--timeout* _10s_] [*--json*] [*--wait*] [*--no-wait*]
	Ends a hold early. This needs a live leader. If the leader has died, use *release*.

*history* [*--timeout* _10s_] [*--json*] [*--since* _TIME_]
	Shows events and requests. For each request it shows who sent it, the reason and the outcome. An
	event's reason is followed by an explanation in parentheses. JSON has that in _explanation_, which is
	empty if there is none.

*files* [*--timeout* _30s_] [*--json*] [*--reason* _TEXT_]
	Shows, exports and restores the files that move with the lease. An action may follow: see *SYNCED
	FILES*.

*alarm ack* *--reason* _TEXT_ [*--timeout* _10s_] [*--json*] [*--wait*] [*--no-wait*]
	Acknowledges the open alarms.

*release* *--i-stopped-it* *--reason* _TEXT_ [*--timeout* _10s_] [*--json*] [*--wait*] [*--no-wait*]
	For emergencies: frees a lease after _you_ have stopped its controller. Use it when the sidecar is
	gone or cannot confirm the stop. If the controller is still running, two controllers will run. The
	command refuses while a live sidecar leads. To find out, it reads the member list and watches the
	lease for two renewal intervals. It also refuses if its database node lags and cannot show the other
	nodes' commits in time, and while writes are stalled.

	*release* also repairs a lease row that a manual UPDATE has damaged, even a free one, and names the
	columns. An invalid epoch or counter gives the lease an epoch 1000 above the highest one that was
	used. A stopped or retired lease stays so. It cannot repair an epoch near 2^62 together with a counter
	above 2^48. The database refuses that UPDATE once *init* has upgraded the schema.

*forget* *--member* _NAME_ [*--timeout* _40s_] [*--json*] [*--reason* _TEXT_]
	Removes a permanently retired member from the list and from the output of *check*. *forget* _NAME_ and
	*member forget* _NAME_ do the same. The command watches the member for up to 25 s (12 s at a ttl of
	10 s), and refuses if its sidecar is alive. It also refuses if the member holds the lease, or
	remembers a higher epoch than the lease has. The member returns to the list if its sidecar starts
	again. The command refuses while writes are stalled.

*replay* [*--json*] [*--scenario*] _FILE_
	Feeds a trace to this program's core, and compares the results byte by byte. It reads _FILE_.1 first,
	if that exists. Exits with 0 if everything matches. Exits with 1 at the first difference, and names
	the line. Exits with 2 if the trace comes from another core, or is damaged or truncated; the part
	before the damage is still compared. Needs no configuration.

*version* [*--json*]
	The version of this program.

# OPTIONS

*--config* _FILE_
	Configuration of the lease.

*--lease* _NAME_
	Short for *--config* /etc/galera-lease/NAME.conf.

*--all*
	Each lease in /etc/galera-lease, with the worst exit code. *check* begins with one line for all. The
	JSON is a list of the usual objects, each with _lease_ and _exit_.

*--timeout* _TIME_
	Give up after this time, at most an hour. A request that was already sent may still take effect.

*--json*
	Print JSON.

*--help*
	Show the options of a verb.

*--check-config*, *--print-config*, *--print-sql*
	Only report errors; only print the effective configuration; only print the SQL, for an administrator
	to run. The SQL is complete: it includes existing objects that *init* would skip. It contains no
	password. Replace _<password>_ first, or that statement fails. Run it on one node only, and not while
	*init* runs. It accepts the cluster where it runs. It also replaces what a later version has written,
	so print it with the latest version that you use. Its last part is optional and needs the BINLOG ADMIN
	privilege.

*--dry-run*
	Only print what *enable* or *disable* would do.

*--unit* _UNIT_, *--command* _TEXT_
	The controller, on the first host: its systemd unit, or the command that runs it in the foreground.
	The lease is named after it, unless you give *--lease*. *--unit* can be repeated. *enable* adds the
	timers, sockets, jobs and workers that belong to the named units, prints the set, and stores it as
	_controller_unit_. It refuses units whose stop it cannot prove, before it changes anything.

*--exclude-unit* _UNIT_
	A unit that is tied to the controller, but may run on every host. It can be repeated, and is stored as
	_controller_exclude_.

*--accept-risk*
	Accept units whose stop cannot be proved. Their work may run on two hosts at once. It is stored as
	_controller_accept_risk_.

*--sync* _PATH_, *--sync-exclude* _PATTERN_
	A file or directory that moves with the lease, and a shell pattern for what does not. Both can be
	repeated, and are added to _sync_ and _sync_exclude_. If an included file sets that option, *enable*
	refuses, and prints the line to write.

*--floating-ip* _ADDRESS_
	An address that moves with the lease, like 10.0.0.100/24. It can be repeated, and is added to
	_floating_ip_. *enable* refuses an address that another machine than the leader answers for, or that
	does not fit this host. It takes over one that this host has already, unless another member leads.

*--extra-hooks* _PATH_
	Your script, or a directory of them, to run before each start and after each stop. It is stored as
	_extra_hooks_.

*--force*
	Hand over although synced files are not stored. The next leader starts with the last snapshot. The
	history shows "force: " before the reason.

*--tls-ca* _FILE_, *--no-tls*
	Database nodes on other hosts are used if a CA in this file has signed their certificate. The default
	is the local server's ssl_ca. *--no-tls* connects to them without encryption. With neither, each host
	uses only its own server.

*--tls-fingerprint* _HASH_, *--experimental-pxc*
	*enable* writes *tls_fingerprint*, or *experimental_pxc* = true, into the first configuration.

*--no-selftest*
	On a series of MariaDB that this project has not tested, *enable* runs *selftest* before it starts a
	sidecar, unless the cluster has passed it. It stops if the test fails. This option skips the test. On
	Percona XtraDB Cluster it is refused.

*--dialect* _NAME_
	The server for which *init --print-sql* writes: mariadb, mysql or pxc. The default is mariadb, or pxc
	with *experimental_pxc*. For the last two the script sends the password in clear text, and drops the
	grants that you have made on single routines.

*--endpoint* _NODE_
	A node of the cluster, like db1:3306, for a first host that has no database server.

*--socket* _PATH_, *--user* _NAME_, *--password-file* _FILE_
	How *init* logs in, also when *enable* runs it: the unix socket (default: the first endpoint), the
	account (default: root), and a file with its password. Group and others must have no access to the
	file.

*--account-host* _HOST_
	The hosts that sidecars may log in from over TCP, like 10.0.0.%. The default is any host. Only for
	accounts with a password.

*--change-password*
	Set the password of all of the sidecars' accounts from *password_file*. Without that file, use
	unix_socket. Update every host first.

*--accept-cluster*
	Declare that this cluster replaces the one that the leases in this database belong to. Members lead
	here from now on. Stop the other cluster's nodes first: a controller may still run there.

*--restored*
	Declare that the database was restored, so that *init* raises the epoch in any case. It cannot see a
	restore from a snapshot of the disk, or of a retired lease. A leader restarts its controller.

*--hooks*
	Run the check hook, too (no other), and report whether it agrees with this member's role.

*--long*
	Also show the time since each member was last seen. If the members differ by _prefer_ or _priority_, a
	line below the table ranks them.

*--watch*, *--interval* _TIME_
	Refresh every second, or at this interval (100ms to 1h). On a terminal, each list replaces the
	previous one. Elsewhere it is appended. *--timeout* applies to each refresh.

*--to* _MEMBER_
	The member that should lead.

*--member* _NAME_
	Which member to forget.

*--for* _TIME_
	How long to hold: whole seconds, up to 24h.

*--reason* _TEXT_
	The reason, at most 255 bytes. The history stores it with the user's name.

*--wait*, *--no-wait*
	Wait for the outcome (the default), or send the request and return at once.

*--since* _TIME_
	How far back, 24h if not given; at most the newest 500 events are shown.

*--trace* _FILE_
	Write a trace of every decision: the core's input, including clocks and random bytes, and its output.
	The trace takes at most 32 MB, in _FILE_ and _FILE_.1. That is about half a day for an idle lease. A
	restarted sidecar continues these files. They contain nonces, so only their owner can read them. The
	lease never waits for the trace: a slow or full disk causes a gap, which the trace marks. If either
	file is not a trace or cannot be used, the sidecar does not start (exit code 2). If the disk fails,
	the sidecar runs and logs that it writes no trace.

*--scenario*
	Print the last run in the trace as a test scenario instead, up to its end or the first difference.

*--i-stopped-it*
	You made sure that the old controller is stopped.

A _TIME_ is a whole number with a unit (ms, s, m, h or d), or several of them: 1m30s.

# EXIT STATUS

*0*
	Done.

*1*
	The command failed. If its result is not known, the outcome begins with _unknown_. *run* also exits
	with 1 if it was stopped before its check hook had confirmed that no controller runs.

*2*
	The command line or the configuration is wrong; nothing was tried. *run* also exits with 2 if it does
	not know the schema version.

*3*
	No leader is seen, or there is no such lease, or no sidecar on this host.

*4*
	No database node answered, or the one that did has no quorum. *list*: the rows are too old to show who
	leads.

*5*
	The time limit passed, or the connection broke. The request may have taken effect, or may still do so.

*6*
	*run*, *enable*: another live sidecar has this member's name. *run* has stopped its controller.

*selftest* exits with 0 (passed), 1 (failed), 2 (usage or configuration) or 3 (inconclusive).

*check* has its own exit codes: 0 (OK), 1 (warnings), 2 (failures) and 3 (could not check). Code 3 means a
wrong command line, or no permission to read the configuration or the password. An older schema causes a
warning but leaves the code at 0: sidecars work with it until you run *init*.

# SYNCED FILES

The option _sync_ (*galera-lease.conf*(5)) names the files that move with the lease. The database keeps them
as encrypted, numbered snapshots. The newest is the _head_. The _owner_ is the host of the last start: only it
stores changes. The actions of *files* print their progress on standard error. Exit code 3 means that nothing
is stored, that there is no such snapshot, that *push* finds no sidecar, or that *push* or *restore* finds
file sync off. *--timeout* limits each statement, and each wait for the sidecar. Without it, progress extends
a wait.

*files* [*show*]
	Lists the snapshots, and the problem of each member. A snapshot is _torn_ if its files kept changing
	while they were read. The _proven_ one is the last that a healthy minute followed. On the owner it
	also lists what is not stored yet. Only that needs the key; the rest needs the role
	*galera_lease_reader*.

	The JSON has _sync_ ("on", "off" or null), _snapshot_, _owner_, _restore_asked_ and _table_bytes_.
	_snapshots_ have _snapshot_, _epoch_, _member_, _stored_at_, _age_s_, _files_, _bytes_, _torn_, _head_
	and _proven_. _members_ have _member_, _unstored_s_, _problem_ and _remedy_. _unstored_ lists each
	_change_ and _path_. It is null if this host's files were not compared; _local_problem_ may say why.
	_new_paths_ are those of the owner's _sync_ that the head lacks. _restore_snapshot_ is the requested
	one; it is null without a request, or without the key.

*files* [*show*] _N_
	Lists the entries of that snapshot, with times in UTC. In JSON, _entries_ have _path_, _kind_, _mode_,
	_user_, _group_, _bytes_, _modified_ (Unix time) and _target_. Unprintable bytes become "?".

*files push*
	Returns once all changes are stored. It also stores again what is damaged in the head. It works only
	on the owner, through its sidecar; elsewhere it names the owner. The JSON has _done_, _snapshot_,
	_files_ and _bytes_.

*files export* _N_ _DIR_
	Writes that snapshot below _DIR_, with full paths. _DIR_ must be empty or missing, and must not
	overlap a synced path. It changes nothing else, and also works while file sync is off. The JSON has
	_snapshot_, _files_, _bytes_ and _directory_.

*files restore* _N_ [*--reason* _TEXT_]
	Checks that snapshot, and asks the next start to apply it, on whichever host. That start stores it as
	a new snapshot, so the newer ones stay. If a member leads, the command restarts the controller, and
	waits until the files are restored. If the lease is stopped or no member leads, it returns at once;
	_done_ is then false in JSON. The request stays if the time limit passes. Another *restore* replaces
	it, and *seed* ends it.

*files seed*
	Makes this host's files the head, whatever is stored. Use it to store the first files without
	*enable*, to turn file sync on again, to replace a damaged head, or to accept that a directory is
	gone. It creates the key if there is none and nothing is stored. It refuses while another member holds
	the lease, and if this host's files are half-applied. If no sidecar runs here, or the lease is
	stopped, the files may be stored only by the next start on this host. The seed is void once another
	member has led. If it replaces another host's files, a warning names the snapshot that has them. The
	JSON is that of *push*.

	To change the key, write a new one on the leader, run *files seed* there, and copy the key to the
	other hosts. Older snapshots open only with the old key.

*files off* *--reason* _TEXT_
	Each member leads with its own files from now on, also one without _sync_. The snapshots stay. The
	JSON has _changed_.

# STATUS FIELDS

*status --json* prints one object. If no sidecar runs on this host, it has only the fields of the first four
rows, from the database.

[[ *Field*
:[ *Meaning*
|  *source*
:  "sidecar" or "database"
|  *lease*, *member*, *role*, *epoch*
:  the lease, this member and its role; the epoch that it holds, or else the highest that it has seen
|  *holder*, *why_not_leader*
:  the member that holds the lease (empty: none); why this member does not lead
|  *write_stall*
:  as in *list*
|  *holder_known*
:  false if the database does not answer; *holder* is then the last one that this member has read
|  *action*
:  what to do first; empty if there is no advice
|  *reason*
:  why the role last changed (*Reasons* in *galera-lease-sql*(7))
|  *written*, *age_s*, *answers*
:  when the sidecar wrote this status (Unix time); its age; false if it is too old
|  *pid*, *guardian_pid*, *guardian*
:  the two processes; true while the guardian runs
|  *time_left_ms*, *hold_left_ms*
:  what is left of the lease held here, and of a hold
|  *takeover_ms*
:  how soon this member could take over if the leader were lost, or released the lease; null: it could not,
   or it holds the lease
|  *starting*
:  true from the controller's start until it first reports healthy
|  *rank*
:  this member's place among the candidates; 0 is first
|  *name_confirmed*
:  true once the sidecar knows that no other one has its name
|  *regression*
:  true if the epoch in the database went back
|  *drift*
:  the files that differ from the leader's
|  *units*
:  *controller_unit*, separated by spaces
|  *containment*
:  "cgroup" if the hooks run in cgroups, else "session"
|  *stall_protection*
:  "ready", "off", "needs-upgrade" (of a member or the schema), "needs-nodes" (one is not reached, or refuses
   pulses), or null (ask the leader)
|  *last_error*, *last_error_at*
:  the last error, and its Unix time
|  *endpoints*
:  a list, each with _endpoint_, _in_use_, _failures_ and _error_
|  *receivers*
:  the notify hook and the webhooks, each with _name_, the last _error_, and counts of notices: _put_ (queued
   in all), _delivered_, _failed_, _dropped_, _retries_ and _waiting_
|  *reload*
:  the last reload: _at_ (Unix time; 0: none), _mistake_ (why it was refused), and the options in
   _waits_for_restart_
|  *loop_stall_max_us*, *loop_stall_own_max_us*
:  the longest time that the event loop was blocked; the same without the waits for a CPU
|  *health_url*
:  only with that option: _state_ ("healthy", "unhealthy" or "not asked") and _why_
|  *sync*
:  only with that option. _state_: unknown, unseeded, off, ready (a start here gets the stored files), blocked
   (it would fail), applying, stored or unstored (the files of this host). _may_lead_; _owner_ (the last start
   was here); _problem_ and _remedy_; _unstored_ms_ (null: no change waits); _missed_flush_ (a planned stop
   left files unstored). The newest _snapshot_ with _stored_at_ (Unix time), _files_, _bytes_ and _torn_; the
   _proven_ one. _done_bytes_ and _total_bytes_ of long work. _last_push_ is internal.
|  *floating_ip*
:  only with that option: _addresses_, each with _address_, _interface_ and _present_; _problem_ and _remedy_
|  *failback*
:  only with *failback_after*. _state_: idle (it has nothing to ask for), waiting, paused (by a hold or
   another request) or overruled (an operator chose the leader). _in_ms_: the rest of the wait, or null.
   _failures_: how often that wait was doubled
|  *watchdog*
:  only with that option: _device_, _armed_, _fault_ and _advice_
|  *adoption*
:  only after *enable* has requested one: _done_, _refusal_ (null, or the reason) and _watch_left_ms_

# SIGNALS

SIGTERM, SIGINT
	*run* stops its controller, which may take *stop_timeout*. Once the stop is confirmed, it releases the
	lease and exits. A second signal changes nothing. If the database is down during a hold, the sidecar
	exits after one ttl without a release. The next start on this host resumes the lease. If SIGKILL kills
	a leading sidecar, its guardian survives and stops the controller at once.

SIGHUP
	*run* reads its configuration again; the controller is not touched. A file that *run* would refuse
	changes nothing. See *RELOADING* in *galera-lease.conf*(5).

# LOG

*run* and its guardian write to standard error, a line for each event: ts=, level=, event=, lease= and the
event's own fields. Then msg= says what happened, and hint= says what you can do. The output of hooks has
event=hook-output. Under systemd the lines go to the journal, with their priority and the fields
GALERA_LEASE_NAME and GALERA_LEASE_EVENT:

```
journalctl -p warning GALERA_LEASE_NAME=cmon
```

# UNDER SYSTEMD

_galera-lease@cmon.service_ is the sidecar with the configuration /etc/galera-lease/cmon.conf.
*galera-lease enable* starts it, now and after each boot; *systemctl status galera-lease@cmon* shows the role.
Its *TimeoutStopSec* does not limit *stop_timeout*: the sidecar asks systemd for as long as its controller may
take.

If you write your own unit for *galera-lease run*, start from the shipped one. It explains each line. The most
important is *KillMode=process*. Without it, systemd also sends SIGTERM to the controller and the guardian, so
no stop is graceful. The guardian must also survive a crash of the sidecar. In *RequiresMountsFor*, list the
file systems of _state_dir_, the hooks and the password file. With _User=_, provide _run_dir_ through
_RuntimeDirectory=galera-lease/cmon_ and _RuntimeDirectoryPreserve=yes_.

The lease controls *the controller's own units* once you have set _controller_unit_ (*galera-lease.conf*(5))
and run *enable*. Each unit then starts only on the leader. A start by a boot, an administrator, a package or
a tool like Ansible does nothing. systemd logs the reason:

```
cmon.service was skipped because of an unmet condition check
(ConditionPathExists=/run/galera-lease/cmon/only-galera-lease-starts-it).
```

The unit may stay enabled. *systemctl restart* on the leader stops the controller, and the sidecar starts it
again, with a new epoch; the same happens after *systemctl stop*. Neither counts as a crash. To move the
controller, type *galera-lease step-down*; to keep it stopped, *galera-lease stop*.
The unit gets GALERA_LEASE_NAME, GALERA_LEASE_MEMBER, GALERA_LEASE_EPOCH and GALERA_LEASE_NONCE in its
environment. A stop by force does not need systemd: it works while that hangs, too. The exception is a oneshot
unit that leaves no process: only systemd can run its ExecStop. Needs cgroup v2 and systemd 247 or later.
docs/controllers.md lists the kinds of units that work, and their limits.

# MAINTENANCE

Upgrade of galera-lease
	Old and new sidecars work side by side, on the old and the new schema. So one host may stay on the old
	version. But the leader survives write stalls only once all are upgraded. Read the notes in
	CHANGELOG.md first.

	. Install it on all hosts. A running sidecar keeps using the old build, including its guardian and
	  hook launcher; *check* reports that.
	. Restart the followers one at a time (*systemctl restart galera-lease@cmon*). Wait until *list* shows
	  each as a follower.
	. Run *switchover* to an upgraded member, and restart the old leader.
	. With _controller_unit_, run *enable* on each host. That renews the drop-in, and restarts nothing.
	. Run *init* once for each lease, on an upgraded host. It upgrades the schema while a member leads.
	  Until then, the log and *check* name what is outdated.

	File sync needs 0.3.0 on all members, and revision 10 of the schema. So run *enable --sync* last.

Downgrade
	Versions before 0.3.0 cannot lead while the lease syncs files. Run *files off* first, and remove the
	options that begin with _sync_. They also refuse _floating_ip_, _extra_hooks_, _prefer_,
	_failback_after_ and _health_pin_.

	Earlier versions cannot take over from a leader that has marked the lease for write stalls. Set
	_stall_timeout = 0_ on all hosts and reload. Earlier versions do not know that option, so remove it on
	each host before its old sidecar starts.

From a build in /usr/local to the package
	Install the package on all hosts. The sidecars keep running the old build, and the shell still finds
	the old program first. Switch one host at a time, followers first. Stop and disable the sidecar's
	unit, delete /usr/local/bin/galera-lease, and run */usr/bin/galera-lease enable*. Wait until *list*
	shows the host as a follower. Finally, run *init* once, on any host. Configuration and saved state do
	not change. Keep the hooks in /usr/local/libexec until the configuration names those in /usr/libexec.

A new member
	Copy /etc/galera-lease from another host. A configuration from *enable* serves all hosts. In your own
	configuration, change _member_, _address_ and the order of _endpoints_. The new host's address must be
	within the *--account-host* of *init*. With protected tables, it needs its own writer
	(*galera-lease-sql*(7)). Then run *enable*; *init* is not needed. Never copy _state_dir_ of another
	host.

A reinstalled host
	Install and enable galera-lease first, as for a new member. Install the controller second: then its
	package cannot start it beside the leader's.

A member that leaves, or is renamed
	Run *disable* there first. With protected tables, call *forget_writer* for its accounts. It stays in
	*list* until you run *forget --member node3*.

Removal of the package
	*apt remove* runs *disable* for each lease. A purge also deletes what galera-lease wrote: the
	configuration of *enable*, its password and CA file unless another file in /etc/galera-lease names
	them, and the state. Your own files stay, and so do the drop-ins that block the controller, and the
	schema in the database. With synced files, the key and _state_dir_/files with the backups stay, too.

A new password
	Write the file on every host first; open connections continue. Then run *init --change-password* once,
	with the same *--account-host* as before. Run *check* on each host before you restart a sidecar.

A restore of the database
	Stop all sidecars, and restore. Run *init --restored* once for each lease (with *--accept-cluster* on
	a new cluster). That raises the epoch above all that can have been used since the backup. Then start
	the sidecars, in any order. With synced files, start that of the last leader first: it has the newest.

	Keep every _state_dir_ unchanged. If the epoch was not raised, a controller can start with an epoch
	that a host has used that is still off. When that host returns, the leader restarts its controller
	with a higher epoch.

	Without *--routines*, *mariadb-dump* omits procedures and functions. The restore of such a dump stops
	with "FUNCTION galera_lease.file_drift does not exist". *init* adds what is missing.

	Expect the alarm *regression* after a restore, and clear it with *alarm ack*. At any other time, this
	alarm means that commits were lost. *history* and the nodes' error logs show when. Check the
	controller's own data from that time on.

A new cluster with the old data
	A backup that is restored into a new cluster, and a node that is bootstrapped without its
	grastate.dat, have another uuid. No member leads there: log, *status*, *list* and *check* say "this
	node is in cluster ..., but the lease belongs to cluster ...". If the new cluster replaces the old
	one, stop the old one's nodes first, because a controller may still run there. Then run
	*init --accept-cluster* on the new one. If the node should be in the old cluster, stop it, remove its
	grastate.dat and start it as a joining node. An ordinary restart of the whole cluster keeps the uuid.

A cluster without a uuid
	During a schema change, Galera erases the uuid in grastate.dat. If all nodes crash then, they recover
	without a uuid and without a state transfer. Their data may differ, so no member leads. Stop all
	nodes, and make sure that those which you cannot reach are off. Remove their grastate.dat. Bootstrap
	the node with the best data, and start the others. Then run *init --accept-cluster*. "Recovered
	position" in each error log shows how far that node had come.

The leader's host is dead during a hold
	Start the host again if you can. Its sidecar knows that the controller is dead, and releases the lease
	after one ttl. This works only on the machine that took the lease, not on a copy of its disk. The
	firmware's serial numbers or the network cards identify the machine. Otherwise, make sure that the
	host is off. Then run *release --i-stopped-it --reason "host off"* on any other host. Another member
	takes over.

docs/troubleshooting.md lists symptoms and their remedies.

# WITHOUT ROOT

The password in password_file is for the sidecar, and only root can read it. Operators need neither root nor
that password. Give each operator an account with the role *galera_lease_operator*, or *galera_lease_reader*
for read-only access; see *galera-lease-sql*(7). Each uses a copy of the configuration that names this
account. The history then shows who sent a request. *status* needs no password while a sidecar runs here. Run
*check* with the sidecar's account, because it checks that account's privileges. You can also call the
procedures in *galera-lease-sql*(7) directly.

```
sed 's|^user = .*|user = "alice";|; s|^password_file = .*|password_file = "'$HOME'/password";|' \\
    /etc/galera-lease/cmon.conf >cmon.conf
galera-lease switchover --config cmon.conf --to node2 --reason "new kernel on node1"
```

# FILES

/etc/galera-lease/NAME.conf
	The configuration of the lease NAME.

/etc/galera-lease/NAME.key
	The key of its synced files, the same on all hosts. No snapshot opens without it.

/etc/systemd/system/UNIT.d/zz-galera-lease.conf
	The gate of *enable*, or the block of *disable*.

/etc/systemd/system/galera-lease@NAME.service.d/sandbox.conf
	The sidecar's sandbox, if the configuration has no custom hook and no command.

/etc/systemd/system/galera-lease@NAME.service.d/mounts.conf
	Makes the sidecar wait for the file systems of the synced paths.

/etc/needrestart/conf.d/galera-lease-NAME.conf
	Keeps needrestart from moving the controller, also if you install it later.

/var/lib/galera-lease/NAME/
	Files that survive a restart: lock, state, and started (the epoch of the last start). Do not copy them
	to another host. The shipped hooks read their configuration here: process.conf, floating-ip.conf,
	event-scheduler.conf. The event-scheduler hook writes event-scheduler.server.

/run/galera-lease/NAME/
	The verb *status* reads status.json. controller.log has the output of a controller of the _process_
	hook. If an assertion fails in the core, assert.trace has the last decisions, for *replay* and for a
	bug report.

	Do not touch the internal files: owner, incarnation, adopt, promoting, fenced, controller.0 (and
	further numbers), controller.exit, controller.env, process.\*, unit.\* (such as unit.record,
	unit.cgroup and unit.remains), backoff.\*, only-galera-lease-starts-it, started-by-galera-lease,
	sightings, options, sync.\*, restart-as-follower, floating-ips, floating-ip.added and
	event-scheduler.started.

	A full file system does not affect the lease, but status.json becomes stale. The log (event=status),
	*status* (exit code 1) and *check* report that.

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

The guides are in docs/ of the source. The Debian package has them in /usr/share/doc/galera-lease.
