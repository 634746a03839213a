/* SPDX-License-Identifier: Apache-2.0
 *
 * Splits a command's arguments into options and operands. The syntax is that of getopt_long():
 * --name VALUE, --name=VALUE, unique prefixes, grouped letters, and "--" before operands. In
 * addition, aliases never make a prefix ambiguous, and errors can suggest what was meant.
 * One thread. Tests: tests/system/tools/test_typed_input.py, tests/client/test_cli.sh.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/text/suggest.h"
#include "common/leat_cli.h"
#include "common/synonyms.h"

/* An alias applies to every command that has the option. */
static const struct {
    const char *alias, *name;
} aliases[] = {
    {"-f", "follow"},
    {"-F", "follow"},
    {"-n", "last"},
    {"-q", "quiet"},
    {"-w", "watch"},
    {"-y", "yes"},
    {"-a", "all"},
    {"--inflight", "in-flight"},
    {"--since", "from"},
    {"--level", "ack"},
    {"--force", "yes"},
    /* These were unique prefixes in release 0.1.0. */
    {"--t", "timeout"},
    {"--con", "config"},
};

struct scan {
    struct cli_common *common;
    const struct cli_option *options;
    size_t option_count;
    char **next, **end;                  /* the arguments that are not read yet */
    const char *values[CLI_OPTIONS_MAX]; /* of the options so far */
};

static char **operands; /* lives until the program exits */

bool cli_number(const char *text, uint64_t high, uint64_t *ret_value)
{
    char *end;
    errno = 0;
    if (text[0] < '0' || text[0] > '9')
        return false;
    unsigned long long value = strtoull(text, &end, 10);
    if (errno != 0 || *end != 0 || value > high)
        return false;
    *ret_value = value;
    return true;
}

bool cli_seconds(const char *text, uint64_t *ret_ns)
{
    return leat_parse_duration(text, CLI_SECOND_NS, ret_ns) == LEAT_PARSED;
}

static bool looks_like_number(const char *text)
{
    text += text[0] == '+' || text[0] == '-';
    return isdigit((unsigned char)text[text[0] == '.']) != 0;
}

/* ---- names ---- */

static const struct cli_option *option_named(const struct scan *scan, const char *name)
{
    for (size_t i = 0; i < scan->option_count; i++) {
        if (strcmp(scan->options[i].name, name) == 0)
            return &scan->options[i];
    }
    return NULL;
}

static const struct cli_option *option_aliased(const struct scan *scan, const char *alias)
{
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++) {
        if (strcmp(aliases[i].alias, alias) == 0)
            return option_named(scan, aliases[i].name);
    }
    return NULL;
}

static int fail_unknown(const struct scan *scan, const char *word)
{
    struct leat_suggestion suggestion = {.typed = word + strspn(word, "-")};
    if ((strcmp(word, "-c") == 0 || strcmp(word, "--topic-config") == 0) &&
        option_named(scan, "retention-age"))
        return cli_usage(scan->common,
                         "%s is not an option of this command: settings are options of their own, "
                         "such as --retention-age and --retention-bytes",
                         word);
    for (size_t i = 0; i < scan->option_count; i++)
        leat_suggest(&suggestion, scan->options[i].name);
    leat_suggest(&suggestion, "help");
    /* "-replicas" is a mistyped option, and not "-r" with a value. */
    const char *synonym = cli_option_synonym(word, scan->options, scan->option_count);
    if (synonym && (!suggestion.best || word[1] == '-' || word[2] == 0))
        suggestion.best = synonym;
    return cli_usage(scan->common, "%s is not an option of this command%s", word,
                     leat_suggestion_text(&suggestion, "--"));
}

/* `word` is "--name", an alias or a prefix. Returns NULL after an error message. */
static const struct cli_option *option_find(const struct scan *scan, const char *word)
{
    char names[256] = "";
    unsigned matches = 0;
    const char *prefix = word + 2;
    const struct cli_option *found = option_named(scan, prefix);
    found = found ? found : option_aliased(scan, word);
    if (found)
        return found;
    for (size_t i = 0; i < scan->option_count; i++) {
        if (strncmp(scan->options[i].name, prefix, strlen(prefix)) != 0)
            continue;
        found = &scan->options[i];
        size_t length = strlen(names);
        (void)snprintf(names + length, sizeof(names) - length, "%s--%s", matches++ ? " or " : "",
                       found->name);
    }
    if (matches == 0)
        fail_unknown(scan, word);
    else if (matches > 1)
        cli_usage(scan->common, "%s is ambiguous, expected %s", word, names);
    return matches == 1 ? found : NULL;
}

