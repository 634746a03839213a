/* SPDX-License-Identifier: Apache-2.0
 *
 * Applies a record. Anyone who may append can write one, so a malformed command only ends its
 * record. A command that is larger than a record comes in parts, which are entries of the store
 * until JOIN runs it.
 */
#include <string.h>

#include "commands/commands.h"

static struct text arguments[ANY];

void record_begin(struct record *record, struct store *store, struct text bytes, uint64_t log_ns)
{
    struct call first = {.store = store};
    struct clock_note note;
    *record = (struct record){.rest = bytes};
    bool has_note = command_decode(&bytes, &first, arguments) && first.code == CODE_CLOCK &&
                    bytes_take(&arguments[0], &note, sizeof(note));
    if (has_note)
        record->rest = bytes;
    store_advance(store, log_ns, has_note ? &note : NULL);
    if (store->head.version >= 4) {
        uint64_t history;
        bool has_history = has_note && bytes_take(&arguments[0], &history, sizeof(history));
        store_note_history(store, has_history ? history : 0);
    }
}

/* Replaces a JOIN by the command in its parts, unless one is missing. */
static void parts_join(struct record *record, struct call *call)
{
    struct gateway_buffer *joined = &record->joined;
    struct text text = call->arguments[0];
    struct part_name name;
    if (!bytes_take(&text, &name, sizeof(name)))
        return;
    uint64_t count = name.number;
    for (name.number = 0; name.number < count; name.number++) {
        struct entry *part =
            store_find(call->store, (struct text){(uint8_t *)&name, sizeof(name)}, ENTRY_PART);
        if (!part || joined->length + part->value_bytes > COMMAND_BYTES_MAX)
            return;
        gateway_buffer_add(joined, entry_value(part).bytes, part->value_bytes);
        store_breathe(call->store, part->value_bytes / sizeof(uint64_t));
        store_remove(call->store, part, CHANGE_DEL);
    }
    text = (struct text){joined->bytes, joined->length};
    if (joined->has_failed)
        call->store->error = LEAT_ENOMEM;
    if (joined->has_failed || !command_decode(&text, call, arguments))
        call->code = CODE_JOIN;
}

static bool is_later_upgrade(const struct call *call)
{
    int64_t version;
    return call->code == CODE_UPGRADE && text_to_integer(call->arguments[0], &version) &&
           version > STORE_VERSION;
}

bool record_run(struct record *record, struct call *call)
{
    record->joined.length = 0;
    if (call->store->error != LEAT_OK || !command_decode(&record->rest, call, arguments))
        return false;
    call->is_logged = true;
    call->time = call->store->more.time;
    if (call->code == CODE_JOIN)
        parts_join(record, call);
    record->has_later_version = is_later_upgrade(call);
    if (record->has_later_version)
        return false;
    command_run(call);
    if (call->store->error == LEAT_OK)
        store_evict(call->store);
    return call->store->error == LEAT_OK;
}

void record_end(struct record *record)
{
    gateway_buffer_release(&record->joined);
}
