/* SPDX-License-Identifier: Apache-2.0
 *
 * A command's options on top of base/text/arguments.h: their aliases, kinds of values and repeats.
 * One thread. Tests: tests/system/tools/test_typed_input.py, tests/client/test_cli.sh.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/arguments.h"
#include "base/text/parse.h"
#include "common/leat_cli.h"
#include "common/synonyms.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* An alias applies to every command that has the option. */
static const struct leat_alias aliases[] = {
    {"-f", "follow"},    {"-F", "follow"},   {"-n", "last"},     {"-q", "quiet"},
    {"-w", "watch"},     {"-y", "yes"},      {"-a", "all"},      {"--inflight", "in-flight"},
    {"--since", "from"}, {"--level", "ack"}, {"--force", "yes"}, {0},
};

struct scan {
    struct cli_common *common;
    const struct cli_option *options;
    struct leat_arguments line;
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

static int fail_option(struct scan *scan)
{
    const char *word = scan->line.unknown;
    struct leat_suggestion *suggestion = &scan->line.suggestion;
    if (!word[0])
        return cli_usage(scan->common, "%s", scan->line.error);
    if ((strcmp(word, "-c") == 0 || strcmp(word, "--topic-config") == 0) &&
        leat_option_named(&scan->line, "retention-age"))
        return cli_usage(scan->common,
                         "%s is not an option of this command: settings are options of their own, "
                         "such as --retention-age and --retention-bytes",
                         word);
    leat_suggest(suggestion, "help");
    /* "-replicas" is a mistyped option, and not "-r" with a value. */
    const char *synonym = cli_option_synonym(word, scan->options, scan->line.option_count);
    if (synonym && (!suggestion->best || word[1] == '-' || word[2] == 0))
        suggestion->best = synonym;
    return cli_usage(scan->common, "%s is not an option of this command%s", word,
                     leat_suggestion_text(suggestion, "--"));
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
    if (scan->line.next == scan->line.end)
        return;
    (void)snprintf(joined, sizeof(joined), "%s%s", text, *scan->line.next);
    bool joins_digits = text[0] && isdigit((unsigned char)text[strlen(text) - 1]) &&
                        !isalpha((unsigned char)**scan->line.next);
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
    for (size_t i = 0; i < scan->line.option_count && option->kind != CLI_LIST; i++) {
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

static bool may_lack_value(const struct cli_option *option)
{
    return option->kind == CLI_MAYBE || option->kind == CLI_MAYBE_SECONDS;
}

static int option_take(struct scan *scan, const struct cli_option *option)
{
    const char *text = scan->line.value;
    const char *following = scan->line.next < scan->line.end ? *scan->line.next : "";
    uint64_t unused;
    if (!text && may_lack_value(option) && looks_like_number(following) &&
        (option->kind == CLI_MAYBE_SECONDS || following[strspn(following, "+-.0123456789")] == 0) &&
        cli_seconds(following + (following[0] == '-'), &unused))
        text = *scan->line.next++;
    text = text ? text : "";
    if (option->given)
        *option->given = true;
    int exit_code = value_store(scan, option, text);
    return exit_code == CLI_OK ? check_repetition(scan, option, text) : exit_code;
}

int cli_arguments(struct cli_common *common, const struct cli_option *options, size_t option_count,
                  int count, char **arguments)
{
    struct leat_option table[CLI_OPTIONS_MAX];
    struct scan scan = {common, options,
                        .line = {arguments + 1, arguments + count, table, option_count, aliases,
                                 .is_like_tail = true}};
    int exit_code = CLI_OK, found;
    for (size_t i = 0; i < option_count; i++)
        table[i] = (struct leat_option){options[i].name,
                                        options[i].kind == CLI_FLAG ? options[i].to : NULL,
                                        .may_lack_value = may_lack_value(&options[i])};
    free(operands);
    operands = calloc((size_t)count, sizeof(*operands));
    if (!operands)
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "out of memory");
    common->operands = operands;
    common->operand_count = 0;
    while (exit_code == CLI_OK && (found = leat_arguments_next(&scan.line)) != LEAT_ARGUMENT_END) {
        if (found == LEAT_ARGUMENT_OPERAND)
            operands[common->operand_count++] = scan.line.argument;
        else
            exit_code = found < 0 ? fail_option(&scan) : option_take(&scan, &options[found]);
    }
    return exit_code;
}
