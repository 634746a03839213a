/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service create, configure, allow and rm. create and rm go through the topics in the same
 * order, so what is left tells which was interrupted. The first control record ends a creation.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/layout/small_arenas.h"
#include "client/catalogue.h"
#include "leat/admin.h"
#include "service/service.h"

#define MIB               (UINT64_C(1) << 20)
#define SEGMENT_BYTES_MIN (4 * MIB) /* for entries of 1 MiB */
#define NAME_LENGTH_MAX   (LEAT_TITLE_LENGTH_MAX - strlen(".snap"))

#define SETTINGS_HELP                                                                              \
    "  --retention-bytes SIZE  trim the commands above this size, as far as snapshots allow\n"     \
    "  --retention-age TIME    the same for commands older than this\n"                            \
    "  --snapshot-bytes SIZE   commands between two snapshots, at least [64MiB]\n"                 \
    "  --snapshot-age TIME     new commands get a snapshot after this time [a quarter of\n"        \
    "                          --retention-age]\n"                                                 \
    "  --output-retention-bytes SIZE  trim the output above this size\n"                           \
    "  --output-retention-age TIME    trim output older than this\n"                               \
    "  --size-limit SIZE       appends wait while the commands or the snapshots exceed this;\n"    \
    "                          a user under quotas.disk needs one\n"

static const char create_help[] =
    "usage: leat service create NAME [OPTION...]\n"
    "\n"
    "Creates a replicated service: the topics NAME.in, NAME.out, NAME.snap and NAME.ctl. By\n"
    "default it keeps all commands and output. Run the command again to complete an\n"
    "interrupted one.\n"
    "\n"
    "  --replicas N            1, 3, 5 or 7 [as for leat topic create]\n"
    "  --segment SIZE          file size of the commands and the output: 4MiB to 1GiB [16MiB]\n"
    "  --arena SIZE            memory of each of their replicas [four segments]\n" SETTINGS_HELP
    "  --allow GRANT,...       who else may use it: see leat service allow [nobody]\n"
    "  --timeout TIME          [2m]\n"
    "\n"
    "example:\n"
    "  leat service create exchange --retention-age 30d --allow group:traders:call\n";

static const char configure_help[] =
    "usage: leat service configure NAME OPTION...\n"
    "\n"
    "Changes the given settings of a service. 0 removes a limit.\n"
    "\n" SETTINGS_HELP "\n"
    "example:\n"
    "  leat service configure exchange --retention-bytes 100GiB --output-retention-age 7d\n";

static const char allow_help[] =
    "usage: leat service allow NAME GRANT... [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Sets who may use a service besides its owner, the nodes' user and root. The grants, at most\n"
    "32, replace all earlier ones. 'nobody' removes all grants. For more users, allow a group.\n"
    "Or give 'everyone:invoke', which allows every login of the gateways.\n"
    "\n"
    "  GRANT  WHO:RIGHT\n"
    "  WHO    user:NAME, group:NAME, or everyone\n"
    "  RIGHT  invoke  call and query through leat-grpc, and get only one's own replies and events\n"
    "         call    send commands, and read all commands and all output\n"
    "         read    read everything, as a replay or a backup does\n"
    "         serve   run its processes, and do all that the owner may; up to four users\n"
    "\n"
    "example:\n"
    "  leat service allow exchange group:traders:call user:engine:serve\n";

static const char rm_help[] =
    "usage: leat service rm NAME [-y | --yes] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Permanently deletes a service with its commands, output and snapshots. Its processes stop.\n"
    "On a terminal it asks for confirmation. Elsewhere --yes is required.\n"
    "\n"
    "example:\n"
    "  leat service rm exchange --yes\n";

static struct store store;

static struct leat_topic_info topic_of(const char *name, enum store_log log,
                                       const struct leat_log_entry *settings)
{
    struct leat_topic_info topic = {.size = sizeof(topic),
                                    .flags = (uint32_t)LEAT_TOPIC_COMMANDS << log,
                                    .partitions = 1,
                                    .settings = *settings};
    (void)snprintf(topic.name, sizeof(topic.name), "%.249s%s", name, store_suffixes[log]);
    return topic;
}

