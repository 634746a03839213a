/* SPDX-License-Identifier: Apache-2.0
 *
 * SHOW, DESCRIBE and the integrity check. Most kinds of SHOW become a query of information_schema.
 */
#include <string.h>

#include "server/session.h"

struct view_of_listing {
    const char *words;
    enum { OF_SERVER, OF_DATABASE, OF_TABLE } scope;
    const char *table;
    const char *first, *label; /* the first column, which LIKE tests; %s is the database */
    const char *others;
};

#define SHORT_COLUMNS "IS_NULLABLE `Null`, COLUMN_KEY `Key`, COLUMN_DEFAULT `Default`, EXTRA Extra"
#define PROCESS_COLUMNS ", USER User, HOST Host, DB db, COMMAND Command, TIME Time, STATE State, "
#define INDEX_COLUMNS                                                                              \
    ", NON_UNIQUE Non_unique, INDEX_NAME Key_name, SEQ_IN_INDEX Seq_in_index, COLUMN_NAME "        \
    "Column_name, COLLATION Collation, CARDINALITY Cardinality, SUB_PART Sub_part, PACKED "        \
    "Packed, NULLABLE `Null`, INDEX_TYPE Index_type, COMMENT Comment, INDEX_COMMENT "              \
    "Index_comment, IS_VISIBLE Visible, EXPRESSION Expression"

static const struct view_of_listing views[] = {
    {"COLUMNS", OF_TABLE, "COLUMNS", "COLUMN_NAME", "Field", ", COLUMN_TYPE Type, " SHORT_COLUMNS},
    {"FULL COLUMNS", OF_TABLE, "COLUMNS", "COLUMN_NAME", "Field",
     ", COLUMN_TYPE Type, COLLATION_NAME Collation, " SHORT_COLUMNS
     ", PRIVILEGES Privileges, COLUMN_COMMENT Comment"},
    {"INDEX", OF_TABLE, "STATISTICS", "TABLE_NAME", "Table", INDEX_COLUMNS},
    {"TABLES", OF_DATABASE, "TABLES", "TABLE_NAME", "Tables_in_%s", ""},
    {"FULL TABLES", OF_DATABASE, "TABLES", "TABLE_NAME", "Tables_in_%s", ", TABLE_TYPE Table_type"},
    {"TABLE STATUS", OF_DATABASE, "TABLES", "TABLE_NAME", "Name",
     ", ENGINE Engine, VERSION Version, ROW_FORMAT Row_format, TABLE_ROWS `Rows`, AVG_ROW_LENGTH "
     "Avg_row_length, DATA_LENGTH Data_length, MAX_DATA_LENGTH Max_data_length, INDEX_LENGTH "
     "Index_length, DATA_FREE Data_free, AUTO_INCREMENT Auto_increment, CREATE_TIME Create_time, "
     "UPDATE_TIME Update_time, CHECK_TIME Check_time, TABLE_COLLATION Collation, CHECKSUM "
     "Checksum, CREATE_OPTIONS Create_options, TABLE_COMMENT Comment"},
    {"TRIGGERS", OF_DATABASE, "TRIGGERS", "TRIGGER_NAME", "Trigger",
     ", EVENT_MANIPULATION Event, EVENT_OBJECT_TABLE `Table`"},
    {"EVENTS", OF_DATABASE, "EVENTS", "EVENT_SCHEMA", "Db", ", EVENT_NAME Name"},
    {"DATABASES", OF_SERVER, "LEAT_DATABASES", "NAME", "Database", ""},
    {"VARIABLES", OF_SERVER, "SESSION_VARIABLES", "VARIABLE_NAME", "Variable_name",
     ", VARIABLE_VALUE Value"},
    {"GLOBAL VARIABLES", OF_SERVER, "GLOBAL_VARIABLES", "VARIABLE_NAME", "Variable_name",
     ", VARIABLE_VALUE Value"},
    {"PROCESSLIST", OF_SERVER, "PROCESSLIST", "ID", "Id", PROCESS_COLUMNS "LEFT(INFO, 100) Info"},
    {"FULL PROCESSLIST", OF_SERVER, "PROCESSLIST", "ID", "Id", PROCESS_COLUMNS "INFO Info"},
    {"STATUS", OF_SERVER, "SESSION_STATUS", "VARIABLE_NAME", "Variable_name",
     ", VARIABLE_VALUE Value"},
    {"COLLATION", OF_SERVER, "COLLATIONS", "COLLATION_NAME", "Collation",
     ", CHARACTER_SET_NAME Charset, ID Id, IS_DEFAULT `Default`, IS_COMPILED Compiled, SORTLEN "
     "Sortlen, PAD_ATTRIBUTE Pad_attribute"},
    {"CHARACTER SET", OF_SERVER, "CHARACTER_SETS", "CHARACTER_SET_NAME", "Charset",
     ", DESCRIPTION Description, DEFAULT_COLLATE_NAME `Default collation`, MAXLEN Maxlen"},
    {"ENGINES", OF_SERVER, "ENGINES", "ENGINE", "Engine",
     ", SUPPORT Support, COMMENT Comment, TRANSACTIONS Transactions, XA, SAVEPOINTS Savepoints"},
    {"PROCEDURE STATUS", OF_SERVER, "ROUTINES", "ROUTINE_SCHEMA", "Db",
     ", ROUTINE_NAME Name, ROUTINE_TYPE Type"},
    {"FUNCTION STATUS", OF_SERVER, "ROUTINES", "ROUTINE_SCHEMA", "Db",
     ", ROUTINE_NAME Name, ROUTINE_TYPE Type"},
};

