/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv's scripts. The input is up to three texts with a zero byte between them. They run as a
 * script with two arguments, as a subject with a pattern and a replacement, and as JSON. Two stores
 * run them, one with a compiled image from the other's run, and must end equal.
 */
#include "kv_stores.h"

static const char parsers[] =
    "local s, p, r = ARGV[1], ARGV[2], ARGV[3] "
    "local seen = {{pcall(string.find, s, p)}, {pcall(string.gsub, s, p, r)}, "
    "    pcall(function() local n = 0 for _ in s:gmatch(p) do n = n + 1 end return n end)} "
    "redis.call('set', 'seen', cjson.encode(seen)) "
    "local is_json, value = pcall(cjson.decode, s) "
    "if is_json then redis.call('set', 'json', cjson.encode(value)) end return value";

static struct text text_cut(struct text *rest)
{
    const uint8_t *zero = memchr(rest->bytes, 0, rest->length);
    struct text text = {rest->bytes, zero ? (size_t)(zero - rest->bytes) : rest->length};
    size_t used = text.length + (zero != NULL);
    *rest = (struct text){rest->bytes + used, rest->length - used};
    return text;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct text rest = length > 0 ? (struct text){bytes, length} : text_of("");
    struct text first = text_cut(&rest), second = text_cut(&rest);
    const struct text upgrade[] = {text_of("3"), text_of("a secret of 16 B")};
    const struct text keys[] = {text_of("a"), text_of("1"), text_of("b"), text_of("two")};
    const struct text script[] = {first, text_of("0"), second, rest};
    const struct text parsed[] = {text_of(parsers), text_of("0"), first, second, rest};
    struct gateway_buffer record = {0};
    struct reply replies[] = {{.is_resp3 = length % 2}, {.is_muted = true}};
    struct store *stores[] = {store_new(), store_new()};
    command_encode(&record, &(struct order){CODE_UPGRADE, 0, upgrade, 2});
    command_encode(&record, &(struct order){CODE_MSET, 0, keys, 4});
    command_encode(&record, &(struct order){CODE_EVAL, 0, script, 4});
    command_encode(&record, &(struct order){CODE_EVAL, 0, parsed, 5});
    for (unsigned i = 0; i < 2; i++) {
        LEAT_ASSERT(stores[i] && !record.has_failed);
        record_apply(stores[i], (struct text){record.bytes, record.length}, &replies[i], 0);
    }
    stores_compare(stores[0], stores[1]);
    gateway_buffer_release(&record);
    gateway_buffer_release(&replies[0].buffer);
    store_free(stores[0]);
    store_free(stores[1]);
    return 0;
}
