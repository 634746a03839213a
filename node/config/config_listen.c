/* SPDX-License-Identifier: Apache-2.0
 *
 * The address of metrics.listen. Tests: tests/system/test_metrics.py.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config_private.h"

bool leat_config_listen_address(const char *text, struct sockaddr_storage *ret_address)
{
    char host[INET6_ADDRSTRLEN + 2];
    const char *colon = strrchr(text, ':');
    if (!colon || (size_t)(colon - text) >= sizeof(host) ||
        colon[1 + strspn(colon + 1, "0123456789")] != 0)
        return false;
    size_t length = (size_t)(colon - text);
    unsigned long long port = strtoull(colon + 1, NULL, 10);
    if (port == 0 || port > UINT16_MAX)
        return false;
    memcpy(host, text, length);
    host[length] = 0;
    *ret_address = (struct sockaddr_storage){.ss_family = AF_UNSPEC};
    if (length > 2 && host[0] == '[' && host[length - 1] == ']') {
        struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
        host[length - 1] = 0;
        bool is_valid = inet_pton(AF_INET6, host + 1, &six.sin6_addr) == 1;
        memcpy(ret_address, &six, sizeof(six));
        return is_valid;
    }
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    const char *dotted = strcmp(host, "localhost") == 0 ? "127.0.0.1" : host;
    bool is_valid = length == 0 || inet_pton(AF_INET, dotted, &four.sin_addr) == 1;
    memcpy(ret_address, &four, sizeof(four));
    return is_valid;
}

int config_check_listen(struct config_reader *reader)
{
    struct sockaddr_storage address;
    const char *text = reader->config->metrics_listen;
    if (text[0] == 0 || leat_config_listen_address(text, &address))
        return LEAT_OK;
    return config_fail(reader, config_line(reader, "metrics", "listen", 1),
                       "metrics.listen is '%.60s', expected ADDRESS:PORT such as 127.0.0.1:9400, "
                       "or \":9400\" for every address",
                       text);
}
