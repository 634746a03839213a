# SPDX-License-Identifier: Apache-2.0
# The product's own archives; the fakes win at link time: port.c and disk.c instead of the libraries
# that are left out, clock.c instead of two members of the dataplane's, libc's calls by --wrap.
sim_wraps = run_command('cat', 'wraps.txt', check: true).stdout().split()
sim_link_args = []
foreach name : sim_wraps
  sim_link_args += '-Wl,--wrap=' + name
endforeach

sim_c_args = ['-fno-stack-protector', '-fno-plt'] # of the simulator's own sources, for its speed

# The newest commit of its sources, so that a commit of other files leaves the program as it is.
sim_commit = vcs_tag(command: ['sh', '-c', 'c=$(git log -1 --abbrev=12 --format=%h -- "$@") && test -n "$c" && ' +
  '{ git diff --quiet HEAD -- "$@" && echo $c || echo $c-dirty; }', 'sh', ':/*.c', ':/*.h'], fallback: 'unknown',
  input: 'commit.h.in', output: 'commit.h')

sim_sources = files(
  'bounds.c', 'cluster.c', 'cluster_config.c', 'draw.c', 'main.c', 'map.c', 'options.c', 'profile.c', 'run.c',
  'scenes.c', 'scenes_membership.c', 'shrink.c', 'world.c',
  'fakes/calls.c', 'fakes/clock.c', 'fakes/datagram.c', 'fakes/disk.c', 'fakes/files.c', 'fakes/holes.c', 'fakes/image.c',
  'fakes/memory.c', 'fakes/network.c', 'fakes/port.c', 'fakes/sleep.c', 'fakes/sleep_client.c', 'fakes/sockets.c',
  'fakes/epoll.c', 'fakes/store.c', 'fakes/syncfs.c', 'fakes/thread.c', 'fakes/tls.c',
  'faults/aim.c', 'faults/detours.c', 'faults/disaster.c', 'faults/dishonest.c', 'faults/faults.c', 'faults/former.c',
  'faults/garble.c', 'faults/hurt.c', 'faults/loss.c', 'faults/notes.c', 'faults/rot.c', 'faults/scribble.c',
  'faults/drawn_sickness.c', 'checks/cures.c',
  'faults/sickness.c', 'checks/recovery_rate.c', 'actors/sick_client.c', 'faults/starts.c', 'faults/window.c',
  'checks/check.c', 'checks/check_base.c', 'checks/check_frames.c', 'checks/check_journal.c', 'checks/check_lives.c',
  'checks/check_names.c', 'checks/check_rules.c', 'checks/check_said.c', 'checks/check_txn.c', 'checks/check_words.c',
  'checks/configs.c', 'checks/converge.c', 'checks/copies.c', 'checks/digests.c', 'checks/expulsion.c',
  'checks/leaderless.c', 'checks/stuck.c',
  'checks/client_nodes.c', 'checks/footprint.c', 'checks/ledger.c', 'checks/overflows.c', 'checks/roster.c', 'checks/sealing.c',
  'checks/check_transport.c', 'checks/costs.c', 'checks/traffic.c', 'actors/senders.c', 'actors/witness.c', 'faults/stand_ins.c',
  'checks/spread.c', 'checks/check_tier.c', 'checks/check_cut.c', 'checks/check_holds.c', 'actors/backups.c',
  'actors/bookmarks.c', 'actors/watchers.c',
  'actors/answers.c', 'actors/client.c', 'actors/guests.c', 'actors/operator.c', 'actors/owners.c', 'actors/passing.c',
  'actors/reader.c', 'actors/reshape.c', 'actors/restore.c', 'actors/streams.c', 'actors/streams_catalogue.c',
  'actors/compressed.c', 'actors/floods.c', 'actors/streams_feeds.c', 'actors/streams_loop.c', 'actors/streams_service.c',
  'actors/streams_compact.c', 'actors/streams_group.c', 'actors/tiers.c', 'actors/transact.c')
sim_includes = [include_directories('.', 'fakes', 'faults', 'checks', 'actors'),
  inc_node, inc_node_private, include_directories('../../client')]
