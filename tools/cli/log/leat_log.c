/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log create, ls, info, configure, rm.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/leat_tier.h"
#include "topic/leat_topic.h"

#define LOGS_MAX 16384u /* as leat_limits() has it */

static const char create_help[] =
    "usage: leat log create NAME [OPTION...]\n"
    "\n"
    "Creates a log, and returns when it accepts appends. Clients on every node can use it.\n"
    "\n"
    "  --replicas N            1, 3, 5 or 7, spread over racks and by load [every node, up to 7;\n"
    "                          3 in a cluster of more than 7 nodes]\n"
    "  --segment SIZE          size of its files: a power of two, 1MiB to 1GiB [16MiB]\n"
    "  --arena SIZE            memory of each replica: a power of two [two segments]\n"
    "  --sparse                hold that memory only while the log is in use\n"
    "  --largest-entry SIZE    largest record or batch: at most a quarter of a segment, and\n"
    "                          limited by --arena and raft.window [what fits, up to 1MiB]\n"
    "  --replicated            also accept appends with --ack replicated\n"
    "  --retention-bytes SIZE  trim the oldest records above this size; 0: no limit [0]\n"
    "  --retention-age TIME    trim records older than this; 0: no limit [0]\n"
    "  --local-bytes SIZE      keep only so much on the nodes, and the rest in the object store\n"
    "  --allow GRANT,...       who else may use it: see leat log allow [nobody]\n"
    "  --timeout TIME          [10s]\n"
    "  --json                  print the log's settings as a JSON object\n"
    "  --socket PATH           the node's control socket\n"
    "  --config FILE           take the socket from a node's configuration\n"
    "\n"
    "SIZE is like 64KiB, 16M or 1.5GB, in powers of 1024. TIME is like 30m, 1h30m or 7d.\n"
    "\n"
    "examples:\n"
    "  leat log create orders --replicas 3\n"
    "  leat log create audit --retention-age 7d --segment 1MiB\n";

static const char ls_help[] =
    "usage: leat log ls [--names] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the cluster's logs. REPLICAS are the ids of the nodes that hold a log.\n"
    "\n"
    "  --names  print only the names, one per line\n"
    "  --json   {\"logs\": [...]}, sizes in bytes, times in nanoseconds\n"
    "\n"
    "examples:\n"
    "  leat log ls\n"
    "  leat log ls --names | sort\n";

static const char info_help[] =
    "usage: leat log info LOG [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Shows a log's settings, its replicas, and its state on the local node if that has a copy.\n"
    "\n"
    "examples:\n"
    "  leat log info orders\n"
    "  leat log info 1 --json\n";

static const char configure_help[] =
    "usage: leat log configure LOG [--retention-bytes SIZE] [--retention-age TIME] [--json]\n"
    "                          [--local-bytes SIZE] [--force] [--socket PATH | --config FILE]\n"
    "\n"
    "Sets a log's retention. A limit that is not given keeps its value. 0 removes a limit.\n"
    "What exceeds --local-bytes lies only in the object store: see leat-keeper(8).\n"
    "SIZE is like 16M or 1.5GB, in powers of 1024. TIME is like 30m, 1h30m or 7d.\n"
    "\n"
    "  --force  also limit the log of a service, a group or a consumer, which can lose its state\n"
    "\n"
    "examples:\n"
    "  leat log configure orders --retention-bytes 10GiB --retention-age 7d\n"
    "  leat log configure orders --retention-age 0\n";

static const char rm_help[] =
    "usage: leat log rm LOG [-y | --yes] [--force] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Permanently deletes a log and all its records on every node. On a terminal it asks for\n"
    "confirmation. Elsewhere --yes is required. It waits until the log's transactions are "
    "decided.\n"
    "\n"
    "  --force  neither ask nor wait, for a log that has lost its quorum. An undecided "
    "transaction\n"
    "           may then commit in only some of its other logs. For the node's user and root\n"
    "\n"
    "example:\n"
    "  leat log rm orders --yes\n";

