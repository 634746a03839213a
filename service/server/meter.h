/* SPDX-License-Identifier: Apache-2.0
 *
 * Measures a live process. The program's thread counts whole slices of commands, so a call in a run
 * costs nothing here, and a lone one costs one reading of the clock. The agent reads the counters
 * whenever it likes, and so also sees a handler that does not return. Each word has one writer. The
 * words are not read at one instant, which only moves a slice from one reading to the next.
 */
#ifndef LEAT_SERVICE_METER_H
#define LEAT_SERVICE_METER_H

#include <stdatomic.h>

#include "machine/machine.h"
#include "protocol/figures.h"

/* How much of a slice counts. */
enum meter_slice {
    SLICE_OLD,     /* nothing: a load applies these commands again */
    SLICE_NEW,     /* all but the latency, since another process has answered */
    SLICE_AWAITED, /* everything */
};

struct meter {
    /* The program's thread writes these: */
    _Atomic uint64_t commands, rejections, handler_ns; /* of the slices that count */
    /* Twice the time for which it has worked. While it works, the clock is yet to be added, and the
     * lowest bit is set. */
    _Atomic uint64_t busy;
    _Atomic uint64_t oldest_ns; /* the log time from which a record may be waiting; 0: none is */
    _Atomic uint32_t latencies[LATENCY_BUCKETS];
    uint64_t began_ns, first_ns; /* the open slice's start, and its first log time; 0: none */
    uint64_t seen_commands, seen_rejections; /* of the machine */
    uint64_t counted_offset;                 /* behind the last slice that has counted */

    /* The agent writes these: */
    _Atomic uint64_t log_clock_ns; /* log time less the monotonic clock */
    uint64_t reading_count;        /* since the process first served */
    struct meter_reading readings[FIGURES_SECONDS + 1];
};

/* ---- the program's thread. `is_behind`: it has not found the end of the commands ---- */

/* Before the first record of a slice. */
void meter_begin(struct meter *meter, uint64_t record_ns);
/* The slice's commands before this record are old. */
static inline void meter_skip(struct meter *meter, const struct machine *machine)
{
    meter->seen_commands = machine->commands;
    meter->seen_rejections = machine->rejections;
    meter->first_ns = machine->command.time_ns;
}
/* At each upkeep. It ends the slice. */
void meter_pass(struct meter *meter, const struct machine *machine, uint64_t now_ns,
                enum meter_slice slice, bool is_behind);
/* The thread has had no work since that upkeep. */
void meter_rest(struct meter *meter, uint64_t now_ns, bool is_behind);

/* ---- the agent ---- */

/* `recent_ns` is the log time of an append that has begun at `asked_ns` and has just ended, or 0.
 */
void meter_set_clock(struct meter *meter, uint64_t recent_ns, uint64_t asked_ns);
/* For how long the record that the process applies now, or next, has waited. */
uint64_t meter_lag_ns(const struct meter *meter);
/* Updates member->figures, except for the lag. */
void meter_describe(struct meter *meter, struct member *member, bool has_rings);

#endif
