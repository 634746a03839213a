# SPDX-License-Identifier: Apache-2.0
test('deploy', python, args: files('test_deploy.py'), depends: [leat, ledger], env: system_env,
  protocol: 'tap', timeout: 2400, suite: ['system', 'unsanitized', 'slow'])
