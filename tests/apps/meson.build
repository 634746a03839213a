# SPDX-License-Identifier: Apache-2.0
apps_env = {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}
apps_depends = [leatd, leat, libleat.get_shared_lib()]

if fs.is_file('sql' / 'meson.build')
  subdir('sql')
endif
