# SPDX-License-Identifier: Apache-2.0
test('top-collect',
  executable('test_top_collect', 'test_top_collect.c', '../../tools/cli/top/top_collect.c',
    include_directories: [include_directories('../../tools/cli'), inc_service_private, inc_service, inc_leat, inc_base,
                          inc_client, inc_dataplane, inc_node, inc_storage],
    link_args: ['-Wl,--wrap=clock_gettime', '-Wl,--wrap=nanosleep'],
    dependencies: [cjson_dep, threads_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
