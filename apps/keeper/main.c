/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-keeper(8): options, signals and the loop (keeper.h).
 */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "keeper.h"

#define GO_ON      (-1)
#define EXIT_USAGE 2
#define NICENESS   10 /* workers and clients come first */

static const char help[] =
    "usage: leat-keeper [OPTION...]\n"
    "\n"
    "Compacts the partitions that the local node leads. Run one beside each node, as its user.\n"
    "\n"
    "  --socket PATH           the node's socket [$LEAT_SOCKET, else " LEAT_DEFAULT_SOCKET "]\n"
    "  --metrics ADDRESS:PORT  where to serve /metrics and /health [off]\n"
    "  --interval-ms N         between two looks at the topics [5000]\n"
    "  --memory-mib N          for a compaction's new keys, 32 bytes each [384]\n"
    "  --rate-mib N            read at most this much in a second; 0: no limit [0]\n"
    "  --version, --help\n";

struct settings {
    const char *metrics;
    uint64_t interval_ms, memory_mib, rate_mib;
};

static volatile sig_atomic_t stops;

static void on_signal(int number)
{
    (void)number;
    stops = 1;
}

static int number_read(const char *option, uint64_t low, uint64_t high, uint64_t *ret_value)
{
    char *end = NULL;
    errno = 0;
    uint64_t value = strtoull(optarg, &end, 10);
    if (optarg[0] >= '0' && optarg[0] <= '9' && *end == 0 && errno == 0 && value >= low &&
        value <= high) {
        *ret_value = value;
        return GO_ON;
    }
    keeper_say("--%s is '%s', expected a number from %" PRIu64 " to %" PRIu64, option, optarg, low,
               high);
    return EXIT_USAGE;
}

static int option_take(int letter, struct keeper *keeper, struct settings *settings)
{
    switch (letter) {
    case 's':
        keeper->socket = optarg;
        return GO_ON;
    case 'm':
        settings->metrics = optarg;
        return GO_ON;
    case 'i':
        return number_read("interval-ms", 10, 3600000, &settings->interval_ms);
    case 'k':
        return number_read("memory-mib", 1, 1u << 20, &settings->memory_mib);
    case 'r':
        return number_read("rate-mib", 0, 1u << 20, &settings->rate_mib);
    case 'v':
        return puts("leat-keeper " LEAT_VERSION) < 0;
    case 'h':
        return fputs(help, stdout) < 0;
    default:
        keeper_say("see leat-keeper --help");
        return EXIT_USAGE;
    }
}

static int options_read(int count, char **arguments, struct keeper *keeper,
                        struct settings *settings)
{
    static const struct option options[] = {
        {"socket", required_argument, NULL, 's'},
        {"metrics", required_argument, NULL, 'm'},
        {"interval-ms", required_argument, NULL, 'i'},
        {"memory-mib", required_argument, NULL, 'k'},
        {"rate-mib", required_argument, NULL, 'r'},
        {"version", no_argument, NULL, 'v'},
        {"help", no_argument, NULL, 'h'},
        {0},
    };
    int exit_code = GO_ON, letter;
    while (exit_code == GO_ON && (letter = getopt_long(count, arguments, "h", options, NULL)) != -1)
        exit_code = option_take(letter, keeper, settings);
    if (exit_code != GO_ON || optind == count)
        return exit_code;
    keeper_say("unexpected argument '%s'; see leat-keeper --help", arguments[optind]);
    return EXIT_USAGE;
}

/* A signal that comes just before the sleep ends it too. */
static void rest(uint64_t interval_ms, const sigset_t *signals)
{
    const struct timespec interval = {(time_t)(interval_ms / 1000),
                                      (long)(interval_ms % 1000) * 1000000};
    sigprocmask(SIG_BLOCK, signals, NULL);
    if (!stops && sigtimedwait(signals, NULL, &interval) > 0)
        stops = 1;
    sigprocmask(SIG_UNBLOCK, signals, NULL);
}

int main(int count, char **arguments)
{
    static struct keeper keeper = {.stops = &stops};
    struct settings settings = {.interval_ms = 5000, .memory_mib = 384};
    sigset_t signals;
    int exit_code = options_read(count, arguments, &keeper, &settings);
    if (exit_code != GO_ON)
        return exit_code;
    keeper.memory_bytes = settings.memory_mib << 20;
    keeper.bytes_per_s = settings.rate_mib << 20;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, NULL); /* for the thread of the metrics */
    if (settings.metrics && !keeper_metrics_start(settings.metrics, &keeper.counters))
        return EXIT_USAGE;
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    keeper_say("started");
    while (!stops) {
        keeper_round(&keeper);
        rest(settings.interval_ms, &signals);
    }
    leat_detach(keeper.client);
    keeper_metrics_stop();
    return EXIT_SUCCESS;
}
