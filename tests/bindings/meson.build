# SPDX-License-Identifier: Apache-2.0
# The stage of each language's short scenarios and linters. Its long scenarios are always in the slow suite.
binding_stages = {}
binding_depends = [leatd, leat, libleat.get_shared_lib()]
binding_short = []
foreach language, stage : binding_stages
  test('bindings ' + language, python, args: [files('test_binding.py'), language, 'short'], depends: binding_depends,
    env: system_env, protocol: 'tap', timeout: 400, priority: 6,
    suite: ['system', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
  test('bindings ' + language + ', slow', python, args: [files('test_binding.py'), language, 'slow'],
    depends: binding_depends, env: system_env, protocol: 'tap', timeout: 900, suite: ['system', 'unsanitized', 'slow'])
  binding_short += stage == 'short' ? [language] : []
endforeach
if binding_short.length() > 1
  test('bindings together', python, args: [files('test_together.py'), binding_short], depends: binding_depends,
    env: system_env, protocol: 'tap', timeout: 400, suite: ['system', 'unsanitized'])
endif
if binding_short.length() < binding_stages.keys().length()
  test('bindings together, slow', python, args: files('test_together.py'), depends: binding_depends,
    env: system_env, protocol: 'tap', timeout: 600, suite: ['system', 'unsanitized', 'slow'])
endif
