# SPDX-License-Identifier: Apache-2.0
# These targets see only libleat's public headers. gateway/ and keeper/ also use base's options, stacks and HTTP server.
# grpc/ also uses libleat-service's proxy and asker, and base's log names.
uv_dep = dependency('libuv')

inc_gateway = include_directories('gateway/include')
# The parts without I/O. The fuzz targets link them without the event loop.
gateway_core_dep = declare_dependency(include_directories: inc_gateway,
  link_with: static_library('gateway_core', 'gateway/buffer.c', 'gateway/cursor.c', 'gateway/fiber.c',
    include_directories: inc_gateway, dependencies: base_dep))
gateway_deps = [gateway_core_dep, service_dep, uv_dep, dependency('libssl'), yaml_dep, http_dep, systemd_dep,
  libcjson_dep]
gateway_dep = declare_dependency(include_directories: inc_gateway, compile_args: version_args,
  link_with: static_library('gateway', 'gateway/connection.c', 'gateway/health.c',
    'gateway/audit.c', 'gateway/login.c', 'gateway/logs.c', 'gateway/main.c',
    'gateway/metrics.c', 'gateway/options.c', 'gateway/peer.c', 'gateway/process.c', 'gateway/tls.c',
    'gateway/refusals.c', 'gateway/user_command.c', 'gateway/users.c',
    c_args: version_args, include_directories: [inc_gateway, inc_base], dependencies: gateway_deps),
  dependencies: gateway_deps)

foreach folder : ['grpc', 'kafka', 'kv', 'sql']
  if fs.is_file(folder / 'meson.build')
    subdir(folder)
  endif
endforeach

subdir('health')
subdir('lag')
subdir('keeper')
