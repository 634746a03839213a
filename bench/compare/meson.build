# SPDX-License-Identifier: Apache-2.0
# The load clients of bench/compare.sh: -Dcompare=true, with tools/deps.sh --compare.
add_languages('cpp', native: false)
uv_dep = dependency('libuv')
load = files('load.c', '../cpu.c')
executable('compare_raft', 'raft.c', load, dependencies: [base_dep, uv_dep, cc.find_library('raft')])
executable('compare_nats', 'nats.c', load, dependencies: [base_dep, cc.find_library('nats')])
executable('compare_redis', 'redis.c', load, dependencies: [base_dep, uv_dep, dependency('hiredis')])
executable('compare_cache', 'cache.c', load, dependencies: [base_dep, dependency('hiredis')])
protoc = find_program('protoc')
load_lib = static_library('compare_load', load, dependencies: base_dep)
foreach name : ['etcd', 'etcd_lock']
  proto = custom_target(name + '_proto', input: name + '.proto',
    output: [name + '.pb.cc', name + '.pb.h', name + '.grpc.pb.cc', name + '.grpc.pb.h'],
    command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
      '--plugin=protoc-gen-grpc=' + find_program('grpc_cpp_plugin').full_path(), '@INPUT@'])
  executable('compare_' + name, name + '.cc', proto, link_with: load_lib,
    dependencies: [base_dep, dependency('grpc++'), dependency('protobuf')],
    cpp_args: '-std=c++23', override_options: ['warning_level=1', 'werror=false'])
endforeach
