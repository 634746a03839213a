# SPDX-License-Identifier: Apache-2.0
inc_client = include_directories('include')
inc_client_private = include_directories('.')
client_map = meson.current_source_dir() / 'libleat.map'
client_sources = files(
  'connection/attach.c', 'connection/clock.c', 'connection/connection.c', 'connection/fork.c', 'connection/lineage.c',
  'connection/log.c', 'connection/release.c', 'connection/request.c', 'connection/session.c', 'connection/sleep.c',
  'connection/extension.c', 'connection/local.c', 'connection/task.c', 'connection/wake.c',
  'append/append.c', 'append/batch.c', 'append/message.c', 'append/order.c', 'append/poll.c', 'append/restore.c', 'append/results.c',
  'append/chain.c', 'append/close.c', 'append/linger.c',
  'append/stamp.c', 'append/txn.c',
  'read/reader.c', 'read/reader_bytes.c', 'read/reader_memory.c',
  'read/reader_ahead.c', 'read/reader_open.c', 'read/reader_seek.c', 'read/tail.c',
  'read/expansion.c', 'read/reader_compressed.c',
  'read/reader_wait.c', 'read/scout.c', 'read/txn_read.c', 'read/verdicts.c', 'read/watch.c',
  'bookmark/resume.c', 'bookmark/rules.c', 'bookmark/take.c', 'bookmark/witness.c',
  'admin/actor.c', 'admin/admin.c', 'admin/catalogue.c', 'admin/cluster.c', 'admin/grants.c', 'admin/logs.c',
  'topic/consumer.c', 'topic/consumer_history.c', 'topic/consumer_stored.c', 'topic/image_read.c', 'topic/outputs.c',
  'topic/topic.c', 'topic/topic_admin.c', 'topic/topic_by_logs.c', 'topic/topic_lane.c', 'topic/topic_list.c',
  'topic/topic_names.c', 'topic/topic_offset.c', 'topic/topic_reader.c',
  'group/group.c', 'group/group_admin.c', 'group/group_commit.c', 'group/group_log.c', 'group/group_state.c',
  'compact/compact.c', 'compact/image_write.c', 'compact/key_table.c', 'compact/merge.c', 'compact/refill.c',
  'call/call.c', 'call/bulk.c', 'call/feed.c', 'call/open.c',
  'cut/completions.c', 'cut/cut.c',
  'tier/local_bytes.c', 'tier/supply.c', 'tier/sweep.c', 'tier/tier.c', 'tier/upload.c')
# The simulator does not need these.
call_sources = files('admin/placements.c', 'admin/version.c', 'call/admin.c', 'compact/overdue.c',
  'connection/channel.c')
cc.has_header('xxhash.h', required: true) # compact/key_table.c compiles it in
libleat = both_libraries('leat', client_sources, call_sources,
  c_args: whole_objects + ['-DLEAT_VERSION="@0@"'.format(meson.project_version())],
  include_directories: [inc_leat, inc_base], dependencies: base_dep,
  link_args: ['-Wl,--version-script,' + client_map, '-Wl,-u,leat_error_text'] + whole_program, link_depends: 'libleat.map',
  version: '0.1.0', soversion: '0', install: true)
install_headers('../include/leat/leat.h', '../include/leat/error.h', '../include/leat/txn.h',
  '../include/leat/cluster.h', '../include/leat/topic.h', '../include/leat/stream.h', '../include/leat/group.h',
  '../include/leat/async.h', '../include/leat/admin.h', '../include/leat/bulk.h',
  '../include/leat/owner.h', '../include/leat/tier.h', '../include/leat/channel.h', '../include/leat/bookmark.h',
  subdir: 'leat')
# Our own programs and tests link the archive as it is built, with all its names.
meson.add_install_script(files('../tools/localize.sh'), get_option('libdir'), client_map, find_program('objcopy'),
  find_program('ar'), cc.cmd_array())
meson.add_install_script(files('../tools/ldconfig.sh'), get_option('prefix') / get_option('libdir'),
  skip_if_destdir: true)
import('pkgconfig').generate(libleat.get_shared_lib(), name: 'leat', filebase: 'leat',
  description: 'client library of Leat, a replicated log', subdirs: [])
# Our own programs take the static one.
client_dep = declare_dependency(link_with: libleat.get_static_lib(),
  include_directories: [inc_leat, include_directories('include')], dependencies: base_dep)
