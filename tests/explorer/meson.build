# SPDX-License-Identifier: Apache-2.0
# Optimised in every build type: the self-test visits some ten million states.
explorer = executable('leat-explorer',
  'election.c', 'events.c', 'invariants.c', 'main.c', 'reduce.c', 'replicate.c', 'rules.c', 'scripts.c',
  'search.c', 'selftest.c', 'storage.c', 'store.c', 'walk.c',
  override_options: ['optimization=3'])

test('explorer', explorer, args: ['--selftest'], protocol: 'tap', timeout: 300, priority: 7,
  suite: ['unsanitized', 'slow'])

membership_explorer = executable('leat-membership',
  'membership/apply.c', 'membership/enabled.c', 'membership/invariants.c', 'command/main.c',
  'membership/options.c', 'membership/print.c', 'membership/quorum.c', 'membership/search.c',
  'membership/selftest.c', 'store.c',
  include_directories: 'membership', implicit_include_directories: false, override_options: ['optimization=3'])

test('explorer-membership', membership_explorer, args: ['--selftest'], protocol: 'tap', timeout: 120,
  suite: ['unsanitized'])
test('explorer-membership-deep', membership_explorer, args: ['--selftest-deep'], protocol: 'tap',
  timeout: 300, priority: 7, suite: ['unsanitized', 'slow'])

transactions_explorer = executable('leat-transactions',
  'transactions/apply.c', 'transactions/enabled.c', 'transactions/invariants.c', 'command/main.c',
  'transactions/options.c', 'transactions/search.c', 'transactions/selftest.c', 'store.c',
  include_directories: 'transactions', implicit_include_directories: false, override_options: ['optimization=3'])

test('explorer-transactions', transactions_explorer, args: ['--selftest'], protocol: 'tap', timeout: 120,
  suite: ['unsanitized'])
test('explorer-transactions-deep', transactions_explorer, args: ['--selftest-deep'], protocol: 'tap',
  timeout: 300, priority: 7, suite: ['unsanitized', 'slow'])
