/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log trim.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/inspect.h"
#include "client/catalogue.h"
#include "leat/owner.h"
#include "service/commands.h"
#include "topic/leat_topic.h"

#define TRIM_LOOKS 5u /* of two seconds, while the node reads the segment through */

static const char trim_help[] =
    "usage: leat log trim LOG (--position P | --offset N | --keep-bytes SIZE) [--json]\n"
    "                     [--force] [--socket PATH | --config FILE]\n"
    "\n"
    "Deletes the oldest records of LOG on all nodes. Any node accepts the request. Disk space is\n"
    "freed in whole segments.\n"
    "\n"
    "  --position P       the segments before the one with position P (see leat tail --json)\n"
    "  --offset N         the records before record N\n"
    "  --keep-bytes SIZE  the segments before the newest SIZE bytes\n"
    "  --force            also trim the log of a service, a group, a consumer or a compacted\n"
    "                     topic, which can lose its state. A replicated service keeps the\n"
    "                     commands that follow its second-newest snapshot\n"
    "\n"
    "examples:\n"
    "  leat log trim orders --offset 1000000\n"
    "  leat log trim orders --keep-bytes 1GiB\n";

/* A script that is run again has what it asked for. */
static int trim_is_done(struct cli_common *common, uint64_t offset)
{
    char text[80];
    snprintf(text, sizeof(text), "record %" PRIu64 " is trimmed already: nothing to do", offset);
    common->done = true;
    return common->json ? cli_operated(common, LEAT_OK, text)
                        : cli_say(CLI_OK, "log trim: %s", text);
}

/* Only a copy can say where a record lies, and this node's ends before the record. */
static int fail_beyond_copy(const struct cli_common *common, uint32_t log, uint64_t offset)
{
    char problem[CLI_QUORUM_BYTES];
    bool is_stopped = cli_disk_problem(common, log, problem);
    return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                    "log trim: --offset %" PRIu64 " is beyond the last committed record%s: %s",
                    offset, is_stopped ? " on this node" : "",
                    is_stopped ? problem : "see leat log info");
}

/* The record's position; or `done`. */
static int position_find(struct cli_common *common, uint32_t log, uint64_t offset,
                         uint64_t *ret_position)
{
    struct leat_client *client;
    struct leat_reader *reader;
    struct leat_record record = {0};
    int exit_code = cli_attach(common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, CLIENT_READ_RAW, &reader);
    if (rc == LEAT_OK) {
        leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
        for (unsigned i = 0; i < TRIM_LOOKS && !cli_interrupted; i++) {
            rc = leat_reader_next(reader, &record);
            if (rc != LEAT_EVERIFYING)
                break;
        }
        leat_reader_close(reader);
    }
    leat_detach(client);
    if (rc == LEAT_ETRIMMED)
        return trim_is_done(common, offset);
    if (rc == LEAT_EAGAIN)
        return fail_beyond_copy(common, log, offset);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    *ret_position = record.position;
    return CLI_OK;
}

/* The segments go first, because only that works on a full disk. */
static int trim_by_offset(struct cli_common *common, uint32_t log, uint64_t offset, bool force)
{
    char explanation[512] = "";
    uint64_t position = 0;
    int exit_code = position_find(common, log, offset, &position);
    if (exit_code != CLI_OK || common->done ||
        (force && cli_service_trim(common, log, position, &exit_code)))
        return exit_code;
    int rc = leat_trim(common->socket, log, position, explanation, sizeof(explanation));
    if (rc == LEAT_OK && offset > 0)
        rc = leat_trim(common->socket, log, offset | LEAT_TRIM_OFFSET, explanation,
                       sizeof(explanation));
    return cli_operated(common, rc, explanation);
}

