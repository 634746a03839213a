/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-keeper(8): options, signals and the loop (keeper.h).
 */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "base/system/http.h"
#include "base/text/arguments.h"
#include "base/system/spool.h"
#include "tiering.h"

#define GO_ON          (-1)
#define EXIT_USAGE     2
#define FIRST_OF_STORE 7 /* the settings from this one on need --store */

static const char help[] =
    "usage: leat-keeper [OPTION...]\n"
    "\n"
    "Compacts the partitions that the local node leads, and moves the segments of tiered logs to\n"
    "and from an object store. Run one beside each node, as its user.\n"
    "Sizes and times may have a unit, such as 1G or 7d.\n"
    "\n"
    "  --socket PATH           the node's socket [$LEAT_SOCKET, else as in leat_attach(3)]\n"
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

static atomic_int stops;
static struct keeper keeper = {.stops = &stops};
static struct tiering_settings tiering = {.interval_ms = 5000,
                                          .uploads = 2,
                                          .downloads = 4,
                                          .catch_up_mib = 25,
                                          .delete_after_s = 86400,
                                          .store = {.part_mib = 64, .timeout_s = 30}};
static const char *metrics;
static uint64_t memory_mib = 384, rate_mib;
static bool wants_version, wants_help;

static const struct leat_option settings[] = {
    {"help", .flag = &wants_help},
    {"version", .flag = &wants_version},
    {"socket", .text = &keeper.socket},
    {"metrics", .text = &metrics},
    {"interval-ms", .number = &tiering.interval_ms, LEAT_UNIT_MS, 10, .max = 3600000},
    {"memory-mib", .number = &memory_mib, LEAT_UNIT_MIB, 1, .max = 1u << 20},
    {"rate-mib", .number = &rate_mib, LEAT_UNIT_MIB, 0, .max = 1u << 20},
    [FIRST_OF_STORE] = {"store", .text = &tiering.store.url},
    {"virtual-host", .flag = &tiering.store.is_virtual_host},
    {"region", .text = &tiering.store.region},
    {"credentials", .text = &tiering.store.credentials_path},
    {"store-ca", .text = &tiering.store.ca_path},
    {"read-only", .flag = &tiering.is_read_only},
    {"uploads", .number = &tiering.uploads, LEAT_UNIT_COUNT, 1, .max = TIERING_TRANSFERS_MAX},
    {"downloads", .number = &tiering.downloads, LEAT_UNIT_COUNT, 1, .max = TIERING_TRANSFERS_MAX},
    {"upload-mib", .number = &tiering.upload_mib, LEAT_UNIT_MIB, 0, .max = 1u << 20},
    {"catch-up-mib", .number = &tiering.catch_up_mib, LEAT_UNIT_MIB, 0, .max = 1u << 20},
    {"part-mib", .number = &tiering.store.part_mib, LEAT_UNIT_MIB, 5, .max = 1024},
    {"store-timeout-s", .number = &tiering.store.timeout_s, LEAT_UNIT_S, 1, .max = 3600},
    {"delete-after-s", .number = &tiering.delete_after_s, LEAT_UNIT_S, 1, .max = UINT32_MAX},
};
static const struct leat_alias aliases[] = {{"-h", "help"}, {0}};

static void on_signal(int number)
{
    (void)number;
    stops = 1;
}

static int store_check(bool needs_store)
{
    const char *url = getenv("LEAT_STORE");
    if (!tiering.store.url && url && url[0])
        tiering.store.url = url;
    if (tiering.store.url)
        return s3_settings_check(&tiering.store) ? GO_ON : EXIT_USAGE;
    if (needs_store)
        keeper_say("the options of tiered storage need --store");
    return needs_store ? EXIT_USAGE : GO_ON;
}

static int options_read(int count, char **arguments)
{
    struct leat_arguments scan = {arguments + 1, arguments + count, settings,
                                  sizeof(settings) / sizeof(settings[0]), .aliases = aliases};
    const char *operand = NULL;
    bool needs_store = false;
    for (int found; (found = leat_arguments_next(&scan)) != LEAT_ARGUMENT_END;) {
        if (found == LEAT_ARGUMENT_ERROR) {
            keeper_say("%s; see leat-keeper --help", scan.error);
            return EXIT_USAGE;
        }
        if (wants_help || wants_version)
            return fputs(wants_help ? help : "leat-keeper " LEAT_VERSION "\n", stdout) < 0;
        if (found == LEAT_ARGUMENT_OPERAND && !operand)
            operand = scan.argument;
        needs_store |= found >= FIRST_OF_STORE;
    }
    if (!operand)
        return store_check(needs_store);
    keeper_say("unexpected argument '%s'; see leat-keeper --help", operand);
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
    sigset_t signals;
    int exit_code = options_read(count, arguments);
    if (exit_code != GO_ON)
        return exit_code;
    keeper.memory_bytes = memory_mib << 20;
    keeper.bytes_per_s = rate_mib << 20;
    /* By default, glibc moves segments, catalogues and a client's tables to the heap after the
     * first free(). And a heap for each thread would keep the most that it has ever held. */
    (void)mallopt(M_MMAP_THRESHOLD, 128 << 10);
    (void)mallopt(M_ARENA_MAX, 1);
    leat_stderr_start();
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, NULL); /* for the other threads */
    if (metrics && !keeper_metrics_start(metrics, &keeper))
        return EXIT_USAGE;
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    if (tiering.store.url && !tiering_start(&keeper, &tiering))
        return EXIT_FAILURE;
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)setpriority(PRIO_PROCESS, 0, KEEPER_NICENESS);
    keeper_say("started");
    while (!stops) {
        keeper_round(&keeper);
        (void)malloc_trim(0); /* a large reply leaves free pages below blocks that stay */
        rest(tiering.interval_ms, &signals);
    }
    keeper_detach(&keeper);
    tiering_stop();
    leat_http_stop();
    return EXIT_SUCCESS;
}
