/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kafka's parsers. The first byte chooses a request, a record batch, a series of commands, a
 * checkpoint or a snapshot. What is accepted must be written and read again without a change.
 * tests/apps/kafka/seeds.py makes the seeds.
 */
#include "api/fetch_session.h"
#include "fuzz.h"
#include "partition/ledger.h"
#include "protocol/numbers.h"
#include "state/state.h"

#define FETCH_KEY       1
#define PLAIN_BYTES_MAX (256u << 10)

static struct pool pool;
static struct gateway_buffer first, second; /* must end equal */

static struct blob blob_of(const struct gateway_buffer *buffer)
{
    return (struct blob){buffer->bytes, buffer->length};
}

static void message_check(const struct layout *layout, struct dialect dialect, struct cursor in)
{
    if (dialect.is_flexible)
        codec_skip_tags(&in);
    const void *value = codec_read(layout, dialect, &in, &pool);
    if (!value)
        return;
    codec_write(layout, dialect, codec_copy(layout, value, &pool), &first);
    in = (struct cursor){first.bytes, first.length, false};
    value = codec_read(layout, dialect, &in, &pool);
    LEAT_ASSERT(value && in.left == 0);
    codec_write(layout, dialect, value, &second);
}

/* A series of Fetch bodies on one connection. An odd session id stands for the right one. */
static void sessions_check(struct dialect dialect, struct cursor in)
{
    struct fetch_session *session = NULL;
    struct fetch_response answer = {0};
    struct fetch_request *given;
    for (unsigned n = 0; n < 20 && (given = codec_read(&fetch_request_layout, dialect, &in, &pool));
         n++) {
        const struct fetch_request *asked = given;
        given->session = given->session & 1 ? answer.session : 0;
        if (fetch_session_enter(&session, &asked, &pool) || asked == given)
            continue;
        POOL_ARRAY(&pool, answer.topics, asked->topics_count);
        for (size_t i = 0; i < answer.topics_count; i++) {
            POOL_ARRAY(&pool, answer.topics[i].partitions, asked->topics[i].partitions_count);
            for (size_t k = 0; k < answer.topics[i].partitions_count; k++)
                answer.topics[i].partitions[k].index = asked->topics[i].partitions[k].index;
        }
        fetch_session_leave(session, &answer);
        LEAT_ASSERT(given->topics_count > 0 || answer.topics_count == 0);
    }
    fetch_session_close(&session);
}

static void request_check(struct cursor in)
{
    const struct request_head *head =
        codec_read(&request_head_layout, (struct dialect){0}, &in, &pool);
    if (head && head->key == FETCH_KEY)
        sessions_check((struct dialect){head->version, false}, in);
    switch (head ? head->key : -1) {
#define X(name, key, highest, flexible)                                                            \
    case key:                                                                                      \
        message_check(&name##_request_layout,                                                      \
                      (struct dialect){head->version, head->version >= (flexible)}, in);           \
        break;
        KAFKA_APIS(X)
#undef X
    default:
        break;
    }
}

static bool batch_rewrite(struct blob data, struct gateway_buffer *out)
{
    struct batch batch;
    struct batch_writer writer = {0};
    if (batch_read(data, PLAIN_BYTES_MAX, &pool, &batch) != KAFKA_OK)
        return false;
    for (int32_t i = 0; i < batch.count; i++) {
        struct leat_envelope envelope;
        batch_next(&batch, &envelope);
        LEAT_ASSERT(batch_add(&writer, i, &envelope, batch.codec, SIZE_MAX));
    }
    batch_end(&writer);
    *out = writer.out;
    return true;
}

/* The length and the checksum are corrected. */
static void batch_check(struct cursor in)
{
    size_t length;
    uint8_t *bytes = fuzz_rest(&(struct fuzz_input){in.at, in.left}, &length);
    if (length >= BATCH_HEAD_BYTES) {
        number_write(bytes + 8, (int64_t)length - 12, 4);
        number_write(bytes + BATCH_CHECKED_AT - 4, batch_checksum(bytes, length), 4);
    }
    if (batch_rewrite((struct blob){bytes, length}, &first))
        LEAT_ASSERT(batch_rewrite(blob_of(&first), &second));
    free(bytes);
}

/* Each command follows its length and its delay. One replica goes through a snapshot after each. */
static void commands_check(struct cursor in)
{
    struct state plain = {0}, copied = {0};
    for (int64_t offset = 0, time_ms = 0; offset < 100; offset++) {
        size_t length = cursor_number(&in, 1);
        time_ms += 1ll << cursor_number(&in, 1) % 32;
        const struct blob command = {(const uint8_t *)cursor_take(&in, length), length};
        struct outcome one, other;
        if (in.is_bad || state_apply(&plain, command, offset, time_ms, &one) != LEAT_OK)
            break;
        (void)state_apply(&copied, command, offset, time_ms, &other);
        LEAT_ASSERT(one.error == other.error && one.producer == other.producer &&
                    plain.bytes == copied.bytes);
        first.length = second.length = 0;
        state_save(&plain, &first);
        state_save(&copied, &second);
        state_release(&copied);
        LEAT_ASSERT(state_load(&copied, blob_of(&second)) == LEAT_OK);
    }
    state_release(&plain);
    state_release(&copied);
}

static void stored_check(struct cursor in)
{
    struct state state = {0};
    struct ledger *ledger = ledger_load((struct blob){in.at, in.left});
    ledger_save(ledger, &first);
    ledger_free(ledger);
    ledger = ledger_load(blob_of(&first));
    ledger_save(ledger, &second);
    ledger_free(ledger);
    (void)state_load(&state, (struct blob){in.at, in.left});
    state_release(&state);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    static void (*const checks[])(struct cursor) = {request_check, batch_check, commands_check,
                                                    stored_check};
    if (length > 0)
        checks[bytes[0] % COUNT_OF(checks)]((struct cursor){bytes + 1, length - 1, false});
    LEAT_ASSERT(first.length == second.length &&
                (first.length == 0 || memcmp(first.bytes, second.bytes, first.length) == 0));
    gateway_buffer_release(&first);
    gateway_buffer_release(&second);
    pool_release(&pool);
    return 0;
}
