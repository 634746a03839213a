/* SPDX-License-Identifier: Apache-2.0
 *
 * Tiered storage, with the store of $LEAT_STORE. The log is filled first, so the keeper has a
 * backlog. Appends are measured in turn with the keeper stopped and running. Then a reader of the
 * stored segments takes turns with a plain download of them. The run deletes its objects.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "members.h"
#include "s3.h"
#include "topics.h"

#define LOCAL_BYTES (32u << 20)
#define RUNS_MAX    100u

enum { ALONE, UPLOADING, UPLOAD, DOWNLOAD, READ, FIGURES };

struct tier {
    const struct bench_options *options;
    struct bench_cluster *cluster;
    struct leat_store store;
    pid_t keeper;
    uint64_t length_bytes, downloaded_bytes;
    unsigned runs;
    double figures[FIGURES][RUNS_MAX];
};

/* A number of the log's status on its leader; 0 if there is none. */
static double state_of(const struct tier *tier, const char *name)
{
    return cluster_log_number(tier->cluster, 0, tier->cluster->log_ids[0], name);
}

static int await_position(const struct tier *tier, const char *name, double position)
{
    uint64_t moved_ns = leat_clock_monotonic_ns();
    double seen = 0, now;
    while ((now = state_of(tier, name)) < position && !bench_interrupted) {
        moved_ns = now > seen ? leat_clock_monotonic_ns() : moved_ns;
        seen = now;
        if (leat_clock_monotonic_ns() - moved_ns > TOPICS_TIMEOUT_NS)
            return bench_fail("waiting for uploads", LEAT_EDEADLINE);
        progress(tier->options, "uploading: %.0f MB are left", (position - now) / 1e6);
        usleep(20000);
    }
    return bench_interrupted;
}

static int set_local_bytes(const struct tier *tier, uint64_t bytes)
{
    int rc = leat_local_bytes_set(tier->cluster->sockets[0], tier->cluster->log_ids[0], NULL, bytes,
                                  NULL, 0);
    return rc == LEAT_OK ? 0 : bench_fail("setting the local bytes", rc);
}

static int keeper_start(struct tier *tier)
{
    const char *words[] = {"leat-keeper", "--socket", tier->cluster->sockets[0], NULL};
    tier->keeper = launch_spawn(&(struct launch){.words = words,
                                                 .remedy = "install it beside logbench",
                                                 .output = STDERR_FILENO,
                                                 .death_signal = SIGKILL});
    return tier->keeper < 0 ? bench_fail("starting leat-keeper", LEAT_ESYSTEM)
                            : await_position(tier, "stored_end", 1);
}

static int appends_measure(struct tier *tier, unsigned figure, unsigned run)
{
    static struct bench_result result;
    result = (struct bench_result){0};
    kill(tier->keeper, figure == ALONE ? SIGSTOP : SIGCONT);
    double stored_bytes = state_of(tier, "stored_end");
    uint64_t begin_ns = leat_clock_monotonic_ns();
    int failed = load_run_patiently(tier->options, tier->cluster, &result);
    free(result.timeline);
    if (failed)
        return 1;
    tier->figures[figure][run] = (double)result.appends / result.seconds;
    tier->figures[UPLOAD][run] = (state_of(tier, "stored_end") - stored_bytes) * 1e9 /
                                 (double)(leat_clock_monotonic_ns() - begin_ns);
    return result.errors == 0 ? 0 : bench_fail("appends", LEAT_EDEADLINE);
}

static int discard(void *target, uint64_t offset, const void *bytes, size_t length)
{
    (void)offset, (void)bytes;
    ((struct tier *)target)->downloaded_bytes += length;
    return LEAT_OK;
}

static int download(void *target, const char *name, uint64_t bytes)
{
    struct tier *tier = target;
    return bytes == 0 || tier->downloaded_bytes >= tier->length_bytes || bench_interrupted
               ? LEAT_OK
               : tier->store.get(tier->store.context, name, bytes, discard, tier);
}

static int delete_object(void *target, const char *name, uint64_t bytes)
{
    const struct tier *tier = target;
    (void)bytes;
    return tier->store.remove(tier->store.context, name);
}

