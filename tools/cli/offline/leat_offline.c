/* SPDX-License-Identifier: Apache-2.0
 *
 * leat inspect and leat verify: a stopped node's data directory. Nothing is written.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/leat_cli.h"
#include "storage/inspect.h"

static const char inspect_help[] =
    "usage: leat inspect DIR [--identity] [--logs] [--votes] [--journal] [--segments]\n"
    "                    [--frames] [--json]\n"
    "\n"
    "Shows the contents of a stopped node's data directory, valid or not. Without a selection\n"
    "it shows everything except frames. Each line has a kind and its fields.\n"
    "\n"
    "  --logs  the number and name of each log, including deleted ones\n"
    "  --json  print each line as a JSON object with the same fields\n"
    "\n"
    "examples:\n"
    "  leat inspect data/node1 --journal\n"
    "  leat inspect data/node1 --frames --json | grep '\"type\":\"term\"'\n";

static const char verify_help[] =
    "usage: leat verify [--log LOG [--begin P] [--end P]] [--digest] [--json] DIR...\n"
    "       leat verify --transactions\n"
    "\n"
    "Checks every frame in the data directories of stopped nodes, and prints the intact range\n"
    "of each log. The exit code is 5 for corruption, for digests that differ, and for a log\n"
    "that some directories lack.\n"
    "\n"
    "  --digest            compare the CRC32C of the range that is committed in every DIR\n"
    "  --log LOG           only this log, by name or number\n"
    "  --begin P, --end P  the range of positions to digest\n"
    "  --json              print a JSON object for each log and directory\n"
    "  --transactions      compare the decisions of each transaction's logs, on a running node\n"
    "\n"
    "examples:\n"
    "  leat verify data/node1\n"
    "  leat verify --digest data/node1 data/node2 data/node3\n";

/* ---- inspect ---- */

static void put_waits(const char *line)
{
    fprintf(stderr, "leat: %s\n", line);
}

static void put_finding(void *context, const struct leat_finding *finding)
{
    const char *between = ": ";
    (void)context;
    fputs(finding->kind, stdout);
    for (unsigned i = 0; i < finding->field_count; i++) {
        const struct leat_field *field = &finding->fields[i];
        if (field->kind == LEAT_FIELD_FLAG && field->number == 0)
            continue;
        printf("%s%s", between, field->name);
        if (field->kind == LEAT_FIELD_NUMBER)
            printf(" %" PRIu64, field->number);
        else if (field->kind == LEAT_FIELD_TEXT)
            printf(" %s", field->text);
        between = ", ";
    }
    putchar('\n');
}

static void put_finding_json(void *context, const struct leat_finding *finding)
{
    (void)context;
    printf("{\"kind\":\"%s\"", finding->kind);
    for (unsigned i = 0; i < finding->field_count; i++) {
        const struct leat_field *field = &finding->fields[i];
        printf(",\"%s\":", field->name);
        if (field->kind == LEAT_FIELD_NUMBER)
            printf("%" PRIu64, field->number);
        else if (field->kind == LEAT_FIELD_TEXT)
            cli_put_json_text((const uint8_t *)field->text, strlen(field->text));
        else
            fputs(field->number ? "true" : "false", stdout);
    }
    puts("}");
}

