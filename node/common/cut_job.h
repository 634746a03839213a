/* SPDX-License-Identifier: Apache-2.0
 *
 * A CUT command goes to all workers of a node at once. They share this job, which the control
 * thread owns. Each worker takes both steps below, in their order.
 */
#ifndef LEAT_NODE_CUT_JOB_H
#define LEAT_NODE_CUT_JOB_H

#include "base/assert.h"
#include "commands.h"
#include "leat/error.h"

#define CUT_ROWS_MAX (2 * LEAT_LOGS_MAX) /* logs that are being deleted still have leaders */

struct cut_job {
    struct leat_cut_request request;
    _Atomic uint32_t pausing_count; /* of workers that still accept answers to their PAUSE */
    _Atomic uint32_t working_count;
    _Atomic int error;
    _Atomic uint32_t row_count; /* may exceed CUT_ROWS_MAX */
    struct leat_cut_row rows[];
};

static inline void cut_job_paused(struct cut_job *job)
{
    uint32_t before = job->pausing_count--;
    LEAT_ASSERT(before > 0);
}

/* The job may be freed as soon as this returns. */
static inline void cut_job_leave(struct node_command *command, int error)
{
    struct cut_job *job = command->cut;
    LEAT_ASSERT(job->working_count > 0);
    if (error != LEAT_OK)
        job->error = error;
    if (--job->working_count == 0) /* release: pairs with connection_look() */
        atomic_store_explicit(&command->done, true, memory_order_release);
}

#endif
