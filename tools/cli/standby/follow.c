/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby follow: runs rounds until it is stopped or promoted (follower.h).
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compare.h"
#include "standby/commands.h"
#include "standby/follower.h"
#include "standby/options.h"
#include "standby/server.h"

#define BACKOFF_NS (50 * STANDBY_MS_NS) /* doubles with each failure, up to the interval */
#define TELL_NS    (10 * STANDBY_SECOND_NS)

static const char help[] =
    "usage: leat standby follow --config FILE --from HOST[:PORT],... [--dir DIR] [--interval "
    "TIME]\n"
    "                           [--listen ADDRESS:PORT --allow ID:SERIAL,...]\n"
    "                           [--metrics ADDRESS:PORT]\n"
    "\n"
    "Keeps a copy of all logs of the main site, as they were at one instant: the cut. One host of\n"
    "the standby site follows the main site, and the others follow that host. No node runs here.\n"
    "It ends with 0 when it is stopped or promoted. It ends with 5 if the main site has lost\n"
    "records that the stored cut has. After any other failure it tries again.\n"
    "\n"
    "  --config FILE           the leat.yaml that this host's node will have after a promotion\n"
    "  --from HOST[:PORT],...  each leat standby serve of the main site, or a follower that has\n"
    "                          --listen [port 7500]\n" STANDBY_DIR_HELP
    "  --interval TIME         between two cuts of the main site, from 10ms to 1m [1s]\n"
    "  --listen ADDRESS:PORT   where the site's other hosts can follow this one "
    "[off]\n" STANDBY_ALLOW_HELP STANDBY_METRICS_HELP
    "  --json                  print a failure as JSON\n"
    "\n"
    "examples:\n"
    "  leat standby follow --config leat.yaml --from a1,a2,a3 --listen :7500 --allow 102,103\n"
    "  leat standby follow --config leat.yaml --from b1\n";

static struct follower follower;
static uint64_t interval_ns = STANDBY_SECOND_NS;

/* ---- rounds ---- */

static void state_publish(void)
{
    standby_source_offer(follower.directory.path, follower.stored ? follower.stored->time_ns : 0);
    follow_publish(&follower);
}

/* Tells of a failure at most once in ten seconds, and then of its end. */
static void round_tell(int rc)
{
    static uint64_t told_ns;
    static bool is_told = true; /* so that the first cut is told */
    if (rc == LEAT_OK && is_told)
        cli_say(CLI_OK, "standby follow: stored a cut of %u logs from %s",
                follower.stored->log_count, follower.servers[follower.chosen].address.name);
    is_told &= rc != LEAT_OK;
    if (rc >= LEAT_OK || (told_ns != 0 && standby_now_ns() - told_ns < TELL_NS))
        return;
    cli_say(CLI_OK, "standby follow: no new cut: %s", follower.state.delay);
    told_ns = standby_now_ns();
    is_told = true;
}

/* The scrub keeps its rate with any interval. */
static void rest_until(uint64_t until_ns, bool has_new_cut)
{
    do {
        if (has_new_cut)
            follow_servers_tell(&follower);
        follow_scrub(&follower);
        state_publish();
        standby_sleep_until(least(until_ns, standby_now_ns() + STANDBY_SECOND_NS));
    } while (standby_now_ns() < until_ns && !standby_is_over());
}

static int rounds_run(const struct cli_common *common)
{
    for (uint64_t retry_ns = BACKOFF_NS; !standby_is_over();) {
        uint64_t began_ns = standby_now_ns();
        int rc = follow_round(&follower);
        if (rc != LEAT_OK && standby_is_over())
            break;
        follower.state.error = rc < LEAT_OK ? rc : LEAT_OK;
        follower.state.rounds += rc == LEAT_OK;
        follower.state.failures += rc < LEAT_OK;
        state_publish();
        if (follower.must_stop)
            return standby_command_fail(common, rc, follower.state.delay);
        round_tell(rc);
        /* A followed host answers when it has a newer cut, and so sets the pace. */
        if (rc != LEAT_OK)
            rest_until(began_ns + retry_ns, false);
        else
            rest_until(follower.servers[follower.chosen].is_follower ? 0 : began_ns + interval_ns,
                       true);
        retry_ns =
            rc == LEAT_OK ? BACKOFF_NS : least(2 * retry_ns, larger(interval_ns, BACKOFF_NS));
    }
    if (standby_is_promoted(&follower.directory))
        cli_say(CLI_OK, "standby follow: %s is being promoted", follower.directory.path);
    return CLI_OK;
}

/* ---- the command ---- */

