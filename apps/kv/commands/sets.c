/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for sets, and those for sorted sets that ignore the order of scores.
 */
#include "commands/sets.h"

#include <inttypes.h>

#define SCORE_STEPS    64u
#define SMALL_SET      128u /* one scan returns all of it, as in Redis */
#define SCAN_COUNT_MAX 100000

/* ---- drafts ---- */

bool draft_open(struct draft *draft, struct call *call)
{
    *draft = (struct draft){call, .is_sorted = call->code >= CODE_ZADD && call->code <= CODE_ZSCAN};
    if (!call_value(call, draft->is_sorted ? ENTRY_SORTED : ENTRY_SET, &draft->entry))
        return false;
    if (draft->entry)
        draft->set = entry_set(draft->entry);
    return true;
}

struct set_key draft_key(const struct draft *draft, struct text name)
{
    store_spend(draft->call->store, SET_STEPS + name.length / sizeof(uint64_t));
    return (struct set_key){name, store_hash(draft->call->store, name), 0};
}

static void draft_change(struct draft *draft, size_t name_bytes)
{
    if (!draft->is_changed)
        draft->set = set_retain(draft->set);
    draft->is_changed = true;
    store_spend(draft->call->store, SET_STEPS + name_bytes / sizeof(uint64_t));
}

void draft_add(struct draft *draft, struct set_key key)
{
    struct store *store = draft->call->store;
    draft_change(draft, key.name.length);
    if (store->error == LEAT_OK && !set_add(&draft->set, key, draft->is_sorted))
        store->error = LEAT_ENOMEM;
}

void draft_take(struct draft *draft, const struct element *element)
{
    draft_change(draft, element->length);
    if (!set_take(&draft->set, element))
        draft->call->store->error = LEAT_ENOMEM;
}

bool draft_store(struct draft *draft)
{
    struct call *call = draft->call;
    struct entry *entry = draft->entry;
    const struct text key = call->arguments[0], value = set_value(&draft->set);
    uint64_t former_cost = entry ? entry_set(entry).cost : 0;
    uint32_t flags = entry ? entry->flags : draft->is_sorted ? ENTRY_SORTED : ENTRY_SET;
    bool is_stored = true;
    if (!draft->is_changed)
        return true;
    if (!entry || draft->set.cost > former_cost) {
        is_stored = call_put(call, key, value, entry ? entry->expiry_ms : 0, flags);
        call->store->undo.added_bytes += is_stored ? draft->set.cost - former_cost : 0;
    } else if (set_count(&draft->set) == 0) {
        store_remove(call->store, entry, CHANGE_DEL);
    } else {
        (void)store_put(call->store, key, value, entry->expiry_ms, flags);
    }
    set_release(draft->set);
    return is_stored;
}

/* ---- arguments and replies ---- */

bool call_names(struct call *call)
{
    for (unsigned i = 1; i < call->count; i++) {
        if (!call_sizes(call, 0, call->arguments[i].length))
            return false;
    }
    return true;
}

bool call_pop_count(struct call *call, int64_t *ret_count)
{
    *ret_count = 1;
    if (call->count == 1 || (text_to_integer(call->arguments[1], ret_count) && *ret_count >= 0))
        return true;
    reply_error(call->reply, "ERR value is out of range, must be positive");
    return false;
}

void call_reply_score(struct call *call, double score, bool is_text)
{
    char digits[32];
    (void)snprintf(digits, sizeof(digits), "%.17g", score);
    store_spend(call->store, SCORE_STEPS);
    if (call->reply->is_resp3 && !is_text)
        reply_line(call->reply, ',', text_of(digits));
    else
        reply_string(call->reply, digits);
}

/* ---- writing ---- */

