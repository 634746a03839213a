/* SPDX-License-Identifier: Apache-2.0
 *
 * Hands a CUT request to all workers, and turns their rows into the reply. Control thread.
 */
#include <stdlib.h>

#include "control_private.h"
#include "cut_job.h"

int control_cut_begin(struct node_control *control, struct control_connection *connection)
{
    const struct leat_cut_request *request = &connection->request.of_cut.cut;
    struct node_command *command = &connection->command;
    if (request->backup_id == 0 || request->pause_ns > LEAT_CUT_PAUSE_NS_MAX)
        return LEAT_EINVAL;
    if (control->is_drill) /* SB10: its records would pass for the main site's */
        return LEAT_ECONFIG;
    size_t row_room = request->attempt != 0 ? CUT_ROWS_MAX : 0;
    struct cut_job *job = malloc(sizeof(*job) + row_room * sizeof(job->rows[0]));
    if (!job)
        return LEAT_ENOMEM;
    uint32_t count = control->config->worker_count;
    *job = (struct cut_job){.request = *request, .pausing_count = count, .working_count = count};
    *command = (struct node_command){.kind = NODE_COMMAND_CUT, .cut = job, .descriptor = -1};
    for (uint32_t i = 0; i < count; i++) {
        if (node_commands_push(control->queues[i], command))
            continue;
        cut_job_paused(job);
        cut_job_leave(command, LEAT_EAGAIN);
    }
    connection->line[0] = '\0';
    connection->queued = true;
    connection->state = CONTROL_BUSY;
    return LEAT_OK;
}

void control_cut_end(struct node_command *command)
{
    struct cut_job *job = command->cut;
    command->error = job->row_count > CUT_ROWS_MAX ? LEAT_EAGAIN : job->error;
    command->ret_position = job->row_count;
    if (command->error == LEAT_OK && job->request.attempt != 0) {
        command->descriptor =
            control_memfd(&(struct iovec){job->rows, job->row_count * sizeof(job->rows[0])}, 1);
        command->error = command->descriptor >= 0 ? LEAT_OK : LEAT_ENOMEM;
    }
    command->cut = NULL;
    free(job);
}
