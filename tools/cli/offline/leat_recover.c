/* SPDX-License-Identifier: Apache-2.0
 *
 * leat recover: brings a cluster back after the loss of a majority, on each stopped survivor.
 * Tests: tests/system/changes/test_recover.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/leat_cli.h"
#include "common/leat_view.h"
#include "node/audit.h"
#include "node/node.h"
#include "standby/trust.h"
#include "storage/adopt.h"
#include "txn/txn_splits.h"

static const char recover_help[] =
    "usage: leat recover --config FILE --lost IDS [REPORT...] [--dry-run | --yes] [--json]\n"
    "                    [--accept-splits]\n"
    "       leat recover --config FILE --report REPORT\n"
    "\n"
    "Brings a cluster back when logs have lost a majority of their replicas for good. Each log\n"
    "continues from its newest surviving copy. Acknowledged records may be lost. The lost nodes\n"
    "must stay off, and can never return. If every log still has a quorum, use leat node remove.\n"
    "Client nodes take no part: they rejoin by themselves, unless they are in --lost.\n"
    "\n"
    "  1. Stop every surviving node with SIGTERM.\n"
    "  2. If several nodes survive, make a report on each, and copy all reports to all of them.\n"
    "  3. Run the first form on every survivor. It prints the plan and asks before it stores it.\n"
    "  4. Start the survivors. They refuse each other unless they have stored the same plan.\n"
    "  5. Run leat verify --transactions. It lists the transactions that the recovery has split.\n"
    "\n"
    "  --lost IDS       the lost nodes, such as 2,3\n"
    "  --report REPORT  write this node's report to a file, and change nothing\n"
    "  --dry-run        print the plan, and change nothing\n"
    "  --yes            do not ask; it refuses a plan that can split a transaction\n"
    "  --accept-splits  allow that, and do not read the logs to find such transactions\n"
    "\n"
    "examples:\n"
    "  leat recover --config node1.yaml --lost 2,3\n"
    "  leat recover --config node1.yaml --report node1.report\n"
    "  leat recover --config node1.yaml --lost 3,4,5 node1.report node2.report\n";

static const char risks[] =
    "Lost offsets will be given to new records, and fences may go back to older epochs.\n"
    "Transactions may be split: one log can keep its part while another loses its own.\n"
    "Services, databases and caches may roll back: they forget the lost commands, although\n"
    "callers and readers may have acted on their results.";

struct dialogue {
    const struct leat_config *config;
    bool json, yes, dry_run, accepts_splits;
    unsigned shown, at_risk;
    uint32_t plan_id;
    cJSON *logs, *splits;
    struct planned_log *planned; /* LEAT_LOGS_MAX */
    size_t planned_count;
    uint64_t unknown_count;
    char objection[768]; /* why --yes does not confirm the plan; empty: it does */
};

static void show_json(const struct dialogue *dialogue, const struct leat_recovery_step *step)
{
    cJSON *object = cJSON_CreateObject();
    cli_add_number(object, "log", step->log_id);
    cJSON_AddStringToObject(object, "name", step->name);
    cJSON_AddStringToObject(object, "outcome",
                            step->is_whole    ? "whole"
                            : step->source_id ? "partial"
                                              : "empty");
    cli_add_number(object, "source", step->source_id);
    cli_add_number(object, "next_offset", step->next_offset);
    if (dialogue->dry_run) /* it differs between survivors, so it is no part of a stored plan */
        cli_add_number(object, "changed_position", step->changed_pos);
    cJSON *replicas = cJSON_AddArrayToObject(object, "replicas");
    for (uint32_t i = 0; i < step->voter_count; i++)
        cJSON_AddItemToArray(replicas, cJSON_CreateNumber(step->voters[i]));
    cJSON_AddItemToArray(dialogue->logs, object);
}

