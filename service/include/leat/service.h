/* SPDX-License-Identifier: Apache-2.0
 *
 * libleat-service replays a log into a state machine. Every process that opens the same log sees
 * the same commands in the same order. docs/reference/single-log-services.md has an example.
 *
 * Threads: a host and its services belong to one thread. Callbacks run inside leat_host_step.
 * A callback may call any function here except leat_host_step and leat_host_close.
 */
#ifndef LEAT_SERVICE_H
#define LEAT_SERVICE_H

#include <stdbool.h>

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

struct leat_host;    /* one connection to the local node, shared by any number of services */
struct leat_service; /* one log and its state machine */

struct leat_command {
    const void *data; /* valid during the callback; not aligned */
    size_t length;
    uint64_t offset;  /* rises, with gaps where the library's own records lie */
    uint64_t time_ns; /* log time: the same on all replicas, and it never falls */
    void *user;       /* as given to leat_service_append by this service; else NULL */
};

/* A place in the log, for a state that is cached on a local disk. Store it as plain bytes. */
struct leat_service_mark {
    uint64_t offset; /* of the first record that the state does not include */
    uint64_t opaque[31];
};

/* The callbacks that return int return 0 or a negative enum leat_error. An error from apply or a
 * restore callback stops the service. An error from a snapshot callback abandons that snapshot. */
struct leat_machine {
    /* Applies a durable command. It must be deterministic. */
    int (*apply)(void *context, const struct leat_command *command);
    /* An append ended without reaching apply. LEAT_EDEADLINE: the outcome is unknown, and the
     * command may still be applied with user NULL. Every other error: it never will be. */
    void (*failed)(void *context, void *user, int error);

    /* The approximate size of a snapshot. With NULL, this process takes no snapshots. */
    uint64_t (*state_bytes)(void *context);
    /* Freezes a view of the present state. Commands are applied while the view is read. */
    int (*snapshot_begin)(void *context);
    /* Writes the view's next bytes, at most `capacity`. *ret_length 0 means the end. */
    int (*snapshot_read)(void *context, void *buffer, size_t capacity, size_t *ret_length);
    /* Releases the view. Follows every successful snapshot_begin. */
    void (*snapshot_end)(void *context);

    /* Discards the state, because the log was trimmed past it or does not match its mark. It can
     * come at any time outside a snapshot, also in the middle of another restore. */
    int (*restore_begin)(void *context);
    /* One call for each snapshot_read, with the same bytes. None: the state is the empty one. */
    int (*restore_write)(void *context, const void *data, size_t length);
    /* The snapshot is complete and its hash is correct. */
    int (*restore_end)(void *context);

    /* The service has failed for good (LEAT_ENOLOG: its log was deleted). Its appends and reads
     * have ended. Close it. */
    void (*stopped)(void *context, int error);
};

struct leat_service_options {
    uint32_t log;
    const struct leat_machine *machine;
    void *context;
    const struct leat_service_mark *resume; /* of the state at hand; NULL: the state is empty */
    uint64_t timeout_ns;                    /* of an append or a read; 0: 10 s */
    uint64_t snapshot_bytes; /* the least log growth between two snapshots; 0: 64 MiB */
    union {
        uint64_t reserved[4];       /* zero, but for the first */
        uint64_t append_timeout_ns; /* of an append, in place of timeout_ns; 0: that one */
    };
};

struct leat_service_info {
    uint64_t offset;          /* of the next record to apply */
    uint64_t time_ns;         /* log time of the last record */
    uint64_t command_bytes;   /* the largest command: the log's largest entry minus 32 bytes */
    uint64_t queued_bytes;    /* of commands that wait for room in the client's ring */
    uint64_t snapshot_offset; /* of the newest complete snapshot seen; 0: none */
    uint64_t snapshots;       /* that this service completed */
    uint64_t restores;
    uint64_t tails;   /* leat_tail calls, each shared by the reads that waited for it */
    uint64_t skipped; /* records that this library did not write */
    bool is_ready;    /* has caught up with the log since it was opened or restored */
    uint64_t history; /* of the log, as in struct leat_log_info */
    uint64_t reserved[3];
};

/* `socket` and the errors are those of leat_attach. The host survives restarts of the node. */
LEAT_API int leat_host_open(const char *socket, struct leat_host **ret_host);
/* Closes the remaining services too. NULL is fine. */
LEAT_API void leat_host_close(struct leat_host *host);

/* Does a bounded amount of work. Returns the milliseconds after which to call it again (0: now).
 * Also call it when leat_host_fd is readable, and before sleeping if leat_host_is_due. */
LEAT_API int leat_host_step(struct leat_host *host);
LEAT_API int leat_host_fd(const struct leat_host *host);
/* True if an open, an append or a read since the last step needs another. */
LEAT_API bool leat_host_is_due(const struct leat_host *host);
/* True if no append or read has been waiting lately. The caller may then ignore the descriptor,
 * and so apply the commands of other processes in batches. */
LEAT_API bool leat_host_is_idle(const struct leat_host *host);

/* Starts to replay a log, and then protects it from retention (leat_log_protect). Waits up to 10 s
 * if the node is still creating its replica. Errors: as leat_log_info, EEXISTS (the host has it
 * open), EAGAIN (leat restore has not finished the log), and ERETENTION (it has an age limit). The
 * service stops with ERETENTION, before its first append, if a log with a size limit cannot be
 * protected. */
LEAT_API int leat_service_open(struct leat_host *host, const struct leat_service_options *options,
                               struct leat_service **ret_service);
/* Does the waiting of leat_service_open in the host's steps. Repeat it while it gives EPENDING.
 * Right after it has returned 0, the open does not wait. Other errors: as leat_service_open. */
LEAT_API int leat_service_prepare(struct leat_host *host, uint32_t log);
/* Before leat_service_close, for a caller that frees memory in its callbacks: stops the service and
 * ends its appends and reads now, with LEAT_ECLOSED or as unknown. `stopped` is not called. */
LEAT_API void leat_service_cancel(struct leat_service *service);
/* Calls snapshot_end if a view is open, and no callback afterwards. NULL is fine. */
LEAT_API void leat_service_close(struct leat_service *service);

/* Copies a command and appends it durably. Exactly one of apply and failed then gets `user`.
 * Commands of one service are applied in the order of these calls, but one may fail and a later
 * one succeed. Errors: ETOOBIG, EAGAIN (64 MiB are queued), ENOMEM, what stopped the service. */
LEAT_API int leat_service_append(struct leat_service *service, const void *data, size_t length,
                                 void *user);

/* A barrier for linearizable reads. Calls `done` with 0 when the state includes every command that
 * any process had applied before this call, or with LEAT_EDEADLINE or what stopped the service.
 * Barriers end in the order of their calls. Errors: ENOMEM, what stopped the service. */
LEAT_API int leat_service_read(struct leat_service *service, void (*done)(void *user, int error),
                               void *user);

/* The mark of the present state. Inside apply, it includes the command being applied. */
LEAT_API void leat_service_mark(const struct leat_service *service,
                                struct leat_service_mark *ret_mark);

/* A paused service applies and restores nothing. Its appends and reads keep their timeouts. */
LEAT_API void leat_service_pause(struct leat_service *service, bool paused);

/* Takes a snapshot and trims the log soon, whatever the log's size. */
LEAT_API void leat_service_snapshot(struct leat_service *service);

LEAT_API void leat_service_info(const struct leat_service *service,
                                struct leat_service_info *ret_info);

#ifdef __cplusplus
}
#endif

#endif
