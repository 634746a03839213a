# SPDX-License-Identifier: Apache-2.0
test('gates', python, args: files('test_gates.py'), protocol: 'tap', timeout: 60, priority: 3, suite: 'unsanitized')
test('test runner', find_program('test_runner.py'), protocol: 'tap', suite: 'unsanitized')
test('test figures', find_program('test_figures.py'), protocol: 'tap', suite: ['unsanitized', 'slow'])
test('test scripts', find_program('test_scripts.py'), protocol: 'tap', suite: 'unsanitized')
