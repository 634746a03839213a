# SPDX-License-Identifier: Apache-2.0
# The messages of leat.proto, for the remote caller and for leat-grpc.
grpc_libraries = [dependency('libnghttp2'), dependency('libprotobuf-c'), dependency('libssl')]
grpc_messages = custom_target('grpc messages', input: 'leat.proto', output: ['leat.pb-c.c', 'leat.pb-c.h'],
  command: [find_program('protoc-c'), '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
install_data('leat.proto', install_dir: get_option('datadir') / 'leat')
