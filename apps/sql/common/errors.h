/* SPDX-License-Identifier: Apache-2.0
 *
 * MySQL's error numbers and their SQLSTATE values. A function that takes a struct fault returns 0
 * or one of these numbers.
 */
#ifndef SQL_ERRORS_H
#define SQL_ERRORS_H

#define SQL_ERRORS(X)                                                                              \
    X(ER_CREATE_DATABASE, 1006, "HY000")                                                           \
    X(ER_DATABASE_EXISTS, 1007, "HY000")                                                           \
    X(ER_DROP_NO_DATABASE, 1008, "HY000")                                                          \
    X(ER_STORAGE, 1030, "HY000")                                                                   \
    X(ER_MEMORY, 1037, "HY001")                                                                    \
    X(ER_HANDSHAKE, 1043, "08S01")                                                                 \
    X(ER_DATABASE_DENIED, 1044, "42000")                                                           \
    X(ER_LOGIN_DENIED, 1045, "28000")                                                              \
    X(ER_NO_DATABASE, 1046, "3D000")                                                               \
    X(ER_UNKNOWN_COMMAND, 1047, "08S01")                                                           \
    X(ER_NULL, 1048, "23000")                                                                      \
    X(ER_UNKNOWN_DATABASE, 1049, "42000")                                                          \
    X(ER_TABLE_EXISTS, 1050, "42S01")                                                              \
    X(ER_DROP_NO_TABLE, 1051, "42S02")                                                             \
    X(ER_AMBIGUOUS, 1052, "23000")                                                                 \
    X(ER_UNKNOWN_COLUMN, 1054, "42S22")                                                            \
    X(ER_NOT_GROUPED, 1055, "42000")                                                               \
    X(ER_LONG_NAME, 1059, "42000")                                                                 \
    X(ER_DUPLICATE_COLUMN, 1060, "42S21")                                                          \
    X(ER_DUPLICATE_KEY_NAME, 1061, "42000")                                                        \
    X(ER_DUPLICATE, 1062, "23000")                                                                 \
    X(ER_SYNTAX, 1064, "42000")                                                                    \
    X(ER_EMPTY_QUERY, 1065, "42000")                                                               \
    X(ER_SAME_ALIAS, 1066, "42000")                                                                \
    X(ER_DEFAULT, 1067, "42000")                                                                   \
    X(ER_TWO_PRIMARY_KEYS, 1068, "42000")                                                          \
    X(ER_KEY_COLUMN, 1072, "42000")                                                                \
    X(ER_AUTO_KEY, 1075, "42000")                                                                  \
    X(ER_DROP_NO_KEY, 1091, "42000")                                                               \
    X(ER_NO_CONNECTION, 1094, "HY000")                                                             \
    X(ER_KILL_DENIED, 1095, "HY000")                                                               \
    X(ER_READ_LOCKED, 1099, "HY000")                                                               \
    X(ER_NOT_LOCKED, 1100, "HY000")                                                                \
    X(ER_DATABASE_NAME, 1102, "42000")                                                             \
    X(ER_TABLE_NAME, 1103, "42000")                                                                \
    X(ER_OTHER, 1105, "HY000")                                                                     \
    X(ER_UNKNOWN_TARGET, 1109, "42S02")                                                            \
    X(ER_COLUMN_TWICE, 1110, "42000")                                                              \
    X(ER_AGGREGATE, 1111, "HY000")                                                                 \
    X(ER_FULL, 1114, "HY000")                                                                      \
    X(ER_VALUE_COUNT, 1136, "21S01")                                                               \
    X(ER_REGEXP, 1139, "42000")                                                                    \
    X(ER_NO_GROUPS, 1140, "42000")                                                                 \
    X(ER_UNKNOWN_TABLE, 1146, "42S02")                                                             \
    X(ER_LOCAL_FILES, 1148, "42000")                                                               \
    X(ER_PACKET_SIZE, 1153, "08S01")                                                               \
    X(ER_UNKNOWN_KEY, 1176, "42000")                                                               \
    X(ER_UNKNOWN_VARIABLE, 1193, "HY000")                                                          \
    X(ER_LOCK_WAIT, 1205, "HY000")                                                                 \
    X(ER_ARGUMENTS, 1210, "HY000")                                                                 \
    X(ER_CONFLICT, 1213, "40001")                                                                  \
    X(ER_FOREIGN_KEY, 1215, "HY000")                                                               \
    X(ER_USAGE, 1221, "HY000")                                                                     \
    X(ER_VARIABLE_VALUE, 1231, "42000")                                                            \
    X(ER_VARIABLE_TYPE, 1232, "42000")                                                             \
    X(ER_OPTION_PLACE, 1234, "42000")                                                              \
    X(ER_UNSUPPORTED, 1235, "42000")                                                               \
    X(ER_OPERAND_COLUMNS, 1241, "21000")                                                           \
    X(ER_SUBQUERY_ROWS, 1242, "21000")                                                             \
    X(ER_UNKNOWN_STATEMENT, 1243, "HY000")                                                         \
    X(ER_CUT, 1260, "HY000")                                                                       \
    X(ER_FEW_FIELDS, 1261, "01000")                                                                \
    X(ER_MANY_FIELDS, 1262, "01000")                                                               \
    X(ER_RANGE, 1264, "22003")                                                                     \
    X(ER_TRUNCATED, 1265, "01000")                                                                 \
    X(ER_COLLATIONS, 1267, "HY000")                                                                \
    X(ER_TEMPORAL, 1292, "22007")                                                                  \
    X(ER_UNAVAILABLE, 1297, "HY000")                                                               \
    X(ER_TIME_ZONE, 1298, "HY000")                                                                 \
    X(ER_DOES_NOT_EXIST, 1305, "42000")                                                            \
    X(ER_INTERRUPTED, 1317, "70100")                                                               \
    X(ER_TEMPORARY_IN_VIEW, 1352, "HY000")                                                         \
    X(ER_NO_DEFAULT, 1364, "HY000")                                                                \
    X(ER_DIVISION, 1365, "22012")                                                                  \
    X(ER_WRONG_VALUE, 1366, "HY000")                                                               \
    X(ER_TOO_LONG, 1406, "22001")                                                                  \
    X(ER_REFERENCED, 1451, "23000")                                                                \
    X(ER_NO_PARENT, 1452, "23000")                                                                 \
    X(ER_STATEMENT_COUNT, 1461, "42000")                                                           \
    X(ER_INDEX_NEEDED, 1553, "HY000")                                                              \
    X(ER_ARGUMENT_COUNT, 1582, "42000")                                                            \
    X(ER_OVERFLOW, 1690, "22003")                                                                  \
    X(ER_TRUNCATE_PARENT, 1701, "42000")                                                           \
    X(ER_IN_TRANSACTION, 1568, "25001")                                                            \
    X(ER_READ_ONLY, 1792, "25006")                                                                 \
    X(ER_UNKNOWN_ALGORITHM, 1800, "HY000")                                                         \
    X(ER_UNKNOWN_LOCK, 1801, "HY000")                                                              \
    X(ER_NO_PARENT_TABLE, 1824, "HY000")                                                           \
    X(ER_DROP_REFERENCED, 1829, "HY000")                                                           \
    X(ER_MALFORMED, 1835, "HY000")                                                                 \
    X(ER_ALGORITHM, 1846, "0A000")                                                                 \
    X(ER_TIMEOUT, 3024, "HY000")                                                                   \
    X(ER_GENERATED_VALUE, 3105, "HY000")                                                           \
    X(ER_GENERATED_ORDER, 3107, "HY000")                                                           \
    X(ER_GENERATED_BASE, 3108, "HY000")                                                            \
    X(ER_GENERATED_AUTO, 3109, "HY000")                                                            \
    X(ER_JSON_COLUMN, 3140, "22032")                                                               \
    X(ER_JSON, 3141, "22032")                                                                      \
    X(ER_JSON_PATH, 3143, "42000")                                                                 \
    X(ER_JSON_WILDCARD, 3149, "42000")                                                             \
    X(ER_JSON_CAST, 3156, "22018")                                                                 \
    X(ER_JSON_DEPTH, 3157, "22032")                                                                \
    X(ER_JSON_KEY, 3158, "22032")                                                                  \
    X(ER_NEEDS_TLS, 3159, "HY000")                                                                 \
    X(ER_LOCKED_NAME, 3568, "HY000")                                                               \
    X(ER_NOWAIT, 3572, "HY000")                                                                    \
    X(ER_UNKNOWN_WINDOW, 3579, "HY000")                                                            \
    X(ER_WINDOW_CYCLE, 3580, "HY000")                                                              \
    X(ER_WINDOW_PARTITION, 3581, "HY000")                                                          \
    X(ER_WINDOW_FRAME, 3582, "HY000")                                                              \
    X(ER_WINDOW_ORDER, 3583, "HY000")                                                              \
    X(ER_SAME_WINDOW, 3591, "HY000")                                                               \
    X(ER_DROP_PARENT, 3730, "HY000")                                                               \
    X(ER_CHECK, 3819, "HY000")

#define SQL_ERROR_ENUM(name, number, state) name = (number),
enum sql_error { SQL_ERRORS(SQL_ERROR_ENUM) };
#undef SQL_ERROR_ENUM

#endif