/* Warns if whole segments keep more than twice the size that was asked for. */
static void warn_of_excess(const struct cli_common *common, uint32_t log, uint64_t position,
                           uint64_t keep_bytes)
{
    char segment[32], kept[32];
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(common->socket, catalogue) : LEAT_ENOMEM;
    uint32_t row = rc == LEAT_OK ? client_catalogue_row(catalogue, log) : LEAT_NO_ROW;
    uint64_t segment_bytes = row == LEAT_NO_ROW ? 0 : catalogue->entries[row].segment_bytes;
    free(catalogue);
    if (segment_bytes > 0 && position % segment_bytes > keep_bytes)
        cli_warn(common, "only whole segments of %s are deleted, so up to %s remain",
                 cli_about_bytes(segment_bytes, segment),
                 cli_about_bytes(keep_bytes + position % segment_bytes, kept));
}

static int trim_to(const struct cli_common *common, uint32_t log, uint64_t position, bool force)
{
    char explanation[512] = "";
    int exit_code;
    if (position >= LEAT_TRIM_OFFSET) /* the node would take the highest bits for flags */
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "log trim: position %" PRIu64 " is not committed yet: see leat log info",
                        position);
    if (force && cli_service_trim(common, log, position, &exit_code))
        return exit_code;
    int rc = leat_trim(common->socket, log, position, explanation, sizeof(explanation));
    return cli_operated(common, rc, explanation);
}

/* The leader's end, as this node has last heard it. Its own copy may be far behind, and leat_tail()
 * would wait for that copy. */
static int end_find(const struct cli_common *common, uint32_t log, uint64_t *ret_position,
                    bool *ret_is_current)
{
    char problem[CLI_QUORUM_BYTES];
    cJSON *copy = NULL;
    int exit_code = cli_copy_state(common, log, &copy);
    bool has_heard = cJSON_HasObjectItem(copy, "leader_commit_durable"); /* 0.5.0 does not say */
    *ret_position = cli_json_number(copy, has_heard ? "leader_commit_durable" : "commit_durable");
    *ret_is_current = !copy || cli_json_number(copy, "leader") != 0;
    if (exit_code == CLI_OK && !copy)
        exit_code = cli_log_end(common, log, ret_position);
    else if (exit_code == CLI_OK && !has_heard && cli_disk_stops_reads(common, log, problem))
        exit_code = cli_fail(CLI_FAILED, LEAT_EAGAIN, "log trim: %s", problem);
    cJSON_Delete(copy);
    return exit_code;
}

static int trim_by_size(const struct cli_common *common, uint32_t log, uint64_t keep_bytes,
                        bool force)
{
    uint64_t end;
    bool is_current;
    int exit_code = end_find(common, log, &end, &is_current);
    if (exit_code == CLI_OK && !is_current) {
        /* A trim of nothing waits for a leader, which then tells this node its end. */
        (void)leat_trim(common->socket, log, 0, NULL, 0);
        exit_code = end_find(common, log, &end, &is_current);
    }
    if (exit_code != CLI_OK)
        return exit_code;
    if (!is_current)
        return cli_fail_error(common, LEAT_ENOLEADER);
    uint64_t position = end > keep_bytes ? end - keep_bytes : 0;
    exit_code = trim_to(common, log, position, force);
    if (exit_code == CLI_OK)
        warn_of_excess(common, log, position, keep_bytes);
    return exit_code;
}

int cli_trim(int count, char **arguments)
{
    struct cli_common common = {.name = "log trim", .help = trim_help};
    const char *option = NULL;
    uint64_t position = 0, offset = 0, keep_bytes = 0;
    bool by_position = false, by_offset = false, by_size = false, force = false;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"position", CLI_NUMBER, &position, &by_position},
        {"offset", CLI_NUMBER, &offset, &by_offset},
        {"keep-bytes", CLI_SIZE, &keep_bytes, &by_size},
        {"force", CLI_FLAG, &force, NULL},
    };
    int exit_code = cli_read(&common, options, 5, count, arguments);
    if (common.done)
        return exit_code;
    if (by_position + by_offset + by_size != 1)
        return cli_usage(&common, "expected exactly one of --position, --offset and --keep-bytes");
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code == CLI_OK && !force)
        exit_code = cli_guard_trim(&common, log);
    if (exit_code != CLI_OK)
        return exit_code;
    return by_offset ? trim_by_offset(&common, log, offset, force)
           : by_size ? trim_by_size(&common, log, keep_bytes, force)
                     : trim_to(&common, log, position, force);
}
