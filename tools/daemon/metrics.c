/* SPDX-License-Identifier: Apache-2.0
 *
 * The node's status and the cluster view in Prometheus' text format, and the node's health.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include <cjson/cJSON.h>

#include "base/system/http.h"
#include "daemon.h"
#include "health/health.h"
#include "leat/leat.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NUMBER       "%.17g"

/* A metric whose name ends in _total is a counter. The others are gauges. */
struct metric {
    const char *name;
    const char *group; /* the object that holds the field; NULL: the row itself */
    const char *field;
    const char *help;
};

/* clang-format off */
static const struct metric node_metrics[] = {
    {"leat_draining", NULL, "draining", "1 while the node shuts down."},
    {"leat_disk_full", NULL, "disk_full", "1 if the disk has no space for the next segment of a log."},
    {"leat_disk_stuck", NULL, "disk_stuck", "1 if a write has been in flight for seconds."},
    {"leat_disk_slow", NULL, "disk_slow", "1 while leat health reports slow-disk for this node."},
    {"leat_clients", NULL, "clients", "Clients attached to the node's workers."},
    {"leat_worker_passes_total", NULL, "passes", "Passes of the workers' loops."},
    {"leat_worker_busy_passes_total", NULL, "busy_passes", "Passes that found work."},
    {"leat_worker_stalls_total", NULL, "absences", "Times that a worker stalled."},
    {"leat_short_paths_total", NULL, "short_paths", "Times that a path dropped large datagrams."},
    {"leat_relayed_messages_total", NULL, "relayed", "Messages passed on between other nodes."},
    {"leat_received_datagrams_total", "port", "rx_packets", "Datagrams received."},
    {"leat_received_bytes_total", "port", "rx_bytes", "Bytes of datagrams received."},
    {"leat_sent_datagrams_total", "port", "tx_packets", "Datagrams sent."},
    {"leat_sent_bytes_total", "port", "tx_bytes", "Bytes of datagrams sent."},
    {"leat_link_downs_total", "port", "link_down", "Times that a link went down."},
    {"leat_encrypted", NULL, "encrypted", "1 if the node refuses cleartext."},
    {"leat_handshakes_total", "encryption", "handshakes", "Completed handshakes."},
    {"leat_handshakes_untrusted_total", "encryption", "refused_untrusted", "Handshakes refused for a wrong CA, cluster or node."},
    {"leat_handshakes_revoked_total", "encryption", "refused_revoked", "Handshakes refused for a revoked certificate."},
    {"leat_handshakes_malformed_total", "encryption", "refused_malformed", "Handshakes refused for invalid TLS data."},
    {"leat_handshakes_rejected_total", "encryption", "rejected_by_peer", "Handshakes that the peer refused."},
    {"leat_certificate_reload_failures_total", "encryption", "reload_failures", "Changes of the certificate files that were refused."},
    {"leat_arena_budget_bytes", "memory", "budget_bytes", "Memory that all arenas may take."},
    {"leat_arena_whole_bytes", "memory", "whole_bytes", "Memory of the arenas that are not sparse."},
    {"leat_arena_sparse_bytes", "memory", "sparse_bytes", "Memory that sparse arenas hold for records."},
    {"leat_arena_waits_total", "memory", "waits", "Times that an append found no memory in a sparse arena."},
    {"leat_segment_cache_bytes", "segment_cache", "bytes", "Memory of segments that were fetched for readers."},
    {"leat_segment_cache_replica_fetches_total", "segment_cache", "from_replicas", "Segments, or parts of them, fetched from replicas."},
    {"leat_segment_cache_store_fetches_total", "segment_cache", "from_store", "The same from the object store."},
    {"leat_segment_cache_rejections_total", "segment_cache", "rejected", "Fetches that did not verify."},
    {"leat_segment_cache_losses_total", "segment_cache", "lost", "Times that no source had an intact segment."},
    {"leat_journal_writes_total", "disk", "journal_writes", "Writes to the journals."},
    {"leat_journal_written_bytes_total", "disk", "journal_bytes", "Bytes written to the journals."},
    {"leat_segment_written_bytes_total", "disk", "segment_bytes", "Bytes written to segments."},
    {"leat_disk_full_waits_total", "disk", "full_waits", "Times that a log waited for disk space."},
    {"leat_scrubbed_bytes_total", "disk", "scrubbed_bytes", "Bytes verified in the background."},
    {"leat_disk_corruptions_total", "disk", "damages", "Corrupt ranges found on disk."},
    {"leat_disk_repairs_total", "disk", "repairs", "Corrupt ranges repaired from other nodes."},
};

