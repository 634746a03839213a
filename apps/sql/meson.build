# SPDX-License-Identifier: Apache-2.0
# leat-sql. docs/internals/sql.md describes the folders.
sqlite_dep = dependency('sqlite3', version: '>=3.40')
inc_sql = include_directories('.')
sql_core = static_library('sql_core',
  'common/buffer.c',
  'dialect/calls.c', 'dialect/change.c', 'dialect/expression.c', 'dialect/lexer.c',
  'dialect/operand.c', 'dialect/parser.c', 'dialect/query.c', 'dialect/table.c',
  'dialect/table_print.c', 'dialect/text.c', 'dialect/types.c',
  'replica/record.c', 'replica/store.c', 'server/wire.c',
  include_directories: inc_sql, dependencies: gateway_core_dep)
sql_core_dep = declare_dependency(link_with: sql_core, include_directories: inc_sql,
  dependencies: [gateway_core_dep, cc.find_library('m')])
leat_sql = executable('leat-sql',
  'common/settings.c',
  'replica/database.c', 'replica/engine.c', 'replica/functions.c', 'replica/vfs.c',
  'server/catalog.c', 'server/login.c', 'server/main.c', 'server/prepared.c', 'server/schema.c',
  'server/session.c', 'server/session_io.c', 'server/session_state.c', 'server/set.c',
  'server/show.c', 'server/statement.c', 'server/transaction.c', 'server/variables.c',
  dependencies: [sql_core_dep, gateway_dep, sqlite_dep], install: true)
