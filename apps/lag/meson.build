# SPDX-License-Identifier: Apache-2.0
inc_lag = include_directories('..')
lag_dep = declare_dependency(include_directories: inc_lag, dependencies: [kafka_core_dep, cjson_dep],
  link_with: static_library('lag', 'kafka_groups.c', 'survey.c', include_directories: [inc_lag, inc_leat], pic: false,
    dependencies: [kafka_core_dep, cjson_dep]))
