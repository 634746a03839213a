/* SPDX-License-Identifier: Apache-2.0 */
#include "owners.h"

#include "check.h"
#include "leat/owner.h"

#define CLAIM_USER_BIT (UINT64_C(1) << 61) /* the bits below it hold the epoch */

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_OWNERS, bound);
}

static uint64_t last_sequence(const struct sim_client *self, uint32_t log)
{
    return client_log_find(self->client, log)->next_sequence - 1;
}

/* A batch does not wait for its claim, so it also meets claims that are not committed yet. */
bool owners_draw(struct sim_client *self, uint32_t log, uint32_t (*identity)(struct sim_client *))
{
    if (draw.owner_ppm == 0 || !world_chance(STREAM_OWNERS, draw.owner_ppm))
        return false;
    if (any(4) != 0)
        self->owner_epoch = ledger.logs[log].owner_epoch;
    if (any(6) != 0)
        return true;
    self->owner_epoch += any(50) == 0 ? UINT32_MAX : any(3);
    if (leat_own_start(self->client, log, self->owner_epoch, SIM_S,
                       CLAIM_USER_BIT | self->owner_epoch) != LEAT_OK)
        return false;
    if (last_sequence(self, log) == 1)
        self->began_pos[log] = 0;
    ledger_fence_started(log, identity(self), last_sequence(self, log));
    return true;
}

int owners_commit(struct sim_client *self, uint32_t log, uint64_t timeout_ns, uint64_t user,
                  uint64_t *ret_sequence)
{
    int rc = leat_batch_commit_owned(self->client, self->owner_epoch, timeout_ns, user);
    if (rc == LEAT_OK)
        *ret_sequence = last_sequence(self, log);
    return rc;
}

bool owners_take(const struct leat_result *result)
{
    bool is_claim = (result->user & CLAIM_USER_BIT) != 0;
    uint64_t epoch =
        is_claim ? result->user - CLAIM_USER_BIT : ledger.appends[result->user].owner_epoch;
    uint64_t committed = ledger.logs[result->log].owner_epoch;
    bool is_right = true;
    if (result->error == LEAT_EDISOWNED)
        is_right = result->detail <= committed &&
                   (is_claim ? epoch <= result->detail
                             : ledger.appends[result->user].is_owned && epoch != result->detail);
    else if (is_claim)
        is_right = result->error == LEAT_OK ? epoch <= committed : result->error != LEAT_EFENCEDOUT;
    if (result->error == LEAT_ECONDITION && (is_claim || ledger.appends[result->user].is_owned))
        is_right = false;
    reached.disowned += result->error == LEAT_EDISOWNED;
    if (!is_right && !ledger.is_closed)
        world_fail("KF1", "%s of owner epoch %lu ends with %s and detail %lu, and log %u has %lu",
                   is_claim ? "a claim" : "an append", (unsigned long)epoch,
                   leat_error_name(result->error), (unsigned long)result->detail, result->log,
                   (unsigned long)committed);
    return is_claim;
}
