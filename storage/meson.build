# SPDX-License-Identifier: Apache-2.0
# The disk's queue is a library of its own: tests and the simulator link a fake in its place.
inc_storage = include_directories('include')
storage_sources = files(
  'adopt.c', 'adopt_read.c',
  'format.c', 'inspect.c', 'join.c', 'life.c', 'peek.c', 'probe.c', 'rejoin.c', 'shared.c', 'start.c',
  'disk/choose.c', 'disk/files.c', 'disk/io.c',
  'write/batch.c', 'write/behind.c', 'write/entry.c', 'write/journal.c', 'write/log.c', 'write/pass.c', 'write/place.c',
  'write/positions.c',
  'segments/directory.c', 'segments/missing.c', 'segments/read.c', 'segments/repair.c', 'segments/segment.c',
  'segments/descriptors.c', 'segments/drafts.c', 'segments/store.c',
  'recovery/genesis.c', 'recovery/identity.c', 'recovery/lock.c', 'recovery/flush_all.c', 'recovery/open.c', 'recovery/overlay.c', 'recovery/rebuild.c',
  'recovery/recover.c', 'recovery/tidy.c',
  'votes/votes.c', 'votes/witness.c',
  'background/check.c', 'background/first.c', 'background/making.c', 'background/prepare.c', 'background/prove.c',
  'background/index.c', 'background/repair.c', 'background/scrub.c', 'background/spares.c', 'background/thread.c',
  'background/rest.c', 'segments/rest.c')
storage_lib = static_library('leat_storage', storage_sources, c_args: whole_objects,
  include_directories: inc_storage, dependencies: base_dep, pic: true)
storage_disk_lib = static_library('leat_storage_disk', 'disk/disk.c', 'disk/disk_threads.c', 'disk/disk_uring.c',
  c_args: whole_objects, include_directories: inc_storage, dependencies: [base_dep, uring_dep, threads_dep], pic: true)
storage_without_disk_dep = declare_dependency(link_with: storage_lib,
  include_directories: inc_storage, dependencies: base_dep)
storage_dep = declare_dependency(link_with: [storage_lib, storage_disk_lib],
  include_directories: inc_storage, dependencies: [base_dep, uring_dep, threads_dep])

# For tests only: a ring that comes round soon, and has room for ten logs.
inc_small_ring = include_directories('../tests/limits/small_ring')
storage_small_ring_lib = static_library('leat_storage_small_ring', storage_sources,
  include_directories: [inc_small_ring, inc_storage], dependencies: base_dep,
  build_by_default: false)
storage_small_ring_dep = declare_dependency(link_with: storage_small_ring_lib,
  include_directories: inc_storage, dependencies: base_dep)
