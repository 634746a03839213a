/* SPDX-License-Identifier: Apache-2.0
 *
 * A private node that holds one service of a backup, for the length of a replay. See service.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launch.h"
#include "service/service.h"
#include "store/system.h"

#define START_NS (60 * SECOND)
#define GRACE_NS (2 * SECOND)
#define LOOK_US  5000u

int scratch_wait(pid_t child)
{
    int status = W_EXITCODE(CLI_FAILED, 0);
    uint64_t kill_ns = 0;
    while (child > 0 && waitpid(child, &status, WNOHANG) == 0) {
        if (cli_interrupted && system_now_ns() > kill_ns) {
            kill(child, kill_ns == 0 ? SIGTERM : SIGKILL);
            kill_ns = system_now_ns() + GRACE_NS;
        }
        usleep(LOOK_US);
    }
    return status;
}

static const char *path_of(const struct scratch *scratch, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%.16s", scratch->directory, name);
    return path;
}

static bool directory_make(char *path, size_t bytes, const char *parent)
{
    (void)snprintf(path, bytes, "%s/leat-replay-XXXXXX", parent);
    if (!mkdtemp(path))
        path[0] = 0;
    return path[0] != 0;
}

static bool config_write(struct scratch *scratch, const char *path)
{
    struct leat_uuid cluster;
    char uuid[LEAT_UUID_TEXT_BYTES];
    FILE *file = leat_uuid_random(&cluster) == LEAT_OK ? fopen(path, "wxe") : NULL;
    if (!file)
        return false;
    uint32_t ip = launch_ipv4(&cluster, true, 1);
    leat_uuid_format(&cluster, uuid);
    (void)snprintf(scratch->socket, sizeof(scratch->socket), "%s/node.sock", scratch->memory);
    (void)fprintf(file,
                  "cluster: %s\nnode: 1\nnodes: [{id: 1, ip: 127.%u.%u.%u}]\nsocket: %s\n"
                  "net: {kind: udp}\nworker: {idle: block}\nmemory: {arena_dir: %s/arenas}\n"
                  "storage: {data_dir: data, journal: 32MiB}\n"
                  "default_log: {segment: 4MiB, arena: 16MiB}\nraft: {window: 4MiB}\n",
                  uuid, ip >> 16 & 255u, ip >> 8 & 255u, ip & 255u, scratch->socket,
                  scratch->memory);
    return fclose(file) == 0;
}

static bool leave_terminals_group(const void *context)
{
    (void)context;
    return setpgid(0, 0) == 0;
}

/* Its output replaces the file `log`. It gets no Ctrl-C, which may be meant for a debugger. */
static pid_t program_start(const char **words, const char *log)
{
    const struct launch launch = {.words = words,
                                  .remedy = "install leat and leatd side by side",
                                  .output =
                                      open(log, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600),
                                  .death_signal = SIGKILL,
                                  .prepare = leave_terminals_group};
    if (launch.output < 0)
        return -1;
    pid_t child = launch_spawn(&launch);
    close(launch.output);
    return child;
}

static int program_fail(int exit_code, const char *what, const char *log)
{
    char line[2048];
    if (cli_interrupted)
        return CLI_INTERRUPTED;
    const char *last = launch_last_line(log, line, sizeof(line));
    cJSON *failure = leat_json_parse(last);
    (void)cli_fail(exit_code, exit_code == CLI_DAMAGE ? LEAT_ECORRUPT : LEAT_ESYSTEM,
                   "service replay: cannot %s: %s", what,
                   failure ? cli_json_string(failure, "text") : last);
    cJSON_Delete(failure);
    return exit_code;
}

static int tool_run(const struct scratch *scratch, const char **words, const char *what)
{
    char log[PATH_MAX];
    int status = scratch_wait(program_start(words, path_of(scratch, "leat.log", log)));
    return status == 0 ? CLI_OK
                       : program_fail(WEXITSTATUS(status) == CLI_DAMAGE ? CLI_DAMAGE : CLI_FAILED,
                                      what, log);
}

static int node_start(struct scratch *scratch, const char *config)
{
    char log[PATH_MAX];
    uint64_t deadline_ns = system_now_ns() + START_NS;
    size_t count;
    scratch->node = program_start((const char *[]){"leatd", "--config", config, NULL},
                                  path_of(scratch, "node.log", log));
    while (scratch->node > 0 && !cli_interrupted && system_now_ns() < deadline_ns) {
        if (leat_logs(scratch->socket, NULL, 0, &count) == LEAT_OK)
            return CLI_OK;
        if (waitpid(scratch->node, NULL, WNOHANG) != 0)
            scratch->node = 0;
        usleep(LOOK_US);
    }
    return program_fail(CLI_FAILED, "start a private node", log);
}

int scratch_restore(struct scratch *scratch, const char *name, const char *backup,
                    const char *key_file)
{
    char config[PATH_MAX];
    const char *parent = getenv("TMPDIR");
    parent = parent && parent[0] ? parent : "/var/tmp";
    if (!directory_make(scratch->directory, sizeof(scratch->directory), parent) ||
        !directory_make(scratch->memory, sizeof(scratch->memory), "/dev/shm") ||
        !config_write(scratch, path_of(scratch, "node.yaml", config)))
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM,
                        "service replay: cannot create files in %s ($TMPDIR) and /dev/shm: %s",
                        parent, strerror(errno));
    const char *format[] = {"leat", "format", "--config", config, NULL};
    const char *restore[] = {"leat",
                             "restore",
                             backup,
                             "--service",
                             name,
                             "--no-retention",
                             "--replicas=1",
                             "--json",
                             "--socket",
                             scratch->socket,
                             key_file ? "--key-file" : NULL,
                             key_file,
                             NULL};
    int exit_code = tool_run(scratch, format, "create a private node in $TMPDIR");
    if (exit_code == CLI_OK)
        exit_code = node_start(scratch, config);
    return exit_code == CLI_OK ? tool_run(scratch, restore, "load the backup into $TMPDIR")
                               : exit_code;
}

void scratch_end(const struct scratch *scratch)
{
    if (scratch->node > 0 && kill(scratch->node, SIGKILL) == 0)
        (void)scratch_wait(scratch->node);
    if (scratch->directory[0])
        (void)launch_remove_tree(scratch->directory);
    if (scratch->memory[0])
        (void)launch_remove_tree(scratch->memory);
}
