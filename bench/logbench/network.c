/* SPDX-License-Identifier: Apache-2.0
 *
 * The private network of --local with --net af_packet or af_xdp: a network namespace with a bridge
 * and one veth pair for each node. Only the nodes enter it. Without root it lies in a user
 * namespace. It has no name, and ends when its descriptors are closed and the nodes have ended.
 * Tests: tests/bench/test_logbench.py.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bench.h"

/* $0 is the number of nodes, and $1 what joins their ports. DPDK names an af_packet fanout group by
 * the process id xor the interface's index, so near indexes would collide. */
static const char network_script[] =
    "PATH=$PATH:/usr/sbin:/sbin\n"
    "up() { echo \"link set $1 addrgenmode none\"; echo \"link set $* up\"; }\n"
    "{ echo 'link add br0 type bridge'; up br0\n"
    "  for n in $(seq \"$0\"); do\n"
    "    echo \"link add leat$n index $((n * 4096)) type veth peer name port$n\"\n"
    "    up port$n $1; up leat$n\n"
    "  done\n"
    "} | ip -batch -\n";

static bool write_text(const char *path, const char *text)
{
    ssize_t length = (ssize_t)strlen(text);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool written = fd >= 0 && write(fd, text, (size_t)length) == length;
    if (fd >= 0)
        close(fd);
    return written;
}

static bool network_unshare(void)
{
    char uid_map[32], gid_map[32];
    if (geteuid() == 0)
        return unshare(CLONE_NEWNET) == 0;
    snprintf(uid_map, sizeof(uid_map), "0 %u 1", (unsigned)geteuid());
    snprintf(gid_map, sizeof(gid_map), "0 %u 1", (unsigned)getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 &&
           write_text("/proc/self/setgroups", "deny") &&
           write_text("/proc/self/uid_map", uid_map) && write_text("/proc/self/gid_map", gid_map);
}

/* In the child. It stops itself so that the parent can open its namespaces. */
static _Noreturn void network_build(unsigned node_count, bool has_bridge)
{
    char count[12];
    snprintf(count, sizeof(count), "%u", node_count);
    if (!network_unshare()) {
        dprintf(STDERR_FILENO, "logbench: cannot create a network namespace: %s\n",
                strerror(errno));
        _exit(1);
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    raise(SIGSTOP);
    execl("/bin/sh", "sh", "-c", network_script, count, has_bridge ? "master br0" : "",
          (char *)NULL);
    _exit(127);
}

static int open_namespace(pid_t pid, const char *kind)
{
    char path[48];
    snprintf(path, sizeof(path), "/proc/%ld/ns/%s", (long)pid, kind);
    return open(path, O_RDONLY | O_CLOEXEC);
}

static int wait_status(pid_t pid, int options)
{
    int status = 1;
    while (waitpid(pid, &status, options) < 0 && errno == EINTR)
        continue;
    return status;
}

int network_make(const struct bench_options *options, struct bench_network *network)
{
    *network = (struct bench_network){.exists = false};
    if (strcmp(options->net, "af_packet") != 0 && strcmp(options->net, "af_xdp") != 0)
        return 0;
    if (strcmp(options->net, "af_xdp") == 0 && geteuid() != 0) {
        fprintf(stderr, "logbench: --net af_xdp needs root: run it as root, or use --net udp\n");
        return 1;
    }
    pid_t pid = fork();
    if (pid == 0)
        network_build(options->nodes, !options->has_switch);
    int status = pid > 0 ? wait_status(pid, WUNTRACED) : 1;
    if (WIFSTOPPED(status)) {
        network->exists = true;
        network->net = open_namespace(pid, "net");
        network->user = geteuid() == 0 ? -1 : open_namespace(pid, "user");
        kill(pid, SIGCONT);
        if (wait_status(pid, 0) == 0 && network->net >= 0)
            return 0;
    }
    network_close(network);
    fprintf(stderr,
            "logbench: --net %s needs a network namespace, a bridge, veth and the ip command: run "
            "it as root, or use --net udp\n",
            options->net);
    return 1;
}

bool network_enter(const void *bench_network)
{
    const struct bench_network *network = bench_network;
    return !network->exists || ((network->user < 0 || setns(network->user, CLONE_NEWUSER) == 0) &&
                                setns(network->net, CLONE_NEWNET) == 0);
}

void network_close(struct bench_network *network)
{
    if (network->exists && network->net >= 0)
        close(network->net);
    if (network->exists && network->user >= 0)
        close(network->user);
    network->exists = false;
}
