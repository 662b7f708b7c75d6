# File sync (R18). The disk's side needs no database.
libsync_disk = static_library('sync_disk',
  'acl.c', 'busiest.c', 'chunks.c', 'disk/aside.c', 'disk/attributes.c', 'disk/backup.c', 'disk/cache.c',
  'disk/exposure.c', 'disk/preflight.c',
  'disk/database.c', 'disk/disk.c', 'disk/dynamic.c', 'disk/edits.c', 'disk/instant.c', 'disk/known.c',
  'disk/lines.c', 'disk/mounts.c', 'disk/parents.c', 'disk/path.c', 'disk/read.c', 'disk/scan.c',
  'disk/stage.c', 'disk/stage_keep.c', 'disk/stage_plan.c', 'disk/walk.c', 'disk/watch.c', 'disk/write.c',
  'disk/xattr.c', 'gaps.c', 'manifest.c', 'manifest_format.c', 'problem.c', 'reach.c', 'review.c', 'seal.c',
  'selection.c', 'suspects.c',
  include_directories: inc_sidecar, dependencies: [util_dep, dep_crypto])
sync_disk_dep = declare_dependency(link_with: libsync_disk, include_directories: inc_sidecar,
  dependencies: [util_dep, dep_crypto])

# The decisions are pure: the simulator links them with only util/advice.c.
sync_protocol_sources = files(
  'head.c', 'pace.c', 'protocol.c', 'protocol_edits.c', 'protocol_outcome.c', 'protocol_package.c',
  'protocol_push.c', 'protocol_verdict.c', 'retention.c')
libsync_protocol = static_library('sync_protocol', sync_protocol_sources, include_directories: inc_sidecar)
sync_protocol_dep = declare_dependency(link_with: libsync_protocol, include_directories: inc_sidecar,
  dependencies: util_dep)

sync_deps = [sync_disk_dep, sync_protocol_dep, db_dep, state_dep]
libsync = static_library('sync',
  'local.c', 'loss.c', 'rotation.c', 'steps.c', 'store.c', 'store_write.c',
  include_directories: inc_sidecar, dependencies: sync_deps)
sync_dep = declare_dependency(link_with: libsync, include_directories: inc_sidecar, dependencies: sync_deps)
