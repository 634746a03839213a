/* SPDX-License-Identifier: Apache-2.0
 *
 * See option_values.h.
 */
#include "option_values.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/text/suggest.h"

static char expected[160];

const char *parse_expected(void)
{
    return expected;
}

bool parse_amount(const char *text, uint64_t unit_bytes, double low, double high,
                  unsigned *ret_value)
{
    char least[LEAT_AMOUNT_BYTES];
    char most[LEAT_AMOUNT_BYTES];
    char unit[LEAT_AMOUNT_BYTES];
    char *end;
    uint64_t bytes = 0;
    double value;
    if (unit_bytes == 0) {
        (void)snprintf(expected, sizeof(expected), "a whole number from %.0f to %.0f", low, high);
        errno = 0;
        value = strtod(text, &end);
        if (errno != 0 || end == text || *end != '\0')
            return false;
    } else {
        (void)snprintf(expected, sizeof(expected), "a size from %s to %s%s%s",
                       leat_size_text((uint64_t)low * unit_bytes, least),
                       leat_size_text((uint64_t)high * unit_bytes, most),
                       unit_bytes > 1 ? " in steps of " : "",
                       unit_bytes > 1 ? leat_size_text(unit_bytes, unit) : "");
        if (leat_parse_size(text, unit_bytes, &bytes) != LEAT_PARSED)
            return false;
        value = (double)bytes / (double)unit_bytes;
    }
    if (!(value >= low && value <= high) || value != (double)(unsigned)value)
        return false;
    *ret_value = (unsigned)value;
    return true;
}

bool parse_seconds(const char *text, double low, double high, double *ret_seconds)
{
    uint64_t ns = 0;
    (void)snprintf(expected, sizeof(expected), "a duration from %gs to %gs", low, high);
    if (leat_parse_duration(text, 1000000000, &ns) != LEAT_PARSED || (double)ns / 1e9 < low ||
        (double)ns / 1e9 > high)
        return false;
    *ret_seconds = (double)ns / 1e9;
    return true;
}

bool parse_loss(const char *text, double *ret_percent)
{
    char *end;
    (void)snprintf(expected, sizeof(expected), "a percentage from 0 to 50, such as 0.1");
    *ret_percent = strtod(text, &end);
    return end != text && end[*end == '%'] == '\0' && *ret_percent >= 0 && *ret_percent <= 50;
}

bool parse_amounts(const char *text, uint64_t unit_bytes, double low, double high,
                   struct bench_list *ret_list)
{
    char copy[256], *rest = copy, *word;
    bool fits = (size_t)snprintf(copy, sizeof(copy), "%s", text) < sizeof(copy);
    ret_list->count = 0;
    while (fits && (word = strsep(&rest, ",")) != NULL) {
        unsigned value;
        if (!parse_amount(word, unit_bytes, low, high, &value))
            return false;
        fits = ret_list->count < BENCH_LIST_MAX;
        if (fits)
            ret_list->values[ret_list->count++] = value;
    }
    if (!fits)
        (void)snprintf(expected, sizeof(expected), "at most %u values", (unsigned)BENCH_LIST_MAX);
    return fits;
}

int parse_word(const char *text, const char *const *words)
{
    size_t length = 0;
    for (int i = 0; words[i]; i++) {
        if (leat_same_word(text, words[i]))
            return i;
        length += (size_t)snprintf(expected + length, sizeof(expected) - length, "%s%s",
                                   i == 0         ? ""
                                   : words[i + 1] ? ", "
                                                  : " or ",
                                   words[i]);
    }
    return -1;
}

bool parse_choice(const char *text, const char *const *words, const char **ret_word)
{
    int word = parse_word(text, words);
    if (word >= 0)
        *ret_word = words[word];
    return word >= 0;
}

bool parse_levels(const char *text, struct bench_list *ret_list)
{
    static const char *const levels[] = {"durable", "replicated", "durable,replicated", NULL};
    int level = parse_word(text, levels);
    *ret_list =
        level == 2 ? (struct bench_list){2, {0, 1}} : (struct bench_list){1, {(uint32_t)level}};
    return level >= 0;
}

bool parse_nodes(const char *text, struct bench_list *ret_list)
{
    bool good = parse_amounts(text, 0, 1, BENCH_NODES_MAX, ret_list);
    for (unsigned i = 0; i < ret_list->count; i++)
        good = good && ret_list->values[i] % 2 == 1;
    (void)snprintf(expected, sizeof(expected), "1, 3, 5 or 7");
    return good;
}

bool parse_lengths(const char *text, struct bench_list *ret_list)
{
    if (!parse_amounts(text, 1U << 30, 1, 1000, ret_list))
        return false;
    bool rises = true;
    for (unsigned i = 1; i < ret_list->count; i++)
        rises = rises && ret_list->values[i] > ret_list->values[i - 1];
    (void)snprintf(expected, sizeof(expected), "sizes in rising order");
    return rises;
}
