/* SPDX-License-Identifier: Apache-2.0
 *
 * leat topic compact: runs in this process what leat-keeper does when it is due. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "topic/leat_topic.h"

#define TAKEOVERS_MOST 3u

static const char help[] =
    "usage: leat topic compact NAME [OPTION...]\n"
    "\n"
    "Compacts a topic now: keeps the newest record of each key, and frees the space of the "
    "others.\n"
    "Records that are younger than the topic's --compact-lag stay as they are. leat-keeper does "
    "the\n"
    "same by itself. An interrupted compaction loses nothing.\n"
    "\n"
    "  --accept-loss   go on although records were trimmed before they were compacted\n"
    "  --memory SIZE   for new keys, 32 bytes each; more keys take further passes [384MiB]\n"
    "  --rate SIZE     read at most this much in a second; 0: no limit [0]\n"
    "  --timeout TIME  without progress [30s]\n"
    "  -q, --quiet     print no progress and no summary\n"
    "  --json          print the summary as a JSON object\n"
    "  --socket PATH   the node's control socket\n"
    "  --config FILE   take the socket from a node's configuration\n"
    "\n"
    "example:\n"
    "  leat topic compact prices\n";

struct compact {
    struct cli_common common;
    struct leat_topic *topic;
    struct leat_compaction job;
    uint64_t timeout_ns, shown_ns;
    bool quiet;
    uint32_t partition;
    uint64_t compacted; /* partitions with a new image */
    uint64_t kept_records, kept_bytes, dropped_records, young_records;
};

static int show_progress(const struct leat_compaction *job, void *context)
{
    struct compact *compact = context;
    char read[32], total[32];
    uint64_t now_ns = leat_clock_monotonic_ns();
    if (!compact->quiet && now_ns - compact->shown_ns >= CLI_SECOND_NS) {
        compact->shown_ns = now_ns;
        cli_say(
            CLI_OK, "topic compact: partition %" PRIu32 " of %" PRIu32 ": read %s of about %s",
            compact->partition, leat_topic_partitions(compact->topic),
            cli_about_bytes(job->read_bytes, read),
            cli_about_bytes(job->total_bytes > job->read_bytes ? job->total_bytes : job->read_bytes,
                            total));
    }
    return cli_interrupted;
}

static int fail_partition(const struct compact *compact, int error)
{
    const char *advice =
        error == LEAT_ETRIMMED
            ? "records were trimmed or lost before they were compacted: restore the topic, or go "
              "on without them with --accept-loss"
        : error == LEAT_EFENCEDOUT ? "another compaction keeps taking over: let that one finish"
        : error == LEAT_EAGAIN     ? "it is being restored, or its node is busy: try again later"
        : error == LEAT_EPERM || error == LEAT_EACCESS
            ? "only who administers the topic may compact it"
        : error == LEAT_EDEADLINE ? "no progress within --timeout: see leat health"
                                  : leat_error_text(error);
    if (cli_interrupted)
        return cli_fail(CLI_INTERRUPTED, LEAT_ECLOSED, "topic compact: interrupted");
    return cli_fail(CLI_FAILED, error, "topic compact: partition %" PRIu32 ": %s",
                    compact->partition, advice);
}

/* A table that is full takes further passes, but only for the records that were due at first. */
static int partition_compact(struct compact *compact)
{
    struct leat_compaction *job = &compact->job;
    uint64_t wanted = 0;
    bool has_image = false;
    for (unsigned takeovers = 0;;) {
        int rc = leat_topic_compact(compact->topic, compact->partition, job, compact->timeout_ns);
        if (rc == LEAT_EFENCEDOUT && ++takeovers < TAKEOVERS_MOST && !cli_interrupted)
            continue;
        if (rc < 0 || cli_interrupted)
            return fail_partition(compact, rc);
        wanted = has_image ? wanted : job->cut + job->due_records;
        has_image |= rc == 1;
        compact->dropped_records += job->dropped_records;
        if (rc == 0 || job->cut >= wanted)
            break;
    }
    compact->compacted += has_image;
    compact->kept_records += job->kept_records;
    compact->kept_bytes += job->kept_bytes;
    compact->young_records += job->young_records + job->due_records;
    return CLI_OK;
}