static int change_fail(const struct cli_common *common, int rc, const char *why, bool has_begun)
{
    int exit_code = cli_settled(common, rc, why);
    if (!has_begun && exit_code != CLI_UNKNOWN)
        return exit_code;
    return cli_say(exit_code == CLI_UNKNOWN ? exit_code : CLI_FAILED,
                   "%s: the change may be incomplete: run the command again", common->name);
}

static int change_done(const struct cli_common *common, const char *what)
{
    char text[320];
    (void)snprintf(text, sizeof(text), "service %s %s", common->operands[0], what);
    return cli_operated(common, LEAT_OK, text);
}

/* ---- settings ---- */

struct settings {
    struct setting {
        uint64_t value;
        bool is_given;
    } bytes, age, snapshot_bytes, snapshot_age, output_bytes, output_age, limit;
};

/* clang-format off */
#define SETTING(name, kind, setting) {name, kind, &(setting).value, &(setting).is_given}
#define SETTINGS_OPTIONS(all)                                                                      \
    SETTING("retention-bytes", CLI_SIZE, (all).bytes),                                             \
    SETTING("retention-age", CLI_TIME, (all).age),                                                 \
    SETTING("snapshot-bytes", CLI_SIZE, (all).snapshot_bytes),                                     \
    SETTING("snapshot-age", CLI_TIME, (all).snapshot_age), \
    SETTING("output-retention-bytes", CLI_SIZE, (all).output_bytes),                               \
    SETTING("output-retention-age", CLI_TIME, (all).output_age),                                   \
    SETTING("size-limit", CLI_SIZE, (all).limit)
/* clang-format on */

static uint64_t given_or(struct setting setting, uint64_t otherwise)
{
    return setting.is_given ? setting.value : otherwise;
}

static int settings_to_control(struct store *unused, struct control *draft, void *context)
{
    const struct settings *settings = context;
    (void)unused;
    draft->retention_bytes = given_or(settings->bytes, draft->retention_bytes);
    draft->retention_ns = given_or(settings->age, draft->retention_ns);
    draft->snapshot_bytes = given_or(settings->snapshot_bytes, draft->snapshot_bytes);
    draft->snapshot_age_ns = given_or(settings->snapshot_age, draft->snapshot_age_ns);
    return LEAT_OK;
}

static int settings_to_logs(const struct cli_common *common, const struct settings *settings,
                            struct leat_log_entry logs[STORE_LOGS])
{
    char given[LEAT_AMOUNT_BYTES], low[LEAT_AMOUNT_BYTES];
    logs[STORE_OUT].retention_ns = given_or(settings->output_age, logs[STORE_OUT].retention_ns);
    for (enum store_log log = 0; log < STORE_CTL; log++) {
        uint64_t *bytes = &logs[log].retention_bytes;
        *bytes = given_or(log == STORE_OUT ? settings->output_bytes : settings->limit, *bytes);
        if (*bytes != 0 && *bytes < 2 * logs[log].segment_bytes)
            return cli_usage(common, "--%s is %s, expected at least %s (two segments), or 0",
                             log == STORE_OUT ? "output-retention-bytes" : "size-limit",
                             leat_size_text(*bytes, given),
                             leat_size_text(2 * logs[log].segment_bytes, low));
    }
    uint64_t limit = logs[STORE_IN].retention_bytes;
    if (limit != 0 && given_or(settings->bytes, store.control.retention_bytes) >= limit)
        return cli_usage(common, "--retention-bytes must be below --size-limit, which is %s",
                         leat_size_text(limit, given));
    return CLI_OK;
}

/* ---- grants ---- */

static const struct right {
    const char *suffix;
    uint32_t may[STORE_LOGS];
} rights[] = {
    {":call", {LEAT_MAY_APPEND, LEAT_MAY_READ, 0, LEAT_MAY_READ}},
    {":invoke", {LEAT_MAY_INVOKE, 0, 0, 0}},
    {":read", {LEAT_MAY_READ, LEAT_MAY_READ, LEAT_MAY_READ, LEAT_MAY_READ}},
    {":serve", {LEAT_MAY_ADMIN, LEAT_MAY_ADMIN, LEAT_MAY_ADMIN, LEAT_MAY_ADMIN}},
};

