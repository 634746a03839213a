# SPDX-License-Identifier: Apache-2.0
sql_python = find_program('/usr/bin/python3') # it has Debian's PyMySQL
foreach name, suite : {'sql': [], 'sql_restore': ['slow'], 'sql_drivers': ['slow'], 'sql_faults': ['slow']}
  test('apps ' + name, sql_python, args: files('test_' + name + '.py'), depends: [apps_depends, leat_sql],
    env: apps_env, protocol: 'tap', timeout: 900, priority: 5, suite: ['apps', 'unsanitized'] + suite)
endforeach
if get_option('b_sanitize') != 'none'
  test('sanitized gateways, sql', sql_python, args: files('test_sql.py'), depends: leat_sql,
    env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 900,
    suite: ['nodes', 'unsanitized'])
endif
