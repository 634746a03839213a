/* SPDX-License-Identifier: Apache-2.0
 *
 * Drops the log lines of a test that is linked without the node's logger.
 */
#include "logger.h"

void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...)
{
    (void)out, (void)rate, (void)now_ns, (void)severity, (void)format;
}
