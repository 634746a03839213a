/* SPDX-License-Identifier: Apache-2.0
 *
 * base/text/printable.h and line.h.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text/line.h"
#include "base/text/printable.h"

static void only_the_chosen_bytes_are_escaped(void **state)
{
    static const struct {
        unsigned escapes;
        const char *text, *shown;
    } rows[] = {
        {LEAT_ESCAPE_ALL, "caf\xc3\xa9 \\n \xf0\x9f\x8c\x8d", "caf\xc3\xa9 \\n \xf0\x9f\x8c\x8d"},
        {LEAT_ESCAPE_ALL, "\x1b[2J\r\n\t\x7f", "\\x1b[2J\\r\\n\\t\\x7f"},
        {LEAT_ESCAPE_ALL, "\xc2\x9b \x9b \xc2\xa0", "\\xc2\\x9b \\x9b \xc2\xa0"},
        {LEAT_ESCAPE_ALL, "\xc0\x9b \xed\xa0\x80 \xe2\x82",
         "\\xc0\\x9b \\xed\\xa0\\x80 \\xe2\\x82"},
        {LEAT_ESCAPE_ALL, "\xf4\x90\x80\x80", "\\xf4\\x90\\x80\\x80"},
        {LEAT_ESCAPE_CONTROLS, "x\r\ny\rz\t\n\a", "x\r\ny\\rz\t\n\\x07"},
        {LEAT_ESCAPE_BREAKS, "\x1b\xff\t\r.\n", "\x1b\xff\t\\r.\\n"},
        {0, "\x1b\r\n", "\x1b\r\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char shown[64] = "";
        leat_escape(rows[i].text, strlen(rows[i].text), rows[i].escapes, shown, 63, NULL);
        assert_string_equal(shown, rows[i].shown);
    }
}

static void a_full_buffer_splits_no_character(void **state)
{
    char shown[4];
    size_t taken;
    (void)state;
    assert_int_equal(leat_escape("x\x1b", 2, LEAT_ESCAPE_ALL, shown, 4, &taken), 1);
    assert_int_equal(taken, 1);
    assert_int_equal(leat_escape("\n\xe2\x82\xac", 4, LEAT_ESCAPE_ALL, shown, 4, &taken), 2);
    assert_int_equal(taken, 1);
}

static void a_line_loses_only_its_mark_and_its_end(void **state)
{
    static const char *const rows[][2] = {
        {"x y \n", "x y "}, {"x\r\n", "x"},        {"x\r", "x"},   {"x\ry", "x\ry"},
        {"\r\n", ""},       {LEAT_BOM "x\n", "x"}, {LEAT_BOM, ""}, {"\xef\xbb", "\xef\xbb"}};
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        size_t length = strlen(rows[i][0]);
        const char *text = leat_line_text(rows[i][0], &length);
        assert_int_equal(length, strlen(rows[i][1]));
        assert_memory_equal(text, rows[i][1], length);
    }
    assert_true(leat_is_utf16("\xff\xfex", 4));
    assert_false(leat_is_utf16("\xff\xfex", 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_chosen_bytes_are_escaped),
                                       cmocka_unit_test(a_full_buffer_splits_no_character),
                                       cmocka_unit_test(a_line_loses_only_its_mark_and_its_end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
