# SPDX-License-Identifier: Apache-2.0
# leat-sql. docs/internals/sql.md describes the folders.
sqlite_dep = dependency('sqlite3', version: '>=3.40')
gmp_dep = dependency('gmp')
inc_sql = include_directories('.')
sql_core = static_library('sql_core',
  'common/buffer.c',
  'dialect/arithmetic.c', 'dialect/assign.c', 'dialect/builtins.c', 'dialect/calls.c',
  'dialect/change.c', 'dialect/collation.c', 'dialect/compare.c', 'dialect/convert.c',
  'dialect/decimal.c', 'dialect/expression.c', 'dialect/grouping.c', 'dialect/hints.c', 'dialect/insert.c',
  'dialect/lexer.c', 'dialect/literal.c', 'dialect/operand.c', 'dialect/parser.c', 'dialect/query.c',
  'dialect/scope.c', 'dialect/select.c', 'dialect/table.c', 'dialect/table_alter.c',
  'dialect/table_print.c', 'dialect/temporal.c', 'dialect/text.c', 'dialect/time_calls.c',
  'dialect/json_calls.c', 'dialect/parameters.c', 'dialect/stored.c', 'dialect/types.c', 'dialect/zoned_rules.c',
  'dialect/table_finish.c', 'dialect/table_index.c', 'dialect/table_show.c', 'dialect/window.c',
  'replica/record.c', 'replica/store.c', 'server/wire.c',
  include_directories: inc_sql, dependencies: [gateway_core_dep, gmp_dep])
sql_core_dep = declare_dependency(link_with: sql_core, include_directories: inc_sql,
  dependencies: [gateway_core_dep, gmp_dep, cc.find_library('m')])
leat_sql_deps = [sql_core_dep, gateway_dep, sqlite_dep, dependency('libpcre2-8')]
leat_sql = executable('leat-sql',
  'common/settings.c', 'common/zone.c',
  'functions/aggregates.c', 'functions/calculate.c', 'functions/call.c', 'functions/dispatch.c',
  'functions/json_change.c', 'functions/json_old.c', 'functions/json_path.c',
  'functions/json_read.c', 'functions/json_text.c', 'functions/json_walk.c',
  'functions/numbers.c', 'functions/regexp.c', 'functions/rows.c',
  'functions/strings.c', 'functions/times.c', 'functions/zones.c',
  'replica/budget.c', 'replica/claims.c', 'replica/counters.c', 'replica/database.c',
  'replica/engine.c', 'replica/engine_errors.c', 'replica/statistics.c', 'replica/vfs.c',
  'server/algorithm.c', 'server/alter.c', 'server/catalog.c', 'server/control.c', 'server/execute.c',
  'server/information.c', 'server/listing.c', 'server/load.c', 'server/locks.c', 'server/login.c',
  'server/main.c', 'server/prepared.c', 'server/result.c', 'server/schema.c', 'server/session.c',
  'server/session_io.c', 'server/session_state.c', 'server/set.c', 'server/show.c',
  'server/statement.c', 'server/table_locks.c', 'server/transaction.c', 'server/upgrade.c',
  'server/status.c', 'server/tuning.c', 'server/variables.c', 'server/waits.c',
  'server/checks.c', 'server/format.c', 'server/temporary.c',
  dependencies: leat_sql_deps, install: true)
