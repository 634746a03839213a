/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables, and their snapshot: a byte with the format, and then each row behind its table's
 * number.
 */
#include <stdlib.h>
#include <uthash.h>

#include "leat/error.h"
#include "state/change.h"

struct row {
    UT_hash_handle hh;
    char *key;
    struct value *value;
    struct row *next_retired;
};

struct value {
    struct row *row;
    struct pool pool;
    size_t bytes;
    uint64_t fields[]; /* the generated struct */
};

static const struct layout *const layouts[TABLE_COUNT] = {
    &cluster_row_layout, &gateway_row_layout, &topic_row_layout, &partition_row_layout,
    &group_row_layout,   &offsets_row_layout, &txn_row_layout,   &txn_row_layout,
    &refusal_row_layout, &grants_row_layout};

static struct row *row_find(const struct state *state, enum table table, const char *key)
{
    struct row *row;
    HASH_FIND_STR(state->tables[table], key, row);
    return row;
}

const void *table_find(const struct state *state, enum table table, const char *key)
{
    const struct row *row = row_find(state, table, key);
    return row ? row->value->fields : NULL;
}

size_t table_count(const struct state *state, enum table table)
{
    return HASH_COUNT(state->tables[table]);
}

const void *table_next(const struct state *state, enum table table, const void *fields)
{
    const struct row *row =
        fields ? ((const struct value *)fields - 1)->row->hh.next : state->tables[table];
    return row ? row->value->fields : NULL;
}

static void row_retire(struct state *state, struct row *row)
{
    state->bytes -= row->value->bytes;
    row->next_retired = state->retired;
    state->retired = row;
}

static void row_write(enum table table, const void *fields, struct gateway_buffer *out)
{
    codec_put_number(out, table, 1);
    codec_write(layouts[table], STATE_DIALECT, fields, out);
}

void table_put(struct state *state, enum table table, const void *fields)
{
    const char *key = *(const char *const *)fields;
    struct gateway_buffer written = {0};
    struct row *row = row_find(state, table, key), *fresh = memory_take(sizeof(*fresh));
    if (row) {
        fresh->value = row->value;
        row_retire(state, fresh);
    } else {
        row = fresh;
        row->key = memcpy(memory_take(strlen(key) + 1), key, strlen(key) + 1);
        HASH_ADD_KEYPTR(hh, state->tables[table], row->key, strlen(key), row);
    }
    struct value *value = memory_take(sizeof(*value) + layouts[table]->bytes);
    memcpy(value->fields, codec_copy(layouts[table], fields, &value->pool), layouts[table]->bytes);
    row_write(table, fields, &written);
    value->bytes = written.length;
    gateway_buffer_release(&written);
    value->row = row;
    row->value = value;
    state->bytes += value->bytes;
    state->versions[table]++;
}

void table_remove(struct state *state, enum table table, const char *key)
{
    struct row *row = row_find(state, table, key);
    if (!row)
        return;
    HASH_DEL(state->tables[table], row);
    row_retire(state, row);
    state->versions[table]++;
}

void tables_collect(struct state *state)
{
    for (struct row *row; (row = state->retired);) {
        state->retired = row->next_retired;
        pool_release(&row->value->pool);
        free(row->value);
        free(row->key);
        free(row);
    }
}

void state_release(struct state *state)
{
    for (enum table table = 0; table < TABLE_COUNT; table++) {
        while (state->tables[table])
            table_remove(state, table, state->tables[table]->key);
    }
    tables_collect(state);
    state->format = 0;
}

void state_save(const struct state *state, struct gateway_buffer *out)
{
    codec_put_number(out, MAX(state->format, STATE_FORMAT_FIRST), 1);
    for (enum table table = 0; table < TABLE_COUNT; table++) {
        for (const struct row *row = state->tables[table]; row; row = row->hh.next)
            row_write(table, row->value->fields, out);
    }
}

int state_load(struct state *state, struct blob snapshot)
{
    struct cursor in = {snapshot.bytes, snapshot.length, false};
    state->format = in.left > 0 ? (int)cursor_number(&in, 1) : STATE_FORMAT_FIRST;
    if (state->format < STATE_FORMAT_FIRST || state->format > STATE_FORMAT)
        return LEAT_EVERSION;
    while (in.left > 0) {
        struct pool pool = {0};
        uint64_t table = cursor_number(&in, 1);
        const void *row =
            table < TABLE_COUNT ? codec_read(layouts[table], STATE_DIALECT, &in, &pool) : NULL;
        if (row)
            table_put(state, (enum table)table, row);
        pool_release(&pool);
        if (!row)
            return LEAT_ECORRUPT;
    }
    return LEAT_OK;
}
