# SPDX-License-Identifier: Apache-2.0
version_args = ['-DLEAT_VERSION="@0@"'.format(meson.project_version())]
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
leat = executable('leat', 'cli/leat.c', 'cli/leat_admin.c', 'cli/leat_allow.c', 'cli/leat_append.c', 'cli/leat_input.c',
  'cli/leat_log.c', 'cli/leat_look.c', 'cli/leat_offline.c', 'cli/leat_options.c', 'cli/leat_replica.c',
  'cli/leat_status.c', 'cli/leat_tail.c', 'cli/leat_text.c',
  'cli/leat_arguments.c', 'cli/leat_quorum.c', 'cli/leat_tail_start.c',
  'cli/leat_health.c', 'cli/leat_join.c', 'cli/leat_move.c', 'cli/leat_node.c', 'cli/leat_recover.c', 'cli/leat_view.c', 'cli/leat_wait.c',
  'cli/backup_marks.c', 'cli/backup_plan.c', 'cli/restore_txn.c',
  'cli/backup_chunk.c', 'cli/backup_cipher.c', 'cli/doctor_at_rest.c', 'cli/backup_manifest.c', 'cli/backup_report.c', 'cli/leat_backup.c', 'cli/leat_restore.c',
  'cli/backup_copy.c', 'cli/backup_select.c', 'cli/backup_usable.c', 'cli/restore_target.c',
  'cli/restore_records.c', 'cli/restore_until.c', 'cli/restore_consumers.c',
  'cli/doctor_card.c', 'cli/doctor_disk.c', 'cli/doctor_host.c', 'cli/doctor_peers.c', 'cli/leat_config.c',
  'cli/leat_doctor.c', 'cli/doctor_links.c', 'cli/leat_cert.c',
  'cli/append_message.c', 'cli/append_report.c', 'cli/leat_consumer.c', 'cli/leat_topic.c', 'cli/leat_txn.c',
  'cli/tail_output.c', 'cli/tail_topic.c', 'cli/txn_list.c', 'cli/txn_decisions.c', 'cli/txn_verify.c',
  'cli/leat_lock.c', 'cli/lock_keeper.c', 'cli/lock_link.c',
  'cli/cluster_change.c', 'cli/cluster_gateways.c', 'cli/cluster_config.c',
  'cli/cluster.c', 'cli/cluster_dir.c', 'cli/cluster_files.c', 'cli/cluster_process.c', 'cli/cluster_status.c',
  c_args: version_args + whole_objects, include_directories: [inc_leat, inc_base, inc_client, inc_dataplane, inc_node, inc_storage],
  link_with: [node_libs, dataplane_host_lib, dataplane_pure_lib, replication_lib],
  dependencies: [client_dep, crypto_dep, storage_dep, cjson_dep, yaml_dep, threads_dep, leat_port_deps, dependency('libcrypto'),
    dependency('libssl')],
  link_args: whole_program, install: true)
install_data('cli/leat.bash', rename: 'leat',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
