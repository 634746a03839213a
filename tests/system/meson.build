# SPDX-License-Identifier: Apache-2.0
ledger = executable('ledger', 'ledger.c', dependencies: [client_dep, base_dep, threads_dep])
abuse = executable('abuse', 'abuse.c', dependencies: [client_dep])
hostile = executable('hostile', 'hostile.c', 'hostile_socket.c', dependencies: [client_dep, base_dep, threads_dep])
sequencer = executable('sequencer', 'sequencer.c', dependencies: [client_dep, base_dep])
tails = executable('tails', 'tails.c', dependencies: [client_dep, threads_dep])
python = import('python').find_installation('python3')
# meson would have malloc write to all that it gives, and thousands of nodes are started: the tests without nodes do that
system_env = environment({'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'})
yield_env = environment({'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0', 'LEAT_TEST_IDLE': 'yield'})
# Nodes that sleep when idle (cluster.py): most run side by side. Alone: what polls (af_xdp's queues do in the kernel),
# and, with nothing computing meanwhile, what measures a share of a core or counts elections.
alone = ['demo', 'hostile', 'cost', 'failure', 'namespaces']
quiet = ['cost', 'failure']
yields = ['hostile', 'cost', 'failure']
foreach name, bound : {'disk': 600, 'namespaces': 300, 'repair': 400, 'failure': 600, 'storage': 300, 'packets': 300,
    'bad_input': 240, 'tail': 240, 'append': 240, 'logs': 400, 'cli': 240, 'hostile': 300, 'cost': 200,
    'demo': 300, 'access': 240, 'sessions': 240, 'clock': 240, 'environment': 240, 'limits': 240,
    'lost_files': 300, 'divergence': 300, 'restore': 240}
  if not fs.is_file('test_' + name + '.py')
    continue
  endif
  test('system ' + name, python, args: files('test_' + name + '.py'),
    depends: [leatd, leat, logbench, ledger, abuse, hostile, sequencer, tails, libleat.get_shared_lib()],
    env: name in yields ? yield_env : system_env, protocol: 'tap', timeout: bound, is_parallel: name not in alone, priority: name == 'disk' ? 10 : 5,
    suite: name in quiet ? ['system', 'unsanitized', 'quiet'] : ['system', 'unsanitized'])
endforeach
# The same against nodes of a sanitized build; all else is of $LEAT_BUILD, for python cannot load a sanitized libleat
if get_option('b_sanitize') != 'none'
  foreach name : ['hostile', 'append']
    test('sanitized nodes, ' + name, python, args: files('test_' + name + '.py'), depends: leatd,
      env: {'LEAT_NODES': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 300, suite: ['nodes', 'unsanitized'])
  endforeach
endif
test('system 1,024 logs', python, args: files('test_thousand.py'), depends: [leatd, leat, libleat.get_shared_lib()],
  env: system_env, protocol: 'tap', timeout: 600, is_parallel: false, suite: ['long', 'unsanitized'])
