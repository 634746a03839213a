/* SPDX-License-Identifier: Apache-2.0
 *
 * See survey.h.
 */
#include "store/survey.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "machine/sessions.h"
#include "protocol/snapshots.h"

#define NOTE(survey, problem, ...)                                                                 \
    (void)snprintf((survey)->problems[problem], sizeof((survey)->problems[0]), __VA_ARGS__)

const char *const survey_words[SURVEY_PROBLEMS] = {
    "incomplete", "unreadable", "halted",       "failed",  "full",   "stalled",
    "unserved",   "differed",   "bad-snapshot", "overdue", "lagging"};

/* ---- listing ---- */

/* Cuts the suffix off the topic's name. STORE_LOGS: it is no service's topic. */
static enum store_log topic_part(struct leat_topic_info *topic)
{
    char *dot = strrchr(topic->name, '.');
    for (enum store_log log = 0; dot && log < STORE_LOGS; log++) {
        if (topic->flags == (uint32_t)LEAT_TOPIC_COMMANDS << log &&
            strcmp(dot, store_suffixes[log]) == 0) {
            *dot = 0;
            return log;
        }
    }
    return STORE_LOGS;
}

int survey_list(const char *socket, struct listed_service **ret_services, size_t *ret_count)
{
    size_t topic_count = 0, count = 0, most = leat_limits()->logs_max;
    struct leat_topic_info *topics = malloc(most * sizeof(*topics));
    if (!topics)
        return LEAT_ENOMEM;
    topics->size = sizeof(*topics);
    int rc = leat_topic_list(socket, topics, most, &topic_count);
    struct listed_service *services =
        rc == LEAT_OK ? calloc(topic_count + 1, sizeof(*services)) : NULL;
    for (size_t i = 0; services && i < topic_count; i++) {
        enum store_log log = topic_part(&topics[i]);
        size_t at = 0;
        if (log == STORE_LOGS)
            continue;
        while (at < count && strcmp(services[at].name, topics[i].name) != 0)
            at++;
        count += at == count;
        memcpy(services[at].name, topics[i].name, sizeof(services[at].name));
        services[at].has_topic[log] = true;
        if (topics[i].missing == 0)
            services[at].logs[log] = topics[i].settings;
    }
    free(topics);
    if (!services)
        return rc == LEAT_OK ? LEAT_ENOMEM : rc;
    *ret_services = services;
    *ret_count = count;
    return LEAT_OK;
}

/* ---- one service ---- */

static void note_fault(struct survey *survey, enum survey_problem problem,
                       const struct fault *fault, const char *advice)
{
    if (fault->kind == FAULT_NONE)
        return;
    survey->faults[problem] = fault;
    NOTE(survey, problem, "%s%s", fault->text, advice);
}

/* When every process is dead, nobody has recorded the last death. */
static void faults_note(struct survey *survey)
{
    struct control *control = &survey->store.control;
    control_note_deaths(control, survey->now_ns);
    note_fault(survey, PROBLEM_HALTED, &control->halt, "");
    note_fault(survey, PROBLEM_FAILED, &control->failure, "");
    note_fault(survey, PROBLEM_DISSENT, &control->dissent,
               ". It has stopped, and the others go on. Trims wait for leat service resume");
    note_fault(survey, PROBLEM_SNAPSHOT, &control->trouble, "");
    note_fault(survey, PROBLEM_SNAPSHOT, &control->fatal_load,
               ". Check its memory limit, and run leat service snapshot --force");
    note_fault(survey, PROBLEM_SNAPSHOT, &control->fatal_take,
               ". Check its memory limit, and run leat service snapshot --force");
    if (control->halt.kind == FAULT_NONE && snapshot_is_overdue(control, survey->now_ns))
        NOTE(survey, PROBLEM_OVERDUE, "a snapshot or its check has been due for %llu s, and %s",
             (survey->now_ns - control->due_ns) / SECOND,
             control_member(control, control->taker, survey->now_ns)
                 ? "the process that has begun it has not finished"
                 : "no process can do it safely: see that a second one runs and keeps up");
}

/* It takes or checks a snapshot while another one serves. `overdue` covers one that hangs. */
static bool is_relieved(const struct survey *survey, const struct member *member)
{
    const struct control *control = &survey->store.control;
    bool has_relief = false;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++)
        has_relief |=
            &control->members[i] != member && member_serves(&control->members[i], survey->now_ns);
    return has_relief && control->taker == member->id;
}

static void control_judge(struct survey *survey)
{
    const struct control *control = &survey->store.control;
    const struct progress newest = control_newest(control).progress;
    bool runs[CONTROL_MEMBERS];
    survey->now_ns = store_now_ns(&survey->store);
    survey->format = greater(control->format, 1);
    survey->offset = newest.offset;
    survey->version = greater(newest.version, 1);
    if (control->snapshot_count > 0)
        survey->snapshot_age_ns = survey->now_ns - lesser(newest.time_ns, survey->now_ns);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &control->members[i];
        survey->offset = greater(survey->offset, member->offset);
        survey->version = greater(survey->version, member->version);
        runs[i] = survey_process_runs(survey, member);
        if (!runs[i])
            continue;
        if (member->progress.format != 0) /* the commands are raised after NAME.ctl */
            survey->format = member->progress.format;
        survey->processes++;
        survey->loading += member->role == LEAT_SERVER_LOADING;
        if (member->role != LEAT_SERVER_LOADING && member->sessions >= SESSIONS_MAX)
            NOTE(survey, PROBLEM_FULL,
                 "it has %u sessions, which is the limit, so no further caller can open one: see "
                 "leat service sessions",
                 SESSIONS_MAX);
        if (member->lag_ns >= SURVEY_LAG_NS && !is_relieved(survey, member) &&
            (member_lag_ns(member) >= survey->lag_ns || !survey->problems[PROBLEM_LAGGING][0]))
            NOTE(survey, PROBLEM_LAGGING,
                 "process %" PRIu32 " on %s is at offset %" PRIu64 ", and %llu s behind",
                 member->pid, member->host, member->offset, member_lag_ns(member) / SECOND);
        survey->lag_ns = greater(survey->lag_ns, member_lag_ns(member));
    }
    survey->figures = service_figures(control, runs);
    faults_note(survey);
}

