/* SPDX-License-Identifier: Apache-2.0
 *
 * When a request passed each point. The leader's thread and the client's write separate lists, so
 * that they share no cache line. The lists are merged afterwards, and cut into hops.
 */
#include <stdlib.h>
#include <string.h>

#include "latency.h"

#define EVENTS_MAX 32768u /* of one thread; later ones are dropped */
#define HOPS_MAX   12u

struct event {
    uint64_t time_ns;
    unsigned node;
    enum point point;
};

static struct event_list {
    _Alignas(128) size_t count;
    struct event all[EVENTS_MAX];
} lists[2];

static bool is_recording;
static _Thread_local unsigned points_passed;

void events_record(bool on)
{
    if (on)
        memset(lists, 0, sizeof(lists)); /* takes the page faults now */
    is_recording = on;
}

UNCOUNTED void events_note(unsigned node, enum point point)
{
    points_passed |= 1u << point;
    if (!is_recording)
        return;
    bool is_leaders = node == LEADER && point >= POINT_INTAKE && point <= POINT_COMPLETION;
    struct event_list *list = &lists[is_leaders];
    if (list->count < EVENTS_MAX)
        list->all[list->count++] = (struct event){clock_now_ns(), node, point};
}

unsigned events_take_points(void)
{
    unsigned points = points_passed;
    points_passed = 0;
    return points;
}

static int by_time(const void *left, const void *right)
{
    const struct event *a = left, *b = right;
    return (a->time_ns > b->time_ns) - (a->time_ns < b->time_ns);
}

/* A request that passed the points in another order is left out. */
void events_report(const struct hop *hops, unsigned hop_count)
{
    static struct event merged[2 * EVENTS_MAX];
    static uint64_t samples_ns[HOPS_MAX][EVENTS_MAX];
    size_t event_count = lists[0].count + lists[1].count, sample_count = 0;
    memcpy(merged, lists[0].all, lists[0].count * sizeof(*merged));
    memcpy(merged + lists[0].count, lists[1].all, lists[1].count * sizeof(*merged));
    qsort(merged, event_count, sizeof(*merged), by_time);
    unsigned next = hop_count;
    uint64_t previous_ns = 0;
    for (const struct event *event = merged; event < merged + event_count; event++) {
        if (event->point == POINT_START) {
            next = 0;
            previous_ns = event->time_ns;
        } else if (next < hop_count && event->node == hops[next].node &&
                   event->point == hops[next].end) {
            samples_ns[next++][sample_count] = event->time_ns - previous_ns;
            previous_ns = event->time_ns;
            sample_count += next == hop_count;
        }
    }
    for (unsigned hop = 0; hop < hop_count; hop++)
        report_row(hops[hop].name, (double)median(samples_ns[hop], sample_count));
}