/* ---- values ---- */

static enum leat_parse level_parse(const char *text, enum leat_ack *ret_level)
{
    bool durable = leat_same_word(text, "durable");
    if (!durable && !leat_same_word(text, "replicated"))
        return LEAT_PARSE_SYNTAX;
    *ret_level = durable ? LEAT_ACK_DURABLE : LEAT_ACK_REPLICATED;
    return LEAT_PARSED;
}

/* For the kinds that have a unit. */
static enum leat_parse amount_parse(enum cli_kind kind, const char *text, uint64_t *ret_value)
{
    if (kind == CLI_SIZE)
        return leat_parse_size(text, 1, ret_value);
    if (kind == CLI_TIME)
        return leat_parse_age(text, ret_value);
    enum leat_parse result = leat_parse_duration(text, CLI_SECOND_NS, ret_value);
    return result == LEAT_PARSED && *ret_value > CLI_SECOND_NS * CLI_SECOND_NS
               ? LEAT_PARSE_TOO_LARGE
               : result;
}

/* In "--retention-bytes 10 GiB" the unit is an argument of its own. It could be a valid operand,
 * so the hint is only kept for an error that may follow. */
static void note_split_value(struct scan *scan, const struct cli_option *option, const char *text)
{
    char joined[80];
    uint64_t value;
    if (scan->next == scan->end)
        return;
    (void)snprintf(joined, sizeof(joined), "%s%s", text, *scan->next);
    bool joins_digits = text[0] && isdigit((unsigned char)text[strlen(text) - 1]) &&
                        !isalpha((unsigned char)**scan->next);
    if (!joins_digits && amount_parse(option->kind, joined, &value) == LEAT_PARSED)
        (void)snprintf(scan->common->split_hint, sizeof(scan->common->split_hint),
                       " (did you mean '--%s %s'?)", option->name, joined);
}

static int value_store(struct scan *scan, const struct cli_option *option, const char *text)
{
    enum leat_parse result = LEAT_PARSED;
    const char *expected = "";
    bool has_unit = false;
    switch (option->kind) {
    case CLI_FLAG:
        *(bool *)option->to = true;
        break;
    case CLI_TEXT:
    case CLI_MAYBE:
    case CLI_MAYBE_SECONDS:
        *(const char **)option->to = text;
        break;
    case CLI_LIST: {
        struct cli_list *list = option->to;
        if (list->count == CLI_LIST_MAX)
            return cli_usage(scan->common, "--%s can be given at most %u times", option->name,
                             CLI_LIST_MAX);
        list->items[list->count++] = text;
        break;
    }
    case CLI_NUMBER:
        result = cli_number(text, UINT64_MAX - 1, option->to) ? LEAT_PARSED : LEAT_PARSE_SYNTAX;
        expected = "a whole number from 0 to 2^64 - 2";
        break;
    case CLI_LEVEL:
        result = level_parse(text, option->to);
        expected = "durable or replicated";
        break;
    case CLI_SIZE:
    case CLI_TIME:
    case CLI_SECONDS:
        has_unit = true;
        note_split_value(scan, option, text);
        result = amount_parse(option->kind, text, option->to);
        expected = option->kind == CLI_SIZE ? LEAT_SIZE_EXAMPLES : LEAT_DURATION_EXAMPLES;
        break;
    }
    if (result == LEAT_PARSED)
        return CLI_OK;
    return cli_usage(scan->common, "--%s: '%s' is not %s%s%s", option->name, text, expected,
                     leat_parse_reason(result), has_unit ? scan->common->split_hint : "");
}

/* The last value wins, so that a wrapper script's default can be overridden. Two logs are an
 * error, because the user probably expects the command to act on both. */