/* Also SREM and ZREM. */
void run_sadd(struct call *call)
{
    bool adds = call->code == CODE_SADD;
    struct draft draft;
    int64_t count = 0;
    if (!draft_open(&draft, call) || (adds && !call_names(call)))
        return;
    for (unsigned i = 1; i < call->count; i++) {
        const struct set_key key = draft_key(&draft, call->arguments[i]);
        const struct element *element = set_find(&draft.set, key);
        count += adds == !element;
        if (adds && !element)
            draft_add(&draft, key);
        else if (!adds && element)
            draft_take(&draft, element);
    }
    if (draft_store(&draft))
        reply_integer(call->reply, count);
}

void run_spop(struct call *call)
{
    struct draft draft;
    int64_t count;
    if (!call_pop_count(call, &count) || !draft_open(&draft, call))
        return;
    uint32_t left = set_count(&draft.set);
    if (call->count > 1)
        reply_set(call->reply, count < left ? (size_t)count : left);
    else if (left == 0)
        reply_null(call->reply);
    for (uint64_t chance = call->store->head.revision; count > 0 && left > 0; count--, left--) {
        chance = store_mix(chance + left);
        const struct element *element = set_at(&draft.set, BY_HASH, (uint32_t)(chance % left));
        reply_bulk(call->reply, element_key(element).name);
        draft_take(&draft, element);
    }
    (void)draft_store(&draft);
}

/* ---- reading ---- */

/* Also ZCARD. */
void run_scard(struct call *call)
{
    struct draft draft;
    if (draft_open(&draft, call))
        reply_integer(call->reply, set_count(&draft.set));
}

/* Also SMISMEMBER, ZSCORE and ZMSCORE. */
void run_sismember(struct call *call)
{
    struct draft draft;
    if (!draft_open(&draft, call))
        return;
    if (call->code == CODE_SMISMEMBER || call->code == CODE_ZMSCORE)
        reply_array(call->reply, call->count - 1);
    for (unsigned i = 1; i < call->count; i++) {
        const struct element *element = set_find(&draft.set, draft_key(&draft, call->arguments[i]));
        if (!draft.is_sorted)
            reply_integer(call->reply, element != NULL);
        else if (element)
            call_reply_score(call, element->score, false);
        else
            reply_null(call->reply);
    }
}

/* A script's steps decide whether it meets its limit, so every release must count the same ones. */
static bool call_may_reorder(const struct call *call)
{
    return !call->outbox;
}

/* Applies the operation of that command to the result so far and one more set. */
static void sets_combine(struct draft *result, const struct set *other, enum code code)
{
    bool walks_other =
        code == CODE_SUNION || (code == CODE_SDIFF && call_may_reorder(result->call) &&
                                set_count(other) < set_count(&result->set));
    const struct set *walked = walks_other ? other : &result->set;
    for (uint32_t rank = set_count(walked); rank-- > 0;) {
        const struct element *element = set_at(walked, BY_HASH, rank);
        const struct element *twin =
            set_find(walks_other ? &result->set : other, element_key(element));
        store_spend(result->call->store, SET_STEPS + element->length / STORE_STEP_BYTES);
        if (code == CODE_SUNION && !twin)
            draft_add(result, element_key(element));
        else if (code != CODE_SUNION && (twin != NULL) == (code == CODE_SDIFF))
            draft_take(result, walks_other ? twin : element);
    }
}

/* The argument to begin with: an intersection's smallest set, or a union's largest. */
static unsigned sets_choose(struct call *call, unsigned first, enum code code)
{
    unsigned best = first;
    uint32_t best_count = 0;
    if (!call_may_reorder(call) || (code != CODE_SINTER && code != CODE_SUNION))
        return first;
    for (unsigned i = first; i < call->count; i++) {
        const struct entry *entry = call_find(call, call->arguments[i], 0);
        const struct set set = entry ? entry_set(entry) : (struct set){0};
        uint32_t count = set_count(&set);
        if (i == first || (code == CODE_SINTER ? count < best_count : count > best_count)) {
            best = i;
            best_count = count;
        }
    }
    return best;
}