static void show(void *context, const struct leat_recovery_step *step)
{
    struct dialogue *dialogue = context;
    char voters[LEAT_MEMBERS_MAX * 11 + 1] = "";
    struct planned_log *planned = &dialogue->planned[dialogue->planned_count++];
    *planned = (struct planned_log){
        step->log_id, .copy = step->is_whole                                 ? PLANNED_WHOLE
                              : step->source_id == 0                         ? PLANNED_EMPTY
                              : step->source_id == dialogue->config->node_id ? PLANNED_HERE
                                                                             : PLANNED_ELSEWHERE};
    snprintf(planned->name, sizeof(planned->name), "%s", step->name);
    dialogue->at_risk += !step->is_whole;
    if (dialogue->json) {
        show_json(dialogue, step);
        return;
    }
    if (dialogue->shown++ == 0)
        printf("%-6s %-20s %-12s %s\n", "LOG", "NAME", "REPLICAS", "WHAT MAY BE LOST");
    for (uint32_t i = 0; i < step->voter_count; i++)
        snprintf(voters + strlen(voters), 12, "%s%" PRIu32, i ? "," : "", step->voters[i]);
    printf("%-6" PRIu32 " %-20s %-12s ", step->log_id, step->name, voters);
    if (step->is_whole)
        puts("nothing: a quorum survives");
    else if (step->source_id == 0)
        puts("all records: no copy survives, and the log starts again at offset 0");
    else if (step->log_id == 0)
        printf("changes of logs and nodes that node %" PRIu32 " has not seen\n", step->source_id);
    else
        printf("records from offset %" PRIu64 " on: node %" PRIu32 "'s copy ends there\n",
               step->next_offset, step->source_id);
}

static bool has_file(const struct leat_config *config, const char *name)
{
    char path[LEAT_CONFIG_TEXT_BYTES + 32];
    snprintf(path, sizeof(path), "%s/%s", config->data_dir, name);
    return access(path, F_OK) == 0;
}

static bool is_promotion(const struct leat_config *config)
{
    return has_file(config, LEAT_PROMOTED_FILE) && !has_file(config, "recovery");
}

/* A standby's cut splits no transaction, so its promotion need not wait for the reading. */
static void splits_find(struct dialogue *dialogue)
{
    const struct leat_config *config = dialogue->config;
    char error[512] = "";
    if (dialogue->at_risk == 0 || dialogue->accepts_splits || is_promotion(config))
        return;
    int rc = splits_foresee(config->data_dir, dialogue->planned, dialogue->planned_count,
                            dialogue->splits, &dialogue->unknown_count, error, sizeof(error));
    int count = cJSON_GetArraySize(dialogue->splits);
    if (rc != LEAT_OK)
        snprintf(dialogue->objection, sizeof(dialogue->objection),
                 "cannot tell whether the plan splits a transaction: %s", error);
    else if (count > 0 || dialogue->unknown_count > 0)
        snprintf(dialogue->objection, sizeof(dialogue->objection),
                 "the plan splits %d transaction%s, and may split %" PRIu64
                 " with a part on another survivor",
                 count, count == 1 ? "" : "s", dialogue->unknown_count);
    for (const cJSON *split = dialogue->splits->child; split && !dialogue->json;
         split = split->next)
        split_print(split, "");
}

static bool confirm(void *context, uint32_t plan_id)
{
    struct dialogue *dialogue = context;
    char answer[16] = "";
    dialogue->plan_id = plan_id;
    splits_find(dialogue);
    if (!dialogue->json) {
        printf("\nThis is plan %08" PRIx32 ". Every survivor must show the same number.\n",
               plan_id);
        puts(dialogue->at_risk > 0
                 ? risks
                 : "Every log has a quorum: 'leat node remove' does this without a stop.");
    }
    if (!dialogue->json && !dialogue->yes && dialogue->objection[0])
        printf("Warning: %s.\n", dialogue->objection);
    if (dialogue->dry_run || dialogue->yes)
        return !dialogue->dry_run && !dialogue->objection[0];
    printf("The lost nodes must stay off. Type yes to recover: ");
    fflush(stdout);
    if (!fgets(answer, sizeof(answer), stdin))
        putchar('\n');
    answer[strcspn(answer, "\r\n")] = 0;
    return strcasecmp(answer, "yes") == 0;
}

static int recover_fail(int rc, const char *error)
{
    return cli_fail(rc == LEAT_ECORRUPT ? CLI_DAMAGE : CLI_FAILED, rc, "%s", error);
}

