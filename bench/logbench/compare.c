/* SPDX-License-Identifier: Apache-2.0
 *
 * See compare.h. A file has a run on each line. Runs of the same load are repetitions: a figure is
 * their median, and its spread is their range. The spread of a single run is the range of its
 * seconds. The comparison is built as JSON, and the table is printed from that.
 */
#include "compare.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deployed.h"
#include "input.h"
#include "intervals.h"
#include "parts.h"

#define EXPECTED   "the output of logbench call, append, tail, sweep or report with --json"
#define LOAD_BYTES 512u
#define RESOLUTION 1.02 /* neighbouring buckets of a histogram differ by less */

static const char *const side_keys[2] = {"a", "b"};

static double number_of(const cJSON *object, const char *key)
{
    const cJSON *item = cJSON_GetObjectItem(object, key);
    return cJSON_IsNumber(item) ? item->valuedouble : NAN;
}

/* ---- reading ---- */

/* What was asked of the cluster. The cluster's own settings are what a comparison varies. */
static void load_describe(const cJSON *run, char text[LOAD_BYTES])
{
    static const struct {
        const char *key, *before, *after;
        double usual;
    } parts[] = {{"ack", "", "", 0},
                 {"replies", "", " replies", 0},
                 {"size", "", " B", -1},
                 {"sessions", "", " sessions", 1},
                 {"inflight", "", " in flight", -1},
                 {"clients", "", " clients", 1},
                 {"readers", "", " readers", 1},
                 {"logs", "", " logs", 1},
                 {"partitions", "", " partitions", 0},
                 {"linger_us", "a linger of ", " us", 0},
                 {"nodes", "", " nodes", 1},
                 {"log_gib", "after ", " GiB", 0},
                 {"rate", "", "/s offered", 0}};
    int at = snprintf(text, LOAD_BYTES, "%.16s", leat_json_string(run, "bench"));
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const cJSON *item = cJSON_GetObjectItem(run, parts[i].key);
        if (cJSON_IsString(item))
            at += snprintf(text + at, LOAD_BYTES - (size_t)at, ", %.16s%s", item->valuestring,
                           parts[i].after);
        else if (cJSON_IsNumber(item) && item->valuedouble != parts[i].usual)
            at += snprintf(text + at, LOAD_BYTES - (size_t)at, ", %s%.12g%s", parts[i].before,
                           item->valuedouble, parts[i].after);
    }
}

/* NULL, or a setting in which two runs of one load differ. The echo has a new name each time. */
static const char *runs_differ_in(const cJSON *one, const cJSON *other)
{
    static const char *const keys[] = {"net",     "network",   "profile", "idle",
                                       "pace",    "encrypted", "workers", "follower",
                                       "service", "tls",       "spin_us"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const cJSON *a = cJSON_GetObjectItem(one, keys[i]),
                    *b = cJSON_GetObjectItem(other, keys[i]);
        if ((a || b) && !cJSON_Compare(a, b, true) &&
            !(deployed_is_name(leat_json_string(one, keys[i])) &&
              deployed_is_name(leat_json_string(other, keys[i]))))
            return keys[i];
    }
    return NULL;
}

/* Takes the run. Returns 0, or 1 after a line. */
static int run_add(const char *path, size_t line, cJSON *loads, cJSON *run)
{
    char load[LOAD_BYTES];
    load_describe(run, load);
    cJSON *runs = cJSON_GetObjectItemCaseSensitive(loads, load);
    const char *setting = runs ? runs_differ_in(runs->child, run) : NULL;
    cJSON_AddItemToArray(runs ? runs : cJSON_AddArrayToObject(loads, load), run);
    if (setting)
        (void)fprintf(stderr,
                      "logbench: %s:%zu: this run differs in '%s' from an earlier one of its load, "
                      "so it is no repetition: put it into another file\n",
                      path, line, setting);
    return setting != NULL;
}

