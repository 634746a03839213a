# SPDX-License-Identifier: Apache-2.0
test('top-collect',
  executable('test_top_collect', 'test_top_collect.c', '../../tools/cli/top/top_collect.c',
    include_directories: [include_directories('../../tools/cli'), inc_service_private, inc_service, inc_leat, inc_base,
                          inc_client, inc_dataplane, inc_node, inc_storage],
    link_args: ['-Wl,--wrap=clock_gettime', '-Wl,--wrap=nanosleep'],
    dependencies: [health_dep.partial_dependency(includes: true), cjson_dep, threads_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
# The linker drops the functions that need the rest of the command.
test('health-report',
  executable('test_health', 'test_health.c', '../../tools/cli/node/leat_health.c',
    '../../tools/cli/node/health_text.c', '../../tools/cli/common/leat_view.c',
    '../../tools/cli/common/leat_text.c', '../../apps/health/service.c',
    include_directories: [include_directories('../../tools/cli'), inc_service_private, inc_service, inc_leat, inc_base,
                          inc_client, inc_dataplane, inc_node, inc_storage],
    c_args: '-ffunction-sections', link_args: ['-Wl,--wrap=nanosleep', '-Wl,--gc-sections'],
    dependencies: [base_dep, health_dep, cmocka_dep]),
  protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