static void report(const struct compact *compact, const char *name)
{
    char bytes[32];
    if (compact->common.json) {
        cJSON *object = cJSON_CreateObject();
        cJSON_AddStringToObject(object, "topic", name);
        cli_add_number(object, "compacted_partitions", compact->compacted);
        cli_add_number(object, "kept_records", compact->kept_records);
        cli_add_number(object, "kept_bytes", compact->kept_bytes);
        cli_add_number(object, "dropped_records", compact->dropped_records);
        cli_add_number(object, "uncompacted_records", compact->young_records);
        cli_put_json(object);
        return;
    }
    if (compact->quiet)
        return;
    if (compact->compacted == 0)
        printf("topic %s: nothing to compact\n", name);
    else
        printf("topic %s: kept %" PRIu64 " records (%s), dropped %" PRIu64 "\n", name,
               compact->kept_records, cli_about_bytes(compact->kept_bytes, bytes),
               compact->dropped_records);
    if (compact->young_records > 0)
        printf("%" PRIu64 " records are younger than --compact-lag, and are not compacted\n",
               compact->young_records);
}

static int compact_all(struct compact *compact, const char *name)
{
    struct leat_options options = {.socket = compact->common.socket, .in_flight_max = 2048};
    struct leat_client *client = NULL;
    int rc = cli_attach_within(&options, compact->timeout_ns, &client);
    if (rc != LEAT_OK)
        return cli_fail_look(&compact->common, rc);
    int exit_code = cli_topic_open(&compact->common, client, name, &compact->topic);
    compact->shown_ns = leat_clock_monotonic_ns();
    for (; exit_code == CLI_OK && compact->partition < leat_topic_partitions(compact->topic);
         compact->partition++) {
        exit_code = cli_mirror_await(&compact->common, client,
                                     leat_topic_log(compact->topic, compact->partition));
        if (exit_code == CLI_OK)
            exit_code = partition_compact(compact);
    }
    if (exit_code == CLI_OK)
        report(compact, name);
    leat_topic_close(compact->topic);
    leat_detach(client);
    return exit_code;
}

int cli_topic_compact(int count, char **arguments)
{
    struct compact compact = {.common = {.name = "topic compact", .help = help},
                              .job = {.size = sizeof(compact.job), .progress = show_progress},
                              .timeout_ns = 30 * CLI_SECOND_NS};
    struct leat_topic_info info;
    bool accepts_loss = false, has_memory = false;
    const struct cli_option options[] = {
        {"accept-loss", CLI_FLAG, &accepts_loss, NULL},
        {"memory", CLI_SIZE, &compact.job.memory_bytes, &has_memory},
        {"rate", CLI_SIZE, &compact.job.bytes_per_s, NULL},
        {"timeout", CLI_SECONDS, &compact.timeout_ns, NULL},
        {"quiet", CLI_FLAG, &compact.quiet, NULL},
    };
    int exit_code = cli_read(&compact.common, options, 5, count, arguments);
    if (compact.common.done)
        return exit_code;
    if (has_memory && compact.job.memory_bytes < 1024)
        return cli_usage(&compact.common, "--memory is %" PRIu64 ", expected at least 1KiB",
                         compact.job.memory_bytes);
    exit_code = cli_topic_operand(&compact.common, &info);
    if (exit_code != CLI_OK)
        return exit_code;
    if (!(info.flags & LEAT_TOPIC_COMPACTED))
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "topic compact: the topic '%s' was created without --compact", info.name);
    compact.job.flags = accepts_loss ? LEAT_COMPACT_ACCEPT_LOSS : 0;
    compact.job.context = &compact;
    return compact_all(&compact, info.name);
}
