/* SPDX-License-Identifier: Apache-2.0
 *
 * What every part of a gateway uses: its program, its loop, its counters and its messages. This
 * file calls no other part.
 */
#include <stdarg.h>

#include "base/system/spool.h"
#include "gateway_private.h"

const struct gateway_program *gateway_program;
struct gateway_counters gateway_counters;
struct gateway_ending gateway_ending;

uv_loop_t *gateway_loop(void)
{
    return uv_default_loop();
}

__attribute__((format(printf, 1, 0))) static void say(const char *format, va_list arguments)
{
    char line[1024];
    (void)vsnprintf(line, sizeof(line), format, arguments);
    leat_stderr_say(gateway_program->name, line);
}

void gateway_say(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(format, arguments);
    va_end(arguments);
}

void gateway_fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(format, arguments);
    va_end(arguments);
    gateway_ending.exit_code = GATEWAY_EXIT_FAILED;
    gateway_ending.wants_stop = true;
}
