/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service ls and info, and the services in leat health.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/layout/membership.h"
#include "health/service.h"
#include "protocol/members.h"
#include "service/service.h"

#define LOOK_NS (3 * SECOND)

static const char ls_help[] =
    "usage: leat service ls [--names] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the services. STATE is running, stopped, or the first problem that leat health shows.\n"
    "\n"
    "  --names  print only the names\n"
    "\n"
    "example:\n"
    "  leat service ls\n";

static const char info_help[] =
    "usage: leat service info NAME [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Shows a service's settings, problems, speed, processes, snapshots and skipped commands.\n"
    "The speed is that of the last 10 s. A latency runs from a command's arrival at the leader\n"
    "until a process has its reply. The senior is the process that has held its state longest.\n"
    "\n"
    "example:\n"
    "  leat service info exchange\n";

static const char *const roles[] = {"loading", "standby", "publisher", "halted"};

static struct survey survey;

static cJSON *row_add(cJSON *array)
{
    cJSON *row = cJSON_CreateObject();
    cJSON_AddItemToArray(array, row);
    return row;
}

static void problems_add(cJSON *array, const char *name)
{
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++) {
        if (!survey.problems[i][0])
            continue;
        cJSON *row = row_add(array);
        char *text = survey.problems[i]; /* a program's own words may be any bytes */
        bool is_text = cli_is_utf8((const uint8_t *)text, strlen(text));
        for (; *text && !is_text; text++) {
            if (*text & 0x80)
                *text = '?';
        }
        cJSON_AddStringToObject(row, "name", name);
        cJSON_AddStringToObject(row, "problem", survey_words[i]);
        cJSON_AddStringToObject(row, "text", survey.problems[i]);
        if (survey.faults[i])
            cli_add_number(row, "offset", survey.faults[i]->offset);
    }
}

static const char *state_word(void)
{
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++) {
        if (survey.problems[i][0])
            return survey_words[i];
    }
    return survey.processes > 0 ? "running" : "stopped";
}

static void summary_add(cJSON *object, const char *name, bool is_known)
{
    cJSON_AddStringToObject(object, "name", name);
    cJSON_AddStringToObject(object, "state", state_word());
    problems_add(cJSON_AddArrayToObject(object, "problems"), name);
    if (!is_known)
        return;
    cli_add_number(object, "process_count", survey.processes);
    cli_add_number(object, "version", survey.version);
    cli_add_number(object, "format", survey.format);
    cli_add_number(object, "offset", survey.offset);
    cli_add_number(object, "lag_ns", survey.lag_ns);
}

/* ---- leat health ---- */

/* Logs without a leader are reported as such. Services that the user may not read are left out. */
int cli_service_health(const struct cli_common *common, const cJSON *view, cJSON *report)
{
    cJSON *array = cJSON_AddArrayToObject(report, "services");
    struct listed_service *services;
    size_t count;
    int rc = survey_list(common->socket, &services, &count);
    if (rc != LEAT_OK) /* the report's problems are the better explanation */
        return cli_json_number(report, "healthy") ? cli_fail_look(common, rc) : CLI_OK;
    for (size_t i = 0; i < count && !cli_interrupted; i++) {
        uint32_t control = services[i].logs[STORE_CTL].log;
        if (control != 0 && cli_lacks_leader(view, control))
            continue;
        if (health_survey(&survey, common->socket, &services[i], report, LOOK_NS) != LEAT_EACCESS)
            problems_add(array, services[i].name);
        store_close(&survey.store);
    }
    free(services);
    if (cJSON_GetArraySize(array) > 0)
        cJSON_ReplaceItemInObject(report, "healthy", cJSON_CreateFalse());
    return cli_interrupted ? CLI_INTERRUPTED : CLI_OK;
}

void cli_service_health_print(const cJSON *report)
{
    const cJSON *row;
    cJSON_ArrayForEach(row, cJSON_GetObjectItemCaseSensitive(report, "services"))
    {
        printf("%-17s service %s: ", cli_json_string(row, "problem"), cli_json_string(row, "name"));
        cli_put_text(cli_json_string(row, "text"));
        putchar('\n');
    }
}

