# SPDX-License-Identifier: Apache-2.0
# Each function of the libraries has an entry: its page is a link to the one that explains it
# (tests/package looks that none is missing).
scdoc = find_program('scdoc')
man_pages = {
  'leat.1': [],
  'leat-cluster.1': [],
  'leat.yaml.5': [],
  'leat_append.3': ['append_at', 'append_if', 'append_start', 'claim', 'claim_abort', 'flush', 'in_flight',
    'outcome', 'poll', 'publish', 'wait'],
  'leat_attach.3': ['detach', 'error_name', 'error_text', 'limits', 'close', 'state'],
  'leat_batch.3': ['batch_abort', 'batch_add', 'batch_begin', 'batch_commit', 'batch_commit_at', 'batch_reserve'],
  'leat_bookmark.3': ['reader_bookmark', 'reader_open_at', 'topic_reader_bookmarks', 'topic_reader_open_at'],
  'leat_cluster.3': ['cluster_add', 'cluster_cancel', 'cluster_drain', 'cluster_remove', 'cluster_revoke',
    'cluster_status',
    'cluster_upgrade', 'log_move', 'log_move_cancel', 'log_unpin'],
  'leat_fence.3': ['writer_epoch', 'fence64', 'writer_epoch64'],
  'leat_log.3': ['log_allow', 'log_configure', 'log_create', 'log_create_replicas', 'log_delete', 'log_find',
    'log_info', 'logs', 'logs_sync'],
  'leat_poll_fd.3': [],
  'leat_reader.3': ['reader_close', 'reader_next', 'reader_offset', 'reader_open', 'reader_wait', 'tail',
    'tail_start', 'tail_poll', 'tail_cancel', 'wait_position'],
  'leat_restore.3': ['restore_origin'],
  'leat_status.3': ['amnesia_accept', 'damage_accept', 'session_close', 'status_log', 'transfer', 'trim'],
  'leat_txn.3': ['txn_begin', 'txn_add', 'txn_expect', 'txn_commit', 'txn_commit_start', 'txn_abort', 'txn_wait',
    'reader_txn', 'log_delete_forced'],
  'leat_message.3': ['message_start', 'message_append', 'txn_add_message', 'batch_add_message', 'reader_key',
    'reader_headers', 'reader_stored', 'restore_append_stored'],
  'leat_topic.3': ['topic_create', 'topic_delete', 'topic_configure', 'topic_allow', 'topic_find',
    'topic_open', 'topic_open_log', 'topic_close', 'topic_partitions', 'topic_log', 'topic_route', 'key_partition'],
  'leat_consumer.3': ['topic_reader_open', 'topic_reader_close', 'topic_reader_next', 'topic_reader_wait',
    'topic_reader_seek', 'topic_reader_of', 'topic_offset', 'consumer_open', 'consumer_close', 'consumer_reader',
    'consumer_commit', 'consumer_commit_txn', 'consumer_rewind', 'consumers', 'consumer_describe'],
  'leat_group.3': ['group_join', 'group_leave', 'group_next', 'group_wait', 'group_reader_of', 'group_assigned',
    'group_commit', 'group_commit_txn', 'group_rewind', 'groups', 'group_describe', 'group_reset', 'group_renew'],
  'leat_stream.3': ['log_create_sparse', 'log_protect',
    'envelope_start', 'envelope_append', 'batch_add_envelope', 'txn_add_envelope', 'reader_envelope',
    'log_label', 'log_new_history', 'topic_info_init', 'topic_define', 'topic_describe', 'topic_list', 'topic_alter',
    'topic_grow', 'topic_refresh', 'topic_compact'],
  'leat_async.3': ['nonblocking', 'wake', 'fence_start', 'call_poll', 'call_wait', 'call_close', 'call_start',
    'log_end_start', 'topic_open_start', 'topic_refresh_start'],
  'leat_admin.3': ['default_socket', 'logs_grants',
    'logs_version',
    'version', 'free', 'placements', 'admin_start', 'topic_describe_within'],
  'leat_bulk.3': ['bulk_append', 'bulk_route', 'bulk_commit_start', 'feed_open_start', 'feed_close', 'feed_read',
    'feed_read_into', 'feed_renew_start',
    'feed_commit_start', 'feed_rewind', 'feed_partitions', 'feed_bookmarks'],
  'leat_owner.3': ['act_for', 'audit_refusal',
    'own_start', 'batch_commit_owned', 'batch_add_stamped', 'reader_stamp', 'partition_reader_open',
    'topic_define_for', 'reader_nullable_headers', 'reader_keep_compressed', 'reader_expanded_bytes'],
  'leat_channel.3': ['channel_listen', 'channel_accept', 'channel_connect', 'channel_close'],
  'leat_tier.3': ['local_bytes_set', 'local_bytes', 'tier_open', 'tier_close', 'tier_upload', 'tier_supply', 'tier_sweep'],
  'leat_watch.3': ['events'],
  'leat_server.3': ['server_open', 'server_close', 'server_next', 'server_act', 'server_ask', 'server_feed'],
  'leat_caller.3': ['caller_open', 'caller_close', 'caller_call', 'caller_offer', 'caller_claim', 'caller_poll',
    'caller_submit', 'caller_fd', 'caller_add', 'caller_poll_sessions'],
  'leat_output.3': ['output_decode'],
  'leat_service.3': ['host_open', 'host_close', 'host_step', 'host_fd', 'host_is_due', 'host_is_idle', 'service_open',
    'service_prepare', 'service_cancel', 'service_close', 'service_append', 'service_read', 'service_mark',
    'service_pause', 'service_snapshot', 'service_info'],
  'leat-grpc.8': [],
  'leat-kafka.8': [],
  'leat-kafka-compare.1': [],
  'leat-keeper.8': [],
  'leat-kv.8': [],
  'leat-sql.8': [],
  'leatd.8': [],
  'libleat.3': [],
  'logbench.1': [],
}
foreach page, functions : man_pages
  folder = get_option('mandir') / 'man' + page.substring(-1)
  custom_target('man-' + page, input: 'man' / page + '.scd', output: page, # feed and capture would start Python
    command: ['sh', '-c', '"$0" <"$1" >"$2"', scdoc, '@INPUT@', '@OUTPUT@'], install: true, install_dir: folder)
  foreach function : functions
    install_symlink('leat_' + function + '.3', pointing_to: page, install_dir: folder)
  endforeach
endforeach

# What the messages of leatd and the man pages send people to.
install_data('README.md', 'leat.example.yaml', 'leat.single.yaml', 'leat.rack.yaml',
  install_dir: get_option('datadir') / 'doc' / 'leat')
foreach section : ['start', 'concepts', 'develop', 'gateways', 'operate', 'reference']
  install_subdir(section, install_dir: get_option('datadir') / 'doc' / 'leat')
endforeach
install_data('../examples/cpp/CMakeLists.txt', '../examples/cpp/seats.cpp',
  install_dir: get_option('datadir') / 'doc' / 'leat' / 'examples' / 'cpp')
install_data('../examples/counter.c', '../examples/hello.c', '../examples/bank.c', '../examples/exactly_once.c',
  install_dir: get_option('datadir') / 'doc' / 'leat' / 'examples')
