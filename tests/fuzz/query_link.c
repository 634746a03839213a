/* SPDX-License-Identifier: Apache-2.0
 *
 * Both sides of a channel for queries, whose memory anyone may change. The input is a list of
 * steps. Without damage, each side must get exactly the other's messages.
 */
#include "fuzz.h"
#include "query/link.h"

enum step {
    STEP_SEND,
    STEP_BYTES,
    STEP_DAMAGE,
    STEP_WRITE,
    STEP_READ,
    STEP_TAKE,
    STEP_SLEEP,
    STEPS
};

struct side {
    struct link link;
    uint32_t sent, taken;
    bool has_failed;
};

static void send_message(struct side *side, size_t length)
{
    uint8_t bytes[UINT8_MAX];
    memset(bytes, (int)length, length);
    LEAT_ASSERT(message_add(&side->link.sending, side->sent++, (struct span){bytes, length}));
}

static void take_messages(struct side *side, bool is_honest)
{
    for (const struct link_message *message; (message = link_first(&side->link));
         link_drop_first(&side->link)) {
        const uint8_t *data = message_data(message).data;
        LEAT_ASSERT(side->link.received.head_pos + message_extent(message) <=
                    side->link.received.tail_pos);
        fuzz_touch(data, message->length);
        LEAT_ASSERT(!is_honest || message->word == side->taken++);
        for (uint32_t i = 0; is_honest && i < message->length; i++)
            LEAT_ASSERT(data[i] == message->length);
    }
}

/* A side that has no work would sleep, so nothing may be left then. */
static void settle(struct side sides[2])
{
    for (bool has_work = true; has_work;) {
        has_work = false;
        for (struct side *side = sides; side < sides + 2; side++) {
            take_messages(side, true);
            has_work |= link_has_work(&side->link);
            LEAT_ASSERT(link_write(&side->link) >= 0 && link_read(&side->link) >= 0);
        }
    }
    LEAT_ASSERT(sides[0].taken == sides[1].sent && sides[1].taken == sides[0].sent);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct fuzz_input input = {bytes, length};
    struct side sides[2] = {0};
    uint8_t *memory = calloc(1, LINK_BYTES);
    bool is_honest = true;
    for (unsigned i = 0; i < 2; i++)
        LEAT_ASSERT(link_init(&sides[i].link, memory, LINK_BYTES, i));
    while (input.left > 0) {
        uint8_t choice = fuzz_u8(&input), number = fuzz_u8(&input);
        enum step step = choice / 2 % STEPS;
        struct side *side = &sides[choice % 2];
        is_honest &= step != STEP_BYTES && step != STEP_DAMAGE;
        if (step == STEP_DAMAGE)
            memory[choice % 2 * LINK_BYTES / 2 + number % (LINK_BYTES / 2)] = fuzz_u8(&input);
        else if (step == STEP_SEND)
            send_message(side, number);
        else if (step == STEP_BYTES)
            fuzz_take(&input, queue_add(&side->link.sending, number + 1u),
                      queue_extent(number + 1u));
        else if (step == STEP_TAKE)
            take_messages(side, is_honest);
        else if (step == STEP_SLEEP)
            link_arm(&side->link);
        else if (!side->has_failed)
            side->has_failed = (step == STEP_WRITE ? link_write : link_read)(&side->link) < 0;
        LEAT_ASSERT(!is_honest || !side->has_failed);
        LEAT_ASSERT(queue_bytes(&side->link.received) <=
                    LINK_BACKLOG_BYTES + LEAT_OUTPUT_BYTES + LINK_BYTES);
    }
    if (is_honest)
        settle(sides);
    for (unsigned i = 0; i < 2; i++)
        link_release(&sides[i].link);
    free(memory);
    return 0;
}
