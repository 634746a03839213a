# SPDX-License-Identifier: Apache-2.0
foreach name, words : {'deploy': 'install', 'deploy, conversion': 'converted', 'deploy, from 19685c2d': '19685c2d'}
  test(name, python, args: [files('test_deploy.py'), words], depends: [leat, ledger, tally], env: system_env,
    protocol: 'tap', timeout: 2400, suite: ['system', 'unsanitized', 'slow'])
endforeach
test('deploy, standby', python, args: [files('test_deploy.py'), 'standby'], depends: [leat, leatd], env: system_env,
  protocol: 'tap', timeout: 4800, suite: ['system', 'unsanitized', 'slow'])
