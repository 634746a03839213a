# SPDX-License-Identifier: Apache-2.0
# libleat-service sees only libleat's public headers, base/layout/run.h and base/text/endpoint.h.
apps_crypto_dep = dependency('libcrypto')
public_client_dep = declare_dependency(link_with: libleat.get_static_lib(), include_directories: inc_leat,
  dependencies: base_dep.partial_dependency(link_args: true, links: true))

subdir('remote')

inc_service = include_directories('include')
inc_service_private = include_directories('.', '../base/include')
single_log_sources = files('single_log/append.c', 'single_log/barrier.c', 'single_log/host.c', 'single_log/inquiry.c',
  'single_log/limit.c', 'single_log/replay.c', 'single_log/snapshot.c', 'single_log/witness.c')
# tests/service_sim builds these again, over a model of libleat and of the system.
service_runtime_sources = files(
  'caller/add.c', 'caller/answers.c', 'caller/call.c', 'caller/caller.c', 'caller/due.c', 'caller/inbox.c',
  'caller/keeper.c', 'caller/poll.c', 'caller/query.c', 'caller/session.c', 'caller/wait.c',
  'machine/actions.c', 'machine/direct.c',
  'machine/fault.c', 'machine/image.c', 'machine/machine.c', 'machine/remote.c', 'machine/sessions.c',
  'machine/timers.c',
  'proxy/deliver.c', 'proxy/history.c', 'proxy/local.c', 'proxy/proxy.c', 'proxy/reply_ring.c', 'proxy/route.c',
  'proxy/send.c',
  'remote/queries.c', 'remote/remote.c', 'remote/session.c', 'remote/shared_stream.c', 'remote/single_stream.c',
  'remote/uplink.c',
  'protocol/control_format_1.c', 'protocol/control_record.c', 'protocol/direct_stream.c', 'protocol/figures.c',
  'protocol/members.c', 'protocol/publisher.c', 'protocol/snapshots.c', 'protocol/ring.c', 'protocol/states.c',
  'query/asker.c', 'query/link.c', 'server/answers.c', 'server/queries.c',
  'server/agent.c', 'server/dispute.c', 'server/file.c', 'server/harness.c', 'server/live.c', 'server/load.c',
  'server/membership.c', 'server/publish.c', 'server/reads.c', 'server/replay.c', 'server/server.c', 'server/take.c',
  'server/meter.c', 'server/notify.c', 'server/rings.c', 'server/runs.c', 'server/shared_rings.c', 'server/tick.c',
  'store/register.c', 'store/resume.c', 'store/session_steps.c', 'store/snapshots.c', 'store/step_common.c',
  'store/steps.c', 'store/store.c', 'store/survey.c', 'store/trim.c')
service_sources = single_log_sources + service_runtime_sources + files('output/decode.c', 'server/guard.c', 'store/files.c',
  'store/system.c', 'remote/gateways.c', 'remote/http.c', 'remote/transport.c')
service_libraries = [apps_crypto_dep, threads_dep, grpc_libraries]
service_objects = static_library('service', service_sources, grpc_messages, pic: true, gnu_symbol_visibility: 'hidden',
  include_directories: [inc_leat, inc_service, inc_service_private, include_directories('remote')],
  dependencies: service_libraries)
libservice = shared_library('leat-service', objects: service_objects.extract_all_objects(recursive: false),
  include_directories: inc_service, # for leat-service-uninstalled.pc
  link_with: libleat.get_shared_lib(), dependencies: service_libraries,
  version: '0.1.0', soversion: '0', install: true)
install_headers('include/leat/output.h', 'include/leat/service.h', 'include/leat/server.h',
  'include/leat/caller.h', 'include/leat/leat.hpp', subdir: 'leat')
install_headers('include/leat/cpp/callers.hpp', 'include/leat/cpp/common.hpp', 'include/leat/cpp/logs.hpp',
  'include/leat/cpp/services.hpp', 'include/leat/cpp/sessions.hpp', 'include/leat/cpp/snapshots.hpp', subdir: 'leat/cpp')
import('pkgconfig').generate(libservice, name: 'leat-service', filebase: 'leat-service', requires: 'leat',
  description: 'replicated state machines on a Leat log')
libdir_to_includedir = run_command('realpath', '--canonicalize-missing', '--no-symlinks',
  '--relative-to', get_option('prefix') / get_option('libdir'), get_option('prefix') / get_option('includedir'),
  check: true).stdout().strip()
foreach name : ['LeatConfig.cmake', 'LeatConfigVersion.cmake']
  configure_file(input: name + '.in', output: name, install_dir: get_option('libdir') / 'cmake' / 'Leat',
    configuration: {'LIBDIR_TO_INCLUDEDIR': libdir_to_includedir, 'VERSION': meson.project_version().split('~')[0]})
endforeach
service_dep = declare_dependency(include_directories: inc_service,
  link_with: service_objects,
  dependencies: [public_client_dep, service_libraries])
