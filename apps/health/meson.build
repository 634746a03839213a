# SPDX-License-Identifier: Apache-2.0
inc_health = include_directories('..')
health_dep = declare_dependency(include_directories: inc_health, dependencies: cjson_dep,
  link_with: static_library('health', 'findings.c', 'judge.c', include_directories: [inc_health, inc_leat], pic: false,
    dependencies: cjson_dep))
service_health_dep = declare_dependency(dependencies: [health_dep, service_dep],
  link_with: static_library('service_health', 'service.c', include_directories: [inc_base, inc_service_private], pic: false,
    dependencies: [health_dep, service_dep]))
