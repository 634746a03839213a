/* SPDX-License-Identifier: Apache-2.0
 *
 * Where leat tail starts: the values of --from and -n. One thread.
 * Tests: tests/system/tools/test_typed_input.py.
 */
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/text/parse.h"
#include "common/leat_cli.h"

static const struct {
    const char *word;
    enum cli_start_kind kind;
} words[] = {
    {"start", CLI_START_OLDEST},    {"beginning", CLI_START_OLDEST}, {"oldest", CLI_START_OLDEST},
    {"earliest", CLI_START_OLDEST}, {"end", CLI_START_END},          {"latest", CLI_START_END},
};

/* Warns a user whose clock does not show UTC. */
static void warn_of_zone(const struct cli_common *common, const char *text, uint64_t ns)
{
    struct tm local;
    time_t seconds = (time_t)(ns / CLI_SECOND_NS);
    tzset();
    if (localtime_r(&seconds, &local) && local.tm_gmtoff != 0)
        cli_warn(common, "'%s' is read as UTC: write '%s local' for %s, or '%s UTC'", text, text,
                 local.tm_zone, text);
}

enum leat_parse cli_instant(const struct cli_common *common, const char *text, uint64_t *ret_ns)
{
    struct timespec now;
    struct leat_instant instant;
    if (strncasecmp(text, "time:", 5) == 0)
        text += 5;
    clock_gettime(CLOCK_REALTIME, &now);
    enum leat_parse result = leat_parse_instant(
        text, (uint64_t)now.tv_sec * CLI_SECOND_NS + (uint64_t)now.tv_nsec, &instant);
    if (result != LEAT_PARSED)
        return result;
    if (instant.assumed_utc)
        warn_of_zone(common, text, instant.ns);
    *ret_ns = instant.ns;
    return LEAT_PARSED;
}

static int time_read(const struct cli_common *common, const char *option, const char *from,
                     struct cli_start *ret_start)
{
    uint64_t time_ns = 0;
    bool prefixed = strncasecmp(from, "time:", 5) == 0;
    enum leat_parse result = cli_instant(common, from, &time_ns);
    if (result != LEAT_PARSED)
        return cli_usage(common,
                         "%s: '%s' is not %sa time like '2026-11-24 15:50' (UTC), today, -10m, "
                         "'1h ago' or time:1795535400 (Unix time)%s",
                         option, from,
                         prefixed ? "" : "start, end, an offset, -N (the last N records) or ",
                         leat_parse_reason(result));
    *ret_start = (struct cli_start){CLI_START_TIME, time_ns};
    return CLI_OK;
}

int cli_start_from(const struct cli_common *common, const char *text, struct cli_start *ret_start)
{
    return cli_start_of(common, "--from", text, ret_start);
}

enum leat_from cli_start_kind(const struct cli_start *start)
{
    return start->kind == CLI_START_END      ? LEAT_FROM_END
           : start->kind == CLI_START_OFFSET ? LEAT_FROM_OFFSET
           : start->kind == CLI_START_TIME   ? LEAT_FROM_TIME
                                             : LEAT_FROM_START;
}

int cli_start_of(const struct cli_common *common, const char *option, const char *text,
                 struct cli_start *ret_start)
{
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcasecmp(text, words[i].word) == 0) {
            *ret_start = (struct cli_start){.kind = words[i].kind};
            return CLI_OK;
        }
    }
    const char *digits = text + (text[0] == '-');
    if (digits[strspn(digits, "0123456789")] != 0)
        return time_read(common, option, text, ret_start);
    ret_start->kind = text[0] == '-' ? CLI_START_LAST : CLI_START_OFFSET;
    if (!cli_number(digits, UINT64_MAX - 1, &ret_start->value))
        return cli_usage(common, "%s: '%s' is not an offset from 0 to 2^64 - 2", option, text);
    return CLI_OK;
}

int cli_start_last(const struct cli_common *common, const char *text, struct cli_start *ret_start)
{
    bool skips = text[0] == '+';
    uint64_t count;
    if (!cli_number(text + (skips || text[0] == '-'), INT64_MAX, &count))
        return cli_usage(
            common, "-n: '%s' is not N (the last N records) or +N (from the Nth record on)", text);
    *ret_start = skips ? (struct cli_start){CLI_START_SKIP, count > 0 ? count - 1 : 0}
                       : (struct cli_start){CLI_START_LAST, count};
    return CLI_OK;
}
