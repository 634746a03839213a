/* SPDX-License-Identifier: Apache-2.0
 *
 * How often the monitor measures, how exactly, and for how long a report counts. See monitor.h.
 */
#include "base/compare.h"
#include "peers.h"

#define TICK_NS_MAX 250000000u

uint64_t monitor_tick_ns(const struct peer_table *peers)
{
    const struct leat_config *config = peers->env->config;
    return larger(least(config->election_max_ns, TICK_NS_MAX), LEAT_TICK_NS_MIN);
}

uint32_t monitor_noise_us(const struct peer_table *peers)
{
    return peers->env->config->idle == LEAT_IDLE_SPIN ? MONITOR_NOISE_US : MONITOR_NOISE_SHARED_US;
}

const struct monitor_report *monitor_report_of(const struct peer_table *peers,
                                               const struct node_peer *peer)
{
    const struct monitor_report *report = &peer->monitor.report;
    bool is_current = report->heard_ns != 0 && !(peer->monitor.inbound & LEAT_TROUBLE_CUT) &&
                      peers->env->now_ns - report->heard_ns < MONITOR_REPORT_NS;
    return is_current ? report : NULL;
}
