# SPDX-License-Identifier: Apache-2.0
foreach name, suite : {'sql': [], 'sql_formats': [], 'sql_restore': ['slow'], 'sql_drivers': ['slow'],
                       'sql_waits': [], 'sql_plans': [], 'sql_exporter': ['slow'],
                       'sql_schema': [], 'sql_alchemy': ['slow'], 'sql_wordpress': ['slow'],
                       'sql_faults': ['slow'], 'sql_tools': ['slow'], 'sql_mariadb': ['slow'], 'sql_trim': ['slow']}
  test('apps ' + name, python, args: files('test_' + name + '.py'), depends: [apps_depends, leat_sql],
    env: apps_env, protocol: 'tap', timeout: 900, priority: 5,
    suite: ['apps', 'unsanitized'] + suite)
endforeach
test('apps sql_django', python, args: files('test_sql_django.py'), depends: [apps_depends, leat_sql],
  env: apps_env, protocol: 'tap', timeout: 1800, priority: 5, suite: ['apps', 'unsanitized', 'slow'])
test('apps sql_compare', python, args: files('compare.py'), depends: [apps_depends, leat_sql],
  env: apps_env, protocol: 'tap', timeout: 900, priority: 5, suite: ['apps', 'unsanitized', 'slow'])
if get_option('b_sanitize') != 'none'
  foreach name : ['sql', 'sql_formats', 'sql_waits', 'sql_plans', 'sql_schema']
    test('sanitized gateways, ' + name, python, args: files('test_' + name + '.py'), depends: leat_sql,
      env: {'LEAT_GATEWAYS': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 900,
      suite: ['nodes', 'unsanitized'])
  endforeach
endif
