/* SPDX-License-Identifier: Apache-2.0
 *
 * The metrics of services. Each scrape reads those whose last log this node leads, so a long
 * compaction does not make them stale. The metrics' thread. Tests: tests/apps/test_service_cli.py.
 */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/system/http.h"
#include "base/text/json.h"
#include "health/service.h"
#include "keeper.h"

static const struct {
    const char *name, *help;
} gauges[] = {
    {"leat_service_processes", "Processes that serve the service"},
    {"leat_service_lag_seconds", "How long a command has waited for the slowest process"},
    {"leat_service_offset", "The offset in the commands that the fastest process has reached"},
    {"leat_service_version", "The version of the logic that is in force"},
    {"leat_service_diverged", "1 while the service is halted because its outputs differ"},
    {"leat_service_snapshots", "Snapshots that the service has"},
    {"leat_service_snapshot_age_seconds", "Age of the last command in the newest snapshot, or 0"},
    {"leat_service_busy_ratio", "The share of the last 10 s in which the answering process worked"},
    {"leat_service_handler_seconds", "The mean time to apply a command, in the last 10 s"},
    {"leat_service_latency_p50_seconds",
     "From a command's log time to its reply: the median of the last 10 s"},
    {"leat_service_latency_p99_seconds", "The 99th percentile of that latency"},
    {"leat_service_latency_max_seconds", "The longest of those latencies"},
};
#define GAUGES (sizeof(gauges) / sizeof(gauges[0]))

/* Each process counts for itself, so that a counter never falls when another one takes over. */
struct counts {
    uint64_t process; /* 0: none */
    uint64_t values[2];
};

static const struct {
    const char *name, *help;
} counters[] = {
    {"leat_service_commands_total", "Commands that the process has taken while it served"},
    {"leat_service_rejections_total", "Those of them that were rejected"},
};

struct sample {
    const char *name;
    bool has_values;
    double values[GAUGES]; /* NAN: there is none */
    struct counts counts[CONTROL_MEMBERS];
    bool problems[SURVEY_PROBLEMS];
};

bool keeper_leads(const char *socket, uint32_t log)
{
    char *text = NULL;
    cJSON *status = leat_status_log(socket, log, &text) == LEAT_OK ? leat_json_parse(text) : NULL;
    const cJSON *row = leat_json_row(status, "logs", "log", log);
    bool leads = strcmp(leat_json_string(row, "role"), "leader") == 0;
    cJSON_Delete(status);
    free(text);
    return leads;
}

static bool is_led_here(const char *socket, const struct listed_service *service)
{
    uint32_t log = 0;
    for (unsigned i = 0; i < STORE_LOGS; i++)
        log = service->logs[i].log != 0 ? service->logs[i].log : log;
    return keeper_leads(socket, log);
}

static double seconds_of(uint64_t ns)
{
    return ns != 0 ? (double)ns / 1e9 : (double)NAN;
}

static struct sample sample_take(const char *socket, const struct listed_service *service,
                                 const cJSON *report)
{
    static struct survey survey;
    const struct control *control = &survey.store.control;
    const struct figures *figures = &survey.figures;
    int rc = health_survey(&survey, socket, service, report, SECOND);
    struct sample sample = {
        .name = service->name,
        .has_values = rc == LEAT_OK,
        .values = {(double)survey.processes, (double)survey.lag_ns / 1e9, (double)survey.offset,
                   (double)survey.version, control->halt.kind == FAULT_DIFFERENCE,
                   (double)control->snapshot_count, (double)survey.snapshot_age_ns / 1e9,
                   figures->flags != 0 ? figures->busy_permille / 1e3 : (double)NAN,
                   seconds_of(figures->handler_ns), seconds_of(figures->p50_us * 1000ull),
                   seconds_of(figures->p99_us * 1000ull), seconds_of(figures->max_us * 1000ull)}};
    for (unsigned i = 0; i < CONTROL_MEMBERS && rc == LEAT_OK; i++) {
        const struct member *member = &control->members[i];
        if (survey_process_runs(&survey, member) &&
            (member_measures(member) || member->figures.commands > 0))
            sample.counts[i] =
                (struct counts){member->id, {member->figures.commands, member->figures.rejections}};
    }
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++)
        sample.problems[i] = survey.problems[i][0] != 0;
    store_close(&survey.store);
    return sample;
}

static void counter_write(const struct sample *samples, size_t count, size_t k, FILE *out)
{
    leat_metric_family(out, counters[k].name, counters[k].help);
    for (size_t i = 0; i < count * CONTROL_MEMBERS; i++) {
        const struct sample *sample = &samples[i / CONTROL_MEMBERS];
        const struct counts *counts = &sample->counts[i % CONTROL_MEMBERS];
        if (counts->process != 0)
            (void)fprintf(out, "%s{service=\"%s\",process=\"%016" PRIx64 "\"} %" PRIu64 "\n",
                          counters[k].name, sample->name, counts->process, counts->values[k]);
    }
}

static void samples_write(const struct sample *samples, size_t count, FILE *out)
{
    for (size_t k = 0; k < GAUGES; k++) {
        leat_metric_family(out, gauges[k].name, gauges[k].help);
        for (size_t i = 0; i < count; i++) {
            if (samples[i].has_values)
                (void)fprintf(out,
                              isnan(samples[i].values[k]) ? "%s{service=\"%s\"} NaN\n"
                                                          : "%s{service=\"%s\"} %.15g\n",
                              gauges[k].name, samples[i].name, samples[i].values[k]);
        }
    }
    for (size_t k = 0; k < sizeof(counters) / sizeof(counters[0]); k++)
        counter_write(samples, count, k, out);
    leat_metric_family(out, "leat_service_problem", "1 while leat health reports this problem");
    for (size_t i = 0; i < count; i++) {
        for (unsigned k = 0; k < SURVEY_PROBLEMS; k++)
            (void)fprintf(out, "leat_service_problem{service=\"%s\",problem=\"%s\"} %d\n",
                          samples[i].name, survey_words[k], samples[i].problems[k]);
    }
}

void keeper_services_write(const struct keeper *keeper, FILE *out)
{
    struct listed_service *services;
    size_t count, led = 0;
    if (!keeper->has_services || !keeper->counters.has_node ||
        survey_list(keeper->socket, &services, &count) != LEAT_OK)
        return;
    struct sample *samples = calloc(count + 1, sizeof(*samples));
    cJSON *report = NULL;
    for (size_t i = 0; samples && i < count; i++) {
        if (!is_led_here(keeper->socket, &services[i]))
            continue;
        report = report ? report : health_ask(keeper->socket);
        samples[led++] = sample_take(keeper->socket, &services[i], report);
    }
    cJSON_Delete(report);
    samples_write(samples, led, out);
    free(samples);
    free(services);
}