static const struct metric link_metrics[] = {
    {"leat_link_round_trip_seconds", NULL, "round_trip_ns", "The smoothed round trip to that node."},
    {"leat_link_window_bytes", NULL, "window_bytes", "The congestion window."},
    {"leat_link_sent_messages_total", NULL, "messages_sent", "Reliable messages sent to that node, with repairs."},
    {"leat_link_lost_messages_total", NULL, "messages_lost", "Those that the peer reported missing."},
};

static const struct metric log_metrics[] = {
    {"leat_log_term", NULL, "term", "The log's Raft term."},
    {"leat_log_leader_id", NULL, "leader", "The node that leads the log; 0 if none is known."},
    {"leat_log_mirror", NULL, "mirror", "1 if this copy is a tail cache or a mirror, and no replica."},
    {"leat_log_unstored_bytes", NULL, "unstored_bytes", "Segments of a tiered log that are not in the object store yet."},
    {"leat_log_backlog", NULL, "backlog", "1 if this node leads the log, which exceeds its local bytes because uploads are late."},
    {"leat_log_objects_lost", NULL, "objects_lost", "1 if this node leads the log, and the object store lacks segments of it."},
    {"leat_log_next_offset", NULL, "next_offset", "The offset after the last durable record."},
    {"leat_log_begin_position_bytes", NULL, "base", "The position below which the log is trimmed."},
    {"leat_log_end_position_bytes", NULL, "memory", "The end of this copy, in memory."},
    {"leat_log_commit_position_bytes", NULL, "commit_durable", "The durable commit position."},
    {"leat_log_sessions", NULL, "sessions", "Client sessions."},
    {"leat_log_damaged", NULL, "damaged", "1 if this replica has lost acknowledged data."},
    {"leat_log_diverged", NULL, "diverged", "1 if this replica contradicts the cluster."},
    {"leat_log_damaged_segments", NULL, "damaged_segments", "Segments that await repair."},
    {"leat_log_behind", NULL, "behind", "1 if this replica lacks what was committed seconds ago."},
    {"leat_log_stalled", NULL, "stalled", "1 if this node leads the log, and its appends do not commit."},
    {"leat_log_blocked", NULL, "blocked", "1 if this node leads the log, and a transaction has been undecided for seconds."},
    {"leat_log_appended_records_total", "counters", "appends", "Records appended as leader."},
    {"leat_log_appended_bytes_total", "counters", "append_bytes", "Bytes of those records."},
    {"leat_log_no_space_appends_total", "counters", "appends_no_space", "Appends refused for lack of disk space."},
    {"leat_log_elections_total", "counters", "elections", "Elections that this replica began."},
    {"leat_log_retransmits_total", "counters", "retransmits", "Retransmissions to followers."},
    {"leat_log_rollbacks_total", "counters", "rollbacks", "Rollbacks of replicated records."},
    {"leat_log_repairs_total", "counters", "repairs", "Repairs of this replica."},
    {"leat_log_risky_elections_total", "counters", "won_without_absent", "Times that an operator let an uncertain replica vote."},
};
/* clang-format on */

/* ---- JSON ---- */

static const cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static double number(const cJSON *object, const char *name)
{
    const cJSON *item = member(object, name);
    return cJSON_IsNumber(item) ? item->valuedouble : cJSON_IsTrue(item);
}

static const char *text(const cJSON *object, const char *name)
{
    const char *value = cJSON_GetStringValue(member(object, name));
    return value ? value : "";
}

static cJSON *ask(int (*question)(const char *, char **), const char *socket, FILE *out)
{
    char *answer = NULL;
    int rc = question(socket, &answer);
    cJSON *root = rc == LEAT_OK ? cJSON_Parse(answer) : NULL;
    free(answer);
    if (!root)
        (void)fprintf(out, "the node does not answer: %s\n",
                      leat_error_text(rc == LEAT_OK ? LEAT_ENOMEM : rc));
    return root;
}

