# SPDX-License-Identifier: Apache-2.0
test('guide', python, args: files('test_guide.py'),
  depends: [libleat.get_shared_lib(), libservice, leatd, leat, leat_keeper],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 180, is_parallel: false, suite: ['system', 'unsanitized'])
test('guide to the order book', python, args: [files('test_guide.py'), 'start/order-book'],
  depends: [libleat.get_shared_lib(), libservice, leatd, leat, leat_keeper, leat_grpc],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 180, is_parallel: false, suite: ['system', 'unsanitized'])
test('runbooks', python, args: [files('test_guide.py'), 'operate/operations', 'operate/upgrades', 'operate/backup'],
  depends: [leatd, leat, leat_keeper],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 300, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
test('standby page', python, args: [files('test_guide.py'), 'operate/standby'], depends: [leatd, leat, leat_keeper],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 120, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
test('topics page', python, args: [files('test_guide.py'), 'develop/topics'], depends: [leatd, leat, leat_keeper],
  env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
  protocol: 'tap', timeout: 120, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
foreach page : ['debugging', 'recipes']
  test('guide to ' + page, python, args: [files('test_guide.py'), 'develop/' + page],
    depends: [libleat.get_shared_lib(), libservice, leatd, leat, leat_keeper],
    env: environment({'LEAT_SOURCE': meson.project_source_root(), 'LEAT_BUILD': meson.project_build_root()}),
    protocol: 'tap', timeout: 180, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
endforeach
