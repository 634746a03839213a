/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log trim.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/catalogue.h"
#include "leat/owner.h"
#include "service/commands.h"
#include "topic/leat_topic.h"

#define TRIM_LOOKS 5u /* of two seconds, while the node reads the segment through */

static const char trim_help[] =
    "usage: leat log trim LOG (--position P | --offset N | --keep-bytes SIZE) [--json]\n"
    "                     [--force] [--socket PATH | --config FILE]\n"
    "\n"
    "Deletes the oldest records of LOG on all nodes, in whole segments. Any node accepts the\n"
    "request.\n"
    "\n"
    "  --position P       the segments before the one with position P (see leat tail --json)\n"
    "  --offset N         the segments before the one with record N\n"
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

/* The record's position; or `done`. */
static int trim_by_offset(struct cli_common *common, uint32_t log, uint64_t offset,
                          uint64_t *ret_position)
{
    struct leat_client *client;
    struct leat_reader *reader;
    struct leat_record record = {0};
    int exit_code = cli_attach(common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, LEAT_ACK_DURABLE, &reader);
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
        return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                        "log trim: --offset %" PRIu64
                        " is beyond the last committed record: see leat log info",
                        offset);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    *ret_position = record.position;
    return CLI_OK;
}

static int trim_by_size(const struct cli_common *common, uint32_t log, uint64_t keep_bytes,
                        uint64_t *ret_position)
{
    cJSON *state = NULL;
    int exit_code = cli_copy_state(common, log, &state);
    uint64_t commit_d = cli_json_number(state, "commit_durable");
    if (exit_code == CLI_OK && !state)
        exit_code = cli_log_end(common, log, &commit_d);
    cJSON_Delete(state);
    if (exit_code == CLI_OK)
        *ret_position = commit_d > keep_bytes ? commit_d - keep_bytes : 0;
    return exit_code;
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

int cli_trim(int count, char **arguments)
{
    struct cli_common common = {.name = "log trim", .help = trim_help};
    const char *option = NULL;
    char explanation[512] = "";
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
    if (exit_code == CLI_OK && by_offset)
        exit_code = trim_by_offset(&common, log, offset, &position);
    if (exit_code == CLI_OK && by_size)
        exit_code = trim_by_size(&common, log, keep_bytes, &position);
    if (exit_code != CLI_OK || common.done)
        return exit_code;
    if (!force || !cli_service_trim(&common, log, position, &exit_code)) {
        int rc = leat_trim(common.socket, log, position, explanation, sizeof(explanation));
        exit_code = cli_operated(&common, rc, explanation);
    }
    if (exit_code == CLI_OK && by_size)
        warn_of_excess(&common, log, position, keep_bytes);
    return exit_code;
}
