# SPDX-License-Identifier: Apache-2.0
compat_programs = []
foreach release : ['b7d519a', '5ebc2217', 'ac792840', '2d2b54e3', 'c865fc31', '46ba8c5c', '4cd84a92']
  compat_programs += executable('program-' + release, 'program.c',
    include_directories: include_directories(release / 'include'), link_with: libleat.get_shared_lib())
endforeach
foreach release : ['c865fc31', '46ba8c5c', '4cd84a92']
  compat_programs += executable('tally-' + release, release / 'tally.c', release / 'tally_driver.c',
    include_directories: include_directories(release / 'include', release / 'service'),
    link_with: [libservice, libleat.get_shared_lib()], dependencies: threads_dep)
endforeach
compat_counters = []
foreach release : ['5ebc2217', 'ac792840', '2d2b54e3', 'c865fc31', '46ba8c5c', '4cd84a92']
  compat_counters += executable('counter-' + release, release / 'counter.c',
    include_directories: include_directories(release / 'include', release / 'service'),
    link_with: [libservice, libleat.get_shared_lib()])
endforeach
compat_boot_id = shared_module('boot_id', 'boot_id.c')
foreach pair : [['abi', 'short'], ['data', 'short'], ['data', 'slow'], ['interfaces', 'short'], ['interfaces', 'slow']]
  name = pair[0]
  stage = pair[1]
  test('compat ' + name + (stage == 'slow' ? ', slow' : ''), python, args: files('test_' + name + '.py'),
    depends: [leatd, leat, leat_keeper, leat_grpc, libleat.get_shared_lib(), libservice, compat_boot_id, compat_programs,
              transact, owner],
    env: {'LEAT_BUILD': meson.project_build_root(), 'LEAT_BOOT_ID_PRELOAD': compat_boot_id.full_path(),
          'MALLOC_PERTURB_': '0', 'LEAT_TEST_STAGE': stage},
    protocol: 'tap', timeout: 240, priority: 6, suite: ['compat', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
compat_env = {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}
foreach stage : ['short', 'slow']
  test('compat gateways' + (stage == 'slow' ? ', slow' : ''), python, args: files('test_gateways.py'),
    depends: [leatd, leat, leat_kv, leat_sql, leat_kafka, leat_grpc, libleat.get_shared_lib(), compat_counters,
              compat_programs],
    env: compat_env + {'LEAT_TEST_STAGE': stage}, protocol: 'tap', timeout: 240,
    suite: ['compat', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
test('compat sql upgrade', python, args: files('test_sql_upgrade.py'),
  depends: [leatd, leat, leat_sql, libleat.get_shared_lib()],
  env: compat_env, protocol: 'tap', timeout: 1800, suite: ['compat', 'unsanitized', 'slow'])
foreach name, programs : {'upgrade': [ledger, transact], 'kv upgrade': leat_kv, 'full journal': ledger,
                          'sql turns': leat_sql, 'old topics': owner, 'service upgrade': [tally, libservice],
                          'old processes': [tally, libservice]}
  test('compat ' + name, python, args: files('test_' + name.underscorify() + '.py'),
    depends: [leatd, leat, libleat.get_shared_lib(), programs],
    env: compat_env, protocol: 'tap', timeout: 1800, suite: ['compat', 'unsanitized', 'slow'])
endforeach
