/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that give scores to the members of a sorted set, or use their order.
 */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "commands/sets.h"

/* As in Redis, a range's bound may be empty, begin with spaces, or exceed a double. */
static bool score_parse(struct call *call, struct text text, bool is_bound, double *ret_score)
{
    char digits[NUMBER_BYTES], *end;
    store_spend(call->store, SET_STEPS + text.length);
    if (text.length < sizeof(digits)) {
        memcpy(digits, text.bytes, text.length);
        digits[text.length] = 0;
        errno = 0;
        double score = *ret_score = strtod(digits, &end);
        bool is_strict = text.length > 0 && !isspace(text.bytes[0]) &&
                         !(errno == ERANGE && (isinf(score) || score == 0));
        if (end == digits + text.length && !isnan(score) && (is_bound || is_strict))
            return true;
    }
    reply_error(call->reply, "ERR %s",
                is_bound ? "min or max is not a float" : "value is not a valid float");
    return false;
}

/* ---- adding ---- */

enum add_option { ADD_NX = 1, ADD_XX = 2, ADD_GT = 4, ADD_LT = 8, ADD_CH = 16, ADD_INCR = 32 };

static unsigned add_option_of(struct text word)
{
    static const char *const names[] = {"nx", "xx", "gt", "lt", "ch", "incr"};
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (text_is(word, names[i]))
            return 1u << i;
    }
    return 0;
}

/* Returns the argument of the first score, or 0 after an error. */
static unsigned add_parse(struct call *call, unsigned *ret_options, double *ret_scores)
{
    unsigned first = 1, options = call->code == CODE_ZINCRBY ? ADD_INCR : 0;
    for (unsigned one; first < call->count && (one = add_option_of(call->arguments[first]));
         first++)
        options |= one;
    unsigned left = call->count - first;
    if (left == 0 || left % 2 == 1 || ((options & ADD_INCR) && left > 2) ||
        ((options & ADD_NX) && (options & (ADD_XX | ADD_GT | ADD_LT))) ||
        ((options & ADD_GT) && (options & ADD_LT))) {
        reply_error(call->reply,
                    ERROR_SYNTAX ": expected NX, or XX and one of GT and LT, and pairs "
                                 "of a score and a member; INCR takes one pair");
        return 0;
    }
    for (unsigned i = first; i < call->count; i += 2) {
        if (!score_parse(call, call->arguments[i], false, &ret_scores[i / 2]))
            return 0;
    }
    *ret_options = options;
    return first;
}

static bool add_is_allowed(unsigned options, const struct element *former, double score)
{
    if (!former)
        return !(options & ADD_XX);
    return !(options & ADD_NX) && !((options & ADD_GT) && score <= former->score) &&
           !((options & ADD_LT) && score >= former->score);
}

/* Also ZINCRBY. */
void run_zadd(struct call *call)
{
    static double scores[ANY / 2 + 1];
    unsigned options = 0, first = add_parse(call, &options, scores);
    struct draft draft;
    int64_t count = 0;
    double score = NAN; /* the last that was allowed */
    if (first == 0 || !call_names(call) || !draft_open(&draft, call))
        return;
    for (unsigned i = first; i < call->count; i += 2) {
        struct set_key key = draft_key(&draft, call->arguments[i + 1]);
        const struct element *former = set_find(&draft.set, key);
        key.score = scores[i / 2] + (former && (options & ADD_INCR) ? former->score : 0);
        if (!add_is_allowed(options, former, key.score))
            continue;
        if (isnan(score = key.score)) { /* only with INCR, so the draft is unchanged */
            reply_error(call->reply, "ERR resulting score is not a number (NaN)");
            return;
        }
        if (former && former->score == score)
            continue;
        count += !former || (options & ADD_CH);
        if (former)
            draft_take(&draft, former);
        draft_add(&draft, key);
    }
    if (!draft_store(&draft))
        return;
    if (!(options & ADD_INCR))
        reply_integer(call->reply, count);
    else if (isnan(score))
        reply_null(call->reply);
    else
        call_reply_score(call, score, false);
}

/* ---- ranges ---- */

struct range {
    bool is_by_score, is_reversed, has_scores;
    int64_t skip, limit; /* a negative limit is none */
    int64_t begin, end;  /* ranks, counted from the highest score if it is reversed */
};

static bool range_options(struct call *call, struct range *range)
{
    bool is_general = call->code == CODE_ZRANGE;
    for (unsigned i = 3; i < call->count; i++) {
        const struct text *word = &call->arguments[i];
        if (text_is(*word, "withscores")) {
            range->has_scores = true;
        } else if (text_is(*word, "limit") && i + 2 < call->count) {
            if (!call_integer(call, word[1], &range->skip) ||
                !call_integer(call, word[2], &range->limit))
                return false;
            i += 2;
        } else if (is_general && !range->is_reversed && text_is(*word, "rev")) {
            range->is_reversed = true;
        } else if (is_general && !range->is_by_score && text_is(*word, "byscore")) {
            range->is_by_score = true;
        } else {
            reply_error(call->reply, "%s",
                        text_is(*word, "bylex") ? "ERR BYLEX is not supported" : ERROR_SYNTAX);
            return false;
        }
    }
    if (range->is_by_score || range->limit == -1)
        return true;
    reply_error(call->reply, ERROR_SYNTAX ": LIMIT needs BYSCORE");
    return false;
}

