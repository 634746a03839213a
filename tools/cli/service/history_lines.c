/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses and prints the lines of a history. A caller's bytes come last, in quotes and escaped, so
 * they can imitate no column and no line. See history.h.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/printable.h"
#include "service/history.h"

static const char *const outcome_words[] = {
    [OUTCOME_REPLY] = "reply",     [OUTCOME_REJECTION] = "rejection",
    [OUTCOME_TOO_BIG] = "too-big", [OUTCOME_DIRECT] = "direct",
    [OUTCOME_NONE] = "none",       [OUTCOME_IGNORED] = "ignored",
    [OUTCOME_PENDING] = "pending", [OUTCOME_GONE] = "gone"};

/* ---- the filter ---- */

static int place_read(const struct cli_common *common, const char *option, const char *text,
                      struct cli_start *ret_place)
{
    int exit_code = cli_start_of(common, option, text, ret_place);
    if (exit_code == CLI_OK && ret_place->kind == CLI_START_LAST)
        return cli_usage(common, "%s is %s, expected start, end, an offset or a time", option,
                         text);
    return exit_code;
}

int history_filter_finish(const struct cli_common *common, struct history_filter *filter)
{
    struct leat_grant grant;
    char who[128];
    filter->is_json = common->json;
    if (!filter->has_count)
        filter->count = UINT64_MAX;
    if (filter->user_text) {
        if (snprintf(who, sizeof(who), "user:%s", filter->user_text) >= (int)sizeof(who) ||
            !cli_grantee(who, &grant))
            return cli_usage(common,
                             "--user is '%s', expected a uid or a user of this host. For a login, "
                             "leat-grpc user list shows the uid",
                             filter->user_text);
        filter->user = grant.id;
    }
    int exit_code = place_read(common, "--from", filter->from_text ? filter->from_text : "start",
                               &filter->from);
    if (exit_code == CLI_OK)
        exit_code =
            place_read(common, "--to", filter->to_text ? filter->to_text : "end", &filter->to);
    if (exit_code == CLI_OK &&
        (filter->to.kind == CLI_START_OLDEST ||
         (filter->to.kind == filter->from.kind && filter->to.value < filter->from.value)))
        return cli_usage(common, "--to is %s, expected a place behind --from", filter->to_text);
    return exit_code;
}

bool history_filter_is_given(const struct history_filter *filter)
{
    return filter->from_text || filter->to_text || filter->user_text || filter->match ||
           filter->has_session || filter->wants_rejections || filter->has_last || filter->has_count;
}

bool history_is_past(const struct history_filter *filter, uint64_t offset, uint64_t time_ns)
{
    return (filter->to.kind == CLI_START_OFFSET && offset > filter->to.value) ||
           (filter->to.kind == CLI_START_TIME && time_ns > filter->to.value);
}

static bool contains(struct span bytes, const char *text)
{
    return !text[0] || (bytes.length > 0 && memmem(bytes.data, bytes.length, text, strlen(text)));
}

bool history_matches(const struct history_filter *filter, const struct history_line *line)
{
    const struct cli_start *from = &filter->from;
    return !(from->kind == CLI_START_OFFSET && line->offset < from->value) &&
           !(from->kind == CLI_START_TIME && line->time_ns < from->value) &&
           !history_is_past(filter, line->offset, line->time_ns) &&
           (!filter->user_text || (line->has_user && line->user == filter->user)) &&
           (!filter->has_session || line->session == filter->session) &&
           (!filter->wants_rejections || line->outcome == OUTCOME_REJECTION ||
            line->outcome == OUTCOME_TOO_BIG) &&
           (!filter->match || contains(line->command, filter->match) ||
            contains(line->reply, filter->match));
}

/* ---- printing ---- */

static bool has_reply(const struct history_line *line)
{
    return line->outcome == OUTCOME_REPLY || line->outcome == OUTCOME_REJECTION;
}

static void json_print(const struct history_line *line)
{
    printf("{\"offset\":%" PRIu64 ",\"time_ns\":%" PRIu64 ",", line->offset, line->time_ns);
    if (line->has_user)
        printf("\"uid\":%" PRIu32 ",", line->user);
    else
        printf("\"uid\":null,");
    printf("\"session\":%" PRIu64 ",\"outcome\":\"%s\",", line->session,
           outcome_words[line->outcome]);
    if (line->key.data) {
        service_put_bytes("key", line->key);
        putchar(',');
    }
    service_put_bytes("command", line->command);
    if (has_reply(line)) {
        putchar(',');
        service_put_bytes("reply", line->reply);
    }
    puts("}");
}

static void quoted_print(struct span span)
{
    const char *bytes = span.data;
    size_t at = 0;
    putchar('"');
    while (at < lesser(span.length, SERVICE_SHOWN_BYTES)) {
        size_t length = greater(leat_printable_length(bytes + at, span.length - at), 1);
        if (bytes[at] == '"' || bytes[at] == '\\')
            putchar('\\');
        cli_put_data(bytes + at, length, LEAT_ESCAPE_ALL);
        at += length;
    }
    putchar('"');
    if (at < span.length)
        printf("... (%zu bytes)", span.length);
}

static void text_print(const struct history_line *line)
{
    char date[32], user[16] = "-", session[24] = "-";
    if (line->has_user)
        (void)snprintf(user, sizeof(user), "%" PRIu32, line->user);
    if (line->session != 0)
        (void)snprintf(session, sizeof(session), "%" PRIu64, line->session);
    printf("%8" PRIu64 "  %.19s.%06lluZ  %6s  %19s  %-9s  ", line->offset,
           cli_date_text(line->time_ns, date), line->time_ns % SECOND / 1000, user, session,
           outcome_words[line->outcome]);
    quoted_print(line->command);
    if (line->key.data) {
        printf(" with the key ");
        quoted_print(line->key);
    }
    if (has_reply(line)) {
        printf(" -> ");
        quoted_print(line->reply);
    }
    putchar('\n');
}

void history_print(struct history_filter *filter, const struct history_line *line)
{
    if (!filter->is_json && !filter->has_heading)
        printf("%8s  %-27s  %6s  %19s  %-9s  COMMAND -> REPLY\n", "OFFSET", "TIME", "UID",
               "SESSION", "OUTCOME");
    filter->has_heading = true;
    (filter->is_json ? json_print : text_print)(line);
}
