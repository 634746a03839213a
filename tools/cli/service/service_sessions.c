/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service sessions.
 */
#include <inttypes.h>
#include <stdio.h>

#include "service/service.h"

static const char help[] =
    "usage: leat service sessions NAME [--timeout TIME] [--json]\n"
    "\n"
    "Lists the open sessions of a service's callers. It needs a running process, and the right to\n"
    "serve. leat service close ends a session. A remote caller's UID is that of its login.\n"
    "\n"
    "example:\n"
    "  leat service sessions exchange\n";

static struct store store;

struct listing {
    bool is_json;
    uint64_t count;
};

static void head_print(const struct listing *listing)
{
    if (listing->is_json)
        printf("{\"sessions\":[");
    else
        printf("%19s  %10s  %10s  %-20s  %-20s  %8s  CALLER  LABEL\n", "SESSION", "UID", "CALLS",
               "OPENED", "LAST HEARD", "TIMEOUT");
}

static void session_print(const struct open_session *session, void *context)
{
    struct listing *listing = context;
    const struct listed_session *times = &session->times;
    char texts[3][32];
    if (listing->count++ == 0)
        head_print(listing);
    if (listing->is_json) {
        printf("%s{\"session\":%" PRIu64 ",\"uid\":%" PRIu32 ",\"calls\":%" PRIu64
               ",\"opened_ns\":%" PRIu64 ",\"heard_ns\":%" PRIu64 ",\"timeout_ns\":%" PRIu64 ",",
               listing->count > 1 ? "," : "", session->id, session->user, session->calls,
               times->opened_ns, times->heard_ns, times->timeout_ns);
        printf("\"remote\":%s,", session->is_remote ? "true" : "false");
        service_put_bytes("label", session->label);
        putchar('}');
        return;
    }
    printf("%19" PRIu64 "  %10" PRIu32 "  %10" PRIu64 "  %-20s  %-20s  %8s  ", session->id,
           session->user, session->calls,
           times->opened_ns != 0 ? cli_date_text(times->opened_ns, texts[0]) : "-",
           cli_date_text(times->heard_ns, texts[1]), cli_about_ns(times->timeout_ns, texts[2]));
    printf("%-6s  ", session->is_remote ? "remote" : "local");
    service_print_quoted(session->label, 0); /* any caller can choose a label */
    putchar('\n');
}

int cli_service_sessions(int count, char **arguments)
{
    struct cli_common common = {.name = "service sessions", .help = help};
    uint64_t timeout_ns = SERVICE_STEP_NS;
    const struct cli_option options[] = {{"timeout", CLI_SECONDS, &timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, COUNT(options), count, arguments);
    if (common.done || (exit_code = cli_name_operand(&common)) != CLI_OK)
        return exit_code;
    struct listing listing = {.is_json = common.json};
    exit_code = service_open(&common, &store, timeout_ns);
    int rc = exit_code == CLI_OK ? step_list_sessions(&store, session_print, &listing) : LEAT_OK;
    if (exit_code == CLI_OK && rc == LEAT_OK && listing.count == 0)
        head_print(&listing);
    if (exit_code == CLI_OK && common.json && (rc == LEAT_OK || listing.count > 0))
        puts("]}");
    if (rc != LEAT_OK)
        exit_code = service_fail(&common, rc, store.why);
    store_close(&store);
    return exit_code;
}
