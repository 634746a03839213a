/* SPDX-License-Identifier: Apache-2.0
 *
 * The address of metrics.listen. Tests: tests/system/tools/test_metrics.py.
 */
#include "base/text/parse_option.h"
#include "config_private.h"

bool leat_config_listen_address(const char *text, struct sockaddr_storage *ret_address)
{
    return leat_parse_listen(text, 0, ret_address);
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
