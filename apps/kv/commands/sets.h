/* SPDX-License-Identifier: Apache-2.0
 *
 * What the commands for sets and sorted sets share. A command changes a draft, which replaces the
 * key's value only if the whole command succeeds.
 */
#ifndef LEAT_KV_SETS_H
#define LEAT_KV_SETS_H

#include "commands/commands.h"

struct draft {
    struct call *call;
    struct entry *entry; /* NULL: the key is absent */
    struct set set;
    bool is_sorted;
    bool is_changed; /* so `set` is retained, and draft_store must follow */
};

/* Those that return bool have replied with an error if they return false. */
/* Finds the key in the first argument. Its type follows from the command's code. */
bool draft_open(struct draft *draft, struct call *call);
struct set_key draft_key(const struct draft *draft, struct text name);
void draft_add(struct draft *draft, struct set_key key);
void draft_take(struct draft *draft, const struct element *element);
/* It cannot fail unless the set has grown. An empty set is removed. */
bool draft_store(struct draft *draft);

/* Whether no argument is too long for a name. */
bool call_names(struct call *call);
/* The optional second argument of a command that pops; 1 without it. */
bool call_pop_count(struct call *call, int64_t *ret_count);
void call_reply_score(struct call *call, double score, bool is_text);

#endif
