/* SPDX-License-Identifier: Apache-2.0
 *
 * leat log allow, and grants as text: WHO:VERB[+VERB...], as user:ann:append, group:ops:read+trim,
 * everyone:read. Names are this host's; the numbers behind them have to be the same on all nodes.
 */
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_cli.h"
#include "leat/admin.h"

static const char allow_help[] =
    "usage: leat log allow LOG GRANT... [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Sets who may use a log besides its owner, the nodes' user and root. The grants, at most\n"
    "32, replace all earlier ones. 'nobody' removes all grants.\n"
    "\n"
    "  GRANT  WHO:RIGHT[+RIGHT...]\n"
    "  WHO    user:NAME, group:NAME, or everyone (all users who may attach to a node)\n"
    "  RIGHT  read, append (includes read), trim, or admin (the owner's rights; users only)\n"
    "\n"
    "examples:\n"
    "  leat log allow orders user:trader:append group:audit:read\n"
    "  leat log allow orders everyone:read+append\n"
    "  leat log allow orders nobody\n";

static const struct {
    const char *name;
    uint32_t may;
} verbs[] = {{"read", LEAT_MAY_READ},
             {"append", LEAT_MAY_APPEND},
             {"trim", LEAT_MAY_TRIM},
             {"admin", LEAT_MAY_ADMIN},
             {"invoke", LEAT_MAY_INVOKE}};

#define VERB_COUNT (sizeof(verbs) / sizeof(verbs[0]))

/* A name of this host, or a number. */
static bool read_id(bool of_group, const char *name, uint32_t *ret_id)
{
    uint64_t number;
    const struct passwd *user = of_group ? NULL : getpwnam(name);
    const struct group *group = of_group ? getgrnam(name) : NULL;
    if (user)
        number = user->pw_uid;
    else if (group)
        number = group->gr_gid;
    else if (!cli_number(name, UINT32_MAX - 1, &number))
        return false;
    *ret_id = (uint32_t)number;
    return true;
}

static bool read_verbs(char *text, uint32_t *ret_may)
{
    char *rest;
    *ret_may = 0;
    for (char *word = strtok_r(text, "+", &rest); word; word = strtok_r(NULL, "+", &rest)) {
        size_t i = 0;
        while (i < VERB_COUNT && strcmp(word, verbs[i].name) != 0)
            i++;
        if (i == VERB_COUNT)
            return false;
        *ret_may |= verbs[i].may;
    }
    return *ret_may != 0 && *ret_may <= LEAT_MAY_INVOKE; /* which stands alone */
}

bool cli_grantee(const char *text, struct leat_grant *ret_grant)
{
    *ret_grant = (struct leat_grant){.grantee = LEAT_GRANT_EVERYONE};
    if (strcmp(text, "everyone") == 0)
        return true;
    bool of_group = strncmp(text, "group:", 6) == 0;
    if (!of_group && strncmp(text, "user:", 5) != 0)
        return false;
    ret_grant->grantee = of_group ? LEAT_GRANT_GROUP : LEAT_GRANT_USER;
    return read_id(of_group, strchr(text, ':') + 1, &ret_grant->id);
}

static bool read_grant(char *text, struct leat_grant *ret_grant)
{
    char *what = strrchr(text, ':');
    if (!what)
        return false;
    *what++ = 0;
    return cli_grantee(text, ret_grant) && read_verbs(what, &ret_grant->may);
}

