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
# System tests of disks and power cuts, repeated on threads: a script, words of its tests' names, and more suites.
foreach name, run : {
    'power cut': ['../system/storage/test_failure.py', ['the rack loses power'], []],
    'failure': ['../system/storage/test_failure.py', ['follower loses power', 'leader loses power', 'from disk'], ['slow']],
    'append': ['../system/clients/test_append.py', ['power cuts'], ['slow']],
    'storage': ['../system/storage/test_storage.py', [], ['slow']],
    'disk': ['../system/storage/test_disk.py', ['one disk of three', 'read-only', 'writes fail', 'stuck'], ['slow']],
    'rollback': ['test_rollback.py', [], ['slow']]}
  test('system ' + name + ' on threads', python, args: [files('../without_io_uring.py'), python.full_path(), files(run[0]), run[1]],
    depends: [system_depends, faultcalls], env: system_env, protocol: 'tap', timeout: 400, suite: ['system', 'unsanitized'] + run[2])
endforeach
if fuse_dep.found()
  faultdisk = executable('faultdisk', 'faultdisk.c', dependencies: [base_dep, fuse_dep, threads_dep])
  test('chaos', python, args: [files('run'), '--minutes', '1'],
    depends: [leatd, leat, ledger, hostile, tails, libleat.get_shared_lib(), faultswitch, faultdisk,
      faultcalls, smallpools],
    env: system_env, timeout: 900, is_parallel: false, suite: ['long', 'unsanitized'])
endif
