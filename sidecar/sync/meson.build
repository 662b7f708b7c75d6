# File sync (R18). The disk's side needs no database.
libsync_disk = static_library('sync_disk',
  'acl.c', 'busiest.c', 'chunks.c', 'disk.c', 'disk_aside.c', 'disk_backup.c', 'disk_cache.c', 'disk_check.c',
  'disk_database.c', 'disk_dynamic.c', 'disk_edits.c', 'disk_instant.c', 'disk_known.c', 'disk_lines.c',
  'disk_parents.c', 'disk_path.c', 'disk_read.c', 'disk_scan.c', 'disk_stage.c', 'disk_watch.c',
  'disk_write.c', 'disk_xattr.c', 'manifest.c', 'manifest_format.c', 'problem.c', 'review.c', 'seal.c',
  'selection.c', 'suspects.c',
  include_directories: inc_sidecar, dependencies: [util_dep, dep_crypto])
sync_disk_dep = declare_dependency(link_with: libsync_disk, include_directories: inc_sidecar,
  dependencies: [util_dep, dep_crypto])

# The decisions are pure: the simulator links them alone.
sync_protocol_sources = files(
  'head.c', 'pace.c', 'protocol.c', 'protocol_edits.c', 'protocol_outcome.c', 'protocol_push.c',
  'protocol_verdict.c', 'retention.c')
libsync_protocol = static_library('sync_protocol', sync_protocol_sources, include_directories: inc_sidecar)
sync_protocol_dep = declare_dependency(link_with: libsync_protocol, include_directories: inc_sidecar)

sync_deps = [sync_disk_dep, sync_protocol_dep, db_dep, state_dep]
libsync = static_library('sync',
  'local.c', 'loss.c', 'steps.c', 'store.c', 'store_form.c', 'store_starts.c', 'store_write.c',
  include_directories: inc_sidecar, dependencies: sync_deps)
sync_dep = declare_dependency(link_with: libsync, include_directories: inc_sidecar, dependencies: sync_deps)
