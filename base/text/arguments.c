/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/text/arguments.h.
 */
#include "base/text/arguments.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define FAIL(scan, ...)                                                                            \
    ((void)snprintf((scan)->error, sizeof((scan)->error), __VA_ARGS__), LEAT_ARGUMENT_ERROR)

const struct leat_option *leat_option_named(const struct leat_arguments *scan, const char *name)
{
    for (size_t i = 0; i < scan->option_count; i++) {
        if (strcmp(scan->options[i].name, name) == 0)
            return &scan->options[i];
    }
    return NULL;
}

static const struct leat_option *option_aliased(const struct leat_arguments *scan, const char *word)
{
    for (const struct leat_alias *row = scan->aliases; row && row->alias; row++) {
        if (strcmp(row->alias, word) == 0)
            return leat_option_named(scan, row->name);
    }
    return NULL;
}

static int fail_unknown(struct leat_arguments *scan, const char *word)
{
    (void)snprintf(scan->unknown, sizeof(scan->unknown), "%s", word);
    scan->suggestion.typed = scan->unknown + strspn(scan->unknown, "-");
    for (size_t i = 0; i < scan->option_count; i++)
        leat_suggest(&scan->suggestion, scan->options[i].name);
    return FAIL(scan, "unknown option %.255s%s", word,
                leat_suggestion_text(&scan->suggestion, "--"));
}

/* `value` is what was part of the option's own argument, or NULL. */
static int option_take(struct leat_arguments *scan, const struct leat_option *option,
                       const char *value)
{
    char expected[LEAT_EXPECTED_BYTES];
    if (option->flag && value)
        return FAIL(scan, "--%s takes no value, but was given '%s'", option->name, value);
    if (!option->flag && !option->may_lack_value && !value) {
        if (scan->next == scan->end)
            return FAIL(scan, "--%s needs a value", option->name);
        value = *scan->next++;
    }
    if (option->number &&
        !leat_parse_option(value, option->unit, option->min, option->max, option->number, expected))
        return FAIL(scan, "--%s is '%.200s', expected %s", option->name, value, expected);
    if (option->flag)
        *option->flag = true;
    if (option->text)
        *option->text = value;
    scan->value = value;
    return (int)(option - scan->options);
}

/* A name, an alias or a prefix. */
static int word_take(struct leat_arguments *scan)
{
    char word[64], names[256] = "";
    unsigned matches = 0;
    const char *equals = strchr(scan->argument, '='), *prefix = word + 2;
    const char *value = equals ? equals + 1 : NULL;
    (void)snprintf(word, sizeof(word), "%.*s", (int)strcspn(scan->argument, "="), scan->argument);
    const struct leat_option *found = leat_option_named(scan, prefix);
    found = found ? found : option_aliased(scan, word);
    if (found)
        return option_take(scan, found, value);
    for (size_t i = 0; i < scan->option_count; i++) {
        if (strncmp(scan->options[i].name, prefix, strlen(prefix)) != 0)
            continue;
        found = &scan->options[i];
        size_t length = strlen(names);
        (void)snprintf(names + length, sizeof(names) - length, "%s--%s", matches++ ? " or " : "",
                       found->name);
    }
    if (matches > 1)
        return FAIL(scan, "%s is ambiguous, expected %s", word, names);
    return found ? option_take(scan, found, value) : fail_unknown(scan, word);
}

/* One letter of -f, -fn 10 or -n10. */
static int letter_take(struct leat_arguments *scan, const char *at)
{
    const struct leat_option *option = option_aliased(scan, (char[]){'-', *at, 0});
    const char *rest = at[1] ? at + 1 : NULL;
    if (!option)
        return fail_unknown(scan, scan->argument);
    scan->letters = option->flag ? rest : NULL;
    if (option->flag || !rest)
        return option_take(scan, option, NULL);
    return option_take(scan, option, rest + (scan->is_like_tail && rest[0] == '='));
}

int leat_arguments_next(struct leat_arguments *scan)
{
    if (scan->letters)
        return letter_take(scan, scan->letters);
    if (!scan->has_only_operands && scan->next < scan->end && strcmp(*scan->next, "--") == 0) {
        scan->has_only_operands = true;
        scan->next++;
    }
    if (scan->next >= scan->end)
        return LEAT_ARGUMENT_END;
    const char *argument = scan->argument = *scan->next++;
    if (scan->has_only_operands || argument[0] != '-' || argument[1] == 0)
        return LEAT_ARGUMENT_OPERAND;
    if (argument[1] == '-')
        return word_take(scan);
    if (!scan->aliases)
        return LEAT_ARGUMENT_OPERAND;
    const struct leat_option *last = option_aliased(scan, "-n");
    if (scan->is_like_tail && leat_option_named(scan, argument + 1))
        return fail_unknown(scan, argument);
    if (scan->is_like_tail && last && isdigit((unsigned char)argument[1]))
        return option_take(scan, last, argument + 1);
    return letter_take(scan, argument + 1);
}
