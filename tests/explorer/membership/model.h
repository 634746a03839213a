/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The membership rules as a transition system: joint consensus with learners, under two commit
 * positions, amnesia (W5) and truncation to a replica's own commit (ADR 0004).
 * ../README.md lists the abstractions and the reason for each.
 *
 * All frames form one tree, and a log is named by its last frame. Frame 0 is the root: the
 * committed TERM frame of term 1, with the first configuration. A parent's index is below its
 * child's. A set of replicas is a bit mask.
 */
#ifndef LEAT_EXPLORER_MEMBERSHIP_MODEL_H
#define LEAT_EXPLORER_MEMBERSHIP_MODEL_H

#include "../store.h"

enum {
    REPLICAS_MAX = 7,
    VERSIONS_MAX = 4,
    TERMS_MAX = 5,
    /* A search that needs more frames stops with VERDICT_TOO_LARGE. */
    FRAMES_MAX = 20,
    EVENTS_MAX = 2048,
    SCHEDULE_MAX = 256
};

/* options.c has the name and the text of each rule. */
enum rule {
    RULE_MB1_NEWEST,
    RULE_MB2_JOINT,
    RULE_MB2_ELECT_OLD,
    RULE_MB2_ELECT_NEW,
    RULE_MB2_COMMIT_R,
    RULE_MB2_COMMIT_D,
    RULE_MB2_ROUND,
    RULE_MB3_DURABLE,
    RULE_MB3_TERM,
    RULE_MB4_HALVES,
    RULE_MB4_LEARNER,
    RULE_MB4_EVEN,
    RULE_MB5_VOTE,
    RULE_MB5_FRAMES,
    RULE_MB5_REMOVED,
    RULE_MB5_LEARNER,
    RULE_MB6_NAME,
    RULE_MB8_VOTE,
    RULE_MB8_CAMPAIGN,
    RULE_MB9_VERSION,
    RULE_MB9_RETIRE,
    RULE_MB10_DISK,
    RULE_COUNT
};

enum verdict {
    VERDICT_OK,
    VERDICT_TWO_LEADERS,
    VERDICT_DURABLE_LOST,
    VERDICT_REPLICATED_LOST,
    VERDICT_STUCK,
    VERDICT_TOO_LARGE,
    VERDICT_COUNT
};

/* The fields from `config` on repeat the newest CONFIG frame at or before this frame. */
struct frame {
    uint8_t parent;
    uint8_t term;
    uint8_t config;     /* the index of that CONFIG frame */
    uint8_t old_voters; /* empty unless the configuration is joint */
    uint8_t voters;
    uint8_t learners;
    uint8_t epoch;
    uint8_t version;
};

struct replica {
    uint8_t memory;  /* M */
    uint8_t durable; /* the least that survives a power loss: what a commitD has counted */
    uint8_t floor;   /* MB8: the leader's commitD at the last truncation */
    uint8_t vote_term;
    uint8_t commit_r; /* of a leader */
    uint8_t commit_d; /* of a leader */
    bool amnesiac : 1;
    bool leads : 1;
    bool retired : 1;
    uint8_t unused;
};

/* A count for each kind of bounded event. */
struct budget {
    uint8_t terms;
    uint8_t appends;
    uint8_t power_cuts;
    uint8_t cuts;
    uint8_t installs;
    uint8_t retires;
    uint8_t wipes;
};

struct state {
    struct budget used;
    uint8_t frame_count;
    uint8_t committed;     /* ghost: the newest frame that a leader called commitD */
    uint8_t promised;      /* ghost: the same for commitR, less what a reported win dropped */
    uint8_t amnesiac_wins; /* ghost: one bit for each term */
    uint8_t unused[5];
    struct replica replica[REPLICAS_MAX];
    struct frame frame[FRAMES_MAX]; /* last: only the first `frame_count` are hashed */
};

_Static_assert(sizeof(struct replica) == sizeof(uint64_t), "the search sorts replicas as words");

struct model {
    uint8_t replicas;
    uint8_t voters;
    uint8_t learners;
    uint8_t versions;
    uint8_t target[VERSIONS_MAX + 1]; /* by version of the node table, from 1 */
    bool replicated;                  /* the log accepts `replicated` appends, so W5 applies */
    bool stale_leaders;               /* a leader keeps running after a later election */
    bool floor_by_position;           /* MB8 compares (term, position) and not epochs */
    bool liveness;                    /* a stuck state is a violation */
    uint32_t without;                 /* one bit for each rule that is switched off */
    struct budget bounds;
};

