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

static void label_write(FILE *out, const char *name, const char *value)
{
    (void)fprintf(out, ",%s=\"", name);
    for (; *value; value++)
        (void)fprintf(out, "%s%c", *value == '"' || *value == '\\' ? "\\" : "", *value);
    (void)fputc('"', out);
}

void keeper_lag_write(const struct keeper *keeper, FILE *out)
{
    const struct lag_limits limits = {TIMEOUT_NS, ROWS_MAX, keeper_leads};
    struct lag_survey survey = {0};
    int rc = keeper->counters.has_node ? lag_survey(keeper->socket, &limits, &survey) : LEAT_OK;
    uint64_t unknown = survey.omitted + (rc != LEAT_OK) + (survey.kafka_error != LEAT_OK);
    leat_metric_family(out, "leat_consumer_lag_records",
                       "Offsets after those that a consumer or group has stored");
    for (size_t i = 0; i < survey.count; i++) {
        const struct lag_row *row = &survey.rows[i];
        unknown += row->error != LEAT_OK;
        if (row->error != LEAT_OK)
            continue;
        (void)fprintf(out, "leat_consumer_lag_records{kind=\"%s\"", lag_kinds[row->kind]);
        label_write(out, "name", row->name);
        label_write(out, row->is_of_log ? "log" : "topic", row->topic);
        (void)fprintf(out, "} %" PRIu64 "\n", row->lag);
    }
    leat_metric(out, "leat_consumer", "lag_unknown",
                "Consumers and groups whose lag this scrape could not measure", unknown);
    free(survey.rows);
}
