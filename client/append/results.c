/* SPDX-License-Identifier: Apache-2.0
 *
 * The way out: the node's completions, deadlines, results in order per log.
 *
 * An append has three ends that may come in any order: it ended (its result holds: by the node's
 * answer or by its deadline), it was answered (the node is done with it), it was taken (the
 * application has the result). Its place in the table is free after all three.
 *
 * Completions and results are taken in ranges of ordinary appends that lie side by side in the
 * table (table.h). Anything else is a range of one, and takes the general steps.
 */
#include <string.h>

#include "base/assert.h"
#include "client_private.h"

#define APPENDS_AHEAD 8u

enum leat_end leat_outcome(int error)
{
    switch (error) {
    case LEAT_OK:
    case LEAT_EUNKNOWN: /* recorded */
        return LEAT_END_OK;
    case LEAT_EINVAL:
    case LEAT_EAGAIN:
    case LEAT_ETOOBIG:
    case LEAT_ENOLOG:
    case LEAT_ELEVEL:
    case LEAT_ECONDITION: /* said when it is committed: for good */
    case LEAT_EFENCEDOUT:
    case LEAT_EDISOWNED:
    case LEAT_ECONFLICT:
    case LEAT_EPERM:
    case LEAT_EACCESS:
    case LEAT_EVERSION:
    case LEAT_ENOMEM:
    case LEAT_ESYSTEM:
    case LEAT_ENONODE:
    case LEAT_EFORK:
    case LEAT_EBUDGET: /* no room for a mirror */
    case LEAT_EREMOVED:
    case LEAT_EREVOKED:
    case LEAT_EPENDING:
    case LEAT_EBLOCKS:
        return LEAT_END_NO;
    default:
        return LEAT_END_UNKNOWN;
    }
}

static void ready_push(struct leat_client *client, uint32_t place)
{
    struct client_log *log = &client->logs[place];
    if (log->ready)
        return;
    log->ready = true;
    log->ready_next = 0;
    if (client->ready_last != 0)
        client->logs[client->ready_last - 1].ready_next = place + 1;
    else
        client->ready_first = place + 1;
    client->ready_last = place + 1;
}

static void ready_pop(struct leat_client *client)
{
    struct client_log *log = &client->logs[client->ready_first - 1];
    log->ready = false;
    client->ready_first = log->ready_next;
    if (client->ready_first == 0)
        client->ready_last = 0;
}

static struct leat_result *append_outcome(const struct leat_client *client,
                                          const struct client_append *append)
{
    return &client->outcomes[append - client->appends];
}

static inline void stored_result(const struct client_append *append, uint32_t log_id,
                                 struct leat_result *ret_result)
{
    *ret_result = (struct leat_result){
        .sequence = append->sequence,
        .position = append->position,
        .offset = append->offset,
        .user = append->user,
        .log = log_id,
        .ack = (enum leat_ack)append->level,
        .latency_ns = append->latency_ns,
        .record_count = append->record_count,
    };
}

void client_append_result(const struct leat_client *client, const struct client_append *append,
                          struct leat_result *ret_result)
{
    LEAT_ASSERT(append->ended);
    if (append->course == CLIENT_STORED)
        stored_result(append, client->logs[append->log_place].log_id, ret_result);
    else
        *ret_result = *append_outcome(client, append);
}

/* Returns its result. */
static struct leat_result *append_end(struct leat_client *client, struct client_append *append,
                                      int error, uint64_t now_ns)
{
    LEAT_ASSERT(!append->ended && client->in_flight > 0);
    append->ended = true;
    append->course = CLIENT_UNUSUAL;
    client->in_flight--;
    ready_push(client, append->log_place);
    struct leat_result *result = append_outcome(client, append);
    *result = (struct leat_result){
        .sequence = append->sequence,
        .position = UINT64_MAX,
        .offset = UINT64_MAX,
        .user = append->user,
        .log = client->logs[append->log_place].log_id,
        .error = error,
        .ack = (enum leat_ack)append->level,
        .latency_ns = now_ns - append->start_ns,
        .record_count = append->record_count,
    };
    return result;
}

