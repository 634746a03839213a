/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby promote: makes a node's data directory from the stored cut. See promote.h.
 */
#include "standby/promote.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_cli.h"
#include "node/audit.h"
#include "standby/commands.h"
#include "standby/facts.h"
#include "standby/options.h"
#include "standby/sweep.h"

#define FOLLOWER_NS (30 * CLI_SECOND_NS)

static const char promote_help[] =
    "usage: leat standby promote --config FILE --main-is-off [--from LIST] [OPTION...]\n"
    "       leat standby promote --config FILE --drill DIR [OPTION...]\n"
    "\n"
    "Makes a node's data directory from the standby's cut. Records behind the cut are lost.\n"
    "storage.data_dir must be empty. If the command fails or is interrupted, run it again. It\n"
    "accepts an old cut and a stopped follower, and shows them as leat standby status does.\n"
    "It first reads the whole copy, and refuses one that is damaged.\n"
    "\n"
    "  1. Turn off the main site's nodes, client nodes and servers. They must stay off for good.\n"
    "  2. Run this command on every standby host. It prints the ids of the old nodes.\n"
    "  3. Run leat recover on every host, with those ids as --lost, and start the nodes.\n"
    "  4. When leat health succeeds, delete the standby's directory.\n"
    "\n"
    "  --main-is-off  end the following for good; refused while a server of the main site answers\n"
    "                 or cannot be called\n"
    "  --from LIST    the main site's servers, if their names no longer resolve (default: those "
    "of\n"
    "                 leat standby follow --from)\n"
    "  --drill DIR    make a node to test with, while the main site and the following go on. It\n"
    "                 gets DIR/leat.yaml, DIR/data and DIR/leat.sock, and the node's own address.\n"
    "                 Use that file for step 3. Afterwards stop the node, and delete DIR and the\n"
    "                 directory drill in memory.arena_dir\n"
    "  --dir DIR      the standby's directory (default: storage.data_dir with .standby added)\n"
    "  --accept-damage\n"
    "                 promote a host with damaged segments. The other hosts supply their records.\n"
    "                 Records that no host has are lost. Only the newest segments are read first\n"
    "  --json         print one JSON object\n"
    "\n"
    "examples:\n"
    "  leat standby promote --config node101.yaml --main-is-off\n"
    "  leat standby promote --config node101.yaml --drill /var/lib/leat/drill\n";

struct promoting {
    struct leat_config config;
    struct standby_directory directory;
    struct standby_cut *cut;
    struct standby_facts facts;
    struct standby_verdict verdict;
    struct promote_order order;
    const char *drill; /* NULL: the main site is off */
    const char *from;  /* NULL: the cut's */
};

/* Loads the cut, and assesses it as leat standby status does (SB13). Any byte may have been damaged
 * since the scrub has read it. */
static void verdict_find(struct promoting *promoting)
{
    uint64_t unread_bytes;
    uint64_t sealed_bytes = promoting->order.accepts_damage ? STANDBY_QUICK_BYTES : UINT64_MAX;
    promoting->cut = standby_facts_gather(&promoting->config, &promoting->directory, sealed_bytes,
                                          &promoting->facts, &unread_bytes);
    if (promoting->drill) /* it frees nothing of a round */
        promoting->facts.room.spare_bytes = 0;
    standby_assess(&promoting->facts, &promoting->verdict);
}

static int verdict_obey(struct promoting *promoting)
{
    const struct standby_verdict *verdict = &promoting->verdict;
    if (promoting->order.accepts_damage ? verdict->is_salvageable : verdict->is_promotable)
        return LEAT_OK;
    const struct standby_finding *fault = standby_verdict_fault(verdict);
    return standby_fail(promoting->directory.error, fault->error, "%s", fault->text);
}

static int drill(struct promoting *promoting)
{
    struct standby_directory *directory = &promoting->directory;
    int rc = promote_configure_drill(&promoting->config, promoting->drill, directory);
    if (rc != LEAT_OK)
        return rc;
    verdict_find(promoting);
    if ((rc = verdict_obey(promoting)) != LEAT_OK)
        return rc;
    return promote_write(&promoting->config, directory, promoting->cut, &promoting->order);
}

/* An unfinished round may have taken some of the room. */
static int node_write(struct promoting *promoting)
{
    struct standby_directory *directory = &promoting->directory;
    struct standby_sweep sweep = {.directory = directory, .stored = promoting->cut};
    struct standby_room room;
    int rc = standby_room_measure(&promoting->config, directory, promoting->cut, &room);
    if (rc != LEAT_OK)
        return rc;
    if (room.need_bytes > room.free_bytes)
        (void)standby_sweep_others(&sweep, NULL);
    return promote_write(&promoting->config, directory, promoting->cut, &promoting->order);
}

/* The following goes on if the promotion is refused. Its last round may store a newer cut. */
static int take_over(struct promoting *promoting)
{
    struct standby_directory *directory = &promoting->directory;
    verdict_find(promoting);
    if (!promoting->cut)
        return verdict_obey(promoting);
    int rc =
        promote_probe(promoting->from ? promoting->from : promoting->cut->from, directory->error);
    if (promoting->facts.is_promoted && promoting->facts.host.error == LEAT_EEXISTS)
        promoting->verdict = (struct standby_verdict){0}; /* a repetition, which changes nothing */
    else if (rc == LEAT_OK)
        rc = verdict_obey(promoting);
    if (rc == LEAT_OK)
        rc = standby_end_following(directory, FOLLOWER_NS);
    free(promoting->cut);
    promoting->cut = NULL;
    if (rc == LEAT_OK)
        rc = standby_load(directory, &promoting->cut);
    return rc == LEAT_OK ? node_write(promoting) : rc;
}

