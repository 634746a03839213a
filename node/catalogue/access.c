/* SPDX-License-Identifier: Apache-2.0
 *
 * Who may read, append to and trim a log. Each node judges its own clients, by what it has applied
 * of log 0; what needs the leader's word, catalogue.c judges. Tests: tests/unit/test_access.c,
 * tests/node/test_access.c, tests/system/test_access.py.
 */
#include "access.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "worker.h"

#define ROW_WORDS (sizeof(struct node_access_row) / sizeof(uint32_t))

/* ---- the table ---- */

/* Both sides touch a row at once now and then: word by word that is defined, and the version tells.
 */
static void row_copy(uint32_t *to, const uint32_t *from)
{
    for (unsigned i = 0; i < ROW_WORDS; i++)
        __atomic_store_n(&to[i], __atomic_load_n(&from[i], __ATOMIC_RELAXED), __ATOMIC_RELAXED);
}

void access_publish(struct node_access_table *table, const struct node_catalogue *catalogue)
{
    uint64_t version = atomic_load_explicit(&table->version, memory_order_relaxed);
    uint32_t count = 0;
    atomic_store_explicit(&table->version, version + 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    for (uint32_t i = 0; i < catalogue->count; i++) {
        const struct leat_catalogue_row *row = &catalogue->rows[i];
        const struct node_access_row access = {row->log_id, row->access};
        if (!(row->flags & LEAT_CATALOGUE_DELETED))
            row_copy((uint32_t *)&table->rows[count++], (const uint32_t *)&access);
    }
    __atomic_store_n(&table->count, count, __ATOMIC_RELAXED);
    atomic_store_explicit(&table->version, version + 2, memory_order_release);
}

enum access_look access_read(const struct node_access_table *table, uint32_t log_id,
                             uint64_t *version, struct leat_access *ret_access, bool *ret_is_known)
{
    uint64_t now = atomic_load_explicit(&table->version, memory_order_acquire);
    if (now == *version)
        return ACCESS_SAME;
    if (now & 1)
        return ACCESS_BUSY;
    uint32_t low = 0, high = __atomic_load_n(&table->count, __ATOMIC_RELAXED), count = high;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (__atomic_load_n(&table->rows[middle].log_id, __ATOMIC_RELAXED) < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    struct node_access_row row = {0};
    if (low < count)
        row_copy((uint32_t *)&row, (const uint32_t *)&table->rows[low]);
    atomic_thread_fence(memory_order_acquire);
    if (atomic_load_explicit(&table->version, memory_order_relaxed) != now)
        return ACCESS_BUSY;
    *version = now;
    *ret_is_known = low < count && row.log_id == log_id;
    *ret_access = row.access;
    return ACCESS_NEW;
}

void catalogue_changed(struct node_worker *worker)
{
    access_publish(worker->access, worker->catalogue);
    worker->catalogue_version++;
}

/* ---- a log's users ---- */

int log_user_verbs(struct node_log *log, const struct node_user *user, unsigned *ret_verbs)
{
    *ret_verbs = LEAT_ACCESS_VERBS;
    if (user->operates)
        return LEAT_OK;
    if (access_read(log->worker->access, log->id, &log->access_version, &log->access,
                    &log->access_is_known) == ACCESS_BUSY ||
        !log->access_is_known)
        return LEAT_EAGAIN;
    *ret_verbs = leat_access_verbs(&log->access, user->uid, user->groups, user->group_count);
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
                 "user %u may not %s log %u, which is user %u's", command->user->uid,
                 needs[command->kind].name, log->id, log->access.owner_uid);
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
    logger_limited(log->worker->out, &log->audit_rate, log->worker->now_ns, LEAT_LOG_INFO,
                   "log %u: %s, by %s", log->id, what, log_user_name(uid, user));
}
