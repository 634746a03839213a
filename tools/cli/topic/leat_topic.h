/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands about topics, consumers and transactions.
 *
 *   leat_topic.c     leat topic
 *   topic_lookup.c   finds a topic by its name
 *   leat_consumer.c  leat consumer
 *   tail_topic.c     leat tail with --topic or --consumer
 *   tail_output.c    how leat tail prints a record
 *   leat_txn.c       leat txn; txn_list.c has leat txn ls
 *
 * Functions that return an int return CLI_OK, or an exit code after they printed the error.
 * One thread. Tests: tests/system/test_topics.py.
 */
#ifndef LEAT_TOOLS_TOPIC_H
#define LEAT_TOOLS_TOPIC_H

#include "common/leat_view.h"

#define TOPICS_MAX 1024u /* each takes a log at least */

int cli_topic_create(int count, char **arguments);
int cli_topic_ls(int count, char **arguments);
int cli_topic_info(int count, char **arguments);
int cli_topic_configure(int count, char **arguments);
int cli_topic_allow(int count, char **arguments);
int cli_topic_rm(int count, char **arguments);
int cli_consumer_ls(int count, char **arguments);
int cli_consumer_rm(int count, char **arguments);
int cli_txn(int count, char **arguments);
int cli_txn_ls(int count, char **arguments);

/* ---- topic_lookup.c ---- */

int cli_topic_open(const struct cli_common *common, struct leat_client *client, const char *name,
                   struct leat_topic **ret_topic);
/* `logs` has room for LEAT_TOPIC_PARTITIONS, or is NULL. */
int cli_topic_find(const struct cli_common *common, const char *name,
                   struct leat_topic_entry *ret_entry, uint32_t *logs);
/* Does the node know a topic of that name? Prints nothing. */
bool cli_is_topic(const struct cli_common *common, const char *name);

/* ---- leat_topic.c ---- */

/* Checks the value of --key-separator, and turns the two characters \t into a tab. */
int cli_key_separator(const struct cli_common *common, const char **separator);
/* What to do about an error from raising the feature level, as " (...)", or "". */
const char *cli_level_advice(int error);

/* ---- leat_log.c ---- */

const char *cli_retention_text(const struct leat_log_entry *entry, char buffer[80]);
/* Adds a log's sizes, retention, owner and grants to a JSON object. */
void cli_add_settings(cJSON *object, const struct leat_log_entry *entry);
/* Prints the same as lines of leat log info. */
void cli_settings_print(const struct leat_log_entry *entry);
/* Asks on a terminal before a "log" or "topic" is deleted. Elsewhere it refuses. */
int cli_confirm_deletion(const struct cli_common *common, const char *name, const char *kind);

/* ---- tail_output.c ---- */

enum cli_form { CLI_FORM_RAW, CLI_FORM_LINES, CLI_FORM_LENGTH_PREFIX, CLI_FORM_JSON };

struct cli_output {
    enum cli_form form;
    const char *key_separator; /* NULL: only JSON shows keys */
};

#define CLI_NO_PARTITION UINT32_MAX

/* Prints the record that `reader` gave last. */
void cli_put_record(const struct cli_output *output, const struct leat_reader *reader,
                    const struct leat_record *record, uint32_t partition);

/* ---- tail_topic.c ---- */

struct cli_tail_topic {
    const char *topic;    /* NULL: `log` is read */
    const char *consumer; /* NULL: none */
    uint32_t log;
    struct cli_start start;
    bool has_start;
    uint64_t count;
    bool follow;
    enum leat_ack level;
    struct cli_output output;
};

int cli_tail_topic(const struct cli_common *common, const struct cli_tail_topic *options);

#endif
