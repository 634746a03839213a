/* SPDX-License-Identifier: Apache-2.0
 *
 * leat replica export and leat replica rebuild: one replica in a stopped node's data directory.
 * Tests: tests/system/storage/test_divergence.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/layout/keyed.h"
#include "base/layout/records.h"
#include "client/expansion.h"
#include "common/leat_cli.h"
#include "storage/inspect.h"

static const char export_help[] =
    "usage: leat replica export LOG DIR [--from OFFSET] [--length-prefix]\n"
    "\n"
    "Prints the records of LOG in the data directory DIR of a stopped node, as leat tail does.\n"
    "Use it to save the records of a diverged replica before you rebuild it. The last records\n"
    "may never have been committed.\n"
    "\n"
    "  --from OFFSET    skip the records below this offset\n"
    "  --length-prefix  print a 4-byte length before each record\n"
    "\n"
    "example:\n"
    "  leat replica export orders data/node2 >orders.node2\n";

static const char rebuild_help[] =
    "usage: leat replica rebuild LOG DIR [--json]\n"
    "\n"
    "Resolves a replica that leat status shows as DIVERGED. Such a replica holds committed\n"
    "records that its leader lacks. Stop the node, save the records with leat replica export, run\n"
    "this command, and start the node. The node moves the replica's files to DIR/w*/kept-*, and\n"
    "copies the log from its leader. Delete the kept files when you no longer need them.\n"
    "\n"
    "example:\n"
    "  leat replica rebuild orders data/node2\n";

/* ---- operands ---- */

struct lookup {
    const char *name;
    uint64_t log_id; /* UINT64_MAX: not found */
};

/* A name can be used again after a deletion. The last finding is the newest log. */
static void lookup_name(void *context, const struct leat_finding *finding)
{
    struct lookup *lookup = context;
    uint64_t log_id = 0;
    bool matches = false;
    for (unsigned i = 0; i < finding->field_count; i++) {
        const struct leat_field *field = &finding->fields[i];
        if (strcmp(field->name, "log") == 0)
            log_id = field->number;
        else if (strcmp(field->name, "name") == 0)
            matches = strcmp(field->text, lookup->name) == 0;
    }
    if (matches)
        lookup->log_id = log_id;
}

static int replica_fail(const struct cli_common *common, int rc, const char *error)
{
    return cli_fail(cli_exit_for(rc) == CLI_DAMAGE ? CLI_DAMAGE : CLI_FAILED, rc, "%s: %s",
                    common->name, error[0] ? error : leat_error_text(rc));
}

static int replica_operands(const struct cli_common *common, uint32_t *ret_log)
{
    char error[512] = "";
    if (common->operand_count > 2)
        return cli_operands_at_most(common, 2, "LOG and DIR");
    if (common->operand_count < 2)
        return cli_usage(common, "an argument is missing, expected LOG and DIR");
    const char *directory = common->operands[1];
    struct lookup lookup = {.name = common->operands[0], .log_id = UINT64_MAX};
    int rc = LEAT_OK;
    if (!cli_number(lookup.name, UINT32_MAX, &lookup.log_id))
        rc = leat_inspect(directory, LEAT_INSPECT_LOGS, lookup_name, &lookup, NULL, error,
                          sizeof(error));
    if (lookup.log_id == UINT64_MAX && rc != LEAT_OK)
        return replica_fail(common, rc, error);
    if (lookup.log_id == UINT64_MAX)
        return cli_fail(CLI_FAILED, LEAT_ENOLOG,
                        "%s: %s holds no log %s (leat inspect DIR --logs lists them)", common->name,
                        directory, lookup.name);
    *ret_log = (uint32_t)lookup.log_id;
    cli_about_log = *ret_log;
    return CLI_OK;
}

/* ---- export ---- */

struct export_options {
    uint64_t from_offset;
    bool length_prefix;
    struct leat_decompressor decompressor;
    int error; /* of the last compressed batch that could not be expanded */
    uint64_t error_offset;
};

static void export_frame(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct export_options *options = context;
    struct expansion *expansion = NULL;
    struct leat_records records;
    struct leat_part part;
    uint64_t end_offset = frame->offset + leat_frame_records(frame);
    (void)position;
    if (leat_frame_type(frame) != LEAT_FRAME_RECORD || end_offset <= options->from_offset)
        return;
    int rc = frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED
                 ? expansion_open(&options->decompressor, frame, payload, UINT32_MAX, &expansion)
                 : LEAT_OK;
    if (rc != LEAT_OK) {
        options->error = rc;
        options->error_offset = frame->offset;
        return;
    }
    leat_records_begin(&records, frame, payload);
    for (uint64_t offset = frame->offset; offset < end_offset; offset++) {
        if (expansion)
            part = expansion_next(expansion);
        else
            (void)leat_records_next(&records, &part);
        if (offset < options->from_offset)
            continue;
        if (frame->type_flags & LEAT_FRAME_FLAG_KEYED) {
            uint32_t value_at = leat_keyed_parse(part.bytes, part.length_bytes).value_at;
            part = (struct leat_part){(const uint8_t *)part.bytes + value_at,
                                      part.length_bytes - value_at};
        }
        if (options->length_prefix)
            fwrite(&part.length_bytes, sizeof(part.length_bytes), 1, stdout);
        fwrite(part.bytes, 1, part.length_bytes, stdout);
    }
    expansion_close(expansion);
}

int cli_replica_export(int count, char **arguments)
{
    struct cli_common common = {.name = "replica export", .help = export_help, .offline = true};
    struct export_options chosen = {0};
    const struct cli_option options[] = {
        {"from", CLI_NUMBER, &chosen.from_offset, NULL},
        {"length-prefix", CLI_FLAG, &chosen.length_prefix, NULL},
    };
    char error[512] = "";
    uint32_t log = 0;
    int exit_code = cli_read(&common, options, 2, count, arguments);
    if (common.done)
        return exit_code;
    if (common.json)
        return cli_usage(&common, "--json is not available: records are printed as they are");
    exit_code = replica_operands(&common, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc =
        leat_replica_walk(common.operands[1], log, export_frame, &chosen, error, sizeof(error));
    leat_decompressor_release(&chosen.decompressor);
    if (rc == LEAT_OK && chosen.error != LEAT_OK)
        return cli_fail(CLI_DAMAGE, chosen.error,
                        "replica export: left out the batch at offset %" PRIu64 ": %s",
                        chosen.error_offset, leat_error_text(chosen.error));
    return rc == LEAT_OK ? CLI_OK : replica_fail(&common, rc, error);
}

/* ---- rebuild ---- */

int cli_replica_rebuild(int count, char **arguments)
{
    struct cli_common common = {.name = "replica rebuild", .help = rebuild_help, .offline = true};
    char text[512] = "";
    uint32_t log = 0;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = replica_operands(&common, &log);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = leat_replica_rebuild(common.operands[1], log, text, sizeof(text));
    if (rc != LEAT_OK)
        return replica_fail(&common, rc, text);
    snprintf(text, sizeof(text), "log %" PRIu32 " will be rebuilt when the node starts", log);
    return cli_operated(&common, LEAT_OK, text);
}
