/* SPDX-License-Identifier: Apache-2.0
 *
 * See drawn_sickness.h.
 */
#include "drawn_sickness.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/compare.h"
#include "cluster.h"
#include "network.h"

static uint64_t between(uint64_t low, uint64_t high)
{
    return world_between(STREAM_SICKNESS, low, high);
}

/* Each doubling is as likely as the next. */
static uint64_t doubled(uint64_t low, unsigned doublings)
{
    uint64_t from = low << between(0, doublings - 1);
    return between(from, 2 * from);
}

/* Half of the runs have one site. Three sites are 0.5 to 32 ms apart by round trip, and no link is
 * longer than the way through the third site. */
struct drawn_sickness drawn_sites(void)
{
    struct drawn_sickness sickness = {0};
    if (between(0, 1) == 0)
        return sickness;
    uint64_t one_us = doubled(250, 6), other_us = doubled(250, 6);
    uint64_t longer_us = larger(one_us, other_us);
    unsigned first = (unsigned)between(0, DRAWN_NODES - 1);
    sickness.far_us[first] = one_us;
    sickness.far_us[(first + 1) % DRAWN_NODES] = other_us;
    sickness.far_us[(first + 2) % DRAWN_NODES] =
        between(longer_us, larger(least(one_us + other_us, 16000), longer_us));
    for (unsigned node = 0; node < DRAWN_NODES; node++) {
        unsigned from = (node + 1) % DRAWN_NODES, to = (node + 2) % DRAWN_NODES;
        network.links[from][to].far_ns = network.links[to][from].far_ns =
            sickness.far_us[node] * SIM_US;
    }
    return sickness;
}

static struct drawn_fault fault_draw(unsigned leader)
{
    struct drawn_fault fault = {.kind = (enum drawn_kind)between(0, DRAWN_KINDS - 1)};
    fault.node = (leader + (between(0, 1) ? 0 : (unsigned)between(1, 2))) % DRAWN_NODES;
    bool is_link = fault.kind < DRAWN_SLOW_DISK && between(0, 1);
    fault.partner = (fault.node + (is_link ? (unsigned)between(1, 2) : 0)) % DRAWN_NODES;
    fault.directions = (unsigned)between(1, 3);
    fault.period_us = between(250000, 2000000);
    fault.amount = fault.kind == DRAWN_DELAY       ? doubled(1000, 6)
                   : fault.kind == DRAWN_LOSS      ? doubled(40000, 3)
                   : fault.kind == DRAWN_FLAPPING  ? fault.period_us * between(10, 40) / 100
                   : fault.kind == DRAWN_SLOW_DISK ? doubled(10000, 7)
                                                   : doubled(2000, 6);
    return fault;
}

void drawn_faults(struct drawn_sickness *sickness, unsigned leader)
{
    sickness->count = between(0, 2) == 0 ? 2 : 1;
    for (unsigned i = 0; i < sickness->count; i++)
        sickness->faults[i] = fault_draw(leader);
}

static void link_fall_sick(struct sim_link *link, const struct drawn_fault *fault)
{
    if (fault->kind == DRAWN_DELAY)
        link->far_ns += fault->amount * SIM_US;
    if (fault->kind == DRAWN_LOSS) {
        link->bad_until_ns = UINT64_MAX;
        link->loss_ppm = fault->amount;
    }
    if (fault->kind == DRAWN_SHAPER && fault->partner != fault->node)
        link->limit = (struct sim_port){.mbit = fault->amount / 1000};
    if (fault->kind == DRAWN_POLICER)
        link->limit = (struct sim_port){.mbit = fault->amount / 1000, .drops = true};
    if (fault->kind == DRAWN_FLAPPING) {
        link->down_ns = fault->amount * SIM_US;
        link->period_ns = fault->period_us * SIM_US;
    }
}

static void fault_begin(const struct drawn_fault *fault)
{
    struct sim_host *host = &cluster.nodes[fault->node].host;
    if (fault->kind == DRAWN_SLOW_DISK)
        host->write_delay_ns = fault->amount * SIM_US;
    if (fault->kind == DRAWN_HUNG_DISK)
        host->stuck_until_ns = world.now_ns + 600 * SIM_S;
    for (unsigned receives = 0; receives < 2; receives++) {
        if (!(fault->directions >> receives & 1))
            continue;
        if (fault->kind == DRAWN_SHAPER && fault->partner == fault->node)
            network.ports[fault->node][receives].mbit = fault->amount / 1000;
        for (unsigned other = 0; other < DRAWN_NODES; other++) {
            if (other != fault->node && (fault->partner == fault->node || fault->partner == other))
                link_fall_sick(receives ? &network.links[other][fault->node]
                                        : &network.links[fault->node][other],
                               fault);
        }
    }
}

void drawn_begin(const struct drawn_sickness *sickness)
{
    for (unsigned i = 0; i < sickness->count; i++)
        fault_begin(&sickness->faults[i]);
}

void drawn_print(const struct drawn_sickness *sickness)
{
    static const char *const names[DRAWN_KINDS] = {"delay",    "loss",      "shaper",   "policer",
                                                   "flapping", "slow disk", "hung disk"};
    printf("\"far_us\": [%" PRIu64 ", %" PRIu64 ", %" PRIu64 "], \"faults\": [",
           sickness->far_us[0], sickness->far_us[1], sickness->far_us[2]);
    for (unsigned i = 0; i < sickness->count; i++) {
        const struct drawn_fault *fault = &sickness->faults[i];
        printf("%s{\"kind\": \"%s\", \"node\": %u, \"partner\": %u, \"directions\": %u, "
               "\"amount\": %" PRIu64 ", \"period_us\": %" PRIu64 "}",
               i > 0 ? ", " : "", names[fault->kind], fault->node, fault->partner,
               fault->directions, fault->amount, fault->period_us);
    }
    printf("]");
}
