/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A model of transactions as node/txn/ and replication/parts.c build them. It shares no code with
 * them. ../README.md lists its rules, invariants and abstractions.
 *
 * A log is a committed table and its leader's uncommitted frames. The network is the set of all
 * statements that were ever sent. A leader may act on any of them at any time, or never.
 */
#ifndef LEAT_EXPLORER_TRANSACTIONS_MODEL_H
#define LEAT_EXPLORER_TRANSACTIONS_MODEL_H

#include "../store.h"

enum {
    LOGS_MAX = 3,
    TXNS_MAX = 2,
    WINDOW_MAX = 3,
    EVENTS_MAX = 128,
    SCHEDULE_MAX = 128,
    NO_CONDITION = 0xff,
};

enum rule {
    RULE_TX1_VOTE,
    RULE_TX1_OWN,
    RULE_TX1_ABSENT,
    RULE_TX1_CLIENT,
    RULE_TX2,
    RULE_TX3_BAR,
    RULE_TX3_INSIST,
    RULE_TX3_FLOOR,
    RULE_TX3_ANSWER,
    RULE_TX3_ROW,
    RULE_TX3_ONCE,
    RULE_TX4_WAIT,
    RULE_TX4_DURABLE,
    RULE_TX4_ABSENT,
    RULE_TX5,
    RULE_TX7_BATCH,
    RULE_TX7_ONCE,
    RULE_TX8_APPENDS,
    RULE_TX8_PARTS,
    RULE_TX8_ALONE,
    RULE_TX9_TAIL,
    RULE_TX9_FENCE,
    RULE_TX10,
    RULE_TX11_CLOSE,
    RULE_TX11_DRAIN,
    RULE_TX11_ABSENT,
    RULE_COUNT,
};

enum verdict {
    VERDICT_OK,
    VERDICT_PARTIAL,
    VERDICT_TWICE,
    VERDICT_FALSE_OK,
    VERDICT_FALSE_NO,
    VERDICT_CONDITION,
    VERDICT_ORDER,
    VERDICT_FENCE,
    VERDICT_TAIL,
    VERDICT_STUCK,
    VERDICT_COUNT,
};

enum budget {
    BUDGET_ELECTIONS,
    BUDGET_APPENDS,
    BUDGET_FENCES,
    BUDGET_TRIMS,
    BUDGET_DELETIONS,
    BUDGET_BARS,
    BUDGET_COUNT,
};

struct model {
    unsigned log_count, txn_count, window;
    unsigned rows;             /* that a log holds */
    uint8_t logs_of[TXNS_MAX]; /* a bit for each participant */
    uint8_t condition[TXNS_MAX][LOGS_MAX];
    uint8_t budgets[BUDGET_COUNT];
    bool has_deposed;
    uint32_t without; /* a bit for each rule that is off */
};

enum frame_kind {
    FRAME_YES,
    FRAME_NO,
    FRAME_COMMIT,
    FRAME_RECORDS, /* only without TX7-batch */
    FRAME_ABORT,
    FRAME_FORGET,
    FRAME_BAR,
    FRAME_APPEND,
    FRAME_FENCE,
    FRAME_TRIM,
    FRAME_CLOSE,
    FRAME_OTHER_BAR, /* of a transaction outside the model */
    FRAME_KINDS,
};

struct frame {
    uint8_t kind;
    uint8_t txn; /* TRIM: a bit for each PREPARE frame that it passes; OTHER_BAR: its began_pos */
};

/* A function of a log's frames. The masks have a bit for each transaction. One bar is kept by
 * name, and each name has its own began_pos. */
struct table {
    uint8_t voted, refused; /* the session table's memory */
    uint8_t undecided, committed;
    uint8_t published;
    uint8_t trimmed;
    uint8_t bar; /* its began_pos, plus one; 0: none */
    uint8_t floor;
    uint8_t next_offset;
    uint8_t first_published;
    bool is_fenced, is_closed;
    uint8_t verdict; /* of the first frame that broke a promise */
};

struct leader {
    struct table committed; /* as far as it knows */
    struct frame frames[WINDOW_MAX];
    uint8_t frame_count;
};

struct log {
    struct leader leader;
    struct leader deposed; /* seals and sends, but commits nothing */
    bool has_deposed;
    bool may_return; /* nothing was committed since, so its frames can still win */
    bool is_deleted;
};

/* What was said about one transaction. The masks have a bit for each log. */
struct statements {
    uint8_t prepared, published, absent;
    uint8_t asked; /* only without TX3-answer */
    bool is_aborted, insists;
    uint8_t client_yes;
    bool client_no;
};

/* Only bytes, so that it has no padding to hash. */
struct state {
    struct log logs[LOGS_MAX];
    struct statements said[TXNS_MAX];
    uint8_t drained; /* the logs that have said so */
    uint8_t spent[BUDGET_COUNT];
};

/* In an event, `node` is the log. */
enum event_kind {
    EVENT_SEAL, /* other, choice: the frame */
    EVENT_SEAL_DEPOSED,
    EVENT_COMMIT,
    EVENT_ELECT, /* other: how many frames the new leader has */
    EVENT_RETURN,
    EVENT_DELETE,
};

struct events {
    struct event event[EVENTS_MAX];
    unsigned count;
};

struct result {
    enum verdict verdict;
    bool exhausted;
    size_t states;
    size_t finished; /* states in which a transaction is published everywhere and forgotten */
    size_t floors;   /* states in which a log has a floor after a change of leader */
    unsigned length;
    struct event schedule[SCHEDULE_MAX];
};

struct rule_entry {
    const char *name;
    const char *text;
    const char *model; /* the search that needs the rule */
    enum verdict verdict;
};

extern const struct rule_entry rule_entries[RULE_COUNT];
extern const char *const verdict_texts[VERDICT_COUNT];

static inline uint8_t bit(unsigned index)
{
    return (uint8_t)(1u << index);
}

/* Other transactions began before the model's, at 0, or after them. */
static inline uint8_t began_pos(unsigned txn)
{
    return (uint8_t)(txn + 1);
}

static inline bool has(const struct model *model, enum rule rule)
{
    return !(model->without >> rule & 1);
}

static inline uint8_t rows_of(const struct table *table)
{
    return table->undecided | table->committed;
}

/* apply.c */
bool table_bars(const struct table *table, unsigned txn);
struct table tail_of(const struct model *model, unsigned log, const struct leader *leader);
/* Adds what the leader would say if it were asked now. Without `has_memos` it has restarted. */
void leader_speak(const struct model *model, unsigned log, const struct leader *leader,
                  bool has_memos, struct statements said[TXNS_MAX]);
void event_apply(const struct model *model, struct state *state, struct event event);

/* enabled.c */
/* Adds the DECIDE frames that `said` allows. */
void decisions_list(const struct model *model, const struct statements said[TXNS_MAX],
                    struct event seal, const struct leader *leader, struct events *events);
void events_list(const struct model *model, const struct state *state, struct events *ret_events);

/* invariants.c */
enum verdict check_state(const struct model *model, const struct state *state);
bool is_finished(const struct model *model, const struct state *state);

/* search.c */
void search_run(const struct model *model, size_t states_max, struct result *ret);
/* True if the result is a violation. */
bool result_print(const struct model *model, const struct result *result);

/* options.c */
/* False after a line on stderr. */
bool model_parse(const char *text, struct model *ret);
int usage_print(void);

/* selftest.c */
int selftest_run(bool is_deep);

#endif
