# SPDX-License-Identifier: Apache-2.0
# Optimised in every build type: the self-test visits some ten million states.
explorer = executable('leat-explorer',
  'election.c', 'events.c', 'invariants.c', 'main.c', 'reduce.c', 'replicate.c', 'rules.c', 'scripts.c',
  'search.c', 'selftest.c', 'storage.c', 'walk.c',
  override_options: ['optimization=3'])

test('explorer', explorer, args: ['--selftest'], protocol: 'tap', timeout: 300, priority: 7,
  suite: ['unsanitized', 'slow'])
