/* SPDX-License-Identifier: Apache-2.0
 *
 * The function of leat/output.h. It accepts a longer tag and ignores unknown kinds, so that a
 * reader works with the output of later releases. Tests: tests/bindings/test_services.py.
 */
#include "leat/output.h"

#include "machine/record.h"

static const char TAG_NAME[] = "leat";

int leat_output_decode(const struct leat_header *header, struct leat_output *output)
{
    struct output_tag head;
    if (!header || !output || output->size < sizeof(*output))
        return LEAT_EINVAL;
    if (header->value_length < sizeof(head) ||
        !span_equals((struct span){header->name, header->name_length},
                     (struct span){TAG_NAME, sizeof(TAG_NAME) - 1}))
        return 0;
    memcpy(&head, header->value, sizeof(head));
    if (head.tag.kind == TAG_VOID) {
        *output = (struct leat_output){.size = output->size, .void_offset = head.tag.number};
        return LEAT_EROLLBACK;
    }
    if (head.tag.kind != TAG_EVENT)
        return 0;
    *output = (struct leat_output){
        .size = output->size, .session = head.tag.session, .command_offset = head.command_offset};
    return 1;
}
