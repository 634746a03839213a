/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby serve: gives a standby site the cuts and frames of this host's node (server.h).
 */
#include <malloc.h>
#include <unistd.h>

#include "base/local/cut.h"
#include "standby/commands.h"
#include "standby/options.h"
#include "standby/server.h"

static const char help[] =
    "usage: leat standby serve --config FILE --allow ID:SERIAL,... [--listen ADDRESS:PORT]\n"
    "                          [--pause TIME] [--max-pause TIME] [--metrics ADDRESS:PORT]\n"
    "\n"
    "Lets a standby site copy this cluster. Run it beside each node that has replicas, as the\n"
    "node's user. It uses the node's certificate, stores nothing, and runs until it is stopped.\n"
    "\n"
    "  --config FILE           the node's leat.yaml, which needs a section "
    "'security'\n" STANDBY_ALLOW_HELP
    "  --listen ADDRESS:PORT   where followers connect, by TCP [:7500]\n"
    "  --pause TIME            the longest that commits wait for a cut [5ms, or if that fails,\n"
    "                          three round trips to the most distant leader]\n"
    "  --max-pause TIME        the same for one attempt in 10 s, after a failed one "
    "[250ms]\n" STANDBY_METRICS_HELP "  --json                  print a failure as JSON\n"
    "\n"
    "example:\n"
    "  leat standby serve --config /etc/leat/leat.yaml --allow 101:1798310400\n";

static bool metrics_write(const void *context, FILE *out)
{
    const struct standby_cuts *cuts = context;
    const char *prefix = "leat_standby_server";
    standby_server_metrics(out);
    leat_metric(out, prefix, "attempts_total", "Attempts at a cut", cuts->attempts);
    leat_metric(out, prefix, "failed_attempts_total", "Attempts that gave no cut", cuts->failures);
    leat_metric(out, prefix, "long_attempts_total", "Attempts that could pause for --max-pause",
                cuts->long_attempts);
    return true;
}

static bool health_write(const void *context, FILE *out)
{
    const struct standby_cuts *cuts = context;
    bool is_failing = cuts->is_failing && standby_server.followers > 0;
    (void)fputs(is_failing ? "the last request got no cut\n" : "ok\n", out);
    return !is_failing;
}

static int pauses_check(const struct cli_common *common, bool has_max)
{
    struct standby_cuts *cuts = &standby_cuts;
    if (cuts->pause_ns < STANDBY_MS_NS || cuts->pause_ns > LEAT_CUT_PAUSE_NS_MAX)
        return cli_usage(common, "--pause is %gs, expected 1ms to 2s",
                         (double)cuts->pause_ns / 1e9);
    if (!has_max && cuts->max_pause_ns < cuts->pause_ns)
        cuts->max_pause_ns = cuts->pause_ns;
    if (cuts->max_pause_ns < cuts->pause_ns || cuts->max_pause_ns > LEAT_CUT_PAUSE_NS_MAX)
        return cli_usage(common, "--max-pause is %gs, expected --pause (%gs) to 2s",
                         (double)cuts->max_pause_ns / 1e9, (double)cuts->pause_ns / 1e9);
    return CLI_OK;
}

int cli_standby_serve(int count, char **arguments)
{
    static struct leat_config config;
    struct cli_common common = {
        .name = "standby serve", .help = help, .local = true, .reads_config_itself = true};
    struct leat_http http = {
        .metrics = metrics_write, .health = health_write, .context = &standby_cuts};
    const char *listen = ":7500", *allow = NULL, *metrics = NULL;
    bool has_max = false;
    standby_cuts.pause_ns = 5 * STANDBY_MS_NS;
    standby_cuts.max_pause_ns = 250 * STANDBY_MS_NS;
    const struct cli_option options[] = {
        {"listen", CLI_TEXT, &listen, NULL},
        {"allow", CLI_TEXT, &allow, NULL},
        {"pause", CLI_SECONDS, &standby_cuts.pause_ns, &standby_cuts.has_pause},
        {"max-pause", CLI_SECONDS, &standby_cuts.max_pause_ns, &has_max},
        {"metrics", CLI_TEXT, &metrics, NULL}};
    int exit_code = cli_read(&common, options, 5, count, arguments);
    if (common.done || (exit_code = pauses_check(&common, has_max)) != CLI_OK ||
        (exit_code = standby_server_configure(&common, listen, allow)) != CLI_OK ||
        (exit_code = standby_option_config(&common, true, &config)) != CLI_OK ||
        (exit_code = standby_option_metrics(&common, metrics, &http)) != CLI_OK)
        return exit_code;
    /* By default, glibc moves catalogues to the heap after the first free(). The thread of each
     * link would then keep several megabytes. */
    (void)mallopt(M_MMAP_THRESHOLD, 128 << 10);
    standby_cuts.socket = common.socket ? common.socket : config.socket;
    exit_code = standby_server_start(&config, &standby_node_source, listen);
    if (exit_code == CLI_OK)
        standby_sleep_until(UINT64_MAX);
    if (metrics)
        leat_http_stop();
    if (!standby_server_stop())
        _exit(exit_code); /* exit() would free OpenSSL's state under that thread */
    return exit_code;
}
