/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps retention away from the log, and the log within its size limit. The node takes no appends
 * beyond that limit, not even a snapshot. So commands wait for a snapshot at half of it, and for a
 * trim at all of it.
 *
 * A log with foreign records may have been opened by mistake, and is claimed only for a command.
 * Tests: tests/apps/test_service_limit.py.
 */
#include "service_private.h"

#define RETRY_NS            (100 * SERVICE_MS)
#define BUSY_NS             (1000 * SERVICE_MS)
#define UNPROTECTED_NS      (30000 * SERVICE_MS) /* the feature level may have risen */
#define BUSY_BYTES          (1u << 20) /* of growth, after which the limit is read again */
#define IN_FLIGHT_BYTES_MAX (2u << 20) /* other writers cannot count these */

bool limit_is_reached(const struct leat_service *service)
{
    uint64_t bytes = service->limit.bytes, position = service->state.position;
    return bytes != 0 && (position > service->snapshot.located_position + bytes / 2 ||
                          position > service->snapshot.begin_position + bytes);
}

bool limit_admits(const struct leat_service *service)
{
    return service->limit.is_known && !limit_is_reached(service) &&
           (service->limit.bytes == 0 ||
            service->pending_bytes - service->info.queued_bytes < IN_FLIGHT_BYTES_MAX);
}

static bool is_due(const struct leat_service *service)
{
    const struct limit *limit = &service->limit;
    uint64_t age_ns = service->host->now_ns - limit->answered_ns;
    if (!limit->is_known)
        return age_ns >= RETRY_NS && (service->info.skipped == 0 || service->pending_bytes > 0);
    if (!limit->is_protected)
        return age_ns >= UNPROTECTED_NS;
    return age_ns >= BUSY_NS &&
           (service->state.position - limit->position >= BUSY_BYTES || limit_is_reached(service));
}

int limit_ask(struct leat_service *service)
{
    struct limit *limit = &service->limit;
    if (!limit->is_asking && !(service->info.is_ready && is_due(service)))
        return LEAT_OK;
    int answer = host_ask(service->host, service->options.log, QUESTION_PROTECT, ASK_TAKE);
    limit->is_asking = answer == LEAT_EPENDING;
    if (answer >= 0)
        *limit = (struct limit){.is_known = true,
                                .is_protected = answer > 0,
                                .bytes = answer > 0 ? (uint64_t)(answer - 1) << 20 : 0,
                                .position = service->state.position};
    limit->answered_ns = service->host->now_ns;
    return answer == LEAT_ERETENTION ? answer : LEAT_OK;
}
