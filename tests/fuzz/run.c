/* SPDX-License-Identifier: Apache-2.0
 *
 * A run (base/layout/run.h). Any bytes decode, a reader gets the records that libleat-service would
 * have appended one by one (SR1), and encoding the records again changes none of them.
 */
#include "base/layout/run.h"
#include "client/expansion.h"
#include "fuzz.h"
#include "machine/record.h"

#define RUN_BYTES (256u << 10)

static struct span record_encode(const struct leat_run_record *record,
                                 enum leat_run_encoding encoding, uint8_t *to)
{
    struct output output = {.key = {record->key, record->key_bytes},
                            .value = {record->value, record->value_bytes}};
    _Static_assert(sizeof(output.head) == sizeof(record->tag), "one layout");
    memcpy(&output.head, &record->tag, sizeof(output.head));
    if (encoding == LEAT_RUN_OF_OUTPUT) {
        output_encode(&output, to);
        return (struct span){to, output_bytes(&output)};
    }
    const struct tagged tagged = tagged_of(output.head.tag);
    const struct timed timed = timed_of(output.head.tag, record->deadline_ns);
    const struct span head = record->deadline_ns != 0 ? (struct span){&timed, sizeof(timed)}
                                                      : (struct span){&tagged, sizeof(tagged)};
    span_put(span_put(to, head), output.value);
    return (struct span){to, head.length + output.value.length};
}

/* The payload expands to the first `count` records of `run`. */
static void expansion_check(const uint8_t *payload, size_t length, struct leat_run_reader run,
                            uint32_t count)
{
    static uint8_t expected[RUN_BYTES];
    const struct leat_frame frame = {.length_bytes = LEAT_FRAME_HEADER_BYTES + (uint32_t)length,
                                     .type_flags =
                                         LEAT_FRAME_RECORD | LEAT_FRAME_COMPRESSED(count - 1)};
    struct expansion *expansion = NULL;
    int rc = expansion_open(NULL, &frame, payload, RUN_BYTES, &expansion);
    LEAT_ASSERT(rc == LEAT_OK && leat_compressed_count(payload, length) == count);
    for (uint32_t i = 0; i < count; i++) {
        const struct leat_run_record record = leat_run_next(&run, run.head.encoding);
        const struct leat_part part = expansion_next(expansion);
        const struct span stored = record_encode(&record, run.head.encoding, expected);
        LEAT_ASSERT(run.at <= run.end &&
                    span_equals(stored, (struct span){part.bytes, part.length_bytes}));
    }
    expansion_close(expansion);
}

static void round_trip(struct leat_run_reader run, uint32_t count)
{
    static uint8_t room[RUN_BYTES + LEAT_RUN_RECORDS * LEAT_RUN_ENTRY_BYTES];
    struct leat_run_writer writer = leat_run_begin(room, sizeof(room));
    run.head.flags = 0; /* only a leader sets these two */
    run.head.user = 0;
    struct leat_run_reader rest = run;
    while (writer.count < count) {
        const struct leat_run_record record = leat_run_next(&rest, run.head.encoding);
        const uint8_t *limit =
            writer.at + LEAT_RUN_ENTRY_BYTES + record.key_bytes + record.value_bytes;
        bool is_added = leat_run_add(&writer, run.head.encoding, &record);
        LEAT_ASSERT(is_added && writer.at <= limit);
    }
    expansion_check(room, leat_run_end(&writer, run.head.encoding), run, count);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct leat_run_reader run;
    uint32_t count = leat_run_open(&run, bytes, length);
    if (count == 0 || count > LEAT_RUN_RECORDS || length > RUN_BYTES)
        return 0;
    expansion_check(bytes, length, run, count);
    round_trip(run, count);
    return 0;
}