static void log_allowed_json(const struct cli_common *common, cJSON *object,
                             const struct leat_log_entry *entry)
{
    char text[96];
    cJSON *allowed = cJSON_AddArrayToObject(object, "allowed");
    unsigned count;
    const struct leat_grant *grants = cli_log_grants(common, entry, &count);
    for (unsigned i = 0; i < count; i++) {
        if (grants[i].grantee != LEAT_GRANT_NOBODY)
            cJSON_AddItemToArray(allowed, cJSON_CreateString(cli_grant_text(&grants[i], text)));
    }
}

void cli_add_settings(const struct cli_common *common, cJSON *object,
                      const struct leat_log_entry *entry)
{
    cli_add_number(object, "segment", entry->segment_bytes);
    cli_add_number(object, "arena", entry->arena_bytes);
    cli_add_number(object, "largest_entry", entry->entry_bytes_max);
    cJSON_AddBoolToObject(object, "accepts_replicated", entry->accepts_replicated);
    cli_add_number(object, "retention_bytes", entry->retention_bytes);
    cli_add_number(object, "retention_ns", entry->retention_ns);
    cli_add_number(object, "created_ns", entry->created_ns);
    cli_add_number(object, "owner", entry->owner_uid);
    log_allowed_json(common, object, entry);
}

static void log_json(const struct cli_common *common, cJSON *object,
                     const struct leat_log_entry *entry, const cJSON *placement)
{
    cli_add_number(object, "log", entry->log);
    cJSON_AddStringToObject(object, "name", entry->name);
    cli_add_settings(common, object, entry);
    cli_placement_put(object, placement);
}

/* CLI_OK, or an exit code after its line. */
static int logs_read(const struct cli_common *common, struct leat_log_entry **ret_entries,
                     size_t *ret_count)
{
    struct leat_log_entry *entries = calloc(LOGS_MAX, sizeof(*entries));
    if (!entries)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "no memory for the list of logs");
    int rc = leat_logs(common->socket, entries, LOGS_MAX, ret_count);
    if (rc != LEAT_OK) {
        free(entries);
        return cli_fail_look(common, rc);
    }
    *ret_entries = entries;
    return CLI_OK;
}

static int log_entry(const struct cli_common *common, uint32_t log,
                     struct leat_log_entry *ret_entry)
{
    struct leat_log_entry *entries = NULL;
    size_t count, i;
    int exit_code = logs_read(common, &entries, &count);
    if (exit_code != CLI_OK)
        return exit_code;
    for (i = 0; i < count && entries[i].log != log; i++)
        continue;
    if (i < count)
        *ret_entry = entries[i];
    else
        exit_code = cli_fail(CLI_FAILED, LEAT_ENOLOG, "%s: no log %" PRIu32 ": see leat log ls",
                             common->name, log);
    free(entries);
    return exit_code;
}

/* ---- create ---- */

static int create_run(const struct cli_common *common, const struct leat_log_entry *settings,
                      uint32_t replicas, bool sparse, uint64_t local_bytes, uint64_t timeout_ns)
{
    char explanation[512] = "";
    struct leat_log_entry made;
    uint32_t log;
    int rc = (sparse ? leat_log_create_sparse : leat_log_create_replicas)(
        common->socket, settings, replicas, timeout_ns, &log, explanation, sizeof(explanation));
    if (rc == LEAT_EEXISTS)
        return cli_fail(CLI_FAILED, rc, "log create: a log named '%s' exists already",
                        settings->name);
    if (rc == LEAT_EINVAL && strncmp(explanation, "invalid NAME:", 13) == 0)
        return cli_usage(common, "NAME is '%s',%s", settings->name, explanation + 13);
    if (rc != LEAT_OK)
        return cli_settled(common, rc, explanation);
    if (local_bytes != 0 && (rc = cli_tier_set(common, log, NULL, local_bytes)) != CLI_OK)
        return cli_say(rc, "the log exists without --local-bytes: see leat log configure");
    if (!common->json) {
        printf("log %" PRIu32 ", %s, takes appends\n", log, settings->name);
        return CLI_OK;
    }
    int exit_code = log_entry(common, log, &made);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *object = cJSON_CreateObject();
    cJSON *view = cli_view_try(common->socket);
    log_json(common, object, &made, cli_view_log(view, log));
    cJSON_Delete(view);
    cli_put_json(object);
    return CLI_OK;
}

