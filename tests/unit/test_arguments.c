/* SPDX-License-Identifier: Apache-2.0
 *
 * Command lines, and the options and operands that they mean.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "../unit_test.h"
#include "base/text/arguments.h"

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

static bool flag;
static const char *text;
static uint64_t number;

static const struct leat_option options[] = {
    {"follow", .flag = &flag},
    {"log", .text = &text},
    {"log-limit", .number = &number, LEAT_UNIT_BYTES, 1, .max = 1u << 30},
    {"wait-ms", .number = &number, LEAT_UNIT_MS, 1, .max = 60000},
    {.name = "last"},
    {"every", .may_lack_value = true},
};
static const struct leat_alias aliases[] = {
    {"-f", "follow"}, {"-n", "last"}, {"--from", "last"}, {"-y", "absent"}, {0}};

/* A row is a line, whose arguments are separated by spaces, and what it means. */
static void expect(struct leat_arguments scan, const char *const row[2])
{
    char line[128], meaning[1024] = "", *words[16], *rest = line;
    (void)snprintf(line, sizeof(line), "%s", row[0]);
    for (scan.next = scan.end = words; rest;)
        *scan.end++ = strsep(&rest, " ");
    scan.options = options;
    scan.option_count = COUNT(options);
    for (int found = 0; found != LEAT_ARGUMENT_ERROR;) {
        char *to = meaning + strlen(meaning);
        found = leat_arguments_next(&scan);
        if (found == LEAT_ARGUMENT_END)
            break;
        if (found < 0)
            (void)snprintf(to, 600, "[%s]",
                           found == LEAT_ARGUMENT_ERROR ? scan.error : scan.argument);
        else if (options[found].number)
            (void)snprintf(to, 600, "%s:%" PRIu64 ";", options[found].name, number);
        else
            (void)snprintf(to, 600, "%s:%s;", options[found].name,
                           options[found].text ? text
                           : scan.value        ? scan.value
                                               : "none");
    }
    assert_string_equal(meaning, row[1]);
}

static void test_as_getopt_long(void **state)
{
    static const char *const rows[][2] = {
        {"--log=a=b --log c", "log:a=b;log:c;"},
        {"--log= --log ", "log:;log:;"},
        {"--log --follow --log -- -f", "log:--follow;log:--;follow:none;"},
        {"a --follow - b", "[a]follow:none;[-][b]"},
        {"-- --follow -- -f", "[--follow][--][-f]"},
        {"--f --log- 2KiB --w 1.5s --wait-ms=7",
         "follow:none;log-limit:2048;wait-ms:1500;wait-ms:7;"},
        {"-ffn 3 -n-4 -fn=5 --from=6",
         "follow:none;follow:none;last:3;last:-4;follow:none;last:=5;last:6;"},
        {"--every 2 --every=3", "every:none;[2]every:3;"},
        {"--lo x", "[--lo is ambiguous, expected --log or --log-limit]"},
        {"--folow=1", "[unknown option --folow (did you mean '--follow'?)]"},
        {"--fro 1", "[unknown option --fro]"},
        {"-fy", "follow:none;[unknown option -fy]"},
        {"-10", "[unknown option -10]"},
        {"--follow=", "[--follow takes no value, but was given '']"},
        {"-n", "[--last needs a value]"},
        {"--log-limit 2G", "[--log-limit is '2G', expected a size from 1 to 1GiB]"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        expect((struct leat_arguments){.aliases = aliases}, rows[i]);
    assert_true(flag);
}

static void test_like_tail(void **state)
{
    static const char *const rows[][2] = {
        {"-10 -n=5 -fn6", "last:10;last:5;follow:none;last:6;"},
        {"-follow", "[unknown option -follow (did you mean '--follow'?)]"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        expect((struct leat_arguments){.aliases = aliases, .is_like_tail = true}, rows[i]);
}

/* A gateway's user may be named -bob. */
static void test_without_letters(void **state)
{
    (void)state;
    expect((struct leat_arguments){0},
           (const char *[]){"add -bob --foll", "[add][-bob]follow:none;"});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_as_getopt_long),
        cmocka_unit_test(test_like_tail),
        cmocka_unit_test(test_without_letters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