sim_deps = [crypto_aead_dep, dataplane_pure_dep, replication_dep, client_dep, yaml_dep, numa_dep, cjson_dep, threads_dep, cc.find_library('m')]
leat_sim = executable('leat-sim', sim_sources, sim_commit, c_args: sim_c_args,
  link_args: sim_link_args, link_with: node_libs, include_directories: sim_includes,
  dependencies: [storage_without_disk_dep] + sim_deps, override_options: ['optimization=3'])

# Two more, of the same sources for the most part. Builds that are there for their warnings or the sanitizers leave them
# out unless they are asked for, and with them the tests, for which they would be built.
sim_variants = cc.get_id() == 'gcc' and get_option('b_sanitize') == 'none'

# The journal's ring comes round every few seconds here: the storage is the one that its own tests build so. Everything
# else is the same objects.
leat_sim_small_ring = executable('leat-sim-small-ring', sim_sources, sim_commit,
  c_args: sim_c_args + ['-DSIM_PROGRAM="leat-sim-small-ring"'],
  link_args: sim_link_args, link_whole: storage_small_ring_lib, link_with: node_libs,
  include_directories: [inc_small_ring, sim_includes, inc_storage], dependencies: sim_deps, override_options: ['optimization=3'],
  build_by_default: sim_variants)

# A log has places for eight sessions here, and a user for four: they are all taken now and then. Of four that were
# closed it is known whose they were; and the core knows where eight terms begin. The product's sources are compiled
# once more for that, as one archive.
inc_few_sessions = include_directories('../limits/few_sessions')
few_sessions_lib = static_library('leat_few_sessions',
  base_sources + replication_sources + storage_sources + node_sources + client_sources,
  include_directories: [inc_few_sessions, inc_leat, inc_base, inc_replication, inc_storage, inc_node, inc_node_private,
                        inc_client_private],
  dependencies: [isal_dep, dataplane_headers, dataplane_pure_dep.partial_dependency(includes: true), yaml_dep, numa_dep, cjson_dep,
                 threads_dep],
  build_by_default: false)
leat_sim_few_sessions = executable('leat-sim-few-sessions', sim_sources, sim_commit,
  c_args: sim_c_args + ['-DSIM_PROGRAM="leat-sim-few-sessions"'], link_args: sim_link_args, link_whole: few_sessions_lib,
  include_directories: [inc_few_sessions, sim_includes, inc_storage], dependencies: sim_deps, override_options: ['optimization=3'],
  build_by_default: sim_variants)

test('sim calls', find_program('calls.sh'), args: [leat_sim, files('wraps.txt', 'unsimulated.txt'), node_libs,
  storage_lib, crypto_aead_lib, replication_lib, dataplane_pure_lib, base_lib, libleat.get_static_lib()],
  protocol: 'tap', suite: ['sim', 'unsanitized'])

test('planted bugs match the source', python, args: files('test_bug_list.py'), protocol: 'tap',
  suite: ['sim', 'unsanitized'])

