/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of libleat-service, and its records (docs/internals/single-log-services.md).
 *
 *   host.c      the connection, the step, opening and closing
 *   inquiry.c   asking the node about a log
 *   limit.c     protection from retention, and the size limit
 *   append.c    commands from the call to their outcome
 *   barrier.c   linearizable reads
 *   replay.c    applying the log, and restoring from a snapshot
 *   witness.c   checking each manifest against the chunks before it
 *   snapshot.c  writing snapshots, and trimming
 */
#ifndef LEAT_SERVICE_PRIVATE_H
#define LEAT_SERVICE_PRIVATE_H

#include <openssl/evp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "leat/service.h"

#define SERVICE_MS        1000000ull
#define SERVICE_MAGIC     0x3176534cu /* "LSv1" */
#define SERVICE_SEALS     16u
#define SERVICE_HASH      32u
#define SERVICE_WITNESSES 16u

enum record_kind { RECORD_COMMAND = 1, RECORD_SEAL, RECORD_CHUNK, RECORD_MANIFEST };

struct record_head {
    uint32_t magic;
    uint32_t kind;
    uint64_t writer;     /* random, for each opened service */
    uint64_t sequence;   /* COMMAND: the writer's count; CHUNK: its index; MANIFEST: their count */
    uint64_t generation; /* COMMAND: the seals that the writer had seen; else the snapshot's id */
};
_Static_assert(sizeof(struct record_head) == 32, "no padding");

/* What the library itself derives from the log. It is the content of a mark. */
struct replay_state {
    uint64_t offset;
    uint64_t position, time_ns, fingerprint; /* of the record before `offset` */
    uint64_t snapshot_offset, snapshot_position;
    uint64_t seal_count;
    uint64_t seals[SERVICE_SEALS]; /* the writer of seal i, at i modulo SERVICE_SEALS */
};
_Static_assert(sizeof(struct replay_state) == 184, "no padding");
_Static_assert(sizeof(struct replay_state) <= sizeof(struct leat_service_mark), "fits a mark");

struct manifest {
    struct record_head head;
    struct replay_state state;
    uint8_t hash[SERVICE_HASH]; /* SHA-256 of the chunks' bytes */
};
_Static_assert(sizeof(struct manifest) == 248, "no padding");

/* A growing queue of items of one size. An item keeps its number. */
struct queue {
    uint8_t *items;
    uint64_t first, next, capacity;
};

struct pending {
    void *user;
    void *copy; /* while it waits for the ring */
    size_t length;
    uint64_t deadline_ns;
    bool has_ended;
};

struct barrier {
    void (*done)(void *user, int error);
    void *user;
    uint64_t deadline_ns;
    uint64_t offset; /* to be reached; valid below `barriers_answered` */
};

/*   VERIFY -> FOLLOW  the record before the mark is the expected one
 *   any    -> SEEK    it is not, or the reader's place was trimmed
 *   SEEK   -> LOAD    the log was read to its end, and holds a complete snapshot
 *   SEEK   -> FOLLOW  the log still begins at offset 0
 *   LOAD   -> FOLLOW  the snapshot's hash is correct */
enum replay_phase { REPLAY_VERIFY, REPLAY_FOLLOW, REPLAY_SEEK, REPLAY_LOAD };

struct snapshot {
    uint64_t id; /* 0: none is being written */
    bool has_view, is_wanted, manifest_is_sent;
    struct manifest manifest;
    EVP_MD_CTX *hash;
    uint8_t *chunk;
    size_t chunk_bytes; /* read from the view and not yet appended */
    unsigned in_flight;
    uint64_t rest_until_ns; /* after a failure, or while another process writes one */
    uint64_t looked_ns;
    uint64_t begin_position; /* of the log, at that time */
    /* Where the newest snapshot begins. A manifest's own position is wrong in a restored log. */
    uint64_t located_offset, located_position;
    struct leat_reader *locator; /* while it waits for the record at `locator_offset` */
    uint64_t locator_offset;
};

/* The chunks of one snapshot, as far as they were read. */
struct witness {
    uint64_t writer, id, chunks;
    uint64_t seen_offset; /* of its newest chunk, plus one; 0: the slot is free */
    EVP_MD_CTX *hash;
};

/* A manifest's rank among those of a log. */
struct manifest_place {
    uint64_t state_offset, offset;
};

struct trim {
    bool is_running;
    pthread_t thread;
    atomic_bool is_done; /* released by the thread after `error` */
    int error;
    uint64_t position, done_position;
    uint64_t due_ns; /* 0: no trim is planned */
};

struct limit {
    bool is_asking, is_known, is_protected;
    uint64_t bytes;                 /* 0: none */
    uint64_t answered_ns, position; /* when the node last answered, and how far the log was read */
};