/* ---- the text format ---- */

/* `labels` has names and values in turn, and ends with NULL. */
static void put_sample(FILE *out, const char *name, const char *const *labels, double value)
{
    (void)fputs(name, out);
    for (size_t i = 0; labels && labels[i]; i += 2) {
        (void)fprintf(out, "%c%s=\"", i == 0 ? '{' : ',', labels[i]);
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the text ends with a zero */
        for (const unsigned char *at = (const unsigned char *)labels[i + 1]; *at; at++) {
            if (*at == '\\' || *at == '"' || *at == '\n')
                (void)fprintf(out, "\\%c", *at == '\n' ? 'n' : *at);
            else /* a label must be UTF-8, which a path need not be */
                (void)fputc(*at < 0x80 ? *at : '?', out);
        }
        (void)fputs(labels[i + 2] ? "\"" : "\"}", out);
    }
    (void)fprintf(out, " " NUMBER "\n", value);
}

#define LABELS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const char *id_text(const cJSON *object, const char *name, char buffer[16])
{
    (void)snprintf(buffer, 16, "%.0f", number(object, name));
    return buffer;
}

static double value_of(const struct metric *metric, const cJSON *row)
{
    return number(metric->group ? member(row, metric->group) : row, metric->field);
}

/* ---- the node ---- */

static void put_node(FILE *out, const cJSON *status, const cJSON *view)
{
    char id[16];
    leat_metric_family(out, "leat_node_info", "The node's identity. The value is 1.");
    put_sample(out, "leat_node_info",
               LABELS("cluster", text(view, "cluster"), "node", id_text(status, "node", id), "net",
                      text(status, "net"), "version", LEAT_VERSION),
               1);
    leat_metric_family(out, "leat_uptime_seconds", "Time since the node started.");
    put_sample(out, "leat_uptime_seconds", NULL, number(status, "uptime_ms") / 1e3);
    for (size_t i = 0; i < COUNT(node_metrics); i++) {
        leat_metric_family(out, node_metrics[i].name, node_metrics[i].help);
        put_sample(out, node_metrics[i].name, NULL, value_of(&node_metrics[i], status));
    }
}

static void put_links(FILE *out, const cJSON *peers)
{
    const cJSON *peer;
    char id[16];
    for (size_t i = 0; i < COUNT(link_metrics); i++) {
        const struct metric *metric = &link_metrics[i];
        double unit = strstr(metric->field, "_ns") ? 1e9 : 1;
        leat_metric_family(out, metric->name, metric->help);
        cJSON_ArrayForEach(peer, peers)
            put_sample(out, metric->name, LABELS("peer", id_text(peer, "node", id)),
                       value_of(metric, peer) / unit);
    }
}

static void put_drops(FILE *out, const cJSON *status)
{
    const cJSON *item;
    leat_metric_family(out, "leat_rejected_datagrams_total", "Datagrams that a worker rejected.");
    cJSON_ArrayForEach(item, member(status, "drops")) put_sample(
        out, "leat_rejected_datagrams_total", LABELS("reason", item->string), item->valuedouble);
    leat_metric_family(out, "leat_dropped_datagrams_total",
                       "Datagrams that the port or device dropped.");
    cJSON_ArrayForEach(item, member(status, "port"))
    {
        if (strstr(item->string, "_drop_") || strcmp(item->string, "rx_missed") == 0 ||
            strcmp(item->string, "rx_no_buffer") == 0)
            put_sample(out, "leat_dropped_datagrams_total", LABELS("reason", item->string),
                       item->valuedouble);
    }
}

static void put_latency(FILE *out, const cJSON *latency)
{
    const cJSON *bucket;
    char name[64];
    bool is_commit = strcmp(text(latency, "name"), "commit") == 0;
    (void)snprintf(name, sizeof(name), "leat_%s_duration_seconds", text(latency, "name"));
    (void)fprintf(out, "# HELP %s %s\n# TYPE %s histogram\n", name,
                  is_commit ? "From a leader's append to its durable commit, sampled."
                            : "Of each durable write.",
                  name);
    cJSON_ArrayForEach(bucket, member(latency, "buckets"))(void)
        fprintf(out, "%s_bucket{le=\"%g\"} " NUMBER "\n", name, number(bucket, "within_ns") / 1e9,
                number(bucket, "count"));
    (void)fprintf(out,
                  "%s_bucket{le=\"+Inf\"} " NUMBER "\n%s_sum " NUMBER "\n%s_count " NUMBER "\n",
                  name, number(latency, "count"), name, number(latency, "sum_ns") / 1e9, name,
                  number(latency, "count"));
}