/* Fills `loads` with an array of runs for each load. A run may span lines, as jq prints it. */
static int file_read(const char *path, cJSON *loads)
{
    struct input input;
    int failed = input_read(path, EXPECTED, &input);
    for (size_t i = 0; !failed && i + 1 < input.count; i++) {
        char *end = input.lines[i].text + input.lines[i].length;
        memset(end, ' ', (size_t)(input.lines[i + 1].text - end));
    }
    for (const char *at = failed ? "" : input.lines[0].text;
         !failed && *(at += strspn(at, " \t"));) {
        size_t line = 0;
        while (line + 1 < input.count && input.lines[line + 1].text <= at)
            line++;
        cJSON *run = cJSON_ParseWithOpts(at, &at, false);
        if (!cJSON_IsString(cJSON_GetObjectItem(run, "bench"))) {
            (void)fprintf(stderr, "logbench: %s:%zu: expected " EXPECTED "\n", path,
                          input.lines[line].number);
            cJSON_Delete(run);
            failed = 1;
            break;
        }
        if (number_of(cJSON_GetObjectItem(run, "latency_us"), "p50") >= 0)
            failed = run_add(path, input.lines[line].number, loads, run);
        else
            cJSON_Delete(run);
    }
    input_release(&input);
    if (!failed && !loads->child)
        (void)fprintf(stderr, "logbench: %s has no latencies, expected " EXPECTED "\n", path);
    return failed || !loads->child;
}

/* ---- figures ---- */

static bool is_call(const cJSON *run)
{
    return strcmp(leat_json_string(run, "bench"), "call") == 0;
}

/* The rate, or a percentile of the requests or of the readers of logbench tail. */
struct figure {
    const struct percentile *percentile; /* NULL: the rate */
    bool is_read;
};

/* NAN: the run does not tell. */
static double run_value(const cJSON *run, struct figure which)
{
    const cJSON *latency = cJSON_GetObjectItem(run, which.is_read ? "follow_us" : "latency_us");
    if (!which.percentile)
        return number_of(run, is_call(run) ? "calls_per_s" : "appends_per_s");
    return percentile_is_known(which.percentile->fraction, leat_json_number(latency, "count"))
               ? number_of(latency, which.percentile->key)
               : NAN;
}

static const char *figure_key(struct figure which, char key[32])
{
    if (!which.percentile)
        return "per_s";
    (void)snprintf(key, 32, "%s%s_us", which.is_read ? "read_" : "", which.percentile->key);
    return key;
}

struct range {
    double low, high;
    unsigned count;
};

static void range_add(struct range *range, double value)
{
    range->low = range->count == 0 || value < range->low ? value : range->low;
    range->high = range->count == 0 || value > range->high ? value : range->high;
    range->count++;
}

static struct range seconds_range(const cJSON *run, const struct percentile *percentile)
{
    const cJSON *timeline = cJSON_GetObjectItem(run, "timeline"), *item;
    const cJSON *list =
        percentile ? cJSON_GetObjectItem(cJSON_GetObjectItem(run, "seconds_us"), percentile->key)
                   : cJSON_GetObjectItem(timeline, is_call(run) ? "calls" : "appends");
    const unsigned steps = percentile ? 1 : 1000000000u / BENCH_INTERVAL_NS;
    const double seconds = number_of(run, "seconds");
    struct range range = {0};
    unsigned step = 0;
    double sum = 0;
    cJSON_ArrayForEach(item, list)
    {
        if (!cJSON_IsNumber(item))
            continue;
        sum += item->valuedouble;
        if (++step % steps != 0 || (!percentile && range.count + 1 > seconds))
            continue;
        range_add(&range, sum);
        sum = 0;
    }
    return range;
}