static int check_repetition(struct scan *scan, const struct cli_option *option, const char *text)
{
    for (size_t i = 0; i < scan->option_count && option->kind != CLI_LIST; i++) {
        const char *earlier = scan->values[i];
        if (scan->options[i].to != option->to || !earlier)
            continue;
        scan->values[i] = NULL;
        if (strcmp(earlier, text) == 0)
            continue;
        if (strcmp(option->name, "log") == 0)
            return cli_usage(scan->common, "--log is given twice ('%s' and '%s'), expected one log",
                             earlier, text);
        cli_warn(scan->common, "--%s is given twice: using '%s', not '%s'", option->name, text,
                 earlier);
    }
    scan->values[option - scan->options] = text;
    return CLI_OK;
}

/* `attached` is the value that was part of the option's own argument, or NULL. */
static int option_take(struct scan *scan, const struct cli_option *option, const char *attached)
{
    const char *text = attached;
    const char *following = scan->next < scan->end ? *scan->next : NULL;
    uint64_t unused;
    if (option->kind == CLI_FLAG && attached)
        return cli_usage(scan->common, "--%s takes no value, but was given '%s'", option->name,
                         attached);
    if (option->kind == CLI_MAYBE || option->kind == CLI_MAYBE_SECONDS) {
        bool is_value = following && looks_like_number(following) &&
                        (option->kind == CLI_MAYBE_SECONDS ||
                         following[strspn(following, "+-.0123456789")] == 0);
        if (!text && is_value && cli_seconds(following + (following[0] == '-'), &unused))
            text = *scan->next++;
    } else if (option->kind != CLI_FLAG && !text) {
        if (!following)
            return cli_usage(scan->common, "--%s needs a value", option->name);
        text = *scan->next++;
    }
    text = text ? text : "";
    if (option->given)
        *option->given = true;
    int exit_code = value_store(scan, option, text);
    return exit_code == CLI_OK ? check_repetition(scan, option, text) : exit_code;
}

/* ---- arguments ---- */

static int long_option_take(struct scan *scan, const char *argument)
{
    char word[64];
    const char *equals = strchr(argument, '=');
    (void)snprintf(word, sizeof(word), "%.*s", (int)strcspn(argument, "="), argument);
    const struct cli_option *option = option_find(scan, word);
    return option ? option_take(scan, option, equals ? equals + 1 : NULL) : CLI_USAGE;
}

/* -f, -fn 10, -n10, and -10 for -n 10. */
static int letters_take(struct scan *scan, const char *argument)
{
    const struct cli_option *last = option_aliased(scan, "-n");
    if (last && isdigit((unsigned char)argument[1]))
        return option_take(scan, last, argument + 1);
    for (const char *at = argument + 1; *at; at++) {
        const struct cli_option *option = option_aliased(scan, (char[]){'-', *at, 0});
        if (!option)
            return fail_unknown(scan, argument);
        if (option->kind != CLI_FLAG)
            return option_take(scan, option, at[1] ? at + 1 + (at[1] == '=') : NULL);
        int exit_code = option_take(scan, option, NULL);
        if (exit_code != CLI_OK)
            return exit_code;
    }
    return CLI_OK;
}

int cli_arguments(struct cli_common *common, const struct cli_option *options, size_t option_count,
                  int count, char **arguments)
{
    struct scan scan = {common, options, option_count, arguments + 1, arguments + count, {NULL}};
    bool options_ended = false;
    int exit_code = CLI_OK;
    free(operands);
    operands = calloc((size_t)count, sizeof(*operands));
    if (!operands)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "out of memory");
    common->operands = operands;
    common->operand_count = 0;
    while (exit_code == CLI_OK && scan.next < scan.end) {
        char *argument = *scan.next++;
        if (options_ended || argument[0] != '-' || argument[1] == 0)
            operands[common->operand_count++] = argument;
        else if (strcmp(argument, "--") == 0)
            options_ended = true;
        else if (argument[1] == '-')
            exit_code = long_option_take(&scan, argument);
        else if (option_named(&scan, argument + 1)) /* "-follow" is not a group of letters */
            exit_code = fail_unknown(&scan, argument);
        else
            exit_code = letters_take(&scan, argument);
    }
    return exit_code;
}
