# Alerts for galera-lease. Add this file to your rule_files, and scrape every host: the port of
# "galera-lease web", or else the http_listen of each sidecar, but not both.
#
#   scrape_configs:
#   - job_name: galera-lease          # the rules use this name
#     scrape_interval: 15s            # 1m at most
#     static_configs:
#     - targets: ["node1:8008", "node2:8008", "node3:8008"]
#
# If several database clusters have a lease of the same name, give the targets a label "cluster", and write
# "lease, cluster" where the rules have "lease" after by or on.
#
# critical: act now. warning: act today. info: not urgent.
groups:
- name: galera-lease
  rules:

  # ---- who leads
  - alert: GaleraLeaseTwoLeaders
    expr: sum by (lease) (galera_lease_leader) > 1
    for: 1m # longer than a scrape_interval: after a switchover the old leader's last sample still counts
    labels: {severity: critical}
    # when: two members lead
    annotations:
      summary: "{{ $value }} members lead {{ $labels.lease }} at the same time"
      action: >-
        Run "galera-lease list --lease {{ $labels.lease }}" on each host that says it leads. If the answers
        differ, the database was bootstrapped twice: decide which half is the right one, and on the hosts of
        the other one run "systemctl stop galera-lease@{{ $labels.lease }}".
  # The second half needs no report: the database may be down.
  - alert: GaleraLeaseNoLeader
    expr: >-
      max by (lease) (galera_lease_finding{code="outage"})
      or (sum by (lease) (galera_lease_leader) == 0
        unless on (lease) (galera_lease_stopped == 1
          or galera_lease_finding{code=~"retired|changing|upgrading"}))
    for: 2m
    labels: {severity: critical}
    # when: there is an outage, or no leader without a known reason
    annotations:
      summary: "No member that Prometheus reaches has a working controller of {{ $labels.lease }}"
      action: >-
        Run "galera-lease check --lease {{ $labels.lease }}" on any host: it says what is wrong and what to
        do. "galera-lease list --lease {{ $labels.lease }}" has each member's reason. If the alert
        GaleraLeaseMemberDown names a host that still runs, the leader may be there.
  - alert: GaleraLeaseNoMetrics
    expr: absent(galera_lease_build_info)
    for: 2m
    labels: {severity: critical}
    # when: Prometheus reaches no sidecar
    annotations:
      summary: "Prometheus reaches no sidecar at all, so it cannot tell who leads"
      action: >-
        Check that the hosts are up, and that they listen at the targets in scrape_configs.
  - alert: GaleraLeaseControllerNotStopped
    expr: galera_lease_unstopped == 1
    for: 30s
    labels: {severity: critical}
    # when: a controller must be stopped, and its stop is not confirmed
    annotations:
      summary: "The controller of {{ $labels.lease }} on {{ $labels.instance }} must be stopped, and is not"
      action: >-
        The member keeps the lease, so that no other host starts a second controller. If the database fails
        now, two may run. Stop the controller by hand, at once. Then fix the hooks: the log of that host has
        event=fence-unconfirmed.

  # ---- what has happened. The counters cover an alarm that the database has not stored, or cannot show.
  - alert: GaleraLeaseCommitsLost
    expr: >-
      max by (lease) (galera_lease_open_alarms{alarm="regression"})
      or sum by (lease) (
        (increase(galera_lease_alarms_total{alarm="regression"}[1h])
          unless on (lease, instance) galera_lease_open_alarms_known == 1)
        or increase(galera_lease_alarms_total{alarm="regression"}[5m])) > 0
    labels: {severity: critical}
    # when: the alarm `regression` is open
    annotations:
      summary: "The database has lost commits: the epoch of {{ $labels.lease }} went back"
      action: >-
        Find the crash, the restore or the bootstrap from an old node, and what the controller has lost with
        it: docs/troubleshooting.md, Alarms. Then run
        "galera-lease alarm ack --lease {{ $labels.lease }} --reason TEXT".
  - alert: GaleraLeaseAlarm
    expr: >-
      max by (lease, alarm) (galera_lease_open_alarms{alarm!="regression"})
      or sum by (lease, alarm) (
        (increase(galera_lease_alarms_total{alarm!="regression"}[1h])
          unless on (lease, instance) galera_lease_open_alarms_known == 1)
        or increase(galera_lease_alarms_total{alarm!="regression"}[5m])) > 0
    labels: {severity: critical}
    # when: any other alarm is open
    annotations:
      summary: "Alarm {{ $labels.alarm }} of {{ $labels.lease }}"
      action: >-
        Run "galera-lease history --lease {{ $labels.lease }}". galera-lease-sql(7), EVENTS AND ALARMS, says
        what to do about {{ $labels.alarm }}. Then run
        "galera-lease alarm ack --lease {{ $labels.lease }} --reason TEXT".
  - alert: GaleraLeaseFailover
    expr: count by (from) (galera_lease_failover_age_seconds < 900)
    labels: {severity: warning}
    # when: leases have left a member without a request in the last 15 min
    annotations:
      summary: "{{ $value }} lease(s) had a failover from {{ $labels.from }}"
      action: Run "galera-lease history --handovers" on any host. It has each cause, and the downtime.
  - alert: GaleraLeaseFenced
    expr: increase(galera_lease_guardian_fences_total[15m]) > 0
    labels: {severity: warning}
    # when: a guardian has stopped a controller by force in the last 15 min
    annotations:
      summary: >-
        The guardian on {{ $labels.instance }} has stopped the controller of {{ $labels.lease }} by force
      action: >-
        Run "galera-lease history --lease {{ $labels.lease }}" for the reason, then read the log of that host.
  - alert: GaleraLeaseHookFails
    expr: >-
      increase(galera_lease_hook_failures_total[15m]) > 2
      unless (galera_lease_hook_failures_total{hook="check"}
        and on (lease) max_over_time(galera_lease_write_stall_leader_info[16m]))
    labels: {severity: warning}
    # when: a hook has failed more than twice in 15 min
    annotations:
      summary: >-
        The {{ $labels.hook }} hook of {{ $labels.lease }} fails again and again on {{ $labels.instance }}
      action: Its output is in the log of that host, with event=hook-output.

  # ---- would a failover work? While a host is down, each of the next two is one alert for all its leases.
  - record: lease:galera_lease_healthy:too_few
    expr: >-
      sum by (lease) (galera_lease_healthy) < 2
      and on (lease) count by (lease) (max_over_time(galera_lease_healthy[1d])) > 1
  - alert: GaleraLeaseNoSuccessor
    expr: >-
      (lease:galera_lease_healthy:too_few unless on () up{job="galera-lease"} == 0)
      or (count(lease:galera_lease_healthy:too_few) and on () up{job="galera-lease"} == 0)
    for: 5m
    labels: {severity: warning}
    # when: fewer than two members are healthy
    annotations:
      summary: >-
        Fewer than two members of {{ or $labels.lease (print $value " lease(s)") }} are seen to be well: a
        failover may not come
      action: Run "galera-lease check", and start the sidecars that are down.
  - alert: GaleraLeaseNoFailover
    expr: >-
      (max by (lease) (galera_lease_finding{code="no-failover"}) unless on () up{job="galera-lease"} == 0)
      or (count(max by (lease) (galera_lease_finding{code="no-failover"}))
        and on () up{job="galera-lease"} == 0)
    for: 2m
    labels: {severity: warning}
    # when: no follower could take over in the promised time
    annotations:
      summary: >-
        No follower of {{ or $labels.lease (print $value " lease(s)") }} is sure to replace a lost leader in
        the promised time
      action: Run "galera-lease list". It says why, and what to do.
  - alert: GaleraLeaseStandbyNotReady
    expr: >-
      max by (lease, member, code) (galera_lease_finding{
      code=~"start-failed|differs|not-elected|cannot-claim"})
    for: 5m
    labels: {severity: warning}
    # when: a member may be unable to run the controller
    annotations:
      summary: "{{ $labels.member }} may be unable to provide {{ $labels.lease }}: {{ $labels.code }}"
      action: Run "galera-lease list --lease {{ $labels.lease }}". It says why, and what to do.
  - alert: GaleraLeaseServiceNetwork
    expr: >-
      max by (lease, code) (galera_lease_finding{code=~"network-cut-off|network-silent|address-conflict"})
    for: 2m
    labels: {severity: warning}
    # when: the network of a floating IP has a fault
    annotations:
      summary: "The network of a floating IP of {{ $labels.lease }} has a fault: {{ $labels.code }}"
      action: Run "galera-lease list --lease {{ $labels.lease }}". It says why, and what to do.
  - alert: GaleraLeaseChangeUnfinished
    expr: max by (lease, member, code)
      (galera_lease_finding{code=~"old-program|version-differs|pending|untracked|pid-file"})
    for: 30m
    labels: {severity: warning}
    # when: an upgrade, a reload or the setup needs another step
    annotations:
      summary: "An upgrade or reload of {{ $labels.lease }} is unfinished on {{ $labels.member }}"
      action: Run "galera-lease list --lease {{ $labels.lease }}". It names the command that remains.
  - alert: GaleraLeaseOtherWarning
    expr: >-
      max by (lease, member, code) (galera_lease_finding{
      code!~"outage|no-failover|start-failed|differs|not-elected|crash-loop|alarms|drift|write-stall",
      code!~"network-cut-off|network-silent|address-conflict|files-unstored|files-near-limit|files-off",
      code!~"old-program|version-differs|pending|untracked|pid-file|cannot-claim|not-seen"}) > 0
    for: 15m
    labels: {severity: warning}
    # when: any other finding is a warning or a failure
    annotations:
      summary: "The lease {{ $labels.lease }} has the warning {{ $labels.code }}"
      action: Run "galera-lease check --lease {{ $labels.lease }}". It names the cause and the remedy.
  - alert: GaleraLeaseMemberDown
    expr: up{job="galera-lease"} == 0
    for: 2m
    labels: {severity: warning}
    # when: a host does not answer Prometheus
    annotations:
      summary: "{{ $labels.instance }} does not answer"
      action: >-
        Run "galera-lease list" on another host. Check that this host is up, then run
        "systemctl status 'galera-lease*'" there. If it led, its log says whether the guardian has stopped the
        controller.
  - alert: GaleraLeaseSidecarDown
    expr: count by (instance) (galera_lease_up == 0)
    for: 2m
    labels: {severity: warning}
    # when: a host answers, but not for all its leases
    annotations:
      summary: "{{ $labels.instance }} has no answer for {{ $value }} of its leases"
      action: Run "galera-lease check" on that host. It names those leases, and what to do.
  # The two alerts above come first, so that a dead host gives one alert.
  - alert: GaleraLeaseMemberNotSeen
    expr: >-
      count by (member) (max by (lease, member) (galera_lease_finding{code="not-seen"}))
      unless on () (up{job="galera-lease"} == 0 or galera_lease_up == 0)
    for: 15m
    labels: {severity: warning}
    # when: a member's heartbeats have stopped, and all targets answer
    annotations:
      summary: "{{ $labels.member }} sends no heartbeats for {{ $value }} lease(s)"
      action: Run "galera-lease list". It says since when, and what to do.
  - alert: GaleraLeaseUnhealthy
    expr: galera_lease_healthy == 0
    for: 1m
    labels: {severity: warning}
    # when: a sidecar is unhealthy, as `/health` says
    annotations:
      summary: >-
        The sidecar of {{ $labels.lease }} on {{ $labels.instance }} is not well, and cannot take over
      action: >-
        Open /health there for the reason, or run "galera-lease check --lease {{ $labels.lease }}" on that
        host.
  - alert: GaleraLeaseWatchdogFault
    expr: galera_lease_watchdog_fault == 1
    for: 2m
    labels: {severity: warning}
    # when: the configured watchdog cannot be used
    annotations:
      summary: "{{ $labels.instance }} cannot use the watchdog of {{ $labels.lease }}: {{ $labels.fault }}"
      action: >-
        Run "galera-lease check --lease {{ $labels.lease }}" on that host, and follow its advice. Until then
        the member does not lead (watchdog = "required"), or leads without a watchdog ("automatic").
  - alert: GaleraLeaseHeldForLong
    expr: max by (lease) (galera_lease_hold_remaining_seconds) > 0
    for: 1h
    labels: {severity: warning}
    # when: the lease has a hold
    annotations:
      summary: "{{ $labels.lease }} has been on hold for an hour: there is no failover"
      action: >-
        Run "galera-lease list --lease {{ $labels.lease }}" to see who asked for it and why, and "galera-lease
        unhold --lease {{ $labels.lease }}" if the maintenance is over.
  - alert: GaleraLeaseStoppedForLong
    expr: max by (lease) (galera_lease_stopped) == 1
    for: 1h
    labels: {severity: warning}
    # when: the lease is stopped
    annotations:
      summary: "{{ $labels.lease }} has been stopped for an hour: no member starts its controller"
      action: >-
        Run "galera-lease list --lease {{ $labels.lease }}" to see who stopped it and why, and "galera-lease
        start --lease {{ $labels.lease }}" if the maintenance is over.
  - alert: GaleraLeaseFilesDiffer
    expr: galera_lease_drifted == 1
    for: 1h
    labels: {severity: warning}
    # when: a member's compared files differ from the leader's
    annotations:
      summary: "The controller's files on {{ $labels.instance }} differ from the leader's"
      action: Run "galera-lease list --lease {{ $labels.lease }}" to see which, and copy them from the leader.
  - alert: GaleraLeasePulseUnreadable
    expr: galera_lease_pulse_unreadable == 1
    for: 2m
    labels: {severity: warning}
    # when: a member cannot read the pulse, so it cannot take over
    annotations:
      summary: "{{ $labels.instance }} cannot read the pulse of {{ $labels.lease }}, and cannot take over"
      action: Run "galera-lease init --lease {{ $labels.lease }}". It repairs the pulse table and the rights.

  # ---- synced files. An old snapshot is healthy: only changes that are not stored can be lost.
  - alert: GaleraLeaseFilesUnstored
    expr: >-
      galera_lease_sync_unstored_seconds > 60
      unless on (lease) max_over_time(galera_lease_write_stall_leader_info[2m])
    labels: {severity: warning}
    # when: a change of the synced files has waited for 1 min, outside a write stall
    annotations:
      summary: >-
        {{ $labels.instance }} has not stored changed files of {{ $labels.lease }} for
        {{ $value | humanizeDuration }}: a leader on another host would lack them
      action: >-
        {{ with printf "galera_lease_sync_problem_info{lease='%s',instance='%s'}" $labels.lease
        $labels.instance | query }}{{ . | first | label "problem" }}. {{ . | first | label "remedy" }}.
        {{ end }}Run "galera-lease status --lease {{ $labels.lease }}" on that host.
  - alert: GaleraLeaseFilesNearLimit
    expr: max by (lease) (galera_lease_finding{code="files-near-limit"})
    for: 5m
    labels: {severity: warning}
    # when: the synced files are at 80 % of a limit, or more
    annotations:
      summary: "The synced files of {{ $labels.lease }} are near a limit. Above it a failover loses changes"
      action: Run "galera-lease files --lease {{ $labels.lease }}". It names the limit and the busiest file.
  - alert: GaleraLeaseFilesNotReady
    expr: galera_lease_sync_may_lead == 0
    for: 5m
    labels: {severity: warning}
    # when: a member cannot get the synced files, so it is not eligible
    annotations:
      summary: "{{ $labels.instance }} cannot get the files of {{ $labels.lease }}, so it is not eligible"
      action: >-
        {{ with printf "galera_lease_sync_problem_info{lease='%s',instance='%s'}" $labels.lease
        $labels.instance | query }}{{ . | first | label "problem" }}. {{ . | first | label "remedy" }}.
        {{ end }}Run "galera-lease status --lease {{ $labels.lease }}" on that host.
  - alert: GaleraLeaseFilesOff
    expr: max by (lease) (galera_lease_sync_state{state="off"}) == 1
    for: 1h
    labels: {severity: warning}
    # when: file sync is turned off
    annotations:
      summary: "File sync of {{ $labels.lease }} is turned off: each member leads with its own files"
      action: >-
        Run "galera-lease files seed --lease {{ $labels.lease }}" on the leader, or remove the option sync.

  # ---- write stalls
  - alert: GaleraLeaseWritesStalled
    expr: max by (lease, leader) (galera_lease_write_stall_leader_info)
    for: 5m
    labels: {severity: warning}
    # when: the leader keeps leading through a write stall
    annotations:
      summary: "Writes are stalled; {{ $labels.leader }} keeps leading {{ $labels.lease }}"
      action: >-
        There is no failover until the stall ends. If no schema change or backup is planned, run SHOW
        PROCESSLIST on every database node.
  - alert: GaleraLeaseStallTimeoutNear
    expr: >-
      galera_lease_write_stall_seconds > 0.75 * galera_lease_stall_timeout_seconds
      and galera_lease_leader == 1
    labels: {severity: critical}
    # when: a write stall has used 75 % of `stall_timeout`
    annotations:
      summary: "A write stall is near stall_timeout: the controller of {{ $labels.lease }} stops soon"
      action: End the stall, or raise stall_timeout on {{ $labels.instance }} and reload its sidecar.
  - alert: GaleraLeaseNoStallProtection
    expr: galera_lease_stall_protected == 0
    for: 1h
    labels: {severity: info}
    # when: the leader would not keep leading through a write stall
    annotations:
      summary: "A long schema change would stop the controller of {{ $labels.lease }}"
      action: Run "galera-lease check --lease {{ $labels.lease }}" on {{ $labels.instance }} for the remedy.

  # ---- conditions of safety
  - alert: GaleraLeaseClock
    expr: >-
      abs(deriv(galera_lease_clock_seconds[30m]) - 1) > 0.005
      and resets(galera_lease_clock_seconds[30m]) == 0
      and count_over_time(galera_lease_clock_seconds[30m]) > 20
    for: 5m
    labels: {severity: critical}
    # when: a host's clock runs more than 0.5 % too fast or too slowly
    annotations:
      summary: "The clock of {{ $labels.instance }} is {{ $value | humanizePercentage }} too fast or too slow"
      action: >-
        At 1 % two controllers may run. If several hosts have this alert, check the clock of the Prometheus
        host first. Else move the lease away ("galera-lease step-down --lease {{ $labels.lease }}"), stop that
        sidecar, and fix the clock source of the machine.
  - alert: GaleraLeaseGuardianDown
    expr: galera_lease_guardian_up == 0
    for: 30s
    labels: {severity: critical}
    # when: a guardian does not run
    annotations:
      summary: >-
        The guardian of {{ $labels.lease }} does not run on {{ $labels.instance }}: this member cannot lead
      action: >-
        The log of that host says why it cannot be started. Often galera-lease has to be installed again
        there.
  - alert: GaleraLeaseGuardianRestarts
    expr: increase(galera_lease_guardian_restarts_total[15m]) > 2
    labels: {severity: warning}
    # when: a guardian was restarted more than twice in 15 min
    annotations:
      summary: "The guardian of {{ $labels.lease }} on {{ $labels.instance }} dies again and again"
      action: >-
        Find out what kills it (the kernel log names the OOM killer). It stops the controller when the sidecar
        cannot.

  # ---- controller, database, and the rest
  - alert: GaleraLeaseControllerUnhealthy
    expr: galera_lease_controller_healthy == 0 unless on (lease) galera_lease_write_stall_leader_info
    for: 2m
    labels: {severity: warning}
    # when: `health_url` reports an unhealthy controller, outside a write stall
    annotations:
      summary: >-
        The controller of {{ $labels.lease }} on {{ $labels.instance }} does not answer well at its health_url
      action: >-
        It is started again, then another member may take over. If it only needs longer to start, raise
        start_timeout.
  - alert: GaleraLeaseCrashLoop
    expr: max by (lease) (galera_lease_crash_loop) == 1
    labels: {severity: warning}
    # when: the controller is in a crash loop
    annotations:
      summary: "The controller of {{ $labels.lease }} crashes again and again"
      action: >-
        Run "galera-lease list --lease {{ $labels.lease }}" for the last exit status and its member. Then read
        the controller's log there.
  - alert: GaleraLeaseRenewalsFail
    expr: >-
      sum by (lease, instance) (increase(galera_lease_renewals_total{outcome!="confirmed"}[10m])) > 5
      unless on (lease) max_over_time(galera_lease_write_stall_leader_info[11m])
      unless on (lease) increase(galera_lease_write_stalls_total[11m]) > 0
    labels: {severity: warning}
    # when: more than five renewals have failed in 10 min, outside a write stall
    annotations:
      summary: >-
        The database often fails to confirm the lease {{ $labels.lease }} held on {{ $labels.instance }}
      action: >-
        If it stays silent for longer, the controller is stopped. Check the load and the flow control of the
        Galera nodes, and run "galera-lease check --lease {{ $labels.lease }}".
  - alert: GaleraLeaseNoticesLost
    expr: increase(galera_lease_notices_total{outcome=~"failed|dropped"}[15m]) > 0
    labels: {severity: warning}
    # when: a webhook or the notify hook has missed a notice in the last 15 min
    annotations:
      summary: "{{ $labels.receiver }} on {{ $labels.instance }} was not told what happened"
      action: The log of that host has event=notice-lost with the error. The lease is not affected.
  - alert: GaleraLeaseOldBuild
    expr: galera_lease_old_build == 1
    for: 1d
    labels: {severity: info}
    # when: another build is installed, and the sidecar still runs the old one
    annotations:
      summary: "Another build of galera-lease was installed on {{ $labels.instance }}; the old one still runs"
      action: >-
        Start the sidecar again, the leader last, after "galera-lease step-down --lease {{ $labels.lease }}".
  - alert: GaleraLeaseVersionsDiffer
    expr: count by (lease) (count by (lease, version) (galera_lease_build_info)) > 1
    for: 1d
    labels: {severity: info}
    # when: the members run different versions
    annotations:
      summary: "The members of {{ $labels.lease }} run {{ $value }} different versions of galera-lease"
      action: Finish the upgrade. docs/guides/upgrade.md has its steps.
