/* SPDX-License-Identifier: Apache-2.0 */
#include "logger.h"

#include "node/node.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#define LOGGER_INTERVAL_NS 1000000000u

static const char *const severity_names[] = {"error", "warning", "info", "debug"};

static void logger_to_stderr(void *context, const char *line, size_t bytes)
{
    (void)context;
    leat_stderr_put(line, bytes);
}

int logger_open(struct node_logger *out, const struct leat_config *config)
{
    out->severity = config->log_severity;
    out->node_id = config->node_id;
    out->has_file = config->log_file[0] != '\0';
    out->starting = out->has_file;
    out->spool = out->has_file ? leat_spool_open(config->log_file, logger_to_stderr, NULL)
                               : leat_spool_open(NULL, NULL, NULL);
    return out->spool ? LEAT_OK : LEAT_ESYSTEM;
}

bool logger_reopen(struct node_logger *out)
{
    if (out->has_file)
        leat_spool_put(out->spool, "", 0);
    return out->has_file;
}

void logger_close(struct node_logger *out)
{
    leat_spool_close(out->spool);
    out->spool = NULL;
}

static void logger_write(struct node_logger *out, enum leat_config_severity severity,
                         uint64_t suppressed, const char *format, va_list arguments)
{
    char line[LOGGER_LINE_BYTES];
    struct timespec now;
    struct tm parts;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    size_t used = strftime(line, sizeof(line), "%Y-%m-%dT%H:%M:%S", &parts);
    used += (size_t)snprintf(line + used, sizeof(line) - used,
                             ".%06ldZ %s node %u: ", now.tv_nsec / 1000, severity_names[severity],
                             out->node_id);
    int more = vsnprintf(line + used, sizeof(line) - used, format, arguments);
    used += more > 0 ? (size_t)more : 0;
    if (used > sizeof(line) - 40)
        used = sizeof(line) - 40;
    if (suppressed > 0)
        used += (size_t)snprintf(line + used, sizeof(line) - used,
                                 " (%lu similar lines suppressed)", (unsigned long)suppressed);
    line[used++] = '\n';
    leat_spool_put(out->spool, line, used);
    if (out->starting && severity == LEAT_LOG_ERROR)
        leat_stderr_put(line, used);
}

void logger_line(struct node_logger *out, enum leat_config_severity severity, const char *format,
                 ...)
{
    if (severity > out->severity)
        return;
    va_list arguments;
    va_start(arguments, format);
    logger_write(out, severity, 0, format, arguments);
    va_end(arguments);
}

__attribute__((format(printf, 2, 3))) static void logger_always(struct node_logger *out,
                                                                const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    logger_write(out, LEAT_LOG_INFO, 0, format, arguments);
    va_end(arguments);
}

void logger_audit(struct node_logger *out, const char *text, int bytes)
{
    logger_always(out, "audit: %.*s", bytes, text);
}

void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...)
{
    if (severity > out->severity)
        return;
    if (rate->last_ns != 0 && now_ns - rate->last_ns < LOGGER_INTERVAL_NS) {
        rate->suppressed++;
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    logger_write(out, severity, rate->suppressed, format, arguments);
    va_end(arguments);
    rate->last_ns = now_ns;
    rate->suppressed = 0;
}
