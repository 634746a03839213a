# SPDX-License-Identifier: Apache-2.0
# Tests of each feature once more, on one node with the profile "rack", whose worker is pinned and spins. Each row
# has a script, and words that choose among its tests of a single node. Only the first job is in the short run.
foreach name, row : {
    'gRPC': ['apps/grpc/test_grpc.py', 'unary calls', 'a pipeline'],
    'appends and event loops': ['system/clients/test_async.py', 'calls run', 'flat records', 'a group'],
    'topics': ['system/topics/test_topics.py', 'the library', 'keys and headers'],
    'transactions': ['system/clients/test_packing.py'],
    'groups': ['system/topics/test_groups.py', 'members share'],
    'compaction': ['system/topics/test_compaction.py', 'newest record stays'],
    'bookmarks': ['system/topics/test_bookmarks.py', 'back to the fork'],
    'backups': ['system/backup/test_backup_cut.py', 'bk1 a compaction'],
    'tiering': ['system/storage/test_tiering.py', 'uploaded again'],
    'a full disk': ['system/storage/test_disk.py', 'a single node'],
    'grants': ['system/security/test_grants.py'],
    'services': ['apps/service/test_service_failover.py', 'a paused publisher', 'a timer fires'],
    'queries': ['apps/service/test_service_queries.py', 'queries append nothing'],
    'Kafka': ['apps/kafka/test_compressed.py', 'readers see', 'kf6'],
    'the cache': ['apps/test_kv_sets.py'],
    'SQL': ['apps/sql/test_sql.py', 'dialect', 'AUTO_INCREMENT']}
  words = []
  foreach word : row
    words += words.length() == 0 ? files('..' / word) : word
  endforeach
  test('rack, ' + name, python, args: words, env: apps_env + {'LEAT_TEST_RACK': '1'}, is_parallel: false,
    depends: [system_depends, kafka_depends, tally_depends, leat_grpc, leat_kv, leat_sql], protocol: 'tap', timeout: 300,
    suite: ['system', 'unsanitized'] + (name == 'gRPC' ? [] : ['slow']))
endforeach
