/* SPDX-License-Identifier: Apache-2.0
 *
 * Questions to the node about a log. Each runs as a call of libleat, so the step goes on meanwhile.
 * An answer is given once. One that nobody takes is dropped.
 */
#include <stdlib.h>
#include <time.h>

#include "leat/admin.h"
#include "leat/async.h"
#include "service_private.h"

#define TIMEOUT_NS (10000 * SERVICE_MS)
#define RETRY_MS   2

struct inquiry {
    struct inquiry *next;
    struct leat_host *host;
    uint32_t log;
    enum question question;
    struct leat_call *call; /* NULL: it is to be started at `retry_ns` */
    uint64_t retry_ns, deadline_ns;
};

static int age_read(const struct inquiry *inquiry, uint64_t *ret_retention_ns)
{
    size_t count = 0, max = leat_limits()->logs_max;
    struct leat_log_entry *entries = calloc(max, sizeof(*entries));
    int rc = entries ? leat_logs(inquiry->host->socket, entries, max, &count) : LEAT_ENOMEM;
    size_t at = 0;
    while (rc == LEAT_OK && at < count && at < max && entries[at].log != inquiry->log)
        at++;
    if (rc == LEAT_OK && (at == count || at == max))
        rc = LEAT_ENOLOG;
    if (rc == LEAT_OK)
        *ret_retention_ns = entries[at].retention_ns;
    free(entries);
    return rc;
}

static int log_is_restoring(void *context)
{
    uint64_t age_ns = 0;
    int rc = age_read(context, &age_ns);
    return rc == LEAT_OK ? leat_is_restoring(age_ns) : rc;
}

static int log_protect(void *context)
{
    const struct inquiry *inquiry = context;
    uint64_t bytes = 0;
    int rc = leat_log_protect(inquiry->host->socket, inquiry->log, &bytes);
    return rc == 1 && bytes >> 20 < INT32_MAX ? rc + (int)(bytes >> 20) : rc;
}

/* LEAT_EPENDING: a node lists a new log a moment before it has created its replica. */
static int log_admit(void *context)
{
    const struct inquiry *inquiry = context;
    struct leat_log_info info;
    int rc = leat_log_info(inquiry->host->client, inquiry->log, &info);
    if (rc != LEAT_OK)
        return rc == LEAT_ENOLOG && log_is_restoring(context) != LEAT_ENOLOG ? LEAT_EPENDING : rc;
    uint64_t age_ns = 0;
    if (age_read(inquiry, &age_ns) == LEAT_OK && age_ns != 0) {
        (void)leat_logs_sync(inquiry->host->socket); /* it may have changed on another node */
        if (age_read(inquiry, &age_ns) == LEAT_OK && age_ns != 0)
            return leat_is_restoring(age_ns) ? LEAT_EAGAIN : LEAT_ERETENTION;
    }
    return (int)info.entry_bytes_max;
}

static int inquiry_poll(struct inquiry *inquiry, bool waits)
{
    static int (*const calls[])(void *) = {[QUESTION_RESTORING] = log_is_restoring,
                                           [QUESTION_ADMIT] = log_admit,
                                           [QUESTION_PROTECT] = log_protect};
    struct leat_answer answer = {.size = sizeof(answer)};
    uint64_t now_ns = service_now_ns();
    int rc = LEAT_OK;
    if (!inquiry->call && now_ns < inquiry->retry_ns)
        return LEAT_EPENDING;
    if (!inquiry->call)
        rc = leat_call_start(inquiry->host->client, calls[inquiry->question], inquiry, TIMEOUT_NS,
                             &inquiry->call);
    if (rc == LEAT_OK && waits)
        (void)leat_call_wait(inquiry->call, &answer);
    if (rc == LEAT_OK)
        rc = leat_call_poll(inquiry->call, &answer);
    if (rc <= 0)
        return rc == 0 ? LEAT_EPENDING : rc;
    if (answer.error != LEAT_EPENDING)
        return answer.error != LEAT_OK ? answer.error : (int)answer.value;
    leat_call_close(inquiry->call);
    inquiry->call = NULL;
    inquiry->retry_ns = now_ns + RETRY_MS * SERVICE_MS;
    return now_ns < inquiry->deadline_ns ? LEAT_EPENDING : LEAT_ENOLOG;
}

static void inquiry_free(struct inquiry **link)
{
    struct inquiry *inquiry = *link;
    *link = inquiry->next;
    leat_call_close(inquiry->call);
    free(inquiry);
}

int host_ask(struct leat_host *host, uint32_t log, enum question question, enum asking how)
{
    struct inquiry **link = &host->inquiries;
    while (*link && ((*link)->log != log || (*link)->question != question))
        link = &(*link)->next;
    if (!*link) {
        if (!(*link = malloc(sizeof(**link))))
            return LEAT_ENOMEM;
        **link = (struct inquiry){.host = host,
                                  .log = log,
                                  .question = question,
                                  .deadline_ns = service_now_ns() + TIMEOUT_NS};
    }
    int rc;
    while ((rc = inquiry_poll(*link, how == ASK_WAIT)) == LEAT_EPENDING && how == ASK_WAIT)
        nanosleep(&(struct timespec){.tv_nsec = RETRY_MS * SERVICE_MS}, NULL);
    if (rc == LEAT_EPENDING)
        host->busy_ns = service_now_ns();
    else if (rc < 0 || how != ASK_PEEK)
        inquiry_free(link);
    return rc;
}

void inquiries_expire(struct leat_host *host, uint64_t now_ns)
{
    for (struct inquiry **link = &host->inquiries; *link;) {
        if (now_ns > (*link)->deadline_ns + 2 * TIMEOUT_NS)
            inquiry_free(link);
        else
            link = &(*link)->next;
    }
}
