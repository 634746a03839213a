/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-keeper(8): options, signals and the loop (keeper.h).
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "base/http.h"
#include "base/parse_option.h"
#include "tiering.h"

#define GO_ON      (-1)
#define EXIT_USAGE 2

static const char help[] =
    "usage: leat-keeper [OPTION...]\n"
    "\n"
    "Compacts the partitions that the local node leads, and moves the segments of tiered logs to\n"
    "and from an object store. Run one beside each node, as its user.\n"
    "Sizes and times may have a unit, such as 1G or 7d.\n"
    "\n"
    "  --socket PATH           the node's socket [$LEAT_SOCKET, else " LEAT_DEFAULT_SOCKET "]\n"
    "  --metrics ADDRESS:PORT  where to serve /metrics and /health [off]\n"
    "  --interval-ms N         the time between two checks of the topics [5000]\n"
    "  --memory-mib N          the memory for a compaction's new keys, 32 bytes each [384]\n"
    "  --rate-mib N            read at most this much in a second; 0: no limit [0]\n"
    "  --version, --help\n"
    "\n"
    "tiered storage:\n"
    "  --store URL             https://HOST[:PORT]/BUCKET[/PREFIX] [$LEAT_STORE]\n"
    "  --virtual-host          HOST names the bucket, and the URL has no BUCKET\n"
    "  --region NAME           [$AWS_REGION, else us-east-1]\n"
    "  --credentials FILE      [$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY]\n"
    "  --store-ca FILE         the certificates to trust [the system's]\n"
    "  --read-only             never write or delete: for a copy of a cluster\n"
    "  --uploads N             logs that are uploaded at a time [2]\n"
    "  --downloads N           segments that are downloaded at a time [4]\n"
    "  --upload-mib N          upload at most this much in a second; 0: no limit [0]\n"
    "  --catch-up-mib N        the same for each upload beyond its logs' growth [25]\n"
    "  --part-mib N            upload larger segments in parts of this size [64]\n"
    "  --store-timeout-s N     repeat a request that stalls for so long [30]\n"
    "  --delete-after-s N      keep the objects of a trim or a deletion for so long [86400]\n";

struct settings {
    const char *metrics;
    uint64_t interval_ms, memory_mib, rate_mib;
    struct tiering_settings tiering;
    bool needs_store;
};

static atomic_int stops;

static void on_signal(int number)
{
    (void)number;
    stops = 1;
}

static int number_read(const char *option, enum leat_unit unit, uint64_t low, uint64_t high,
                       uint64_t *ret_value)
{
    char expected[LEAT_EXPECTED_BYTES];
    if (leat_parse_option(optarg, unit, low, high, ret_value, expected))
        return GO_ON;
    keeper_say("--%s is '%s', expected %s", option, optarg, expected);
    return EXIT_USAGE;
}

static int store_option_take(int letter, struct tiering_settings *tiering)
{
    switch (letter) {
    case 'S':
        tiering->store.url = optarg;
        return GO_ON;
    case 'V':
        tiering->store.is_virtual_host = true;
        return GO_ON;
    case 'R':
        tiering->store.region = optarg;
        return GO_ON;
    case 'C':
        tiering->store.credentials_path = optarg;
        return GO_ON;
    case 'A':
        tiering->store.ca_path = optarg;
        return GO_ON;
    case 'O':
        tiering->is_read_only = true;
        return GO_ON;
    case 'U':
        return number_read("uploads", LEAT_UNIT_COUNT, 1, TIERING_TRANSFERS_MAX, &tiering->uploads);
    case 'D':
        return number_read("downloads", LEAT_UNIT_COUNT, 1, TIERING_TRANSFERS_MAX,
                           &tiering->downloads);
    case 'M':
        return number_read("upload-mib", LEAT_UNIT_MIB, 0, 1u << 20, &tiering->upload_mib);
    case 'B':
        return number_read("catch-up-mib", LEAT_UNIT_MIB, 0, 1u << 20, &tiering->catch_up_mib);
    case 'P':
        return number_read("part-mib", LEAT_UNIT_MIB, 5, 1024, &tiering->store.part_mib);
    case 'T':
        return number_read("store-timeout-s", LEAT_UNIT_S, 1, 3600, &tiering->store.timeout_s);
    case 'X':
        return number_read("delete-after-s", LEAT_UNIT_S, 1, UINT32_MAX, &tiering->delete_after_s);
    default:
        keeper_say("see leat-keeper --help");
        return EXIT_USAGE;
    }
}

