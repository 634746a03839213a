# SPDX-License-Identifier: Apache-2.0
# Alone with the sources that they test; the others with all of a node.
alone = {'handovers': ['log/leaders/balance', 'log/leaders/fitness'],
  'catalogue': ['catalogue/catalogue', 'catalogue/tally'], 'replay': ['peer/replay'], 'held': ['common/held'],
  'lifecycle': ['lifecycle/lifecycle', 'catalogue/catalogue', 'catalogue/tally', 'common/held'], 'heartbeats': ['log/replicate/heartbeats', 'log/worker_logs', 'log/leaders/campaigns'],
  'absence': ['log/leaders/absence'], 'pages': [], 'probe': ['peer/probe'],
  'items': ['peer/items'], 'waits': ['txn/waits']}
stubs = {'absence': 'stub_logger.c', 'lifecycle': 'stub_logger.c',
  'heartbeats': ['stub_logger.c', 'stub_peers.c'], 'probe': 'stub_peers.c', 'items': 'stub_transport.c'}
# What leaves the node, the test takes.
wraps = {'forward': ['-Wl,--wrap=leat_port_send', '-Wl,--wrap=leat_port_datagram_bytes_max',
    '-Wl,--wrap=leat_port_is_full', '-Wl,--wrap=session_append'],
  'reassembly': ['-Wl,--wrap=leat_port_retain', '-Wl,--wrap=leat_port_release_retained'],
  'repair': ['-Wl,--wrap=logger_line', '-Wl,--wrap=leat_storage_segment_is_missing',
    '-Wl,--wrap=leat_storage_damaged_segments',
    '-Wl,--wrap=leat_storage_repair_begin', '-Wl,--wrap=leat_storage_repair_abandon', '-Wl,--wrap=worker_log'],
  'dispatch': ['-Wl,--wrap=leat_port_receive', '-Wl,--wrap=leat_port_release', '-Wl,--wrap=worker_log',
    '-Wl,--wrap=leat_core_step'],
  'lifecycle': ['-Wl,--wrap=leat_clock_monotonic_ns'],
  'pool': ['-Wl,--wrap=leat_pages_collapse'], 'resend': ['-Wl,--wrap=peers_transmit'],
  'cut': ['-Wl,--wrap=leat_storage_room_bytes', '-Wl,--wrap=leat_storage_is_full'],
  'campaigns': ['-Wl,--wrap=leat_core_step'],
  'rounds': ['-Wl,--wrap=leat_core_round_is_answered'],
  'trims': ['-Wl,--wrap=log_append', '-Wl,--wrap=log_publish', '-Wl,--wrap=leat_port_recall',
    '-Wl,--wrap=log_use_config', '-Wl,--wrap=leat_storage_cut'],
  'membership': ['-Wl,--wrap=log_append', '-Wl,--wrap=peers_send_hello', '-Wl,--wrap=heartbeat_send',
    '-Wl,--wrap=verdict_renew', '-Wl,--wrap=leat_port_set_peer', '-Wl,--wrap=leat_port_admit_strangers'],
  'sparse': ['-Wl,--wrap=leat_storage_placed_pos', '-Wl,--wrap=leat_storage_free_below', '-Wl,--wrap=pages_open'],
  'waiting': ['-Wl,--wrap=worker_log'], 'gather': ['-Wl,--wrap=session_append'], 'part_fetch': ['-Wl,--wrap=leat_storage_read']}
with_core = [node_dep.partial_dependency(compile_args: true, includes: true), replication_dep, base_dep]
needs = {'lifecycle': node_dep, 'heartbeats': with_core, 'absence': with_core,
  'probe': with_core, 'items': with_core, 'waits': with_core, 'handovers': with_core}
foreach name : ['catalogue', 'resend', 'replay', 'receive', 'doubt', 'forward', 'gather', 'lifecycle', 'budget', 'held', 'access', 'heartbeats', 'absence', 'pages', 'part_fetch', 'probe', 'items', 'placement', 'preferred_racks', 'pool', 'forced', 'forks', 'topics', 'reassembly', 'repair', 'cut', 'dispatch', 'rounds', 'sparse', 'trims', 'segments', 'waits', 'waiting', 'membership', 'handovers', 'campaigns', 'catch_up']
  sources = ['test_' + name + '.c']
  foreach source : alone.get(name, [])
    sources += '../../node/' + source + '.c'
  endforeach
  test('node-' + name,
    executable('test_' + name, sources, stubs.get(name, []), include_directories: inc_node_private,
      dependencies: [needs.get(name, name in alone ? base_dep : node_dep), cmocka_dep],
      link_args: wraps.get(name, [])),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')
endforeach

test('node-view',
  executable('test_view', 'test_view.c', include_directories: inc_node_private, dependencies: [node_dep, cmocka_dep],
    link_args: ['-Wl,--wrap=leat_port_send', '-Wl,--wrap=path_datagram_bytes',
      '-Wl,--wrap=leat_storage_damaged_segments', '-Wl,--wrap=leat_storage_bytes_held',
      '-Wl,--wrap=leat_storage_room_bytes', '-Wl,--wrap=leat_storage_disk_bytes', '-Wl,--wrap=leat_storage_is_full',
      '-Wl,--wrap=leat_storage_oldest_write_ns']),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-leaders',
  executable('test_leaders', 'test_leaders.c', include_directories: inc_node_private, dependencies: [node_dep, cmocka_dep],
    link_args: ['-Wl,--wrap=leat_port_send', '-Wl,--wrap=path_datagram_bytes']),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-tls',
  executable('test_tls', 'test_tls.c', link_args: '-Wl,--wrap=SSL_do_handshake',
    dependencies: [crypto_dep, base_dep, libcrypto_dep, libssl_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-aead',
  executable('test_aead', 'test_aead.c', dependencies: [base_dep, crypto_aead_dep, libcrypto_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')
test('node-seal',
  executable('test_seal', 'test_seal.c', seal_rig_sources, include_directories: inc_node_private,
    dependencies: [seal_rig_deps, libcrypto_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-verdict',
  executable('test_verdict', 'test_verdict.c', include_directories: inc_node_private,
    dependencies: [node_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-routes',
  executable('test_routes', 'test_routes.c', include_directories: inc_node_private,
    link_args: ['-Wl,--wrap=verdict_take_writes', '-Wl,--wrap=peers_transmit_direct'],
    dependencies: [node_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-bulk-credit',
  executable('test_bulk_credit', 'test_bulk_credit.c', include_directories: inc_node_private,
    dependencies: [node_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')

test('node-trains',
  executable('test_trains', 'test_trains.c', include_directories: inc_node_private,
    dependencies: [node_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], suite: 'node')
