/* SPDX-License-Identifier: Apache-2.0
 *
 * The statement SET. A system variable takes only values that leat-sql honours, or that cannot
 * change the meaning of a statement.
 */
#include <ctype.h>
#include <math.h>
#include <string.h>

#include "server/session.h"

#define TIMEOUT_SECONDS_MAX 31536000
#define WEAK_ISOLATIONS     "|READ-COMMITTED|READ-UNCOMMITTED|"

static void check_value(struct parser *parser, const struct system_variable *variable,
                        const char *text)
{
    bool is_list = strcmp(variable->name, "sql_mode") == 0;
    if (!variable->allowed)
        parser_fail(parser, ER_VARIABLE_VALUE, "Variable '%s' is a read only variable",
                    variable->name);
    for (const char *end = text; variable->allowed[0]; text = end + 1) {
        end = strchrnul(text, is_list ? ',' : 0);
        const char *item = parser_copy(parser, text, (size_t)(end - text));
        if (!word_in(item, variable->allowed))
            parser_fail(parser, ER_VARIABLE_VALUE,
                        "Variable '%s' can't be set to the value of '%.100s' in leat-sql",
                        variable->name, item);
        if (!*end)
            return;
    }
}

static void use_modes(struct session *session, const char *modes)
{
    session->keeps_zero = strcasestr(modes, "NO_AUTO_VALUE_ON_ZERO") != NULL;
    session->allows_zero_dates =
        !strcasestr(modes, "TRADITIONAL") && !strcasestr(modes, "NO_ZERO_DATE");
    session->checks_groups = strcasestr(modes, "ONLY_FULL_GROUP_BY") != NULL;
    session->pipes_concatenate = strcasestr(modes, "PIPES_AS_CONCAT") != NULL;
}

static void set_select_limit(struct session *session, struct value value)
{
    if (value.type != VALUE_INTEGER && value.type != VALUE_UNSIGNED)
        parser_fail(&session->statement.parser, ER_VARIABLE_TYPE,
                    "Incorrect argument type to variable 'sql_select_limit'");
    if (value.type == VALUE_INTEGER && value.integer < 0)
        value.integer = 0;
    variables_store(session, "sql_select_limit", true, value);
    session->select_limit = value.type == VALUE_INTEGER ? value.integer : -1;
}

/* Returns false if the variable is no timeout. As in MySQL, a value is moved into its range. */
static bool set_timeout(struct session *session, const char *name, struct value value)
{
    static const struct {
        const char *name;
        int64_t unit_ms, least, most;
    } timeouts[TIMEOUT_COUNT] = {
        [TIMEOUT_ROW] = {"innodb_lock_wait_timeout", 1000, 1, 1 << 30},
        [TIMEOUT_TABLE] = {"lock_wait_timeout", 1000, 1, TIMEOUT_SECONDS_MAX},
        [TIMEOUT_EXECUTION] = {"max_execution_time", 1, 0, UINT32_MAX},
        [TIMEOUT_IDLE] = {"wait_timeout", 1000, 1, TIMEOUT_SECONDS_MAX},
        [TIMEOUT_FILE] = {"net_read_timeout", 1000, 1, TIMEOUT_SECONDS_MAX},
        [TIMEOUT_SEND] = {"net_write_timeout", 1000, 1, TIMEOUT_SECONDS_MAX},
    };
    size_t i = 0;
    while (strcmp(timeouts[i].name, name) != 0)
        if (++i == TIMEOUT_COUNT)
            return false;
    double asked = value.type == VALUE_NULL ? 0 : real_of(&value);
    if (value.type != VALUE_INTEGER && !(asked >= 1))
        parser_fail(&session->statement.parser, ER_VARIABLE_TYPE,
                    "Incorrect argument type to variable '%s'", name);
    int64_t number =
        (int64_t)fmin(fmax(asked, (double)timeouts[i].least), (double)timeouts[i].most);
    variables_store(session, name, true, value_integer(number));
    session->timeouts_ms[i] = (uint64_t)(number * timeouts[i].unit_ms);
    return true;
}

