/* SPDX-License-Identifier: Apache-2.0
 *
 * AUTO_INCREMENT counters. They are rows of sqlite_sequence, so SQLite's rollback takes them back.
 * InnoDB's does not, and a client may have seen a value of a transaction that never commits.
 */
#include <stdio.h>
#include <string.h>

#include "replica/engine.h"

void counters_note(struct gateway_buffer *noted, const struct table *table, int64_t next)
{
    struct auto_counter counter = {.next = next}, *all = (struct auto_counter *)noted->bytes;
    for (size_t i = 0; i < noted->length / sizeof(counter); i++) {
        if (strcmp(all[i].table, table->name) == 0) {
            all[i].next = next > all[i].next ? next : all[i].next;
            return;
        }
    }
    snprintf(counter.table, sizeof(counter.table), "%s", table->name);
    buffer_add(noted, &counter, sizeof(counter));
}

int counters_raise(struct engine *engine, const struct gateway_buffer *noted, struct fault *fault)
{
    static const char *const steps[] = {
        "UPDATE sqlite_sequence SET seq = ?2 WHERE name = ?1 AND seq < ?2",
        "INSERT INTO sqlite_sequence SELECT ?1, ?2 WHERE ?1 NOT IN (SELECT name FROM "
        "sqlite_sequence)"};
    const struct auto_counter *all = (const struct auto_counter *)noted->bytes;
    int code = 0;
    for (size_t i = 0; i < noted->length / sizeof(*all); i++) {
        struct value values[] = {value_text(all[i].table), value_integer(all[i].next - 1)};
        for (size_t step = 0; !code && step < COUNT_OF(steps); step++)
            code =
                engine_run(engine, &(struct request){steps[step], values, .value_count = 2}, fault);
    }
    return code;
}

uint64_t counters_commit(struct engine *engine, const struct gateway_buffer *noted)
{
    struct fault ignored;
    uint64_t version = 0;
    bool is_due = noted->length && engine->view.database && engine->view.is_writer;
    engine_end(engine);
    if (!is_due || engine->view.is_lost)
        return 0;
    view_open_writer(&engine->view, engine->database); /* no other writer has run since */
    engine->is_ending = true;
    if (engine_begin(engine, &ignored) == 0 && counters_raise(engine, noted, &ignored) == 0)
        engine_commit(engine, &version, &ignored);
    engine_end(engine);
    engine->is_ending = false;
    return version;
}
