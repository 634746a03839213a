# SPDX-License-Identifier: Apache-2.0
format_tables = executable('format_tables', 'format_tables.c', include_directories: include_directories('../../client/include', '../../tools/cli'),
  dependencies: [base_dep, dataplane_pure_dep, storage_without_disk_dep])
test('format tables', format_tables, args: [meson.project_source_root() / 'docs/internals/format.md'],
  protocol: 'tap')