static bool set_isolation(struct session *session, const char *name, const char *level)
{
    if (!word_in(name, "|TRANSACTION_ISOLATION|TX_ISOLATION|"))
        return false;
    char *upper = parser_copy(&session->statement.parser, level, strlen(level));
    for (char *letter = upper; *letter; letter++)
        *letter = (char)toupper(*letter);
    variables_store(session, "transaction_isolation", true, value_text(upper));
    variables_store(session, "tx_isolation", true, value_text(upper));
    session->reads_committed = session->next_reads_committed = word_in(level, WEAK_ISOLATIONS);
    return true;
}

static void set_next_isolation(struct session *session, struct value value)
{
    struct parser *parser = &session->statement.parser;
    const char *level =
        value.type >= VALUE_TEXT ? parser_copy(parser, value.bytes, value.length) : "?";
    check_value(parser, variables_find_system(parser, "transaction_isolation"), level);
    session->next_reads_committed = word_in(level, WEAK_ISOLATIONS);
}

static void set_system(struct session *session, const char *name, struct value value)
{
    struct parser *parser = &session->statement.parser;
    const struct system_variable *variable = variables_find_system(parser, name);
    if (strcmp(variable->name, "sql_select_limit") == 0) {
        set_select_limit(session, value);
        return;
    }
    char scalar[SCALAR_TEXT_BYTES];
    struct value shown = value.type == VALUE_NULL ? value_text("NULL")
                                                  : type_format(&(struct type){0}, &value, scalar);
    const char *text = parser_copy(parser, shown.bytes, shown.length);
    if (word_in(text, "|ON|OFF|0|1|")) {
        value = value_integer(word_in(text, "|ON|1|"));
        text = value.integer ? "1" : "0";
    }
    check_value(parser, variable, text);
    if (strcmp(variable->name, "time_zone") == 0 &&
        zone_find(shown, &(struct zone){0}, &parser->fault))
        parser_throw(parser);
    name = variable->name;
    if (set_timeout(session, name, value) || set_isolation(session, name, text))
        return;
    if (strcmp(name, "autocommit") == 0 && value.integer && !session->autocommits)
        transaction_commit(session);
    if (strcmp(name, "collation_connection") == 0)
        session->collation = collation_find(parser, text);
    variables_store(session, name, true, value);
    if (strcmp(name, "character_set_connection") == 0)
        set_system(
            session, "collation_connection",
            value_text(
                collations[word_in(text, "|LATIN1|") ? COLLATION_LATIN1_SWEDISH : COLLATION_GENERAL]
                    .name));
    else if (strcmp(name, "character_set_client") == 0)
        session->is_latin1 = word_in(text, "|LATIN1|");
    else if (strcmp(name, "character_set_results") == 0)
        session->output.is_latin1 = word_in(text, "|LATIN1|");
    else if (strcmp(name, "autocommit") == 0)
        session->autocommits = value.integer;
    else if (strcmp(name, "foreign_key_checks") == 0)
        session->checks_references = value.integer;
    else if (strcmp(name, "transaction_read_only") == 0)
        session->is_read_only = session->next_is_read_only = value.integer;
    else if (strcmp(name, "sql_mode") == 0)
        use_modes(session, text);
}

/* MySQL evaluates all values of a statement before it assigns one. */
struct pending {
    struct setting {
        const char *name;
        bool is_system;
        struct value value;
        bool is_for_next; /* an isolation level or an access mode for one transaction */
    } *items;
    unsigned count;
};

static void add(struct parser *parser, struct pending *list, const char *name, bool is_system,
                struct value value)
{
    if (value.type >= VALUE_TEXT)
        value.bytes = parser_copy(parser, value.bytes, value.length);
    *PARSER_APPEND(parser, list->items, list->count) =
        (struct setting){name, is_system, value, false};
}