/* ---- ls ---- */

static void list_print(const cJSON *rows)
{
    char texts[3][24];
    int width = cli_widest(rows, "name", 12);
    const cJSON *row;
    printf("%-*s  %-12s  PROCESSES  VERSION  %12s\n", width, "NAME", "STATE", "OFFSET");
    cJSON_ArrayForEach(row, rows)
    {
        printf("%-*s  %-12s  %9s  %7s  %12s\n", width, cli_json_string(row, "name"),
               cli_json_string(row, "state"), cli_number_text(row, "process_count", texts[0]),
               cli_number_text(row, "version", texts[1]), cli_number_text(row, "offset", texts[2]));
    }
}

int cli_service_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "service ls", .help = ls_help};
    struct listed_service *services;
    size_t service_count;
    bool names = false;
    const struct cli_option options[] = {{"names", CLI_FLAG, &names, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done || (exit_code = cli_operands_at_most(&common, 0, "only options")) != CLI_OK)
        return exit_code;
    service_end_on_signal();
    int rc = survey_list(common.socket, &services, &service_count);
    if (rc != LEAT_OK)
        return cli_fail_look(&common, rc);
    cJSON *root = cJSON_CreateObject(), *rows = cJSON_AddArrayToObject(root, "services");
    cJSON *report = health_ask(common.socket);
    for (size_t i = 0; i < service_count; i++) {
        if (names && !common.json) {
            puts(services[i].name);
            continue;
        }
        rc = health_survey(&survey, common.socket, &services[i], report, LOOK_NS);
        summary_add(row_add(rows), services[i].name, rc == LEAT_OK);
        store_close(&survey.store);
    }
    if (!common.json && !names)
        list_print(rows);
    (common.json ? cli_put_json : cJSON_Delete)(root);
    cJSON_Delete(report);
    free(services);
    return CLI_OK;
}

/* ---- info ---- */

static uint64_t snapshot_bytes(const struct control *control)
{
    return control->snapshot_bytes != 0 ? control->snapshot_bytes : SNAPSHOT_BYTES;
}

/* A grant on the commands, in the words of leat service allow. */
static const char *grant_text(const struct leat_grant *grant, char text[112])
{
    char who[96];
    (void)snprintf(
        text, 112, "%s:%s",
        cli_grant_text(&(struct leat_grant){.grantee = grant->grantee, .id = grant->id}, who),
        grant->may & LEAT_MAY_ADMIN    ? "serve"
        : grant->may & LEAT_MAY_APPEND ? "call"
        : grant->may & LEAT_MAY_INVOKE ? "invoke"
                                       : "read");
    return text;
}

/* NULL: the record's own input is skipped. */
static const char *skipped_word(const struct amendment *amendment)
{
    return amendment->input_kind == 0                  ? NULL
           : amendment->input_kind == LEAT_INPUT_TIMER ? "timer"
                                                       : "session";
}

