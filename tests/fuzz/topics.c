/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests about topics, from any user, and raw TOPIC frames. Each step is a byte of flags, a
 * catalogue row and a request. A frame that the leader has judged must apply.
 */
#include "fuzz.h"
#include "topic_rig.h"

#define STEPS_MAX      8u
#define PARTITIONS_FEW 8u /* so that a step is quick */

enum step_flag {
    STEP_AS_USER = 1,
    STEP_RAW = 2, /* a frame that nobody judged; it ends the input */
};

static struct topic_rig rig;

static void raw_apply(struct fuzz_input *input)
{
    fuzz_take(input, &rig.frame, sizeof(rig.frame));
    if (leat_topic_payload_is_sane(&rig.frame,
                                   leat_topic_payload_bytes(rig.frame.head.founding_count)))
        (void)catalogue_apply_topic(&rig.catalogue, &rig.frame.head);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    struct fuzz_input input = {input_bytes, input_length};
    rig_found(&rig, LEAT_FEATURE_LEVEL_FLOOR);
    for (unsigned step = 0; step < STEPS_MAX && input.left > 0; step++) {
        struct leat_catalogue_row row;
        struct leat_topic_request request;
        uint8_t flags = fuzz_u8(&input);
        if (flags & STEP_RAW) {
            raw_apply(&input);
            break;
        }
        fuzz_take(&input, &row, sizeof(row));
        fuzz_take(&input, &request, sizeof(request));
        if (request.partitions <= LEAT_PARTITIONS_MAX)
            request.partitions %= PARTITIONS_FEW;
        rig.limits.unlimited = !(flags & STEP_AS_USER);
        rig.limits.uid = flags & STEP_AS_USER;
        (void)rig_ask(&rig, &row, &request);
    }
    (void)catalogue_digest(&rig.catalogue);
    return 0;
}