static void set_transaction(struct session *session, struct pending *list, bool is_for_session)
{
    struct parser *parser = &session->statement.parser;
    do {
        if (take(parser, "ISOLATION LEVEL")) {
            const char *level = expect_label(parser);
            if (!word_in(level, "|SERIALIZABLE|"))
                level = format(parser, "%s-%s", level, expect_label(parser));
            check_value(parser, variables_find_system(parser, "transaction_isolation"), level);
            add(parser, list, "transaction_isolation", true, value_text(level));
        } else if (take(parser, "READ ONLY") || take(parser, "READ WRITE")) {
            if (!is_for_session && session->transaction.is_open)
                parser_fail(parser, ER_IN_TRANSACTION,
                            "The access mode cannot change inside a transaction");
            add(parser, list, "transaction_read_only", true,
                value_integer(token_is(parser->token - 1, "ONLY")));
        } else {
            parser_syntax(parser);
        }
        list->items[list->count - 1].is_for_next = !is_for_session;
    } while (take(parser, ","));
}

static void set_variable(struct session *session, struct pending *list)
{
    struct parser *parser = &session->statement.parser;
    const struct token *name = parser->token;
    bool is_system = name->kind != TOKEN_USER_VARIABLE;
    if (peek_any(parser, "|GLOBAL|PERSIST|") ||
        (is_system && strncasecmp(name->text, "global.", 7) == 0))
        parser_refuse(parser, "SET GLOBAL");
    if (name->kind == TOKEN_USER_VARIABLE || name->kind == TOKEN_SYSTEM_VARIABLE)
        parser->token++;
    else
        expect_name(parser);
    if (!take_any(parser, "|=|:=|"))
        parser_syntax(parser);
    const struct token *next = parser->token;
    bool is_word = is_system && next->kind == TOKEN_WORD &&
                   !peek_any(parser, "|TRUE|FALSE|NULL|") &&
                   (next[1].kind == TOKEN_END || token_is(next + 1, ","));
    bool is_for_next =
        name->kind == TOKEN_SYSTEM_VARIABLE && word_in(name->text, "|TRANSACTION_ISOLATION|");
    if (!is_system)
        add(parser, list, name->text, false, statement_evaluate(session));
    else if (take(parser, "DEFAULT"))
        add(parser, list, name->text, true,
            variables_initial_value(variables_find_system(parser, name->text)));
    else
        add(parser, list, name->text, true,
            is_word ? value_text(expect_label(parser)) : statement_evaluate(session));
    list->items[list->count - 1].is_for_next = is_for_next;
}

static void set_names(struct session *session, struct pending *list)
{
    struct parser *parser = &session->statement.parser;
    struct value name = value_text(take(parser, "DEFAULT") ? "utf8mb4" : expect_label(parser));
    const char *collation = take(parser, "COLLATE") ? expect_label(parser) : NULL;
    if (collation)
        collation_find(parser, collation); /* so that an error changes nothing */
    add(parser, list, "character_set_client", true, name);
    add(parser, list, "character_set_connection", true, name);
    add(parser, list, "character_set_results", true, name);
    if (collation)
        add(parser, list, "collation_connection", true, value_text(collation));
}

void variables_set(struct session *session)
{
    struct parser *parser = &session->statement.parser;
    struct pending list = {0};
    do {
        bool is_for_session = take_any(parser, "|SESSION|LOCAL|") != NULL;
        if (take(parser, "TRANSACTION")) {
            set_transaction(session, &list, is_for_session);
        } else if (take_any(parser, "|NAMES|CHARSET|") || take(parser, "CHARACTER SET")) {
            set_names(session, &list);
        } else {
            set_variable(session, &list);
        }
    } while (take(parser, ","));
    expect_end(parser);
    for (unsigned i = 0; i < list.count; i++) {
        if (list.items[i].is_for_next && strcmp(list.items[i].name, "transaction_read_only") == 0)
            session->next_is_read_only = list.items[i].value.integer;
        else if (list.items[i].is_for_next)
            set_next_isolation(session, list.items[i].value);
        else if (list.items[i].is_system)
            set_system(session, list.items[i].name, list.items[i].value);
        else
            variables_store(session, list.items[i].name, false, list.items[i].value);
    }
}
