# SPDX-License-Identifier: Apache-2.0
grpc_health_messages = custom_target('grpc health messages', input: 'health.proto',
  output: ['health.pb-c.c', 'health.pb-c.h'],
  command: [find_program('protoc-c'), '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
grpc_reflection_messages = custom_target('grpc reflection messages', input: 'reflection.proto',
  output: ['reflection.pb-c.c', 'reflection.pb-c.h'],
  command: [find_program('protoc-c'), '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
# What reflection serves, with the comments.
grpc_descriptor_set = custom_target('grpc descriptor set', output: 'descriptors.pb',
  depend_files: ['health.proto', '../../service/remote/leat.proto'],
  command: [find_program('protoc-c'), '--proto_path=@CURRENT_SOURCE_DIR@', '--proto_path=@SOURCE_ROOT@/service/remote',
    '--include_source_info', '--descriptor_set_out=@OUTPUT@', 'leat.proto', 'health.proto'])
# The parsers do no I/O. The fuzz target links them alone.
grpc_core_deps = [gateway_core_dep, apps_crypto_dep, dependency('libprotobuf-c')]
grpc_core_dep = declare_dependency(include_directories: include_directories('.'), dependencies: grpc_core_deps,
  sources: [grpc_messages[1], grpc_health_messages[1], grpc_reflection_messages[1]],
  link_with: static_library('grpc_core', 'head.c', 'message.c', grpc_messages, grpc_health_messages,
    grpc_reflection_messages, dependencies: grpc_core_deps))
leat_grpc = executable('leat-grpc', 'main.c', 'call.c', 'client.c', 'health.c', 'logins.c', 'query.c', 'reflection.c',
  'request.c', 'session_stream.c', 'sessions.c', 'shared_output.c', 'shared_slots.c', 'shared_stream.c', 'stream.c',
  'targets.c', grpc_descriptor_set, c_args: '--embed-dir=apps/grpc',
  include_directories: inc_service_private, dependencies: [grpc_core_dep, gateway_dep, grpc_libraries], install: true)
