/* SPDX-License-Identifier: Apache-2.0
 *
 * What the keeper's threads share (keeper.h).
 */
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/system/spool.h"
#include "keeper.h"

#define WARNINGS     16u /* in WARNING_MS */
#define WARNING_MS   60000u
#define REST_STEP_MS 200u

uint64_t keeper_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void keeper_rest(const struct keeper *keeper, uint64_t rest_ms)
{
    while (rest_ms > 0 && !*keeper->stops) {
        uint64_t step_ms = rest_ms < REST_STEP_MS ? rest_ms : REST_STEP_MS;
        nanosleep(&(struct timespec){.tv_nsec = (long)step_ms * 1000000}, NULL);
        rest_ms -= step_ms;
    }
}

void keeper_say(const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    leat_stderr_say(program_invocation_short_name, line);
}

void keeper_warn(const char *format, ...)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct warning {
        uint64_t until_ms;
        char line[480];
    } said[WARNINGS];
    uint64_t now_ms = keeper_now_ms();
    struct warning warning = {.until_ms = now_ms + WARNING_MS}, *place = NULL;
    bool is_new = true;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(warning.line, sizeof(warning.line), format, arguments);
    va_end(arguments);
    pthread_mutex_lock(&lock);
    for (unsigned i = 0; i < WARNINGS; i++) {
        if (said[i].until_ms <= now_ms)
            place = &said[i];
        else
            is_new &= strcmp(said[i].line, warning.line) != 0;
    }
    if (place && is_new) {
        *place = warning;
        keeper_say("%s", warning.line);
    }
    pthread_mutex_unlock(&lock);
}