struct show {
    const struct view_of_listing *view;
    const char *table;
};

static const struct view_of_listing *parse_view(struct parser *parser)
{
    static const char *const synonyms[][2] = {
        {"FIELDS", "COLUMNS"}, {"FULL FIELDS", "FULL COLUMNS"}, {"INDEXES", "INDEX"},
        {"KEYS", "INDEX"},     {"SCHEMAS", "DATABASES"},        {"CHARSET", "CHARACTER SET"}};
    const char *words = "";
    if (!peek(parser, "GLOBAL VARIABLES"))
        take_any(parser, "|SESSION|GLOBAL|");
    for (size_t i = 0; i < COUNT_OF(synonyms) && !words[0]; i++)
        if (take(parser, synonyms[i][0]))
            words = synonyms[i][1];
    for (size_t i = 0; i < COUNT_OF(views); i++)
        if (words[0] ? strcmp(words, views[i].words) == 0 : take(parser, views[i].words))
            return &views[i];
    parser_syntax(parser);
}

static void query_listing(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct show *show = statement->work;
    const char *label = format(parser, show->view->label, statement->database), *filter = "";
    const struct token *first = parser->token;
    if (peek(parser, "LIKE") || peek(parser, "WHERE")) {
        while (parser->token->kind != TOKEN_END)
            parser->token++;
        filter = token_is(first, "LIKE")
                     ? format(parser, "WHERE %q %s", label, parser_source(parser, first))
                     : parser_source(parser, first);
    }
    expect_end(parser);
    statement->lists_own_database = show->view->scope != OF_SERVER;
    statement->listed_table =
        show->table ? translate_find_table(&statement->translator, show->table) : NULL;
    const char *text =
        format(parser, "SELECT * FROM (SELECT %s %q%s FROM " SYSTEM_DATABASE ".%s) AS shown %s",
               show->view->first, label, show->view->others, show->view->table, filter);
    parser->parameter_count = 0;
    parser_scan_in_mode(parser, text, strlen(text), statement->pipes_concatenate);
    execute_query(session);
}

static void show_create_table(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    const struct show *show = session->statement.work;
    struct table table = *translate_find_table(&session->statement.translator, show->table);
    table.next_auto = (uint64_t)statement_next_auto(session, &table);
    result_begin_names(session, table.query
                                    ? "View,Create View,character_set_client,collation_connection"
                                    : "Table,Create Table");
    const char *text = format(parser, "CREATE %s %q %s",
                              table.query        ? "ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW"
                              : table.attachment ? "TEMPORARY TABLE"
                                                 : "TABLE",
                              table.name, table_print(parser, &table, false));
    result_add(session,
               (struct value[]){value_text(table.name), value_text(text), value_text("utf8mb4"),
                                value_text(collations[COLLATION_GENERAL].name)});
}

