/* SPDX-License-Identifier: Apache-2.0
 *
 * See asker.h. Tests: tests/service_sim, tests/apps/service/test_service_queries.py.
 */
#include "query/asker.h"

#include "leat/channel.h"
#include "query/link.h"
#include "store/system.h"

#define ACCEPT_NS     (50 * MILLISECOND)
#define ATTEMPTS      3u /* the processes of a node take turns, and another one may serve */
#define OLD_NS        (5 * SECOND)
#define SENDING_BYTES SERVICE_LIMIT(1u << 20, 400u)

struct waiting_query {
    uint64_t id;
    uint64_t end_pos; /* in the ring of queries */
};

struct asker {
    struct leat_channel channel;
    struct link link;
    struct queue waiting; /* of struct waiting_query */
    uint64_t opened_ns;
    uint64_t suspect_pos; /* the process has died after it had read this far */
    bool is_refusing;     /* it is impatient, and no process has accepted the channel yet */
    int error;
    const char *why;
};

static const struct {
    int error;
    const char *why;
} endings[LINK_STATES] = {
    [LINK_OPEN] = {LEAT_ENOPROCESS, "the service's process on this node has died"},
    [LINK_ENDED] = {LEAT_ENOPROCESS, "the service's process on this node has stopped"},
    [LINK_NO_HANDLER] = {LEAT_EVERSION, "the service's program has no query handler"},
    [LINK_NOT_SERVING] = {LEAT_ENOPROCESS, "the service's process on this node is starting or "
                                           "halted: see 'leat service info'"},
    [LINK_FULL] = {LEAT_ENOPROCESS, "the service's process on this node has too many callers"},
    [LINK_NO_LEADER] = {LEAT_ENOLEADER, "the service's process on this node reaches no majority"},
    [LINK_EXPIRED] = {LEAT_ENOPROCESS, "the service's process has closed an old connection"},
    [LINK_BROKEN] = {LEAT_EPROTO, "the shared memory for queries is damaged"},
    [LINK_BUSY] = {LEAT_ENOPROCESS, "the service's process on this node is busy with a snapshot, "
                                    "or the node is catching up"},
};

static void asker_fail(struct asker *asker, int error, const char *why)
{
    if (asker->error != LEAT_OK)
        return;
    asker->error = error;
    asker->why = why;
}

static void asker_end(struct asker *asker, uint64_t state)
{
    state = state < LINK_STATES ? state : LINK_BROKEN;
    if (state == LINK_OPEN)
        asker->suspect_pos = atomic_load(&asker->link.out.header->head_pos);
    asker_fail(asker, endings[state].error, endings[state].why);
}

/* Takes the result of link_read or link_write. */
static void asker_moved(struct asker *asker, int rc)
{
    if (rc > 0)
        system_channel_wake(asker->channel.descriptor);
    else if (rc == LEAT_ENOMEM)
        asker_fail(asker, rc, leat_error_text(rc));
    else if (rc < 0)
        asker_end(asker, LINK_BROKEN);
}

/* False: the node has found no process, so another attempt is useless. */
static bool asker_connect(struct asker *asker, const char *socket, uint32_t log,
                          uint64_t timeout_ns, bool is_impatient)
{
    bool has_rung;
    *asker = (struct asker){
        .channel = {.size = sizeof(asker->channel), .name = {0, LINK_FORMAT}, .bytes = LINK_BYTES},
        .opened_ns = system_now_ns(),
        .is_refusing = is_impatient};
    int rc = leat_channel_connect(socket, log, timeout_ns, &asker->channel);
    if (rc == LEAT_ENOTFOUND)
        asker_fail(asker, LEAT_ENOPROCESS,
                   "no process of the service takes queries on this node: see 'leat service info'");
    else if (rc == LEAT_EVERSION)
        asker_fail(asker, LEAT_ENOPROCESS, "this node is too old for queries");
    else if (rc == LEAT_EAGAIN)
        asker_end(asker, LINK_FULL);
    else if (rc == LEAT_EACCESS)
        asker_fail(asker, rc, "this user may not query the service: see 'leat service allow'");
    else if (rc != LEAT_OK)
        asker_fail(asker, rc, rc == LEAT_ENOLOG ? "the service was removed" : leat_error_text(rc));
    else if (!link_init(&asker->link, asker->channel.memory, asker->channel.bytes, false))
        asker_end(asker, LINK_BROKEN);
    if (asker->error != LEAT_OK)
        return false;
    if (is_impatient)
        atomic_store(&asker->link.out.header->state, LINK_IMPATIENT);
    system_channel_sleep(asker->channel.descriptor, -1, -1, ACCEPT_NS, &has_rung);
    asker_step(asker, has_rung);
    return true;
}

static void asker_release(struct asker *asker)
{
    leat_channel_close(&asker->channel);
    link_release(&asker->link);
    free(asker->waiting.bytes);
}