/* Combines the sets from that argument on. The caller releases the result, also after an error. */
static bool sets_reduce(struct draft *result, struct call *call, unsigned first, enum code code)
{
    struct draft other;
    unsigned chosen = sets_choose(call, first, code);
    struct call each = *call;
    each.arguments += chosen;
    bool is_valid = draft_open(result, &each);
    result->call = call;
    draft_change(result, 0);
    for (unsigned i = first; is_valid && i < call->count; i++) {
        each.arguments = call->arguments + i;
        if (i != chosen && (is_valid = draft_open(&other, &each)))
            sets_combine(result, &other.set, code);
    }
    call->met_due |= each.met_due;
    return is_valid;
}

/* SUNIONSTORE, SINTERSTORE and SDIFFSTORE. */
void run_sstore(struct call *call)
{
    struct draft result;
    bool is_valid = sets_reduce(&result, call, 1, CODE_SUNION + (call->code - CODE_SUNIONSTORE));
    uint64_t expiry_ms = set_count(&result.set) == 0; /* one that has passed removes the key */
    if (is_valid &&
        call_put(call, call->arguments[0], set_value(&result.set), expiry_ms, ENTRY_SET)) {
        call->store->undo.added_bytes += result.set.cost;
        reply_integer(call->reply, set_count(&result.set));
    }
    set_release(result.set);
}

/* Also SUNION, SINTER and SDIFF. */
void run_smembers(struct call *call)
{
    struct draft result;
    bool is_valid = sets_reduce(&result, call, 0, call->code);
    if (is_valid)
        reply_set(call->reply, set_count(&result.set));
    for (uint32_t i = 0; is_valid && i < set_count(&result.set) && !call->reply->is_too_long; i++) {
        reply_bulk(call->reply, element_key(set_at(&result.set, BY_HASH, i)).name);
        store_spend(call->store, SET_STEPS / 4);
    }
    set_release(result.set);
}

/* The rank at which the next scan begins. Equal hashes stay together. */
static uint32_t scan_end(const struct set *set, uint32_t begin, int64_t count)
{
    count = count < SCAN_COUNT_MAX ? count : SCAN_COUNT_MAX;
    if (set_count(set) <= SMALL_SET || count >= set_count(set) - begin)
        return set_count(set);
    uint32_t last = set_at(set, BY_HASH, begin + (uint32_t)count - 1)->hash;
    return last == UINT32_MAX ? set_count(set)
                              : set_rank(set, BY_HASH, (struct set_key){.hash = last + 1});
}

/* Also ZSCAN. A cursor is a hash, so it stays valid while the set changes, and on every gateway. */
void run_sscan(struct call *call)
{
    struct scan_options options = {0};
    struct draft draft;
    int64_t cursor;
    char digits[24];
    if (!text_to_integer(call->arguments[1], &cursor) || (uint64_t)cursor > UINT32_MAX) {
        reply_error(call->reply, "ERR invalid cursor");
        return;
    }
    if (!draft_open(&draft, call) || (draft.entry && !call_scan_options(call, 2, &options)))
        return;
    const struct set *set = &draft.set;
    uint32_t rank = set_rank(set, BY_HASH, (struct set_key){.hash = (uint32_t)cursor});
    uint32_t end = scan_end(set, rank, options.count);
    enum set_order order = draft.is_sorted && end - rank == set_count(set) ? BY_SCORE : BY_HASH;
    (void)snprintf(digits, sizeof(digits), "%" PRIu32,
                   end < set_count(set) ? set_at(set, BY_HASH, end)->hash : 0);
    reply_array(call->reply, 2);
    reply_string(call->reply, digits);
    size_t at = call->reply->buffer.length, count = 0;
    for (; rank < end; rank++) {
        const struct set_key key = element_key(set_at(set, order, rank));
        store_spend(call->store, SET_STEPS / 4);
        if (!call_matches(call, options.pattern, key.name))
            continue;
        reply_bulk(call->reply, key.name);
        if (draft.is_sorted)
            call_reply_score(call, key.score, true);
        count += 1u + draft.is_sorted;
    }
    reply_array_at(call->reply, at, count);
}