sim_args = ['--jobs', '2']
# `check` runs the first seeds of each range. The suite "long" has the runs that the gates of `engine` repeat.
foreach name, run : {'seeds': [8, 56, []], 'beyond the atlas': [2, 8, ['--profile', 'beyond']],
    'transactions': [3, 9, ['--profile', 'transactions']], 'encryption': [2, 8, ['--profile', 'encryption']],
    'tiering': [2, 2, ['--profile', 'tiering', '--scene', 'moves-install']],
    'backups': [2, 20, ['--profile', 'transactions', '--set', 'backups=2', '--set', 'backup_ms=100']],
    'compressed batches': [2, 20, ['--profile', 'membership', '--set', 'upgrade_ms=1', '--set', 'batch_ppm=500000',
      '--set', 'restore_ppm=200000']],
    'watchers': [1, 10, ['--profile', 'bare', '--set', 'watchers=2']],
    'bookmarks': [2, 20, ['--scene', 'disaster', '--set', 'readers=4', '--set', 'upgrade_ms=1']],
    'sleeping clients of spinning nodes': [2, 40, ['--set', 'yields=0', '--set', 'clients_sleep=1']],
    'holds': [1, 10, ['--profile', 'holds']],
    'upgrade': [1, 20, ['--profile', 'membership', '--set', 'upgrade_ms=2000', '--set', 'new_founders=1']],
    'an old node': [1, 10, ['--profile', 'bare', '--set', 'nodes=3', '--set', 'too_old=1']],
    'service topics': [1, 10, ['--scene', 'topics', '--set', 'upgrade_ms=1', '--set', 'safety_ms=2000']],
    'topics': [2, 2, ['--scene', 'topics']]}
  args = sim_args + run[2] + ['--seeds']
  test('sim ' + name, leat_sim, args: args + [run[0].to_string(), '--seed', '1'], timeout: 600, priority: 3,
    suite: ['sim', 'unsanitized'])
  test('sim ' + name + ', further seeds', leat_sim, args: args + [run[1].to_string(), '--seed', (run[0] + 1).to_string()],
    timeout: 600, suite: name in ['beyond the atlas', 'bookmarks', 'holds', 'service topics', 'compressed batches',
        'sleeping clients of spinning nodes'] ?
      ['sim', 'unsanitized', 'slow'] : 'long')
endforeach
test('sim seeds, slow', leat_sim, args: sim_args + ['--seeds', '8', '--seed', '9'], timeout: 600,
  suite: ['sim', 'unsanitized', 'slow'])
test('sim sparse arenas, fresh seeds', leat_sim,
  args: sim_args + ['--seeds', '40', '--profile', 'membership', '--set', 'idle_after_ms=30', '--set', 'logs=3',
    '--set', 'no_pages_ppm=100000'],
  suite: 'long', timeout: 900)
test('sim restores', leat_sim,
  args: sim_args + ['--seed', '1', '--seeds', '4', '--scene', 'moves', '--set', 'restore_ppm=700000',
    '--set', 'fence_ms=0'],
  suite: ['sim', 'unsanitized'], timeout: 600)
test('sim restores, fresh seeds', leat_sim,
  args: sim_args + ['--seeds', '40', '--profile', 'membership', '--set', 'restore_ppm=500000'],
  suite: ['sim', 'unsanitized', 'slow'], timeout: 600)
test('sim encryption, fresh seeds', leat_sim, args: sim_args + ['--seeds', '50', '--profile', 'encryption', '--twice'],
  suite: 'long', timeout: 900)
# A retention seals a frame in the last pass of about one stop in a thousand.
stop_args = sim_args + ['--seed', '1', '--seeds', '60', '--profile', 'bare']
foreach set : ['nodes=1', 'logs=4', 'stop_ms=100', 'retention_ms=1', 'appends=100', 'payload_bytes=100',
    'safety_ms=8000', 'segment_kib=4096', 'arena_kib=16384', 'window_kib=258', 'entry_kib=4']
  stop_args += ['--set', set]
endforeach
test('sim, retention during a stop', leat_sim, args: stop_args, suite: ['sim', 'unsanitized', 'slow'], timeout: 300)
# An idle mirror's deletion waits for the stuck disk when the log needs the vote of that disk's replica.
stuck_args = sim_args + ['--seed', '4', '--seeds', '3', '--profile', 'bare']
foreach set : ['upgrade_ms=1', 'sick_disk=1', 'sick_end=5', 'nodes=5', 'workers=1', 'logs=4', 'voters_least=3',
    'full_mirrors=1', 'mirror_idle_ms=2000', 'safety_ms=300']
  stuck_args += ['--set', set]
endforeach
test('sim, a deletion on a stuck disk', leat_sim, args: stuck_args, suite: ['sim', 'unsanitized', 'slow'], timeout: 300)
# Most seeds of these settings reach a rare end of a run, which the checks must accept.
foreach name, sets : {'topics are created while a node is away': ['late_topics=1'],
    'a tail cache replaces a mirror during the audit': ['late_move=1', 'stream_ms=0', 'nodes=5', 'logs=1',
      'full_mirrors=0', 'delay_us=2000', 'bandwidth_kib_ms=20', 'payload_bytes=16000', 'same_bytes=1']}
  args = sim_args + ['--seed', '1', '--seeds', '6', '--scene', 'topics', '--profile', 'calm']
  foreach set : sets + ['safety_ms=100', 'appends=24']
    args += ['--set', set]
  endforeach
  test('sim, ' + name, leat_sim, args: args, suite: ['sim', 'unsanitized', 'slow'], timeout: 300)
