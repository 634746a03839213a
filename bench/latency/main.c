/* SPDX-License-Identifier: Apache-2.0
 *
 * bench/latency: the options and the temporary directories. The nodes are never stopped, so they
 * run in a child process. The parent removes the directories, however the child ends.
 */
#include <getopt.h>
#include <malloc.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/layout/base_frame.h"
#include "latency.h"
#include "launch.h"

static const char usage[] =
    "usage: latency [--rounds N] [--json]\n"
    "       latency --count [--logs N [--all]] [--trace FILE] [--json]\n"
    "Times a lone append and a lone call on three nodes in one process.\n"
    "  --rounds N    how often each window is timed (default: 15)\n"
    "  --count       count the instructions of an append and of an idle pass\n"
    "  --logs N      count the passes with a due timer instead, on one node with N logs\n"
    "  --all         count each of those passes, not a sample; this can take minutes\n"
    "  --trace FILE  write the counted addresses, for bench/latency/functions.py\n"
    "  --json        print one JSON object\n"
    "The cluster is made in $TMPDIR or /var/tmp, and in /dev/shm.\n";

static _Noreturn void refuse(const char *why)
{
    fprintf(stderr, "latency: %s\n%s", why, usage);
    exit(2);
}

static unsigned read_number(const char *option, unsigned least, unsigned most)
{
    char *end, why[160];
    unsigned long number = strtoul(optarg, &end, 10);
    if (*end == 0 && number >= least && number <= most)
        return (unsigned)number;
    snprintf(why, sizeof(why), "%s is '%.40s', expected %u to %u", option, optarg, least, most);
    refuse(why);
}

static void read_options(int count, char **words, struct options *options)
{
    static const struct option known[] = {
        {"count", no_argument, NULL, 'c'},       {"json", no_argument, NULL, 'j'},
        {"all", no_argument, NULL, 'a'},         {"help", no_argument, NULL, 'h'},
        {"logs", required_argument, NULL, 'l'},  {"rounds", required_argument, NULL, 'r'},
        {"trace", required_argument, NULL, 't'}, {0}};
    for (int letter; (letter = getopt_long(count, words, "", known, NULL)) != -1;) {
        switch (letter) {
        case 'c':
            options->counts = true;
            break;
        case 'j':
            options->json = true;
            break;
        case 'a':
            options->steps_all = true;
            break;
        case 'l':
            options->log_count = read_number("--logs", 2, LEAT_LOGS_MAX);
            break;
        case 'r':
            options->round_count = read_number("--rounds", 1, ROUNDS_MAX);
            break;
        case 't':
            options->trace_path = optarg;
            break;
        case 'h':
            fputs(usage, stdout);
            exit(0);
        default:
            refuse("an option is not valid");
        }
    }
    if (optind < count)
        refuse("it takes no operands");
    if (!options->counts && (options->log_count > 0 || options->trace_path))
        refuse("--logs and --trace need --count");
    if (options->steps_all && options->log_count == 0)
        refuse("--all needs --logs");
}

/* The first and the last that this process may use. */
static void choose_cpus(struct options *options)
{
    cpu_set_t set;
    if (sched_getaffinity(0, sizeof(set), &set) != 0)
        fail("cannot read the CPU affinity: %m");
    options->cpus[0] = -1;
    for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
        if (!CPU_ISSET((unsigned)cpu, &set))
            continue;
        options->cpus[0] = options->cpus[0] < 0 ? cpu : options->cpus[0];
        options->cpus[1] = cpu;
    }
    if (!options->counts && options->cpus[0] == options->cpus[1])
        fail("timing needs two CPUs, and this process has one; --count works with one");
}

static void make_directories(struct options *options)
{
    const char *parent = getenv("TMPDIR");
    parent = parent && parent[0] ? parent : "/var/tmp";
    snprintf(options->directory, PATH_BYTES, "%s/latency-XXXXXX", parent);
    if (!mkdtemp(options->directory))
        fail("cannot make a directory in %s: %m; set TMPDIR", parent);
    snprintf(options->memory_directory, PATH_BYTES, "/dev/shm%s", strrchr(options->directory, '/'));
    if (mkdir(options->memory_directory, 0700) != 0) {
        rmdir(options->directory);
        fail("cannot make %s", options->memory_directory);
    }
}

static _Noreturn void measure(const struct options *options)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    mallopt(M_ARENA_MAX, 1); /* as leatd does */
    setenv("XDG_STATE_HOME", options->directory, 1);
    signal(SIGPIPE, SIG_IGN);
    (void)clock_now_ns();
    profile_open(options->trace_path);
    report_begin(options->json);
    if (!options->counts)
        timing_run(options);
    else if (options->log_count == 0)
        count_append(options);
    else
        count_timers(options);
    profile_close();
    report_end();
    _exit(0);
}

static void show_node_logs(const struct options *options)
{
    for (unsigned id = 1; id <= NODES_MAX; id++) {
        char path[PATH_BYTES + 16], line[512];
        snprintf(path, sizeof(path), "%s/%u.log", options->directory, id);
        if (access(path, R_OK) == 0)
            fprintf(stderr, "node %u: %s\n", id, launch_last_line(path, line, sizeof(line)));
    }
}

int main(int count, char **words)
{
    struct options options = {.round_count = 15};
    sigset_t ends, before;
    int number = 0, status = 1;
    read_options(count, words, &options);
    choose_cpus(&options);
    sigemptyset(&ends);
    sigaddset(&ends, SIGCHLD);
    sigaddset(&ends, SIGHUP);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGTERM);
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL, .sa_flags = SA_NOCLDSTOP}, NULL);
    sigprocmask(SIG_BLOCK, &ends, &before);
    make_directories(&options);
    pid_t child = launch_fork(SIGKILL);
    if (child == 0) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        measure(&options);
    }
    if (child > 0) {
        sigwait(&ends, &number);
        kill(child, SIGKILL);
        waitpid(child, &status, 0);
    } else {
        perror("latency: cannot fork");
    }
    if (number == SIGCHLD && WIFSIGNALED(status))
        fprintf(stderr, "latency: %s\n", strsignal(WTERMSIG(status)));
    if (number == SIGCHLD && status != 0)
        show_node_logs(&options);
    launch_remove_tree(options.memory_directory);
    launch_remove_tree(options.directory);
    return status == 0 ? 0 : 1;
}
