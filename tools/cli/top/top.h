/* SPDX-License-Identifier: Apache-2.0
 *
 * leat top: one model of the cluster, and its views.
 *
 *   leat_top.c      the options, and the choice of a view
 *   top_collect.c   refreshes the model, and hands its snapshots to a view
 *   top_rows.c      folds the catalogue's logs into rows
 *   top_figures.c   rates, latency and replication lag, from the node's status and the leaders
 *   top_readers.c   the lag of services, groups and consumers
 *   top_snapshot.c  the model as JSON, which is all that a view sees
 *   top_standby.c   adds a standby site to that
 *   top_text.c      a snapshot as lines of text
 *   top_terminal.c  those lines on ncurses
 *   top_web.c       the web page: page.html, page.css and page.js
 *
 * The model belongs to one thread, which may wait for the node. A view runs on another and never
 * does. Every text in a snapshot is printable ASCII. Tests: tests/system/tools/test_top.py,
 * tests/tools/test_top_collect.c.
 */
#ifndef LEAT_TOOLS_TOP_H
#define LEAT_TOOLS_TOP_H

#include <stdio.h>
#include <sys/socket.h>
#include <time.h>

#include "client/catalogue.h"
#include "common/leat_view.h"
#include "leat/admin.h"
#include "store/survey.h"

#define TOP_HISTORY    60u /* refreshes that the charts show */
#define TOP_NO_ROW     UINT32_MAX
#define TOP_LINE_BYTES 1024u

/* ---- the model ---- */

/* A sum or a maximum over logs. It is unknown if it has no part, or if it has a gap. */
struct top_figure {
    double value;
    uint32_t parts;
    bool is_partial; /* it leaves out a part that this node cannot learn */
    bool has_gap;    /* a part is unknown for the moment */
};

struct top_figures {
    struct top_figure records, bytes; /* per second */
    struct top_figure commit_ns;      /* the highest of the logs' means */
    struct top_figure replica_lag;    /* bytes */
};

/* What a log's leader last said, or else the node's own copy when it was up to date. */
struct top_sample {
    uint64_t uptime_ms; /* 0: there is none */
    uint64_t term;      /* of the leader; 0: the sample is a follower's */
    uint64_t offset, position, commits, commits_ns;
};

struct top_log {
    uint32_t id;
    uint32_t row;
    uint64_t history;
    bool is_counted; /* it holds its row's records, and no internal state */
    bool is_local;   /* the node has a replica */
    bool has_leader;
    bool has_end;       /* sample.offset is of this refresh */
    uint64_t cached_ns; /* when it was last read as a reader's state, through a tail cache */
    struct top_sample sample;
    struct top_figures figures;
};

enum top_kind { TOP_LOG, TOP_TOPIC, TOP_SERVICE };

struct top_row {
    char name[LEAT_LONG_NAME_BYTES];
    enum top_kind kind;
    uint32_t id; /* of its first log */
    uint32_t partitions;
    bool is_readable;  /* the node can read all of its records without a tail cache */
    bool has_ends;     /* of all its counted logs */
    uint64_t end_sum;  /* of those: it changes with every record and trim */
    const char *state; /* its worst problem, or NULL */
    struct cli_ids leaders;
    struct top_figures figures;
    struct top_figure reader_lag;     /* records */
    struct top_figure kafka_lag;      /* the share of Kafka's groups in that */
    struct top_figure service_lag_ns; /* of the slowest process */
    float history[TOP_HISTORY];       /* records per second, the newest last; negative: unknown */
};

enum top_reader_kind { TOP_READER_GROUP, TOP_READER_CONSUMER, TOP_READER_SERVICE };

/* A group, a consumer or a service. Each costs requests, so they are asked in turn. */
struct top_reader {
    enum top_reader_kind kind;
    char name[LEAT_LONG_NAME_BYTES];
    uint32_t row;
    uint32_t log;                         /* that holds its state */
    const struct listed_service *service; /* or NULL */
    uint64_t asked_ns;                    /* 0: the rest is unknown */
    uint64_t end_sum;                     /* of its row and its log then; 0: not known */
    uint64_t lag;                         /* records, or nanoseconds of a service */
    bool has_lag;
    bool is_stopped;        /* no process of the service runs */
    struct figures figures; /* of a service */
    cJSON *problems;        /* of a service: texts by survey_words; or NULL */
};

struct top_table {
    struct top_log *logs; /* by rising id */
    struct top_row *rows; /* likewise */
    struct top_reader *readers;
    struct listed_service *services;
    size_t log_count, row_count, reader_count;
    uint32_t kafka_log; /* that holds Kafka's groups; 0: none */
    uint64_t kafka_ns;  /* when it is to be read again */
};

