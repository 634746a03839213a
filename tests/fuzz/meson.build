# SPDX-License-Identifier: Apache-2.0
# Fuzz targets. With -Dfuzz=true (clang; tests/fuzz/run does it) each is linked with libFuzzer, else
# with a main of its own that goes over its corpus.
fuzz_node_private = inc_node_private
fuzz_storage = {
  'sources': files('../storage/disk_fake.c'), 'deps': [storage_small_ring_dep, cmocka_dep],
  'includes': [inc_small_ring, include_directories('../../storage', '../storage')]}
fuzz_recovery = fuzz_storage + {
  'sources': [fuzz_storage['sources'], files('../storage/support.c', 'recovery_scene.c')],
  'args': ['-DRIG_LOGS=3']}
fuzz_placement = files('../../node/catalogue/catalogue.c', '../../node/catalogue/tally.c', '../../node/catalogue/placement.c',
  '../../node/catalogue/plan.c',
  '../../node/catalogue/planner.c', '../../node/catalogue/changes.c', '../../node/catalogue/guards.c',
  '../../node/catalogue/racks.c', '../../node/catalogue/rebalance.c')
fuzz_targets = {
  'canary': {'deps': base_dep},
  'wire': {'deps': dataplane_pure_dep},
  'ethernet': {'deps': dataplane_pure_dep, 'includes': inc_dataplane_private},
  'frames': {'deps': base_dep},
  'base': {'sources': fuzz_placement, 'deps': [base_dep, replication_dep], 'includes': fuzz_node_private},
  'part': {'deps': [base_dep, replication_dep]},
  'placement': {'sources': fuzz_placement, 'deps': base_dep, 'includes': fuzz_node_private},
  'topics': {'sources': [fuzz_placement, files('../../node/catalogue/labels.c',
                         '../../node/catalogue/topic_apply.c', '../../node/catalogue/topic_judge.c')],
             'deps': base_dep, 'includes': [fuzz_node_private, include_directories('../node')]},
  'streams': {'deps': [base_dep, client_dep], 'includes': inc_client_private},
  'compressed': {'deps': [base_dep, client_dep]},
  'run': {'deps': [base_dep, client_dep], 'includes': include_directories('../../service')},
  'reply_ring': {'sources': files('../../service/protocol/direct_stream.c', '../../service/protocol/ring.c',
                                  '../../service/protocol/states.c'),
                 'deps': base_dep, 'includes': [inc_service, inc_service_private]},
  'grpc': {'deps': [base_dep, grpc_core_dep], 'includes': [inc_service, inc_service_private]},
  'query_link': {'sources': files('../../service/query/link.c', '../../service/protocol/ring.c'), 'deps': base_dep,
                 'includes': [inc_service, inc_service_private], 'args': ['-DSERVICE_SMALL_LIMITS']},
  'kafka': {'deps': [base_dep, kafka_core_dep]},
  'resp': {'deps': [base_dep, kv_core_dep]},
  'lua': {'deps': [base_dep, kv_core_dep]},
  'mysql': {'deps': [base_dep, sql_core_dep]},
  'dialect': {'deps': [base_dep, sql_core_dep]},
  'config': {'deps': node_front_dep},
  'catalogue': {'sources': files('../../node/catalogue/catalogue.c', '../../node/catalogue/tally.c'), 'deps': base_dep,
                'includes': fuzz_node_private},
}
fuzz_targets += {
  'control': {'deps': client_fake_dep, 'includes': include_directories('../client')},
  'ring': {'sources': files('../../node/common/shared.c', '../../node/catalogue/access.c',
                            '../../node/log/append/log_access.c', '../../node/log/append/log_batch.c',
                            '../../node/request/clients.c', '../../node/request/complete.c',
                            '../../node/request/doorbells.c', '../../dataplane/waitset.c',
                            '../../node/request/handover.c', '../../node/request/inbox.c',
                            '../../node/request/bursts.c',
                            '../../node/request/intake.c', '../../node/request/submit.c'),
           'deps': [base_dep, dataplane_headers, replication_dep, storage_dep, threads_dep],
           'includes': [fuzz_node_private, inc_node]},
  'handshake': {'sources': seal_rig_sources, 'deps': seal_rig_deps,
                'includes': [fuzz_node_private, include_directories('../node')]},
  'standby': {'sources': standby_pure_sources, 'deps': base_dep, 'includes': include_directories('../../tools/cli')},
  'certificate': {'deps': [crypto_dep, base_dep]},
  'journal': fuzz_storage,
  'votes': fuzz_storage,
  'recovery': fuzz_recovery,
}
fuzz_test_env = ['LEAT_TEST_DIRECTORY=' + meson.current_build_dir()]
fuzz_link_args = []
fuzz_sources = []
if get_option('b_sanitize').contains('address')
  fuzz_sources += files('crc_guard.c')
  fuzz_link_args += '-Wl,--wrap=leat_crc32c'
endif
if get_option('fuzz')
  fuzz_link_args += '-fsanitize=fuzzer'
else
  fuzz_sources += files('replay.c')
endif

foreach name, target : fuzz_targets
  program = executable((get_option('fuzz') ? 'fuzz_' : 'replay_') + name, name + '.c',
    target.get('sources', []), fuzz_sources, dependencies: target['deps'],
    include_directories: target.get('includes', []), c_args: target.get('args', []),
    link_args: fuzz_link_args)
  if not get_option('fuzz')
    test('fuzz ' + name, program, args: meson.current_source_dir() / 'corpus' / name,
      protocol: 'tap', timeout: 60, suite: 'fuzz',
      env: fuzz_test_env)
  endif
endforeach

# Makes the seeds of the corpora: fuzz_seeds tests/fuzz/corpus docs/leat.example.yaml
fuzz_seeds = executable('fuzz_seeds', 'seeds.c', 'seeds_disk.c', 'seeds_membership.c', 'seeds_topics.c', 'seeds_txn.c',
  fuzz_recovery['sources'],
  dependencies: [fuzz_recovery['deps'], dataplane_pure_dep],
  include_directories: [fuzz_recovery['includes'], inc_dataplane_private, include_directories('../../client/include')],
  c_args: fuzz_recovery['args'])
test('fuzz seeds', find_program('seeds.sh'),
  args: [fuzz_seeds, meson.current_source_dir() / 'corpus',
         meson.project_source_root() / 'docs' / 'leat.example.yaml'],
  protocol: 'tap', suite: 'fuzz', env: fuzz_test_env)
