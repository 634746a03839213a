/* SPDX-License-Identifier: Apache-2.0
 *
 * Non-blocking clients, and calls that are started and polled.
 *
 * A non-blocking client does all its work in leat_poll, on the caller's thread. Its loop is:
 *
 *     for (;;) {
 *         while ((count = leat_poll(client, results, max)) > 0)
 *             take the results;
 *         repeat whatever gave LEAT_EAGAIN or LEAT_EPENDING, and poll the calls;
 *         if (no append was started since leat_poll)
 *             wait until the descriptor is readable;
 *     }
 *
 * Only leat_poll and leat_wait consume a wake-up, so repeat all that waits after each of them.
 * The client may move between threads. leat/stream.h explains `size`.
 */
#ifndef LEAT_ASYNC_H
#define LEAT_ASYNC_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_CALLS 4096u /* open at one time, for each client */

/* Makes the client non-blocking for good, and returns its leat_poll_fd. From then on:
 *   - The first use of a log, of keys or of transactions after an attach gives LEAT_EAGAIN.
 *   - Readers, topic readers and groups give LEAT_EPENDING while the library asks the node.
 *   - A function whose job is to wait, such as leat_append, gives LEAT_EBLOCKS outside a call.
 *   - leat_wait waits for its timeout at most. It returns 0 early if other work has ended.
 *   - leat_detach still waits. It also closes the client's calls, and their topics and feeds.
 * Errors: ESYSTEM, EFORK. */
LEAT_API int leat_nonblocking(struct leat_client *client);

/* Makes the descriptor readable, for another thread that sleeps on it. Like every function of a
 * client, it must not run at the same time as another one. */
LEAT_API void leat_wake(struct leat_client *client);

/* leat_fence64 without waiting. leat_poll gives its result. Errors: as leat_append_start. */
LEAT_API int leat_fence_start(struct leat_client *client, uint32_t log, uint64_t epoch,
                              uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);

/* ---- calls ----
 *
 * A call is work that a non-blocking client does in leat_poll. It ends by its timeout. Calls are
 * not ordered with each other or with appends. A function that starts one copies its arguments.
 * Errors of a start: EINVAL (also: the client is not non-blocking), EAGAIN (LEAT_CALLS are open),
 * ENOMEM, EFORK. */

struct leat_call;

struct leat_answer {
    uint32_t size;
    int32_t error;    /* LEAT_EAGAIN: the time ran out, and nothing has changed */
    uint32_t outcome; /* enum leat_end: whether the change that was asked for is made */
    uint32_t log;     /* that the error is about; 0: none */
    uint64_t value;   /* as the start function says */
    void *handle;     /* the topic or feed that was opened. It is the caller's from now on */
    /* These are valid until leat_call_close: */
    const char *explanation; /* one line; empty if leat_error_text says it all */
    const void *items;
    uint32_t item_count;
    uint32_t item_bytes; /* from one item to the next */
};

/* Returns 1 and writes the answer if the call has ended, and 0 if not. Errors: EINVAL, EFORK. */
LEAT_API int leat_call_poll(struct leat_call *call, struct leat_answer *answer);

/* Waits until the call has ended, and returns the answer's error. Results stay to be taken. */
LEAT_API int leat_call_wait(struct leat_call *call, struct leat_answer *answer);

/* Frees the call. If it has not ended, it is stopped, and its outcome is unknown. A handle that no
 * answer has given out is closed. NULL is fine. */
LEAT_API void leat_call_close(struct leat_call *call);

/* Runs `function` as a call. It may use every function of libleat, those that take a socket too.
 * Where one would wait, the call is suspended instead. After the timeout, or leat_call_close, each
 * gives an error at once, and `function` must return. A negative result is the answer's error, and
 * any other its value. The function runs on a stack of 512 KiB, perhaps on several threads in turn.
 * It has a transaction of its own. Do not use its readers, topics or groups until it has ended. */
LEAT_API int leat_call_start(struct leat_client *client, int (*function)(void *context),
                             void *context, uint64_t timeout_ns, struct leat_call **ret_call);

/* leat_tail as a call, repeated until the timeout. The value is the offset. */
LEAT_API int leat_log_end_start(struct leat_client *client, uint32_t log, enum leat_ack level,
                                uint64_t timeout_ns, struct leat_call **ret_call);

/* leat_topic_open as a call. The handle is the topic. */
LEAT_API int leat_topic_open_start(struct leat_client *client, const char *name,
                                   uint64_t timeout_ns, struct leat_call **ret_call);

/* leat_topic_refresh as a call. The value is the number of partitions. leat_topic_close stops it.
 */
LEAT_API int leat_topic_refresh_start(struct leat_topic *topic, uint64_t timeout_ns,
                                      struct leat_call **ret_call);

#ifdef __cplusplus
}
#endif

#endif
