/* SPDX-License-Identifier: Apache-2.0
 *
 * What the leader of a service's log enforces (docs/internals/services.md). It writes the appender
 * into each tagged command and run (SV7, SV10, SR4), and refuses foreign appends (SV12). Worker's
 * thread. Tests: tests/apps/test_service_guard.py, tests/sim/actors/streams_service.c.
 */
#ifndef LEAT_NODE_LOG_SERVICE_H
#define LEAT_NODE_LOG_SERVICE_H

#include "base/assert.h"
#include "base/compare.h"
#include "base/local/copied.h"
#include "base/layout/label.h"
#include "base/layout/run.h"
#include "base/scatter.h"
#include "log.h"

#define LOG_SERVICE_ADMITS 1

/* Returns LOG_SERVICE_ADMITS, or deals with the append itself and returns as log_append(). */
int log_service_admit(struct node_log *log, uint32_t session, const struct node_append *append);

/* A restore keeps the tags that it brings. */
static inline bool log_service_stamps(const struct node_log *log, const struct node_append *append)
{
    return log->service_flag == LEAT_LABEL_COMMANDS && append->keyed &&
           append->kind != LEAT_RING_RESTORED;
}

/* For the payload of an admitted frame of `count` keyed commands, in the arena. */
void log_service_stamp(const struct node_log *log, uint32_t session, uint8_t *payload,
                       uint32_t payload_bytes, uint32_t count);

/* ---- runs (SR4) ---- */

static inline uint32_t run_count_max(uint32_t payload_bytes)
{
    LEAT_ASSERT(payload_bytes >= sizeof(struct leat_run_head));
    uint32_t count =
        (uint32_t)((payload_bytes - sizeof(struct leat_run_head)) / sizeof(struct leat_run_entry));
    return least(count, LEAT_RUN_RECORDS);
}

/* The number of records that the payload's head names, or 0 if it is no run. */
static inline uint32_t log_run_count(const struct node_append *append)
{
    struct leat_run_head head;
    struct leat_run_reader run;
    if (append->payload_bytes < sizeof(head))
        return 0;
    leat_payload_copy(append->payload, append->scatter, 0, &head, sizeof(head));
    leat_copied(&head);
    return leat_run_open(&run, &head, sizeof(head));
}

/* For a COMPRESSED append to a service's log: 0, LEAT_EPERM, or LEAT_EAGAIN below the feature
 * level. */
int log_service_validate_run(const struct node_log *log, const struct node_append *append);

static inline bool log_service_refuses_run(const struct node_log *log,
                                           const struct node_append *append)
{
    if (log->service_flag == 0 || !(append->traits & LEAT_RING_COMPRESSED))
        return false;
    uint32_t count = log_run_count(append);
    return (log->service_flag != LEAT_LABEL_COMMANDS && log->service_flag != LEAT_LABEL_OUTPUT) ||
           append->traits != LEAT_RING_COMPRESSED || count == 0 ||
           count > run_count_max(append->payload_bytes);
}

/* For the payload of an admitted run, in the arena. */
void log_service_stamp_run(const struct node_log *log, uint32_t session, uint8_t *payload,
                           uint32_t payload_bytes);

#endif
