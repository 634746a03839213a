/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of leat append.
 *
 *   leat_append.c     options, appends and their results
 *   append_message.c  keys, headers and a topic's partitions
 *   append_json.c     the lines of --from-json
 *   append_report.c   the summary and the errors
 *
 * One thread. Tests: tests/client/test_cli.sh, tests/system/tools/test_cli.py and test_topics.py.
 */
#ifndef LEAT_TOOLS_APPEND_H
#define LEAT_TOOLS_APPEND_H

#include "topic/leat_topic.h"

#define RING_RECORD 32u /* bytes that a record takes in the ring beside its own */

/* An append that was acknowledged from memory: it can still be lost. */
struct acked {
    uint64_t sequence;
    uint64_t record;       /* of the input, the first of the append */
    uint32_t record_count; /* 0: it is counted as lost */
    uint32_t log;
};

struct append_partition {
    uint64_t appended;
    uint64_t last_offset; /* UINT64_MAX: not known */
};

struct append_run {
    struct leat_client *client;
    size_t ring_bytes;
    struct cli_input input;
    size_t entry_bytes_max; /* of the log */
    uint32_t log;
    enum leat_ack ack;
    uint64_t timeout_ns;
    uint64_t in_flight;
    bool quiet, json;
    bool batches;         /* records go in batches: */
    uint64_t batch_count; /* of so many; 0: between empty lines */
    bool conditional;
    uint64_t first_condition;

    const char *topic_name; /* NULL: the records go to `log` */
    struct leat_topic *topic;
    struct append_partition partitions[LEAT_TOPIC_PARTITIONS_MAX];
    const char *key, *key_separator;
    struct leat_header headers[CLI_LIST_MAX];
    const char *null_mark, *create_time;
    struct leat_envelope message; /* of the input's last record */
    bool from_json;
    cJSON *object;         /* that `message` points into */
    uint32_t partition;    /* that the object names, or CLI_NO_PARTITION */
    uint64_t refreshed_ns; /* when it last looked for added partitions */

    struct acked *acked; /* a ring of the newest; NULL: all are durable */
    uint64_t acked_count;
    uint64_t batch_open; /* records in the open batch */
    uint64_t started, ended, done, bytes;
    uint64_t first_offset, last_offset; /* of the input's first record, of the last that ended well;
                                           UINT64_MAX: it is in the log, but where is not known */
    uint64_t begin_ns, shown_ns, interrupted_ns;
    uint64_t
        stuck_ns; /* since when a start has been refused with nothing in flight; 0: it is not */
    uint64_t given_up; /* of `unknown`: nobody waited for them */
    uint64_t unknown, refused;
    uint64_t lost, lost_from; /* of `done`, from which record of the input on */
    int error;                /* the first */
    uint64_t error_record, error_detail;
    char explanation[448]; /* of `error` */
};

/* ---- append_message.c ---- */

/* Checks the options for topics, keys and headers. CLI_OK, or an exit code after its message. */
int append_message_check(struct append_run *run, const struct cli_common *common,
                         const struct cli_list *headers);
/* Makes `message` of the input's record. False: it is malformed, and the input is broken. */
bool append_message_parse(struct append_run *run, size_t bytes);
/* The log for `message`. */
uint32_t append_route(struct append_run *run);
bool append_is_keyed(const struct append_run *run);
/* Counts an append to the topic that ended well. */
void append_partition_note(struct append_run *run, const struct leat_result *result);
/* Adds the topic and those counts to the summary. */
void append_partitions_json(const struct append_run *run, cJSON *object);

/* ---- append_json.c ---- */

/* As append_message_parse(). */
bool append_json_parse(struct append_run *run, size_t bytes);

/* ---- append_report.c ---- */

/* Prints the summary or the failure, and returns the exit code. */
int append_report(struct append_run *run, const struct cli_common *common);

#endif
