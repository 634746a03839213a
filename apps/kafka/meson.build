# SPDX-License-Identifier: Apache-2.0
inc_kafka = include_directories('.')
kafka_messages = custom_target('kafka_messages', input: ['protocol/messages.txt', 'state/records.txt'],
  output: ['kafka_messages.h', 'kafka_messages.c'], command: [find_program('protocol/generate.py'), '@OUTPUT@', '@INPUT@'])
# The codecs, the state and the ledger do no I/O. The fuzz targets link them alone.
kafka_core_deps = [gateway_core_dep, base_dep]
# uthash marks its fall-throughs with comments, which only gcc reads.
kafka_args = cc.get_id() == 'clang' ? ['-Wno-implicit-fallthrough'] : []
kafka_core_dep = declare_dependency(include_directories: [inc_kafka, inc_leat], dependencies: kafka_core_deps,
  compile_args: kafka_args,
  sources: kafka_messages[0],
  link_with: static_library('kafka_core', kafka_messages, 'api/fetch_session.c', 'partition/ledger.c',
    'protocol/batch_read.c', 'protocol/batch_write.c', 'protocol/codec.c', 'protocol/compress.c',
    'protocol/pool.c',
    'state/apply.c', 'state/groups.c', 'state/leases.c', 'state/queries.c', 'state/tables.c', 'state/topics.c',
    'state/eviction.c', 'state/grants.c', 'state/replay.c', 'state/transactions.c',
    c_args: kafka_args, include_directories: inc_leat, pic: false, dependencies: kafka_core_deps))
leat_kafka = executable('leat-kafka', 'main.c',
  'api/configs.c', 'api/delete_records.c', 'api/dispatch.c', 'api/fetch.c', 'api/group_admin.c', 'api/list_offsets.c',
  'api/membership.c', 'api/metadata.c', 'api/offsets.c', 'api/produce.c', 'api/request.c', 'api/sasl.c',
  'api/settings.c', 'api/topic_admin.c', 'api/transactions.c',
  'api/acls.c', 'group/access.c', 'group/groups.c', 'group/members.c', 'group/rebalance.c',
  'group/refusals.c',
  'api/absent.c', 'api/epoch_ends.c', 'api/replicas.c', 'api/txn_admin.c',
  'partition/assign.c', 'partition/markers.c', 'partition/owner.c', 'partition/reading.c', 'partition/tail.c',
  'partition/awake.c', 'partition/epochs.c', 'partition/history.c', 'partition/start.c', 'partition/writer.c',
  'server/lease.c', 'server/refresh.c', 'server/replica.c', 'server/session.c', 'server/topics.c', 'server/waits.c',
  'server/deleted.c',
  dependencies: [kafka_core_dep, gateway_dep, libcjson_dep], install: true)
install_data('compare.py', rename: 'leat-kafka-compare', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x')
