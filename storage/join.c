/* SPDX-License-Identifier: Apache-2.0
 *
 * See storage/join.h.
 */
#include "storage/join.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/crc.h"
#include "state.h"
#include "disk/files.h"
#include "segments/segments.h"
#include "recovery/recovery.h"
#include "segments/store.h"

#define TOKEN_PREFIX       "leat1-"
#define TOKEN_PREFIX_BYTES (sizeof(TOKEN_PREFIX) - 1)
#define TOKEN_LOGS         2u
#define TOKEN_NUMBER_MAX   5u /* bytes of a 32-bit LEB128 */
#define TOKEN_BYTES_MAX                                                                            \
    (16 + 1 + (1 + LEAT_MEMBERS_MAX) * TOKEN_NUMBER_MAX + TOKEN_LOGS * (3 + TOKEN_NUMBER_MAX) + 8)
#define TOKEN_REMEDY "copy the whole token from `leat node add` or `leat node ls --json`"
_Static_assert(TOKEN_PREFIX_BYTES + (TOKEN_BYTES_MAX * 8 + 4) / 5 < LEAT_JOIN_TOKEN_BYTES, "fits");

static const char token_digits[] = "0123456789abcdefghjkmnpqrstvwxyz";

struct token {
    uint8_t bytes[TOKEN_BYTES_MAX];
    unsigned length, at;
    bool is_bad; /* a read went past the end or out of range */
};

static uint32_t founding_crc(const struct leat_format_config *founding)
{
    _Alignas(LEAT_BLOCK_BYTES) uint8_t genesis[LEAT_BLOCK_BYTES];
    (void)leat_genesis_frame(founding, &founding->logs[0], genesis);
    return genesis_crc(genesis);
}

/* ---- the founding, from a disk ---- */

