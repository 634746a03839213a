# SPDX-License-Identifier: Apache-2.0
ledger = executable('ledger', 'programs/ledger.c', dependencies: [client_dep, base_dep, threads_dep])
abuse = executable('abuse', 'programs/abuse.c', dependencies: [client_dep])
hostile = executable('hostile', 'programs/hostile.c', 'programs/hostile_socket.c', dependencies: [client_dep, base_dep, threads_dep])
sequencer = executable('sequencer', 'programs/sequencer.c', dependencies: [client_dep, base_dep])
tails = executable('tails', 'programs/tails.c', dependencies: [client_dep, threads_dep])
event_loop = executable('event_loop', 'programs/event_loop.c', dependencies: [client_dep])
async_client = executable('async', 'programs/async.c', dependencies: [client_dep],
  link_args: '-Wl,--wrap=poll,--wrap=ppoll,--wrap=nanosleep')
owner = executable('owner', 'programs/owner.c', dependencies: [client_dep])
waiter = executable('waiter', 'programs/waiter.c', dependencies: [client_dep])
transact = executable('transact', 'programs/transact.c', dependencies: [client_dep])
bank = executable('bank', 'programs/bank.c', dependencies: [client_dep])
topic_programs = [executable('topics', 'programs/topics.c', dependencies: [client_dep]),
  executable('group_member', 'programs/group_member.c', dependencies: [client_dep]),
  executable('example_bank', '../../examples/bank.c', dependencies: [client_dep]),
  executable('example_exactly_once', '../../examples/exactly_once.c', dependencies: [client_dep])]
python = import('python').find_installation() # meson's own, which is that of the virtual environment
# meson would have malloc write to all that it gives, and thousands of nodes are started: the tests without nodes do that
system_env = environment({'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'})
# Nodes sleep when idle (cluster.py), so most files run side by side. Alone: what polls (af_xdp's queues do in the
# kernel). In write_path, a round rightly waits for its segment once other jobs starve the file system's commit thread.
alone = ['demo', 'namespaces', 'spinning', 'write_path']
more_suites = {'hostile': ['alone'], 'failure': ['alone'], 'bank': ['slow'], 'joins_and_repairs': ['slow'],
  'write_path': ['quiet']} # a client that lacks CPU does not saturate its log
# Most nodes block when idle. These files cover the strategies that poll.
idle_of = {'failure': 'yield', 'packets': 'sleep', 'clock': 'sleep'}
system_depends = [leatd, leat, leat_keeper, logbench, ledger, abuse, hostile, sequencer, tails, event_loop, libleat.get_shared_lib(),
  transact, waiter, bank, topic_programs, async_client, owner]
script_of = {}
foreach folder, names : {
    'backup': ['backup', 'backup_cut', 'backup_history', 'backup_txn', 'backup_verdicts', 'restore'],
    'changes': ['client_nodes', 'clock', 'histories', 'levels', 'membership', 'placement', 'recover'],
    'clients': ['append', 'async', 'block', 'cost', 'limits', 'logs', 'many_logs', 'owners', 'packing', 'readers', 'sessions', 'sparse', 'spinning', 'tail', 'thousand', 'write_path'],
    'network': ['bad_links', 'cards', 'copies', 'joins_and_repairs', 'namespaces', 'network', 'packets', 'udp'],
    'security': ['access', 'audit', 'cert', 'encryption', 'grants', 'hostile', 'revocation'],
    'storage': ['caches', 'disk', 'divergence', 'failure', 'lost_files', 'repair', 'sick_host', 'space', 'storage', 'tiering'],
    'tools': ['bad_input', 'cli', 'cluster', 'demo', 'environment', 'exports', 'health', 'json', 'metrics', 'setup', 'top', 'tuning',
      'typed_input'],
    'topics': ['bank', 'bookmarks', 'compaction', 'consumers', 'groups', 'topic_rows', 'topics', 'txn', 'txn_links'],
  }
  foreach name : names
    script_of += {name: files(folder / 'test_' + name + '.py')}
  endforeach
endforeach
foreach name, bound : {'bookmarks': 900, 'caches': 400, 'client_nodes': 600, 'tiering': 900, 'sparse': 400,
    'disk': 600, 'namespaces': 300, 'repair': 400, 'failure': 600, 'storage': 300, 'packets': 300,
    'readers': 400, 'sick_host': 400, 'joins_and_repairs': 400, 'levels': 240, 'tuning': 200,
    'topics': 400, 'backup_history': 400, 'consumers': 400, 'json': 120, 'histories': 400, 'owners': 400, 'packing': 120, 'backup_verdicts': 400,
    'bad_input': 240, 'exports': 240, 'typed_input': 240, 'tail': 240, 'append': 240, 'logs': 400, 'cli': 240, 'hostile': 300,
    'demo': 300, 'access': 240, 'revocation': 240, 'grants': 240, 'audit': 240, 'sessions': 240, 'clock': 240, 'environment': 240, 'limits': 240,
    'lost_files': 300, 'divergence': 300, 'restore': 240, 'cluster': 240, 'udp': 300, 'network': 300, 'block': 240, 'spinning': 240,
    'encryption': 600, 'cert': 240, 'txn': 400, 'txn_links': 300, 'bad_links': 400, 'backup_txn': 400, 'backup_cut': 400, 'bank': 600,
    'membership': 600, 'placement': 600, 'recover': 400, 'backup': 400, 'setup': 200, 'cards': 300, 'metrics': 400,
    'copies': 300, 'top': 300, 'async': 240, 'health': 400, 'space': 400, 'write_path': 300, 'topic_rows': 400, 'groups': 600, 'compaction': 900}
  suites = more_suites.get(name, [])
  test('system ' + name + ('slow' in suites ? ', slow' : ''), python, args: script_of[name], depends: system_depends,
    env: {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0', 'LEAT_TEST_IDLE': idle_of.get(name, 'block')},
    protocol: 'tap', timeout: bound, is_parallel: name not in alone, priority: 5, suite: ['system', 'unsanitized'] + suites)
endforeach
foreach name : ['follow', 'holds', 'promote', 'serve', 'verdict', 'watch']
  test('system standby ' + name, python, args: files('standby/test_' + name + '.py'), depends: system_depends,
    env: system_env, protocol: 'tap', timeout: 400, priority: 5, suite: ['system', 'unsanitized'])
endforeach
test('system cost', python, args: script_of['cost'], depends: system_depends, protocol: 'tap', timeout: 200,
  env: {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0', 'LEAT_TEST_IDLE': 'yield'},
  is_parallel: false, suite: ['system', 'unsanitized', 'slow', 'quiet'])
# The same against nodes of a sanitized build; all else is of $LEAT_BUILD, for python cannot load a sanitized libleat
if get_option('b_sanitize') != 'none'
  foreach name : ['hostile', 'append']
    test('sanitized nodes, ' + name, python, args: script_of[name], depends: leatd,
      env: {'LEAT_NODES': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}, protocol: 'tap', timeout: 300, suite: ['nodes', 'unsanitized'])
  endforeach
endif
test('system 1,024 logs', python, args: script_of['thousand'], depends: [leatd, leat, libleat.get_shared_lib()],
  env: system_env, protocol: 'tap', timeout: 600, is_parallel: false, suite: ['slow', 'unsanitized'])
each_log = executable('each_log', 'programs/each_log.c', dependencies: [client_dep])
test('system 10,000 logs', python, args: script_of['many_logs'], depends: [system_depends, each_log],
  env: system_env, protocol: 'tap', timeout: 1800, is_parallel: false, suite: ['slow', 'unsanitized'])
