/* SPDX-License-Identifier: Apache-2.0
 *
 * The kinds of problems, and where a report keeps them. See health.h.
 */
#include <string.h>

#include "health/health.h"

const struct health_kind health_kinds[HEALTH_PROBLEMS] = {
    [HEALTH_CONFLICT] = {"conflict", "conflicts", NULL, false},
    [HEALTH_CERTIFICATE] = {"certificate", "certificates", NULL, false},
    [HEALTH_TOO_OLD] = {"too-old", "too_old", NULL, false},
    [HEALTH_DOWN] = {"down", "down", NULL, false},
    [HEALTH_DISK_FULL] = {"disk-full", "disk_full", NULL, false},
    [HEALTH_DISK_STUCK] = {"disk-stuck", "disk_stuck", NULL, false},
    [HEALTH_SLOW_DISK] = {"slow-disk", "warnings", NULL, false},
    [HEALTH_CUT_LINK] = {"cut-link", "cut_links", "cut", true},
    [HEALTH_SLOW_LINK] = {"slow-link", "slow_links", "slow", true},
    [HEALTH_LOSSY_LINK] = {"lossy-link", "lossy_links", "lossy", true},
    [HEALTH_SMALL_MTU] = {"small-mtu", "small_mtu_links", "small_mtu", true},
    [HEALTH_LATE_LINK] = {"late-link", "warnings", "late", true},
    [HEALTH_FLAPPING_LINK] = {"flapping-link", "warnings", "flapping", false},
    [HEALTH_LIMITED_LINK] = {"limited-link", "warnings", "limited", false},
    [HEALTH_UNREPORTED] = {"unreported", "unreported", NULL, true},
    [HEALTH_LEADERLESS] = {"leaderless", "leaderless", NULL, true},
    [HEALTH_STALLED] = {"stalled", "stalled", NULL, true},
    [HEALTH_SLOW_COMMITS] = {"slow-commits", "warnings", NULL, true},
    [HEALTH_BLOCKED] = {"blocked", "blocked", NULL, true},
    [HEALTH_RESTORING] = {"restoring", "restoring", NULL, true},
    [HEALTH_UNDER_REPLICATED] = {"under-replicated", "under_replicated", NULL, false},
    [HEALTH_BEHIND] = {"behind", "behind", NULL, true},
    [HEALTH_DAMAGED] = {"damaged", "damaged", NULL, false},
    [HEALTH_BACKLOG] = {"backlog", "backlog", NULL, true},
    [HEALTH_UNCOMPACTED] = {"uncompacted", "uncompacted", NULL, false},
    [HEALTH_OBJECTS_LOST] = {"objects-lost", "objects_lost", NULL, false},
    [HEALTH_CROWDED] = {"crowded", "crowded", NULL, false},
};

static cJSON *array_of(const cJSON *report, enum health_problem problem)
{
    return cJSON_GetObjectItemCaseSensitive(report, health_kinds[problem].field);
}

static bool shares_array(enum health_problem problem)
{
    return strcmp(health_kinds[problem].field, "warnings") == 0;
}

cJSON *health_report_new(void)
{
    cJSON *report = cJSON_CreateObject();
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        if (!array_of(report, problem))
            cJSON_AddArrayToObject(report, health_kinds[problem].field);
    }
    cJSON_AddTrueToObject(report, "healthy");
    return report;
}

cJSON *health_add(cJSON *report, enum health_problem problem, cJSON *finding)
{
    if (shares_array(problem))
        cJSON_AddStringToObject(finding, "warning", health_kinds[problem].word);
    cJSON_AddItemToArray(array_of(report, problem), finding);
    if (leat_json_number(report, "healthy"))
        cJSON_ReplaceItemInObject(report, "healthy", cJSON_CreateFalse());
    return finding;
}

cJSON *health_next(const cJSON *report, enum health_problem problem, const cJSON *previous)
{
    cJSON *finding = previous ? previous->next : cJSON_GetArrayItem(array_of(report, problem), 0);
    while (finding && shares_array(problem) &&
           strcmp(leat_json_string(finding, "warning"), health_kinds[problem].word) != 0)
        finding = finding->next;
    return finding;
}

unsigned health_count(const cJSON *report, enum health_problem problem)
{
    unsigned count = 0;
    HEALTH_FOR_EACH(finding, report, problem) count++;
    return count;
}