static void control_add(cJSON *root, const struct control *control)
{
    cJSON *rows = cJSON_AddArrayToObject(root, "processes");
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &control->members[i];
        if (!survey_process_runs(&survey, member))
            continue;
        cJSON *row = row_add(rows);
        cJSON_AddStringToObject(row, "host", member->host);
        cli_add_number(row, "pid", member->pid);
        cJSON_AddStringToObject(row, "role", roles[member->role]);
        cJSON_AddBoolToObject(row, "senior", member == control_senior(control, survey.now_ns));
        cli_add_number(row, "offset", member->offset);
        cli_add_number(row, "lag_ns", member_lag_ns(member));
        cli_add_number(row, "version", member->version);
        cli_add_number(row, "version_max", member->version_max);
        cli_add_number(row, "sessions", member->sessions);
        cli_add_number(row, "timers", member->timers);
        cli_service_figures_add(row, &member->figures);
    }
    rows = cJSON_AddArrayToObject(root, "snapshots");
    for (uint64_t i = 0; i < control->snapshot_count; i++) {
        const struct snapshot *snapshot = &control->snapshots[i];
        cJSON *row = row_add(rows);
        cli_add_number(row, "offset", snapshot->progress.offset);
        cli_add_number(row, "output_offset", snapshot->progress.output_offset);
        cli_add_number(row, "time_ns", snapshot->progress.time_ns);
        cli_add_number(row, "version", snapshot->progress.version);
        cli_add_number(row, "bytes", snapshot->bytes);
        cJSON_AddBoolToObject(row, "loaded", snapshot->was_loaded != 0);
        cJSON_AddBoolToObject(row, "suspect", snapshot->suspicion != SUSPICION_NONE);
    }
    cJSON *skipped = cJSON_AddArrayToObject(root, "skipped");
    cJSON *voided = cJSON_AddArrayToObject(root, "void_output");
    for (uint64_t i = 0; i < control->amendments.count; i++) {
        const struct amendment *amendment = &control->amendments.items[i];
        cJSON *row = row_add(amendment->kind == AMEND_SKIP ? skipped : voided);
        cli_add_number(row, "offset", amendment->offset);
        if (skipped_word(amendment))
            cli_add_number(row, skipped_word(amendment), amendment->input_id);
        if (amendment->kind == AMEND_JUMP)
            cli_add_number(row, "next_offset", amendment->value);
    }
}

static void info_json(const struct cli_common *common, const struct listed_service *service,
                      const uint64_t ends[2])
{
    const struct control *control = &survey.store.control;
    const struct leat_log_entry *commands = &service->logs[STORE_IN];
    cJSON *root = cJSON_CreateObject();
    char text[112];
    summary_add(root, service->name, true);
    cli_add_number(root, "commands", ends[STORE_IN]);
    cli_add_number(root, "outputs", ends[STORE_OUT]);
    cli_service_figures_add(root, &survey.figures);
    cli_add_number(root, "retention_bytes", control->retention_bytes);
    cli_add_number(root, "retention_ns", control->retention_ns);
    cli_add_number(root, "snapshot_bytes", snapshot_bytes(control));
    cli_add_number(root, "snapshot_age_ns", control_snapshot_age_ns(control));
    cli_add_number(root, "output_retention_bytes", service->logs[STORE_OUT].retention_bytes);
    cli_add_number(root, "output_retention_ns", service->logs[STORE_OUT].retention_ns);
    cli_add_number(root, "size_limit", commands->retention_bytes);
    cli_add_number(root, "owner_uid", commands->owner_uid);
    cJSON *grants = cJSON_AddArrayToObject(root, "grants");
    unsigned count;
    const struct leat_grant *all = cli_log_grants(common, commands, &count);
    for (unsigned i = 0; i < count; i++) {
        if (all[i].grantee != LEAT_GRANT_NOBODY)
            cJSON_AddItemToArray(grants, cJSON_CreateString(grant_text(&all[i], text)));
    }
    control_add(root, control);
    cli_put_json(root);
}

static void control_print(const struct control *control)
{
    char texts[2][32];
    for (uint64_t i = 0; i < control->amendments.count; i++) {
        const struct amendment *amendment = &control->amendments.items[i];
        if (amendment->kind == AMEND_SKIP)
            printf(skipped_word(amendment) ? "skipped        offset %" PRIu64 ", %s %" PRIu64 "\n"
                                           : "skipped        offset %" PRIu64 "\n",
                   amendment->offset, skipped_word(amendment), amendment->input_id);
        else
            printf("void output    offsets %" PRIu64 " to %" PRIu64 "\n", amendment->offset,
                   amendment->value - 1);
    }
    if (survey.processes > 0)
        printf("\n    PID  ROLE             OFFSET       LAG  MAX VERSION  SESSIONS    TIMERS  "
               "  BUSY  HOST\n");
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &control->members[i];
        if (!survey_process_runs(&survey, member))
            continue;
        printf("%7" PRIu32 "  %-9s  %12" PRIu64 "  %8s  %11" PRIu64 "  %8" PRIu32 "  %8" PRIu32
               "  %6s  ",
               member->pid, roles[member->role], member->offset,
               cli_about_ns(member_lag_ns(member), texts[0]), member->version_max, member->sessions,
               member->timers, service_busy_text(&member->figures, texts[1]));
        cli_put_text(member->host);
        puts(member == control_senior(control, survey.now_ns) ? " (senior)" : "");
    }
    if (control->snapshot_count > 0)
        printf("\n    SNAPSHOT  TIME                        SIZE  VERSION  LOADED\n");
    for (uint64_t i = 0; i < control->snapshot_count; i++) {
        const struct snapshot *snapshot = &control->snapshots[i];
        printf("%12" PRIu64 "  %s  %10s  %7" PRIu64 "  %s\n", snapshot->progress.offset,
               cli_date_text(snapshot->progress.time_ns, texts[0]),
               cli_about_bytes(snapshot->bytes, texts[1]), snapshot->progress.version,
               snapshot->suspicion != SUSPICION_NONE ? "suspect"
               : snapshot->was_loaded                ? "yes"
                                                     : "no");
    }
}