enum event_kind {
    EVENT_BOOT,
    EVENT_ELECT, /* other: the granters. choice: the frame whose configuration counts. */
    EVENT_APPEND,
    EVENT_CONFIG,   /* choice: the version of the node table that the leader sees */
    EVENT_FOLLOW,   /* other: the leader */
    EVENT_CUT,      /* other: the leader. choice: its commitD. */
    EVENT_INSTALL,  /* as EVENT_CUT */
    EVENT_COMMIT_R, /* choice: the frame */
    EVENT_COMMIT_D, /* other: the disks that count. choice: the frame. */
    EVENT_CLEAR,    /* other: the leader */
    EVENT_POWER,    /* choice: the last frame that survives */
    EVENT_RETIRE,
    EVENT_WIPE
};

struct events {
    unsigned count;
    struct event event[EVENTS_MAX];
};

enum outcome { OUTCOME_LOST, OUTCOME_WON, OUTCOME_WON_BY_AMNESIACS };

/* A replica that wins an election if all of `granters` answer. */
struct candidacy {
    uint8_t replica;
    uint8_t view;     /* the frame whose configuration it uses */
    uint8_t granters; /* voters of that configuration only */
    uint8_t outcome;
};

struct candidacies {
    unsigned count;
    uint8_t amnesiacs;
    struct candidacy entry[REPLICAS_MAX * FRAMES_MAX];
};

struct result {
    enum verdict verdict;
    bool exhausted;
    size_t states;
    size_t finished; /* states in which the last target is final and commitD */
    unsigned length;
    struct event schedule[SCHEDULE_MAX];
};

static inline bool rule_holds(const struct model *model, enum rule rule)
{
    return (model->without >> rule & 1u) == 0;
}

static inline uint8_t bit(unsigned replica)
{
    return (uint8_t)(1u << replica);
}

static inline uint8_t all_voters(const struct frame *frame)
{
    return frame->old_voters | frame->voters;
}

static inline bool log_holds(const struct state *state, uint8_t log, uint8_t frame)
{
    while (log > frame)
        log = state->frame[log].parent;
    return log == frame;
}

static inline uint8_t log_common(const struct state *state, uint8_t a, uint8_t b)
{
    while (a != b) {
        if (a > b)
            a = state->frame[a].parent;
        else
            b = state->frame[b].parent;
    }
    return a;
}

/* W1. Within one term, the order of indices is the order of positions. */
static inline bool log_is_newer(const struct state *state, uint8_t a, uint8_t b)
{
    uint8_t term_a = state->frame[a].term, term_b = state->frame[b].term;
    return term_a != term_b ? term_a > term_b : a > b;
}

/* quorum.c */
bool quorum_is_met(const struct model *model, const struct frame *config, uint8_t set,
                   enum rule both_halves);
uint8_t config_removed(const struct state *state, uint8_t log);
bool replica_accepts(const struct model *model, const struct state *state, unsigned replica,
                     unsigned sender, enum rule rule);
enum outcome election_outcome(const struct model *model, const struct frame *config,
                              uint8_t granters, uint8_t amnesiacs);
void candidacies_list(const struct model *model, const struct state *state,
                      struct candidacies *ret);

/* enabled.c */
bool config_next(const struct model *model, const struct state *state, unsigned leader,
                 uint8_t version, struct frame *ret);
void events_list(const struct model *model, const struct state *state,
                 const struct candidacies *candidacies, struct events *ret);

/* apply.c */
void state_init(const struct model *model, struct state *ret);
enum verdict event_apply(const struct model *model, struct state *state, struct event event);

/* invariants.c */
enum verdict check_state(const struct model *model, const struct state *state,
                         const struct candidacies *candidacies);
enum verdict check_commit(struct state *state, uint8_t frame, bool durable);

/* search.c */
void search_run(const struct model *model, size_t states_max, struct result *ret);

/* options.c */
struct rule_entry {
    const char *name;
    const char *text;
};
extern const struct rule_entry rule_entries[RULE_COUNT];
/* Parses words of the form key=value, separated by spaces. Prints the reason if it fails. */
bool model_parse(const char *text, struct model *ret);
int usage_print(void);

/* print.c */
extern const char *const verdict_texts[VERDICT_COUNT];
/* True if the result is a violation. */
bool result_print(const struct model *model, const struct result *result);

/* selftest.c */
int selftest_run(bool deep);

#endif