static int objects_visit(struct tier *tier, leat_store_visit *visit)
{
    char prefix[LEAT_UUID_TEXT_BYTES + 1];
    (void)snprintf(prefix, sizeof(prefix), "%s/", tier->cluster->uuid);
    int rc = tier->store.list(tier->store.context, prefix, visit, tier);
    return rc == LEAT_OK ? 0 : bench_fail("the object store", rc);
}

static int reads_measure(struct tier *tier, unsigned run)
{
    progress(tier->options, "reading: run %u of %u", run + 1, tier->runs);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    tier->downloaded_bytes = 0;
    if (objects_visit(tier, download))
        return 1;
    tier->figures[DOWNLOAD][run] =
        (double)tier->downloaded_bytes * 1e9 / (double)(leat_clock_monotonic_ns() - begin_ns);
    return cache_read(tier->cluster, 0, tier->length_bytes, &tier->figures[READ][run]);
}

static int tier_measure(struct tier *tier)
{
    int failed = objects_visit(tier, download) ||
                 length_fill(tier->options, tier->cluster, tier->length_bytes + LOCAL_BYTES) ||
                 set_local_bytes(tier, LOCAL_BYTES) || keeper_start(tier);
    for (unsigned run = 0; run < tier->runs && !failed; run++)
        failed = appends_measure(tier, ALONE, run) || appends_measure(tier, UPLOADING, run);
    failed = failed || await_position(tier, "local_start", (double)tier->length_bytes) ||
             set_local_bytes(tier, 0);
    for (unsigned run = 0; run < tier->runs && !failed; run++)
        failed = reads_measure(tier, run);
    if (tier->keeper <= 0)
        return 1;
    topics_kill(tier->keeper);
    return objects_visit(tier, delete_object) || failed;
}

static void tier_report(struct tier *tier)
{
    static const char *const names[FIGURES] = {"appends_per_s", "uploading_appends_per_s",
                                               "upload_bytes_per_s", "download_bytes_per_s",
                                               "read_bytes_per_s"};
    double medians[FIGURES];
    progress_clear();
    cJSON *object = run_json(tier->options, "tier");
    for (unsigned i = 0; i < FIGURES; i++) {
        medians[i] = members_median(tier->figures[i], tier->runs);
        cJSON_AddNumberToObject(object, names[i], medians[i]);
    }
    cJSON_AddNumberToObject(object, "appends_ratio", medians[UPLOADING] / medians[ALONE]);
    cJSON_AddNumberToObject(object, "read_ratio", medians[READ] / medians[DOWNLOAD]);
    cJSON_AddItemToObject(object, "host", host_json(tier->options));
    emit(tier->options, object);
    if (!tier->options->json)
        printf("tier  medians of %u runs\n  appends, no uploads      %9.0f /s\n  appends during "
               "uploads   %9.0f /s    ratio %.2f\n"
               "  those uploads            %9.0f MB/s\n  a plain download         %9.0f MB/s\n  a "
               "reader of the objects  %9.0f MB/s  ratio %.2f\n",
               tier->runs, medians[ALONE], medians[UPLOADING], medians[UPLOADING] / medians[ALONE],
               medians[UPLOAD] / 1e6, medians[DOWNLOAD] / 1e6, medians[READ] / 1e6,
               medians[READ] / medians[DOWNLOAD]);
}

int tier_run(const struct bench_options *options, uint32_t length_gib,
             struct bench_cluster *cluster)
{
    static const atomic_int never;
    struct keeper counted = {.stops = &never};
    struct s3_settings settings = {.url = getenv("LEAT_STORE"), .timeout_s = 30};
    struct s3 s3 = {.settings = &settings, .keeper = &counted};
    struct tier tier = {.options = options,
                        .cluster = cluster,
                        .store = s3_store(&s3),
                        .length_bytes = (uint64_t)length_gib << 30,
                        .runs = options->runs < RUNS_MAX ? options->runs : RUNS_MAX};
    if (!settings.url)
        (void)fputs("logbench: tier needs $LEAT_STORE and credentials: see leat-keeper(8)\n",
                    stderr);
    if (!settings.url || !s3_settings_check(&settings))
        return 2;
    int failed = !length_has_room(options, length_gib) || members_start(options, cluster) ||
                 tier_measure(&tier);
    members_stop(cluster);
    s3_close(&s3);
    if (!failed)
        tier_report(&tier);
    return failed;
}