static bool ranks_find(struct draft *draft, struct call *call, struct range *range)
{
    int64_t first, last;
    if (!call_integer(call, call->arguments[1], &first) ||
        !call_integer(call, call->arguments[2], &last) || !draft_open(draft, call))
        return false;
    int64_t count = set_count(&draft->set);
    range->begin = first >= 0 ? first : first < -count ? 0 : first + count;
    range->end = last >= count ? count : last + 1 + (last < 0 ? count : 0);
    return true;
}

/* The number of members below the score, or up to it. */
static int64_t score_rank(const struct set *set, double score, bool includes)
{
    if (includes && isinf(score) && score > 0)
        return set_count(set);
    return set_rank(set, BY_SCORE,
                    (struct set_key){.score = includes ? nextafter(score, HUGE_VAL) : score});
}

static bool scores_find(struct draft *draft, struct call *call, struct range *range)
{
    double scores[2];
    bool is_open[2];
    for (unsigned i = 0; i < 2; i++) {
        struct text text = call->arguments[1 + (i ^ range->is_reversed)];
        is_open[i] = text.length > 0 && text.bytes[0] == '(';
        if (!score_parse(call, (struct text){text.bytes + is_open[i], text.length - is_open[i]},
                         true, &scores[i]))
            return false;
    }
    if (!draft_open(draft, call))
        return false;
    int64_t count = set_count(&draft->set), low = score_rank(&draft->set, scores[0], is_open[0]);
    int64_t high = score_rank(&draft->set, scores[1], !is_open[1]);
    range->begin = (range->is_reversed ? count - high : low) +
                   (range->skip < 0 || range->skip > count ? count : range->skip);
    range->end = range->is_reversed ? count - low : high;
    if (range->limit >= 0 && range->end - range->begin > range->limit)
        range->end = range->begin + range->limit;
    return true;
}

static bool range_find(struct draft *draft, struct call *call, struct range *range)
{
    enum code code = call->code;
    *range = (struct range){.is_by_score = code == CODE_ZCOUNT || code == CODE_ZRANGEBYSCORE ||
                                           code == CODE_ZREVRANGEBYSCORE ||
                                           code == CODE_ZREMRANGEBYSCORE,
                            .is_reversed = code == CODE_ZREVRANGE || code == CODE_ZREVRANGEBYSCORE,
                            .limit = -1};
    if (!range_options(call, range) ||
        !(range->is_by_score ? scores_find : ranks_find)(draft, call, range))
        return false;
    if (range->end <= range->begin)
        range->begin = range->end = 0;
    return true;
}

static const struct element *range_at(const struct draft *draft, const struct range *range,
                                      int64_t rank)
{
    return set_at(&draft->set, BY_SCORE,
                  (uint32_t)(range->is_reversed ? set_count(&draft->set) - 1 - rank : rank));
}

static void range_reply(const struct draft *draft, const struct range *range, bool may_nest)
{
    struct reply *reply = draft->call->reply;
    bool nests = may_nest && range->has_scores && reply->is_resp3;
    reply_array(reply, (size_t)(range->end - range->begin) << (range->has_scores && !nests));
    for (int64_t rank = range->begin; rank < range->end && !reply->is_too_long; rank++) {
        const struct set_key key = element_key(range_at(draft, range, rank));
        store_spend(draft->call->store, SET_STEPS / 4);
        if (nests)
            reply_array(reply, 2);
        reply_bulk(reply, key.name);
        if (range->has_scores)
            call_reply_score(draft->call, key.score, false);
    }
}

static void range_remove(struct draft *draft, const struct range *range)
{
    for (int64_t left = range->end - range->begin; left > 0; left--)
        draft_take(draft, range_at(draft, range, range->begin));
    (void)draft_store(draft);
}

/* Also ZREVRANGE, ZRANGEBYSCORE and ZREVRANGEBYSCORE. */
void run_zrange(struct call *call)
{
    struct draft draft;
    struct range range;
    if (range_find(&draft, call, &range))
        range_reply(&draft, &range, true);
}

/* Also ZREMRANGEBYRANK and ZREMRANGEBYSCORE. */
void run_zcount(struct call *call)
{
    struct draft draft;
    struct range range;
    if (!range_find(&draft, call, &range))
        return;
    if (call->code != CODE_ZCOUNT)
        range_remove(&draft, &range);
    reply_integer(call->reply, range.end - range.begin);
}

/* ZPOPMIN and ZPOPMAX. */
void run_zpop(struct call *call)
{
    struct range range = {.is_reversed = call->code == CODE_ZPOPMAX, .has_scores = true};
    struct draft draft;
    if (!call_pop_count(call, &range.end) || !draft_open(&draft, call))
        return;
    if (range.end > set_count(&draft.set))
        range.end = set_count(&draft.set);
    range_reply(&draft, &range, call->count > 1);
    range_remove(&draft, &range);
}

/* Also ZREVRANK. */
void run_zrank(struct call *call)
{
    struct draft draft;
    if (!draft_open(&draft, call))
        return;
    const struct element *element = set_find(&draft.set, draft_key(&draft, call->arguments[1]));
    if (!element) {
        reply_null(call->reply);
        return;
    }
    uint32_t rank = set_rank(&draft.set, BY_SCORE, element_key(element));
    reply_integer(call->reply, call->code == CODE_ZRANK ? rank : set_count(&draft.set) - 1 - rank);
}
