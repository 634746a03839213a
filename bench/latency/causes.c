/* SPDX-License-Identifier: Apache-2.0
 *
 * Which of the leader's timers are due, read from its state before a pass.
 */
#include "latency.h"
#include "worker.h"

const char *const cause_names[CAUSES] = {
    [CAUSE_PLANNER] = "planner",
    [CAUSE_PROBE] = "probe",
    [CAUSE_PORT_LOOK] = "port look",
    [CAUSE_SURVEY] = "survey walk",
    [CAUSE_PAGES] = "pages sweep",
    [CAUSE_DEADLINES] = "log deadlines",
    [CAUSE_HEARTBEAT] = "heartbeat",
    [CAUSE_DISK_SUBMIT] = "disk submission",
    [CAUSE_DISK_REAP] = "disk completion",
    [CAUSE_RECEIVE] = "receive",
    [CAUSE_SEND] = "send",
    [CAUSE_NONE] = "idle",
};

unsigned causes_due(uint64_t now_ns)
{
    const struct node_worker *worker = cluster_worker(LEADER);
    return (unsigned)(now_ns >= worker->requests.admin->plan_due_ns) << CAUSE_PLANNER |
           (unsigned)(now_ns >= worker->peers.probe_due_ns) << CAUSE_PROBE |
           (unsigned)wire_look_is_due(LEADER, now_ns) << CAUSE_PORT_LOOK |
           (unsigned)(now_ns >= worker->logs.walks.due_ns) << CAUSE_SURVEY |
           (unsigned)(now_ns >= worker->logs.pages.due_ns) << CAUSE_PAGES |
           (unsigned)(now_ns >= worker->logs.due_next_ns) << CAUSE_DEADLINES |
           (unsigned)(now_ns >= worker->logs.links_due_ns) << CAUSE_HEARTBEAT;
}

enum cause causes_first(unsigned causes)
{
    return (enum cause)__builtin_ctz(causes | 1u << CAUSE_NONE);
}
