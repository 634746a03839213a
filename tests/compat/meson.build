# SPDX-License-Identifier: Apache-2.0
previous = '4cd84a92'
previous_headers = include_directories(previous / 'include', previous / 'service')
compat_programs = [
  executable('program-previous', 'program.c', include_directories: previous_headers,
    link_with: libleat.get_shared_lib()),
  executable('tally-previous', previous / 'tally.c', previous / 'tally_driver.c', include_directories: previous_headers,
    link_with: [libservice, libleat.get_shared_lib()], dependencies: threads_dep),
  executable('counter-previous', previous / 'counter.c', include_directories: previous_headers,
    link_with: [libservice, libleat.get_shared_lib()])]
compat_boot_id = shared_module('boot_id', 'boot_id.c')
foreach pair : [['abi', 'short'], ['data', 'short'], ['data', 'slow'], ['interfaces', 'short']]
  name = pair[0]
  stage = pair[1]
  test('compat ' + name + (stage == 'slow' ? ', slow' : ''), python, args: files('test_' + name + '.py'),
    depends: [leatd, leat, leat_keeper, leat_grpc, libleat.get_shared_lib(), libservice, compat_boot_id, compat_programs,
              transact, owner],
    env: {'LEAT_BUILD': meson.project_build_root(), 'LEAT_BOOT_ID_PRELOAD': compat_boot_id.full_path(),
          'MALLOC_PERTURB_': '0', 'LEAT_TEST_STAGE': stage},
    protocol: 'tap', timeout: stage == 'slow' ? 900 : 240, priority: 6,
    suite: ['compat', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
compat_env = {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}
foreach stage : ['short', 'slow']
  test('compat gateways' + (stage == 'slow' ? ', slow' : ''), python, args: files('test_gateways.py'),
    depends: [leatd, leat, leat_kv, leat_sql, leat_kafka, leat_grpc, libleat.get_shared_lib(), compat_programs],
    env: compat_env + {'LEAT_TEST_STAGE': stage}, protocol: 'tap', timeout: 240,
    suite: ['compat', 'unsanitized'] + (stage == 'slow' ? ['slow'] : []))
endforeach
foreach name, programs : {'upgrade': [ledger, transact], 'kv upgrade': leat_kv, 'sql upgrade': leat_sql}
  test('compat ' + name, python, args: files('test_' + name.underscorify() + '.py'),
    depends: [leatd, leat, libleat.get_shared_lib(), programs],
    env: compat_env, protocol: 'tap', timeout: 1800, suite: ['compat', 'unsanitized', 'slow'])
endforeach
