/* SPDX-License-Identifier: Apache-2.0
 *
 * /metrics and /health of leat-keeper (keeper.h). The server's thread.
 */
#include <errno.h>
#include <string.h>

#include "base/system/http.h"
#include "base/text/parse_option.h"
#include "keeper.h"

static bool metrics_write(const void *context, FILE *out)
{
    const struct keeper_counters *counters = &((const struct keeper *)context)->counters;
    const struct {
        const char *name, *help;
        uint64_t value;
    } rows[] = {
        {"node_up", "1 if the node answered in the last round", counters->has_node},
        {"partitions", "Compacted partitions that the node leads", counters->partitions},
        {"failing_partitions", "Partitions that could not be compacted",
         counters->failing_partitions},
        {"lost_partitions", "Partitions that lost records before their compaction",
         counters->lost_partitions},
        {"compactions_total", "Completed compactions", counters->compactions},
        {"failures_total", "Compactions that failed", counters->failures},
        {"read_bytes_total", "Bytes that compactions read", counters->read_bytes},
        {"kept_bytes_total", "Bytes of records that compactions wrote", counters->kept_bytes},
        {"dropped_records_total", "Records that compactions dropped", counters->dropped_records},
        {"tiered_logs", "Tiered logs that the node leads", counters->tiered_logs},
        {"backlog_bytes", "Bytes of sealed segments that are not uploaded yet",
         counters->backlog_bytes},
        {"lost_segments", "Segments that the last sweep did not find in the object store",
         counters->lost_segments},
        {"store_failing", "1 while uploads, downloads or sweeps fail",
         counters->store_failing != 0},
        {"uploaded_bytes_total", "Bytes uploaded to the object store", counters->uploaded_bytes},
        {"downloaded_bytes_total", "Bytes downloaded from the object store",
         counters->downloaded_bytes},
        {"deleted_bytes_total", "Bytes deleted from the object store", counters->deleted_bytes},
        {"sweeps_total", "Completed sweeps of the object store", counters->sweeps},
        {"store_requests_total", "Requests to the object store", counters->store_requests},
        {"store_retries_total", "Retries of requests to the object store", counters->store_retries},
        {"store_throttles_total", "Requests that the object store throttled",
         counters->store_throttles},
        {"store_failures_total",
         "Requests to the object store that failed and were not retried again",
         counters->store_failures},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        leat_metric(out, "leat_keeper", rows[i].name, rows[i].help, rows[i].value);
    keeper_services_write(context, out);
    keeper_lag_write(context, out);
    return true;
}

static bool health_write(const void *context, FILE *out)
{
    const struct keeper_counters *counters = &((const struct keeper *)context)->counters;
    const char *problem = !counters->has_node            ? "the node does not answer"
                          : counters->failing_partitions ? "a partition cannot be compacted"
                          : counters->lost_segments      ? "the object store has lost segments"
                          : counters->store_failing      ? "the object store cannot be used"
                                                         : NULL;
    (void)fprintf(out, "%s\n", problem ? problem : "ok");
    return !problem;
}

bool keeper_metrics_start(const char *address, const struct keeper *keeper)
{
    struct leat_http http = {.metrics = metrics_write,
                             .health = health_write,
                             .context = keeper,
                             .takes_any_method = true};
    if (!leat_parse_listen(address, 0, &http.address)) {
        keeper_say("--metrics is '%s', expected an address and a port such as 127.0.0.1:9465",
                   address);
        return false;
    }
    if (leat_http_start(&http, NULL))
        return true;
    keeper_say("--metrics: cannot listen at %s: %s", address, strerror(errno));
    return false;
}