static int create_check(const struct cli_common *common, uint64_t entry_bytes)
{
    char size[LEAT_AMOUNT_BYTES];
    if (common->operand_count == 0)
        return cli_usage(common, "NAME is missing");
    if (common->operand_count > 1)
        return cli_operands_at_most(common, 1, "one NAME");
    if (strlen(common->operands[0]) >= LEAT_LOG_NAME_BYTES)
        return cli_usage(common, "NAME has %zu bytes, expected at most %u",
                         strlen(common->operands[0]), LEAT_LOG_NAME_BYTES - 1);
    if (entry_bytes > UINT32_MAX)
        return cli_usage(common, "--largest-entry is %s, expected at most a quarter of --segment",
                         leat_size_text(entry_bytes, size));
    return CLI_OK;
}

int cli_log_create(int count, char **arguments)
{
    struct cli_common common = {
        .name = "log create", .help = create_help, .changes_catalogue = true};
    struct leat_log_entry settings = {0};
    uint64_t entry_bytes = 0, timeout_ns = 10000000000;
    uint64_t replicas = 0, local_bytes = 0;
    bool replicated = false, sparse = false;
    bool has_replicas = false;
    struct cli_list allow = {0};
    unsigned grant_count = 0;
    const struct cli_option options[] = {
        {"allow", CLI_LIST, &allow, NULL},
        {"segment", CLI_SIZE, &settings.segment_bytes, NULL},
        {"arena", CLI_SIZE, &settings.arena_bytes, NULL},
        {"largest-entry", CLI_SIZE, &entry_bytes, NULL},
        {"replicas", CLI_NUMBER, &replicas, &has_replicas},
        {"sparse", CLI_FLAG, &sparse, NULL},
        {"replicated", CLI_FLAG, &replicated, NULL},
        {"retention-bytes", CLI_SIZE, &settings.retention_bytes, NULL},
        {"retention-age", CLI_TIME, &settings.retention_ns, NULL},
        {"local-bytes", CLI_SIZE, &local_bytes, NULL},
        {"timeout", CLI_SECONDS, &timeout_ns, NULL},
    };
    int exit_code =
        cli_read(&common, options, sizeof(options) / sizeof(options[0]), count, arguments);
    if (common.done)
        return exit_code;
    if (has_replicas && (replicas % 2 == 0 || replicas > LEAT_REPLICAS_MAX))
        return cli_usage(&common, "--replicas is %" PRIu64 ", expected 1, 3, 5 or 7", replicas);
    exit_code = create_check(&common, entry_bytes);
    for (unsigned i = 0; i < allow.count && exit_code == CLI_OK; i++)
        exit_code =
            cli_grants(&common, allow.items[i], settings.grants, LEAT_LOG_GRANTS, &grant_count);
    if (exit_code == CLI_OK)
        exit_code = cli_tier_check(&common, local_bytes,
                                   settings.segment_bytes ? settings.segment_bytes : 16u << 20);
    if (exit_code != CLI_OK)
        return exit_code;
    strcpy(settings.name, common.operands[0]); /* its length was looked at */
    settings.entry_bytes_max = (uint32_t)entry_bytes;
    settings.accepts_replicated = replicated;
    return create_run(&common, &settings, (uint32_t)replicas, sparse, local_bytes, timeout_ns);
}

/* ---- ls, info ---- */

