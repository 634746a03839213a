/* SPDX-License-Identifier: Apache-2.0 */
#include "stuck.h"

#include <string.h>

#include "base/compare.h"
#include "check_private.h"
#include "client.h"
#include "faults.h"
#include "sickness.h"

/* A log that sleeps is looked at in each survey, four times a second. The transfer follows. */
#define NOTICED_NS      (300 * SIM_MS)
#define DEFAULT_KEEP_NS (30 * SIM_S) /* of hosts and faults, with balance_after 0 */
#define DRIFT_PPM_MAX   100u         /* two clocks then differ by less than the noise in a tick */
#define RELAPSE_TIMES   16u

static struct {
    unsigned node;
    uint64_t begun_ns;
    bool had_faults;
    bool is_owed[LEDGER_LOGS_MAX];           /* a handover */
    uint64_t unwritten_pos[LEDGER_LOGS_MAX]; /* the end of a log that it leads and has to write */
    uint64_t appended_ns[LEDGER_LOGS_MAX];   /* the latest start of an append on another host */
} all;

void stuck_begin(unsigned node)
{
    all.node = node;
    all.had_faults =
        memcmp(&fault_counts, &(struct sim_fault_counts){0}, sizeof(fault_counts)) != 0;
    all.begun_ns = world.now_ns;
}

void stuck_note_append(unsigned host, uint32_t log, uint64_t started_ns)
{
    if (all.begun_ns != 0 && started_ns >= all.begun_ns && host != all.node)
        all.appended_ns[log] = larger(all.appended_ns[log], started_ns);
}

static bool leads_unwritten(uint32_t id, uint64_t end_pos)
{
    const struct replica *replica = &check_replicas[all.node][id];
    return replica->log && replica->role == LEAT_LEADER && replica->durable_pos < end_pos;
}

void stuck_note_writes(void)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        uint64_t end_pos = check_replicas[all.node][id].memory_pos;
        all.unwritten_pos[id] = leads_unwritten(id, end_pos) ? end_pos : 0;
    }
}

static uint64_t keep_ns(void)
{
    return draw.balance_after_ms != 0 ? draw.balance_after_ms * SIM_MS : DEFAULT_KEEP_NS;
}

/* FT14: a host counts for one to two times balance_after after its last append. */
static bool may_serve_only_itself(uint32_t id)
{
    bool may_count_itself =
        clients_attached(all.node) > 0 || world.now_ns - all.begun_ns < 2 * keep_ns() + NOTICED_NS;
    bool counts_another = all.appended_ns[id] != 0 &&
                          world.now_ns - all.appended_ns[id] < keep_ns() &&
                          world.now_ns - all.appended_ns[id] > NOTICED_NS;
    return may_count_itself && !counts_another;
}

/* Links with much jitter count as troubled for good. An old node measures no link, and a clock
 * that drifts makes a node's own links look shorter than any other. */
uint64_t stuck_note_deadline(void)
{
    bool can_compare = draw.jitter_us <= SICK_JITTER_US_MAX && draw.drift_ppm <= DRIFT_PPM_MAX;
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++)
        all.is_owed[id] =
            can_compare && leads_unwritten(id, all.unwritten_pos[id]) && !may_serve_only_itself(id);
    return all.had_faults ? RELAPSE_TIMES * keep_ns() : 0;
}

bool stuck_has_handed_over(void)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        if (all.is_owed[id] && leads_unwritten(id, all.unwritten_pos[id]))
            return false;
    }
    return true;
}

bool stuck_writes_are_committed(void)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++) {
        if (leads_unwritten(id, all.unwritten_pos[id]) &&
            check_committed_end(id) < all.unwritten_pos[id])
            return false;
    }
    return true;
}
