/* SPDX-License-Identifier: Apache-2.0
 *
 * Four processes share a topic, and this one appends to each partition in turn. One member is
 * killed and replaced, again and again (topics.h).
 */
#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "topics.h"

#define TOPIC      "bench-group"
#define PARTITIONS 12u
#define MEMBERS    4u
#define APPEND_US  500u
#define COMMIT_NS  UINT64_C(100000000)

/* In memory that the members share. */
struct lane {
    _Atomic uint64_t seen_ns, gap_ns;
    _Atomic pid_t member;
};

struct group_bench {
    const struct bench_cluster *cluster;
    struct leat_client *client;
    struct leat_topic *topic;
    struct lane *lanes;
    pid_t members[MEMBERS];
};

static void lane_note(struct lane *lane, uint64_t now_ns)
{
    uint64_t gap_ns = now_ns - atomic_exchange(&lane->seen_ns, now_ns);
    if (gap_ns > lane->gap_ns)
        lane->gap_ns = gap_ns;
    lane->member = getpid();
}

static int member_main(const char *socket, struct lane *lanes)
{
    const struct leat_group_options options = {
        .size = sizeof(options), .from = LEAT_FROM_START, .lease_ns = TOPICS_LEASE_NS};
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    struct leat_group *group = NULL;
    int rc = topics_open(socket, TOPIC, &client, &topic);
    if (rc == LEAT_OK)
        rc = leat_group_join(topic, "g", &options, TOPICS_TIMEOUT_NS, &group, NULL, 0);
    for (uint64_t committed_ns = 0; rc >= 0 || (group && rc != LEAT_ENOLOG);) {
        struct leat_record record;
        uint32_t partition = 0;
        rc = leat_group_wait(group, COMMIT_NS, &record, &partition);
        uint64_t now_ns = leat_clock_monotonic_ns();
        if (rc == LEAT_OK)
            lane_note(&lanes[partition], now_ns);
        if (now_ns - committed_ns >= COMMIT_NS) {
            committed_ns = now_ns;
            rc = leat_group_commit(group, TOPICS_TIMEOUT_NS);
        }
    }
    return bench_fail("a member", rc);
}

static int member_start(struct group_bench *bench, unsigned number)
{
    bench->members[number] = topics_fork();
    if (bench->members[number] == 0)
        _exit(member_main(bench->cluster->sockets[number % bench->cluster->count], bench->lanes));
    return bench->members[number] < 0;
}

static unsigned lanes_of(const struct group_bench *bench, pid_t member)
{
    unsigned count = 0;
    for (unsigned i = 0; i < PARTITIONS; i++)
        count += bench->lanes[i].member == member;
    return count;
}

static bool shares_are_even(const struct group_bench *bench, unsigned members)
{
    for (unsigned i = MEMBERS - members; i < MEMBERS; i++) {
        if (lanes_of(bench, bench->members[i]) != PARTITIONS / members)
            return false;
    }
    return true;
}

/* Appends until the last so many members read equal shares. */
static int append_until_even(struct group_bench *bench, unsigned members)
{
    struct leat_result results[64];
    uint64_t end_ns = leat_clock_monotonic_ns() + TOPICS_TIMEOUT_NS;
    for (uint32_t count = 0; !shares_are_even(bench, members); count++) {
        int rc =
            leat_append_start(bench->client, leat_topic_log(bench->topic, count % PARTITIONS),
                              &count, sizeof(count), LEAT_ACK_DURABLE, TOPICS_TIMEOUT_NS, 0, NULL);
        if (rc != LEAT_OK && rc != LEAT_EAGAIN)
            return bench_fail("appending", rc);
        if (bench_interrupted || leat_clock_monotonic_ns() > end_ns)
            return bench_fail("sharing the partitions", LEAT_EDEADLINE);
        (void)leat_poll(bench->client, results, 64);
        usleep(APPEND_US);
    }
    return 0;
}

static int kill_once(struct group_bench *bench, struct group_figures *figures)
{
    bool is_orphaned[PARTITIONS];
    if (member_start(bench, 0) || append_until_even(bench, MEMBERS))
        return 1;
    for (unsigned i = 0; i < PARTITIONS; i++) {
        is_orphaned[i] = bench->lanes[i].member == bench->members[0];
        bench->lanes[i].gap_ns = 0;
    }
    topics_kill(bench->members[0]);
    bench->members[0] = 0;
    if (append_until_even(bench, MEMBERS - 1))
        return 1;
    for (unsigned i = 0; i < PARTITIONS; i++) {
        uint64_t *longest_ns = is_orphaned[i] ? &figures->orphaned_ns : &figures->others_ns;
        if (*longest_ns < bench->lanes[i].gap_ns)
            *longest_ns = bench->lanes[i].gap_ns;
    }
    return 0;
}

static int kills_measure(const struct bench_options *options, struct group_bench *bench,
                         struct group_figures *figures)
{
    const char *socket = bench->cluster->sockets[0];
    int rc = leat_topic_create(socket, &(struct leat_log_entry){.name = TOPIC}, PARTITIONS, 0,
                               TOPICS_TIMEOUT_NS, NULL, 0);
    if (rc == LEAT_OK)
        rc = topics_open(socket, TOPIC, &bench->client, &bench->topic);
    int failed = rc != LEAT_OK && bench_fail("creating a topic", rc);
    for (unsigned i = 1; i < MEMBERS && !failed; i++)
        failed = member_start(bench, i);
    for (unsigned run = 0; run < options->runs && !failed; run++) {
        progress(options, "kill %u of %u", run + 1, options->runs);
        failed = kill_once(bench, figures);
    }
    return failed;
}

int group_measure(const struct bench_options *options, const struct bench_cluster *cluster,
                  struct group_figures *ret_figures)
{
    struct group_bench bench = {.cluster = cluster};
    size_t bytes = PARTITIONS * sizeof(*bench.lanes);
    bench.lanes = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (bench.lanes == MAP_FAILED)
        return bench_fail("sharing memory", LEAT_ENOMEM);
    int failed = kills_measure(options, &bench, ret_figures);
    for (unsigned i = 0; i < MEMBERS; i++)
        topics_kill(bench.members[i]);
    leat_topic_close(bench.topic);
    leat_detach(bench.client);
    (void)munmap(bench.lanes, bytes);
    int rc = failed ? LEAT_OK : leat_topic_delete(cluster->sockets[0], TOPIC, NULL, 0);
    return rc == LEAT_OK ? failed : bench_fail("deleting a topic", rc);
}
