/* SPDX-License-Identifier: Apache-2.0
 *
 * A service's speed as text and JSON. Tests: tests/apps/service/test_service_figures.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "service/service.h"

static bool is_measured(const struct figures *figures)
{
    return figures->flags & FIGURES_MEASURED;
}

static bool is_saturated(const struct figures *figures)
{
    return is_measured(figures) && figures->busy_permille >= SATURATED_PERMILLE;
}

/* Not by cli_add_number, whose items the views of leat top do not take for numbers. */
static void whole_add(cJSON *object, const char *name, uint64_t value, bool is_known)
{
    cJSON_AddItemToObject(object, name,
                          is_known ? cJSON_CreateNumber((double)value) : cJSON_CreateNull());
}

static void tenths_add(cJSON *object, const char *name, uint32_t tenths, bool is_known)
{
    cJSON_AddItemToObject(object, name,
                          is_known ? cJSON_CreateNumber(tenths / 10.0) : cJSON_CreateNull());
}

void cli_service_figures_add(cJSON *object, const struct figures *figures)
{
    bool is_known = is_measured(figures), has_latency = is_known && figures->max_us != 0;
    whole_add(object, "served_commands", figures->commands, is_known);
    whole_add(object, "rejections", figures->rejections, is_known);
    tenths_add(object, "commands_per_second", figures->command_rate, is_known);
    tenths_add(object, "rejections_per_second", figures->rejection_rate, is_known);
    whole_add(object, "latency_p50_ns", figures->p50_us * 1000ull, has_latency);
    whole_add(object, "latency_p99_ns", figures->p99_us * 1000ull, has_latency);
    whole_add(object, "latency_max_ns", figures->max_us * 1000ull, has_latency);
    whole_add(object, "handler_ns", figures->handler_ns, is_known && figures->handler_ns != 0);
    tenths_add(object, "busy_percent", figures->busy_permille, is_known);
    cJSON_AddBoolToObject(object, "saturated", is_saturated(figures));
}

const char *service_busy_text(const struct figures *figures, char text[32])
{
    (void)snprintf(text, 32, "%.1f%%", figures->busy_permille / 10.0);
    return is_measured(figures) ? text : "-";
}

void service_figures_print(const struct survey *survey)
{
    const struct figures *figures = &survey->figures;
    char texts[3][32];
    if (!is_measured(figures)) {
        if (survey->processes > survey->loading && survey->store.control.halt.kind == FAULT_NONE)
            puts("speed          not known: that needs libleat-service 0.6");
        return;
    }
    printf("commands       %" PRIu64 " since the oldest process serves; %" PRIu64 " rejected\n",
           figures->commands, figures->rejections);
    printf("last %u s      %.1f commands/s, %.1f rejected/s\n", FIGURES_SECONDS,
           figures->command_rate / 10.0, figures->rejection_rate / 10.0);
    if (figures->max_us != 0)
        printf("latency        p50 %s, p99 %s, longest %s\n",
               cli_about_ns(figures->p50_us * 1000ull, texts[0]),
               cli_about_ns(figures->p99_us * 1000ull, texts[1]),
               cli_about_ns(figures->max_us * 1000ull, texts[2]));
    if (figures->handler_ns != 0)
        printf("handler        %s for a command\n", cli_about_ns(figures->handler_ns, texts[0]));
    printf("busy           %s%s\n", service_busy_text(figures, texts[0]),
           is_saturated(figures) ? ": saturated, so commands wait for each other" : "");
}
