/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files that apply commands share.
 */
#ifndef LEAT_KAFKA_CHANGE_H
#define LEAT_KAFKA_CHANGE_H

#include "state/state.h"

/* The command that is being applied. */
struct change {
    struct state *state;
    struct command_head head;
    int64_t offset, time_ms;
    struct pool pool;
    struct outcome *outcome;
};

#define X(kind, function, body)                                                                    \
    enum kafka_error function(struct change *change, const struct body *command);
STATE_COMMANDS(X)
#undef X

/* tables.c */
void table_put(struct state *state, enum table table, const void *row); /* copies it */
void table_remove(struct state *state, enum table table, const char *key);
void tables_collect(struct state *state);

/* queries.c */
/* Whether the gateway that sent the command holds its lease (KF15). */
bool change_is_leased(const struct change *change);
/* Whether that gateway is the coordinator of `key` when the command is applied (KF7). */
bool change_coordinates(const struct change *change, const char *key);
bool change_may_use(const struct change *change, int64_t uid);
int key_compare(const void *left, const void *right); /* of structs that begin with a key */

/* groups.c */
/* Checks a commit, and creates its group if that is new. */
enum kafka_error commit_admit(struct change *change, const struct offsets_command *command);
/* False: there would be too many, and `row` is unchanged. */
bool offsets_merge(struct change *change, struct offsets_row *row,
                   const struct stored_offset *offsets, size_t count);
bool offsets_store(struct change *change, const char *group, const struct stored_offset *offsets,
                   size_t count);
/* False: the command names too many, and `row` is unchanged. */
bool offsets_drop(struct change *change, struct offsets_row *row,
                  const struct offsets_command *command);
void offsets_rewind(struct change *change, const char *partition, int64_t end);
void offsets_drop_topic(struct change *change, struct offsets_row *row, const char *topic);
void group_dismiss(struct change *change, const char *name);
void groups_sweep(struct change *change);

/* eviction.c */
bool txns_have_room(const struct state *state);

/* transactions.c */
void txns_expire(struct change *change);
void txns_sweep(struct change *change);
void txns_abort_in(struct change *change, const char *partition);
void txns_retire_producers(struct change *change);
void txns_drop_offsets(struct change *change, const struct offsets_command *command);
void txns_forget_topic(struct change *change, const char *topic);

#endif
