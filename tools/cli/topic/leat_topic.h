/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands about topics, consumers and transactions.
 *
 *   leat_topic.c     leat topic: the changes; topic_show.c has ls and info
 *   topic_compact.c  leat topic compact
 *   topic_lookup.c   finds a topic by its name
 *   leat_consumer.c  leat consumer
 *   leat_group.c     leat group; topic_lag.c has what it shares with leat consumer
 *   tail_topic.c     leat tail with --topic, --consumer or --group
 *   tail_contact.c   its warning about a node that is hung or cut off
 *   tail_end.c       its wait for a copy that is behind
 *   tail_output.c    how leat tail prints a record
 *   leat_txn.c       leat txn; txn_list.c has leat txn ls
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/topics/test_topics.py.
 */
#ifndef LEAT_TOOLS_TOPIC_H
#define LEAT_TOOLS_TOPIC_H

#include "common/leat_view.h"

#define TOPICS_MAX 16384u /* each takes a log at least */

int cli_topic_create(int count, char **arguments);
int cli_topic_ls(int count, char **arguments);
int cli_topic_info(int count, char **arguments);
int cli_topic_configure(int count, char **arguments);
int cli_topic_allow(int count, char **arguments);
int cli_topic_rm(int count, char **arguments);
int cli_topic_grow(int count, char **arguments);
int cli_topic_compact(int count, char **arguments);
int cli_group_ls(int count, char **arguments);
int cli_group_reset(int count, char **arguments);
int cli_group_rm(int count, char **arguments);
int cli_log_new_history(int count, char **arguments);
int cli_consumer_ls(int count, char **arguments);
int cli_consumer_rm(int count, char **arguments);
int cli_txn(int count, char **arguments);
int cli_txn_ls(int count, char **arguments);

/* ---- topic_lookup.c ---- */

int cli_topic_open(const struct cli_common *common, struct leat_client *client, const char *name,
                   struct leat_topic **ret_topic);
/* `logs` has room for LEAT_TOPIC_PARTITIONS_MAX, or is NULL. */
int cli_topic_find(const struct cli_common *common, const char *name,
                   struct leat_topic_entry *ret_entry, uint32_t *logs);
int cli_topic_describe(const struct cli_common *common, const char *name,
                       struct leat_topic_info *ret_info, uint32_t *logs);
/* Requires one operand. */
int cli_name_operand(const struct cli_common *common);
/* The topic that the only operand names. */
int cli_topic_operand(const struct cli_common *common, struct leat_topic_info *ret_info);
/* Does the node know a topic of that name? Prints nothing. */
bool cli_is_topic(const struct cli_common *common, const char *name);

/* ---- topic_show.c ---- */

/* Prints the topic that the first operand names, as leat topic info. */
int cli_topic_show(const struct cli_common *common);

/* ---- topic_lag.c ---- */

/* A question about a log without a leader would wait for seconds. `view` may be NULL. */
bool cli_lacks_leader(const cJSON *view, uint32_t log);
/* Adds "partitions", and "lag" and "trimmed" if every partition has answered. Returns a library's
 * error. */
int cli_add_lag(cJSON *object, struct leat_topic *topic, const uint64_t *offsets,
                const cJSON *view);
/* Adds "error", unless it is LEAT_OK. */
void cli_add_lag_error(cJSON *object, int error);
/* How leat consumer ls and leat group ls differ. */
struct cli_listing {
    const char *name; /* of the JSON array */
    /* Fills the object of one selected entry. Returns a library's error. */
    int (*describe)(struct leat_client *client, size_t index, const cJSON *view, cJSON *object);
    void (*print)(const cJSON *array, bool shows_partitions);
    cJSON *more; /* an array whose objects are moved to the end of the list; may be NULL */
};
int cli_list_readers(const struct cli_common *common, const struct cli_listing *listing,
                     size_t count, bool shows_partitions);
/* Deletes the log of a "consumer" or "group". */
int cli_delete_reader(const struct cli_common *common, const char *kind, uint32_t log);
/* Prints a line if records were trimmed, and one for each of an object's "partitions". */
void cli_lag_print(const cJSON *object, bool shows_partitions);
/* "?" if the object lacks the number. */
const char *cli_number_text(const cJSON *object, const char *name, char text[24]);

