/* SPDX-License-Identifier: Apache-2.0
 *
 * Linearizable reads. Those that wait together share one query for the end of the commands, also
 * with the askers' queries (queries.c).
 * Tests: tests/apps/service/test_service_failover.py.
 */
#include <assert.h>

#include "server/live.h"

#define QUERY_RETRY_NS (10 * MILLISECOND)

int reads_enqueue(struct leat_server *server, uint64_t id, uint64_t timeout_ns)
{
    struct reads *reads = &((struct live *)server)->reads;
    pthread_mutex_lock(&reads->adding);
    bool has_room = reads->end - reads->first < READS_MAX;
    if (has_room) {
        assert(reads->end < READS_MAX || reads->items[reads->end % READS_MAX].is_done);
        reads->items[reads->end % READS_MAX] = (struct waiting_read){
            .id = id, .deadline_ns = time_after(system_now_ns(), timeout_ns), .offset = UINT64_MAX};
        reads->end++;
    }
    pthread_mutex_unlock(&reads->adding);
    return has_room ? LEAT_OK : LEAT_EAGAIN;
}

void reads_query(struct live *live)
{
    struct reads *reads = &live->reads;
    uint64_t offset, end = reads->end;
    int rc = LEAT_OK;
    if (reads->is_asking) {
        if ((rc = leat_tail_poll(live->client, live->command_log, NULL, &offset)) == 0)
            return;
        assert(reads->answered <= reads->asked && reads->asked <= end);
        for (uint64_t i = greater(reads->answered, reads->first); rc == 1 && i < reads->asked; i++)
            reads->items[i % READS_MAX].offset = offset;
        reads->asked = reads->answered = rc == 1 ? reads->asked : reads->answered;
        reads->is_asking = false;
        if (rc == 1)
            queries_tail_ended(live, offset);
    }
    bool is_for_queries = queries_want_tail(live);
    if (rc >= 0 && (is_for_queries || greater(reads->answered, reads->first) < end) &&
        (rc = leat_tail_start(live->client, live->command_log, LEAT_ACK_DURABLE)) == LEAT_OK) {
        reads->asked = end;
        reads->is_asking = true;
        if (is_for_queries)
            queries_tail_began(live);
    }
    if (rc < 0) {
        queries_tail_failed(live, rc);
        live_wake_at(live, live->now_ns + QUERY_RETRY_NS);
    }
}

int reads_give(struct live *live, struct leat_input *input)
{
    struct reads *reads = &live->reads;
    const struct machine *machine = &live->server.first;
    bool is_halted = live->instructions.halt.kind != FAULT_NONE;
    for (uint64_t i = reads->first, end = reads->end; i < end; i++) {
        struct waiting_read *read = &reads->items[i % READS_MAX];
        bool is_ready = live->status.state == PROCESS_SERVING &&
                        live->reading != READING_UNVERIFIED &&
                        machine->progress.offset >= read->offset;
        if (read->is_done)
            continue;
        if (!is_ready && !is_halted && live->now_ns < read->deadline_ns) {
            live_wake_at(live, read->deadline_ns);
            continue;
        }
        *input = machine_input(machine, LEAT_INPUT_READ);
        input->id = read->id;
        input->code = is_halted ? LEAT_EDIFFERS : is_ready ? LEAT_OK : LEAT_EDEADLINE;
        read->is_done = true;
        while (reads->first < end && reads->items[reads->first % READS_MAX].is_done)
            reads->first++;
        return 1;
    }
    return 0;
}
