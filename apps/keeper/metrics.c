/* SPDX-License-Identifier: Apache-2.0
 *
 * /metrics and /health of leat-keeper (keeper.h). libmicrohttpd's thread reads only the counters.
 */
#include <errno.h>
#include <inttypes.h>
#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/parse_option.h"
#include "keeper.h"

#define BODY_BYTES 8192u

static struct MHD_Daemon *server;

static void metrics_format(const struct keeper_counters *counters, char body[BODY_BYTES])
{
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
    size_t used = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        used += (size_t)snprintf(
            body + used, BODY_BYTES - used,
            "# HELP leat_keeper_%s %s\n# TYPE leat_keeper_%s %s\nleat_keeper_%s %" PRIu64 "\n",
            rows[i].name, rows[i].help, rows[i].name,
            strstr(rows[i].name, "_total") ? "counter" : "gauge", rows[i].name, rows[i].value);
}

static unsigned body_format(const struct keeper_counters *counters, const char *path,
                            char body[BODY_BYTES])
{
    const char *problem = !counters->has_node            ? "the node does not answer"
                          : counters->failing_partitions ? "a partition cannot be compacted"
                          : counters->lost_segments      ? "the object store has lost segments"
                          : counters->store_failing      ? "the object store cannot be used"
                                                         : NULL;
    if (strcmp(path, "/metrics") == 0) {
        metrics_format(counters, body);
        return MHD_HTTP_OK;
    }
    if (strcmp(path, "/health") != 0) {
        (void)snprintf(body, BODY_BYTES, "leat-keeper serves /metrics and /health\n");
        return MHD_HTTP_NOT_FOUND;
    }
    (void)snprintf(body, BODY_BYTES, "%s\n", problem ? problem : "ok");
    return problem ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_OK;
}

static enum MHD_Result answer(void *counters, struct MHD_Connection *connection, const char *path,
                              const char *method, const char *version, const char *upload,
                              size_t *upload_bytes, void **request)
{
    char body[BODY_BYTES];
    (void)method, (void)version, (void)upload, (void)upload_bytes, (void)request;
    unsigned status = body_format(counters, path, body);
    struct MHD_Response *response =
        MHD_create_response_from_buffer(strlen(body), body, MHD_RESPMEM_MUST_COPY);
    if (!response)
        return MHD_NO;
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/plain; version=0.0.4");
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

bool keeper_metrics_start(const char *address, struct keeper_counters *counters)
{
    struct sockaddr_storage parsed;
    if (!leat_parse_listen(address, LEAT_LISTEN_LAX, &parsed)) {
        keeper_say("--metrics is '%s', expected an address and a port such as 127.0.0.1:9465",
                   address);
        return false;
    }
    server = MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC |
                                  (parsed.ss_family == AF_INET6 ? MHD_USE_IPv6 : 0),
                              0, NULL, NULL, answer, counters, MHD_OPTION_SOCK_ADDR, &parsed,
                              MHD_OPTION_CONNECTION_LIMIT, 16u, MHD_OPTION_CONNECTION_TIMEOUT, 10u,
                              MHD_OPTION_END);
    if (!server)
        keeper_say("--metrics: cannot listen at %s: %s", address, strerror(errno));
    return server != NULL;
}

void keeper_metrics_stop(void)
{
    if (server)
        MHD_stop_daemon(server);
}
