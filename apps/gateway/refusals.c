/* SPDX-License-Identifier: Apache-2.0
 *
 * Refusals gather here, and each tick sends them to the node's audit log from libuv's thread pool.
 * Equal ones share a line. Each uid has its own share of the list, so a flood hides no other's.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gateway_private.h"
#include "leat/owner.h"

#define REFUSALS_PER_UID 32u /* between two sendings; a line counts the rest */
#define SUPPRESSED       "suppressed"

struct refusal {
    struct refusal *next;
    struct leat_actor user;
    uint32_t count;
    char action[48], name[LEAT_LONG_NAME_BYTES];
};

static struct refusal *gathered;
static uv_work_t work; /* its data: those that are being sent */

static bool refusals_are_equal(const struct refusal *one, const struct refusal *other)
{
    return one->user.uid == other->user.uid && strcmp(one->user.login, other->user.login) == 0 &&
           strcmp(one->action, other->action) == 0 && strcmp(one->name, other->name) == 0;
}

/* False: the user's share is full. */
static bool refusal_add(const struct refusal *refusal, unsigned share)
{
    struct refusal **link = &gathered;
    unsigned taken = 0;
    for (; *link && !refusals_are_equal(*link, refusal); link = &(*link)->next)
        taken += (*link)->user.uid == refusal->user.uid;
    if (!*link && taken < share && (*link = malloc(sizeof(**link))))
        **link = *refusal;
    if (*link)
        (*link)->count++;
    return *link != NULL;
}

void refusals_add(const struct leat_actor *user, const char *action, const char *name)
{
    struct refusal refusal = {.user = *user};
    (void)snprintf(refusal.action, sizeof(refusal.action), "%s %s", gateway_program->name, action);
    (void)snprintf(refusal.name, sizeof(refusal.name), "%s", name ? name : "");
    if (!refusal_add(&refusal, REFUSALS_PER_UID))
        (void)refusal_add(&(struct refusal){.user.uid = user->uid, .action = SUPPRESSED},
                          REFUSALS_PER_UID + 1);
}

/* After a failure it drops the rest, so that a silent node holds the thread up only once. */
static void refusals_send(struct refusal *refusal)
{
    int rc = LEAT_OK;
    for (struct refusal *next; refusal; refusal = next) {
        next = refusal->next;
        if (rc == LEAT_OK)
            rc = leat_audit_refusal(gateway_socket(), &refusal->user, refusal->action,
                                    refusal->name, refusal->count);
        free(refusal);
    }
}

static void sending_run(uv_work_t *request)
{
    refusals_send(request->data);
}

static void sending_end(uv_work_t *request, int status)
{
    (void)status;
    request->data = NULL;
}

void refusals_tick(void)
{
    if (work.data || !gathered)
        return;
    work.data = gathered;
    gathered = NULL;
    (void)uv_queue_work(gateway_loop(), &work, sending_run, sending_end);
}

void refusals_end(void)
{
    refusals_send(gathered);
    gathered = NULL;
}