/* Every grant has a right on the commands. */
struct grants {
    struct leat_log_grants logs[STORE_LOGS];
    unsigned server_count;
};

static int grant_add(const struct cli_common *common, char *word, struct grants *grants)
{
    char *colon = strrchr(word, ':');
    const struct right *right = NULL;
    struct leat_grant grant;
    for (size_t i = 0; colon && i < COUNT(rights); i++)
        right = strcmp(colon, rights[i].suffix) == 0 ? &rights[i] : right;
    if (right)
        *colon = 0;
    if (!right || !cli_grantee(word, &grant))
        return cli_usage(common,
                         "'%s%s' is not a grant, expected user:NAME, group:NAME (a name on this "
                         "host) or everyone, then :invoke, :call, :read or :serve",
                         word, right ? right->suffix : "");
    if (right->may[STORE_IN] == LEAT_MAY_ADMIN && grant.grantee != LEAT_GRANT_USER)
        return cli_usage(common, "'%s' cannot serve, expected user:NAME", word);
    if (right->may[STORE_IN] == LEAT_MAY_ADMIN && ++grants->server_count > LEAT_LOG_GRANTS)
        return cli_usage(common, "too many grants of serve, expected at most %u", LEAT_LOG_GRANTS);
    if (grants->logs[STORE_IN].count == LEAT_ALLOW_GRANTS)
        return cli_usage(common,
                         "too many grants, expected at most %u: put several users in a group, or "
                         "allow every login of the gateways with everyone:invoke",
                         LEAT_ALLOW_GRANTS);
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        struct leat_log_grants *list = &grants->logs[log];
        grant.may = right->may[log];
        if (grant.may != 0)
            list->grants[list->count++] = grant;
    }
    return CLI_OK;
}

static int grants_read(const struct cli_common *common, const char *const *texts,
                       unsigned text_count, struct grants *grants)
{
    int exit_code = CLI_OK;
    for (unsigned i = 0; i < text_count && exit_code == CLI_OK; i++) {
        const char *rest = texts[i];
        do {
            char word[128];
            size_t length = strcspn(rest, ",");
            (void)snprintf(word, sizeof(word), "%.*s", (int)length, rest);
            exit_code = strcmp(word, "nobody") == 0 ? CLI_OK : grant_add(common, word, grants);
            rest += length;
        } while (exit_code == CLI_OK && *rest++ == ',');
    }
    return exit_code;
}

/* ---- create ---- */

struct creation {
    struct settings settings;
    uint64_t replicas, segment_bytes, arena_bytes, timeout_ns;
    bool has_segment, has_replicas;
    struct cli_list allow;
    struct grants grants;
    struct leat_log_entry logs[STORE_LOGS];
    unsigned found; /* the topics that exist already */
};

/* If the node does not answer, the next request reports that. */
static uint64_t default_segment_bytes(const struct cli_common *common)
{
    struct client_catalogue *catalogue = calloc(1, sizeof(*catalogue));
    const struct leat_catalogue_row *small = NULL;
    if (catalogue && client_catalogue_read(common->socket, catalogue) == LEAT_OK)
        small = leat_small_arenas(catalogue->rows, catalogue->count);
    uint64_t bytes = small ? small->segment_bytes : 16 * MIB;
    free(catalogue);
    return bytes;
}