static void show_create_database(struct session *session)
{
    struct statement *statement = &session->statement;
    enum collation collation = statement->engine->schema.collation;
    result_begin_names(session, "Database,Create Database");
    const char *text = format(
        &statement->parser, "CREATE DATABASE %s%q /*!40100 DEFAULT CHARACTER SET %s COLLATE %s */",
        has_words(statement->first, "IF NOT EXISTS") ? "/*!32312 IF NOT EXISTS*/ " : "",
        statement->database, collation_charset(collation)->name, collations[collation].name);
    if (statement->engine->honours_isolation)
        text = format(&statement->parser, "%s /* LEAT_ISOLATION = 'requested' */", text);
    result_add(session, (struct value[]){value_text(statement->database), value_text(text)});
}

static void check_integrity(struct session *session)
{
    struct statement *statement = &session->statement;
    struct request request = {"PRAGMA integrity_check", .on_row = result_row, .context = session,
                              .only_prepares = statement->only_describes};
    expect_end(&statement->parser);
    /* The transaction cannot repeat this read if it becomes the writer. */
    if (statement->engine == session->transaction.engine)
        session->transaction.has_unlisted_reads = true;
    result_begin_names(session, "integrity_check");
    if (engine_run(statement->engine, &request, &statement->parser.fault))
        parser_throw(&statement->parser);
}

static const char *parse_table(struct statement *statement)
{
    const char *database, *name = expect_qualified(&statement->parser, &database);
    statement->database = database ? database : statement->default_database;
    return name;
}

static void run(struct session *session, void (*body)(struct session *session))
{
    struct statement *statement = &session->statement;
    if (!statement->database)
        parser_fail(&statement->parser, ER_NO_DATABASE, "No database selected");
    transaction_run(session, ACCESS_PEEK, body);
}

static void show_listing(struct session *session, struct show *show)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    show->view = parse_view(parser);
    if (show->view->scope == OF_SERVER) {
        statement->database = NULL;
        transaction_run(session, ACCESS_PEEK, query_listing);
        return;
    }
    if (show->view->scope == OF_TABLE) {
        if (!take_any(parser, "|FROM|IN|"))
            parser_syntax(parser);
        show->table = parse_table(statement);
    }
    if (take_any(parser, "|FROM|IN|"))
        statement->database = expect_name(parser);
    run(session, query_listing);
}

void show_statement(struct session *session)
{
    struct statement *statement = &session->statement;
    struct parser *parser = &statement->parser;
    struct show *show = statement->work = parser_allocate(parser, sizeof(*show));
    statement->database = statement->default_database;
    if (take(parser, "PRAGMA INTEGRITY_CHECK")) {
        run(session, check_integrity);
    } else if (take_any(parser, "|DESCRIBE|DESC|EXPLAIN|")) {
        show->view = views;
        show->table = parse_table(statement);
        run(session, query_listing);
    } else if (take(parser, "SHOW CREATE TABLE") || take(parser, "SHOW CREATE VIEW")) {
        show->table = parse_table(statement);
        expect_end(parser);
        run(session, show_create_table);
    } else if (take(parser, "SHOW CREATE DATABASE") || take(parser, "SHOW CREATE SCHEMA")) {
        take(parser, "IF NOT EXISTS");
        statement->database = expect_name(parser);
        expect_end(parser);
        run(session, show_create_database);
    } else if (take(parser, "SHOW REPLICA STATUS") || take(parser, "SHOW SLAVE STATUS")) {
        expect_end(parser); /* no gateway follows a binary log */
        result_begin_names(session, token_is(statement->first, "SHOW SLAVE")
                                        ? "Slave_IO_State,Master_Host,#Seconds_Behind_Master"
                                        : "Replica_IO_State,Source_Host,#Seconds_Behind_Source");
    } else if (take(parser, "SHOW WARNINGS")) {
        expect_end(parser);
        result_begin_names(session, "Level,#Code,Message");
        if (session->warning.code)
            result_add(session,
                       (struct value[]){value_text("Warning"), value_integer(session->warning.code),
                                        value_text(session->warning.text)});
    } else {
        expect(parser, "SHOW");
        show_listing(session, show);
    }
}