/* ---- group_kafka.c ---- */

/* Adds an object for each Kafka group and topic. `name` and `topic` select, unless they are NULL.
 * Returns a library's error. */
int cli_add_kafka_groups(const struct cli_common *common, const char *name, const char *topic,
                         cJSON *array);

/* ---- log_state.c ---- */

/* Fails if the log holds state that a trim would destroy. */
int cli_guard_trim(const struct cli_common *common, uint32_t log);
/* The same for a retention limit that is new, or lower than the one in `entry`. */
int cli_guard_retention(const struct cli_common *common, const struct leat_log_entry *entry,
                        uint64_t bytes, uint64_t age_ns);

/* ---- leat_label.c ---- */

void cli_label_print(const struct leat_log_label *label);
void cli_add_label(cJSON *object, const struct leat_log_label *label);

/* ---- leat_topic.c ---- */

/* Checks the value of --key-separator, and turns the two characters \t into a tab. */
int cli_key_separator(const struct cli_common *common, const char **separator);

/* ---- leat_log.c ---- */

const char *cli_retention_text(const struct leat_log_entry *entry, char buffer[80]);
/* Adds a log's sizes, retention, owner and grants to a JSON object. */
void cli_add_settings(const struct cli_common *common, cJSON *object,
                      const struct leat_log_entry *entry);
/* Prints the same as lines of leat log info. */
void cli_settings_print(const struct cli_common *common, const struct leat_log_entry *entry);
/* Asks on a terminal before a "log" or "topic" is deleted. Elsewhere it refuses. */
int cli_confirm_deletion(const struct cli_common *common, const char *name, const char *kind);

/* ---- tail_contact.c ---- */

struct cli_contact {
    uint64_t looked_ns;
    uint64_t lost_ns; /* 0: it is not lost */
    bool has_warned;
};

/* Before each read of a reader that follows. `contact` begins zeroed. */
void cli_watch_contact(const struct cli_common *common, const struct leat_client *client,
                       struct cli_contact *contact);

/* ---- tail_output.c ---- */

enum cli_form { CLI_FORM_RAW, CLI_FORM_LINES, CLI_FORM_LENGTH_PREFIX, CLI_FORM_JSON };

struct cli_output {
    enum cli_form form;
    const char *key_separator; /* NULL: only JSON shows keys */
    const char *null_mark;     /* printed for a null value; NULL: nothing */
    bool keeps_all;            /* an export: a record that the form cannot show whole is refused */
};

#define CLI_NO_PARTITION UINT32_MAX

#define CLI_VALUES_HELP                                                                            \
    "  --values-only    let an export leave out keys, headers, nulls and producers' times\n"

/* Prints a record, whose value is that of `message`. False: it is refused, after a line on stderr.
 */
bool cli_put_message(const struct cli_output *output, const struct leat_record *record,
                     const struct leat_envelope *message, uint32_t partition);
/* The same for the record that `reader` gave last. */
bool cli_put_record(const struct cli_output *output, const struct leat_reader *reader,
                    const struct leat_record *record, uint32_t partition);

/* ---- tail_topic.c ---- */

struct cli_tail_topic {
    const char *topic;    /* NULL: `log` is read */
    const char *consumer; /* NULL: none */
    const char *group;    /* likewise */
    const char *bookmark; /* the file; likewise */
    uint64_t lease_ns;    /* 0: the default */
    uint32_t log;
    struct cli_start start;
    bool has_start;
    uint64_t count;
    bool follow;
    enum leat_ack level;
    struct cli_output output;
    /* For cli_tail_log, in place of cli_put_record; may be NULL. Returns 1 if it has printed the
     * record, 0 if not, or an error that it has reported and after which the reading goes on. */
    int (*put)(const struct cli_output *output, const struct leat_reader *reader,
               const struct leat_record *record);
};

int cli_tail_topic(const struct cli_common *common, const struct cli_tail_topic *options);
/* In records/leat_tail.c: the same for a log without a consumer. */
int cli_tail_log(const struct cli_common *common, const struct cli_tail_topic *options);

#endif
