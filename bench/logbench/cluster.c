/* SPDX-License-Identifier: Apache-2.0
 *
 * A private cluster of this build's leatd in a temporary directory: configured, formatted,
 * started, waited for, stopped; nothing of it is left.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/uuid.h"
#include "base/limits.h"
#include "bench.h"
#include "dataplane/clock.h"
#include "leat/leat.h"

#define TMPFS_MAGIC_NUMBER 0x01021994
#define CLUSTER_ROLES_SAID 12u
#define CLUSTER_READY_NS   20000000000u
#define CLUSTER_STOP_NS    15000000000u
#define CLUSTER_LEVEL_NS   60000000000u

static void pause_ms(unsigned ms)
{
    usleep(ms * 1000);
}

int bench_fail(const char *what, int rc)
{
    if (!bench_interrupted)
        fprintf(stderr, "logbench: %s: %s\n", what, leat_error_text(rc));
    return 1;
}

/* Valid until the end of the calling block. */
#define NODE_PATH(cluster, index, suffix) node_path(cluster, index, suffix, (char[PATH_MAX]){0})

static const char *node_path(const struct bench_cluster *cluster, unsigned index,
                             const char *suffix, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/node%u.%s", cluster->directory, index + 1, suffix);
    return path;
}

/* Its output goes to the node's log. */
static pid_t spawn(const struct bench_cluster *cluster, unsigned index, const char **words)
{
    int log = open(NODE_PATH(cluster, index, "log"), O_WRONLY | O_CREAT | O_APPEND, 0600);
    const struct launch launch = {.words = words,
                                  .remedy = "install it beside logbench",
                                  .output = log,
                                  .death_signal = SIGTERM,
                                  .prepare = strcmp(words[0], "leatd") == 0 ? network_enter : NULL,
                                  .context = &cluster->network};
    pid_t pid = launch_spawn(&launch);
    close(log);
    return pid;
}

int child_wait(pid_t pid)
{
    int status = 1;
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
        if (bench_interrupted)
            kill(pid, SIGKILL);
    }
    return status;
}

/* As leat.yaml(5) advises: half a MiB for each busy log of a worker. */
static unsigned journal_mib(const struct bench_options *options)
{
    unsigned mib = LEAT_JOURNAL_BYTES >> 20;
    while (2 * mib * options->workers < options->logs && options->founders == 0) /* else idle */
        mib *= 2;
    while (mib / 32 * LEAT_LOGS_FEW < options->idle_logs + 3)
        mib *= 2;
    return mib;
}

const char *cluster_address(const struct bench_cluster *cluster, unsigned node_id,
                            char address[BENCH_ADDRESS_BYTES])
{
    return inet_ntop(AF_INET, &(uint32_t){htonl(cluster->ipv4 + node_id)}, address,
                     BENCH_ADDRESS_BYTES);
}

static void write_network(FILE *file, const struct bench_options *options,
                          const struct bench_cluster *cluster, unsigned index)
{
    char address[BENCH_ADDRESS_BYTES];
    bool udp = strcmp(options->net, "udp") == 0;
    fputs("nodes:\n", file);
    for (unsigned id = 1; id <= cluster->count; id++) {
        unsigned host = id + (udp && options->has_switch && id != index + 1 ? BENCH_STAND_IN : 0);
        fprintf(file, "  - {id: %u, ip: %s}\n", id, cluster_address(cluster, host, address));
    }
    if (cluster->network.exists)
        fprintf(file, "net: {kind: %s, interface: leat%u, cleartext: true}\n", options->net,
                index + 1);
    else if (udp && options->mtu_bytes > 0)
        fprintf(file, "net: {kind: udp, mtu: %u}\n", options->mtu_bytes);
    else
        fprintf(file, "net: {kind: %s}\n", udp ? "udp" : "memif, memif_dir: memif");
}

/* A small /dev/shm gets a smaller arena. It is not sparse, so that no run measures the pager. */
static const char *arena_setting(const struct bench_options *options)
{
    static const char *setting; /* decided before the first node takes its memory */
    if (setting)
        return setting;
    uint64_t free_mib = launch_memory_share(options->nodes).free_mib; /* log 0 takes over 2 */
    setting = free_mib >= 35 ? "" : free_mib >= 19 ? ", arena: 16MiB" : ", arena: 8MiB";
    if (setting[0])
        (void)fprintf(stderr, "logbench: using small arenas, because /dev/shm has little room\n");
    return setting;
}

