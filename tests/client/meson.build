# SPDX-License-Identifier: Apache-2.0
client_test_env = environment({'CMOCKA_MESSAGE_OUTPUT': 'TAP',
  'LEAT_EXAMPLE': meson.project_source_root() / 'docs' / 'leat.example.yaml'})

node_private = inc_node_private
client_fake_lib = static_library('leat_client_fake', 'fake_log.c', 'fake_node.c',
  include_directories: node_private, dependencies: [node_front_dep, client_dep])
client_fake_dep = declare_dependency(link_with: client_fake_lib, include_directories: node_private,
  dependencies: [node_front_dep, client_dep])

foreach name : ['config', 'control', 'append', 'delivery', 'identity', 'sequencer', 'reader', 'rollback', 'seek']
  test('client ' + name,
    executable('test_' + name, 'test_' + name + '.c',
      dependencies: [client_fake_dep, cmocka_dep]),
    env: client_test_env, protocol: 'tap', timeout: 60, priority: name == 'reader' ? 4 : 0)
endforeach

foreach name : ['verdicts', 'reopen', 'linger', 'wake']
  test('client ' + name,
    executable('test_' + name, 'test_' + name + '.c', include_directories: inc_client_private,
      dependencies: [client_fake_dep, cmocka_dep]),
    env: client_test_env, protocol: 'tap', timeout: 120)
endforeach

test('client on_demand',
  executable('test_on_demand', 'test_on_demand.c', include_directories: inc_client_private,
    dependencies: [client_fake_dep, cmocka_dep], link_args: '-Wl,--wrap=fallocate64'),
  env: client_test_env, protocol: 'tap', timeout: 120)

test('client read_ahead',
  executable('test_read_ahead', 'test_read_ahead.c', include_directories: inc_client_private,
    dependencies: [client_fake_dep, cmocka_dep], link_args: '-Wl,--wrap=pread64'),
  env: client_test_env, protocol: 'tap', timeout: 120)

test('client group_state',
  executable('test_group_state', 'test_group_state.c', include_directories: inc_client_private,
    dependencies: [client_dep, base_dep, cmocka_dep]),
  env: client_test_env, protocol: 'tap')

test('client bookmark_rules',
  executable('test_bookmark_rules', 'test_bookmark_rules.c', include_directories: inc_client_private,
    dependencies: [client_dep, base_dep, cmocka_dep]),
  env: client_test_env, protocol: 'tap', timeout: 120)

fake_leatd = executable('fake_leatd', 'fake_leatd.c', dependencies: client_fake_dep)
test('client cli', find_program('test_cli.sh'), args: [leat, fake_leatd], env: client_test_env,
  timeout: 180, priority: 4)
