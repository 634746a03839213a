/* SPDX-License-Identifier: Apache-2.0
 *
 * base/text/json.c: integers keep every digit when they are added, parsed and printed.
 */
#include <inttypes.h>

#include "../unit_test.h"
#include "base/text/json.h"

/* Deletes the tree. */
static void assert_prints(cJSON *root, const char *expected)
{
    char *text = leat_json_print(root);
    assert_non_null(text);
    assert_string_equal(text, expected);
    free(text);
    cJSON_Delete(root);
}

static void assert_survives(uint64_t value)
{
    char expected[40];
    uint64_t found = 0;
    (void)snprintf(expected, sizeof(expected), "{\"n\":%" PRIu64 "}", value);
    cJSON *added = cJSON_CreateObject(), *parsed = leat_json_parse(expected);
    leat_json_add_integer(added, "n", value);
    assert_prints(added, expected);
    assert_true(leat_json_integer(cJSON_GetObjectItem(parsed, "n"), &found));
    assert_int_equal(found, value);
    assert_prints(parsed, expected);
    if (value > 1ull << 53)
        return;
    cJSON *as_double = cJSON_CreateObject();
    cJSON_AddNumberToObject(as_double, "n", (double)value);
    assert_prints(as_double, expected);
}

static void integers_of_every_length_survive(void **state)
{
    (void)state;
    for (uint64_t near = 0; near < 3; near++) {
        for (unsigned bit = 0; bit < 64; bit++)
            assert_survives((1ull << bit) - 1 + near);
        for (uint64_t power = 10, digits = 2; digits <= 20; power *= 10, digits++)
            assert_survives(power - 1 + near);
    }
    assert_survives(1209600000000000);
    assert_survives(UINT64_MAX);
}

static void other_values_are_unchanged(void **state)
{
    (void)state;
    const char *text = "{\"1234567890123456789\":\"#1\",\"a\\\"2\\\\\":[true,false,null,0.25,-3,"
                       "[-9223372036854775807,\"12345678901234567890\"],1e-07],"
                       "\"z\":18446744073709551614}";
    assert_prints(leat_json_parse(text), text);
    assert_null(leat_json_parse("{\"n\":12345678901234567890"));
}

/* Nodes of release 0.2.0 answer like this. */
static void exponents_are_spelled_out(void **state)
{
    (void)state;
    assert_prints(leat_json_parse("[1.2096e+15,-2e15,1e20]"),
                  "[1209600000000000,-2000000000000000,100000000000000000000]");
}

static void only_unsigned_numbers_are_integers(void **state)
{
    (void)state;
    uint64_t value = 7;
    const cJSON *item;
    cJSON *root = leat_json_parse("[-1,-12345678901234567,18446744073709551616,1e30,\"1\",true]");
    assert_int_equal(cJSON_GetArraySize(root), 6);
    cJSON_ArrayForEach(item, root) assert_false(leat_json_integer(item, &value));
    assert_false(leat_json_integer(NULL, &value));
    assert_int_equal(value, 7);
    cJSON_Delete(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(integers_of_every_length_survive),
        cmocka_unit_test(other_values_are_unchanged),
        cmocka_unit_test(exponents_are_spelled_out),
        cmocka_unit_test(only_unsigned_numbers_are_integers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
