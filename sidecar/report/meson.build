# The report of a lease, and the view of a sidecar. Pure.
report_deps = [core_dep, db_dep, util_dep, dep_jansson]
libreport = static_library('report',
  'counters.c', 'findings.c', 'handover.c', 'lease_report.c', 'member_status.c', 'rules_changes.c',
  'rules_jobs.c', 'rules_leader.c', 'rules_standby.c', 'stop_text.c', 'sync_cost.c', 'takeover.c',
  'takeover_peer.c', 'view.c', 'view_json.c',
  include_directories: inc_sidecar, dependencies: report_deps)
report_dep = declare_dependency(link_with: libreport, include_directories: inc_sidecar,
  dependencies: report_deps)
