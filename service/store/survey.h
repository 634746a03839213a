/* SPDX-License-Identifier: Apache-2.0
 *
 * Which services exist, and how each is doing: for leat service, leat health and leat-keeper.
 * Tests: tests/apps/test_service_cli.py.
 */
#ifndef LEAT_SERVICE_SURVEY_H
#define LEAT_SERVICE_SURVEY_H

#include "protocol/figures.h"
#include "store/store.h"

#define SURVEY_LAG_NS (5 * SECOND) /* a process lags if a command has waited so long for it */

struct listed_service {
    char name[LEAT_LONG_NAME_BYTES];
    bool has_topic[STORE_LOGS];
    struct leat_log_entry logs[STORE_LOGS]; /* id 0: it is missing */
};

/* The most serious comes first. */
enum survey_problem {
    PROBLEM_INCOMPLETE,
    PROBLEM_UNREADABLE,
    PROBLEM_HALTED,
    PROBLEM_FAILED,
    PROBLEM_FULL,
    PROBLEM_STALLED, /* only health_survey() finds it, which knows the cluster's state */
    PROBLEM_UNSERVED,
    PROBLEM_DISSENT,
    PROBLEM_SNAPSHOT,
    PROBLEM_OVERDUE,
    PROBLEM_LAGGING,
    SURVEY_PROBLEMS,
};

extern const char *const survey_words[SURVEY_PROBLEMS];

struct survey {
    struct store store;
    uint64_t now_ns;
    uint64_t processes, loading, version;
    uint64_t offset; /* the highest that any process has reported */
    uint64_t lag_ns; /* of the slowest running process */
    struct figures figures;
    uint64_t snapshot_age_ns;
    uint64_t format;                                        /* that is in force */
    const struct fault *faults[SURVEY_PROBLEMS];            /* behind a problem, or NULL */
    char problems[SURVEY_PROBLEMS][2 * CONTROL_TEXT_BYTES]; /* each is empty, or explains */
};

/* A restored service lists the processes that ran at its backup, and their reports may be recent.
 */
static inline bool survey_process_runs(const struct survey *survey, const struct member *member)
{
    return member_is_alive(member, survey->now_ns) && member->seen_ns >= survey->store.created_ns;
}

/* In order of creation. Free *ret_services. Errors: as leat_topic_list. */
int survey_list(const char *socket, struct listed_service **ret_services, size_t *ret_count);
/* Fills the survey as far as it can. An error is also one of its first two problems. Close its
 * store in either case. */
int survey_take(struct survey *survey, const char *socket, const struct listed_service *service,
                uint64_t timeout_ns);

#endif