void client_end_all(struct leat_client *client, int error, uint64_t now_ns)
{
    /* Records were handed over before: "certainly not" is no longer for us to say. */
    if (leat_outcome(error) != LEAT_END_UNKNOWN)
        error = LEAT_ECLOSED;
    for (uint64_t i = client->first; i < client->next; i++) {
        struct client_append *append = client_at(client, i);
        if (!append->ended)
            append_end(client, append, error, now_ns);
        append->answered = true;
    }
}

/* ---- completions ---- */

struct client_append *client_append_find(struct leat_client *client, const struct client_log *log,
                                         uint64_t sequence)
{
    if (!log->places) /* released */
        return NULL;
    uint64_t count = log->places[sequence & log->places_mask];
    struct client_append *append = client_at(client, count);
    if (count < client->first || count >= client->next || append->sequence != sequence ||
        client->logs[append->log_place].log_id != log->log_id)
        return NULL;
    return append;
}

static inline uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* A range from `append` has at most `most` entries. It ends with the newest append, and where the
 * table wraps. */
static inline const struct client_append *
range_end(const struct leat_client *client, const struct client_append *append, uint64_t most)
{
    uint64_t index = (uint64_t)(append - client->appends);
    uint64_t to_newest = ((client->next - 1 - index) & (client->table_count - 1)) + 1;
    return append + smaller(most, smaller(to_newest, client->table_count - index));
}

/* TX5: a transaction has committed when every log has voted yes, and has aborted when one can never
 * do so. Any other answer to a part leaves the outcome unknown. */
static void part_take(struct leat_client *client, struct client_append *part,
                      const struct leat_completion *completion, uint64_t now_ns)
{
    bool is_first = part->part == 1;
    struct client_append *first = is_first ? part : client_at(client, part->user);
    int error = completion->error == LEAT_EUNKNOWN ? LEAT_ECLOSED : completion->error;
    if ((!is_first && part->user < client->first) || first->ended)
        return;
    if (error == LEAT_OK) {
        part->prepared_offset = completion->offset;
        if (--first->votes_left > 0)
            return;
    }
    struct leat_result *result = append_end(client, first, error, now_ns);
    if (error != LEAT_OK) {
        result->log = completion->log_id;
        result->detail = completion->detail;
    }
}

/* W8: what is unended in this log is lost or unknown, and the identity is spent; see leat.h for how
 * it goes on. */
static void log_end_session(struct leat_client *client, struct client_log *log,
                            const struct leat_completion *completion, uint64_t now_ns)
{
    log->session_ended = true;
    if (client->identity == CLIENT_ID_GOOD)
        client->identity = CLIENT_ID_SPENT;
    /* of this one, and so of what follows it, a copy may be on its way to a later leader, or have
     * come to one just after it was refused; what precedes it has its own answer */
    bool refused = completion->error == LEAT_ESESSIONS || completion->error == LEAT_ENOSPACE ||
                   completion->error == LEAT_EACCESS;
    for (uint64_t i = client->first; i < client->next; i++) {
        struct client_append *append = client_at(client, i);
        if (client->logs[append->log_place].log_id != log->log_id ||
            (refused && append->sequence < completion->sequence))
            continue;
        append->given_up = true;
        if (append->part != 0 && !append->answered)
            part_take(client, append, completion, now_ns);
        if (append->ended || append->part != 0)
            continue;
        struct leat_result *result = append_end(client, append, completion->error, now_ns);
        result->last_sequence = completion->last_sequence;
    }
}

/* A node without room for a log would answer its appends as if the log had been deleted. */
void client_end_refused_logs(struct leat_client *client, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->log_count; i++) {
        struct client_log *log = &client->logs[i];
        const struct leat_completion refusal = {.log_id = log->log_id, .error = LEAT_ENOSPACE};
        if (log->reopened == LEAT_ENOSPACE || log->reopened == LEAT_EBUDGET)
            log_end_session(client, log, &refusal, now_ns);
    }
}