static int write_config(const struct bench_options *options, const struct bench_cluster *cluster,
                        unsigned index)
{
    char memory[BENCH_PATH_BYTES];
    scratch_memory(cluster->directory, memory);
    FILE *file = fopen(NODE_PATH(cluster, index, "yaml"), "w");
    if (!file)
        return 1;
    fprintf(file, "cluster: %s\nnode: %u\n", cluster->uuid, index + 1);
    write_network(file, options, cluster, index);
    fprintf(file,
            "socket: %s\n"
            "storage: {data_dir: data%u, journal: %uMiB%s}\n"
            "memory: {arena_dir: %s, budget: 16GiB}\n"
            "worker: {count: %u, lcore: %d, trace: %s, idle: %s, pace: %s}\n"
            "default_log: {replicated: true%s}\n"
            "profile: %s\n",
            cluster->sockets[index], index + 1, journal_mib(options),
            options->scrub_hurries ? ", scrub: 64GiB" : "", memory, options->workers,
            place_node(options, index), options->trace ? "64MiB" : "0", place_idle(options),
            options->pace ? options->pace : "0", arena_setting(options), options->profile);
    if (options->encrypt)
        fprintf(file,
                "security: {ca: ca.crt, certificate: node%u.crt, key: node%u.key, rekey: %s}\n",
                index + 1, index + 1, options->rekey ? options->rekey : "600s");
    if (options->election_ms > 0) /* the measurement counts in them */
        fprintf(file, "raft: {election_timeout: [%ums, %ums]}\n", options->election_ms,
                2 * options->election_ms);
    if (options->founders > 0) /* the measurement chooses leaders, and wants empty nodes */
        fprintf(file, "placement: {rebuild_rate: %uMiB, balance_after: 0, mirror_idle: 100ms}\n",
                options->throttle_mib);
    else
        fputs("placement: {balance_after: 0}\n", file);
    return fclose(file) != 0;
}

int cluster_start_node(struct bench_cluster *cluster, unsigned index)
{
    const char *words[] = {"leatd", "--config", NODE_PATH(cluster, index, "yaml"), NULL};
    cluster->pids[index] = spawn(cluster, index, words);
    return cluster->pids[index] < 0;
}

/* `token` is NULL for a founder. The first node's certificate comes with the CA. */
static int make_node(const struct bench_options *options, struct bench_cluster *cluster,
                     unsigned index, const char *token)
{
    char id[16];
    const char *dir = cluster->directory, *config = NODE_PATH(cluster, index, "yaml");
    const char *init[] = {"leat", "cert", "init", "--dir", dir, "--cluster", cluster->uuid, NULL};
    const char *issue[] = {"leat", "cert", "issue", "--dir", dir, id, NULL};
    const char *format[] = {"leat", "format", "--config", config, token ? "--join" : NULL,
                            token,  NULL};
    snprintf(id, sizeof(id), "%u", index + 1);
    snprintf(cluster->sockets[index], sizeof(cluster->sockets[index]), "%s/node%u.sock",
             cluster->directory, index + 1);
    return (options->encrypt && index == 0 && child_wait(spawn(cluster, index, init))) ||
           (options->encrypt && child_wait(spawn(cluster, index, issue))) ||
           write_config(options, cluster, index) || child_wait(spawn(cluster, index, format)) ||
           cluster_start_node(cluster, index);
}

int cluster_join(const struct bench_options *options, struct bench_cluster *cluster,
                 const char *token)
{
    return make_node(options, cluster, cluster->count++, token);
}

double cluster_memory_bytes(const struct bench_cluster *cluster, unsigned index, const char *name)
{
    char path[64], line[256];
    size_t length = strlen(name);
    double kib = 0;
    snprintf(path, sizeof(path), "/proc/%d/status", cluster->pids[index]);
    FILE *file = fopen(path, "r");
    while (file && fgets(line, sizeof(line), file)) {
        if (strncmp(line, name, length) == 0 && line[length] == ':')
            kib = strtod(line + length + 1, NULL);
    }
    if (file)
        fclose(file);
    return kib * 1024;
}