static void put_space(FILE *out, const struct leat_config *config, const char *name, bool is_size)
{
    const char *const places[][2] = {{"data", config->data_dir}, {"arena", config->arena_dir}};
    leat_metric_family(out, name,
                       is_size ? "Size of the directory's file system."
                               : "Free space of the directory's file system.");
    for (size_t i = 0; i < COUNT(places); i++) {
        struct statvfs space;
        if (statvfs(places[i][1], &space) == 0)
            put_sample(out, name, LABELS("directory", places[i][0], "path", places[i][1]),
                       (double)space.f_frsize *
                           (double)(is_size ? space.f_blocks : space.f_bavail));
    }
}

/* ---- logs ---- */

static void put_logs(FILE *out, const cJSON *logs)
{
    const cJSON *log;
    const cJSON *follower;
    char id[16];
    for (size_t i = 0; i < COUNT(log_metrics); i++) {
        leat_metric_family(out, log_metrics[i].name, log_metrics[i].help);
        cJSON_ArrayForEach(log, logs)
            put_sample(out, log_metrics[i].name, LABELS("log", text(log, "name")),
                       value_of(&log_metrics[i], log));
    }
    leat_metric_family(out, "leat_log_is_leader", "1 if this node leads the log.");
    cJSON_ArrayForEach(log, logs)
        put_sample(out, "leat_log_is_leader", LABELS("log", text(log, "name")),
                   strcmp(text(log, "role"), "leader") == 0);
    leat_metric_family(
        out, "leat_log_follower_lag_bytes",
        "How far a follower's disk is behind the durable commit. Reported by the leader.");
    cJSON_ArrayForEach(log, logs)
    {
        cJSON_ArrayForEach(follower, member(log, "followers"))
        {
            double lag = number(log, "commit_durable") - number(follower, "durable");
            put_sample(out, "leat_log_follower_lag_bytes",
                       LABELS("log", text(log, "name"), "follower", id_text(follower, "node", id)),
                       lag > 0 ? lag : 0);
        }
    }
}

/* ---- the cluster, as this node sees it ---- */

static void put_problems(FILE *out, const cJSON *report)
{
    leat_metric_family(out, "leat_cluster_problems", "Lines of leat health with this problem.");
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        if (problem != HEALTH_UNCOMPACTED)
            put_sample(out, "leat_cluster_problems", LABELS("problem", health_kinds[problem].word),
                       health_count(report, problem));
    }
}

static void put_link_problems(FILE *out, const cJSON *report, const char *name,
                              enum health_problem first, enum health_problem last)
{
    leat_metric_family(out, name, "Links for which leat health reports this fault.");
    for (enum health_problem problem = first; problem <= last; problem++)
        put_sample(out, name, LABELS("cause", health_kinds[problem].link_cause),
                   health_count(report, problem));
}

static void put_slow_logs(FILE *out, const cJSON *report)
{
    static const char *const causes[] = {"disk", "link", "unknown"};
    leat_metric_family(out, "leat_cluster_slow_logs",
                       "Logs whose commits are slow, by the largest cause.");
    for (size_t i = 0; i < COUNT(causes); i++) {
        double count = 0;
        HEALTH_FOR_EACH(finding, report, HEALTH_SLOW_COMMITS)
        {
            if (strcmp(text(finding, "cause"), causes[i]) == 0)
                count += (double)leat_json_number(finding, "log_count");
        }
        put_sample(out, "leat_cluster_slow_logs", LABELS("cause", causes[i]), count);
    }
}

static void put_gauge(FILE *out, const char *name, const char *help, double value)
{
    leat_metric_family(out, name, help);
    put_sample(out, name, NULL, value);
}

