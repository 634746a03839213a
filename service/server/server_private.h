/* SPDX-License-Identifier: Apache-2.0
 *
 * A server is a machine and a driver. server.c gives the program the machine's inputs. Between two
 * records it asks the driver, which is live.c, replay.c or harness.c.
 */
#ifndef LEAT_SERVER_PRIVATE_H
#define LEAT_SERVER_PRIVATE_H

#include <stdatomic.h>

#include "machine/machine.h"
#include "query/link.h"
#include "store/cursor.h"
#include "store/store.h"
#include "store/system.h"

#define DRIVER_BEGAN 2 /* server->machine has a new record */
/* Of unconfirmed output, above which commands wait. */
#define OUTBOX_BYTES SERVICE_LIMIT(16u << 20, 2048u)

struct driver {
    /* `server` is zeroed memory of server_bytes. `close` also follows an error. */
    size_t server_bytes;
    int (*open)(struct leat_server *server, const struct leat_server_options *options);
    /* Returns DRIVER_BEGAN, or as leat_server_next. */
    int (*next)(struct leat_server *server, struct leat_input *input);
    /* One record can fire any number of timers. Between them, this passes their output on. Returns
     * 1 to go on, or else as leat_server_next. May be NULL. */
    int (*drain)(struct leat_server *server);
    /* The program has ended a snapshot or a restore. If `fault` is NULL, server->file has the whole
     * snapshot, and the driver may take it. */
    int (*file_done)(struct leat_server *server, uint32_t kind, const struct fault *fault);
    void (*stopping)(struct leat_server *server); /* may be NULL, like `read` */
    int (*read)(struct leat_server *server, uint64_t id, uint64_t timeout_ns);
    void (*close)(struct leat_server *server);
};

struct runs {
    struct leat_server_run *shared;  /* NULL: the program takes one command at a time */
    struct leat_run_caller *callers; /* NULL: a shared run has one session */
    struct cursor *cursor;           /* of the commands; NULL: every run has one */
    uint32_t count;                  /* at most; 0: the current input is no command */
    uint32_t index;                  /* of the machine's command */
    uint64_t limit;                  /* of the next count; it falls when commands are slow */
    uint64_t began_ns;
    struct next_call calls[LEAT_RUN_COMMANDS]; /* of a shared run, from 1 on */
};

/* A slice of queries, from the first message of `link` on. */
struct answers {
    struct link *link;
    uint64_t end_pos;
    uint32_t user;  /* of the channel */
    uint32_t count; /* at most; 0: the current input is no query */
    /* For answers.c, and for the driver after the slice: */
    uint32_t index; /* how many have ended */
    int error;      /* the link's answers are incomplete */
    uint64_t answer_pos, began_ns;
};

/* The first member of each driver's struct. */
struct leat_server {
    const struct driver *driver;
    struct machine *machine;
    uint32_t instance;
    bool has_snapshots, has_queries, marks_snapshots;
    atomic_bool is_asked_to_stop;
    int wake;             /* an eventfd */
    uint64_t timeout_ns;  /* of this leat_server_next */
    uint64_t deadline_ns; /* 0: not computed yet */
    int error;
    struct fault fault;  /* explains `error`, or the failure of the open file */
    struct fault *trace; /* gets the current input, in memory that outlives a crash; may be NULL */
    int file;
    uint32_t file_kind; /* the input that has the file; 0: none */
    char path[32];
    struct runs runs;
    struct answers answers;
    _Atomic uint64_t offset;      /* see server_offset() */
    _Atomic uint64_t query_edges; /* odd while the shared run has queries */
    struct machine first;
};

extern const struct driver live_driver, replay_driver, harness_driver;

/* The command that the program applies now, or next. Any thread. */
static inline uint64_t server_offset(const struct leat_server *server)
{
    const struct leat_server_run *run = server->runs.shared;
    uint64_t offset = atomic_load_explicit(&server->offset, memory_order_acquire); /* run_end() */
    uint64_t edges = atomic_load(&server->query_edges);
    uint32_t index = run ? __atomic_load_n(&run->index, __ATOMIC_ACQUIRE) : 0;
    return offset + (edges % 2 == 0 && edges == atomic_load(&server->query_edges) ? index : 0);
}

/* ---- runs.c ---- */

/* The machine has just given a command. */
void run_begin(struct leat_server *server);
/* For a program without a shared run. False: the run has ended. */
bool run_give_next(struct leat_server *server, struct leat_input *input);
/* These two first bring the machine to the program's command. */
int run_act(struct leat_server *server, const struct leat_action *action);
void run_end(struct leat_server *server);

/* Reads the head of one of a shared run's actions. Returns its key, or NULL if it passes `end`. */
static inline const uint8_t *run_action_read(const uint8_t *at, const uint8_t *end,
                                             struct leat_run_action *ret_head,
                                             size_t *ret_key_length)
{
    if ((size_t)(end - at) < sizeof(*ret_head))
        return NULL;
    memcpy(ret_head, at, sizeof(*ret_head));
    at += sizeof(*ret_head);
    *ret_key_length = ret_head->key_length == LEAT_RUN_NO_KEY ? 0 : ret_head->key_length;
    return *ret_key_length + ret_head->length <= (size_t)(end - at) ? at : NULL;
}

/* ---- answers.c: the same for queries ---- */

void answers_begin(struct leat_server *server, struct answers answers, struct leat_input *input);
bool answers_give_next(struct leat_server *server, struct leat_input *input);
int answers_act(struct leat_server *server, const struct leat_action *action);
void answers_end(struct leat_server *server);

/* ---- file.c ---- */

/* Both return as leat_server_next. They take `file`. For a restore, -1 stands for the empty
 * state. */
int server_give_snapshot(struct leat_server *server, int file, struct leat_input *input);
int server_give_restore(struct leat_server *server, int file, bool is_marked,
                        struct leat_input *input);
void server_fail_file(struct leat_server *server, struct span reason);
int server_end_file(struct leat_server *server);

static inline int server_explain(struct leat_server *server, int error, const char *text)
{
    fault_write(&server->fault, FAULT_NONE, 0, "%s", text);
    return error;
}

#endif
