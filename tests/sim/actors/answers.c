/* SPDX-License-Identifier: Apache-2.0 */
#include "answers.h"

#include <string.h>

#include "check.h"
#include "client_private.h"
#include "cluster.h"
#include "draw.h"
#include "owners.h"
#include "sleep.h"
#include "stuck.h"
#include "transact.h"

uint64_t answers_close_ns;

uint32_t answers_identity(struct sim_client *self)
{
    if (self->identity == 0 || memcmp(&self->id, &self->client->id, sizeof(self->id)) != 0) {
        self->id = self->client->id;
        self->identity = ledger_new_identity();
    }
    return self->identity;
}

/* A result describes its own append. A session's results come once each, in order. */
static void result_look(struct sim_client *self, const struct leat_result *result)
{
    const struct ledger_append *append = &ledger.appends[result->user];
    struct sim_told *told = &self->told[append->log];
    if (result->log != append->log || result->sequence != append->sequence ||
        result->record_count != append->records)
        world_fail("RESULT", "append %lu of log %u has the result of sequence %lu of log %u",
                   (unsigned long)result->user, append->log, (unsigned long)result->sequence,
                   result->log);
    if (told->identity == append->identity && told->sequence >= result->sequence)
        world_fail("RESULT", "the result of sequence %lu of log %u comes after that of %lu",
                   (unsigned long)result->sequence, append->log, (unsigned long)told->sequence);
    *told = (struct sim_told){append->identity, result->sequence};
}

/* What is refused says why, and that is so. */
static void refusal_look(struct sim_client *self, const struct leat_result *result)
{
    const struct ledger_append *append = &ledger.appends[result->user];
    if (result->error == LEAT_ECONDITION && append->condition == result->detail)
        world_fail("CONDITION", "append %lu asked for offset %lu of log %u and was refused for it",
                   (unsigned long)result->user, (unsigned long)append->condition, append->log);
    if (result->error != LEAT_EFENCEDOUT)
        return;
    if (append->epoch >= result->detail)
        world_fail("FENCE", "append %lu of epoch %u was shut out of log %u by epoch %lu",
                   (unsigned long)result->user, append->epoch, append->log,
                   (unsigned long)result->detail);
    if (world_chance(STREAM_CLIENTS, 500000)) /* it goes on as one of the newer writers */
        (void)leat_writer_epoch(self->client, result->log, (uint32_t)result->detail);
}

/* ADR 0061, ADR 0076: a first append opens its session, unless that may have been closed since; W8:
 * a session is behind or unknown only where it was closed, or a majority lost its memory. */
static void unknown_look(const struct sim_client *self, const struct leat_result *result)
{
    const struct ledger_append *append = &ledger.appends[result->user];
    const struct ledger_log *log = &ledger.logs[append->log];
    bool of_session = result->error == LEAT_ESESSION || result->error == LEAT_ENOSESSION;
    bool may_be_closed =
        ledger_may_be_closed(append->log, &self->id) ||
        (log->forgets_pos != 0 && log->forgets_pos >= self->began_pos[append->log]);
    if (of_session && !may_be_closed && log->memory_lost_ns == 0)
        world_fail(
            append->sequence == 1 ? "C10" : "W8",
            "append %lu, a client's number %lu to log %u, was told that its session is %s; it was "
            "never closed, and no majority lost its memory",
            (unsigned long)result->user, (unsigned long)append->sequence, append->log,
            result->error == LEAT_ESESSION ? "behind" : "unknown");
}

/* L3: who is attached to a cluster that is whole gets its answer. (Not what ended before.) */
static void close_look(struct sim_client *self, const struct leat_result *result)
{
    if (ledger.appends[result->user].started_ns < answers_close_ns)
        return;
    if (result->error == LEAT_EDEADLINE)
        world_fail("L3",
                   "append %lu of client %u to log %u of a healed, idle cluster is not answered",
                   (unsigned long)result->user, self->number, result->log);
    self->closed += leat_outcome(result->error) == LEAT_END_OK;
}

void answers_take(struct sim_client *self, const struct leat_result *result)
{
    enum leat_end end = leat_outcome(result->error);
    if (self->dishonest)
        return;
    if (result->error == LEAT_ESESSIONS)
        self->rests_until_ns =
            world.now_ns + world_log_uniform(STREAM_CLIENTS, 5 * SIM_MS, 500 * SIM_MS);
    if (check_txn_result(result) || owners_take(result))
        return;
    result_look(self, result);
    if (self->closes)
        close_look(self, result);
    if (end == LEAT_END_OK) {
        stuck_note_append(self->node, result->log, ledger.appends[result->user].started_ns);
        ledger_acked(result->user, result->ack == LEAT_ACK_DURABLE, result->position,
                     result->offset);
    } else if (end == LEAT_END_NO) {
        ledger_refused(result->user, result->error);
        refusal_look(self, result);
    } else {
        ledger_unknown(result->user);
        unknown_look(self, result);
    }
}

void answers_note_connection(struct sim_client *self)
{
    const struct leat_client *client = self->client;
    for (uint32_t i = 0; i < client->log_count; i++) {
        if (client->logs[i].next_sequence > 1)
            return;
    }
    self->first_attach = client->attach_count;
    self->first_life = cluster.nodes[self->node].life;
    self->first_ns = world.now_ns;
}

/* A node dismisses the clients of a copy that it converts. An idle client learns that late. */
static bool was_dismissed(const struct sim_client *self)
{
    for (uint32_t i = 0; i < self->client->log_count; i++) {
        if (check_converted_since(self->node, self->client->logs[i].log_id, self->first_ns))
            return true;
    }
    return false;
}

bool answers_stayed(const struct sim_client *self, const struct leat_uuid *id)
{
    const struct sim_node *node = &cluster.nodes[self->node];
    const struct leat_client *client = self->client;
    if (!client || self->switches || /* the node replaces the last four bytes */
        memcmp(client->id.bytes, id->bytes, sizeof(id->bytes) - sizeof(uint32_t)) != 0)
        return false;
    return client->state == CLIENT_UP && client->identity == CLIENT_ID_GOOD &&
           client->attach_count == self->first_attach && node->life == self->first_life &&
           node->process && !node->stopping && !was_dismissed(self);
}

void answers_wait(struct sim_client *self, uint64_t timeout_ns)
{
    struct leat_result result;
    if (sleep_wait(self->client, &result, 1, timeout_ns) > 0)
        answers_take(self, &result);
}

void answers_draw_chain(const struct sim_client *self, uint32_t log_id, uint64_t *condition)
{
    const struct client_log *log = client_log_find(self->client, log_id);
    if (log && log->chain.sequence != 0 && log->chain.sequence + 1 == log->next_sequence &&
        world_chance(STREAM_CLIENTS, 500000))
        *condition = log->chain.end_offset | LEAT_CHAINED;
}