__attribute__((noinline)) static void
completion_take(struct leat_client *client, struct client_log *log, struct client_append *append,
                const struct leat_completion *completion, uint64_t now_ns)
{
    append->answered = true;
    int error = completion->error == LEAT_EUNKNOWN ? LEAT_OK : completion->error;
    if (error == LEAT_ESESSION || error == LEAT_ENOSESSION || error == LEAT_ESESSIONS ||
        error == LEAT_ENOSPACE || error == LEAT_EACCESS || error == LEAT_EDEADLINE)
        log_end_session(client, log, completion, now_ns);
    client->acked_replicated |= completion->level == LEAT_LEVEL_REPLICATED;
    if (completion->error == LEAT_OK && append->fence_epoch > log->writer_epoch)
        log->writer_epoch = append->fence_epoch; /* though its deadline may have passed */
    if (append->part != 0)
        part_take(client, append, completion, now_ns);
    if (append->ended || append->part != 0)
        return;
    struct leat_result *result = append_end(client, append, error, now_ns);
    if (completion->error == LEAT_OK) {
        result->position = completion->position;
        result->offset = completion->offset;
    } else if (error == LEAT_ECONDITION || error == LEAT_EFENCEDOUT || error == LEAT_EDISOWNED) {
        result->position = completion->position;
        result->detail = completion->detail;
    }
    if (completion->level == LEAT_LEVEL_DURABLE || completion->level == LEAT_LEVEL_REPLICATED)
        result->ack = (enum leat_ack)completion->level;
}

/* After a linger, completions come log by log, but their appends lie in the table by their starts.
 */
__attribute__((always_inline)) static inline void
append_prefetch(const struct leat_client *client, const struct leat_completion *completion)
{
    const struct client_log *log = client_log_find(client, completion->log_id);
    if (!log || !log->places)
        return;
    const char *append =
        (const char *)client_at(client, log->places[completion->sequence & log->places_mask]);
    __builtin_prefetch(append, 1);
    __builtin_prefetch(append + sizeof(struct client_append) - 1, 1);
}

/* Takes the ordinary ends of `append` and of its log's appends right behind it in the table, from
 * at most `most` completions. Returns how many. They have one level, and consecutive sequences. */
static inline uint64_t completions_take_range(struct leat_client *client,
                                              const struct client_log *log,
                                              struct client_append *append,
                                              const struct leat_completion *completion,
                                              uint64_t most, uint64_t now_ns)
{
    const uint32_t place = log->place, log_id = log->log_id;
    const uint8_t level = completion->level;
    if ((level != LEAT_LEVEL_DURABLE && level != LEAT_LEVEL_REPLICATED) ||
        append->sequence == log->chain.sequence)
        return 0;
    most = smaller(most, log->chain.sequence - append->sequence); /* a chain needs that answer */
    const struct client_append *first = append, *end = range_end(client, append, most);
    while (append->course == CLIENT_ORDINARY && completion->error == LEAT_OK) {
        append->latency_ns = now_ns - append->start_ns;
        append->position = completion->position;
        append->offset = completion->offset;
        append->level = level;
        append->course = CLIENT_STORED;
        append->ended = append->answered = true;
        append++;
        completion++;
        if (append == end || append->log_place != place || completion->log_id != log_id ||
            completion->sequence != append->sequence || completion->level != level)
            break;
    }
    unsigned count = (unsigned)(append - first);
    LEAT_ASSERT(count <= client->in_flight);
    client->in_flight -= count;
    client->acked_replicated |= level == LEAT_LEVEL_REPLICATED;
    if (count > 0)
        ready_push(client, place);
    return count;
}

/* Takes one or more of `most` completions that lie side by side. Returns how many. */
static inline uint64_t completions_take(struct leat_client *client,
                                        const struct leat_completion *completions, uint64_t most,
                                        uint64_t now_ns)
{
    struct client_log *log = client_log_find(client, completions->log_id);
    struct client_append *append =
        log ? client_append_find(client, log, completions->sequence) : NULL;
    if (!append || append->answered)
        return 1; /* ended with a former ring */
    if (most > APPENDS_AHEAD)
        append_prefetch(client, &completions[APPENDS_AHEAD]);
    uint64_t count = completions_take_range(client, log, append, completions, most, now_ns);
    if (count > 0)
        return count;
    completion_take(client, log, append, completions, now_ns);
    return 1;
}