static int value_order(const void *one, const void *other)
{
    const double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

/* NULL: no run tells this figure. */
static cJSON *side_figure(const cJSON *runs, struct figure which)
{
    double *values = calloc((size_t)cJSON_GetArraySize(runs), sizeof(*values));
    struct range range = {0};
    const cJSON *run;
    cJSON *figure = NULL;
    cJSON_ArrayForEach(run, runs)
    {
        double value = run_value(run, which);
        if (!values || isnan(value))
            continue;
        values[range.count] = value;
        range_add(&range, value);
    }
    if (range.count > 0) {
        qsort(values, range.count, sizeof(*values), value_order);
        double median = (values[(range.count - 1) / 2] + values[range.count / 2]) / 2;
        figure = cJSON_CreateObject();
        cJSON_AddNumberToObject(figure, "value", median);
        if (!runs->child->next && !which.is_read)
            range = seconds_range(runs->child, which.percentile);
        if (range.count > 1) {
            range_add(&range, median); /* a second with few values has no high percentiles */
            cJSON_AddNumberToObject(figure, "low", range.low);
            cJSON_AddNumberToObject(figure, "high", range.high);
        }
    }
    free(values);
    return figure;
}

static const char *verdict_of(const cJSON *a, const cJSON *b, bool is_more_better)
{
    if (isnan(number_of(a, "low")) || isnan(number_of(b, "low")))
        return "no spread is known";
    bool is_higher = number_of(b, "low") > number_of(a, "high") * RESOLUTION;
    if (!is_higher && number_of(b, "high") * RESOLUTION >= number_of(a, "low"))
        return "within the spread";
    return is_higher == is_more_better ? "B is better" : "B is worse";
}

static void figure_add(cJSON *figures, const cJSON *const runs[2], struct figure which)
{
    cJSON *a = side_figure(runs[0], which), *b = side_figure(runs[1], which);
    char key[32];
    if (!a || !b) {
        cJSON_Delete(a);
        cJSON_Delete(b);
        return;
    }
    cJSON *figure = cJSON_AddObjectToObject(figures, figure_key(which, key));
    cJSON_AddItemToObject(figure, "a", a);
    cJSON_AddItemToObject(figure, "b", b);
    if (number_of(a, "value") > 0)
        cJSON_AddNumberToObject(figure, "change_percent",
                                100 * (number_of(b, "value") / number_of(a, "value") - 1));
    cJSON_AddStringToObject(figure, "verdict", verdict_of(a, b, !which.percentile));
}

static const char *const count_keys[] = {"errors", "rejected", "behind"};
static const char *const count_names[] = {"failed", "rejected", "never sent"};

static cJSON *pair_json(const cJSON *const runs[2])
{
    cJSON *pair = cJSON_CreateObject();
    cJSON_AddStringToObject(pair, "bench", "compare");
    for (unsigned side = 0; side < 2; side++) {
        cJSON *object = cJSON_AddObjectToObject(pair, side_keys[side]);
        cJSON_AddStringToObject(object, "load", runs[side]->string);
        cJSON_AddNumberToObject(object, "runs", cJSON_GetArraySize(runs[side]));
        for (unsigned i = 0; i < 3; i++) {
            uint64_t sum = 0;
            for (const cJSON *run = runs[side]->child; run; run = run->next)
                sum += leat_json_number(run, count_keys[i]);
            cJSON_AddNumberToObject(object, count_keys[i], (double)sum);
        }
    }
    cJSON *figures = cJSON_AddObjectToObject(pair, "figures");
    figure_add(figures, runs, (struct figure){0});
    for (unsigned i = 0; i < 2 * PERCENTILES; i++)
        figure_add(figures, runs, (struct figure){&percentiles[i % PERCENTILES], i >= PERCENTILES});
    return pair;
}

/* ---- the table ---- */

static void figure_print(const char *name, const cJSON *figure, int decimals)
{
    if (!figure)
        return;
    printf("  %-16s", name);
    for (unsigned side = 0; side < 2; side++) {
        const cJSON *own = cJSON_GetObjectItem(figure, side_keys[side]);
        char spread[64] = "-";
        if (!isnan(number_of(own, "low")))
            (void)snprintf(spread, sizeof(spread), "%.*f to %.*f", decimals, number_of(own, "low"),
                           decimals, number_of(own, "high"));
        printf(" %10.*f  %-20s", decimals, number_of(own, "value"), spread);
    }
    if (isnan(number_of(figure, "change_percent")))
        printf(" %8s", "-");
    else
        printf(" %+7.1f%%", number_of(figure, "change_percent"));
    printf("  %s\n", leat_json_string(figure, "verdict"));
}

/* A kind of run that is not named after its requests says that they are appends. */
static void pair_print(const cJSON *pair, const char *const paths[2], const cJSON *run)
{
    const char *of =
        is_call(run) || strcmp(leat_json_string(run, "bench"), "append") == 0 ? "" : "append ";
    const cJSON *sides[2] = {cJSON_GetObjectItem(pair, "a"), cJSON_GetObjectItem(pair, "b")};
    const cJSON *figures = cJSON_GetObjectItem(pair, "figures");
    for (unsigned side = 0; side < 2; side++) {
        unsigned runs = (unsigned)leat_json_number(sides[side], "runs");
        printf("%c  %s: %s; ", "AB"[side], paths[side], leat_json_string(sides[side], "load"));
        if (runs == 1)
            printf("one run, and the spread of its seconds\n");
        else
            printf("the median and the spread of %u runs, and their failures in all\n", runs);
    }
    printf("  %-16s %10s  %-20s %10s  %-20s %8s\n", "", "A", "spread", "B", "spread", "change");
    figure_print(*of ? "appends/s" : "per second", cJSON_GetObjectItem(figures, "per_s"), 0);
    for (unsigned i = 0; i < 2 * PERCENTILES; i++) {
        const struct figure which = {&percentiles[i % PERCENTILES], i >= PERCENTILES};
        char key[32], name[32];
        (void)snprintf(name, sizeof(name), "%s%s us", which.is_read ? "read " : of,
                       which.percentile->name);
        figure_print(name, cJSON_GetObjectItem(figures, figure_key(which, key)), 1);
    }
    for (unsigned i = 0; i < 3; i++) {
        double a = number_of(sides[0], count_keys[i]), b = number_of(sides[1], count_keys[i]);
        if (i == 0 || a > 0 || b > 0)
            printf("  %-16s %10.0f  %-20s %10.0f\n", count_names[i], a, "", b);
    }
}

/* Two files of one load each are compared even if the loads differ. */
static const cJSON *partner_of(const cJSON *runs, cJSON *const loads[2], unsigned side)
{
    if (cJSON_GetArraySize(loads[0]) == 1 && cJSON_GetArraySize(loads[1]) == 1)
        return loads[!side]->child;
    return cJSON_GetObjectItemCaseSensitive(loads[!side], runs->string);
}

static int pairs_show(const struct bench_options *options, const char *const paths[2],
                      cJSON *const loads[2])
{
    unsigned count = 0;
    for (unsigned side = 0; side < 2; side++) {
        for (const cJSON *own = loads[side]->child; own; own = own->next) {
            const cJSON *const runs[2] = {own, partner_of(own, loads, side)};
            if (!runs[1])
                (void)fprintf(stderr, "logbench: only %s has: %s\n", paths[side], own->string);
            if (!runs[1] || side == 1)
                continue;
            cJSON *pair = pair_json(runs);
            if (!options->json && count > 0)
                putchar('\n');
            if (!options->json)
                pair_print(pair, paths, own->child);
            emit(options, pair);
            count++;
        }
    }
    if (count == 0)
        (void)fprintf(stderr, "logbench: %s and %s have no load in common\n", paths[0], paths[1]);
    return count == 0;
}

int compare_run(const struct bench_options *options, const char *const paths[2])
{
    cJSON *const loads[2] = {cJSON_CreateObject(), cJSON_CreateObject()};
    int failed = !loads[0] || !loads[1]
                     ? bench_fail("compare", LEAT_ENOMEM)
                     : file_read(paths[0], loads[0]) || file_read(paths[1], loads[1]) ||
                           pairs_show(options, paths, loads);
    cJSON_Delete(loads[0]);
    cJSON_Delete(loads[1]);
    return failed;
}
