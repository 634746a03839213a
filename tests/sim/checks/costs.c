/* SPDX-License-Identifier: Apache-2.0
 *
 * See costs.h.
 */
#include "costs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "check_private.h"
#include "client.h"
#include "notes.h"

static struct {
    uint64_t began_ns, led_ns;
    uint64_t messages[LEAT_WIRE_KIND_LAST + 1], bytes[LEAT_WIRE_KIND_LAST + 1];
    uint64_t first_node_bytes, other_nodes_messages, flushes;
    uint64_t terms;
} costs;

/* Nothing is drawn, so that a seed's two runs differ only in their timers. */
void costs_draw(void)
{
    draw = (struct sim_draw){
        .counts = 1,
        .nodes = 3,
        .voters_least = 3,
        .nodes_most = 6,
        .upgrade_ms = 1,
        .workers = 1,
        .logs = 2,
        .clients = 1,
        .appends = 4000,
        .in_flight = 1024,
        .payload_bytes = 64,
        .same_bytes = 1,
        .safety_ms = 100,
        .segment_kib = 1024,
        .arena_kib = 4096,
        .window_kib = 512,
        .entry_kib = 65,
        .writes_in_flight = 1,
        .election_ms = 150,
        .heartbeat_ms = 30,
        .session_s = 600,
        .mtu = 1500,
        .delay_us = 10,
        .jitter_us = 1,
        .write_us = 300,
        .write_jitter_us = 100,
        .flush_us = 100,
        .message_ns = 1000,
        .down_most_ms = 100,
        .mirror_idle_ms = 10000,
        .segment_cache_kib = 16384,
        .rekey_ms = 20000,
        .epoch_bits = 24,
    };
}

bool costs_leaders_are_spread(const char **ret_why)
{
    unsigned leader = 0;
    *ret_why = "a transfer does not end";
    for (uint32_t id = 1; id <= draw.logs; id++) {
        unsigned wanted = (id - 1) % (unsigned)draw.nodes;
        if (!check_leader(id, &leader))
            return false;
        if (leader != wanted && cluster.count - draw.client_nodes == draw.nodes) {
            operator_wish(OPERATOR_TRANSFER, leader, id, wanted + 1);
            return false;
        }
    }
    return true;
}

/* Of the run's logs and log 0. Each election adds one. */
static uint64_t terms_sum(void)
{
    uint64_t sum = 0;
    for (uint32_t id = 0; id <= draw.logs + draw.idle_logs; id++) {
        uint64_t term = 0;
        for (unsigned node = 0; node < cluster.count; node++) {
            const struct node_log *log = check_log_of(node, id);
            term = log && log->core.term > term ? log->core.term : term;
        }
        sum += term;
    }
    return sum;
}

void costs_begin(void)
{
    memset(&costs, 0, sizeof(costs));
    costs.began_ns = world.now_ns;
    costs.terms = terms_sum();
    notes_lose_parts_until(2, world.now_ns + draw.no_parts_ms * SIM_MS);
}

void costs_begin_outage(void)
{
    static const unsigned first[] = {[OUTAGE_ONE] = 2, [OUTAGE_RESTART] = 0, [OUTAGE_TWO] = 1};
    for (unsigned node = first[draw.outage]; node < cluster.count; node++) {
        if (draw.outage != OUTAGE_RESTART)
            cluster.nodes[node].absent_until_ns = world.now_ns + 600 * SIM_S;
        cluster_kill(&cluster.nodes[node]);
    }
}

static bool log_is_led(uint32_t id)
{
    for (unsigned node = 0; node < cluster.count; node++) {
        const struct node_log *log = check_log_of(node, id);
        if (log && log->core.role == LEAT_LEADER && log_rules(log))
            return true;
    }
    return false;
}

bool costs_logs_are_led(const char **ret_why)
{
    *ret_why = "a log has no leader";
    for (uint32_t id = 0; id <= draw.logs + draw.idle_logs; id++) {
        if (!log_is_led(id))
            return false;
    }
    costs.led_ns = world.now_ns - costs.began_ns;
    return true;
}

void costs_count(unsigned node, const struct leat_wire_header *header)
{
    uint64_t bytes = sizeof(*header) + header->body_bytes + header->payload_bytes;
    sim_current->busy_ns += draw.message_ns;
    if (!draw.counts || header->kind > LEAT_WIRE_KIND_LAST)
        return;
    costs.messages[header->kind]++;
    costs.bytes[header->kind] += bytes;
    costs.first_node_bytes += node == 0 ? bytes : 0;
    costs.other_nodes_messages += node != 0;
}

void costs_count_flush(void)
{
    costs.flushes++;
}

static void kinds_print(const char *name, const uint64_t *counts)
{
    printf("\"%s\": [", name);
    for (unsigned kind = 0; kind <= LEAT_WIRE_KIND_LAST; kind++)
        printf("%s%" PRIu64, kind > 0 ? ", " : "", counts[kind]);
    printf("], ");
}

void costs_print(void)
{
    printf("costs: {");
    kinds_print("messages", costs.messages);
    kinds_print("bytes", costs.bytes);
    printf("\"other_nodes_messages\": %" PRIu64 ", \"flushes\": %" PRIu64 ", ",
           costs.other_nodes_messages, costs.flushes);
    printf("\"first_node_bytes\": %" PRIu64 ", \"elections\": %" PRIu64 ", \"refused\": %" PRIu64
           ", \"unknown\": %" PRIu64 ", \"led_ns\": %" PRIu64 ", \"ns\": %" PRIu64 "}\n",
           costs.first_node_bytes, terms_sum() - costs.terms, ledger.refused, ledger.unknown,
           costs.led_ns, world.now_ns - costs.began_ns);
    (void)fflush(stdout);
}
