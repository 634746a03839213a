# SPDX-License-Identifier: Apache-2.0
leat_keeper = executable('leat-keeper', 'main.c', 'metrics.c', 'round.c', c_args: version_args,
  dependencies: [public_client_dep, libcjson_dep, http_dep], install: true)
