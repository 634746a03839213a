/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads a stored control record of format 1, which is a selection of the fields in the same order.
 * Tests: the fixtures in tests/compat.
 */
#include "protocol/control_record.h"

#define FIELDS_1_MAX  (2 * CONTROL_SNAPSHOTS + CONTROL_MEMBERS + 3)
#define FIXED_1_BYTES 3192u /* with the number of amendments */

struct field {
    size_t at, bytes;
};

static void fields_of_format_1(struct field fields[FIELDS_1_MAX])
{
    const size_t id_at = offsetof(struct snapshot, id);
    *fields++ = (struct field){0, offsetof(struct control, format)};
    for (size_t i = 0; i < CONTROL_SNAPSHOTS; i++) {
        size_t at = offsetof(struct control, snapshots) + i * sizeof(struct snapshot);
        *fields++ = (struct field){at, PROGRESS_1_BYTES};
        *fields++ = (struct field){at + id_at, offsetof(struct snapshot, suspicion) - id_at};
    }
    *fields++ = (struct field){offsetof(struct control, halt), 3 * sizeof(struct fault)};
    for (size_t i = 0; i < CONTROL_MEMBERS; i++)
        *fields++ = (struct field){offsetof(struct control, members) + i * sizeof(struct member),
                                   offsetof(struct member, progress)};
    *fields = (struct field){offsetof(struct control, amendments), sizeof(uint64_t)};
}

bool control_decode_format_1(struct control *control, struct span value)
{
    struct field fields[FIELDS_1_MAX];
    const uint8_t *from = value.data;
    if (value.length < FIXED_1_BYTES)
        return false;
    fields_of_format_1(fields);
    for (size_t i = 0; i < FIELDS_1_MAX; from += fields[i++].bytes)
        memcpy((uint8_t *)control + fields[i].at, from, fields[i].bytes);
    if (control->amendments.count > CONTROL_AMENDMENTS ||
        value.length - FIXED_1_BYTES != control->amendments.count * sizeof(struct amendment))
        return false;
    memcpy(control->amendments.items, from, value.length - FIXED_1_BYTES);
    for (size_t i = 0; i < CONTROL_SNAPSHOTS; i++)
        control->snapshots[i].progress.format = 1;
    return true;
}