static int recover_store(const struct cli_common *common, const struct leat_config *config,
                         const char *lost_text, struct dialogue *dialogue)
{
    static struct planned_log planned[LEAT_LOGS_MAX];
    char error[STANDBY_ERROR_BYTES] = "";
    struct cli_ids lost;
    const struct leat_recovery recovery = {.lost = lost.ids,
                                           .lost_count =
                                               cli_ids_parse(lost_text, &lost) ? lost.count : 0,
                                           .reports = (const char *const *)common->operands,
                                           .report_count = (uint32_t)common->operand_count,
                                           .context = dialogue,
                                           .show = show,
                                           .confirm = confirm};
    if (recovery.lost_count == 0)
        return cli_usage(common, "--lost is '%s', expected node ids such as 2,3", lost_text);
    for (uint32_t i = 0; i < recovery.report_count && is_promotion(config); i++) {
        int rc = standby_trust_check(config, recovery.reports[i], error);
        if (rc != LEAT_OK)
            return recover_fail(rc, error);
    }
    cJSON *root = cJSON_CreateObject();
    dialogue->json = common->json;
    dialogue->logs = cJSON_AddArrayToObject(root, "logs");
    dialogue->splits = cJSON_AddArrayToObject(root, "split");
    dialogue->config = config;
    dialogue->planned = planned;
    int rc = leat_node_recover(config, &recovery, error, sizeof(error));
    if (rc == LEAT_EAGAIN && dialogue->yes && dialogue->objection[0])
        snprintf(error, sizeof(error),
                 "%s: nothing was changed; see the list with --dry-run, and add --accept-splits to "
                 "recover anyway",
                 dialogue->objection);
    cli_add_number(root, "not_compared", dialogue->unknown_count);
    bool is_done = rc == LEAT_OK || (dialogue->dry_run && dialogue->plan_id != 0);
    cli_add_number(root, "plan", dialogue->plan_id);
    cJSON_AddBoolToObject(root, "stored", rc == LEAT_OK);
    cJSON_AddBoolToObject(root, "may_split_transactions", dialogue->at_risk > 0);
    cJSON_AddBoolToObject(root, "may_roll_back_services", dialogue->at_risk > 0);
    if (is_done && common->json)
        cli_put_json(root);
    else
        cJSON_Delete(root);
    if (rc == LEAT_OK && !common->json)
        printf("Node %" PRIu32
               " has stored the plan. Store it on every other survivor, then start them all.\n"
               "Before applications resume, run 'leat verify --transactions'.\n",
               config->node_id);
    return is_done ? CLI_OK : recover_fail(rc, error);
}

int cli_recover(int count, char **arguments)
{
    static struct leat_config config;
    struct cli_common common = {.name = "recover", .help = recover_help};
    struct dialogue dialogue = {0};
    const char *lost = NULL, *report = NULL;
    char text[STANDBY_ERROR_BYTES] = "";
    const struct cli_option options[] = {
        {"lost", CLI_TEXT, &lost, NULL},
        {"report", CLI_TEXT, &report, NULL},
        {"dry-run", CLI_FLAG, &dialogue.dry_run, NULL},
        {"yes", CLI_FLAG, &dialogue.yes, NULL},
        {"accept-splits", CLI_FLAG, &dialogue.accepts_splits, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    if (!common.config)
        return cli_usage(&common, "--config FILE is missing");
    if (!lost == !report || (report && common.operand_count > 0))
        return cli_usage(
            &common, "expected either --lost IDS with the survivors' reports, or --report REPORT");
    if (lost && common.json && !dialogue.yes && !dialogue.dry_run)
        return cli_usage(&common, "--json cannot ask: add --dry-run or --yes");
    if (leat_config_read(common.config, &config, text, sizeof(text)) != LEAT_OK)
        return cli_fail(CLI_USAGE, LEAT_ECONFIG, "%s", text);
    if (lost) {
        exit_code = recover_store(&common, &config, lost, &dialogue);
        snprintf(text, sizeof(text), "--lost %.400s%s", lost,
                 dialogue.accepts_splits ? " --accept-splits" : "");
        if (!dialogue.dry_run && !leat_audit_command(&config, "recover", text, exit_code))
            cli_warn(&common, "log.audit: cannot write to %s", config.audit_file);
        return exit_code;
    }
    int rc = leat_node_report(&config, report, text, sizeof(text));
    if (rc == LEAT_OK && is_promotion(&config))
        rc = standby_trust_append(&config, report, text);
    if (rc != LEAT_OK)
        return recover_fail(rc, text);
    snprintf(text, sizeof(text), "wrote node %" PRIu32 "'s report to %.300s; keep the node stopped",
             config.node_id, report);
    return cli_operated(&common, LEAT_OK, text);
}
