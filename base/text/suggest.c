/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/text/suggest.h. Closeness is the optimal string alignment distance: an insertion, a
 * deletion, a substitution and a swap of two neighbours each count one.
 */
#include "base/text/suggest.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define WORD_BYTES_MAX 64u

static bool same_letter(char first, char second)
{
    return tolower((unsigned char)(first == '-' ? '_' : first)) ==
           tolower((unsigned char)(second == '-' ? '_' : second));
}

static size_t common_prefix(const char *first, const char *second)
{
    size_t length = 0;
    while (first[length] && same_letter(first[length], second[length]))
        length++;
    return length;
}

bool leat_same_word(const char *first, const char *second)
{
    size_t length = common_prefix(first, second);
    return first[length] == 0 && second[length] == 0;
}

static unsigned least(unsigned first, unsigned second)
{
    return first < second ? first : second;
}

static unsigned distance_of(const char *a, size_t a_length, const char *b, size_t b_length)
{
    unsigned char table[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1] = {{0}};
    for (size_t i = 0; i <= a_length; i++) {
        for (size_t j = 0; j <= b_length; j++) {
            unsigned cost = (unsigned)(i + j);
            if (i > 0 && j > 0)
                cost = least(least(table[i - 1][j], table[i][j - 1]) + 1,
                             table[i - 1][j - 1] + (same_letter(a[i - 1], b[j - 1]) ? 0U : 1U));
            if (i > 1 && j > 1 && same_letter(a[i - 1], b[j - 2]) &&
                same_letter(a[i - 2], b[j - 1]))
                cost = least(cost, table[i - 2][j - 2] + 1U);
            table[i][j] = (unsigned char)cost;
        }
    }
    return table[a_length][b_length];
}

bool leat_suggest(struct leat_suggestion *suggestion, const char *known)
{
    const char *typed = suggestion->typed;
    size_t typed_length = strlen(typed);
    size_t known_length = strlen(known);
    if (typed_length > WORD_BYTES_MAX || known_length > WORD_BYTES_MAX)
        return false;
    unsigned distance = distance_of(typed, typed_length, known, known_length);
    size_t prefix = common_prefix(typed, known);
    bool extends = prefix >= 3 && (prefix == typed_length || prefix == known_length);
    bool is_close = distance <= least(3, (unsigned)typed_length / 3);
    if ((!is_close && !extends) || (suggestion->best && distance >= suggestion->distance))
        return false;
    suggestion->best = known;
    suggestion->distance = distance;
    return true;
}

const char *leat_suggestion_text(struct leat_suggestion *suggestion, const char *prefix)
{
    if (!suggestion->best)
        return "";
    (void)snprintf(suggestion->text, sizeof(suggestion->text), " (did you mean '%s%s'?)", prefix,
                   suggestion->best);
    return suggestion->text;
}
