/* SPDX-License-Identifier: Apache-2.0
 *
 * The leat tool's rooms: leat.c (which command), leat_options.c (options, names, values),
 * leat_text.c (text and JSON out), leat_input.c (records in), leat_append.c, leat_tail.c,
 * leat_log.c (logs), leat_status.c, leat_look.c (sessions, counters, the tail), leat_admin.c
 * (format, operating), leat_offline.c (a stopped node's directory; built with storage/).
 *
 * Errors are one line on stderr that says what is wrong and, where there is something, what to do.
 */
#ifndef LEAT_TOOLS_CLI_H
#define LEAT_TOOLS_CLI_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "base/text/json.h"
#include "base/text/parse.h"
#include "leat/leat.h"

/* leat(1) explains them. */
enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,
    CLI_USAGE = 2,
    CLI_UNREACHABLE = 3,
    CLI_UNKNOWN = 4,
    CLI_DAMAGE = 5,
    CLI_INTERRUPTED = 130,
};

struct cli_common;

/* ---- errors.c ---- */

/* SIGINT or SIGTERM came. */
extern volatile sig_atomic_t cli_interrupted;

/* The log that a command is about, once it is known; -1: it is not. */
extern int64_t cli_about_log;

/* "leat: ..." on stderr, with line breaks and control characters escaped. Returns `exit_code`. */
int cli_say(int exit_code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* As above, for a command that ends by it: with --json the end has an object of the same text, and
 * of the name of `error`, on stdout. */
int cli_fail(int exit_code, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* What tells a failure in an object: error, text and log. */
void cli_add_failure(cJSON *object, int error, const char *text);

/* Prints that object for the last cli_fail(), if there was one. */
void cli_put_failure(void);

/* What to do about an error, as " (...)", or "". */
const char *cli_advice(int error);

/* The exit code that an error of the library has when something was asked to be done. */
int cli_exit_for(int error);

int cli_usage(const struct cli_common *common, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* "leat: warning: ..." on stderr, for an argument that has no effect or may be misunderstood. */
void cli_warn(const struct cli_common *common, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- request_errors.c ---- */

/* As cli_fail() for an error of the library: chooses the exit code and says what to do. */
int cli_fail_error(const struct cli_common *common, int error);
/* For how an append, or a fence, ended. */
int cli_fail_append(const struct cli_common *common, int error);
/* For what only looks: without an answer the node could not be reached, nothing is in doubt. */
int cli_fail_look(const struct cli_common *common, int error);

/* The socket as the library resolves it. */
const char *cli_socket_path(const struct cli_common *common);

/* What an operation answered: its line, or why not. */
int cli_operated(const struct cli_common *common, int rc, const char *explanation);
/* As above for a change of a log: the node judges names and sizes, and one that can be no log's is
 * wrong usage as if it had been seen here. */
int cli_settled(const struct cli_common *common, int rc, const char *explanation);
/* Reports the answer to a change if it is an error. */
int cli_changed(const struct cli_common *common, int rc, const char *explanation);

/* ---- leat_options.c ---- */

enum cli_kind {
    CLI_FLAG,          /* bool */
    CLI_TEXT,          /* const char * */
    CLI_NUMBER,        /* uint64_t */
    CLI_SIZE,          /* uint64_t: leat_parse_size() */
    CLI_TIME,          /* uint64_t ns: leat_parse_age() */
    CLI_SECONDS,       /* uint64_t ns: a duration, in seconds if it has no unit */
    CLI_LEVEL,         /* enum leat_ack */
    CLI_MAYBE,         /* const char *: a number may follow, else "" */
    CLI_MAYBE_SECONDS, /* const char *: a duration may follow, else "" */
    CLI_LIST,          /* struct cli_list: the option may be repeated */
};

#define CLI_LIST_MAX  8u
#define CLI_SECOND_NS 1000000000ull

struct cli_list {
    const char *items[CLI_LIST_MAX];
    unsigned count;
};

/* One option of a command. */
struct cli_option {
    const char *name;
    enum cli_kind kind;
    void *to;
    bool *given; /* NULL: not asked */
};

#define CLI_OPTIONS_MAX 24u
#define CLI_DEFAULT_LOG "1" /* LEAT_DEFAULT_LOG, as an operand */

/* What every command takes beside its own options. */
struct cli_common {
    const char *name; /* of the command, for messages */
    const char *help;
    bool json;
    bool local;               /* it manages a local cluster itself: no node is looked for */
    bool offline;             /* it works on a data directory and has no use for a socket */
    bool reads_config_itself; /* an invalid --config is no usage error */
    bool changes_catalogue;   /* it needs the leader of log 0 */
    char split_hint[160]; /* for an error: an option's value seems to be split in two arguments */
    const char *config;   /* --config's file; NULL: none */
    const char *socket;   /* resolved; NULL: the library's default */
    uint64_t timeout_ns;  /* of the command's --timeout, or its default; 0: none */
    char **operands;      /* what is not an option, in order */
    int operand_count;
    bool done;        /* nothing is left to do: exit_code is the end */
    char buffer[256]; /* of `socket` */
};

/* Reads a command's options and finds the socket. CLI_OK; or, with `done`, an exit code: help was
 * printed, or a line that says what is wrong. */
int cli_read(struct cli_common *common, const struct cli_option *options, size_t option_count,
             int count, char **arguments);
/* Is one of the two among the options? `other` may be NULL. */
bool cli_asks_for(const char *option, const char *other, int count, char **arguments);
/* Refuses the operands after the first `most`. `expected` describes those that are allowed. */
int cli_operands_at_most(const struct cli_common *common, int most, const char *expected);

/* Lets the node's catalogue catch up, within --timeout. Returns whether it has. */
bool cli_logs_sync(const struct cli_common *common);
/* A log by number or name; asks the node for a name. CLI_OK or an exit code after its line. */
int cli_log(const struct cli_common *common, const char *text, uint32_t *ret_log);
/* The log that --log or the only operand names. */
int cli_log_operand(struct cli_common *common, const char *option, uint32_t *ret_log);

/* As above, and refuses any other operand. With `optional`, the default is log 1. */
int cli_only_log(struct cli_common *common, const char *option, bool optional, uint32_t *ret_log);
/* " (did you mean 'orders'?)" if the node has a log with a similar name, else "". */
const char *cli_log_suggestion(const struct cli_common *common, const char *name);

/* ---- requests.c ---- */

extern char cli_attach_refusal[128]; /* why the last attach failed */

/* When a request that begins now must end, by --timeout. For client/deadline.h. */
uint64_t cli_deadline_ns(const struct cli_common *common);

/* Attaches with a small ring, for what appends little or nothing. */
int cli_attach(const struct cli_common *common, struct leat_client **ret_client);

/* leat_attach(). A missing node is reported after two seconds. A node that accepts the connection
 * gets all of `timeout_ns`, because it allocates the rings of new clients one after another. */
int cli_attach_within(struct leat_options *options, uint64_t timeout_ns,
                      struct leat_client **ret_client);

/* The node's state, of one log when `log` is not NULL. CLI_OK or an exit code after its line. */
int cli_state(const struct cli_common *common, const uint32_t *log, cJSON **ret_root,
              char **ret_text);

/* ---- leat_arguments.c ---- */

bool cli_number(const char *text, uint64_t high, uint64_t *ret_value);
bool cli_seconds(const char *text, uint64_t *ret_ns);

/* Stores the options' values and sets the operands. CLI_OK, or an exit code after its message. */
int cli_arguments(struct cli_common *common, const struct cli_option *options, size_t option_count,
                  int count, char **arguments);

/* ---- leat_quorum.c ---- */

#define CLI_QUORUM_BYTES 256u

/* Adds the ids of the log's replicas to a node's status, for cli_lacks_quorum(). */
void cli_note_voters(const cJSON *view, uint32_t log, cJSON *root);
/* Does the node with this status reach too few voters? If so, `text` says which are missing. */
bool cli_lacks_quorum(const cJSON *root, char text[CLI_QUORUM_BYTES]);
/* Asks the node whether the log lacks a quorum or a leader. If so, `text` says that. */
bool cli_quorum_problem(const struct cli_common *common, uint32_t log, char text[CLI_QUORUM_BYTES]);
/* True if this node's copy of the log waits for a disk that is full or stuck. */
bool cli_disk_problem(const struct cli_common *common, uint32_t log, char text[CLI_QUORUM_BYTES]);
/* The same, unless the copy still has all that is committed in its memory. */
bool cli_disk_stops_reads(const struct cli_common *common, uint32_t log,
                          char text[CLI_QUORUM_BYTES]);
/* For a reader that has reached the end of these logs. */
void cli_warn_if_restoring(const struct cli_common *common, const uint32_t *logs, uint32_t count);
/* The text of cli_quorum_problem() if it can explain `error`, else NULL. */
const char *cli_timeout_cause(const struct cli_common *common, int error);

/* ---- leat_tail_start.c ---- */

enum cli_start_kind {
    CLI_START_OLDEST,
    CLI_START_END,
    CLI_START_OFFSET,
    CLI_START_TIME, /* value: nanoseconds since 1970 */
    CLI_START_LAST, /* value: records before the end */
    CLI_START_SKIP, /* value: records after the oldest */
};

struct cli_start {
    enum cli_start_kind kind;
    uint64_t value;
};

/* A point in time, in nanoseconds since 1970. Warns if the user may have meant another zone. */
enum leat_parse cli_instant(const struct cli_common *common, const char *text, uint64_t *ret_ns);
/* The values of --from and of -n. CLI_OK, or an exit code after its message. */
int cli_start_from(const struct cli_common *common, const char *text, struct cli_start *ret_start);
/* The same for another option, such as "--to". */
int cli_start_of(const struct cli_common *common, const char *option, const char *text,
                 struct cli_start *ret_start);
/* For the library. A count of records becomes LEAT_FROM_START. */
enum leat_from cli_start_kind(const struct cli_start *start);
int cli_start_last(const struct cli_common *common, const char *text, struct cli_start *ret_start);

/* ---- leat_input.c ---- */

enum cli_cut { CLI_LINES, CLI_LENGTH_PREFIX, CLI_PIECES };

struct cli_input {
    int descriptor;
    const char *name; /* for messages */
    enum cli_cut cut;
    bool is_text;                                /* LINES that begin with a key or a name */
    size_t piece_bytes;                          /* PIECES */
    size_t record_max;                           /* of a larger one a byte more is read */
    bool (*wait)(void *context, int descriptor); /* until it can be read; false: read no more */
    void *context;

    char *record;
    uint64_t record_count;
    uint64_t last_bytes; /* of the last record; of an oversized line, as far as it was read */
    char broken[512];    /* what is wrong; empty: nothing */
    char *buffer;
    size_t begin, end; /* in it: not yet taken */
    bool ended;
};

/* False: no memory. cli_input_end frees what there is. */
bool cli_input_begin(struct cli_input *input);
void cli_input_end(struct cli_input *input);
/* 1: `record` has one of *ret_bytes; 0: there is none any more; -1: nor is that right: `broken`. */
int cli_input_next(struct cli_input *input, size_t *ret_bytes);
/* The last record is a line of nothing but white space. */
bool cli_input_is_blank(const struct cli_input *input);
/* Reads on, for at most a second, to learn the size of an oversized line. False: its end was not
 * found, and `last_bytes` is a lower bound. */
bool cli_input_measure(struct cli_input *input);

/* ---- leat_text.c ---- */

/* Text that another user chose, as a part of one line. */
void cli_put_text(const char *text);
/* The bytes of a record or a reply. A terminal gets its control characters escaped, and every
 * output gets `escapes` (enum leat_escape). */
void cli_put_data(const void *data, size_t length, unsigned escapes);
void cli_put_json_text(const uint8_t *bytes, size_t length);
void cli_put_base64(const uint8_t *bytes, size_t length);
bool cli_is_utf8(const uint8_t *bytes, size_t length);
/* A whole number, to its last digit. */
void cli_add_number(cJSON *object, const char *name, uint64_t value);
/* Prints and deletes an object, on one line. */
void cli_put_json(cJSON *object);
/* About so much: 1.5 MiB, 3.2 ms. For people. */
const char *cli_about_bytes(uint64_t bytes, char buffer[32]);
const char *cli_about_ns(uint64_t ns, char buffer[32]);
/* 2026-11-24T15:50:04Z */
const char *cli_date_text(uint64_t ns, char buffer[32]);
/* A member of a JSON object: 0, "" or NULL without it. */
uint64_t cli_json_number(const cJSON *object, const char *name);
const char *cli_json_string(const cJSON *object, const char *name);
/* The width of a column that shows this member of each row. */
int cli_widest(const cJSON *rows, const char *name, int least);

/* ---- commands ---- */

int cli_append(int count, char **arguments);
int cli_tail(int count, char **arguments);
int cli_tail_position(int count, char **arguments);
int cli_status(int count, char **arguments);
int cli_session_ls(int count, char **arguments);
int cli_session_close(int count, char **arguments);
int cli_counters(int count, char **arguments);
int cli_log_create(int count, char **arguments);
int cli_log_ls(int count, char **arguments);
int cli_log_info(int count, char **arguments);
int cli_log_rm(int count, char **arguments);
int cli_log_configure(int count, char **arguments);
int cli_log_allow(int count, char **arguments);
int cli_log_move(int count, char **arguments);
int cli_node_ls(int count, char **arguments);
int cli_node_add(int count, char **arguments);
int cli_node_replace(int count, char **arguments);
int cli_node_remove(int count, char **arguments);
int cli_node_cancel(int count, char **arguments);
int cli_node_drain(int count, char **arguments);
int cli_node_prefer(int count, char **arguments);
int cli_node_upgrade(int count, char **arguments);
int cli_node_wait(int count, char **arguments);
int cli_health(int count, char **arguments);
int cli_top(int count, char **arguments);
int cli_trim(int count, char **arguments);
int cli_fence(int count, char **arguments);
int cli_lock(int count, char **arguments);
int cli_format(int count, char **arguments);
int cli_transfer(int count, char **arguments);
int cli_amnesia(int count, char **arguments);
int cli_damage(int count, char **arguments);
int cli_config_init(int count, char **arguments);
int cli_doctor(int count, char **arguments);
int cli_backup(int count, char **arguments);
int cli_restore(int count, char **arguments);
int cli_recover(int count, char **arguments);
int cli_inspect(int count, char **arguments);
int cli_verify(int count, char **arguments);
int cli_verify_transactions(int count, char **arguments);
int cli_replica_export(int count, char **arguments);
int cli_replica_rebuild(int count, char **arguments);
int cli_cluster_up(int count, char **arguments);
int cli_cluster_status(int count, char **arguments);
int cli_cluster_stop(int count, char **arguments);
int cli_cluster_kill(int count, char **arguments);
int cli_cluster_start(int count, char **arguments);
int cli_cluster_down(int count, char **arguments);
int cli_cluster_add(int count, char **arguments);
int cli_cluster_remove(int count, char **arguments);
int cli_cluster_replace(int count, char **arguments);

/* The socket of a running node of the default local cluster. False: there is none, or $LEAT_SOCKET
 * or /run/leat takes precedence, as in the library. */
bool cli_cluster_socket(char path[256]);

/* ---- leat_allow.c ---- */

/* Adds the grants of a text, with commas between them, to `count` many. CLI_OK or an exit code
 * after its line. */
int cli_grants(const struct cli_common *common, const char *text, struct leat_grant *grants,
               unsigned most, unsigned *count);
/* All grants of a log. It asks the node once in a command, and only if the entry may lack some. */
const struct leat_grant *cli_log_grants(const struct cli_common *common,
                                        const struct leat_log_entry *entry, unsigned *ret_count);
/* The WHO of a grant, without rights. */
bool cli_grantee(const char *text, struct leat_grant *ret_grant);
/* As cli_grants() takes it. */
const char *cli_grant_text(const struct leat_grant *grant, char buffer[96]);

#endif