struct cJSON *cluster_status(const struct bench_cluster *cluster, unsigned index)
{
    cJSON *root;
    (void)leat_json_ask(leat_status, cluster->sockets[index], &root);
    return root;
}

/* What a node says: of the default log, and whether it knows a leader of each of its logs. */
struct node_state {
    bool answers, leads, all_are_led;
    double durable;
};

static struct node_state node_state(const struct bench_cluster *cluster, unsigned index)
{
    struct node_state state = {.all_are_led = true};
    cJSON *root = cluster_status(cluster, index), *log;
    cJSON_ArrayForEach(log, cJSON_GetObjectItem(root, "logs"))
    {
        state.all_are_led &= leat_json_number(log, "leader") > 0;
        if (leat_json_number(log, "log") != BENCH_LOG)
            continue;
        state.answers = true;
        state.leads = strcmp(leat_json_string(log, "role"), "leader") == 0;
        state.durable = (double)leat_json_number(log, "durable");
    }
    cJSON_Delete(root);
    return state;
}

int cluster_leader(const struct bench_cluster *cluster)
{
    for (unsigned i = 0; i < cluster->count; i++) {
        if (node_state(cluster, i).leads)
            return (int)i;
    }
    return -1;
}

/* Each log elects at a time of its own: the catalogue's election is no part of what is measured. */
static bool is_level(struct bench_cluster *cluster)
{
    double durable = 0;
    bool led = false;
    for (unsigned i = 0; i < cluster->count; i++) {
        struct node_state state = node_state(cluster, i);
        if (!state.answers || !state.all_are_led || (i > 0 && state.durable != durable))
            return false;
        durable = state.durable;
        if (state.leads)
            cluster->leader = i;
        led = led || state.leads;
    }
    return led;
}

int cluster_level(struct bench_cluster *cluster)
{
    uint64_t end = leat_clock_monotonic_ns() + CLUSTER_LEVEL_NS;
    while (leat_clock_monotonic_ns() < end && !bench_interrupted) {
        if (is_level(cluster))
            return 0;
        pause_ms(20);
    }
    if (!bench_interrupted)
        fprintf(stderr, "logbench: the nodes did not become level\n");
    return 1;
}

/* The place of each node supposes that the first leads. */
static bool leads_well(const struct bench_options *options, const struct bench_cluster *cluster,
                       int leader)
{
    if (leader > 0 && place_node(options, 0) >= 0) {
        leat_transfer(cluster->sockets[leader], BENCH_LOG, 1, NULL, 0); /* or later, asked again */
        return false;
    }
    return leader >= 0;
}

static int cluster_wait(const struct bench_options *options, struct bench_cluster *cluster)
{
    uint64_t end = leat_clock_monotonic_ns() + CLUSTER_READY_NS;
    while (leat_clock_monotonic_ns() < end && !bench_interrupted) {
        progress(options, "cluster: waiting for a leader");
        int leader = cluster_leader(cluster);
        if (leads_well(options, cluster, leader)) {
            cluster->leader = (unsigned)leader;
            return 0;
        }
        for (unsigned i = 0; i < cluster->count; i++) {
            if (waitpid(cluster->pids[i], NULL, WNOHANG) == cluster->pids[i]) {
                cluster->pids[i] = 0;
                return 1;
            }
        }
        pause_ms(20);
    }
    return 1;
}

int cluster_look(struct bench_options *options)
{
    static char net[16], profile[16];
    const cJSON *peer;
    cJSON *root;
    int rc = leat_json_ask(leat_status, options->attach, &root);
    const char *kind = cJSON_GetStringValue(cJSON_GetObjectItem(root, "net"));
    snprintf(net, sizeof(net), "%s", kind ? kind : "unknown");
    snprintf(profile, sizeof(profile), "%s", leat_json_string(root, "profile"));
    options->profile = profile[0] ? profile : NULL; /* a node of release 0.6 does not say */
    options->nodes = !leat_json_number(root, "client");
    cJSON_ArrayForEach(peer, cJSON_GetObjectItem(root, "peers")) options->nodes +=
        !leat_json_number(peer, "client");
    bool differs = root && options->net && strcmp(options->net, net) != 0;
    if (!root)
        fprintf(stderr, "logbench: %s: no node answers there (%s)\n", options->attach,
                leat_error_text(rc));
    if (differs)
        fprintf(stderr, "logbench: the node's port is %s, not %s: leave --net out\n", net,
                options->net);
    options->net = net;
    cJSON_Delete(root);
    return !root || differs;
}