/* A process that crashes reports nothing, but its output shows how far it has come. */
static void offset_follow_output(struct survey *survey)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t end;
    if (store_end(&survey->store, STORE_OUT, &end) == LEAT_OK && end > 0 &&
        store_seek(&survey->store, STORE_OUT, LEAT_FROM_OFFSET, end - 1, &reader, &record) ==
            LEAT_OK) {
        const struct output_tag last = output_decode(stored_message(reader)).head;
        survey->offset =
            greater(survey->offset, last.command_offset + (last.tag.kind == TAG_REPLY ||
                                                           last.tag.kind == TAG_OPENED));
    }
    leat_reader_close(reader);
}

/* The reported timer cannot have fired unless a record has reached its deadline. */
static bool timer_is_overdue(struct survey *survey)
{
    const struct control *control = &survey->store.control;
    struct leat_reader *reader = NULL;
    struct leat_record last;
    uint64_t end;
    if (control->timer_ns == 0 || time_after(control->timer_ns, SURVEY_LAG_NS) >= survey->now_ns ||
        store_end(&survey->store, STORE_IN, &end) != LEAT_OK || end < control->timer_offset)
        return false;
    bool is_overdue =
        end == control->timer_offset || (store_seek(&survey->store, STORE_IN, LEAT_FROM_OFFSET,
                                                    end - 1, &reader, &last) == LEAT_OK &&
                                         last.time_ns < control->timer_ns);
    leat_reader_close(reader);
    return is_overdue;
}

static void timer_check(struct survey *survey)
{
    bool is_served = survey->processes > survey->loading;
    if (survey->store.control.halt.kind == FAULT_NONE && timer_is_overdue(survey))
        NOTE(survey, is_served ? PROBLEM_LAGGING : PROBLEM_UNSERVED,
             "no process %s, and a timer has been due for %llu s",
             is_served                ? "appends a tick"
             : survey->processes == 0 ? "runs"
                                      : "has caught up",
             (survey->now_ns - survey->store.control.timer_ns) / SECOND);
}

static int backlog_judge(struct survey *survey)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t end;
    offset_follow_output(survey);
    int rc = store_end(&survey->store, STORE_IN, &end);
    if (rc != LEAT_OK || end <= survey->offset)
        return rc;
    if (survey->processes == 0 || (store_seek(&survey->store, STORE_IN, LEAT_FROM_OFFSET,
                                              survey->offset, &reader, &record) == LEAT_OK &&
                                   record.time_ns + SURVEY_LAG_NS < survey->now_ns))
        NOTE(survey, PROBLEM_UNSERVED,
             "no process %s, and commands wait from offset %" PRIu64
             ". If one of them crashes the program, leat service replay names it",
             survey->processes == 0 ? "runs" : "has caught up", survey->offset);
    leat_reader_close(reader);
    return LEAT_OK;
}

/* A user who may only call cannot look at the snapshots. */
static void limit_judge(struct survey *survey, enum store_log log, uint64_t limit_bytes)
{
    struct store *store = &survey->store;
    struct leat_log_info info;
    uint64_t end;
    if (limit_bytes != 0 && store_end(store, log, &end) == LEAT_OK &&
        leat_log_info(store->client, store->logs[log], &info) == LEAT_OK &&
        info.commit_durable > time_after(info.begin_position, limit_bytes))
        NOTE(survey, PROBLEM_FULL,
             "%s%s exceeds --size-limit, which stops its appends: raise it with leat service "
             "configure",
             store->name, store_suffixes[log]);
}

int survey_take(struct survey *survey, const char *socket, const struct listed_service *service,
                uint64_t timeout_ns)
{
    const struct leat_options options = {
        .socket = socket, .ring_bytes = 64u << 10, .in_flight_max = 64};
    memset(survey, 0, sizeof(*survey));
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        if (service->logs[log].log != 0)
            continue;
        NOTE(survey, PROBLEM_INCOMPLETE, "%s%s is missing: run leat service %s", service->name,
             store_suffixes[log], service->has_topic[STORE_CTL] ? "rm" : "create or rm");
        return store_explain(&survey->store, LEAT_ENOLOG, "%s",
                             survey->problems[PROBLEM_INCOMPLETE]);
    }
    int rc = store_open(&survey->store, &options, service->name, timeout_ns);
    if (rc == LEAT_OK)
        rc = control_load(&survey->store);
    if (rc == LEAT_OK) {
        control_judge(survey);
        timer_check(survey);
        limit_judge(survey, STORE_IN, service->logs[STORE_IN].retention_bytes);
        limit_judge(survey, STORE_SNAP, service->logs[STORE_SNAP].retention_bytes);
    }
    /* Otherwise the commands stay untouched, so that this node needs no cache of them. */
    if (rc == LEAT_OK && survey->processes == survey->loading)
        rc = backlog_judge(survey);
    if (rc != LEAT_OK)
        NOTE(survey, PROBLEM_UNREADABLE, "%s", store_why(&survey->store, rc));
    return rc;
}
