/* SPDX-License-Identifier: Apache-2.0
 *
 * Numeric options and addresses. See base/text/parse_option.h.
 */
#include <arpa/inet.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "base/text/parse_option.h"
#include "base/text/parse.h"

/* "10k" would be ambiguous, so only a binary unit such as KiB may follow. */
static enum leat_parse count_read(const char *text, uint64_t *ret_count)
{
    const char *unit = text + strspn(text, " \t+0123456789_");
    return !unit[0] || strcmp(unit + 1, "iB") == 0 ? leat_parse_size(text, 1, ret_count)
                                                   : LEAT_PARSE_SYNTAX;
}

bool leat_parse_option(const char *text, enum leat_unit unit, uint64_t min, uint64_t max,
                       uint64_t *ret_value, char expected[LEAT_EXPECTED_BYTES])
{
    static const uint64_t factors[] = {[LEAT_UNIT_COUNT] = 1,
                                       [LEAT_UNIT_BYTES] = 1,
                                       [LEAT_UNIT_MIB] = 1u << 20,
                                       [LEAT_UNIT_MS] = 1000000,
                                       [LEAT_UNIT_S] = 1000000000};
    char low[LEAT_AMOUNT_BYTES], high[LEAT_AMOUNT_BYTES], step[LEAT_AMOUNT_BYTES];
    bool is_size = unit == LEAT_UNIT_BYTES || unit == LEAT_UNIT_MIB;
    uint64_t value = 0, factor = factors[unit], divisor = is_size ? factor : 1;
    enum leat_parse parsed =
        is_size ? leat_parse_size(text, factor, &value) : count_read(text, &value);
    if (parsed == LEAT_PARSE_SYNTAX && (unit == LEAT_UNIT_MS || unit == LEAT_UNIT_S)) {
        parsed = leat_parse_age(text, &value);
        divisor = factor;
    }
    if (parsed == LEAT_PARSED && value % divisor == 0 && value / divisor >= min &&
        value / divisor <= max) {
        *ret_value = value / divisor;
        return true;
    }
    const char *(*print)(uint64_t, char[LEAT_AMOUNT_BYTES]) =
        is_size ? leat_size_text : leat_duration_text;
    if (unit == LEAT_UNIT_COUNT)
        (void)snprintf(expected, LEAT_EXPECTED_BYTES, "a number from %" PRIu64 " to %" PRIu64, min,
                       max);
    else
        (void)snprintf(expected, LEAT_EXPECTED_BYTES, "a %s from %s to %s%s%s%s",
                       is_size ? "size" : "duration", print(min * factor, low),
                       print(max * factor, high), factor > 1 ? ", in units of " : "",
                       factor > 1 ? print(factor, step) : "", leat_parse_reason(parsed));
    return false;
}

/* ---- addresses ---- */

bool leat_parse_listen(const char *text, unsigned flags, struct sockaddr_storage *ret_address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct leat_endpoint given;
    struct addrinfo *found = NULL;
    struct in_addr dotted;
    char port[8];
    if (!leat_split_endpoint(text, &given) || !given.has_port ||
        (given.port == 0 && !(flags & LEAT_LISTEN_ANY_PORT)))
        return false;
    const char *host = !given.host[0]                         ? "0.0.0.0"
                       : strcmp(given.host, "localhost") == 0 ? "127.0.0.1"
                                                              : given.host;
    bool is_usual =
        text[0] == '[' ? strchr(host, ':') != NULL : inet_pton(AF_INET, host, &dotted) == 1;
    (void)snprintf(port, sizeof(port), "%u", given.port);
    if (!is_usual || getaddrinfo(host, port, &hints, &found) != 0)
        return false;
    memset(ret_address, 0, sizeof(*ret_address));
    memcpy(ret_address, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return true;
}
