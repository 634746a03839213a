/* SPDX-License-Identifier: Apache-2.0
 *
 * The metrics of services. Each scrape reads those whose last log this node leads, so a long
 * compaction does not make them stale. The metrics' thread. Tests: tests/apps/test_service_cli.py.
 */
#include <stdlib.h>

#include "base/system/http.h"
#include "base/text/json.h"
#include "keeper.h"
#include "store/survey.h"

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
};
#define GAUGES (sizeof(gauges) / sizeof(gauges[0]))

struct sample {
    const char *name;
    bool has_values;
    double values[GAUGES];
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

static struct sample sample_take(const char *socket, const struct listed_service *service)
{
    static struct survey survey;
    const struct control *control = &survey.store.control;
    int rc = survey_take(&survey, socket, service, SECOND);
    struct sample sample = {
        .name = service->name,
        .has_values = rc == LEAT_OK,
        .values = {(double)survey.processes, (double)survey.lag_ns / 1e9, (double)survey.offset,
                   (double)survey.version, control->halt.kind == FAULT_DIFFERENCE,
                   (double)control->snapshot_count, (double)survey.snapshot_age_ns / 1e9}};
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++)
        sample.problems[i] = survey.problems[i][0] != 0;
    store_close(&survey.store);
    return sample;
}

static void samples_write(const struct sample *samples, size_t count, FILE *out)
{
    for (size_t k = 0; k < GAUGES; k++) {
        leat_metric_family(out, gauges[k].name, gauges[k].help);
        for (size_t i = 0; i < count; i++) {
            if (samples[i].has_values)
                (void)fprintf(out, "%s{service=\"%s\"} %.15g\n", gauges[k].name, samples[i].name,
                              samples[i].values[k]);
        }
    }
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
    for (size_t i = 0; samples && i < count; i++) {
        if (is_led_here(keeper->socket, &services[i]))
            samples[led++] = sample_take(keeper->socket, &services[i]);
    }
    samples_write(samples, led, out);
    free(samples);
    free(services);
}
