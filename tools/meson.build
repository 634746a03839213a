# SPDX-License-Identifier: Apache-2.0
version_args = ['-DLEAT_VERSION="@0@"'.format(meson.project_version())]
# They link with all that a node is, and see the headers of their row in ARCHITECTURE.md.
node_links = node_dep.partial_dependency(link_args: true, links: true)
leatd = executable('leatd', 'leatd.c', c_args: version_args + whole_objects,
  include_directories: [inc_leat, inc_base, inc_dataplane, inc_node], dependencies: node_links, link_args: whole_program,
  install: true)
leat = executable('leat', 'leat.c', 'leat_admin.c', 'leat_allow.c', 'leat_append.c', 'leat_input.c', 'leat_log.c', 'leat_look.c',
  'leat_offline.c', 'leat_options.c', 'leat_replica.c', 'leat_status.c', 'leat_tail.c', 'leat_text.c',
  c_args: version_args + whole_objects, include_directories: [inc_leat, inc_base, inc_dataplane, inc_node, inc_storage],
  dependencies: [client_dep, node_links, cjson_dep], link_args: whole_program, install: true)
install_data('leat.bash', rename: 'leat',
  install_dir: get_option('datadir') / 'bash-completion' / 'completions')
