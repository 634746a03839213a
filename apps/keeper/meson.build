# SPDX-License-Identifier: Apache-2.0
s3_deps = [threads_dep, apps_crypto_dep, dependency('libcurl', version: '>= 7.87'), dependency('expat')]
s3_dep = declare_dependency(include_directories: '.', dependencies: s3_deps,
  link_with: static_library('s3', 's3.c', 's3_request.c', 's3_settings.c', 's3_xml.c', 'threads.c', c_args: version_args,
    include_directories: inc_leat, dependencies: [s3_deps, base_dep]))
leat_keeper = executable('leat-keeper', 'lag.c', 'main.c', 'metrics.c', 'round.c', 'services.c', 'tiering.c', c_args: version_args,
  include_directories: [inc_base, inc_service_private], dependencies: [lag_dep, service_health_dep, cjson_dep, http_dep, s3_dep], install: true)
