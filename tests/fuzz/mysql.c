/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-sql's packet parsers. The first byte is a count of parameters, and the second the size of
 * the pieces in which the frames arrive. Each packet is parsed as a login, as the parameters of a
 * prepared statement, and as a record of a database's log. The parameters are written as a row.
 */
#include "fuzz.h"
#include "replica/record.h"
#include "server/wire.h"

#define PACKET_BYTES_MAX 4096u
#define PAGES_APPLIED    32u

static void parse_login(const struct gateway_buffer *packet)
{
    struct login login;
    struct cursor cursor = {packet->bytes, packet->length, false};
    if (wire_is_tls_request(packet) ||
        (!wire_parse_login(packet, &login) && !wire_parse_change_user(&cursor, 0, &login)))
        return;
    fuzz_touch(login.user, strlen(login.user));
    fuzz_touch(login.database, strlen(login.database));
    fuzz_touch(login.plugin, strlen(login.plugin));
    fuzz_touch(login.response.bytes, login.response.length);
}

static void parse_parameters(const struct gateway_buffer *packet, unsigned count,
                             struct gateway_buffer *types)
{
    struct cursor cursor = {packet->bytes, packet->length, false};
    struct value *values = memory_zeroed(count * sizeof(*values));
    char *texts = memory_zeroed(count * TEMPORAL_PARAMETER_BYTES);
    struct output output = {0};
    bool is_valid = wire_parse_parameters(&cursor, count, types, values, texts);
    for (unsigned i = 0; is_valid && i < count; i++) {
        for (enum kind kind = KIND_NULL; kind < KIND_ROW; kind++) {
            struct result_column column = {.name = "", .type = {.kind = kind, .scale = i % 7}};
            wire_row(&output, &column, &values[i], 1, false);
            wire_row(&output, &column, &values[i], 1, true);
        }
    }
    gateway_buffer_release(&output.buffer);
    free(texts);
    free(values);
}

/* What a record changed must encode to a valid record again. */
static void parse_record(const struct gateway_buffer *packet)
{
    struct record_header header;
    struct store store;
    struct gateway_buffer copy = {0};
    uint32_t cursor = 0;
    if (!record_parse(packet->bytes, packet->length, &header) || header.page_count > PAGES_APPLIED)
        return;
    store_cache_init(PAGES_APPLIED * PAGE_BYTES);
    store_init(&store, "");
    store_push(&store);
    LEAT_ASSERT(record_apply(&store, packet->bytes, packet->length));
    buffer_add(&copy, &header, sizeof(header));
    LEAT_ASSERT(record_encode(&store, store.top, &cursor, &copy, SIZE_MAX));
    LEAT_ASSERT(record_parse(copy.bytes, copy.length, &header));
    gateway_buffer_release(&copy);
    store_free(&store);
    store_cache_free();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct fuzz_input input = {bytes, length};
    unsigned count = fuzz_u8(&input) % 20;
    size_t piece = fuzz_u8(&input) + 1u;
    struct assembler assembler = {0};
    struct gateway_buffer types = {0};
    while (input.left > 0) {
        size_t used = assembler_feed(&assembler, input.bytes,
                                     input.left < piece ? input.left : piece, PACKET_BYTES_MAX);
        LEAT_ASSERT(used > 0 && assembler.packet.length <= PACKET_BYTES_MAX);
        input.bytes += used;
        input.left -= used;
        if (!assembler.is_complete)
            continue;
        struct gateway_buffer exact = {0};
        exact.bytes =
            fuzz_rest(&(struct fuzz_input){assembler.packet.bytes ? assembler.packet.bytes : bytes,
                                           assembler.packet.length},
                      &exact.length);
        parse_login(&exact);
        parse_parameters(&exact, count, &types);
        parse_record(&exact);
        gateway_buffer_release(&exact);
        assembler_reset(&assembler);
    }
    gateway_buffer_release(&assembler.packet);
    gateway_buffer_release(&types);
    return 0;
}