int cli_inspect(int count, char **arguments)
{
    struct cli_common common = {.name = "inspect", .help = inspect_help, .offline = true};
    bool parts[6] = {false};
    static const unsigned flags[6] = {LEAT_INSPECT_IDENTITY, LEAT_INSPECT_LOGS,
                                      LEAT_INSPECT_VOTES,    LEAT_INSPECT_JOURNAL,
                                      LEAT_INSPECT_SEGMENTS, LEAT_INSPECT_FRAMES};
    const struct cli_option options[] = {
        {"identity", CLI_FLAG, &parts[0], NULL}, {"logs", CLI_FLAG, &parts[1], NULL},
        {"votes", CLI_FLAG, &parts[2], NULL},    {"journal", CLI_FLAG, &parts[3], NULL},
        {"segments", CLI_FLAG, &parts[4], NULL}, {"frames", CLI_FLAG, &parts[5], NULL},
    };
    unsigned what = 0;
    char error[512] = "";
    int exit_code = cli_read(&common, options, 6, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DIR is missing, expected a node's data directory");
    if (common.operand_count > 1)
        return cli_operands_at_most(&common, 1, "one DIR");
    for (unsigned i = 0; i < 6; i++)
        what |= parts[i] ? flags[i] : 0;
    if (what == 0)
        what = LEAT_INSPECT_IDENTITY | LEAT_INSPECT_LOGS | LEAT_INSPECT_VOTES |
               LEAT_INSPECT_JOURNAL | LEAT_INSPECT_SEGMENTS;
    int rc = leat_inspect(common.operands[0], what, common.json ? put_finding_json : put_finding,
                          NULL, put_waits, error, sizeof(error));
    if (rc == LEAT_OK)
        return CLI_OK;
    exit_code = cli_exit_for(rc) == CLI_DAMAGE ? CLI_DAMAGE : CLI_FAILED;
    return cli_fail(exit_code, rc, "%s", error[0] ? error : leat_error_text(rc));
}

/* ---- verify ---- */

/* A log over all directories. */
struct verify_log {
    uint32_t log_id;
    char name[LEAT_LOG_NAME_BYTES];
    bool left_out;               /* of the digests: damaged, or nothing in common */
    uint64_t begin_pos, end_pos; /* committed in all that hold it; then what is digested */
    unsigned holder_count, digest_count;
    uint32_t crc;
    bool differs;
    uint64_t placement_age; /* of `replicas`: orders the placements that the directories know */
    char replicas[96];      /* node ids, each between commas; empty: the founders */
};

struct verify {
    const char *log; /* the only one: name or number; NULL: all */
    bool json, digest, has_begin, has_end;
    uint64_t begin_pos, end_pos;
    struct verify_log *logs;
    size_t log_count;
    const char *directory;    /* the present one */
    unsigned found;           /* logs in it */
    bool digesting;           /* the second time over */
    bool misnamed;            /* a directory is none of a node */
    char cluster[48];         /* of the directory that was looked at last */
    uint32_t *node_ids;       /* of each directory */
    uint32_t last_founder_id; /* every later node has a higher id */
    int place;                /* of the present directory */
    int exit_code;
};

static struct verify_log *verify_log_of(struct verify *verify, uint32_t log_id)
{
    for (size_t i = 0; i < verify->log_count; i++) {
        if (verify->logs[i].log_id == log_id)
            return &verify->logs[i];
    }
    struct verify_log *logs =
        realloc(verify->logs, (verify->log_count + 1) * sizeof(*verify->logs));
    if (!logs)
        exit(cli_fail(CLI_FAILED, LEAT_ENOMEM, "no memory for the list of logs"));
    verify->logs = logs;
    logs[verify->log_count] = (struct verify_log){.log_id = log_id, .end_pos = UINT64_MAX};
    return &logs[verify->log_count++];
}

static struct leat_field finding_field(const struct leat_finding *finding, const char *name)
{
    for (unsigned i = 0; i < finding->field_count; i++) {
        if (strcmp(finding->fields[i].name, name) == 0)
            return finding->fields[i];
    }
    return (struct leat_field){.text = ""};
}

/* Whose the directory is, and the name and the newest placement of each log. */
static void verify_name(void *context, const struct leat_finding *finding)
{
    struct verify *verify = context;
    if (strcmp(finding->kind, "identity") == 0) {
        snprintf(verify->cluster, sizeof(verify->cluster), "%s",
                 finding_field(finding, "cluster").text);
        verify->node_ids[verify->place] = (uint32_t)finding_field(finding, "node").number;
        return;
    }
    struct verify_log *log = verify_log_of(verify, (uint32_t)finding_field(finding, "log").number);
    if (strcmp(finding->kind, "placement") != 0) {
        snprintf(log->name, sizeof(log->name), "%s", finding_field(finding, "name").text);
        return;
    }
    uint64_t age =
        2 * finding_field(finding, "version").number + !finding_field(finding, "moving").number;
    if (age < log->placement_age)
        return;
    log->placement_age = age;
    snprintf(log->replicas, sizeof(log->replicas), ",%s,", finding_field(finding, "replicas").text);
}

/* A mirror or a learner is verified, but not compared: it may hold any part of the log. */
static bool verify_is_replica(const struct verify *verify, const struct verify_log *log, int place)
{
    char id[16];
    snprintf(id, sizeof(id), ",%" PRIu32 ",", verify->node_ids[place]);
    return log->replicas[0] == 0 ? verify->node_ids[place] <= verify->last_founder_id
                                 : strstr(log->replicas, id) != NULL;
}

static bool verify_wants(void *context, uint32_t log_id, struct leat_digest_range *ret_range)
{
    struct verify *verify = context;
    const struct verify_log *log = verify_log_of(verify, log_id);
    uint64_t number;
    bool chosen = !verify->log || strcmp(verify->log, log->name) == 0 ||
                  (cli_number(verify->log, UINT32_MAX, &number) && number == log_id);
    *ret_range = (struct leat_digest_range){0, 0}; /* frames are checked by their own CRCs */
    if (verify->digesting)
        *ret_range = (struct leat_digest_range){log->begin_pos, log->end_pos};
    return chosen && !(verify->digesting &&
                       (log->left_out || !verify_is_replica(verify, log, verify->place)));
}

/* What each object and line begins with. */
static cJSON *verify_object(const struct verify *verify, const struct verify_log *log)
{
    cJSON *object = cJSON_CreateObject();
    if (verify->directory)
        cJSON_AddStringToObject(object, "directory", verify->directory);
    if (log) {
        cli_add_number(object, "log", log->log_id);
        cJSON_AddStringToObject(object, "name", log->name);
    }
    return object;
}

/* There may be many: each has its line, and with --json its object. `log` NULL: the directory as a
 * whole. */
static void verify_fail(struct verify *verify, const struct verify_log *log, int exit_code,
                        int error, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (verify->json) {
        cJSON *object = verify_object(verify, log);
        cli_add_failure(object, error, text);
        cli_put_json(object);
    }
    cli_say(exit_code, "%s", text);
    if (exit_code > verify->exit_code) /* damage is the worst */
        verify->exit_code = exit_code;
}

static void put_log(const struct verify *verify, const struct verify_log *log)
{
    printf("%s: log %" PRIu32 "%s%s", verify->directory, log->log_id, log->name[0] ? ", " : "",
           log->name);
}

static void verify_damage(struct verify *verify, const struct verify_log *log, int rc,
                          const char *why)
{
    bool damage = rc == LEAT_ECORRUPT || rc == LEAT_ECHAIN || rc == LEAT_EVOTES;
    why = why[0] ? why : leat_error_text(rc);
    bool named = strncmp(why, verify->directory, strlen(verify->directory)) == 0;
    verify->misnamed |= !damage && !log;
    verify_fail(verify, log, damage ? CLI_DAMAGE : CLI_FAILED, rc, "%s%s%s",
                named ? "" : verify->directory, named ? "" : ": ", why);
}

static void verify_intact(const struct verify *verify, const struct verify_log *log,
                          const struct leat_digest *digest)
{
    if (!verify->json) {
        put_log(verify, log);
        printf(", intact from %" PRIu64 " to %" PRIu64 ", %" PRIu64
               " records, durable commit known %" PRIu64 "\n",
               digest->begin_pos, digest->end_pos, digest->records, digest->commit_d);
        if (digest->uncertain)
            fprintf(stderr,
                    "leat verify: warning: %s: log %" PRIu32
                    " is uncertain: the newest journal record may be torn or lost\n",
                    verify->directory, digest->log_id);
        return;
    }
    cJSON *object = verify_object(verify, log);
    cli_add_number(object, "begin", digest->begin_pos);
    cli_add_number(object, "end", digest->end_pos);
    cli_add_number(object, "records", digest->records);
    cli_add_number(object, "commit_durable", digest->commit_d);
    cJSON_AddBoolToObject(object, "uncertain", digest->uncertain);
    cli_put_json(object);
}

static void verify_digest(const struct verify *verify, struct verify_log *log, uint32_t crc)
{
    char text[9];
    log->differs |= log->digest_count > 0 && crc != log->crc;
    log->crc = crc;
    log->digest_count++;
    snprintf(text, sizeof(text), "%08" PRIx32, crc);
    if (!verify->json) {
        put_log(verify, log);
        printf(", [%" PRIu64 ", %" PRIu64 ") crc32c %s\n", log->begin_pos, log->end_pos, text);
        return;
    }
    cJSON *object = verify_object(verify, log);
    cli_add_number(object, "begin", log->begin_pos);
    cli_add_number(object, "end", log->end_pos);
    cJSON_AddStringToObject(object, "crc32c", text);
    cli_put_json(object);
}

static void verify_found(void *context, const struct leat_digest *digest, int error,
                         const char *why)
{
    struct verify *verify = context;
    struct verify_log *log = verify_log_of(verify, digest->log_id);
    verify->found++;
    if (error != LEAT_OK) {
        log->left_out = true;
        verify_damage(verify, log, error, why);
    } else if (verify->digesting) {
        verify_digest(verify, log, digest->crc);
    } else {
        verify_intact(verify, log, digest);
        if (!verify_is_replica(verify, log, verify->place))
            return;
        log->begin_pos = digest->begin_pos > log->begin_pos ? digest->begin_pos : log->begin_pos;
        log->end_pos = digest->commit_d < log->end_pos ? digest->commit_d : log->end_pos;
        log->holder_count++;
    }
}

static void verify_directories(struct verify *verify, char **directories, int count)
{
    const struct leat_verification verification = {verify, verify_wants, verify_found, NULL};
    for (int i = 0; i < count; i++) {
        char error[512] = "";
        verify->directory = directories[i];
        verify->place = i;
        struct leat_identity identity;
        if (leat_inspect_identity(directories[i], &identity, error, sizeof(error)) == LEAT_OK)
            verify->last_founder_id = identity.member_ids[identity.member_count - 1];
        verify->found = 0;
        int rc = leat_verify(directories[i], &verification, error, sizeof(error));
        if (rc != LEAT_OK && !verify->digesting) /* or it was said */
            verify_damage(verify, NULL, rc, error);
        else if (rc == LEAT_OK && verify->log && verify->found == 0 && !verify->digesting)
            verify_fail(verify, NULL, CLI_FAILED, LEAT_ENOLOG, "%s holds no log %s", directories[i],
                        verify->log);
    }
    verify->directory = NULL;
}

/* What of a log is digested; without anything it is left out. */
static void verify_range(struct verify *verify, struct verify_log *log)
{
    if (log->holder_count == 0 || log->left_out) {
        log->left_out = true;
        return;
    }
    bool outside = (verify->has_begin && verify->begin_pos < log->begin_pos) ||
                   (verify->has_end && verify->end_pos > log->end_pos);
    if (outside)
        verify_fail(
            verify, log, CLI_FAILED, LEAT_EINVAL,
            "log %" PRIu32
            ": --begin and --end must lie in the range committed in all directories, [%" PRIu64
            ", %" PRIu64 ")",
            log->log_id, log->begin_pos, log->end_pos);
    log->begin_pos = verify->has_begin ? verify->begin_pos : log->begin_pos;
    log->end_pos = verify->has_end ? verify->end_pos : log->end_pos;
    log->left_out = outside || log->begin_pos > log->end_pos;
    if (log->left_out && !outside)
        verify_fail(verify, log, CLI_FAILED, LEAT_ENOTFOUND,
                    "log %" PRIu32 ": the directories hold no committed range in common",
                    log->log_id);
}

static void verify_verdict(const struct verify *verify, const struct verify_log *log)
{
    if (verify->json) {
        cJSON *object = verify_object(verify, log);
        cJSON_AddBoolToObject(object, "equal", !log->differs);
        cli_put_json(object);
    } else if (!log->differs) {
        printf("log %" PRIu32 "%s%s: equal in %u directories from %" PRIu64 " to %" PRIu64 "\n",
               log->log_id, log->name[0] ? ", " : "", log->name, log->digest_count, log->begin_pos,
               log->end_pos);
    }
}

static void verify_digests(struct verify *verify, char **directories, int count)
{
    for (size_t i = 0; i < verify->log_count; i++)
        verify_range(verify, &verify->logs[i]);
    verify->digesting = true;
    verify_directories(verify, directories, count);
    for (size_t i = 0; i < verify->log_count; i++) {
        const struct verify_log *log = &verify->logs[i];
        int expected = 0;
        for (int place = 0; place < count; place++)
            expected += verify_is_replica(verify, log, place);
        if (log->digest_count > 0 && log->holder_count < (unsigned)expected)
            verify_fail(verify, log, CLI_DAMAGE, LEAT_ENOLOG,
                        "log %" PRIu32 ": %u of %d directories hold it: was it created or deleted "
                        "while the other nodes were down?",
                        log->log_id, log->holder_count, expected);
        if (log->differs)
            verify_fail(verify, log, CLI_DAMAGE, LEAT_ECORRUPT,
                        "log %" PRIu32 ": the digests differ", log->log_id);
        if (log->digest_count > 1)
            verify_verdict(verify, log);
    }
}

/* A directory is equal to itself: that would say nothing of the other replicas. */
static int verify_twice(char **directories, int count)
{
    struct stat first, second;
    for (int i = 0; i < count; i++) {
        for (int j = 0; j < i; j++) {
            if (stat(directories[j], &first) == 0 && stat(directories[i], &second) == 0 &&
                first.st_dev == second.st_dev && first.st_ino == second.st_ino)
                return cli_fail(CLI_USAGE, LEAT_EINVAL,
                                "%s and %s are the same directory: give each replica once",
                                directories[j], directories[i]);
        }
    }
    return CLI_OK;
}

/* Reads names and clusters; what is wrong with a directory is told later. CLI_OK, or an exit code
 * after its line. */
static int verify_look(struct verify *verify, char **directories, int count)
{
    char first[sizeof(verify->cluster)] = "", error[512];
    for (int i = 0; i < count; i++) {
        verify->cluster[0] = 0;
        verify->place = i;
        (void)leat_inspect(directories[i], LEAT_INSPECT_IDENTITY | LEAT_INSPECT_LOGS, verify_name,
                           verify, put_waits, error, sizeof(error));
        if (i == 0)
            memcpy(first, verify->cluster, sizeof(first));
        else if (verify->digest && first[0] && verify->cluster[0] &&
                 strcmp(first, verify->cluster) != 0)
            return cli_fail(CLI_FAILED, LEAT_ECLUSTER,
                            "%s belongs to cluster %s and %s to cluster %s, expected one cluster",
                            directories[0], first, directories[i], verify->cluster);
    }
    return CLI_OK;
}

int cli_verify(int count, char **arguments)
{
    struct cli_common common = {.name = "verify", .help = verify_help, .offline = true};
    struct verify verify = {.exit_code = CLI_OK};
    const struct cli_option options[] = {
        {"log", CLI_TEXT, &verify.log, NULL},
        {"digest", CLI_FLAG, &verify.digest, NULL},
        {"begin", CLI_NUMBER, &verify.begin_pos, &verify.has_begin},
        {"end", CLI_NUMBER, &verify.end_pos, &verify.has_end},
    };
    if (cli_asks_for("--transactions", NULL, count, arguments))
        return cli_verify_transactions(count, arguments);
    int exit_code = cli_read(&common, options, 4, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count == 0)
        return cli_usage(&common, "DIR is missing, expected one or more data directories");
    if ((verify.has_begin || verify.has_end) && !(verify.log && verify.digest))
        return cli_usage(&common, "--begin and --end require --digest and --log");
    verify.json = common.json;
    verify.node_ids = calloc((size_t)common.operand_count, sizeof(*verify.node_ids));
    if (!verify.node_ids)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "out of memory");
    if (verify.digest)
        exit_code = verify_twice(common.operands, common.operand_count);
    if (exit_code == CLI_OK)
        exit_code = verify_look(&verify, common.operands, common.operand_count);
    if (exit_code != CLI_OK) {
        free(verify.logs);
        free(verify.node_ids);
        return exit_code;
    }
    verify_directories(&verify, common.operands, common.operand_count);
    if (verify.digest && !verify.misnamed)
        verify_digests(&verify, common.operands, common.operand_count);
    free(verify.logs);
    free(verify.node_ids);
    return verify.exit_code;
}
