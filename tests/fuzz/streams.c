/* SPDX-License-Identifier: Apache-2.0
 *
 * What libleat reads from the logs of groups and images, and from stamps. What is accepted must lie
 * within its bytes, and a member must be able to write the next state.
 */
#include "fuzz.h"
#include "group/group_private.h"
#include "include/client/stamp.h"
#include "topic/image_private.h"

static void group_try(const struct leat_record *record)
{
    static const bool none[LEAT_TOPIC_PARTITIONS_MAX];
    static struct group_state state;
    static uint8_t bytes[GROUP_RECORD_BYTES_MAX];
    if (!group_parse(record, &state))
        return;
    group_evict(&state, 1);
    group_widen(&state, 3);
    (void)group_renew(&state, &(struct group_member){.id = 1}, none);
    const struct leat_record next = {.data = bytes, .length = group_format(&state, bytes)};
    LEAT_ASSERT(group_parse(&next, &state));
}

static void image_try(const struct leat_record *record)
{
    struct image_manifest manifest;
    struct image_entry entry;
    struct image_head head;
    (void)image_manifest_parse(record, &manifest);
    if (!image_head_parse(record, &head))
        return;
    const uint8_t *bytes = record->data;
    struct image_entries entries = {
        .at = bytes + sizeof(head), .end = bytes + record->length, .offset = head.first_offset};
    while (image_entries_next(&entries, &entry) == LEAT_OK) {
        LEAT_ASSERT(entry.offset >= head.first_offset);
        fuzz_touch(entry.bytes, entry.length);
    }
}

static void stamp_try(uint8_t *bytes, size_t length)
{
    const struct leat_stamp stamp = stamp_parse(bytes, length);
    size_t stripped = stamp_strip(bytes, length);
    LEAT_ASSERT(stripped == stamp_bytes(stamp.flags));
    LEAT_ASSERT(stamp_parse(bytes + stripped, length - stripped).flags == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    struct fuzz_input input = {input_bytes, input_length};
    size_t length;
    uint8_t *bytes = fuzz_rest(&input, &length);
    const struct leat_record record = {.data = bytes, .length = length, .offset = 9, .time_ns = 9};
    group_try(&record);
    image_try(&record);
    stamp_try(bytes, length);
    free(bytes);
    return 0;
}