static void info_print(const struct cli_common *common, const struct listed_service *service,
                       const uint64_t ends[2])
{
    const struct control *control = &survey.store.control;
    const struct leat_log_entry *commands = &service->logs[STORE_IN];
    const struct leat_log_entry kept = {.retention_bytes = control->retention_bytes,
                                        .retention_ns = control->retention_ns};
    char text[112];
    printf("service        %s\nstate          %s\n", service->name, state_word());
    for (unsigned i = 0; i < SURVEY_PROBLEMS; i++) {
        if (!survey.problems[i][0])
            continue;
        printf("%-14s ", survey_words[i]);
        cli_put_text(survey.problems[i]);
        putchar('\n');
    }
    printf("version        %" PRIu64 "\n", survey.version);
    printf("format         %" PRIu64 "\n", survey.format);
    printf("inputs         %" PRIu64 " records, with keepalives; retention %s\n", ends[STORE_IN],
           cli_retention_text(&kept, text));
    printf("outputs        %" PRIu64 " records; retention %s\n", ends[STORE_OUT],
           cli_retention_text(&service->logs[STORE_OUT], text));
    printf("snapshots      after %s of commands",
           leat_size_text(control_snapshot_bytes(control), text));
    if (control_snapshot_age_ns(control) != 0)
        printf(", or after %s", cli_about_ns(control_snapshot_age_ns(control), text));
    putchar('\n');
    if (commands->retention_bytes != 0)
        printf("size limit     %s\n", leat_size_text(commands->retention_bytes, text));
    printf("owner          %" PRIu32 "\n", commands->owner_uid);
    unsigned count;
    const struct leat_grant *all = cli_log_grants(common, commands, &count);
    for (unsigned i = 0; i < count; i++) {
        if (all[i].grantee != LEAT_GRANT_NOBODY)
            printf("grant          %s\n", grant_text(&all[i], text));
    }
    service_figures_print(&survey);
    control_print(control);
}

int cli_service_info(int count, char **arguments)
{
    struct cli_common common = {.name = "service info", .help = info_help};
    struct listed_service service;
    uint64_t ends[2];
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done || (exit_code = cli_name_operand(&common)) != CLI_OK ||
        (exit_code = service_find(&common, &service)) != CLI_OK)
        return exit_code;
    service_end_on_signal();
    cJSON *report = health_ask(common.socket);
    int rc = health_survey(&survey, common.socket, &service, report, SERVICE_STEP_NS / 3);
    cJSON_Delete(report);
    if (rc == LEAT_OK)
        rc = store_end(&survey.store, STORE_OUT, &ends[STORE_OUT]);
    if (rc == LEAT_OK)
        rc = store_end(&survey.store, STORE_IN, &ends[STORE_IN]);
    if (rc == LEAT_OK)
        (common.json ? info_json : info_print)(&common, &service, ends);
    store_close(&survey.store);
    return rc == LEAT_OK ? CLI_OK : service_fail(&common, rc, survey.store.why);
}
