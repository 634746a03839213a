# SPDX-License-Identifier: Apache-2.0
inc_base = include_directories('include')
base_sources = files(
  'access.c', 'assert.c', 'batch.c', 'crc.c', 'decompress.c', 'descriptors.c', 'error.c', 'frame.c', 'histogram.c',
  'label.c', 'lineage.c', 'log_names.c', 'membership.c', 'pages.c', 'parse.c', 'parse_instant.c', 'parse_option.c',
  'pack.c', 'records.c', 'rng.c', 'spool.c', 'stack.c', 'suggest.c',
  'grants.c', 'scatter.c', 'segment_check.c', 'tier.c', 'topic_frame.c', 'txn.c', 'uuid.c')
codec_deps = [dependency('zlib'), dependency('snappy'), dependency('liblz4'), dependency('libzstd')]
base_lib = static_library('leat_base', base_sources, c_args: whole_objects,
  include_directories: [inc_leat, inc_base], dependencies: [isal_dep, codec_deps], pic: true)
base_dep = declare_dependency(link_with: base_lib, include_directories: [inc_leat, inc_base],
  dependencies: [isal_dep, codec_deps])
# Apart from the rest, because libleat must not depend on cJSON or libmicrohttpd.
json_lib = static_library('leat_json', 'json.c', include_directories: [inc_leat, inc_base], dependencies: libcjson_dep)
cjson_dep = declare_dependency(link_with: json_lib, include_directories: inc_base, dependencies: libcjson_dep)
http_dep = declare_dependency(link_with: static_library('leat_http', 'http.c', include_directories: inc_base,
  dependencies: dependency('libmicrohttpd')))