const char *cli_retention_text(const struct leat_log_entry *entry, char buffer[80])
{
    char bytes[32], age[32];
    if (entry->retention_bytes == 0 && entry->retention_ns == 0)
        return "unlimited";
    snprintf(buffer, 80, "%s%s%s",
             entry->retention_bytes ? leat_size_text(entry->retention_bytes, bytes) : "",
             entry->retention_bytes && entry->retention_ns ? " " : "",
             entry->retention_ns ? leat_duration_text(entry->retention_ns, age) : "");
    return buffer;
}

static void ls_table(const struct leat_log_entry *entries, size_t count, const cJSON *view)
{
    const cJSON *at = NULL;
    char nodes[CLI_IDS_TEXT_BYTES], segment[32], arena[32], largest[32], retention[80];
    int width = 4;
    for (size_t i = 0; i < count; i++)
        width = (int)strlen(entries[i].name) > width ? (int)strlen(entries[i].name) : width;
    printf("%5s  %-*s  %8s  %8s  %13s  %-10s  %5s  %-13s  %s\n", "LOG", width, "NAME", "SEGMENT",
           "ARENA", "LARGEST ENTRY", "REPLICATED", "OWNER", "RETENTION", "REPLICAS");
    for (size_t i = 0; i < count; i++) {
        const struct leat_log_entry *entry = &entries[i];
        struct cli_ids replicas = cli_ids_of(cli_view_seek(view, entry->log, &at), "replicas");
        printf("%5" PRIu32 "  %-*s  %8s  %8s  %13s  %-10s  %5" PRIu32 "  %-13s  %s\n", entry->log,
               width, entry->name, leat_size_text(entry->segment_bytes, segment),
               leat_size_text(entry->arena_bytes, arena),
               leat_size_text(entry->entry_bytes_max, largest),
               entry->accepts_replicated ? "yes" : "no", entry->owner_uid,
               cli_retention_text(entry, retention), cli_ids_text(&replicas, nodes));
    }
}

int cli_log_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "log ls", .help = ls_help};
    bool names = false;
    const struct cli_option options[] = {{"names", CLI_FLAG, &names, NULL}};
    struct leat_log_entry *entries = NULL;
    size_t log_count;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count != 0)
        return cli_operands_at_most(&common, 0, "only options");
    if (names && common.json)
        cli_warn(&common, "--names has no effect together with --json");
    exit_code = logs_read(&common, &entries, &log_count);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = names && !common.json ? NULL : cli_view_try(common.socket);
    if (common.json) {
        cJSON *object = cJSON_CreateObject();
        const cJSON *at = NULL;
        cJSON *logs = cJSON_AddArrayToObject(object, "logs");
        for (size_t i = 0; i < log_count; i++) {
            cJSON *one = cJSON_CreateObject();
            log_json(&common, one, &entries[i], cli_view_seek(view, entries[i].log, &at));
            cJSON_AddItemToArray(logs, one);
        }
        cli_put_json(object);
    } else if (names) {
        for (size_t i = 0; i < log_count; i++)
            puts(entries[i].name);
    } else {
        ls_table(entries, log_count, view);
    }
    cJSON_Delete(view);
    free(entries);
    return CLI_OK;
}

void cli_settings_print(const struct cli_common *common, const struct leat_log_entry *entry)
{
    char text[96];
    if (entry->created_ns == 0)
        puts("created        with the cluster");
    else
        printf("created        %s, by uid %" PRIu32 "\n", cli_date_text(entry->created_ns, text),
               entry->owner_uid);
    printf("segment        %s\n", leat_size_text(entry->segment_bytes, text));
    printf("arena          %s\n", leat_size_text(entry->arena_bytes, text));
    printf("largest entry  %s\n", leat_size_text(entry->entry_bytes_max, text));
    printf("replicated     %s\n", entry->accepts_replicated ? "yes" : "no");
    printf("retention      %s\n", cli_retention_text(entry, text));
    unsigned count;
    const struct leat_grant *grants = cli_log_grants(common, entry, &count);
    for (unsigned i = 0; i < count; i++) {
        if (grants[i].grantee != LEAT_GRANT_NOBODY)
            printf("allowed        %s\n", cli_grant_text(&grants[i], text));
    }
}