endforeach
foreach name, kind : {'stuck': '1', 'full': '2'}
  test('sim, a host with a ' + name + ' disk', leat_sim, suite: ['sim', 'unsanitized'], timeout: 300,
    args: sim_args + ['--seed', '1', '--seeds', '6', '--profile', 'bare', '--set', 'upgrade_ms=1', '--set', 'sick_disk=' + kind])
endforeach
slow_return = ['upgrade_ms=1', 'sick_disk=1', 'sick_return_mbit=4', 'arena_kib=2048', 'segment_kib=1024',
  'election_ms=300', 'heartbeat_ms=30', 'delay_us=100', 'mirror_idle_ms=10000']
cut_joins = ['joiners=1', 'client_nodes=1', 'sick_disk=0']
foreach name, sets : {'a host goes on while its replica catches up': slow_return + ['sick_end=1'],
    'a host goes on after its replica was needed for a vote': slow_return + ['sick_end=5'],
    'a hung disk is healed': ['nodes=5', 'joiners=1', 'voters_least=3', 'sick_disk=1', 'sick_end=7', 'dead_after_ms=1000'],
    'nodes join through a relay': cut_joins + ['cut_joins=1'],
    'nodes that encrypt join through a relay': cut_joins + ['cut_joins=1', 'encrypt=1', 'epoch_bits=10', 'rekey_ms=1000']}
  args = sim_args + ['--seed', '1', '--seeds', '1', '--profile', 'bare']
  foreach set : sets + ['safety_ms=100', 'sickness=0']
    args += ['--set', set]
  endforeach
  test('sim, ' + name, leat_sim, args: args, suite: ['sim', 'unsanitized'], timeout: 300)
endforeach
args = sim_args + ['--seed', '1', '--seeds', '3', '--profile', 'bare']
foreach set : ['upgrade_ms=1', 'nodes=5', 'voters_least=3', 'full_mirrors=1', 'mirror_idle_ms=600', 'reshape_ms=50',
    'sick_mirror=1', 'sick_disk=2', 'sick_end=5', 'safety_ms=1500', 'sickness=0']
  args += ['--set', set]
endforeach
test('sim, a mirror on a full disk outlasts its tail cache', leat_sim, args: args, suite: ['sim', 'unsanitized'],
  timeout: 300)
# In about half of these seeds, a founder has no certificate.
args = sim_args + ['--seed', '1', '--seeds', '6', '--profile', 'bare']
foreach set : cut_joins + ['nodes=3', 'cut_joins=1', 'encrypt=2', 'epoch_bits=10', 'rekey_ms=1000', 'safety_ms=100', 'sickness=0']
  args += ['--set', set]
endforeach
test('sim, nodes join while encryption is turned on', leat_sim, args: args, suite: ['sim', 'unsanitized'], timeout: 300)
foreach name, args : {'changes': ['--profile', 'transactions'], 'forced recoveries': ['--scene', 'disaster']}
  args += sim_args + ['--set', 'client_nodes=2']
  test('sim client nodes, ' + name, leat_sim, args: args + ['--seed', '1', '--seeds', '1'],
    suite: ['sim', 'unsanitized'], timeout: 300)
  test('sim client nodes, fresh seeds of ' + name, leat_sim, args: args + ['--seeds', '20'],
    suite: ['sim', 'unsanitized', 'slow'], timeout: 900)
endforeach
foreach name : ['links', 'timers']
  test('sim ' + name, python, args: files('test_' + name + '.py'), depends: leat_sim, env: apps_env, protocol: 'tap',
    timeout: 300, suite: ['sim', 'unsanitized'])
endforeach
test('sim sick nodes', python, args: files('test_sick.py'), depends: leat_sim, env: system_env, protocol: 'tap',
  timeout: 300, suite: ['sim', 'unsanitized'])
