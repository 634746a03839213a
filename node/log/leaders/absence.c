/* SPDX-License-Identifier: Apache-2.0
 *
 * A worker that was kept from its core: for that time it blames nobody (ADR 0082), and for a while
 * it reckons that the same happens to its peers (ADR 0096; Dadgar, Phillips, Currey, "Lifeguard:
 * Local Health Awareness for More Accurate Failure Detection", section IV). Worker's thread.
 * Tests: tests/node/test_absence.c.
 */
#include "logs.h"

#define ABSENCE_EXCUSE_TIMEOUTS 4u
#define ABSENCE_PATIENCE_TIMES  4u
#define ABSENCE_REMEMBERED_NS   60000000000u

/* Whoever did not run cannot say that the others were silent (ADR 0082). It is excused for half of
 * all time at most: among workers that are away again and again a dead leader is missed too. */
static void absence_excuse(struct log_table *logs, uint64_t absence_ns)
{
    uint64_t most_ns = ABSENCE_EXCUSE_TIMEOUTS * logs->env->config->election_max_ns;
    logs->absence.excuse_ns += (logs->env->now_ns - logs->absence.away_ns) / 2;
    if (logs->absence.excuse_ns > most_ns)
        logs->absence.excuse_ns = most_ns;
    logs->absence.away_ns = logs->env->now_ns;
    if (absence_ns > logs->absence.excuse_ns)
        return;
    logs->absence.excuse_ns -= absence_ns;
    for (uint32_t i = 0; i < logs->count; i++) {
        struct node_log *log = logs->all[i];
        if (!log)
            continue;
        heartbeat_catch_up(log);
        leat_core_excuse(&log->core, logs->env->now_ns, absence_ns);
    }
}

/* What is longer than any patience was a stop of this process, and says nothing of the others. */
static void absence_learn(struct log_table *logs, uint64_t absence_ns)
{
    uint64_t most_ns = logs->env->config->patience_ns;
    uint64_t patience_ns = ABSENCE_PATIENCE_TIMES * absence_ns;
    if (patience_ns > most_ns)
        patience_ns = most_ns;
    /* a shorter one takes over before the longer is forgotten: there is no time without any */
    bool is_old = logs->env->now_ns + ABSENCE_REMEMBERED_NS / 2 > logs->absence.patient_until_ns;
    if (absence_ns > most_ns || (patience_ns < logs->absence.patience_ns && !is_old))
        return;
    bool halves = logs->env->now_ns < logs->absence.patient_until_ns &&
                  patience_ns < logs->absence.patience_ns / 2;
    logs->absence.patience_ns = halves ? logs->absence.patience_ns / 2 : patience_ns;
    logs->absence.patient_until_ns = logs->env->now_ns + ABSENCE_REMEMBERED_NS;
}

/* Its peers may have taken it for dead: whoever looks for the cause of an election should not have
 * to guess it. */
void absence_note(struct log_table *logs, uint64_t absence_ns)
{
    static _Thread_local struct logger_rate rate;
    absence_excuse(logs, absence_ns);
    absence_learn(logs, absence_ns);
    logs->absence.count++;
    if (absence_ns > logs->absence.max_ns)
        logs->absence.max_ns = absence_ns;
    logger_limited(
        logs->env->out, &rate, logs->env->now_ns, LEAT_LOG_WARNING,
        "worker %u stalled for %lu ms: another task had its core, or the process was paused",
        logs->env->number, (unsigned long)(absence_ns / 1000000));
}

/* Who shares its core need not learn it: the first long absence may be the leader's (ADR 0100). */
static uint64_t absence_expected_ns(const struct log_table *logs)
{
    if (logs->env->config->idle != LEAT_IDLE_SPIN)
        return logs->env->config->patience_ns;
    return logs->env->now_ns < logs->absence.patient_until_ns ? logs->absence.patience_ns : 0;
}

uint64_t absence_patience_ns(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint64_t patience_ns = absence_expected_ns(log->table);
    if (patience_ns <= log->env->config->election_min_ns || core->leader == LEAT_CORE_NOBODY)
        return 0;
    bool is_gone =
        core->role != LEAT_LEADER &&
        !leat_port_peer_is_up(log->env->port,
                              peers_next_hop(log->peers, log->peers->of_member[core->leader]));
    return is_gone ? 0 : patience_ns;
}
