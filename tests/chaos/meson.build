# SPDX-License-Identifier: Apache-2.0
# What stands between a node and its libraries, and a node that is linked with it (test_harness.py tries both).
faultcalls = shared_module('faultcalls', 'faultcalls.c', name_prefix: '', dependencies: [base_dep, uring_dep],
  c_args: '-fvisibility=default')
smallpools = executable('smallpools', leatd_sources, 'smallpools.c', c_args: version_args,
  link_args: '-Wl,--wrap=rte_mempool_create_empty', dependencies: [node_dep, leatd_deps])
fuse_dep = dependency('fuse3', required: false) # a test package (tools/deps.sh --all-tests)
faultswitch = executable('faultswitch', 'faultswitch.c', dependencies: [base_dep])
test('chaos harness', python, args: files('test_harness.py'),
  depends: [leatd, leat, ledger, faultcalls, smallpools], env: system_env, protocol: 'tap',
  timeout: 120, is_parallel: false, suite: ['system', 'unsanitized', 'slow'])
test('system rollback', python, args: files('test_rollback.py'),
  depends: [leatd, leat, sequencer, faultcalls, libleat.get_shared_lib()], env: system_env, protocol: 'tap',
  timeout: 120, suite: ['system', 'unsanitized'])
if fuse_dep.found()
  faultdisk = executable('faultdisk', 'faultdisk.c', dependencies: [base_dep, fuse_dep, threads_dep])
  test('chaos', python, args: [files('run'), '--minutes', '1'],
    depends: [leatd, leat, ledger, hostile, tails, libleat.get_shared_lib(), faultswitch, faultdisk,
      faultcalls, smallpools],
    env: system_env, timeout: 900, is_parallel: false, suite: ['long', 'unsanitized'])
endif