static int directory_begin(struct standby_directory *directory)
{
    int rc = standby_lock(directory, STANDBY_SECOND_NS); /* status holds it for a moment */
    if (standby_is_promoted(directory))
        return standby_fail(directory->error, LEAT_EEXISTS,
                            "%s was promoted: delete it, or name a new --dir", directory->path);
    if (rc == LEAT_OK) /* of a repair that was interrupted */
        (void)unlinkat(directory->descriptor, STANDBY_REPAIR_FILE, 0);
    if (rc == LEAT_OK && (rc = standby_load(directory, &follower.stored)) == LEAT_ENOLOG)
        return LEAT_OK;
    if (rc == LEAT_OK && !leat_uuid_equal(&follower.stored->cluster, &follower.config->cluster))
        return standby_fail(directory->error, LEAT_ECLUSTER,
                            "%s belongs to another cluster than %s: name a new --dir",
                            directory->path, follower.config->path);
    /* An earlier follower may have ended between its rename and its flush. */
    if (rc == LEAT_OK && fsync(directory->descriptor) != 0)
        return standby_fail_file(directory, "flush", "");
    if (rc == LEAT_OK) /* if the disk is full, the next cut that is stored does it */
        (void)standby_mend(directory, follower.stored);
    return rc;
}

static int options_check(const struct cli_common *common, const char *listen, const char *allow)
{
    static struct follow_server servers[LEAT_NODES_MAX];
    const char *item = NULL;
    follower.servers = servers;
    if (!follower.from)
        return cli_usage(common, "--from is missing, expected the servers as HOST[:PORT],...");
    if (strlen(follower.from) >= STANDBY_FROM_BYTES)
        return cli_usage(common, "--from is too long, expected less than %u bytes",
                         STANDBY_FROM_BYTES);
    if (!follow_servers_parse(&follower, &item))
        return cli_usage(common,
                         "--from has '%.*s', expected up to %u servers as " STANDBY_ADDRESS_FORM,
                         (int)strcspn(item, ","), item, LEAT_NODES_MAX);
    if (interval_ns < 10 * STANDBY_MS_NS || interval_ns > 60 * STANDBY_SECOND_NS)
        return cli_usage(common, "--interval is %gs, expected 10ms to 1m",
                         (double)interval_ns / 1e9);
    if (allow && !listen)
        return cli_usage(common, "--allow needs --listen");
    return listen ? standby_server_configure(common, listen, allow) : CLI_OK;
}

int cli_standby_follow(int count, char **arguments)
{
    static struct leat_config config;
    struct cli_common common = {
        .name = "standby follow", .help = help, .local = true, .reads_config_itself = true};
    struct leat_http http = {
        .metrics = follow_metrics_write, .health = follow_health_write, .context = &follower};
    const char *path = NULL, *listen = NULL, *allow = NULL, *metrics = NULL;
    const struct cli_option options[] = {{"from", CLI_TEXT, &follower.from, NULL},
                                         {"dir", CLI_TEXT, &path, NULL},
                                         {"interval", CLI_SECONDS, &interval_ns, NULL},
                                         {"listen", CLI_TEXT, &listen, NULL},
                                         {"allow", CLI_TEXT, &allow, NULL},
                                         {"metrics", CLI_TEXT, &metrics, NULL}};
    int exit_code = cli_read(&common, options, 6, count, arguments);
    if (common.done || (exit_code = options_check(&common, listen, allow)) != CLI_OK ||
        (exit_code = standby_option_config(&common, true, &config)) != CLI_OK ||
        (exit_code = standby_option_directory(&common, &config, path, true, &follower.directory)) !=
            CLI_OK)
        return exit_code;
    follower.config = follower.future = &config;
    int rc = directory_begin(&follower.directory);
    if (rc != LEAT_OK)
        return standby_command_fail(&common, rc, follower.directory.error);
    follower.listens = listen != NULL;
    standby_state_read(&follower.directory, &follower.state);
    follower.state =
        (struct standby_state){.interval_ns = interval_ns, .stamp = follower.state.stamp};
    standby_watch(&follower.directory);
    (void)standby_fail(follower.state.delay, LEAT_OK, "the first round has not ended yet");
    state_publish();
    if ((exit_code = standby_option_metrics(&common, metrics, &http)) != CLI_OK)
        return exit_code;
    if (listen)
        exit_code = standby_server_start(&config, &standby_directory_source, listen);
    if (exit_code == CLI_OK)
        exit_code = rounds_run(&common);
    standby_end();
    if (metrics)
        leat_http_stop();
    if (!standby_server_stop())
        _exit(exit_code); /* exit() would free OpenSSL's state under that thread */
    return exit_code;
}
