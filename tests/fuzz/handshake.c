/* SPDX-License-Identifier: Apache-2.0
 *
 * Two nodes with real TLS, and an attacker who reads their link. The input is a list of steps. No
 * datagram of the attacker's is admitted, and the nodes connect once the attack ends.
 */
#include "fuzz.h"
#include "seal_rig.h"

#define STEPS_MAX  200u
#define ROUNDS_MAX 2000u

enum step { STEP_ROUND, STEP_INJECT, STEP_CHANGE, STEP_DROP, STEP_FORGE, STEP_KINDS };

/* Gives a handshake datagram the receiver's token, and the CRC of its contents. */
static void handshake_fit(struct rig_datagram *datagram)
{
    struct leat_handshake *handshake = (void *)datagram->bytes;
    handshake->header.echo = rig.nodes[datagram->to].peers->sealer->peers[0].own_tokens[0];
    datagram->length_bytes = leat_handshake_finish(handshake);
}

static void step_inject(struct fuzz_input *input, unsigned to, bool fit)
{
    struct rig_datagram datagram = {.to = to, .length_bytes = fuzz_u16(input) % RIG_DATAGRAM_BYTES};
    fuzz_take(input, datagram.bytes, datagram.length_bytes);
    if (fit)
        handshake_fit(&datagram);
    LEAT_ASSERT(!rig_deliver(&datagram));
}

static void change_byte(struct fuzz_input *input, struct rig_datagram *datagram)
{
    uint32_t at = fuzz_u16(input) % datagram->length_bytes;
    datagram->bytes[at] ^= (uint8_t)(1 + fuzz_u8(input) % 255);
}

static void step_run(struct fuzz_input *input)
{
    uint8_t step = fuzz_u8(input);
    unsigned node = step >> 7;
    bool fit = step & 64;
    struct rig_datagram forged;
    switch ((enum step)((step & 63) % STEP_KINDS)) {
    case STEP_INJECT:
        step_inject(input, node, fit);
        break;
    case STEP_CHANGE:
        if (rig.queued > 0) {
            struct rig_datagram *datagram = &rig.queue[fuzz_u8(input) % rig.queued];
            change_byte(input, datagram);
            if (fit)
                handshake_fit(datagram);
        }
        break;
    case STEP_DROP:
        rig.queued -= rig.queued > 0;
        break;
    case STEP_FORGE:
        if (rig.queued < RIG_QUEUE_MAX && rig_seal(node, "record", 6, NULL, &forged)) {
            change_byte(input, &forged);
            LEAT_ASSERT(!rig_deliver(&forged));
        }
        break;
    default:
        rig_deliver_all();
        rig_step();
    }
}

static bool nodes_talk(void)
{
    struct rig_datagram datagram;
    unsigned arrived = 0;
    rig_deliver_all();
    rig_step();
    for (unsigned from = 0; from < 2; from++)
        arrived += rig_seal(from, "record", 6, NULL, &datagram) && rig_deliver(&datagram);
    return arrived == 2;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct fuzz_input input = {bytes, length};
    rig_open(0);
    for (unsigned i = 0; i < STEPS_MAX && input.left > 0; i++)
        step_run(&input);
    LEAT_ASSERT(rig.nodes[0].admitted + rig.nodes[1].admitted == 0);
    for (unsigned round = 0; !nodes_talk(); round++)
        LEAT_ASSERT(round < ROUNDS_MAX);
    rig_close();
    return 0;
}