static int create_check(const struct cli_common *common, struct creation *create)
{
    char text[LEAT_AMOUNT_BYTES];
    struct leat_log_entry *logs = create->logs;
    const char *name = common->operands[0];
    if (!leat_title_is_legal(name) || strlen(name) > NAME_LENGTH_MAX)
        return cli_usage(common,
                         "NAME is '%.64s', expected 1 to %zu letters, digits, '-', '.' or '_'",
                         name, NAME_LENGTH_MAX);
    if (create->has_replicas && (create->replicas % 2 == 0 || create->replicas > LEAT_REPLICAS_MAX))
        return cli_usage(common, "--replicas is %" PRIu64 ", expected 1, 3, 5 or 7",
                         create->replicas);
    if (!create->has_segment)
        create->segment_bytes = default_segment_bytes(common);
    if (create->segment_bytes < SEGMENT_BYTES_MIN || create->segment_bytes > LEAT_SEGMENT_BYTES_MAX)
        return cli_usage(common, "--segment is %s, expected a power of two from 4MiB to 1GiB",
                         leat_size_text(create->segment_bytes, text));
    if (create->arena_bytes == 0)
        create->arena_bytes = lesser(4 * create->segment_bytes, LEAT_ARENA_BYTES_MAX);
    if (create->arena_bytes < 4 * SEGMENT_BYTES_MIN)
        return cli_usage(common, "--arena is %s, expected at least 16MiB",
                         leat_size_text(create->arena_bytes, text));
    logs[STORE_IN] = logs[STORE_OUT] =
        (struct leat_log_entry){.entry_bytes_max = MIB,
                                .segment_bytes = create->segment_bytes,
                                .arena_bytes = create->arena_bytes};
    logs[STORE_OUT].accepts_replicated = true;
    logs[STORE_OUT].retention_bytes = create->settings.limit.value;
    logs[STORE_SNAP] = (struct leat_log_entry){.entry_bytes_max = 2 * STORE_PIECE_BYTES,
                                               .segment_bytes = 4 * MIB,
                                               .arena_bytes = 16 * MIB};
    logs[STORE_CTL] = (struct leat_log_entry){.entry_bytes_max = MIB / 16,
                                              .segment_bytes = MIB,
                                              .arena_bytes = 4 * MIB,
                                              .retention_bytes = 4 * MIB};
    int exit_code = settings_to_logs(common, &create->settings, logs);
    if (exit_code == CLI_OK)
        exit_code = grants_read(common, create->allow.items, create->allow.count, &create->grants);
    for (enum store_log log = 0; log < STORE_LOGS; log++) /* create_finish gives further ones */
        memcpy(logs[log].grants, create->grants.logs[log].grants, sizeof(logs[log].grants));
    return exit_code;
}

static bool has_settings(const struct leat_log_entry *log, const struct leat_log_entry *wanted)
{
    return log->segment_bytes == wanted->segment_bytes && log->arena_bytes == wanted->arena_bytes &&
           log->retention_bytes == wanted->retention_bytes &&
           log->retention_ns == wanted->retention_ns &&
           (log->owner_uid == 0 || log->owner_uid == geteuid());
}

static int fail_exists(const struct cli_common *common, bool is_whole)
{
    return cli_fail(
        CLI_FAILED, LEAT_EEXISTS,
        is_whole ? "service create: a service named '%s' exists already"
                 : "service create: parts of another service named '%s' exist: see leat service rm",
        common->operands[0]);
}

/* Only the topics that the same command has left are taken over. */
static int create_survey(const struct cli_common *common, struct creation *create)
{
    bool is_same = true;
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        const struct leat_topic_info wanted =
            topic_of(common->operands[0], log, &create->logs[log]);
        struct leat_topic_info found = {.size = sizeof(found)};
        int rc = leat_topic_describe(common->socket, wanted.name, &found, NULL, 0);
        if (rc == LEAT_ENOTFOUND)
            continue;
        if (rc != LEAT_OK)
            return cli_fail_look(common, rc);
        if (found.flags != wanted.flags)
            return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                            "service create: an ordinary topic is named '%s': choose another NAME",
                            found.name);
        is_same &= create->found++ == log && has_settings(&found.settings, &wanted.settings);
    }
    return is_same ? CLI_OK : fail_exists(common, create->found == STORE_LOGS);
}

