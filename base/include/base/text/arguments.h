/* SPDX-License-Identifier: Apache-2.0
 *
 * Splits a command line into options and operands, for every program. The syntax is that of
 * getopt_long(): --name VALUE, --name=VALUE, unique prefixes, grouped letters, and "--" before
 * operands. In addition, aliases never make a prefix ambiguous, and errors suggest what was meant.
 * It prints nothing. Any thread. Tests: tests/unit/test_arguments.c.
 */
#ifndef LEAT_BASE_ARGUMENTS_H
#define LEAT_BASE_ARGUMENTS_H

#include <stddef.h>

#include "base/text/parse_option.h"
#include "base/text/suggest.h"

/* At most one of `flag`, `text` and `number` is set. Without any, the caller stores the value. */
struct leat_option {
    const char *name;
    bool *flag; /* the option takes no value */
    const char **text;
    uint64_t *number;
    enum leat_unit unit;
    uint64_t min, max;
    bool may_lack_value; /* the next argument is never taken as its value */
};

/* Such as {"-f", "follow"} or {"--since", "from"}. It counts only if that option exists. */
struct leat_alias {
    const char *alias, *name;
};

/* Set the first group, and leave the rest zero. */
struct leat_arguments {
    char **next, **end; /* the arguments that are not read yet */
    const struct leat_option *options;
    size_t option_count;
    const struct leat_alias *aliases; /* ends with {0}. NULL: "-x" is an operand */
    bool is_like_tail;                /* -10 and -n=10 mean -n 10, and -follow is an error */

    char *argument;    /* the last option or operand, as it was typed */
    const char *value; /* of the last option; NULL: it has none */
    char error[512];
    char unknown[256];                 /* the option, if that is the error */
    struct leat_suggestion suggestion; /* for `unknown` */
    const char *letters;               /* the rest of a group */
    bool has_only_operands;
};

enum { LEAT_ARGUMENT_END = -1, LEAT_ARGUMENT_OPERAND = -2, LEAT_ARGUMENT_ERROR = -3 };

/* Returns the index of the next option, whose value it has stored, or a LEAT_ARGUMENT_. */
int leat_arguments_next(struct leat_arguments *scan);

/* The option with exactly this name, or NULL. */
const struct leat_option *leat_option_named(const struct leat_arguments *scan, const char *name);

#endif
