/* SPDX-License-Identifier: Apache-2.0
 *
 * See service.h.
 */
#include "health/service.h"

#include <stdio.h>

static bool lists_log(const cJSON *report, enum health_problem problem, uint32_t log)
{
    HEALTH_FOR_EACH(finding, report, problem)
    {
        if (leat_json_number(finding, "log") == log)
            return true;
    }
    return false;
}

/* Such a log can still be read, so the survey sees only processes that ran a moment ago. Calls do
 * not wait for snapshots. */
static void stall_note(struct survey *survey, const struct listed_service *service,
                       const cJSON *report)
{
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        uint32_t id = service->logs[log].log;
        if (log == STORE_SNAP || id == 0)
            continue;
        bool is_leaderless = lists_log(report, HEALTH_LEADERLESS, id);
        if (!is_leaderless && !lists_log(report, HEALTH_STALLED, id))
            continue;
        (void)snprintf(survey->problems[PROBLEM_STALLED], sizeof(survey->problems[0]),
                       "%s%s is %s: see leat health", service->name, store_suffixes[log],
                       is_leaderless ? "leaderless" : "stalled");
        return;
    }
}

cJSON *health_ask(const char *socket)
{
    cJSON *view = NULL;
    (void)leat_json_ask(leat_cluster_status, socket, &view);
    cJSON *report = health_judge(view);
    cJSON_Delete(view);
    return report;
}

int health_survey(struct survey *survey, const char *socket, const struct listed_service *service,
                  const cJSON *report, uint64_t timeout_ns)
{
    int rc = survey_take(survey, socket, service, timeout_ns);
    stall_note(survey, service, report);
    return rc;
}
