/* SPDX-License-Identifier: Apache-2.0
 *
 * The metrics of consumers and groups. Each scrape measures those whose offsets are in a log that
 * this node leads, so one keeper reports each. The metrics' thread.
 * Tests: tests/apps/kafka/test_lag.py.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/system/http.h"
#include "keeper.h"
#include "lag/lag.h"

#define ROWS_MAX   2000u
#define TIMEOUT_NS 3000000000u /* Prometheus waits 10 s for a scrape */
#define LEFT       "leat_consumer_lag_records"
#define TRIMMED    "leat_consumer_trimmed_records"

static void label_write(FILE *out, const char *name, const char *value)
{
    (void)fprintf(out, ",%s=\"", name);
    for (; *value; value++)
        (void)fprintf(out, "%s%c", *value == '"' || *value == '\\' ? "\\" : "", *value);
    (void)fputc('"', out);
}

static void row_write(FILE *out, const char *family, const struct lag_row *row, uint64_t value)
{
    if (row->error != LEAT_OK)
        return;
    (void)fprintf(out, "%s{kind=\"%s\"", family, lag_kinds[row->kind]);
    label_write(out, "name", row->name);
    label_write(out, row->is_of_log ? "log" : "topic", row->topic);
    (void)fprintf(out, "} %" PRIu64 "\n", value);
}

void keeper_lag_write(const struct keeper *keeper, FILE *out)
{
    const struct lag_limits limits = {TIMEOUT_NS, ROWS_MAX, keeper_leads};
    struct lag_survey survey = {0};
    int rc = keeper->counters.has_node ? lag_survey(keeper->socket, &limits, &survey) : LEAT_OK;
    uint64_t unknown = survey.omitted + (rc != LEAT_OK) + (survey.kafka_error != LEAT_OK);
    for (size_t i = 0; i < survey.count; i++)
        unknown += survey.rows[i].error != LEAT_OK;
    leat_metric_family(out, LEFT, "Records that a consumer or group has left to read");
    for (size_t i = 0; i < survey.count; i++)
        row_write(out, LEFT, &survey.rows[i], survey.rows[i].lag.left);
    leat_metric_family(out, TRIMMED, "Records after the stored offsets that were trimmed");
    for (size_t i = 0; i < survey.count; i++)
        row_write(out, TRIMMED, &survey.rows[i], survey.rows[i].lag.trimmed);
    leat_metric(out, "leat_consumer", "lag_unknown",
                "Consumers and groups whose lag this scrape could not measure", unknown);
    free(survey.rows);
}