static int promote(struct promoting *promoting, const char *path)
{
    struct standby_directory *directory = &promoting->directory;
    int rc = standby_open(directory, path, false);
    if (rc == LEAT_OK)
        rc = standby_pin(directory);
    if (rc == LEAT_OK)
        rc = promoting->drill ? drill(promoting) : take_over(promoting);
    standby_close(directory);
    return rc;
}

static void shortened_tell(void *context, const struct standby_log *log, uint64_t next_offset)
{
    cli_warn(context,
             "log '%s' is damaged, so this host lacks its records from offset %" PRIu64
             " on. The cut has them up to %" PRIu64,
             log->row.name, next_offset, log->end_offset);
}

static void print_json(const struct promoting *promoting)
{
    const struct leat_config *config = &promoting->config;
    cJSON *root = cJSON_CreateObject();
    cli_add_number(root, "node", config->node_id);
    cJSON_AddBoolToObject(root, "drill", promoting->drill != NULL);
    cJSON_AddStringToObject(root, "config", config->path);
    cJSON_AddStringToObject(root, "data_dir", config->data_dir);
    cJSON_AddStringToObject(root, "arena_dir", config->arena_dir);
    cJSON_AddStringToObject(root, "socket", config->socket);
    cli_add_number(root, "cut_time_ns", promoting->cut->time_ns);
    cli_add_number(root, "logs", promoting->cut->log_count);
    cJSON *lost = cJSON_AddArrayToObject(root, "lost");
    for (uint32_t i = 0; i < promoting->order.old.count; i++)
        cJSON_AddItemToArray(lost, cJSON_CreateNumber(promoting->order.old.ids[i]));
    standby_faults_put(root, &promoting->verdict);
    cli_put_json(root);
}

static void print_text(const struct promoting *promoting)
{
    const struct leat_config *config = &promoting->config;
    char date[32];
    printf("%s has %" PRIu32 " logs as of %s.\n", config->data_dir, promoting->cut->log_count,
           cli_date_text(promoting->cut->time_ns, date));
    standby_faults_print(&promoting->verdict, STANDBY_FAULT_TRUST);
    if (config->node_count > 1)
        printf("Promote the other hosts too. Make a report on each, and copy all to all:\n"
               "  leat recover --config %s --report node%" PRIu32 ".report\n",
               config->path, config->node_id);
    printf("Store the plan, and start %s:\n  leat recover --config %s --lost ",
           config->node_count > 1 ? "the nodes" : "the node", config->path);
    for (uint32_t i = 0; i < promoting->order.old.count; i++)
        printf("%s%" PRIu32, i ? "," : "", promoting->order.old.ids[i]);
    puts(config->node_count > 1 ? " node*.report" : "");
    if (promoting->drill)
        printf("After the drill, stop the node and delete %s and %s.\n", promoting->drill,
               config->arena_dir);
}

int cli_standby_promote(int count, char **arguments)
{
    static struct promoting promoting;
    struct cli_common common = {.name = "standby promote", .help = promote_help};
    char *error = promoting.directory.error, usual[STANDBY_PATH_BYTES];
    const char *path = NULL;
    bool main_is_off = false;
    const struct cli_option options[] = {
        {"main-is-off", CLI_FLAG, &main_is_off, NULL},
        {"drill", CLI_TEXT, &promoting.drill, NULL},
        {"from", CLI_TEXT, &promoting.from, NULL},
        {"dir", CLI_TEXT, &path, NULL},
        {"accept-damage", CLI_FLAG, &promoting.order.accepts_damage, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code != CLI_OK)
        return exit_code;
    if (!common.config)
        return cli_usage(&common, "--config FILE is missing");
    if (main_is_off == (promoting.drill != NULL))
        return cli_usage(&common, "expected either --main-is-off or --drill DIR");
    if (promoting.from && !main_is_off)
        return cli_usage(&common, "--from needs --main-is-off");
    if (leat_config_read(common.config, &promoting.config, error, STANDBY_ERROR_BYTES) != LEAT_OK)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s", error);
    standby_default_path(promoting.config.data_dir, usual);
    promoting.order.is_drill = promoting.drill != NULL;
    promoting.order.shortened = shortened_tell;
    promoting.order.context = &common;
    int rc = promote(&promoting, path ? path : usual);
    if (rc != LEAT_OK)
        exit_code = cli_fail(rc == LEAT_ECORRUPT ? CLI_DAMAGE : CLI_FAILED, rc, "%s", error);
    else if (common.json)
        print_json(&promoting);
    else
        print_text(&promoting);
    if (rc == LEAT_OK && promoting.verdict.faults[STANDBY_FAULT_DAMAGE].error != LEAT_OK)
        cli_warn(&common, "%s: the node needs a peer to repair that", promoting.facts.damage.text);
    if (main_is_off &&
        !leat_audit_command(&promoting.config, "standby promote",
                            promoting.order.accepts_damage ? "--main-is-off --accept-damage"
                                                           : "--main-is-off",
                            exit_code))
        cli_warn(&common, "log.audit: cannot write to %s", promoting.config.audit_file);
    free(promoting.cut);
    return exit_code;
}
