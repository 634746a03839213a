# SPDX-License-Identifier: Apache-2.0
# Do not enter logbench/ with subdir(): its build folder would collide with the program build/bench/logbench.
logbench = executable('logbench', 'cpu.c', 'logbench/breakdown.c', 'logbench/cluster.c', 'logbench/failover.c',
  'logbench/grow.c', 'logbench/members.c', 'logbench/move.c', 'logbench/rebuild.c', 'logbench/cache.c', 'logbench/tier.c',
  'logbench/many.c', 'logbench/call.c', 'logbench/call_load.c', 'logbench/compare.c', 'logbench/deployed.c',
  'logbench/echo.c', 'logbench/findings.c', 'logbench/hdr.c', 'logbench/input.c', 'logbench/intervals.c',
  'logbench/html.c', 'logbench/length.c', 'logbench/limits.c', 'logbench/load.c', 'logbench/logbench.c',
  'logbench/logs.c', 'logbench/network.c', 'logbench/option_values.c', 'logbench/options.c', 'logbench/parts.c', 'logbench/place.c', 'logbench/report.c',
  'logbench/scratch.c', 'logbench/standard.c', 'logbench/sustain.c', 'logbench/sweep.c', 'logbench/tail.c', 'logbench/txn.c',
  'logbench/topics.c', 'logbench/topics_compact.c', 'logbench/topics_group.c', 'logbench/usage.c', 'logbench/switch.c',
  dependencies: [client_dep, base_dep, dataplane_dep, storage_dep, cjson_dep, s3_dep, launch_dep, threads_dep, service_dep,
    dependency('zlib'), cc.find_library('m')],
  c_args: version_args + whole_objects, link_args: whole_program, install: true)
micro_model = files('microbench/micro_node.c', 'microbench/micro_port.c', 'microbench/micro_disk.c')
micro_common = {'link_with': node_libs, 'include_directories': [inc_node, inc_node_private],
  'dependencies': [crypto_dep, dataplane_pure_dep, replication_dep, storage_without_disk_dep, yaml_dep, numa_dep, cjson_dep, threads_dep]}
micro_ops = executable('micro_ops', 'microbench/micro_ops.c', 'microbench/micro_core.c', micro_model,
  build_by_default: with_tests, c_args: whole_objects, link_args: optimizing_link, kwargs: micro_common)
micro_rack = executable('micro_rack', 'microbench/micro_rack.c', micro_model, build_by_default: with_tests,
  c_args: whole_objects + ['-DMICRO_RACK'], link_args: optimizing_link + ['-Wl,--wrap=memcpy,--wrap=memmove'],
  kwargs: micro_common)
executable('cipher', 'cipher.c', dependencies: [crypto_aead_dep, libcrypto_dep], build_by_default: with_tests)
if get_option('compare')
  subdir('compare')
endif

# Linked as a binding is.
bindings_c = executable('bindings_c', 'bindings_c.c', include_directories: inc_leat,
  link_with: libleat.get_shared_lib(), build_by_default: with_tests)
micro_client = executable('micro_client', 'microbench/micro_client.c', include_directories: inc_leat,
  link_with: libleat.get_shared_lib(), build_by_default: with_tests)

# The nodes are optimized as a whole, like leatd. The benchmark's own files are not, so that none of their instructions
# is inlined into a node and counted. Two of them see private headers whose names collide with the node's.
latency_wire = static_library('latency_wire', 'latency/wire.c', build_by_default: false,
  include_directories: [inc_dataplane, inc_dataplane_private], dependencies: [base_dep, dpdk_compile_dep])
latency_journal = static_library('latency_journal', 'latency/journal.c', build_by_default: false,
  include_directories: [inc_storage, include_directories('../storage')], dependencies: base_dep)
latency = executable('latency', 'latency/causes.c', 'latency/clock.c', 'latency/cluster.c',
  'latency/count_append.c', 'latency/count_timers.c', 'latency/events.c', 'latency/floor.c', 'latency/leader_thread.c',
  'latency/main.c', 'latency/profile.c', 'latency/report.c', 'latency/timing.c', 'latency/tracer.c', 'latency/users.c',
  c_args: '-DLATENCY_LEAT="@0@"'.format(leat.full_path()), include_directories: [inc_leat, inc_service, inc_node_private],
  link_with: [latency_wire, latency_journal, libleat.get_shared_lib(), libservice], dependencies: [node_dep, launch_dep],
  link_args: optimizing_link, build_by_default: with_tests)