static void info_print(const struct cli_common *common, const struct leat_log_entry *entry,
                       const struct leat_log_label *label, const cJSON *state,
                       const cJSON *placement)
{
    char text[96];
    uint64_t base_pos = cli_json_number(state, "base");
    uint64_t commit_d = cli_json_number(state, "commit_durable");
    printf("log            %" PRIu32 ", %s\n", entry->log, entry->name);
    cli_settings_print(common, entry);
    if (cli_json_number(placement, "sparse"))
        printf("sparse         yes\n");
    cli_tier_print(placement, state);
    cli_label_print(label);
    cli_placement_print(placement);
    if (state)
        printf("role here      %s, term %" PRIu64 ", worker %" PRIu64 "\n", cli_role(state),
               cli_json_number(state, "term"), cli_json_number(state, "worker"));
    else
        puts("role here      none: this node has no copy");
    uint64_t leader = cli_json_number(state ? state : placement, "leader");
    if (leader != 0)
        printf("leader         node %" PRIu64 "\n", leader);
    else
        printf("leader         none\n");
    if (!state)
        return;
    printf("holds          %s, positions %" PRIu64 " to %" PRIu64 "\n",
           cli_about_bytes(commit_d > base_pos ? commit_d - base_pos : 0, text), base_pos,
           commit_d);
    printf("next offset    %" PRIu64 "\n", cli_json_number(state, "next_offset"));
    printf("sessions       %" PRIu64 "\n", cli_json_number(state, "sessions"));
}

/* `state` is NULL for a log without a copy on this node. */
static void info_json(const struct cli_common *common, const struct leat_log_entry *entry,
                      const struct leat_log_label *label, const cJSON *state, const cJSON *view)
{
    const cJSON *placement = cli_view_log(view, entry->log);
    cJSON *object = state ? cJSON_Duplicate(state, true) : cJSON_CreateObject();
    if (state) {
        cJSON_DeleteItemFromObjectCaseSensitive(object, "session_rows");
        cli_add_number(object, "created_ns", entry->created_ns);
        log_allowed_json(common, object, entry);
        cli_placement_put(object, placement);
    } else {
        log_json(common, object, entry, placement);
        cJSON_AddStringToObject(object, "role", "none");
        cli_add_number(object, "leader", cli_json_number(placement, "leader"));
    }
    cli_add_label(object, label);
    cli_put_json(object);
}

int cli_log_info(int count, char **arguments)
{
    struct cli_common common = {.name = "log info", .help = info_help};
    const char *option = NULL;
    const struct cli_option options[] = {{"log", CLI_TEXT, &option, NULL}};
    struct leat_log_entry entry;
    cJSON *state = NULL;
    uint32_t log;
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code == CLI_OK)
        exit_code = log_entry(&common, log, &entry);
    struct leat_log_label label = {.size = sizeof(label)};
    int rc = exit_code == CLI_OK ? leat_log_label(common.socket, log, &label) : LEAT_OK;
    if (exit_code == CLI_OK)
        exit_code =
            rc == LEAT_OK ? cli_copy_state(&common, log, &state) : cli_fail_look(&common, rc);
    if (exit_code != CLI_OK)
        return exit_code;
    cJSON *view = cli_view_try(common.socket);
    if (common.json)
        info_json(&common, &entry, &label, state, view);
    else
        info_print(&common, &entry, &label, state, cli_view_log(view, log));
    cJSON_Delete(view);
    cJSON_Delete(state);
    return CLI_OK;
}

/* ---- configure, rm ---- */

