/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs one process of a replicated service (docs/develop/services.md). The program takes one input
 * at a time, changes its state, and acts:
 *
 *     while ((rc = leat_server_next(server, UINT64_MAX, &input)) >= 0)
 *         switch (input.kind) { ... leat_server_act(server, &action); ... }
 *
 * Ignore inputs of unknown kinds. A server belongs to one thread at a time, except for
 * leat_server_ask. It has a thread of its own, and uses two of the node's clients.
 * leat/stream.h explains `size`.
 */
#ifndef LEAT_SERVER_H
#define LEAT_SERVER_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_OUTPUT_BYTES ((1u << 20) - 256) /* the largest reply, or an event's key and value */

struct leat_server;

enum leat_server_flag {
    LEAT_SERVER_NO_SNAPSHOTS = 1, /* the program neither writes nor reads snapshots */
    /* No cluster: leat_server_feed gives the commands and the time. Every input comes twice, for
     * two instances of the state. Instance 1 is snapshotted and restored after each record, unless
     * LEAT_SERVER_NO_SNAPSHOTS is set. If their outputs differ, the server stops with EDIFFERS. */
    LEAT_SERVER_TEST = 2,
    LEAT_SERVER_QUERIES = 4, /* the program answers LEAT_INPUT_QUERY */
    /* Marks this program's snapshots. The LEAT_INPUT_RESTORE of a marked one has the `id` 1. So a
     * program can change its encoding without adding bytes. */
    LEAT_SERVER_MARKS_SNAPSHOTS = 8,
};

struct leat_server_options {
    uint32_t size;
    uint32_t flags;     /* enum leat_server_flag */
    const char *socket; /* as in leat_options */
    const char *name;
    uint64_t version;  /* the newest version of the logic that the program has; 0: 1 */
    uint64_t spin_ns;  /* busy-wait for this long before sleeping */
    char *explanation; /* gets one line about why leat_server_open failed; may be NULL */
    size_t explanation_bytes;
};

enum leat_input_kind {
    /* These come from the log. Only they may change the state, schedule timers and emit events. */
    LEAT_INPUT_COMMAND = 1,       /* data and key. session and user are 0 for a plain record */
    LEAT_INPUT_TIMER = 2,         /* id, deadline_ns */
    LEAT_INPUT_SESSION_OPEN = 3,  /* session, user; data is the caller's label */
    LEAT_INPUT_SESSION_CLOSE = 4, /* session, user; code is an enum leat_close_reason */
    LEAT_INPUT_VERSION = 5,       /* `version` has risen */

    /* `code` is a file descriptor at offset 0, and `data` is a terminated path of the same file.
     * Do not close the descriptor. Flush before the next call. The file is usually on a disk. */
    LEAT_INPUT_SNAPSHOT = 6, /* write the state */
    LEAT_INPUT_RESTORE = 7,  /* discard the state, and read it. code -1: start with the empty one.
                                This precedes all inputs above, and can come again at any time */

    /* These concern this process alone. */
    LEAT_INPUT_ROLE = 8,       /* code is an enum leat_server_role; data says why it is halted */
    LEAT_INPUT_CONNECTION = 9, /* code 1: the node is up, and the commands have a leader; else 0 */
    LEAT_INPUT_READ = 10,      /* id is from LEAT_ASK_READ. code 0: read now; else an error */

    /* LEAT_SERVER_TEST only: what the service has published. */
    LEAT_INPUT_REPLY = 11, /* session, data; code is the error that a caller gets */
    LEAT_INPUT_EVENT = 12, /* session, key, data */

    /* LEAT_SERVER_QUERIES only: data and user, from a caller on this node. The state includes every
     * command that had ended anywhere when the caller asked. Do not change it. LEAT_ACT_REPLY
     * answers, LEAT_ACT_REJECT and LEAT_ACT_FAIL fail this query alone, and other actions are
     * refused. `offset` and `time_ns` are those of the last record. */
    LEAT_INPUT_QUERY = 13,
};

enum leat_close_reason {
    LEAT_CLOSED_BY_CALLER = 0,
    LEAT_CLOSED_EXPIRED = 1,     /* the caller was silent for its timeout, or its calls were lost */
    LEAT_CLOSED_BY_SERVICE = 2,  /* LEAT_ACT_CLOSE */
    LEAT_CLOSED_BY_OPERATOR = 3, /* leat service close */
};

