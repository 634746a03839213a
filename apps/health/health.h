/* SPDX-License-Identifier: Apache-2.0
 *
 * The one verdict on a cluster's nodes, links and logs. leat health, status and top, the node's
 * metrics and /health, and the state of a service all read the report of health_judge(), and judge
 * nothing themselves. The nodes supply the facts, in the cluster view (leat_cluster(3)).
 *
 *   findings.c  the kinds of problems, and where a report keeps them
 *   judge.c     from a view to a report
 *   service.c   a service's problems, with those of its logs (service.h)
 *
 * A report is the JSON of leat health, which leat(1) describes. Any thread.
 * Tests: tests/tools/test_health.c, tests/system/tools/test_health.py.
 */
#ifndef LEAT_APPS_HEALTH_H
#define LEAT_APPS_HEALTH_H

#include "base/text/json.h"

/* In the order of the output, so that a cause comes before its effects. */
enum health_problem {
    HEALTH_CONFLICT,
    HEALTH_CERTIFICATE,
    HEALTH_TOO_OLD,
    HEALTH_DOWN,
    HEALTH_DISK_FULL,
    HEALTH_DISK_STUCK,
    HEALTH_SLOW_DISK,
    HEALTH_CUT_LINK,
    HEALTH_SLOW_LINK,
    HEALTH_LOSSY_LINK,
    HEALTH_SMALL_MTU,
    HEALTH_LATE_LINK,
    HEALTH_FLAPPING_LINK,
    HEALTH_LIMITED_LINK,
    HEALTH_UNREPORTED,
    HEALTH_LEADERLESS,
    HEALTH_STALLED,
    HEALTH_SLOW_COMMITS,
    HEALTH_BLOCKED,
    HEALTH_RESTORING,
    HEALTH_UNDER_REPLICATED,
    HEALTH_BEHIND,
    HEALTH_DAMAGED,
    HEALTH_BACKLOG,
    HEALTH_UNCOMPACTED, /* the caller's to find, because that needs the right to read the log */
    HEALTH_OBJECTS_LOST,
    HEALTH_CROWDED,
    HEALTH_PROBLEMS,
};

struct health_kind {
    const char *word;
    const char *field;      /* the report's array; the problems of speed share "warnings" */
    const char *link_cause; /* of a link's problem: its name in the view and in the metrics */
    bool is_brief;          /* it is normal for a moment after a start, a handover or a new log */
};

extern const struct health_kind health_kinds[HEALTH_PROBLEMS];

/* Asks the node nothing. The caller deletes the report. */
cJSON *health_judge(const cJSON *view);

/* A report without findings. */
cJSON *health_report_new(void);
/* Takes the finding, which is an object or a node's id, and returns it. */
cJSON *health_add(cJSON *report, enum health_problem problem, cJSON *finding);
/* The finding after `previous`, or the first one after NULL. Those of logs come by rising id. */
cJSON *health_next(const cJSON *report, enum health_problem problem, const cJSON *previous);
unsigned health_count(const cJSON *report, enum health_problem problem);

/* NOLINTBEGIN(bugprone-macro-parentheses): it declares `finding` */
#define HEALTH_FOR_EACH(finding, report, problem)                                                  \
    for (cJSON *finding = health_next(report, problem, NULL); (finding);                           \
         (finding) = health_next(report, problem, finding))
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
