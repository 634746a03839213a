/* SPDX-License-Identifier: Apache-2.0
 *
 * A remote session's timeout is whole milliseconds plus a stamp, which is a hash of the history id
 * of NAME.in (HI8). For example, 10 s become 10.000417352 s. The timeout is the only field of an
 * open that every release's machine stores and reports at a resume, so this needs no new format.
 *
 * A stamp is never near a whole microsecond. That tells it from what a gateway of 0.5.0 has stored.
 */
#ifndef LEAT_SERVICE_STAMP_H
#define LEAT_SERVICE_STAMP_H

#include "machine/sessions.h"

#define STAMP_MARGIN_NS     10u /* from a whole microsecond */
#define STAMPED_BASE_MAX_NS (SESSION_TIMEOUT_MAX_NS - MILLISECOND)

static inline uint64_t stamp_of_history(uint64_t history)
{
    uint64_t hash = history * 0x9e3779b97f4a7c15u >> 24;
    return hash % 1000 * 1000 + STAMP_MARGIN_NS + hash / 1000 % (1000 - 2 * STAMP_MARGIN_NS);
}

static inline bool timeout_is_stamped(uint64_t timeout_ns)
{
    return timeout_ns % 1000 >= STAMP_MARGIN_NS && timeout_ns % 1000 < 1000 - STAMP_MARGIN_NS;
}

static inline uint64_t timeout_with_stamp(uint64_t timeout_ns, uint64_t history)
{
    return lesser(timeout_ns - timeout_ns % MILLISECOND, STAMPED_BASE_MAX_NS) +
           stamp_of_history(history);
}

static inline uint64_t timeout_without_stamp(uint64_t timeout_ns)
{
    if (!timeout_is_stamped(timeout_ns))
        return timeout_ns;
    return timeout_ns > STAMPED_BASE_MAX_NS ? SESSION_TIMEOUT_MAX_NS
                                            : timeout_ns - timeout_ns % MILLISECOND;
}

#endif
