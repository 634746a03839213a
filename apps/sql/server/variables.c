/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's user and system variables. set.c parses the statement that changes them.
 */
#include <stdlib.h>
#include <string.h>

#include "server/session.h"

#define VARIABLES_MAX  1024u
#define ANY            ""
#define SWITCH         "|0|1|"
#define CHARACTER_SETS "|UTF8MB4|UTF8MB3|UTF8|LATIN1|"
#define ISOLATIONS     "|SERIALIZABLE|REPEATABLE-READ|READ-COMMITTED|READ-UNCOMMITTED|"
#define MODES                                                                                      \
    "||STRICT_TRANS_TABLES|STRICT_ALL_TABLES|TRADITIONAL|NO_ENGINE_SUBSTITUTION|NO_ZERO_DATE|"     \
    "NO_ZERO_IN_DATE|ERROR_FOR_DIVISION_BY_ZERO|ONLY_FULL_GROUP_BY|NO_AUTO_CREATE_USER|"           \
    "NO_AUTO_VALUE_ON_ZERO|PIPES_AS_CONCAT|"

struct variable {
    struct variable *next;
    char *name;
    bool is_system;
    struct gateway_buffer value;
};

static const struct system_variable system_variables[] = {
    {"auto_increment_increment", "1", "|1|"},
    {"auto_increment_offset", "1", "|1|"},
    {"autocommit", "1", SWITCH},
    {"character_set_client", "utf8mb4", CHARACTER_SETS},
    {"character_set_connection", "utf8mb4", CHARACTER_SETS},
    {"character_set_database", "utf8mb4", CHARACTER_SETS},
    {"character_set_results", "utf8mb4", CHARACTER_SETS "NULL|BINARY|"},
    {"character_set_server", "utf8mb4", CHARACTER_SETS},
    {"collation_connection", "utf8mb4_general_ci", ANY},
    {"collation_database", "utf8mb4_general_ci", NULL},
    {"collation_server", "utf8mb4_general_ci", NULL},
    {"default_storage_engine", "InnoDB", "|INNODB|"},
    {"foreign_key_checks", "1", SWITCH},
    {"group_concat_max_len", "4294967295", ANY},
    {"information_schema_stats_expiry", "0", ANY},
    {"init_connect", "", NULL},
    {"innodb_lock_wait_timeout", "0", ANY},
    {"innodb_strict_mode", "1", SWITCH},
    {"interactive_timeout", "31536000", ANY},
    {"last_insert_id", "0", NULL},
    {"license", "Apache-2.0", NULL},
    {"local_infile", "1", NULL},
    {"lock_wait_timeout", "0", ANY},
    {"log_bin", "0", NULL},
    {"lower_case_table_names", "2", NULL},
    {"max_allowed_packet", "0", NULL},
    {"max_connections", "0", NULL},
    {"max_execution_time", "0", ANY},
    {"net_buffer_length", "16384", NULL},
    {"net_read_timeout", "30", ANY},
    {"net_write_timeout", "60", ANY},
    {"note_verbosity", "", ANY},
    {"performance_schema", "0", NULL},
    {"pseudo_thread_id", "0", NULL},
    {"query_cache_size", "0", NULL},
    {"query_cache_type", "OFF", NULL},
    {"read_only", "0", NULL},
    {"server_id", "1", NULL},
    {"sql_auto_is_null", "0", "|0|"},
    {"sql_log_bin", "1", SWITCH},
    {"sql_mode",
     "STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_"
     "SUBSTITUTION",
     MODES},
    {"sql_notes", "1", SWITCH},
    {"sql_quote_show_create", "1", "|1|"},
    {"sql_safe_updates", "0", "|0|"},
    {"sql_select_limit", "18446744073709551615", ANY},
    {"system_time_zone", "UTC", NULL},
    {"terminology_use_previous", "NONE", "|NONE|BEFORE_8_0_26|BEFORE_8_2_0|"},
    {"time_zone", "+00:00", ""},
    {"transaction_isolation", "SERIALIZABLE", ISOLATIONS},
    {"transaction_read_only", "0", SWITCH},
    {"tx_isolation", "SERIALIZABLE", ISOLATIONS},
    {"unique_checks", "1", SWITCH},
    {"version", SERVER_VERSION "-leat", NULL},
    {"version_comment", "leat-sql " LEAT_VERSION, NULL},
    {"wait_timeout", "31536000", ANY},
};

const char *variables_name(size_t index)
{
    return index < COUNT_OF(system_variables) ? system_variables[index].name : NULL;
}

const struct system_variable *variables_find_system(struct parser *parser, const char *name)
{
    const char *dot = strchr(name, '.');
    if (dot && word_in(parser_copy(parser, name, (size_t)(dot - name)), "|SESSION|LOCAL|GLOBAL|"))
        name = dot + 1;
    for (size_t i = 0; i < COUNT_OF(system_variables); i++)
        if (strcasecmp(system_variables[i].name, name) == 0)
            return &system_variables[i];
    parser_fail(parser, ER_UNKNOWN_VARIABLE, "Unknown system variable '%.100s'", name);
}