static int store_check(struct settings *settings)
{
    struct s3_settings *store = &settings->tiering.store;
    const char *url = getenv("LEAT_STORE");
    settings->tiering.interval_ms = settings->interval_ms;
    if (!store->url && url && url[0])
        store->url = url;
    if (store->url)
        return s3_settings_check(store) ? GO_ON : EXIT_USAGE;
    if (settings->needs_store)
        keeper_say("the options of tiered storage need --store");
    return settings->needs_store ? EXIT_USAGE : GO_ON;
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
        return number_read("interval-ms", LEAT_UNIT_MS, 10, 3600000, &settings->interval_ms);
    case 'k':
        return number_read("memory-mib", LEAT_UNIT_MIB, 1, 1u << 20, &settings->memory_mib);
    case 'r':
        return number_read("rate-mib", LEAT_UNIT_MIB, 0, 1u << 20, &settings->rate_mib);
    case 'v':
        return puts("leat-keeper " LEAT_VERSION) < 0;
    case 'h':
        return fputs(help, stdout) < 0;
    default:
        settings->needs_store = true;
        return store_option_take(letter, &settings->tiering);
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
        {"store", required_argument, NULL, 'S'},
        {"virtual-host", no_argument, NULL, 'V'},
        {"region", required_argument, NULL, 'R'},
        {"credentials", required_argument, NULL, 'C'},
        {"store-ca", required_argument, NULL, 'A'},
        {"read-only", no_argument, NULL, 'O'},
        {"uploads", required_argument, NULL, 'U'},
        {"downloads", required_argument, NULL, 'D'},
        {"upload-mib", required_argument, NULL, 'M'},
        {"catch-up-mib", required_argument, NULL, 'B'},
        {"part-mib", required_argument, NULL, 'P'},
        {"store-timeout-s", required_argument, NULL, 'T'},
        {"delete-after-s", required_argument, NULL, 'X'},
        {"version", no_argument, NULL, 'v'},
        {"help", no_argument, NULL, 'h'},
        {0},
    };
    int exit_code = GO_ON, letter;
    while (exit_code == GO_ON && (letter = getopt_long(count, arguments, "h", options, NULL)) != -1)
        exit_code = option_take(letter, keeper, settings);
    if (exit_code != GO_ON || optind == count)
        return exit_code == GO_ON ? store_check(settings) : exit_code;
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
    static struct settings settings = {.interval_ms = 5000,
                                       .memory_mib = 384,
                                       .tiering = {.store = {.part_mib = 64, .timeout_s = 30},
                                                   .uploads = 2,
                                                   .catch_up_mib = 25,
                                                   .downloads = 4,
                                                   .delete_after_s = 86400}};
    sigset_t signals;
    int exit_code = options_read(count, arguments, &keeper, &settings);
    if (exit_code != GO_ON)
        return exit_code;
    keeper.memory_bytes = settings.memory_mib << 20;
    keeper.bytes_per_s = settings.rate_mib << 20;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, NULL); /* for the other threads */
    if (settings.metrics && !keeper_metrics_start(settings.metrics, &keeper.counters))
        return EXIT_USAGE;
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    if (settings.tiering.store.url && !tiering_start(&keeper, &settings.tiering))
        return EXIT_FAILURE;
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)setpriority(PRIO_PROCESS, 0, KEEPER_NICENESS);
    keeper_say("started");
    while (!stops) {
        keeper_round(&keeper);
        rest(settings.interval_ms, &signals);
    }
    keeper_detach(&keeper);
    tiering_stop();
    leat_http_stop();
    return EXIT_SUCCESS;
}