test('sim sick nodes, every fault', python, args: [files('test_sick.py'), '--slow'], depends: leat_sim, env: system_env,
  protocol: 'tap', timeout: 900, suite: ['sim', 'unsanitized', 'slow'])
test('sim cures', python, args: files('test_cures.py'), depends: leat_sim, env: system_env, protocol: 'tap',
  timeout: 300, suite: ['sim', 'unsanitized'])
test('sim cures, regression seeds', python, args: [files('test_cures.py'), '--fresh', '0'], depends: leat_sim,
  env: system_env, protocol: 'tap', timeout: 900, suite: ['sim', 'unsanitized', 'slow'])
test('sim cures, fresh seeds', python, args: [files('test_cures.py'), '--fresh', '200'], depends: leat_sim,
  env: system_env, protocol: 'tap', timeout: 1800, suite: 'long')
test('sim rounds', python, args: files('test_rounds.py'), depends: leat_sim, env: system_env, protocol: 'tap',
  timeout: 300, suite: ['sim', 'unsanitized'])
test('sim elections of 1,000 logs', python, args: [files('test_timers.py'), 'elections'], depends: leat_sim,
  env: system_env, protocol: 'tap', timeout: 600, suite: ['sim', 'unsanitized', 'slow'])
test('sim draws', python, args: [files('test_draws.py'), leat_sim], protocol: 'tap', suite: ['sim', 'unsanitized'])
test('sim topics, fresh seeds', leat_sim, args: sim_args + ['--seeds', '20', '--profile', 'topics', '--twice'],
  suite: 'long', timeout: 900)
foreach name, args : {'fresh seeds': ['--twice'], 'forced recoveries': ['--scene', 'disaster'],
                      'restores': ['--set', 'restore_ppm=500000', '--set', 'fence_ms=0']}
  test('sim tiering, ' + name, leat_sim, args: sim_args + ['--seeds', '10', '--profile', 'tiering'] + args,
    suite: 'long', timeout: 900)
endforeach
test('sim is deterministic', leat_sim, args: sim_args + ['--seed', '101', '--seeds', '2', '--twice'],
  timeout: 300, suite: ['sim', 'unsanitized'])
test('sim is deterministic, slow', leat_sim, args: sim_args + ['--seed', '103', '--seeds', '3', '--twice'],
  timeout: 300, suite: ['sim', 'unsanitized', 'slow'])
foreach profile : ['swarm', 'encryption', 'topics', 'tiering']
  test('sim is deterministic, fresh seeds of ' + profile, leat_sim, args: ['--seeds', '3', '--twice', '--profile', profile],
    timeout: 300, suite: ['sim', 'unsanitized', 'slow'])
endforeach
test('sim with 64 nodes and 1,000 logs', leat_sim,
  args: ['--seed', '1', '--scene', 'large', '--profile', 'calm', '--limit', '400', '--no-shrink'],
  timeout: 600, suite: ['sim', 'unsanitized', 'slow'])
test('sim seeds, thousands', leat_sim, args: sim_args + ['--seeds', '3000'],
  timeout: 3600, suite: 'long')

if sim_variants
  test('sim program', python, args: [files('test_program.py'), leat_sim], protocol: 'tap', timeout: 120, priority: 3,
    suite: ['sim', 'unsanitized', 'slow'])
  test('sim program, with a variant', python, args: [files('test_program.py'), leat_sim, leat_sim_small_ring], protocol: 'tap',
    timeout: 120, suite: ['sim', 'unsanitized', 'slow'])
  test('sim small ring', leat_sim_small_ring, args: sim_args + ['--seed', '1', '--seeds', '16'],
    timeout: 300, suite: 'long')
  test('sim few sessions, transactions', leat_sim_few_sessions,
    args: sim_args + ['--seed', '1', '--seeds', '6', '--profile', 'transactions'], timeout: 600, suite: 'long')
  test('sim few sessions', leat_sim_few_sessions, args: sim_args + ['--seed', '1', '--seeds', '16'],
    timeout: 300, suite: 'long')
endif
