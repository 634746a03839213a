/* SPDX-License-Identifier: Apache-2.0
 *
 * The join token: it carries a cluster's founding exactly, and no mistyped token is accepted.
 */
#include "support.h"

#include <ctype.h>

#include "storage/join.h"

static struct rig rig;

static int setup(void **state)
{
    *state = &rig;
    fake_reset();
    rig_format(&rig);
    return 0;
}

static void expect_same_genesis(const struct leat_format_config *one,
                                const struct leat_format_config *other)
{
    for (unsigned id = 0; id < 2; id++) {
        _Alignas(8) uint8_t first[LEAT_BLOCK_BYTES] = {0}, second[LEAT_BLOCK_BYTES] = {0};
        assert_int_equal(leat_genesis_frame(one, &one->logs[id], first),
                         leat_genesis_frame(other, &other->logs[id], second));
        assert_memory_equal(first, second, sizeof(first));
    }
}

static void expect_token(const char *text, const struct leat_format_config *founding,
                         uint32_t node_id)
{
    struct leat_format_config read;
    if (leat_join_token_read(text, &read, rig.error, sizeof(rig.error)) != LEAT_OK)
        fail_msg("%s: %s", text, rig.error);
    assert_int_equal(read.node_id, node_id);
    expect_same_genesis(&read, founding);
}

static void expect_refusal(const char *text, const char *says)
{
    struct leat_format_config read;
    assert_int_equal(leat_join_token_read(text, &read, rig.error, sizeof(rig.error)), LEAT_EINVAL);
    if (!strstr(rig.error, says))
        fail_msg("%s: '%s' does not say '%s'", text, rig.error, says);
}

static void the_token_carries_the_founding(void **state)
{
    char token[LEAT_JOIN_TOKEN_BYTES], typed[2 * LEAT_JOIN_TOKEN_BYTES];
    struct leat_format_config founding = rig.format;
    (void)state;
    founding.logs[1].segment_bytes = 1ull << 30;
    founding.logs[1].arena_bytes = 1ull << 36;
    for (uint32_t count = 1; count <= LEAT_MEMBERS_MAX; count++) {
        founding.member_count = count;
        founding.logs[1].entry_bytes_max = 1u << (14 + 2 * count);
        for (uint32_t i = 0; i < count; i++)
            founding.member_ids[i] = (UINT32_MAX >> 4 * (LEAT_MEMBERS_MAX - count)) - 9 + i;
        leat_join_token_write(&founding, UINT32_MAX - count, token);
        expect_token(token, &founding, UINT32_MAX - count);
    }
    snprintf(typed, sizeof(typed), " \t%s\r\n", token);
    for (char *at = typed; *at; at++)
        *at = (char)(*at == '0' ? 'O' : toupper((unsigned char)*at));
    expect_token(typed, &founding, UINT32_MAX - LEAT_MEMBERS_MAX);
}

static void a_damaged_token_is_refused(void **state)
{
    char token[LEAT_JOIN_TOKEN_BYTES], typed[4 * LEAT_JOIN_TOKEN_BYTES];
    (void)state;
    leat_join_token_write(&rig.format, 4, token);
    for (size_t at = strlen("leat1-"); token[at]; at++) {
        for (const char *digit = "0123456789abcdefghjkmnpqrstuvwxyz!\xe9"; *digit; digit++) {
            snprintf(typed, sizeof(typed), "%s", token);
            typed[at] = *digit;
            if (*digit != token[at])
                expect_refusal(typed, "mistyped");
        }
        snprintf(typed, sizeof(typed), "%.*s", (int)at, token);
        expect_refusal(typed, "incomplete");
    }
    snprintf(typed, sizeof(typed), "%s0", token);
    expect_refusal(typed, "mistyped");
    snprintf(typed, sizeof(typed), "%s%s%s", token, token + 6, token + 6);
    expect_refusal(typed, "mistyped");
    expect_refusal("", "does not begin with 'leat1-'");
    expect_refusal(token + 1, "leat node add");
    rig.format.member_ids[1] = 9; /* not ascending, under a good checksum */
    leat_join_token_write(&rig.format, 4, token);
    expect_refusal(token, "this version of leat cannot format");
}

static void flip(const char *name, long offset)
{
    char path[1024];
    snprintf(path, sizeof(path), "%s/w0/log-0.1/%s", rig.directory, name);
    FILE *file = fopen(path, "r+");
    if (!file) {
        fail_msg("cannot open %s", path);
        return;
    }
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    int byte = fgetc(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_int_equal(fputc(byte ^ 1, file), byte ^ 1);
    assert_int_equal(fclose(file), 0);
}

static void the_founding_is_read_from_an_intact_copy(void **state)
{
    const long cluster_at = LEAT_FRAME_HEADER_BYTES + offsetof(struct leat_base_head, cluster);
    struct leat_format_config founding;
    (void)state;
    assert_int_equal(leat_join_read_founding(rig.directory, &founding), LEAT_OK);
    expect_same_genesis(&founding, &rig.format);
    rig_start(&rig);
    rig_roll(&rig, 0); /* the first segment is written */
    rig_append_durably(&rig, 0, 100);
    rig_stop(&rig);
    flip("genesis", cluster_at);
    assert_int_equal(leat_join_read_founding(rig.directory, &founding), LEAT_OK);
    expect_same_genesis(&founding, &rig.format);
    flip("0000000000000000.segment", cluster_at);
    assert_int_equal(leat_join_read_founding(rig.directory, &founding), LEAT_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_CASE(the_token_carries_the_founding),
        RIG_CASE(a_damaged_token_is_refused),
        RIG_CASE(the_founding_is_read_from_an_intact_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
