/* SPDX-License-Identifier: Apache-2.0
 *
 * See service.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/text/suggest.h"
#include "service/service.h"

void service_end_on_signal(void)
{
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
}

int service_find(const struct cli_common *common, struct listed_service *ret_service)
{
    struct listed_service *services;
    size_t count, at = 0;
    *ret_service = (struct listed_service){0};
    if (common->operand_count == 0)
        return cli_usage(common, "NAME is missing");
    struct leat_suggestion suggestion = {.typed = common->operands[0]};
    int rc = survey_list(common->socket, &services, &count), exit_code = CLI_OK;
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    while (at < count && strcmp(services[at].name, suggestion.typed) != 0)
        (void)leat_suggest(&suggestion, services[at++].name);
    if (at < count)
        *ret_service = services[at];
    else
        exit_code = cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                             "%s: no service is named '%s'%s: see leat service ls", common->name,
                             suggestion.typed, leat_suggestion_text(&suggestion, ""));
    free(services);
    return exit_code;
}

int service_fail(const struct cli_common *common, int error, const char *why)
{
    if (error == LEAT_EACCESS || error == LEAT_EPERM)
        return cli_fail(CLI_FAILED, error,
                        "%s: this user lacks the right for that: see leat service allow",
                        common->name);
    if (!why[0] || error == LEAT_ENONODE)
        return cli_fail_error(common, error);
    return cli_fail(cli_exit_for(error), error, "%s: %s", common->name, why);
}

int service_open(const struct cli_common *common, struct store *store, uint64_t timeout_ns)
{
    const struct leat_options options = {.socket = common->socket, .ring_bytes = 1u << 20};
    struct listed_service service;
    int exit_code = service_find(common, &service);
    if (exit_code != CLI_OK)
        return exit_code;
    service_end_on_signal();
    int rc = store_open(store, &options, service.name, timeout_ns);
    if (rc == LEAT_ENOTFOUND)
        return service_fail(common, rc, "the service is incomplete: see leat service info");
    if (rc == LEAT_OK)
        rc = control_load(store);
    return rc == LEAT_OK ? CLI_OK : service_fail(common, rc, store->why);
}

void service_put_bytes(const char *name, struct span bytes)
{
    bool is_text = cli_is_utf8(bytes.data, bytes.length);
    printf("\"%s%s\":", name, is_text ? "" : "_base64");
    (is_text ? cli_put_json_text : cli_put_base64)(bytes.data, bytes.length);
}

void service_print_quoted(struct span span, size_t from)
{
    const uint8_t *bytes = span.data;
    size_t end = lesser(span.length, from + SERVICE_SHOWN_BYTES);
    putchar('"');
    for (size_t i = from; i < end; i++)
        printf(bytes[i] >= ' ' && bytes[i] <= '~' && !strchr("\"\\", bytes[i]) ? "%c" : "\\x%02x",
               bytes[i]);
    putchar('"');
    if (from > 0 || end < span.length)
        printf(" (from byte %zu of %zu)", from, span.length);
}