/* A refusal takes the new topics away again. */
static int create_fail(const struct cli_common *common, const struct creation *create,
                       unsigned made, int rc, const char *why)
{
    for (; cli_exit_for(rc) == CLI_FAILED && rc != LEAT_EEXISTS && made > create->found; made--) {
        const struct leat_topic_info topic = topic_of(common->operands[0], made - 1, create->logs);
        if (client_service_topic_ask(common->socket, &topic, LEAT_TOPIC_DELETE, NULL, 0) != LEAT_OK)
            break;
    }
    if (rc == LEAT_EQUOTA && strstr(why, "quotas.disk"))
        why = "give a --size-limit: twice that, the output's retention (by default the same), "
              "12MiB and the spare segments of eight logs must fit what this user has left of "
              "quotas.disk";
    if (rc == LEAT_EINVAL && strstr(why, "raft.window"))
        why = "a service has records of 1MiB: set raft.window on every node to at least 4MiB";
    return change_fail(common, rc, why, made > create->found);
}

static int create_topics(const struct cli_common *common, struct creation *create)
{
    char why[512] = "";
    for (enum store_log log = create->found; log < STORE_LOGS; log++) {
        struct leat_topic_info topic = topic_of(common->operands[0], log, &create->logs[log]);
        topic.replicas = (uint32_t)create->replicas;
        int rc = leat_topic_define(common->socket, &topic, create->timeout_ns, why, sizeof(why));
        if (rc != LEAT_OK)
            return create_fail(common, create, log, rc, why);
    }
    return CLI_OK;
}

static int grants_store(const struct cli_common *common, const struct grants *grants,
                        unsigned count)
{
    char why[512] = "";
    for (enum store_log log = 0; log < count; log++) {
        const struct leat_log_grants *list = &grants->logs[log];
        const struct leat_topic_info topic =
            topic_of(common->operands[0], log, &(struct leat_log_entry){0});
        int rc = leat_topic_allow(common->socket, topic.name, list->grants, list->count, why,
                                  sizeof(why));
        if (rc != LEAT_OK)
            return change_fail(common, rc, why, log > 0);
    }
    return CLI_OK;
}

/* If a process has registered first, it may have applied commands in format 1, and raises them. */
static int found_control(struct store *own, struct control *draft, void *context)
{
    struct creation *create = context;
    if (own->control_end == 0) {
        draft->first_format = SERVICE_FORMAT;
        draft->epoch = 1;
    }
    return settings_to_control(own, draft, &create->settings);
}

static int create_finish(const struct cli_common *common, struct creation *create)
{
    int exit_code = service_open(common, &store, create->timeout_ns);
    if (exit_code == CLI_OK && create->found == STORE_LOGS && store.control_end > 0)
        return fail_exists(common, true);
    bool has_more = create->grants.logs[STORE_IN].count > LEAT_LOG_GRANTS;
    if (exit_code == CLI_OK)
        exit_code = grants_store(common, &create->grants, has_more ? STORE_LOGS : create->found);
    if (exit_code != CLI_OK)
        return exit_code;
    int rc = control_change(&store, found_control, create);
    return rc == LEAT_OK ? change_done(common, "is created")
                         : change_fail(common, rc, store.why, true);
}

int cli_service_create(int count, char **arguments)
{
    struct cli_common common = {
        .name = "service create", .help = create_help, .changes_catalogue = true};
    struct creation create = {.timeout_ns = 120 * SECOND};
    const struct cli_option options[] = {
        {"replicas", CLI_NUMBER, &create.replicas, &create.has_replicas},
        {"segment", CLI_SIZE, &create.segment_bytes, &create.has_segment},
        {"arena", CLI_SIZE, &create.arena_bytes, NULL},
        {"allow", CLI_LIST, &create.allow, NULL},
        {"timeout", CLI_SECONDS, &create.timeout_ns, NULL},
        SETTINGS_OPTIONS(create.settings),
    };
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done)
        return exit_code;
    service_end_on_signal();
    exit_code = cli_name_operand(&common);
    if (exit_code == CLI_OK)
        exit_code = create_check(&common, &create);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(&common);
    if (exit_code == CLI_OK)
        exit_code = create_survey(&common, &create);
    if (exit_code == CLI_OK)
        exit_code = create_topics(&common, &create);
    if (exit_code == CLI_OK)
        exit_code = create_finish(&common, &create);
    store_close(&store);
    return exit_code;
}

