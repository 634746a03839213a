# SPDX-License-Identifier: Apache-2.0
test('style', find_program('style.sh'), args: [meson.project_source_root()], protocol: 'tap',
  timeout: 120, suite: 'unsanitized')
test('docs', find_program('docs.py'), protocol: 'tap', suite: 'unsanitized')
test('docs of the APIs', find_program('api_pages.py'), protocol: 'tap', suite: 'unsanitized')
test('docs, C examples of the man pages', find_program('man_code.py'), protocol: 'tap', suite: 'unsanitized')
test('docs as a site', find_program('manual.py'), protocol: 'tap', timeout: 120, suite: 'unsanitized')
# The static analyzer reads only the files that changed since the last release. The soak's job reads all.
test('lint', find_program('../../tools/lint.py'), args: ['--quick', '--build', meson.project_build_root()],
  protocol: 'tap', timeout: 600, priority: 9, suite: 'unsanitized')
test('lint, every file analyzed', find_program('../../tools/lint.py'), args: ['--build', meson.project_build_root()],
  protocol: 'tap', timeout: 600, priority: 9, suite: ['unsanitized', 'long'])
test('lint itself', find_program('test_lint.py'), protocol: 'tap', timeout: 600, suite: ['unsanitized', 'slow'])
test('layers', find_program('layers.py'), args: [meson.project_build_root()], protocol: 'tap',
  depends: [node_libs, storage_lib, storage_disk_lib, libleat.get_static_lib(), leat, leatd, leat_keeper, leat_grpc, leat_kafka, leat_kv, leat_sql],
  suite: 'unsanitized')
test('storage ownership', find_program('storage.py'), protocol: 'tap', suite: 'unsanitized')
test('systemd units', find_program('units.py'), protocol: 'tap', suite: 'unsanitized')
