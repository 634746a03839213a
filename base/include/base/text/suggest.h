/* SPDX-License-Identifier: Apache-2.0
 *
 * "Did you mean": finds the known word that is closest to a mistyped one. Any thread.
 * Tests: tests/unit/test_parse.c.
 */
#ifndef LEAT_BASE_SUGGEST_H
#define LEAT_BASE_SUGGEST_H

#include <stdbool.h>

/* Set `typed`, leave the rest zero, and offer each known word. */
struct leat_suggestion {
    const char *typed;
    const char *best; /* NULL: no word is close enough */
    unsigned distance;
    char text[96];
};

/* Returns true if `known` is the best so far. It must then outlive the suggestion. */
bool leat_suggest(struct leat_suggestion *suggestion, const char *known);

/* " (did you mean 'PREFIXbest'?)", or "" if no word is close enough. */
const char *leat_suggestion_text(struct leat_suggestion *suggestion, const char *prefix);

/* Are they equal, apart from letter case and '-' for '_'? */
bool leat_same_word(const char *first, const char *second);

#endif