static void put_cluster(FILE *out, const cJSON *view, const cJSON *report)
{
    const cJSON *item;
    char id[16];
    int moving_count = 0;
    leat_metric_family(out, "leat_cluster_node_up", "1 if this node hears that node.");
    cJSON_ArrayForEach(item, member(view, "nodes"))
        put_sample(out, "leat_cluster_node_up",
                   LABELS("node", id_text(item, "id", id), "rack", text(item, "rack"), "state",
                          number(item, "client") != 0 ? "client" : text(item, "state")),
                   number(item, "up"));
    put_problems(out, report);
    put_link_problems(out, report, "leat_cluster_bad_links", HEALTH_CUT_LINK, HEALTH_SMALL_MTU);
    put_link_problems(out, report, "leat_cluster_degraded_links", HEALTH_LATE_LINK,
                      HEALTH_LIMITED_LINK);
    put_slow_logs(out, report);
    cJSON_ArrayForEach(item, member(view, "logs")) moving_count += number(item, "moving") != 0;
    put_gauge(out, "leat_cluster_logs", "Logs in the catalogue.",
              cJSON_GetArraySize(member(view, "logs")));
    put_gauge(out, "leat_cluster_under_replicated_logs",
              "Logs with fewer replicas on running nodes than they should have.",
              health_count(report, HEALTH_UNDER_REPLICATED));
    put_gauge(out, "leat_cluster_moving_logs", "Logs whose replicas are being moved or rebuilt.",
              moving_count);
    put_gauge(out, "leat_cluster_behind_logs",
              "Logs with a replica that is behind on a running node.",
              health_count(report, HEALTH_BEHIND));
    put_gauge(out, "leat_cluster_crowded_logs", "Logs whose replicas share a rack without need.",
              health_count(report, HEALTH_CROWDED));
}

/* Sets a flag of the log if this node leads it. `*cursor` walks the status' logs by rising id. */
static void led_log_mark(cJSON **cursor, double id, const char *flag)
{
    while (*cursor && number(*cursor, "log") < id)
        *cursor = (*cursor)->next;
    if (!*cursor || number(*cursor, "log") != id || strcmp(text(*cursor, "role"), "leader") != 0)
        return;
    cJSON_DeleteItemFromObjectCaseSensitive(*cursor, flag);
    cJSON_AddTrueToObject(*cursor, flag);
}

/* A leader answers for what the report says about its logs' commits. */
static void led_logs_mark(cJSON *status, const cJSON *report)
{
    cJSON *first = cJSON_GetArrayItem(member(status, "logs"), 0);
    cJSON *cursor = first;
    const cJSON *id;
    HEALTH_FOR_EACH(finding, report, HEALTH_STALLED)
    {
        led_log_mark(&cursor, (double)leat_json_number(finding, "log"), "stalled");
    }
    HEALTH_FOR_EACH(finding, report, HEALTH_SLOW_COMMITS)
    {
        cursor = first;
        cJSON_ArrayForEach(id, member(finding, "logs"))
            led_log_mark(&cursor, id->valuedouble, "slow_commits");
    }
}

/* A log that is being created or deleted has no name, and would repeat another's labels. */
static void drop_unnamed(cJSON *logs)
{
    for (cJSON *log = logs ? logs->child : NULL, *next; log; log = next) {
        next = log->next;
        if (text(log, "name")[0] == 0)
            cJSON_Delete(cJSON_DetachItemViaPointer(logs, log));
    }
}

static bool metrics_write(const void *context, FILE *out)
{
    const struct leat_config *config = context;
    const cJSON *latency;
    cJSON *status = ask(leat_status, config->socket, out);
    cJSON *view = status ? ask(leat_cluster_status, config->socket, out) : NULL;
    bool has_answers = view != NULL;
    if (has_answers) {
        cJSON *report = health_judge(view);
        led_logs_mark(status, report);
        drop_unnamed(cJSON_GetObjectItemCaseSensitive(status, "logs"));
        put_node(out, status, view);
        put_links(out, member(status, "peers"));
        put_drops(out, status);
        cJSON_ArrayForEach(latency, member(status, "latencies")) put_latency(out, latency);
        put_space(out, config, "leat_filesystem_size_bytes", true);
        put_space(out, config, "leat_filesystem_free_bytes", false);
        put_logs(out, member(status, "logs"));
        put_cluster(out, view, report);
        cJSON_Delete(report);
        leat_metric(out, "leat", "uncompacted_partitions",
                    "Partitions led here whose compaction is overdue, as of the last scrape.",
                    compaction_overdue(config));
    }
    cJSON_Delete(status);
    cJSON_Delete(view);
    return has_answers;
}