/* ---- configure, allow, rm ---- */

static int configure(const struct cli_common *common, struct settings *settings)
{
    struct listed_service service;
    char why[512] = "";
    bool has_begun = false;
    int exit_code = service_find(common, &service);
    const struct listed_service before = service;
    if (exit_code == CLI_OK)
        exit_code = settings_to_logs(common, settings, service.logs);
    if (exit_code != CLI_OK)
        return exit_code;
    for (enum store_log log = 0; log < STORE_CTL; log++) {
        const struct leat_topic_info topic = topic_of(service.name, log, &service.logs[log]);
        if (topic.settings.retention_bytes == before.logs[log].retention_bytes &&
            topic.settings.retention_ns == before.logs[log].retention_ns)
            continue;
        int rc = client_service_topic_ask(common->socket, &topic, LEAT_TOPIC_CONFIGURE, why,
                                          sizeof(why));
        if (rc != LEAT_OK)
            return change_fail(common, rc, why, has_begun);
        has_begun = true;
    }
    int rc = control_change(&store, settings_to_control, settings);
    return rc == LEAT_OK ? change_done(common, "is configured")
                         : service_fail(common, rc, store.why);
}

int cli_service_configure(int count, char **arguments)
{
    struct cli_common common = {
        .name = "service configure", .help = configure_help, .changes_catalogue = true};
    struct settings settings = {0};
    const struct cli_option options[] = {SETTINGS_OPTIONS(settings)};
    bool has_any = false;
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done)
        return exit_code;
    for (size_t i = 0; i < COUNT(options); i++)
        has_any |= *options[i].given;
    exit_code =
        has_any ? cli_name_operand(&common)
                : cli_usage(&common, "no setting is given, expected one like --retention-age 7d");
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(&common);
    if (exit_code == CLI_OK)
        exit_code = service_open(&common, &store, SERVICE_STEP_NS);
    if (exit_code == CLI_OK)
        exit_code = configure(&common, &settings);
    store_close(&store);
    return exit_code;
}

int cli_service_allow(int count, char **arguments)
{
    struct cli_common common = {
        .name = "service allow", .help = allow_help, .changes_catalogue = true};
    struct grants grants = {0};
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    if (common.operand_count < 2)
        return cli_usage(&common, "expected NAME, then a GRANT like user:ann:call, or 'nobody'");
    exit_code = grants_read(&common, (const char *const *)common.operands + 1,
                            (unsigned)common.operand_count - 1, &grants);
    if (exit_code == CLI_OK)
        exit_code = service_open(&common, &store, SERVICE_STEP_NS);
    if (exit_code == CLI_OK)
        exit_code = grants_store(&common, &grants, STORE_LOGS);
    store_close(&store);
    return exit_code == CLI_OK ? change_done(&common, "has the new grants") : exit_code;
}

int cli_service_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "service rm", .help = rm_help, .changes_catalogue = true};
    struct listed_service service;
    char why[512] = "";
    bool yes = false;
    const struct cli_option options[] = {{"yes", CLI_FLAG, &yes, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_name_operand(&common);
    if (exit_code == CLI_OK)
        exit_code = cli_view_refresh(&common);
    if (exit_code == CLI_OK)
        exit_code = service_find(&common, &service);
    if (exit_code == CLI_OK && !yes)
        exit_code = cli_confirm_deletion(&common, service.name, "service");
    if (exit_code != CLI_OK)
        return exit_code;
    service_end_on_signal();
    for (enum store_log log = 0; log < STORE_LOGS; log++) {
        const struct leat_topic_info topic = topic_of(service.name, log, &service.logs[log]);
        if (!service.has_topic[log])
            continue;
        int rc =
            client_service_topic_ask(common.socket, &topic, LEAT_TOPIC_DELETE, why, sizeof(why));
        if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
            return change_fail(&common, rc, why, log > 0);
    }
    return change_done(&common, "is deleted");
}
