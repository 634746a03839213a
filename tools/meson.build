# SPDX-License-Identifier: Apache-2.0
# They link with all that a node is, and see the headers of their row in ARCHITECTURE.md.
node_links = node_dep.partial_dependency(link_args: true, links: true)
leatd_sources = files('daemon/leatd.c', 'daemon/http.c', 'daemon/metrics.c', 'daemon/notify.c')
leatd_deps = [client_dep, cjson_dep, http_dep, systemd_dep]
leatd = executable('leatd', leatd_sources,
  c_args: version_args + whole_objects, include_directories: [inc_leat, inc_base, inc_dataplane, inc_node, inc_storage],
  dependencies: [leatd_deps, node_links], link_args: whole_program,
  install: true)
# DPDK's libraries would slow each start of leat. It can do without them where link-time optimization drops the
# parts of the node that send.
leat_port_deps = whole_program.length() > 0 ? [] : [node_links]
leat = executable('leat', 'cli/leat.c',
  'cli/common/errors.c', 'cli/common/leat_arguments.c', 'cli/common/leat_input.c', 'cli/common/leat_options.c',
  'cli/common/leat_quorum.c', 'cli/common/leat_text.c', 'cli/common/leat_view.c', 'cli/common/leat_wait.c',
  'cli/common/request_errors.c', 'cli/common/requests.c',
  'cli/records/append_message.c', 'cli/records/append_report.c', 'cli/records/leat_append.c',
  'cli/records/leat_tail.c', 'cli/records/leat_tail_start.c', 'cli/records/tail_output.c', 'cli/records/tail_topic.c',
  'cli/records/verdicts.c',
  'cli/txn/leat_txn.c', 'cli/txn/txn_decisions.c', 'cli/txn/txn_list.c', 'cli/txn/txn_verify.c',
  'cli/log/leat_allow.c', 'cli/log/leat_label.c', 'cli/log/leat_log.c', 'cli/log/leat_look.c', 'cli/log/leat_move.c',
  'cli/log/log_state.c', 'cli/log/log_trim.c',
  'cli/log/leat_tier.c',
  'cli/topic/leat_consumer.c', 'cli/topic/leat_group.c', 'cli/topic/leat_topic.c', 'cli/topic/topic_compact.c',
  'cli/topic/topic_lag.c', 'cli/topic/topic_lookup.c', 'cli/topic/topic_show.c',
  'cli/lock/leat_lock.c', 'cli/lock/lock_keeper.c', 'cli/lock/lock_link.c',
  'cli/node/leat_admin.c', 'cli/node/leat_health.c', 'cli/node/leat_join.c', 'cli/node/leat_node.c',
  'cli/node/leat_status.c',
  'cli/offline/leat_offline.c', 'cli/offline/leat_recover.c', 'cli/offline/leat_replica.c',
  'cli/setup/leat_cert.c', 'cli/setup/leat_config.c',
  'cli/cluster/cluster.c', 'cli/cluster/cluster_change.c', 'cli/cluster/cluster_config.c',
  'cli/cluster/cluster_dir.c', 'cli/cluster/cluster_files.c', 'cli/cluster/cluster_gateways.c',
  'cli/cluster/cluster_process.c', 'cli/cluster/cluster_status.c',
  'cli/backup/backup_chunk.c', 'cli/backup/backup_cipher.c', 'cli/backup/backup_client.c',
  'cli/backup/backup_copy.c', 'cli/backup/backup_images.c', 'cli/backup/backup_labels.c',
  'cli/backup/backup_manifest.c', 'cli/backup/backup_marks.c', 'cli/backup/backup_plan.c',
  'cli/backup/backup_report.c', 'cli/backup/backup_select.c', 'cli/backup/backup_usable.c',
  'cli/backup/leat_backup.c', 'cli/backup/leat_restore.c', 'cli/backup/restore_consumers.c',
  'cli/backup/restore_records.c', 'cli/backup/restore_target.c', 'cli/backup/restore_txn.c',
  'cli/backup/backup_choose.c', 'cli/backup/backup_cut.c', 'cli/backup/backup_decisions.c',
  'cli/backup/backup_pending.c', 'cli/backup/backup_runs.c',
  'cli/backup/restore_markers.c', 'cli/backup/restore_verdicts.c',
  'cli/backup/restore_until.c',
  'cli/doctor/doctor_at_rest.c', 'cli/doctor/doctor_card.c', 'cli/doctor/doctor_disk.c',
  'cli/doctor/doctor_findings.c', 'cli/doctor/doctor_host.c', 'cli/doctor/doctor_links.c',
  'cli/doctor/doctor_pace.c', 'cli/doctor/doctor_peers.c', 'cli/doctor/doctor_store.c',
  'cli/doctor/doctor_system.c', 'cli/doctor/leat_doctor.c',
  c_args: version_args + whole_objects,
  include_directories: [include_directories('cli'), inc_leat, inc_base, inc_client, inc_dataplane, inc_node, inc_storage],
  link_with: [node_libs, dataplane_host_lib, dataplane_pure_lib, replication_lib],
  dependencies: [client_dep, crypto_dep, storage_dep, cjson_dep, yaml_dep, threads_dep, leat_port_deps, dependency('libcrypto'),
    dependency('libssl'), kafka_core_dep],
  link_args: whole_program, install: true)
install_data('cli/leat.bash', rename: 'leat',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