struct leat_service {
    struct leat_host *host;
    struct leat_service *next;
    struct leat_service_options options;
    struct leat_service_info info;
    uint64_t writer;
    int error; /* it has stopped */
    bool is_closed, is_paused;

    struct replay_state state;
    enum replay_phase phase;
    struct leat_reader *reader;
    uint64_t oldest_offset; /* SEEK: of the first record; UINT64_MAX: none was read */
    struct manifest found;  /* SEEK, LOAD; magic 0: none */
    struct manifest_place found_place, rejected_place; /* the latter could not be loaded, */
    int rejected_error;                                /* for this reason; 0: none was rejected */
    bool may_give_up;      /* SEEK: ready_offset is newer than the end of any restore */
    uint64_t seek_rest_ns; /* SEEK: when to ask again whether the log is being restored */
    uint64_t loaded_chunks;
    EVP_MD_CTX *load_hash;
    struct witness witnesses[SERVICE_WITNESSES];

    struct queue pendings;
    uint64_t first_unsent;
    uint64_t pending_bytes; /* queued or sent, with their heads */
    bool needs_seal, seal_is_sent;
    uint64_t seal_retry_ns;

    struct queue barriers;
    uint64_t barriers_asked, barriers_answered;
    bool tail_is_out;
    uint64_t tail_retry_ns;
    uint64_t tail_floor;   /* what was applied when the tail was asked for */
    uint64_t ready_offset; /* UINT64_MAX: not known */

    struct snapshot snapshot;
    struct trim trim;
    struct limit limit;
};

struct leat_host {
    struct leat_client *client;
    char *socket;
    int descriptor;
    struct leat_service *services;
    struct inquiry *inquiries;
    uint64_t serial;
    uint64_t now_ns, busy_ns;
    int wait_ms; /* what this step will return */
    bool is_stepping, is_due;
};

static inline uint64_t service_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static inline bool service_runs(const struct leat_service *service)
{
    return service->error == LEAT_OK && !service->is_closed;
}

static inline void host_wake_in(struct leat_host *host, int wait_ms)
{
    if (wait_ms < host->wait_ms)
        host->wait_ms = wait_ms;
}

/* The `user` of a libleat append: a number that is unique in the host, and the record's kind. */
static inline uint64_t service_tag(uint64_t number, enum record_kind kind)
{
    return number << 3 | kind;
}

static inline void *queue_at(const struct queue *queue, uint64_t number, size_t item_bytes)
{
    return queue->items + (number & (queue->capacity - 1)) * item_bytes;
}

/* host.c */
int queue_reserve(struct queue *queue, size_t item_bytes);
void service_stop(struct leat_service *service, int error);

/* inquiry.c */
enum question {
    QUESTION_RESTORING, /* 1 if leat restore has not finished the log, 0, or ENOLOG */
    QUESTION_ADMIT,     /* the log's largest entry, or an error of leat_service_open */
    QUESTION_PROTECT,   /* leat_log_protect's result, plus the limit in MiB */
};
enum asking { ASK_TAKE, ASK_PEEK /* a success stays to be taken */, ASK_WAIT };
/* Returns the answer, an error of leat_logs, or LEAT_EPENDING: ask again after the next step. */
int host_ask(struct leat_host *host, uint32_t log, enum question question, enum asking how);
void inquiries_expire(struct leat_host *host, uint64_t now_ns);

/* limit.c */
/* An error is to stop the service. */
int limit_ask(struct leat_service *service);
bool limit_is_reached(const struct leat_service *service);
/* A further command may be sent. */
bool limit_admits(const struct leat_service *service);

/* append.c */
void append_step(struct leat_service *service);
void append_take_result(struct leat_service *service, const struct leat_result *result);
/* Ends the own command of that number. Returns false if it had ended before. */
bool append_end(struct leat_service *service, uint64_t sequence, void **ret_user);
void append_fail_sent(struct leat_service *service, int error);
void append_fail_all(struct leat_service *service, int error);
void append_release(struct leat_service *service);

/* barrier.c */
void barrier_step(struct leat_service *service);
void barrier_ask(struct leat_service *service);
void barrier_fail_all(struct leat_service *service, int error);

/* replay.c */
void replay_step(struct leat_service *service);
void replay_rebuild(struct leat_service *service);

/* witness.c */
void witness_chunk(struct leat_service *service, const struct record_head *head,
                   const struct leat_record *record);
bool witness_confirms(struct leat_service *service, const struct manifest *manifest);
void witnesses_release(struct leat_service *service);

/* snapshot.c */
void snapshot_step(struct leat_service *service);
void snapshot_take_result(struct leat_service *service, const struct leat_result *result);
void snapshot_abandon(struct leat_service *service);
void snapshot_forget_place(struct leat_service *service);
void trim_join(struct leat_service *service);

#endif
