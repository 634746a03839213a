/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's commands with their replies, for leat service history and replay --history.
 *
 *   service_history.c   the command: where it begins and ends
 *   replay_history.c    the commands of a replay
 *   history_lines.c     the filter, and a command as text or JSON
 *   history_outcomes.c  reads NAME.out beside the commands
 *   history_sessions.c  what is known of each session, above all a remote caller's uid
 *
 * Anyone who may call can append any record. So a session counts as open, and a call as applied,
 * only if the output shows that. Tests: tests/apps/service/test_service_history.py.
 */
#ifndef LEAT_TOOLS_HISTORY_H
#define LEAT_TOOLS_HISTORY_H

#include "service/service.h"

enum outcome {
    OUTCOME_REPLY,
    OUTCOME_REJECTION,
    OUTCOME_TOO_BIG,
    OUTCOME_DIRECT,
    OUTCOME_NONE,
    OUTCOME_IGNORED,
    OUTCOME_PENDING,
    OUTCOME_GONE,
};

static inline enum outcome outcome_of_reply(int error)
{
    return error == LEAT_OK        ? OUTCOME_REPLY
           : error == LEAT_ETOOBIG ? OUTCOME_TOO_BIG
                                   : OUTCOME_REJECTION;
}

struct history_line {
    uint64_t offset, time_ns;
    uint64_t session; /* 0: it is a plain record */
    uint32_t user;
    bool has_user;
    enum outcome outcome;
    struct span key, command, reply;
};

/* ---- history_lines.c ---- */

struct history_filter {
    const char *from_text, *to_text, *user_text, *match;
    uint64_t session, last, count;
    bool has_session, wants_rejections, has_last, has_count;
    /* From those: */
    struct cli_start from, to;
    uint32_t user;
    bool is_json, has_heading;
};

#define HISTORY_FILTER_OPTIONS(filter)                                                             \
    {"from", CLI_TEXT, &(filter).from_text, NULL}, {"to", CLI_TEXT, &(filter).to_text, NULL},      \
        {"user", CLI_TEXT, &(filter).user_text, NULL},                                             \
        {"session", CLI_NUMBER, &(filter).session, &(filter).has_session},                         \
        {"last", CLI_NUMBER, &(filter).last, &(filter).has_last},                                  \
        {"count", CLI_NUMBER, &(filter).count, &(filter).has_count},                               \
        {"match", CLI_TEXT, &(filter).match, NULL},                                                \
    {                                                                                              \
        "rejected", CLI_FLAG, &(filter).wants_rejections, NULL                                     \
    }

/* After the options are read. Returns CLI_OK, or an exit code after its message. */
int history_filter_finish(const struct cli_common *common, struct history_filter *filter);
bool history_filter_is_given(const struct history_filter *filter);
bool history_is_past(const struct history_filter *filter, uint64_t offset, uint64_t time_ns);
bool history_matches(const struct history_filter *filter, const struct history_line *line);
void history_print(struct history_filter *filter, const struct history_line *line);

/* ---- replay_history.c ---- */

/* Prints until the child has ended, and leaves its status. False: it had to give up earlier. */
bool replay_history_print(struct history_filter *filter, int pipe, pid_t child);

/* ---- the other files. Their functions return a library's error ---- */

struct known_session {
    uint64_t id;
    uint32_t user;
    bool is_remote;
    /* The rest holds only if all output since its opening was read, which `gaps` then equals. */
    uint64_t gaps;
    bool has_ring;
    uint64_t number; /* of its last call */
};

struct history {
    struct store store;
    bool follows;

    struct leat_reader *outputs;
    struct output next; /* the first one that is not taken, if `has_next` */
    bool has_next;
    uint64_t taken_end;  /* the offset behind the last output that was taken */
    uint64_t gaps;       /* 1, and how often output was missing */
    bool is_in_gap;      /* since the last output */
    uint64_t gap_end;    /* the commands below it may have had replies that are gone */
    uint64_t give_up_ns; /* unless it follows; 0: it has not waited yet */
    bool was_voided;     /* output that it has taken */

    void *sessions;           /* a tree of struct known_session */
    uint64_t searched_offset; /* the openings from here on are known */
    uint64_t search_records;
    bool has_tried_snapshot;
};

/* ---- history_outcomes.c ---- */

/* leat_reader_wait that outlasts a restart of the node. EDEADLINE: it is at the end. */
int history_read(const struct history *history, struct leat_reader *reader, uint64_t wait_ns,
                 struct leat_record *ret_record);
/* The next command will be that at `offset`, or a later one. */
int outcomes_seek(struct history *history, uint64_t offset);
/* Takes the next record of NAME.in. Returns 1 with a line if that is a command, or else 0. */
int outcomes_take(struct history *history, const struct command *command,
                  struct history_line *ret_line);

/* ---- history_sessions.c ---- */

struct known_session *known_find(const struct history *history, uint64_t id);
/* Replaces what is known of that session. */
int known_put(struct history *history, struct known_session session);
void known_remove(struct history *history, uint64_t id);
void known_clear(struct history *history);
/* False: the record opens no session. */
bool opening_read(const struct command *command, struct known_session *ret_session);
/* Looks through earlier commands and a snapshot, until the session is known or nothing is left. */
int known_search(struct history *history, uint64_t id);

#endif