int cli_grants(const struct cli_common *common, const char *text, struct leat_grant *grants,
               unsigned most, unsigned *count)
{
    char copy[2048], word_text[2048], *rest;
    if (strcmp(text, "nobody") == 0)
        return CLI_OK;
    if ((size_t)snprintf(copy, sizeof(copy), "%s", text) >= sizeof(copy))
        return cli_usage(common, "GRANT has %zu bytes, expected at most %zu", strlen(text),
                         sizeof(copy) - 1);
    for (char *word = strtok_r(copy, ",", &rest); word; word = strtok_r(NULL, ",", &rest)) {
        strcpy(word_text, word); /* a part of `copy` */
        if (*count == most)
            return cli_usage(common, "too many grants, expected at most %u: %s", most,
                             most < LEAT_ALLOW_GRANTS
                                 ? "leat log allow and leat topic allow take more"
                                 : "put several users in a group");
        if (!read_grant(word, &grants[*count]))
            return cli_usage(common,
                             "'%s' is not a grant, expected user:NAME, group:NAME (a name on this "
                             "host) or everyone, then :read, :append, :trim or :admin",
                             word_text);
        (*count)++;
    }
    return CLI_OK;
}

const struct leat_grant *cli_log_grants(const struct cli_common *common,
                                        const struct leat_log_entry *entry, unsigned *ret_count)
{
    static struct leat_log_grants *logs;
    static size_t count;
    if (!logs && entry->grants[LEAT_LOG_GRANTS - 1].grantee != LEAT_GRANT_NOBODY) {
        size_t most = leat_limits()->logs_max;
        logs = calloc(most, sizeof(*logs));
        int rc = logs ? leat_logs_grants(common->socket, logs, most, &count) : LEAT_ENOMEM;
        if (rc != LEAT_OK)
            cli_warn(common, "only the first four grants are shown: %s", leat_error_text(rc));
    }
    for (size_t i = 0; logs && i < count; i++) {
        if (logs[i].log == entry->log) {
            *ret_count = logs[i].count;
            return logs[i].grants;
        }
    }
    *ret_count = LEAT_LOG_GRANTS;
    return entry->grants;
}

const char *cli_grant_text(const struct leat_grant *grant, char buffer[96])
{
    const struct passwd *user = grant->grantee == LEAT_GRANT_USER ? getpwuid(grant->id) : NULL;
    const struct group *group = grant->grantee == LEAT_GRANT_GROUP ? getgrgid(grant->id) : NULL;
    const char *name = user ? user->pw_name : group ? group->gr_name : NULL;
    const char *who = grant->grantee == LEAT_GRANT_USER    ? "user:"
                      : grant->grantee == LEAT_GRANT_GROUP ? "group:"
                                                           : "everyone";
    int length = grant->grantee == LEAT_GRANT_EVERYONE ? snprintf(buffer, 96, "%s", who)
                 : name                                ? snprintf(buffer, 96, "%s%.48s", who, name)
                        : snprintf(buffer, 96, "%s%" PRIu32, who, grant->id);
    char between = ':';
    for (size_t i = 0; i < VERB_COUNT; i++) {
        if (!(grant->may & verbs[i].may))
            continue;
        length += snprintf(buffer + length, 96 - (size_t)length, "%c%s", between, verbs[i].name);
        between = '+';
    }
    return buffer;
}

int cli_log_allow(int count, char **arguments)
{
    struct cli_common common = {.name = "log allow", .help = allow_help, .changes_catalogue = true};
    const char *option = NULL;
    char explanation[512] = "";
    struct leat_grant grants[LEAT_ALLOW_GRANTS];
    unsigned grant_count = 0;
    uint32_t log;
    const struct cli_option options[] = {{"log", CLI_TEXT, &option, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_log_operand(&common, option, &log);
    if (exit_code == CLI_OK && common.operand_count == 0)
        exit_code =
            cli_usage(&common, "GRANT is missing, expected one like user:ann:read, or 'nobody'");
    for (int i = 0; i < common.operand_count && exit_code == CLI_OK; i++) {
        if (common.operand_count > 1 && strcmp(common.operands[i], "nobody") == 0)
            cli_warn(&common, "'nobody' has no effect together with other grants");
        exit_code =
            cli_grants(&common, common.operands[i], grants, LEAT_ALLOW_GRANTS, &grant_count);
    }
    if (exit_code != CLI_OK)
        return exit_code;
    int rc =
        leat_log_allow(common.socket, log, grants, grant_count, explanation, sizeof(explanation));
    return cli_settled(&common, rc, explanation);
}