int cli_log_configure(int count, char **arguments)
{
    struct cli_common common = {
        .name = "log configure", .help = configure_help, .changes_catalogue = true};
    const char *option = NULL;
    char explanation[512] = "";
    uint64_t bytes = 0, age_ns = 0, local_bytes = 0;
    bool has_local = false, has_bytes = false, has_age = false, force = false;
    struct leat_log_entry entry;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"retention-bytes", CLI_SIZE, &bytes, &has_bytes},
        {"retention-age", CLI_TIME, &age_ns, &has_age},
        {"force", CLI_FLAG, &force, NULL},
        {"local-bytes", CLI_SIZE, &local_bytes, &has_local},
    };
    int exit_code = cli_read(&common, options, 5, count, arguments);
    if (common.done)
        return exit_code;
    if (!has_bytes && !has_age && !has_local)
        return cli_usage(&common, "--local-bytes, --retention-bytes or --retention-age is missing");
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code == CLI_OK) /* the limit that is not given is written back */
        exit_code = cli_view_refresh_to_change(&common);
    if (exit_code == CLI_OK)
        exit_code = log_entry(&common, log, &entry);
    if (exit_code == CLI_OK && !force)
        exit_code = cli_guard_retention(&common, &entry, bytes, age_ns);
    if (exit_code == CLI_OK && has_local)
        exit_code = cli_tier_check_retention(&common, &entry, bytes);
    if (exit_code == CLI_OK && has_local)
        exit_code = cli_tier_set(&common, log, NULL, local_bytes);
    if (exit_code != CLI_OK)
        return exit_code;
    entry.retention_bytes = has_bytes ? bytes : entry.retention_bytes;
    entry.retention_ns = has_age ? age_ns : entry.retention_ns;
    int rc = leat_log_configure(common.socket, log, entry.retention_bytes, entry.retention_ns,
                                explanation, sizeof(explanation));
    char retention[80];
    if (rc == LEAT_OK)
        snprintf(explanation, sizeof(explanation), "log %s: retention %s%s", entry.name,
                 cli_retention_text(&entry, retention), has_local ? "; local bytes are set" : "");
    exit_code = cli_settled(&common, rc, explanation);
    return has_local ? cli_tier_conclude(&common, exit_code) : exit_code;
}

int cli_confirm_deletion(const struct cli_common *common, const char *name, const char *kind)
{
    char answer[16] = "";
    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return cli_usage(common, "this deletes all records of '%s': --yes confirms", name);
    fprintf(stderr, "delete %s %s and all its records on every node? [y/N] ", kind, name);
    if (!fgets(answer, sizeof(answer), stdin) || (answer[0] != 'y' && answer[0] != 'Y'))
        return cli_fail(CLI_FAILED, LEAT_EPERM, "%s: not confirmed, nothing was done",
                        common->name);
    return CLI_OK;
}

int cli_log_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "log rm", .help = rm_help, .changes_catalogue = true};
    const char *option = NULL;
    char explanation[512] = "";
    bool yes = false, force = false;
    struct leat_log_entry entry;
    uint32_t log;
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &option, NULL},
        {"yes", CLI_FLAG, &yes, NULL},
        {"force", CLI_FLAG, &force, NULL},
    };
    int exit_code = cli_read(&common, options, 3, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_only_log(&common, option, false, &log);
    if (exit_code == CLI_OK)
        exit_code = log_entry(&common, log, &entry);
    if (exit_code == CLI_OK && !yes && !force)
        exit_code = cli_confirm_deletion(&common, entry.name, "log");
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = (force ? leat_log_delete_forced : leat_log_delete)(common.socket, log, explanation,
                                                                sizeof(explanation));
    exit_code = cli_operated(&common, rc, explanation);
    if (rc == LEAT_EDEADLINE && !force)
        cli_warn(&common,
                 "log '%s' may refuse transactions from now on: run the command again, or add "
                 "--force if the log has no quorum or no disk space",
                 entry.name);
    return exit_code;
}