enum leat_server_role {
    LEAT_SERVER_LOADING = 0,   /* it has not caught up with the commands */
    LEAT_SERVER_STANDBY = 1,   /* it compares its output with the publisher's */
    LEAT_SERVER_PUBLISHER = 2, /* two processes can have this role for a while: it is no lock */
    LEAT_SERVER_HALTED = 3,    /* the whole service waits for an operator */
};

/* The pointers are valid until the next leat_server_next, and are not aligned. */
struct leat_input {
    uint32_t kind; /* enum leat_input_kind */
    int32_t code;
    const void *data;
    size_t length;
    const void *key; /* NULL: none */
    size_t key_length;
    uint64_t offset;  /* of the record in NAME.in */
    uint64_t time_ns; /* its log time, since 1970: the service's only clock */
    uint64_t version; /* of the logic that is in force; a new service has 1 */
    uint64_t session; /* below 2^63 */
    uint64_t id;
    uint64_t deadline_ns;
    uint32_t user;     /* the session's uid, which its node vouches for */
    uint32_t instance; /* 0, or 1 for the second state of LEAT_SERVER_TEST */
};

enum leat_action_kind {
    /* A call gets one reply, after its events. It is empty unless one of these two is used. A
     * reply above LEAT_OUTPUT_BYTES reaches the caller as LEAT_ETOOBIG. */
    LEAT_ACT_REPLY = 1,    /* data; at most once for a command */
    LEAT_ACT_REJECT = 2,   /* data is the reason. It replaces a reply, and undoes nothing else */
    LEAT_ACT_EMIT = 3,     /* key, data. The caller of the session `id` gets it too; 0: none */
    LEAT_ACT_SCHEDULE = 4, /* sets or moves the timer `id` to deadline_ns. A deadline that has
                              passed fires with a later record */
    LEAT_ACT_CANCEL = 5,   /* the timer `id` */
    /* The input could not be handled, and data says why. A snapshot is abandoned, and a restore
     * falls back to an older state. After an input from the log, that input's output is dropped
     * and the server stops with LEAT_EREJECTED. `leat health` shows each of them. */
    LEAT_ACT_FAIL = 6,
    /* Closes the session `id`. Its LEAT_INPUT_SESSION_CLOSE follows the current input and its
     * reply. During the session's own LEAT_INPUT_SESSION_OPEN, this makes the caller's open fail.
     */
    LEAT_ACT_CLOSE = 7,
};

struct leat_action {
    uint32_t kind; /* enum leat_action_kind */
    uint32_t reserved_word;
    const void *data; /* copied, like the key */
    size_t length;
    const void *key; /* NULL: none */
    size_t key_length;
    uint64_t id;
    uint64_t deadline_ns;
};

/* ---- runs ----
 *
 * For a language in which a call into C is costly. With leat_server_run_options, a
 * LEAT_INPUT_COMMAND stands for run->count commands with consecutive offsets. They differ in
 * nothing else but their data, unless the program uses leat_server_mixed_options:
 *
 *     for (uint32_t i = 0; i < run->count; i++) {
 *         __atomic_store_n(&run->index, i, __ATOMIC_RELAXED);
 *         apply((const char *)input.data + run->commands[i].at, run->commands[i].length);
 *     }
 *
 * Instead of calling leat_server_act, a command may add a reply, a rejection or an event to
 * `actions`. The next leat_server_act or leat_server_next takes those first, and stops the server
 * with LEAT_EINVAL if one is not allowed. leat_server_act can lower `count`, as when a timer has
 * become due. The program may also stop early. The commands behind `index` then come again.
 *
 * A LEAT_INPUT_QUERY stands for run->count queries of one user in the same way. An action in
 * `actions` that a query may not take fails that query. */

#define LEAT_RUN_COMMANDS     1024u
#define LEAT_RUN_ACTION_BYTES (128u << 10)
#define LEAT_RUN_NO_KEY       UINT32_MAX

/* The key and the data follow. The next action begins at a multiple of 8. */
struct leat_run_action {
    uint32_t index; /* of its command */
    uint32_t kind;  /* LEAT_ACT_REPLY, LEAT_ACT_REJECT or LEAT_ACT_EMIT */
    uint32_t length;
    uint32_t key_length; /* or LEAT_RUN_NO_KEY */
    uint64_t id;
};

struct leat_run_command {
    uint32_t at, length;
};

