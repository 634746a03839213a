# SPDX-License-Identifier: Apache-2.0
# Two archives: the rooms that meet files and clients (tested against a fake worker), and the
# worker. The worker's needs the port's headers only; what it links with comes once, with the
# executable.
inc_node = include_directories('include')
node_front_deps = [base_dep, dataplane_pure_dep, yaml_dep, cjson_dep, threads_dep]
node_front_sources = files(
  'config.c', 'config_check.c', 'config_values.c', 'config_yaml.c', 'control.c', 'control_events.c', 'control_serve.c',
  'control_limit.c', 'control_socket.c', 'directories.c', 'held.c', 'left.c', 'open_files.c', 'removed.c', 'rings.c', 'shared.c')
node_front_lib = static_library('leat_node_front', node_front_sources, c_args: whole_objects,
  include_directories: inc_node, dependencies: node_front_deps)
node_front_dep = declare_dependency(link_with: node_front_lib, include_directories: inc_node,
  dependencies: node_front_deps)

dataplane_headers = dataplane_dep.partial_dependency(compile_args: true, includes: true)
node_sources = files(
  'absence.c', 'slow_disk.c', 'access.c', 'admin.c', 'arena.c', 'assemble.c', 'boot.c', 'catalogue.c', 'clients.c', 'commands.c', 'forward.c', 'handover.c',
  'heartbeats.c', 'history.c', 'lifecycle.c', 'log.c', 'log_batch.c', 'log_boot.c', 'log_client.c', 'log_life.c', 'logger.c',
  'marks.c', 'node.c', 'operate.c', 'pass.c', 'path.c', 'peers.c', 'repair.c', 'replay.c', 'report.c', 'retention.c', 'send.c', 'status.c', 'submit.c', 'tail.c', 'trace.c', 'worker_logs.c')
node_lib = static_library('leat_node', node_sources, c_args: whole_objects,
  include_directories: inc_node,
  dependencies: [base_dep, dataplane_headers, replication_dep, storage_dep, cjson_dep, threads_dep])
node_dep = declare_dependency(link_with: [node_lib, node_front_lib], include_directories: inc_node,
  dependencies: [base_dep, dataplane_dep, replication_dep, storage_dep, yaml_dep, cjson_dep,
                 threads_dep])
