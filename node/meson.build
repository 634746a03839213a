# SPDX-License-Identifier: Apache-2.0
# One archive for each folder, from the bottom up. A folder sees its own headers and those of the
# folders before it, but not worker.h. The worker needs the port's headers only; what it links
# with comes once, with the executable.
node_folders = {
  'config': ['config.c', 'config_addresses.c', 'config_check.c', 'config_error.c', 'config_file.c', 'config_listen.c',
             'config_net.c', 'config_values.c', 'config_yaml.c', 'directories.c', 'open_files.c'],
  'common': ['conflicts.c', 'held.c', 'locality.c', 'logger.c', 'pause.c', 'shared.c', 'verdict.c', 'waiting.c'],
  'catalogue': ['access.c', 'catalogue.c', 'catalogue_state.c', 'changes.c', 'directory.c', 'placement.c', 'plan.c',
                'planner.c', 'forced.c', 'forced_plan.c', 'forks.c', 'guards.c', 'labels.c', 'racks.c', 'rebalance.c',
                'tally.c', 'topic_apply.c', 'topic_judge.c'],
  'peer': ['conflict.c', 'gate.c', 'hello.c', 'items.c', 'marks.c', 'outsiders.c', 'path.c', 'peers.c', 'probe.c',
           'configured.c', 'monitor.c', 'monitor_link.c', 'monitor_report.c', 'monitor_times.c', 'monitor_train.c',
           'relay.c', 'replay.c',
           'roster.c', 'route.c', 'seal.c', 'transport.c', 'transport_budget.c', 'transport_repair.c'],
  'secure': ['attempt.c', 'handshaker.c', 'requirement.c', 'sessions.c'],
  'log': ['append/log_access.c', 'append/log_batch.c', 'append/log_client.c', 'append/log_pack.c',
          'append/log_service.c', 'leaders/absence.c', 'leaders/balance.c', 'leaders/campaigns.c', 'leaders/fitness.c',
          'log.c', 'members/base_config.c', 'members/members.c', 'members/peer_changes.c',
          'members/reconfigure.c', 'members/reports.c', 'members/usage.c',
          'memory/arena.c', 'memory/dma.c',
          'memory/pager.c', 'memory/pages.c', 'memory/pages_fold.c', 'memory/pages_free.c', 'memory/pages_share.c',
          'memory/pool.c', 'memory/revocation.c',
          'replicate/assemble.c', 'replicate/cut.c', 'replicate/gap_repair.c', 'replicate/heartbeats.c', 'replicate/history.c',
          'replicate/links.c', 'replicate/send.c', 'segments/catch_up.c',
          'segments/fetch_ask.c', 'segments/fetch_serve.c', 'segments/first.c',
          'segments/holds.c', 'segments/repair.c', 'segments/retention.c', 'segments/stand_in.c', 'segments/tiering.c',
          'walks.c', 'worker_logs.c'],
  'txn': ['decide.c', 'drain.c', 'fetch.c', 'prepare.c', 'route.c', 'votes.c', 'waits.c'],
  'backup': ['cut_answer.c', 'cut_coordinate.c'],
  'request': ['admin.c', 'clients.c', 'cluster.c', 'complete.c', 'doorbells.c', 'forward.c', 'handover.c', 'inbox.c', 'intake.c', 'raise.c', 'operate.c',
              'bursts.c', 'reassembly.c', 'session.c', 'submit.c', 'tail.c', 'topics.c'],
  'control': ['audit.c', 'control.c', 'control_cut.c', 'control_limit.c', 'control_memfd.c', 'control_serve.c',
              'control_channels.c', 'control_rings.c', 'control_socket.c', 'left.c',
              'rings.c', 'segments.c', 'segments_table.c', 'status_cluster.c', 'status_json.c',
              'status_speeds.c', 'touch.c'],
  # apply/ and lifecycle/ see the worker too, so they are part of its archive.
  '.': ['apply/apply.c', 'lifecycle/caches.c', 'lifecycle/expulsion.c', 'lifecycle/lifecycle.c', 'lifecycle/lifecycle_place.c',
        'lifecycle/lifecycle_arenas.c', 'lifecycle/lifecycle_stand_in.c',
        'lifecycle/log_boot.c', 'lifecycle/log_life.c', 'lifecycle/mirrors.c', 'lifecycle/removed.c',
        'boot.c', 'chores.c', 'commands.c', 'format.c', 'helper.c', 'lane.c', 'node.c', 'pass.c', 'port_config.c', 'preflight.c',
        'promote.c', 'receive.c', 'recover.c', 'port_alone.c', 'rejoin.c', 'report.c', 'sleep.c', 'status.c',
        'status_leaders.c', 'status_view.c', 'trace.c'],
}
inc_node = include_directories('include')
dataplane_headers = dataplane_dep.partial_dependency(compile_args: true, includes: true)
inc_node_private = [inc_crypto]
node_sources = []
node_libs = []
node_lib_of = {}
foreach folder : ['config', 'common', 'catalogue', 'peer', 'secure', 'log', 'txn', 'backup', 'request', 'control', '.']
  inc_node_private += folder == '.' ? include_directories('.', 'lifecycle') : include_directories(folder)
  foreach part : folder == 'log' ? ['append', 'leaders', 'members', 'memory', 'replicate', 'segments'] : []
    inc_node_private += include_directories(folder / part)
  endforeach
  sources = []
  foreach name : node_folders[folder]
    sources += files(folder / name)
  endforeach
  lib = static_library(folder == '.' ? 'leat_node' : 'leat_node_' + folder, sources, c_args: whole_objects,
    include_directories: [inc_node, inc_node_private], implicit_include_directories: false,
    dependencies: [base_dep, dataplane_headers, replication_dep, storage_dep, yaml_dep, numa_dep, cjson_dep, threads_dep])
  node_sources += sources
  node_libs = [lib] + node_libs
  node_lib_of += {folder: lib}
endforeach

# What meets files and clients, which is tested against a fake worker.
node_front_dep = declare_dependency(link_with: [node_lib_of['control'], node_lib_of['common'], node_lib_of['config']],
  include_directories: inc_node, dependencies: [base_dep, dataplane_pure_dep, yaml_dep, numa_dep, cjson_dep, threads_dep])
node_dep = declare_dependency(link_with: node_libs, include_directories: inc_node,
  dependencies: [base_dep, crypto_dep, dataplane_dep, replication_dep, storage_dep, yaml_dep, numa_dep, cjson_dep,
                 threads_dep])