static int asker_make(const char *socket, uint32_t command_log, uint64_t timeout_ns,
                      bool is_impatient, struct asker **ret_asker, const char **ret_why)
{
    struct asker *asker = malloc(sizeof(*asker));
    *ret_why = leat_error_text(LEAT_ENOMEM);
    if (!asker)
        return LEAT_ENOMEM;
    for (unsigned i = 1; asker_connect(asker, socket, command_log, timeout_ns, is_impatient) &&
                         asker->error != LEAT_OK && i < ATTEMPTS;
         i++)
        asker_release(asker);
    int rc = asker->error;
    *ret_why = asker_why(asker);
    if (rc == LEAT_OK)
        *ret_asker = asker;
    else
        asker_close(asker);
    return rc;
}

int asker_open(const char *socket, uint32_t command_log, uint64_t timeout_ns,
               struct asker **ret_asker, const char **ret_why)
{
    return asker_make(socket, command_log, timeout_ns, false, ret_asker, ret_why);
}

int asker_open_impatient(const char *socket, uint32_t command_log, uint64_t timeout_ns,
                         struct asker **ret_asker, const char **ret_why)
{
    return asker_make(socket, command_log, timeout_ns, true, ret_asker, ret_why);
}

void asker_close(struct asker *asker)
{
    if (asker)
        asker_release(asker);
    free(asker);
}

bool asker_has_room(const struct asker *asker)
{
    return asker->error != LEAT_OK || queue_bytes(&asker->link.sending) <= SENDING_BYTES;
}

int asker_send(struct asker *asker, uint64_t id, uint32_t user, struct span data)
{
    if (asker->error != LEAT_OK)
        return asker->error;
    if (data.length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (asker->is_refusing)
        return LEAT_ENOPROCESS;
    if (!asker_has_room(asker))
        return LEAT_EAGAIN;
    struct waiting_query *query = queue_add(&asker->waiting, sizeof(*query));
    if (!query)
        return LEAT_ENOMEM;
    if (!message_add(&asker->link.sending, user, data)) {
        asker->waiting.tail_pos -= sizeof(*query);
        return LEAT_ENOMEM;
    }
    *query = (struct waiting_query){id, asker->link.sending.tail_pos};
    return LEAT_OK;
}

void asker_flush(struct asker *asker)
{
    if (asker->error == LEAT_OK)
        asker_moved(asker, link_write(&asker->link));
}

/* The end is looked at first, so that the answers before it are read. */
void asker_step(struct asker *asker, bool has_rung)
{
    if (asker->error != LEAT_OK)
        return;
    bool has_hung_up = has_rung && !system_channel_drain(asker->channel.descriptor);
    uint64_t state = atomic_load(&asker->link.in.header->state);
    asker->is_refusing &= !has_rung;
    asker_flush(asker);
    asker_moved(asker, link_read(&asker->link));
    if (has_hung_up || state != LINK_OPEN)
        asker_end(asker, state);
    if (link_first(&asker->link) && asker_waiting(asker) == 0)
        asker_end(asker, LINK_BROKEN);
}

bool asker_take(struct asker *asker, struct asker_answer *ret_answer)
{
    static const char suspicion[] = "the service's process has died while it had this query. If "
                                    "the query was the cause, it would end other processes too";
    static const char too_large[] = "the answer is larger than 1 MiB less 256 bytes";
    const struct link_message *message = link_first(&asker->link);
    int error = message ? (int32_t)message->word : LEAT_OK;
    if (error != LEAT_OK && error != LEAT_EREJECTED && error != LEAT_ETOOBIG) {
        asker_end(asker, LINK_BROKEN);
        message = NULL;
    }
    if (asker_waiting(asker) == 0 || (!message && asker->error == LEAT_OK))
        return false;
    const struct waiting_query *query = queue_at(&asker->waiting, asker->waiting.head_pos);
    bool is_suspect = !message && query->end_pos <= asker->suspect_pos;
    const char *why = is_suspect ? suspicion : message ? too_large : asker->why;
    *ret_answer = (struct asker_answer){.id = query->id,
                                        .error = message ? error : asker->error,
                                        .is_suspect = is_suspect,
                                        .data = message && error != LEAT_ETOOBIG
                                                    ? message_data(message)
                                                    : (struct span){why, strlen(why)}};
    asker->waiting.head_pos += sizeof(*query);
    if (message)
        link_drop_first(&asker->link);
    return true;
}

int asker_descriptor(const struct asker *asker)
{
    return asker->channel.descriptor;
}

bool asker_may_sleep(struct asker *asker)
{
    link_arm(&asker->link);
    return asker->error == LEAT_OK && !link_has_work(&asker->link);
}

int asker_error(const struct asker *asker)
{
    return asker->error;
}

const char *asker_why(const struct asker *asker)
{
    return asker->why ? asker->why : "";
}

uint64_t asker_waiting(const struct asker *asker)
{
    return queue_bytes(&asker->waiting) / sizeof(struct waiting_query);
}

bool asker_is_old(const struct asker *asker, uint64_t now_ns)
{
    return asker->channel.user != 0 && now_ns > asker->opened_ns + OLD_NS;
}