static const char *replica_problem(const cJSON *log)
{
    if (number(log, "mirror") != 0)
        return NULL;
    if (number(log, "diverged") != 0)
        return "has diverged";
    if (number(log, "damaged") != 0 || number(log, "damaged_segments") != 0)
        return "is damaged";
    if (number(log, "leader") == 0)
        return "has no leader";
    if (number(log, "stalled") != 0)
        return "does not commit";
    if (number(log, "slow_commits") != 0)
        return "commits slowly";
    return number(log, "behind") != 0 ? "is behind on this node" : NULL;
}

/* Each of these three prints its problems, and returns how many there are. */
static int put_node_problems(FILE *out, const cJSON *status)
{
    static const char *const problems[][2] = {
        {"left_cluster", "the node has left the cluster, and serves no client"},
        {"draining", "the node is shutting down"},
        {"disk_full", "the disk is full"},
        {"disk_stuck", "the disk is stuck"},
        {"disk_slow", "the disk is slow"},
    };
    int count = 0;
    for (size_t i = 0; i < COUNT(problems); i++) {
        if (number(status, problems[i][0]) == 0)
            continue;
        (void)fprintf(out, "%s\n", problems[i][1]);
        count++;
    }
    return count;
}

static int put_replica_problems(FILE *out, const cJSON *status)
{
    const cJSON *log;
    int count = 0;
    cJSON_ArrayForEach(log, member(status, "logs"))
    {
        const char *problem = replica_problem(log);
        if (problem)
            (void)fprintf(out, "log %.0f (%s) %s\n", number(log, "log"), text(log, "name"),
                          problem);
        count += problem != NULL;
    }
    return count;
}

static bool lists_number(const cJSON *array, double value)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, array)
    {
        if (item->valuedouble == value)
            return true;
    }
    return false;
}

/* A replica that the node could not create. Both lists of logs are sorted by id. */
static int put_missing_replicas(FILE *out, const cJSON *status, const cJSON *view)
{
    const cJSON *copy = cJSON_GetArrayItem(member(status, "logs"), 0);
    const cJSON *log;
    int count = 0;
    cJSON_ArrayForEach(log, member(view, "logs"))
    {
        while (copy && number(copy, "log") < number(log, "id"))
            copy = copy->next;
        if ((copy && number(copy, "log") == number(log, "id")) ||
            !lists_number(member(log, "replicas"), number(status, "node")))
            continue;
        (void)fprintf(out, "log %.0f (%s) is missing on this node\n", number(log, "id"),
                      text(log, "name"));
        count++;
    }
    return count;
}

static bool health_write(const void *context, FILE *out)
{
    const struct leat_config *config = context;
    cJSON *view = ask(leat_cluster_status, config->socket, out);
    cJSON *status = view ? ask(leat_status, config->socket, out) : NULL;
    cJSON *report = health_judge(view);
    led_logs_mark(status, report);
    cJSON_Delete(report);
    int count = status ? put_node_problems(out, status) : 1;
    count += put_replica_problems(out, status);
    count += status ? put_missing_replicas(out, status, view) : 0;
    if (count == 0)
        (void)fputs("ok\n", out);
    cJSON_Delete(status);
    cJSON_Delete(view);
    return count == 0;
}

bool metrics_start(const struct leat_config *config)
{
    struct leat_http http = {
        .metrics = metrics_write, .health = health_write, .context = config, .is_dual_stack = true};
    errno = EINVAL;
    if (config->metrics_listen[0] == 0 ||
        (leat_config_listen_address(config->metrics_listen, &http.address) &&
         leat_http_start(&http, NULL)))
        return true;
    (void)fprintf(stderr,
                  "leatd: metrics.listen: cannot listen at %s: %s: name a free port at an "
                  "address of this host\n",
                  config->metrics_listen, strerror(errno));
    return false;
}
