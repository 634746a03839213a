# SPDX-License-Identifier: Apache-2.0
inc_kv = include_directories('.')
# The parser, the state and the commands do no I/O. The fuzz targets link them alone.
# Lua is linked statically, so that script/meter.c and intern.c can wrap some of its calls.
kv_core_deps = [gateway_dep, dependency('lua5.1').partial_dependency(compile_args: true, includes: true),
  cc.find_library('lua5.1', static: true), cc.find_library('m')]
kv_core_dep = declare_dependency(include_directories: inc_kv, dependencies: kv_core_deps,
  link_args: '-Wl,--wrap=luaZ_openspace,--wrap=luaO_str2d,--wrap=luaS_newlstr,--wrap=strcoll,--undefined=__wrap_strcoll',
  link_with: static_library('kv_core', 'resp.c',
    'commands/call.c', 'commands/changes.c', 'commands/commands.c', 'commands/control.c', 'commands/hashes.c',
    'commands/keys.c', 'commands/locks.c', 'commands/record.c', 'commands/scan.c', 'commands/sets.c',
    'commands/sorted.c', 'commands/strings.c',
    'script/convert.c', 'script/eval.c', 'script/intern.c', 'script/json.c', 'script/library.c', 'script/meter.c',
    'script/patterns.c', 'script/sandbox.c',
    'state/clock.c', 'state/evict.c', 'state/forks.c',
    'state/heap.c', 'state/history.c', 'state/snapshot.c', 'state/store.c',
    'state/set.c', 'state/table.c',
    c_args: whole_objects, pic: false, dependencies: kv_core_deps))
leat_kv = executable('leat-kv', 'main.c',
  'server/apply.c', 'server/batch.c', 'server/channels.c', 'server/clock.c', 'server/executor.c', 'server/gate.c',
  'server/info.c', 'server/local.c', 'server/reads.c', 'server/requests.c', 'server/roster.c', 'server/sentinel.c',
  'server/session.c', 'server/waiters.c',
  c_args: whole_objects, link_args: whole_program, dependencies: kv_core_dep, install: true)