int refuse_tmpfs(const struct bench_options *options)
{
    struct statfs status;
    if (statfs(options->directory, &status) != 0) {
        fprintf(stderr, "logbench: %s: %s\n", options->directory, strerror(errno));
        return 1;
    }
    if ((long)status.f_type == TMPFS_MAGIC_NUMBER) {
        fprintf(stderr,
                "logbench: %s is a tmpfs, where nothing is durable: choose a disk with "
                "--directory\n",
                options->directory);
        return 1;
    }
    return 0;
}

long cluster_said_bytes(const struct bench_cluster *cluster, unsigned index)
{
    struct stat status;
    return stat(NODE_PATH(cluster, index, "log"), &status) == 0 ? status.st_size : 0;
}

void cluster_say_roles(const struct bench_cluster *cluster, unsigned index, long from_bytes)
{
    char line[512], before[512] = "";
    bool follows = false;
    FILE *file = fopen(NODE_PATH(cluster, index, "log"), "r");
    if (!file)
        return;
    fseek(file, from_bytes, SEEK_SET);
    for (unsigned roles = 0; roles < CLUSTER_ROLES_SAID && fgets(line, sizeof(line), file);) {
        bool is_role = strstr(line, " in term ") != NULL;
        if (is_role || follows)
            fprintf(stderr, "%s%s", before, line);
        snprintf(before, sizeof(before), "%s", is_role || follows ? "" : line);
        follows = is_role;
        roles += is_role;
    }
    fclose(file);
}

void cluster_say_logs(const struct bench_cluster *cluster)
{
    char line[512];
    for (unsigned i = 0; i < cluster->count; i++) {
        const char *last = launch_last_line(NODE_PATH(cluster, i, "log"), line, sizeof(line));
        fprintf(stderr, "logbench: node %u said last: %s\n", i + 1, last[0] ? last : "no output");
    }
}

int cluster_restart(const struct bench_options *options, struct bench_cluster *cluster,
                    uint64_t *ret_begin_ns)
{
    for (unsigned i = 0; i < cluster->count; i++)
        kill(cluster->pids[i], SIGKILL);
    for (unsigned i = 0; i < cluster->count; i++) {
        waitpid(cluster->pids[i], NULL, 0);
        cluster->pids[i] = 0;
    }
    *ret_begin_ns = leat_clock_monotonic_ns();
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster_start_node(cluster, i))
            return 1;
    }
    return cluster_wait(options, cluster);
}

static void stop_node(pid_t pid, uint64_t end)
{
    while (waitpid(pid, NULL, WNOHANG) == 0) {
        if (leat_clock_monotonic_ns() > end) {
            kill(pid, SIGKILL);
            waitpid(pid, NULL, 0);
            return;
        }
        pause_ms(5);
    }
}

void cluster_stop_nodes(struct bench_cluster *cluster)
{
    uint64_t end = leat_clock_monotonic_ns() + CLUSTER_STOP_NS;
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster->pids[i] > 0)
            kill(cluster->pids[i], SIGTERM);
        if (cluster->pids[i] > 0)
            kill(cluster->pids[i], SIGCONT); /* one that was stopped */
    }
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster->pids[i] > 0)
            stop_node(cluster->pids[i], end);
        cluster->pids[i] = 0;
    }
}

double cluster_verify(struct bench_cluster *cluster, unsigned index, uint64_t log_bytes)
{
    char data[BENCH_PATH_BYTES + 32];
    snprintf(data, sizeof(data), "%s/data%u", cluster->directory, index + 1);
    uint64_t begin_ns = leat_clock_monotonic_ns();
    int status = child_wait(spawn(cluster, index, (const char *[]){"leat", "verify", data, NULL}));
    double seconds = (double)(leat_clock_monotonic_ns() - begin_ns) / 1e9;
    if (status != 0 && !bench_interrupted)
        fprintf(stderr, "logbench: leat verify failed: status %d\n", status);
    return status == 0 ? (double)log_bytes / seconds : 0;
}