void client_take_completions(struct leat_client *client, uint64_t now_ns)
{
    struct client_rings *rings = &client->rings;
    uint64_t tail = client_load(&rings->answers->completion_tail.value);
    if (tail == rings->completion_head)
        return;
    if (tail - rings->completion_head > client->table_count) {
        client_hang_up(client, LEAT_EPROTO, now_ns);
        return;
    }
    while (rings->completion_head != tail) {
        uint64_t at = rings->completion_head & (client->table_count - 1);
        uint64_t most = smaller(tail - rings->completion_head, client->table_count - at);
        rings->completion_head += completions_take(client, &rings->completions[at], most, now_ns);
    }
    __atomic_store_n(&rings->shared->completion_head.value, tail, __ATOMIC_RELEASE);
}

/* ---- deadlines and results ---- */

static void deadlines_pass(struct leat_client *client, uint64_t now_ns)
{
    if (now_ns < client->deadline_next_ns)
        return;
    client->deadline_next_ns = UINT64_MAX;
    for (uint64_t i = client->first; i < client->next; i++) {
        struct client_append *append = client_at(client, i);
        if (append->ended)
            continue;
        if (append->deadline_ns <= now_ns)
            append_end(client, append, LEAT_EDEADLINE, now_ns);
        else if (append->deadline_ns < client->deadline_next_ns)
            client->deadline_next_ns = append->deadline_ns;
    }
}

/* leat_append takes one out of turn: the next to be delivered is the first that was not taken.
 * NULL: there is none. */
static inline struct client_append *log_first_untaken(struct leat_client *client,
                                                      struct client_log *log)
{
    struct client_append *append;
    while ((append = client_append_find(client, log, log->deliver)) && append->taken)
        log->deliver++;
    return append;
}

/* Its result is the application's. */
void client_append_take(struct leat_client *client, struct client_log *log,
                        struct client_append *append)
{
    append->taken = CLIENT_TAKEN;
    (void)log_first_untaken(client, log);
}

/* Takes the result of `append`, which has ended, and the ordinary ones of its log right behind it
 * in the table. Returns how many. */
static inline unsigned results_take_range(struct leat_client *client, struct client_log *log,
                                          struct client_append *append, struct leat_result *results,
                                          unsigned max)
{
    const uint32_t place = log->place, log_id = log->log_id;
    const struct client_append *first = append, *end = range_end(client, append, max);
    if (append->course != CLIENT_STORED) {
        *results = *append_outcome(client, append);
        append->taken = CLIENT_TAKEN;
        return 1;
    }
    do {
        stored_result(append, log_id, results++);
        append->taken = CLIENT_TAKEN;
        append++;
    } while (append != end && append->log_place == place && append->course == CLIENT_STORED &&
             !append->taken);
    unsigned count = (unsigned)(append - first);
    if (first == client_at(client, client->first)) { /* as client_retire() would */
        client->first += count;
        log->held -= count;
    }
    return count;
}

static unsigned results_take(struct leat_client *client, struct client_log *log,
                             struct leat_result *results, unsigned max)
{
    unsigned count = 0;
    for (;;) {
        struct client_append *append = log_first_untaken(client, log);
        if (!append || !append->ended || count == max)
            return count;
        unsigned taken = results_take_range(client, log, append, results + count, max - count);
        log->deliver += taken;
        count += taken;
    }
}

bool client_all_taken(const struct leat_client *client)
{
    for (uint64_t i = client->first; i < client->next; i++) {
        if (client_at(client, i)->taken != CLIENT_TAKEN)
            return false;
    }
    return true;
}

void client_retire(struct leat_client *client)
{
    const struct client_append *appends = client->appends;
    struct client_log *logs = client->logs;
    const uint64_t mask = client->table_count - 1, next = client->next;
    uint64_t first = client->first;
    for (; first < next; first++) {
        const struct client_append *append = &appends[first & mask];
        if (!append->answered || append->taken != CLIENT_TAKEN)
            break;
        logs[append->log_place].held--;
    }
    client->first = first;
}

unsigned client_take_results(struct leat_client *client, struct leat_result *results, unsigned max,
                             uint64_t now_ns)
{
    deadlines_pass(client, now_ns);
    unsigned count = 0;
    while (client->ready_first != 0 && count < max) {
        count += results_take(client, &client->logs[client->ready_first - 1], results + count,
                              max - count);
        if (count < max) /* else it may have more */
            ready_pop(client);
    }
    client_retire(client);
    return count;
}
