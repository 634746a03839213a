/* SPDX-License-Identifier: Apache-2.0
 *
 * A private cluster of this build's leatd in a temporary directory: configured, formatted,
 * started, waited for, stopped; nothing of it is left.
 */
#include <cjson/cJSON.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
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

/* Beside this program, in the build's tools folder, or on the PATH. */
void cluster_program_path(const char *name, char *path, size_t path_bytes)
{
    static const char *const places[] = {"%s/%s", "%s/../tools/%s", "%s/../apps/keeper/%s"};
    char self[BENCH_PATH_BYTES] = "";
    ssize_t length = readlink("/proc/self/exe", self, sizeof(self) - 1);
    for (unsigned i = 0; length > 0 && i < sizeof(places) / sizeof(places[0]); i++) {
        char copy[BENCH_PATH_BYTES];
        memcpy(copy, self, sizeof(copy));
        snprintf(path, path_bytes, places[i], dirname(copy), name);
        if (access(path, X_OK) == 0)
            return;
    }
    snprintf(path, path_bytes, "%s", name);
}

/* Until the child has given up our signal handlers, a signal to it waits: ours would swallow it. */
static pid_t spawn(const char *const *arguments, const char *log_path,
                   const struct bench_network *network)
{
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid_t pid = fork();
    if (pid == 0) {
        signal(SIGINT, SIG_DFL);
        signal(SIGTERM, SIG_DFL);
        signal(SIGHUP, SIG_DFL);
        signal(SIGPIPE, SIG_DFL);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (pid != 0)
        return pid;
    bool entered = !network || network_enter(network);
    int reason = errno;
    prctl(PR_SET_PDEATHSIG, SIGTERM); /* no node outlives a logbench that was killed */
    int fd = open(log_path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (fd >= 0) {
        dup2(fd, STDOUT_FILENO);
        dup2(fd, STDERR_FILENO);
    }
    if (!entered) {
        dprintf(STDERR_FILENO, "cannot enter the network namespace: %s\n", strerror(reason));
        _exit(1);
    }
    execvp(arguments[0], (char *const *)(uintptr_t)arguments);
    _exit(127);
}

/* Returns its status. One that is interrupted is ended first: nothing may write where we remove. */
static int wait_for_end(pid_t pid)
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

/* Each run has loopback addresses of its own, so that two runs need no ports of their own. */
void cluster_udp_address(const struct bench_cluster *cluster, unsigned node_id,
                         char address[BENCH_ADDRESS_BYTES])
{
    unsigned long random = strtoul(cluster->uuid, NULL, 16);
    snprintf(address, BENCH_ADDRESS_BYTES, "127.%lu.%lu.%u", 1 + (random >> 8) % 254, random & 255,
             node_id);
}

static void write_network(FILE *file, const struct bench_options *options,
                          const struct bench_cluster *cluster, unsigned index)
{
    char address[BENCH_ADDRESS_BYTES];
    bool udp = strcmp(options->net, "udp") == 0;
    fputs("nodes:\n", file);
    for (unsigned id = 1; id <= cluster->count; id++) {
        cluster_udp_address(cluster, id, address);
        if (udp)
            fprintf(file, "  - {id: %u, ip: %s}\n", id, address);
        else
            fprintf(file, "  - {id: %u, ip: 10.77.0.%u}\n", id, id);
    }
    if (cluster->network.exists)
        fprintf(file, "net: {kind: %s, interface: leat%u}\n", options->net, index + 1);
    else if (udp && options->mtu_bytes > 0)
        fprintf(file, "net: {kind: udp, mtu: %u}\n", options->mtu_bytes);
    else
        fprintf(file, "net: {kind: %s}\n", udp ? "udp" : "memif, memif_dir: memif");
}

static int write_config(const struct bench_options *options, const struct bench_cluster *cluster,
                        unsigned index)
{
    char path[BENCH_PATH_BYTES + 32], memory[BENCH_PATH_BYTES];
    scratch_memory(cluster->directory, memory);
    snprintf(path, sizeof(path), "%s/node%u.yaml", cluster->directory, index + 1);
    FILE *file = fopen(path, "w");
    if (!file)
        return 1;
    fprintf(file, "cluster: %s\nnode: %u\n", cluster->uuid, index + 1);
    write_network(file, options, cluster, index);
    fprintf(file,
            "socket: %s\n"
            "storage: {data_dir: data%u, journal: %uMiB%s}\n"
            "memory: {arena_dir: %s, budget: 16GiB}\n"
            "worker: {count: %u, lcore: %d, trace: %s, idle: %s, pace: %s}\n"
            "default_log: {replicated: true}\n"
            "profile: %s\n",
            cluster->sockets[index], index + 1, journal_mib(options),
            options->scrub_hurries ? ", scrub: 64GiB" : "", memory, options->workers,
            place_node(options, index), options->trace ? "64MiB" : "0", place_idle(options),
            options->pace ? options->pace : "0", options->profile);
    if (options->encrypt)
        fprintf(file,
                "security: {ca: ca.crt, certificate: node%u.crt, key: node%u.key, rekey: %s}\n",
                index + 1, index + 1, options->rekey ? options->rekey : "600s");
    if (options->election_ms > 0) /* the measurement counts in them, and chooses leaders */
        fprintf(file, "raft: {election_timeout: [%ums, %ums]}\nplacement: {balance_after: 0}\n",
                options->election_ms, 2 * options->election_ms);
    if (options->founders > 0) /* the measurement chooses leaders, and wants empty nodes */
        fprintf(file, "placement: {rebuild_rate: %uMiB, balance_after: 0, mirror_idle: 100ms}\n",
                options->throttle_mib);
    return fclose(file) != 0;
}

/* `token` is NULL for a founder. */
static int format_node(const struct bench_cluster *cluster, unsigned index, const char *token)
{
    char program[BENCH_PATH_BYTES], config[BENCH_PATH_BYTES + 32], log[BENCH_PATH_BYTES + 32];
    cluster_program_path("leat", program, sizeof(program));
    snprintf(config, sizeof(config), "%s/node%u.yaml", cluster->directory, index + 1);
    snprintf(log, sizeof(log), "%s/node%u.log", cluster->directory, index + 1);
    const char *arguments[] = {program, "format", "--config", config, token ? "--join" : NULL,
                               token,   NULL};
    return wait_for_end(spawn(arguments, log, NULL)) != 0;
}

/* The first node's certificate comes with the CA. */
static int issue_certificate(const struct bench_cluster *cluster, unsigned index)
{
    char program[BENCH_PATH_BYTES], log[BENCH_PATH_BYTES + 32], id[16];
    cluster_program_path("leat", program, sizeof(program));
    snprintf(log, sizeof(log), "%s/node%u.log", cluster->directory, index + 1);
    snprintf(id, sizeof(id), "%u", index + 1);
    const char *init[] = {program,     "cert",        "init", "--dir", cluster->directory,
                          "--cluster", cluster->uuid, NULL};
    const char *issue[] = {program, "cert", "issue", "--dir", cluster->directory, id, NULL};
    return (index == 0 && wait_for_end(spawn(init, log, NULL)) != 0) ||
           wait_for_end(spawn(issue, log, NULL)) != 0;
}

int cluster_start_node(struct bench_cluster *cluster, unsigned index)
{
    char program[BENCH_PATH_BYTES], config[BENCH_PATH_BYTES + 32], log[BENCH_PATH_BYTES + 32];
    cluster_program_path("leatd", program, sizeof(program));
    snprintf(config, sizeof(config), "%s/node%u.yaml", cluster->directory, index + 1);
    snprintf(log, sizeof(log), "%s/node%u.log", cluster->directory, index + 1);
    const char *arguments[] = {program, "--config", config, NULL};
    cluster->pids[index] = spawn(arguments, log, &cluster->network);
    return cluster->pids[index] < 0;
}

static int make_node(const struct bench_options *options, struct bench_cluster *cluster,
                     unsigned index, const char *token)
{
    snprintf(cluster->sockets[index], sizeof(cluster->sockets[index]), "%s/node%u.sock",
             cluster->directory, index + 1);
    return (options->encrypt && issue_certificate(cluster, index)) ||
           write_config(options, cluster, index) || format_node(cluster, index, token) ||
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
    char *json = NULL;
    cJSON *root = leat_status(cluster->sockets[index], &json) == LEAT_OK ? cJSON_Parse(json) : NULL;
    free(json);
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
        cJSON *id = cJSON_GetObjectItem(log, "log");
        cJSON *role = cJSON_GetObjectItem(log, "role");
        cJSON *durable = cJSON_GetObjectItem(log, "durable");
        state.all_are_led &= cJSON_GetNumberValue(cJSON_GetObjectItem(log, "leader")) > 0;
        if (!id || id->valueint != (int)BENCH_LOG || !cJSON_IsString(role) ||
            !cJSON_IsNumber(durable))
            continue;
        state.answers = true;
        state.leads = strcmp(role->valuestring, "leader") == 0;
        state.durable = durable->valuedouble;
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
    static char net[16];
    char *json = NULL;
    int rc = leat_status(options->attach, &json);
    cJSON *root = rc == LEAT_OK ? cJSON_Parse(json) : NULL;
    const char *kind = cJSON_GetStringValue(cJSON_GetObjectItem(root, "net"));
    snprintf(net, sizeof(net), "%s", kind ? kind : "unknown");
    options->nodes = (unsigned)cJSON_GetArraySize(cJSON_GetObjectItem(root, "peers")) + 1;
    bool differs = root && options->net && strcmp(options->net, net) != 0;
    if (!root)
        fprintf(stderr, "logbench: %s: no node answers there (%s)\n", options->attach,
                leat_error_text(rc));
    if (differs)
        fprintf(stderr, "logbench: the node's port is %s, not %s: leave --net out\n", net,
                options->net);
    options->net = net;
    cJSON_Delete(root);
    free(json);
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

static FILE *open_log(const struct bench_cluster *cluster, unsigned index, long at, int whence)
{
    char path[BENCH_PATH_BYTES + 32];
    snprintf(path, sizeof(path), "%s/node%u.log", cluster->directory, index + 1);
    FILE *file = fopen(path, "r");
    if (file)
        fseek(file, at, whence);
    return file;
}

long cluster_said_bytes(const struct bench_cluster *cluster, unsigned index)
{
    FILE *file = open_log(cluster, index, 0, SEEK_END);
    if (!file)
        return 0;
    long bytes = ftell(file);
    fclose(file);
    return bytes;
}

void cluster_say_roles(const struct bench_cluster *cluster, unsigned index, long from_bytes)
{
    char line[512], before[512] = "";
    bool follows = false;
    FILE *file = open_log(cluster, index, from_bytes, SEEK_SET);
    if (!file)
        return;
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
    for (unsigned i = 0; i < cluster->count; i++) {
        char line[512], last[512] = "no output";
        FILE *file = open_log(cluster, i, 0, SEEK_SET);
        while (file && fgets(line, sizeof(line), file))
            memcpy(last, line, sizeof(last));
        if (file)
            fclose(file);
        last[strcspn(last, "\n")] = '\0';
        fprintf(stderr, "logbench: node %u said last: %s\n", i + 1, last);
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
    char program[BENCH_PATH_BYTES], data[BENCH_PATH_BYTES + 32], log[BENCH_PATH_BYTES + 32];
    cluster_program_path("leat", program, sizeof(program));
    snprintf(data, sizeof(data), "%s/data%u", cluster->directory, index + 1);
    snprintf(log, sizeof(log), "%s/verify.log", cluster->directory);
    const char *arguments[] = {program, "verify", data, NULL};
    uint64_t begin_ns = leat_clock_monotonic_ns();
    int status = wait_for_end(spawn(arguments, log, NULL));
    double seconds = (double)(leat_clock_monotonic_ns() - begin_ns) / 1e9;
    if (status != 0 && !bench_interrupted)
        fprintf(stderr, "logbench: leat verify failed: status %d\n", status);
    return status == 0 ? (double)log_bytes / seconds : 0;
}

double cluster_scrubbed_bytes(const struct bench_cluster *cluster, unsigned index)
{
    cJSON *root = cluster_status(cluster, index);
    cJSON *item = cJSON_GetObjectItem(cJSON_GetObjectItem(root, "disk"), "scrubbed_bytes");
    double bytes = cJSON_IsNumber(item) ? item->valuedouble : -1;
    cJSON_Delete(root);
    return bytes;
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
        double bytes = cluster_scrubbed_bytes(cluster, index);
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
    int failed = 0;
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
    network_close(&cluster->network);
    if (cluster->directory[0] == '\0')
        return;
    scratch_remove(cluster->directory, cluster->lock);
    cluster->directory[0] = '\0';
}