/* A genesis frame is a function of its founding, so the frame is intact if that makes it again. */
static bool founding_parse(const uint8_t *block, struct leat_format_config *ret_founding)
{
    _Alignas(LEAT_BLOCK_BYTES) uint8_t again[LEAT_BLOCK_BYTES];
    const struct leat_base_head *head = (const void *)(block + LEAT_FRAME_HEADER_BYTES);
    if (head->version != LEAT_BASE_VERSION || head->member_count < 1 ||
        head->member_count > LEAT_MEMBERS_MAX || head->session_count != 0 ||
        head->closed_count != 0 || head->catalogue_count != TOKEN_LOGS)
        return false;
    struct leat_base base = leat_base_parts(head);
    struct leat_format_config founding = {
        .cluster = head->cluster, .member_count = head->member_count, .log_count = TOKEN_LOGS};
    for (unsigned i = 0; i < head->member_count; i++)
        founding.member_ids[i] = base.members[i].node_id;
    for (unsigned id = 0; id < TOKEN_LOGS; id++) {
        const struct leat_catalogue_row *row = &base.catalogue[id];
        if (!leat_log_sizes_are_legal(row->segment_bytes, row->arena_bytes, row->entry_bytes_max))
            return false;
        founding.logs[id] = (struct leat_format_log){
            .log_id = id,
            .entry_bytes_max = row->entry_bytes_max,
            .segment_bytes = row->segment_bytes,
            .arena_bytes = row->arena_bytes,
            .is_sparse = (row->flags & LEAT_BASE_SPARSE) != 0,
            .accepts_replicated = (row->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0};
    }
    (void)leat_genesis_frame(&founding, &founding.logs[0], again);
    if (memcmp(again, block, LEAT_FRAME_HEADER_BYTES + leat_base_payload_bytes(head)) != 0)
        return false;
    *ret_founding = founding;
    return true;
}

int leat_join_read_founding(const char *directory, struct leat_format_config *ret_founding)
{
    static const char *const copies[] = {"genesis", SEGMENT_FIRST_NAME};
    _Alignas(LEAT_BLOCK_BYTES) uint8_t block[LEAT_BLOCK_BYTES];
    char log[64], path[LEAT_PATH_BYTES + 128];
    log_directory_name(0, 1, log);
    for (unsigned i = 0; i < sizeof(copies) / sizeof(copies[0]); i++) {
        snprintf(path, sizeof(path), "%s/w0/%s/%s", directory, log, copies[i]);
        int fd = leat_file_open(path, false);
        if (fd < 0)
            continue;
        int rc = leat_file_read(fd, block, sizeof(block), 0);
        close(fd);
        if (rc == LEAT_OK && founding_parse(block, ret_founding))
            return LEAT_OK;
    }
    return LEAT_ECORRUPT;
}

/* ---- writing ---- */

static void token_put(struct token *token, const void *bytes, unsigned count)
{
    LEAT_ASSERT(token->length + count <= sizeof(token->bytes));
    memcpy(token->bytes + token->length, bytes, count);
    token->length += count;
}

static void token_put_number(struct token *token, uint32_t value)
{
    do {
        uint8_t byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        token_put(token, &byte, 1);
        value >>= 7;
    } while (value != 0);
}

static void token_encode(const struct token *token, char *text)
{
    uint32_t bits = 0, count = 0;
    text = stpcpy(text, TOKEN_PREFIX);
    for (unsigned i = 0; i < token->length; i++) {
        bits = (bits & 0xf) << 8 | token->bytes[i];
        for (count += 8; count >= 5; count -= 5)
            *text++ = token_digits[bits >> (count - 5) & 31];
    }
    if (count > 0)
        *text++ = token_digits[bits << (5 - count) & 31];
    *text = 0;
}

void leat_join_token_write(const struct leat_format_config *founding, uint32_t node_id,
                           char ret_text[LEAT_JOIN_TOKEN_BYTES])
{
    struct token token = {.length = 0};
    LEAT_ASSERT(founding->log_count == TOKEN_LOGS);
    token_put(&token, &founding->cluster, sizeof(founding->cluster));
    token_put_number(&token, node_id);
    token_put_number(&token, founding->member_count);
    for (unsigned i = 0; i < founding->member_count; i++)
        token_put_number(&token, founding->member_ids[i]);
    for (unsigned id = 0; id < TOKEN_LOGS; id++) {
        const struct leat_format_log *log = &founding->logs[id];
        token_put_number(&token, (uint32_t)__builtin_ctzll(log->segment_bytes));
        token_put_number(&token, (uint32_t)__builtin_ctzll(log->arena_bytes));
        token_put_number(&token, log->entry_bytes_max);
        token_put_number(&token, (log->accepts_replicated ? LEAT_BASE_ACCEPTS_REPLICATED : 0u) |
                                     (log->is_sparse ? LEAT_BASE_SPARSE : 0u));
    }
    uint32_t crc = founding_crc(founding);
    token_put(&token, &crc, sizeof(crc));
    crc = leat_crc32c(0, token.bytes, token.length);
    token_put(&token, &crc, sizeof(crc));
    token_encode(&token, ret_text);
}

/* ---- reading ---- */

static int token_digit(char letter)
{
    int lower = tolower((unsigned char)letter);
    if (lower == 'o' || lower == 'i' || lower == 'l') /* mistaken for 0 and 1 */
        return lower != 'o';
    const char *found = strchr(token_digits, lower);
    return found ? (int)(found - token_digits) : -1;
}

/* True if the digits are bytes that end with their CRC, which is then taken off. */
static bool token_decode(const char *digits, size_t length, struct token *token)
{
    uint32_t bits = 0, count = 0, crc;
    if (length * 5 / 8 > sizeof(token->bytes) || length * 5 / 8 < sizeof(crc))
        return false;
    for (size_t i = 0; i < length; i++) {
        int digit = token_digit(digits[i]);
        if (digit < 0)
            return false;
        bits = (bits & 0x7f) << 5 | (uint32_t)digit;
        count += 5;
        if (count >= 8) {
            count -= 8;
            token->bytes[token->length++] = (uint8_t)(bits >> count);
        }
    }
    token->length -= sizeof(crc);
    memcpy(&crc, token->bytes + token->length, sizeof(crc));
    return count < 5 && (bits & ((1u << count) - 1)) == 0 &&
           crc == leat_crc32c(0, token->bytes, token->length);
}

static void token_take(struct token *token, void *bytes, unsigned count)
{
    token->is_bad |= count > token->length - token->at;
    if (token->is_bad)
        return;
    memcpy(bytes, token->bytes + token->at, count);
    token->at += count;
}

/* Returns `low` if the token is bad. */
static uint32_t token_take_number(struct token *token, uint32_t low, uint32_t high)
{
    uint64_t value = 0;
    uint8_t byte = 0x80;
    for (unsigned i = 0; i < TOKEN_NUMBER_MAX && (byte & 0x80) != 0; i++) {
        token_take(token, &byte, 1);
        value |= (uint64_t)(byte & 0x7f) << (7 * i);
    }
    token->is_bad |= (byte & 0x80) != 0 || value < low || value > high;
    return token->is_bad ? low : (uint32_t)value;
}

static bool token_take_founding(struct token *token, struct leat_format_config *founding)
{
    uint32_t crc = 0, last_id = 0;
    token_take(token, &founding->cluster, sizeof(founding->cluster));
    founding->node_id = token_take_number(token, 1, UINT32_MAX - 1);
    founding->member_count = token_take_number(token, 1, LEAT_MEMBERS_MAX);
    for (unsigned i = 0; i < founding->member_count; i++)
        last_id = founding->member_ids[i] = token_take_number(token, last_id + 1, UINT32_MAX - 1);
    for (unsigned id = 0; id < TOKEN_LOGS; id++) {
        struct leat_format_log *log = &founding->logs[id];
        log->log_id = id;
        log->segment_bytes = 1ull << token_take_number(token, 0, 62);
        log->arena_bytes = 1ull << token_take_number(token, 0, 62);
        log->entry_bytes_max = token_take_number(token, 0, UINT32_MAX);
        uint32_t flags =
            token_take_number(token, 0, LEAT_BASE_ACCEPTS_REPLICATED | LEAT_BASE_SPARSE);
        log->accepts_replicated = (flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0;
        log->is_sparse = (flags & LEAT_BASE_SPARSE) != 0;
        token->is_bad |=
            !leat_log_sizes_are_legal(log->segment_bytes, log->arena_bytes, log->entry_bytes_max);
    }
    token_take(token, &crc, sizeof(crc));
    return !token->is_bad && token->at == token->length && crc == founding_crc(founding);
}

int leat_join_token_read(const char *text, struct leat_format_config *ret_founding, char *error,
                         unsigned error_bytes)
{
    struct token token = {.length = 0};
    struct leat_format_config founding = {.log_count = TOKEN_LOGS};
    while (isspace((unsigned char)*text))
        text++;
    size_t length = strlen(text);
    while (length > 0 && isspace((unsigned char)text[length - 1]))
        length--;
    if (strncasecmp(text, TOKEN_PREFIX, TOKEN_PREFIX_BYTES) != 0)
        return leat_refuse(error, error_bytes, LEAT_EINVAL,
                           "the join token does not begin with '" TOKEN_PREFIX "': " TOKEN_REMEDY);
    if (!token_decode(text + TOKEN_PREFIX_BYTES, length - TOKEN_PREFIX_BYTES, &token))
        return leat_refuse(
            error, error_bytes, LEAT_EINVAL,
            "the join token is incomplete or mistyped (its checksum is wrong): " TOKEN_REMEDY);
    if (!token_take_founding(&token, &founding))
        return leat_refuse(error, error_bytes, LEAT_EINVAL,
                           "the join token describes a cluster that this version of leat cannot "
                           "format: use the version that the cluster runs");
    *ret_founding = founding;
    return LEAT_OK;
}
