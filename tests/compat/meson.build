# SPDX-License-Identifier: Apache-2.0
compat_programs = []
foreach release : ['b7d519a']
  compat_programs += executable('program-' + release, 'program.c',
    include_directories: include_directories(release / 'include'), link_with: libleat.get_shared_lib())
endforeach
compat_boot_id = shared_module('boot_id', 'boot_id.c')
foreach name : ['abi', 'data', 'interfaces']
  test('compat ' + name, python, args: files('test_' + name + '.py'),
    depends: [leatd, leat, libleat.get_shared_lib(), compat_boot_id, compat_programs, transact],
    env: {'LEAT_BUILD': meson.project_build_root(), 'LEAT_BOOT_ID_PRELOAD': compat_boot_id.full_path(),
          'MALLOC_PERTURB_': '0'},
    protocol: 'tap', timeout: 240, suite: ['compat', 'unsanitized'])
endforeach