struct leat_server_run {
    uint32_t count;        /* at least 1 for a command or a query, and otherwise 0 */
    uint32_t data_bytes;   /* from input.data to the end of the last command */
    uint32_t index;        /* set before each command; the server's thread reports it */
    uint32_t action_bytes; /* the program raises it, and the library sets it to 0 */
    struct leat_run_command commands[LEAT_RUN_COMMANDS];
    uint64_t actions[LEAT_RUN_ACTION_BYTES / 8];
};

/* Pass `base` to leat_server_open, with the size of this struct. */
struct leat_server_run_options {
    struct leat_server_options base;
    struct leat_server_run *run; /* may be NULL. It stays until leat_server_close */
};

struct leat_run_caller {
    uint64_t session;
    uint32_t user;
    uint32_t reserved_word;
};

/* With these options, a run can hold the calls of several sessions. Command i then has the session
 * and the user of callers[i], and the input has those of command 0. Queries do not use `callers`.
 *
 * Release 0.5 ignores `callers`, and gives runs of one session. To work with it too, fill `callers`
 * with zeros at first, and take the input's session and user wherever callers[i].session is 0.
 *
 * Pass `runs.base` to leat_server_open, with the size of this struct. */
struct leat_server_mixed_options {
    struct leat_server_run_options runs;
    struct leat_run_caller *callers; /* LEAT_RUN_COMMANDS of them, or NULL. They stay like `run` */
};

enum leat_ask {
    /* One LEAT_INPUT_READ follows, when the state includes every command that was applied anywhere
     * before this call, or with EDEADLINE or EDIFFERS. None follows once the server has stopped. */
    LEAT_ASK_READ = 1,
    LEAT_ASK_STOP = 2, /* leat_server_next returns LEAT_EEND. Safe in a signal handler */
};

/* Joins the service. Under `leat service replay`, the server instead replays the history and writes
 * nothing. Errors: ENOTFOUND, EACCESS (the user may not administer the service), EAGAIN (it is
 * being restored), EINVAL, and those of leat_attach. */
LEAT_API int leat_server_open(const struct leat_server_options *options,
                              struct leat_server **ret_server);
LEAT_API void leat_server_close(struct leat_server *server); /* NULL is fine */

/* Ends the previous input. Returns 1 with the next one, or 0 and the kind 0 after the timeout or a
 * signal. An error is final, and input->data then explains it in one terminated line: EEND (a
 * regular end), EREJECTED (LEAT_ACT_FAIL), EVERSION (the program is too old), EDIFFERS (this
 * process alone gives other output), ETRIMMED (no snapshot loads), ENOLOG (the service was
 * removed), and what ends a client. */
LEAT_API int leat_server_next(struct leat_server *server, uint64_t timeout_ns,
                              struct leat_input *input);

/* Acts for the current input. Returns 1 if the timer or the session existed, and otherwise 0.
 * Errors: EINVAL (the input does not allow the action), ETOOBIG, ENOMEM (it also stops the server).
 */
LEAT_API int leat_server_act(struct leat_server *server, const struct leat_action *action);

/* Any thread, until leat_server_close. Errors: EAGAIN (4,096 reads wait), EINVAL (also: a read in a
 * test or a replay). */
LEAT_API int leat_server_ask(struct leat_server *server, enum leat_ask what, uint64_t id,
                             uint64_t timeout_ns);

/* LEAT_SERVER_TEST: moves the clock to input->time_ns, stopping at each timer's deadline, and then
 * appends a record that gives this input. LEAT_INPUT_TIMER only moves the clock, and time_ns 0
 * leaves it. The test chooses session numbers above 0. A session's command may have a deadline_ns.
 * Call leat_server_next until it returns 0, before the first feed and after each. Errors: EINVAL
 * (also: the time or the version falls), ENOSESSION, EEXISTS (the session is open), ENOMEM.
 *
 * LEAT_INPUT_QUERY leaves the clock, and goes only to instance 0. Its answer is a LEAT_INPUT_REPLY
 * with the session 0. If it changes that instance's snapshot, or later its output, the server stops
 * with EDIFFERS. Errors: also EVERSION (LEAT_SERVER_QUERIES is not set), ETOOBIG. */
LEAT_API int leat_server_feed(struct leat_server *server, const struct leat_input *input);

#ifdef __cplusplus
}
#endif

#endif