struct top_point {
    double records, bytes, commit_ns, reader_lag; /* negative: unknown */
};

struct top_model {
    const struct cli_common *common;
    uint64_t interval_ns;
    const struct sockaddr_storage *standby; /* a follower's metrics; NULL: none */
    uint64_t answer_ns;                     /* how long the node took at the last refresh */
    uint64_t catalogue_version;
    struct top_table table;
    uint64_t incarnation; /* of the node, at the last refresh */
    uint64_t answered_ns; /* when it said so */
    size_t next_reader;
    uint64_t compaction_ns;
    cJSON *uncompacted; /* findings as of then */
    cJSON *peers;       /* of the last status, for the loss since then */
    struct top_figures total;
    struct top_figure reader_lag;
    struct top_point history[TOP_HISTORY];
};

static inline bool top_is_known(const struct top_figure *figure)
{
    return figure->parts > 0 && !figure->has_gap;
}

static inline struct top_figure top_figure_of(double value)
{
    return (struct top_figure){.value = value, .parts = 1};
}

/* ---- top_rows.c ---- */

/* Reads the catalogue, and keeps what is known of the logs that remain. Returns a library's error,
 * and then the table is unchanged. */
int top_table_read(struct top_table *table, const char *socket);
void top_table_free(struct top_table *table);
/* NULL: the table has no such log. */
struct top_log *top_table_log(const struct top_table *table, uint64_t id);

/* ---- top_figures.c ---- */

void top_figure_raise(struct top_figure *highest, const struct top_figure *part);
/* Takes the placements of the view and the positions of the status, and sums them up by row. */
void top_figures_take(struct top_model *model, const cJSON *view, const cJSON *status);
/* The node has not answered in time, so its next status starts new intervals. */
void top_figures_forget(struct top_model *model);
/* Appends the present figures to the histories. */
void top_history_add(struct top_model *model);

/* ---- top_readers.c ---- */

/* Asks the readers whose turn it is, and sets the lag of all rows. `report` is health's. */
void top_readers_ask(struct top_model *model, const cJSON *report);

/* ---- top_snapshot.c ---- */

/* `report` is that of leat health. The caller deletes the snapshot. leat(1) lists its fields. */
cJSON *top_snapshot(struct top_model *model, const cJSON *view, const cJSON *status,
                    const cJSON *report);
/* A snapshot without nodes and rows, whose "error" is `why`. */
cJSON *top_snapshot_failed(const struct top_model *model, const char *why);

/* ---- top_standby.c ---- */

/* Asks the follower, and adds "standby". Any state but "ok" is also one of the problems. */
void top_standby_add(cJSON *snapshot, const struct sockaddr_storage *address);

/* ---- top_collect.c ---- */

void top_model_init(struct top_model *model, const struct cli_common *common, uint64_t interval_ns);
/* Sets *ret_snapshot also after an error of the library, which it returns. */
int top_refresh(struct top_model *model, cJSON **ret_snapshot);
/* Refreshes the model on a thread of its own, until the process ends. False: errno says why. */
bool top_collector_start(struct top_model *model);
/* The newest snapshot, or one with an "error" if that is overdue. *ret_serial changes with it.
 * It is the caller's until top_latest_release(). */
cJSON *top_latest_hold(uint64_t *ret_serial);
void top_latest_release(void);

/* ---- top_text.c ---- */

enum top_style { TOP_PLAIN, TOP_TITLE, TOP_HEADING, TOP_GOOD, TOP_BAD };

struct top_output {
    void (*put)(void *context, enum top_style style, const char *line);
    void *context;
    int columns; /* that the rows must fit in; 0: any number */
};

void top_text_title(const cJSON *snapshot, const struct top_output *output);
void top_text_problems(const cJSON *snapshot, const struct top_output *output);
void top_text_nodes(const cJSON *snapshot, const struct top_output *output);
/* Nothing, if no service has figures. */
void top_text_services(const cJSON *snapshot, const struct top_output *output);
/* The heading, and `count` rows from the `first` on. */
void top_text_rows(const cJSON *snapshot, size_t first, size_t count,
                   const struct top_output *output);

#define TOP_LEGEND "- none, or unknown   * a part is unknown"

/* ---- the views: each runs until it is interrupted, and returns an exit code ---- */

int top_terminal(struct top_model *model);
int top_web(struct top_model *model, const struct sockaddr_storage *address);

#endif
