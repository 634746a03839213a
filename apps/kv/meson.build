# SPDX-License-Identifier: Apache-2.0
# The parser and the state machine do no I/O. The fuzz target links them alone.
kv_core_sources = files('changes.c', 'commands.c', 'history.c', 'keys.c', 'locks.c', 'resp.c', 'store.c',
  'store_snapshot.c', 'strings.c')
inc_kv = include_directories('.')
leat_kv = executable('leat-kv', kv_core_sources, 'batch.c', 'kv.c', 'main.c', 'server.c', 'session.c',
  'waiters.c', c_args: whole_objects, link_args: whole_program, dependencies: gateway_dep, install: true)
