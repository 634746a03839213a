# SPDX-License-Identifier: Apache-2.0
inc_base = include_directories('include')
base_sources = files(
  'layout/access.c', 'assert.c', 'layout/batch.c', 'crc.c', 'layout/decompress.c', 'system/descriptors.c', 'error.c', 'layout/frame.c', 'histogram.c',
  'layout/label.c', 'layout/lineage.c', 'layout/log_names.c', 'layout/membership.c', 'system/pages.c', 'text/parse.c', 'text/parse_instant.c', 'text/parse_option.c',
  'layout/pack.c', 'layout/records.c', 'rng.c', 'system/spool.c', 'system/stack.c', 'text/arguments.c', 'text/printable.c', 'text/suggest.c',
  'layout/grants.c', 'scatter.c', 'layout/segment_check.c', 'layout/tier.c', 'layout/topic_frame.c', 'layout/txn.c', 'uuid.c')
codec_deps = [dependency('zlib'), dependency('snappy'), dependency('liblz4'), dependency('libzstd')]
base_lib = static_library('leat_base', base_sources, c_args: whole_objects,
  include_directories: [inc_leat, inc_base], dependencies: [isal_dep, codec_deps], pic: true)
base_dep = declare_dependency(link_with: base_lib, include_directories: [inc_leat, inc_base],
  dependencies: [isal_dep, codec_deps])
# Apart from the rest, because libleat must not depend on cJSON or libmicrohttpd.
json_lib = static_library('leat_json', 'text/json.c', include_directories: [inc_leat, inc_base], dependencies: libcjson_dep)
cjson_dep = declare_dependency(link_with: json_lib, include_directories: inc_base, dependencies: libcjson_dep)
http_dep = declare_dependency(link_with: static_library('leat_http', 'system/http.c', include_directories: inc_base,
  dependencies: dependency('libmicrohttpd')))
