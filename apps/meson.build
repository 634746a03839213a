# SPDX-License-Identifier: Apache-2.0
# These targets see only libleat's public headers. gateway/ and keeper/ also use base's options, stacks and HTTP server.
uv_dep = dependency('libuv')
apps_crypto_dep = dependency('libcrypto')
public_client_dep = declare_dependency(link_with: libleat.get_static_lib(), include_directories: inc_leat,
  dependencies: base_dep.partial_dependency(link_args: true, links: true))

inc_service = include_directories('service/include')
inc_service_private = include_directories('service')
service_sources = files('service/append.c', 'service/barrier.c', 'service/host.c', 'service/inquiry.c',
  'service/limit.c', 'service/replay.c', 'service/snapshot.c', 'service/witness.c',
  'service/caller/call.c', 'service/caller/inbox.c', 'service/caller/session.c',
  'service/machine/fault.c', 'service/machine/image.c', 'service/machine/machine.c',
  'service/machine/sessions.c', 'service/machine/timers.c',
  'service/server/file.c', 'service/server/live.c', 'service/server/load.c', 'service/server/membership.c',
  'service/server/publish.c', 'service/server/reads.c', 'service/server/rehearsal.c', 'service/server/replay.c',
  'service/server/server.c', 'service/server/steward.c', 'service/server/take.c', 'service/server/tick.c',
  'service/store/register.c', 'service/store/snapshots.c', 'service/store/steps.c', 'service/store/store.c',
  'service/store/survey.c', 'service/store/system.c')
service_objects = static_library('service', service_sources, pic: true, gnu_symbol_visibility: 'hidden',
  include_directories: [inc_leat, inc_service, inc_service_private], dependencies: [apps_crypto_dep, threads_dep])
libservice = shared_library('leat-service', objects: service_objects.extract_all_objects(recursive: false),
  link_with: libleat.get_shared_lib(), dependencies: [apps_crypto_dep, threads_dep],
  version: '0.1.0', soversion: '0', install: true)
install_headers('service/include/leat/service.h', 'service/include/leat/server.h',
  'service/include/leat/caller.h', subdir: 'leat')
import('pkgconfig').generate(libservice, name: 'leat-service', filebase: 'leat-service', requires: 'leat',
  description: 'replicated state machines on a Leat log')
service_dep = declare_dependency(include_directories: inc_service,
  link_with: service_objects,
  dependencies: [public_client_dep, apps_crypto_dep, threads_dep])

libjni = shared_library('leat-jni', '../bindings/java/native/jni.c', dependencies: dependency('dl'),
  version: '0.1.0', soversion: '0', install: true)

subdir('keeper')

inc_gateway = include_directories('gateway/include')
# The parts without I/O. The fuzz targets link them without the event loop.
gateway_core_dep = declare_dependency(include_directories: inc_gateway,
  link_with: static_library('gateway_core', 'gateway/buffer.c', 'gateway/cursor.c', 'gateway/fiber.c',
    include_directories: inc_gateway, dependencies: base_dep))
gateway_deps = [gateway_core_dep, service_dep, uv_dep, dependency('libssl'), yaml_dep, http_dep, systemd_dep]
gateway_dep = declare_dependency(include_directories: inc_gateway, compile_args: version_args,
  link_with: static_library('gateway', 'gateway/connection.c', 'gateway/health.c',
    'gateway/login.c', 'gateway/logs.c', 'gateway/main.c',
    'gateway/metrics.c', 'gateway/options.c', 'gateway/process.c', 'gateway/tls.c',
    'gateway/user_command.c', 'gateway/users.c',
    c_args: version_args, include_directories: [inc_gateway, inc_base], dependencies: gateway_deps),
  dependencies: gateway_deps)

foreach folder : ['kafka', 'kv', 'sql']
  if fs.is_file(folder / 'meson.build')
    subdir(folder)
  endif
endforeach
