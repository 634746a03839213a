# SPDX-License-Identifier: Apache-2.0
binding_depends = [leatd, leat, libleat.get_shared_lib(), libservice]
foreach language : ['go', 'java', 'python', 'rust']
  test('bindings ' + language, python, args: [files('test_binding.py'), language, 'short'], depends: binding_depends,
    env: system_env, protocol: 'tap', timeout: 400, priority: 6, suite: ['system', 'unsanitized'])
  foreach part : ['slow', 'crossed']
    test('bindings ' + language + ', ' + part, python, args: [files('test_binding.py'), language, part],
      depends: binding_depends, env: system_env, protocol: 'tap', timeout: 900, suite: ['system', 'unsanitized', 'slow'])
  endforeach
endforeach
foreach language : ['c', 'go', 'java', 'python', 'rust']
  foreach library : ['kept', 'upgraded']
    test('bindings ' + language + ', ' + library, python, args: [files('test_released.py'), language, library],
      depends: binding_depends + [leat_keeper, leat_grpc], env: system_env, protocol: 'tap', timeout: 900,
      suite: ['system', 'unsanitized', 'slow'])
  endforeach
endforeach
foreach stage : ['short', 'slow']
  test('bindings c++' + (stage == 'slow' ? ', slow' : ''), python, args: files('test_cpp.py'), depends: binding_depends,
    env: {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0', 'LEAT_TEST_STAGE': stage}, protocol: 'tap',
    timeout: 400, priority: 6, suite: ['system', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
test('bindings together', python, args: files('test_together.py'), depends: binding_depends,
  env: system_env, protocol: 'tap', timeout: 400, suite: ['system', 'unsanitized'])