double cluster_disk_number(const struct bench_cluster *cluster, unsigned index, const char *name)
{
    cJSON *root = cluster_status(cluster, index);
    cJSON *item = cJSON_GetObjectItem(cJSON_GetObjectItem(root, "disk"), name);
    double bytes = cJSON_IsNumber(item) ? item->valuedouble : -1;
    cJSON_Delete(root);
    return bytes;
}

double cluster_log_number(const struct bench_cluster *cluster, unsigned index, uint32_t log,
                          const char *name)
{
    cJSON *root = cluster_status(cluster, index);
    const cJSON *row = leat_json_row(root, "logs", "log", log);
    double value = row ? (double)leat_json_number(row, name) : -1;
    cJSON_Delete(root);
    return value;
}

double cluster_scrub(const struct bench_options *options, struct bench_cluster *cluster,
                     unsigned index, uint64_t log_bytes)
{
    struct bench_options hurried = *options;
    hurried.scrub_hurries = true;
    hurried.idle = "sleep";
    hurried.pace = NULL;
    hurried.no_pin = true;
    if (write_config(&hurried, cluster, index) || cluster_start_node(cluster, index))
        return 0;
    uint64_t begin_ns = 0, moved_ns = leat_clock_monotonic_ns();
    double first = 0, last = 0;
    while (last - first < (double)log_bytes && !bench_interrupted) {
        pause_ms(50);
        double bytes = cluster_disk_number(cluster, index, "scrubbed_bytes");
        uint64_t now_ns = leat_clock_monotonic_ns();
        if (now_ns - moved_ns > CLUSTER_READY_NS) {
            fprintf(stderr, "logbench: node %u does not scrub\n", index + 1);
            return 0;
        }
        if (bytes <= last)
            continue;
        last = bytes;
        moved_ns = now_ns;
        if (begin_ns == 0) {
            first = bytes;
            begin_ns = now_ns;
        }
    }
    return bench_interrupted ? 0 : (last - first) * 1e9 / (double)(moved_ns - begin_ns);
}

int cluster_start(const struct bench_options *options, struct bench_cluster *cluster)
{
    struct leat_uuid uuid;
    memset(cluster, 0, sizeof(*cluster));
    if (refuse_tmpfs(options) || leat_uuid_random(&uuid) != LEAT_OK)
        return 1;
    leat_uuid_format(&uuid, cluster->uuid);
    cluster->ipv4 = launch_ipv4(&uuid, strcmp(options->net, "udp") == 0, 0);
    cluster->lock = scratch_make(options, cluster->directory);
    if (cluster->lock < 0) {
        cluster->directory[0] = '\0';
        return 1;
    }
    cluster->count = options->founders > 0 ? options->founders : options->nodes;
    if (network_make(options, &cluster->network)) {
        cluster_stop(cluster);
        return 1;
    }
    cluster->switch_pid = options->has_switch ? switch_start(options, cluster) : 0;
    int failed = cluster->switch_pid < 0;
    for (unsigned i = 0; i < cluster->count && !failed && !bench_interrupted; i++) {
        progress(options, "cluster: node %u", i + 1);
        failed = make_node(options, cluster, i, NULL);
    }
    if (!failed) /* two of three elect one while the third still makes its files */
        failed = cluster_wait(options, cluster) || cluster_level(cluster);
    if (failed && !bench_interrupted) {
        fprintf(stderr, "logbench: the cluster did not come up\n");
        cluster_say_logs(cluster);
    }
    if (failed)
        cluster_stop(cluster);
    return failed;
}

void cluster_stop(struct bench_cluster *cluster)
{
    cluster_stop_nodes(cluster);
    if (cluster->switch_pid > 0)
        stop_node(cluster->switch_pid, 0);
    cluster->switch_pid = 0;
    network_close(&cluster->network);
    if (cluster->directory[0] == '\0')
        return;
    scratch_remove(cluster->directory, cluster->lock);
    cluster->directory[0] = '\0';
}
