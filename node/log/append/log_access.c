/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may read, append to and trim a log. Each node judges its own clients, by what it has applied
 * of log 0; what needs the leader's word, catalogue.c judges. Worker's thread.
 * Tests: tests/unit/test_access.c, tests/system/security/test_access.py.
 */
#include <stdarg.h>
#include <stdio.h>

#include "commands.h"
#include "logs.h"

bool log_read_access(struct node_log *log)
{
    return access_read(log->table->catalogue->access, log->id, &log->access.version,
                       &log->access.rights, &log->access.is_known) != ACCESS_BUSY;
}

int log_user_verbs(struct node_log *log, const struct node_user *user, unsigned *ret_verbs)
{
    *ret_verbs = LEAT_ACCESS_VERBS;
    if (user->operates)
        return LEAT_OK;
    if (!log_read_access(log) || !log->access.is_known)
        return LEAT_EAGAIN;
    *ret_verbs =
        leat_grant_set_verbs(&log->access.rights, user->uid, user->groups, user->group_count);
    return LEAT_OK;
}

int log_judge_access(struct node_log *log, const struct node_user *user, enum leat_access_verb verb)
{
    unsigned verbs;
    int rc = log_user_verbs(log, user, &verbs);
    return rc != LEAT_OK || verbs & verb ? rc : LEAT_EACCESS;
}

int command_judge_access(struct node_log *log, struct node_command *command)
{
    static const struct {
        enum leat_access_verb verb;
        const char *name;
    } needs[] = {
        [NODE_COMMAND_LOG] = {LEAT_ACCESS_READ, "read"},
        [NODE_COMMAND_SEGMENT] = {LEAT_ACCESS_READ, "read"},
        [NODE_COMMAND_INDEX] = {LEAT_ACCESS_READ, "read"},
        [NODE_COMMAND_TAIL] = {LEAT_ACCESS_READ, "read"},
        [NODE_COMMAND_TRIM] = {LEAT_ACCESS_TRIM, "trim"},
    };
    if (!command->user || command->kind >= sizeof(needs) / sizeof(needs[0]) ||
        needs[command->kind].verb == 0)
        return LEAT_OK;
    int rc = log_judge_access(log, command->user, needs[command->kind].verb);
    if (rc == LEAT_EACCESS)
        snprintf(command->text, command->text_bytes,
                 "user %u may not %s log %u, which belongs to user %u", command->user->uid,
                 needs[command->kind].name, log->id, log->access.rights.parts[0].owner_uid);
    return rc;
}

const char *log_user_name(uint32_t uid, char name[LOG_USER_NAME_BYTES])
{
    if (uid == NODE_ADMIN_OPERATOR)
        return "the operator";
    snprintf(name, LOG_USER_NAME_BYTES, "user %u", uid);
    return name;
}

void log_audit(struct node_log *log, uint32_t uid, const char *format, ...)
{
    char what[96], user[LOG_USER_NAME_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(what, sizeof(what), format, arguments);
    va_end(arguments);
    logger_limited(log->env->out, &log->access.audit_rate, log->env->now_ns, LEAT_LOG_INFO,
                   "log %u: %s, by %s", log->id, what, log_user_name(uid, user));
}
