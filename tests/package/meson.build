# SPDX-License-Identifier: Apache-2.0
test('package', python, args: files('test_package.py'),
  depends: [libleat.get_shared_lib(), libleat.get_static_lib(), leatd, leat, logbench, libservice, leat_keeper,
    leat_grpc, leat_kafka, leat_kv, leat_sql],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 120, priority: 6, suite: ['system', 'unsanitized'])
