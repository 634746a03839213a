# SPDX-License-Identifier: Apache-2.0
# These targets see only libleat's public headers. gateway/ and keeper/ also use base's options, stacks and HTTP server.
uv_dep = dependency('libuv')
apps_crypto_dep = dependency('libcrypto')
public_client_dep = declare_dependency(link_with: libleat.get_static_lib(), include_directories: inc_leat,
  dependencies: base_dep.partial_dependency(link_args: true, links: true))

subdir('keeper')

inc_service = include_directories('service/include')
service_sources = files('service/append.c', 'service/barrier.c', 'service/host.c', 'service/inquiry.c',
  'service/limit.c', 'service/replay.c', 'service/snapshot.c', 'service/witness.c')
libservice = shared_library('leat-service', service_sources, include_directories: [inc_leat, inc_service],
  link_with: libleat.get_shared_lib(), dependencies: [apps_crypto_dep, threads_dep],
  version: '0.1.0', soversion: '0', install: true)
install_headers('service/include/leat/service.h', subdir: 'leat')
import('pkgconfig').generate(libservice, name: 'leat-service', filebase: 'leat-service', requires: 'leat',
  description: 'replicated state machines on a Leat log')
service_dep = declare_dependency(include_directories: inc_service,
  link_with: static_library('service', service_sources, include_directories: inc_service,
    dependencies: [public_client_dep, apps_crypto_dep, threads_dep]),
  dependencies: [public_client_dep, apps_crypto_dep, threads_dep])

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
