# SPDX-License-Identifier: Apache-2.0
inc_replication = include_directories('include')
replication_sources = files(
  'cluster_clock.c', 'core.c', 'disk.c', 'election.c', 'estimate.c', 'fitness.c', 'follower.c', 'leader.c',
  'leases.c', 'meter.c',
  'link.c', 'link_send.c', 'members.c', 'parts.c', 'quorum.c', 'runs.c', 'sessions.c', 'window.c')
replication_lib = static_library('leat_replication', replication_sources, c_args: whole_objects,
  include_directories: [inc_leat, inc_base, inc_replication], pic: true)
replication_dep = declare_dependency(link_with: replication_lib,
  include_directories: [inc_replication], dependencies: base_dep)
