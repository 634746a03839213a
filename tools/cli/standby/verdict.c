/* SPDX-License-Identifier: Apache-2.0
 *
 * See verdict.h.
 */
#include "standby/verdict.h"

#include <inttypes.h>

#include "base/compare.h"

#define MIB       (UINT64_C(1) << 20)
#define SECOND_NS UINT64_C(1000000000)

#define FIND(finding, rc, ...) ((finding)->error = standby_fail((finding)->text, rc, __VA_ARGS__))

const char *standby_fault_name(enum standby_fault fault)
{
    static const char *const names[STANDBY_FAULT_COUNT] = {
        [STANDBY_FAULT_NO_CUT] = "no-cut", [STANDBY_FAULT_HOST] = "host",
        [STANDBY_FAULT_ROOM] = "room",     [STANDBY_FAULT_DAMAGE] = "damage",
        [STANDBY_FAULT_TRUST] = "trust",   [STANDBY_FAULT_STOPPED] = "stopped",
        [STANDBY_FAULT_OLD] = "old"};
    return names[fault];
}

static void room_assess(const struct standby_room *room, struct standby_finding *fault)
{
    const char *advice =
        !room->can_link ? ", or keep the standby's directory on the same file system"
        : room->need_bytes <= room->free_bytes + room->spare_bytes
            ? ". A promotion would take it from an unfinished round, but a drill cannot"
            : "";
    if (room->need_bytes > room->free_bytes)
        FIND(fault, LEAT_ENOSPACE,
             "a promotion needs %" PRIu64 " MiB in %s, which has %" PRIu64
             " MiB free: free some space%s",
             (room->need_bytes + MIB - 1) / MIB, room->place, room->free_bytes / MIB, advice);
}

static void damage_assess(const struct standby_facts *facts, struct standby_finding *fault)
{
    const char *advice = facts->has_damaged_catalogue
                             ? "No node can start without log 0: promote the other hosts"
                             : "To promote this host anyway, add --accept-damage";
    if (facts->damage.error == LEAT_OK)
        return;
    if (!facts->is_following)
        FIND(fault, LEAT_ECORRUPT, "%s, and no follower runs to repair it. %s", facts->damage.text,
             advice);
    else if (facts->state.unrepaired[0])
        FIND(fault, LEAT_ECORRUPT, "%s, and is not repaired yet (%s). %s", facts->damage.text,
             facts->state.unrepaired, advice);
    else
        FIND(fault, LEAT_ECORRUPT, "%s, and the follower tries to fetch it again. %s",
             facts->damage.text, advice);
}

/* A handshake with the followed host is the only proof of trust that one host can have. Hosts that
 * all get a new CA after a disaster lack it, so leat recover has the last word (trust.h). */
static void trust_assess(const struct standby_facts *facts, struct standby_finding *fault)
{
    if (facts->state.error == LEAT_EPERM)
        FIND(fault, LEAT_EPERM, "this host and one that it follows refuse each other: %s",
             facts->state.delay);
    else if (facts->state.stamp != 0 && facts->state.stamp != facts->stamp)
        FIND(fault, LEAT_EPERM,
             "the files of `security` have changed since another host accepted them: check the "
             "CA, and restart the follower if their paths have changed");
}

static void following_assess(const struct standby_facts *facts, struct standby_verdict *verdict)
{
    const char *delay = facts->state.delay;
    if (!facts->is_following)
        FIND(&verdict->faults[STANDBY_FAULT_STOPPED], LEAT_ECLOSED, "%s",
             facts->is_promoted ? "a promotion has ended the following"
                                : "no follower runs, so the cut does not advance");
    if (verdict->age_ns > STANDBY_LATE_NS + facts->state.interval_ns)
        FIND(&verdict->faults[STANDBY_FAULT_OLD], LEAT_EDEADLINE,
             "the cut is %" PRIu64 " s old, and a promotion loses all later records%s%s",
             verdict->age_ns / SECOND_NS, delay[0] ? ": " : "", delay);
}

static bool prevents_promotion(const struct standby_facts *facts, enum standby_fault fault)
{
    const struct standby_room *room = &facts->room;
    return fault == STANDBY_FAULT_ROOM ? room->need_bytes > room->free_bytes + room->spare_bytes
                                       : fault <= STANDBY_FAULT_DAMAGE;
}

static void faults_sum_up(const struct standby_facts *facts, struct standby_verdict *verdict)
{
    verdict->is_ready = verdict->is_promotable = true;
    for (unsigned fault = 0; fault < STANDBY_FAULT_COUNT && verdict->is_promotable; fault++) {
        if (verdict->faults[fault].error == LEAT_OK)
            continue;
        verdict->is_promotable = !prevents_promotion(facts, fault);
        if (verdict->is_ready || !verdict->is_promotable)
            verdict->gravest = fault;
        verdict->is_ready = false;
    }
    verdict->is_salvageable = verdict->is_promotable || (verdict->gravest == STANDBY_FAULT_DAMAGE &&
                                                         !facts->has_damaged_catalogue);
}

void standby_assess(const struct standby_facts *facts, struct standby_verdict *ret_verdict)
{
    struct standby_finding *faults = ret_verdict->faults;
    *ret_verdict = (struct standby_verdict){.faults[STANDBY_FAULT_NO_CUT] = facts->cut};
    if (facts->cut.error == LEAT_OK) {
        ret_verdict->age_ns = larger(facts->now_ns, facts->taken_ns) - facts->taken_ns;
        faults[STANDBY_FAULT_HOST] = facts->host;
        room_assess(&facts->room, &faults[STANDBY_FAULT_ROOM]);
        damage_assess(facts, &faults[STANDBY_FAULT_DAMAGE]);
    }
    trust_assess(facts, &faults[STANDBY_FAULT_TRUST]);
    following_assess(facts, ret_verdict);
    faults_sum_up(facts, ret_verdict);
}

const struct standby_finding *standby_verdict_fault(const struct standby_verdict *verdict)
{
    return verdict->is_ready ? NULL : &verdict->faults[verdict->gravest];
}
