# SPDX-License-Identifier: Apache-2.0
# Over a fake disk (disk_fake.c) except for the last three. On real files under the build
# directory, which must take O_DIRECT.
storage_test_env = environment()
storage_test_env.set('CMOCKA_MESSAGE_OUTPUT', 'TAP')
storage_test_env.set('LEAT_TEST_DIRECTORY', meson.current_build_dir())
storage_test_sources = files('disk_fake.c', 'fake_rig.c', 'support.c')
# Each start allocates a whole journal. Reused memory takes no page faults.
storage_test_env.set('GLIBC_TUNABLES', 'glibc.malloc.mmap_max=0:glibc.malloc.trim_threshold=0x40000000')
storage_test_private = include_directories('../../storage')

if get_option('b_sanitize') != 'none' # these take several times as long then
  storage_test_env.set('LEAT_SEEDS', '20')
endif

# Each start reads the whole journal: over the small ring most tests show the same in a third of the time.
# Some keep the ring that nodes have, for its layout or for its room for logs.
whole_ring = ['behind', 'format', 'life', 'many', 'write']
storage_test_args = {'genesis': '-DRIG_LOGS=3', 'random_ring': '-DRIG_LOGS=10', 'again': '-DRIG_LOGS=10',
  'large': '-DRIG_SEGMENT=0x1000000ull'}

foreach name : ['format', 'write', 'segments', 'votes', 'journal', 'life', 'space', 'scrub', 'images', 'random',
    'random_ring', 'again', 'many', 'genesis', 'arena', 'reuse', 'before_cut', 'prove', 'large', 'witness', 'missing',
    'join', 'behind', 'drafts']
  test('storage_' + name,
    executable('test_storage_' + name, 'test_' + (name == 'random_ring' ? 'random' : name) + '.c',
      storage_test_sources, c_args: storage_test_args.get(name, []),
      dependencies: [name in whole_ring ? storage_without_disk_dep : storage_small_ring_dep, cmocka_dep],
      include_directories: [name in whole_ring ? [] : inc_small_ring, storage_test_private]),
    protocol: 'tap', env: storage_test_env, timeout: 400,
    # these are thousands of recoveries: once a run is enough
    suite: ['storage'] + (name in ['images', 'again'] ? ['unsanitized'] : []) +
      (name in ['images', 'life', 'random_ring', 'again'] ? ['slow'] : []))
endforeach

test_storage_real = executable('test_storage_real', 'test_real.c', 'support.c',
  dependencies: [storage_dep, cmocka_dep], include_directories: storage_test_private)
foreach io : ['uring', 'threads']
  test('storage_' + io, test_storage_real, args: io, protocol: 'tap', env: storage_test_env, timeout: 400, suite: 'storage')
endforeach

test('storage_thread_pool',
  executable('test_storage_thread_pool', 'test_threads.c',
    link_args: '-Wl,--wrap=pwritev64v2,--wrap=pthread_create,--wrap=pthread_join',
    dependencies: [storage_dep, cmocka_dep], include_directories: storage_test_private),
  protocol: 'tap', env: storage_test_env, timeout: 120, suite: 'storage')