struct value variables_initial_value(const struct system_variable *variable)
{
    if (word_in(variable->name, "|INNODB_LOCK_WAIT_TIMEOUT|LOCK_WAIT_TIMEOUT|"))
        return value_integer((int64_t)(settings.statement_ms + 999) / 1000);
    if (strcmp(variable->name, "max_connections") == 0)
        return value_integer((int64_t)gateway_connections_max());
    const char *text = variable->initial;
    if (strcmp(variable->name, "sql_select_limit") == 0)
        return value_bytes(VALUE_UNSIGNED, text, strlen(text));
    return text[0] && !text[strspn(text, "0123456789")] ? value_integer(strtoll(text, NULL, 10))
                                                        : value_text(text);
}

static struct variable *find(const struct session *session, const char *name, bool is_system)
{
    struct variable *variable = session->variables;
    while (variable && (variable->is_system != is_system || strcasecmp(variable->name, name) != 0))
        variable = variable->next;
    return variable;
}

struct value variables_get(void *context, const char *name, bool is_system)
{
    struct session *session = context;
    struct parser *parser = &session->statement.parser;
    struct value value = value_text(NULL);
    if (is_system) {
        if (strcmp(name, "leat_database") == 0)
            return value_text(session->database[0] ? session->database : NULL);
        if (strcmp(name, "leat_user") == 0)
            return value_text(format(parser, "%s@%s", session->user, "%"));
        if (strcmp(name, "leat_row_count") == 0)
            return value_integer(session->row_count);
        if (strcmp(name, "leat_found_rows") == 0) {
            if (session->found_rows < 0)
                parser_refuse(
                    parser,
                    "FOUND_ROWS after an offset beyond the last row; use SQL_CALC_FOUND_ROWS");
            return value_integer(session->found_rows);
        }
        const struct system_variable *system = variables_find_system(parser, name);
        if (system->allowed && strncasecmp(name, "global.", 7) == 0)
            return variables_initial_value(system);
        name = system->name;
        value = strcmp(name, "last_insert_id") == 0 ? value_integer(session->last_insert_id)
                : strcmp(name, "max_allowed_packet") == 0
                    ? value_integer((int64_t)settings.packet_bytes)
                : strcmp(name, "pseudo_thread_id") == 0 ? value_integer(session->id)
                                                        : variables_initial_value(system);
    }
    if (is_system &&
        word_in(name, "|CHARACTER_SET_CLIENT|CHARACTER_SET_CONNECTION|CHARACTER_SET_RESULTS|") &&
        session->login_collation == LATIN1_ID)
        value = value_text("latin1");
    if (is_system && strcmp(name, "collation_connection") == 0)
        value = value_text(collations[session->collation].name);
    const struct variable *variable = find(session, name, is_system);
    if (variable)
        buffer_get_value(&variable->value, 0, &value);
    return value;
}

void variables_store(struct session *session, const char *name, bool is_system, struct value value)
{
    struct variable *variable = find(session, name, is_system);
    size_t old_bytes = variable ? variable->value.length : 0;
    struct gateway_buffer copy = {0};
    unsigned count = 0;
    for (const struct variable *other = session->variables; !variable && other; other = other->next)
        count++;
    buffer_add_value(&copy, &value);
    if (count >= VARIABLES_MAX || strlen(name) > NAME_LENGTH_MAX ||
        !session_keep(session, old_bytes, copy.length)) {
        gateway_buffer_release(&copy);
        parser_fail(&session->statement.parser, ER_MEMORY,
                    "The connection's variables are too many or too large");
    }
    if (!variable) {
        variable = memory_zeroed(sizeof(*variable));
        *variable =
            (struct variable){session->variables, memory_copy(name, strlen(name)), is_system, {0}};
        session->variables = variable;
    }
    gateway_buffer_release(&variable->value);
    variable->value = copy;
}

void variables_use_collation(struct session *session, unsigned id)
{
    session->is_latin1 = session->output.is_latin1 = id == LATIN1_ID;
    for (enum collation collation = 0; collation < COLLATION_OLD; collation++)
        if (collations[collation].id == id &&
            (session->is_latin1 || collations[collation].charset == CHARSET_UTF8MB4))
            session->collation = collation;
}

void variables_reset(struct session *session)
{
    while (session->variables) {
        struct variable *variable = session->variables;
        session->variables = variable->next;
        session_keep(session, variable->value.length, 0);
        gateway_buffer_release(&variable->value);
        free(variable->name);
        free(variable);
    }
    session->autocommits = session->checks_references = true;
    session->allows_zero_dates = session->keeps_zero = session->checks_groups = false;
    session->is_read_only = session->next_is_read_only = false;
    session->has_lost_lock = session->pipes_concatenate = false;
    session->select_limit = -1;
    session->is_latin1 = session->output.is_latin1 = false;
    session->collation = COLLATION_GENERAL;
    session->found_rows = session->last_insert_id = 0;
    session->reads_committed = session->next_reads_committed = false;
    memset(session->timeouts_ms, 0, sizeof(session->timeouts_ms));
}
