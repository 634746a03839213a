/* SPDX-License-Identifier: Apache-2.0
 *
 * See echo.h.
 */
#include "echo.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/layout/membership.h"
#include "leat/cluster.h"
#include "leat/server.h"
#include "leat/topic.h"
#include "parts.h"

/* The service has no state, so its snapshots are empty. They let the commands be trimmed. */
static int serve(const struct echo *echo, double spin_seconds, int ready)
{
    char why[512] = "";
    const struct leat_server_options options = {.size = sizeof(options),
                                                .socket = echo->socket,
                                                .name = echo->name,
                                                .spin_ns = (uint64_t)(spin_seconds * 1e9),
                                                .explanation = why,
                                                .explanation_bytes = sizeof(why)};
    struct leat_server *server;
    struct leat_input input;
    int rc = leat_server_open(&options, &server);
    if (rc != LEAT_OK) {
        (void)fprintf(stderr, "logbench: the echo: %s\n", why[0] ? why : leat_error_text(rc));
        return 1;
    }
    while (leat_server_next(server, UINT64_MAX, &input) >= 0) {
        const struct leat_action reply = {
            .kind = LEAT_ACT_REPLY, .data = input.data, .length = input.length};
        if (input.kind == LEAT_INPUT_COMMAND)
            (void)leat_server_act(server, &reply); /* the caller gets any error */
        if (input.kind == LEAT_INPUT_ROLE && input.code != LEAT_SERVER_LOADING && ready >= 0) {
            (void)!write(ready, "", 1);
            close(ready);
            ready = -1;
        }
    }
    (void)fprintf(stderr, "logbench: the echo: %s\n", (const char *)input.data);
    return 1;
}

static int process_start(struct echo *echo, double spin_seconds)
{
    int ready[2];
    char byte;
    if (pipe(ready) != 0)
        return bench_fail("the echo's process", LEAT_ESYSTEM);
    echo->pid = launch_fork(SIGKILL);
    if (echo->pid == 0) {
        setpgid(0, 0); /* Ctrl-C ends the callers first */
        close(ready[0]);
        _exit(serve(echo, spin_seconds, ready[1]));
    }
    close(ready[1]);
    bool is_ready = !bench_interrupted && read(ready[0], &byte, 1) == 1;
    close(ready[0]);
    return echo->pid < 0 ? bench_fail("the echo's process", LEAT_ESYSTEM) : !is_ready;
}

int echo_start(struct echo *echo, const char *socket, bool is_remote, double spin_seconds)
{
    char *output;
    *echo = (struct echo){.socket = socket};
    deployed_name(echo->name);
    const char *words[] = {"leat",
                           "service",
                           "create",
                           echo->name,
                           "--socket",
                           socket,
                           "--retention-bytes=512MiB",
                           "--output-retention-bytes=512MiB",
                           is_remote ? "--allow=everyone:invoke" : NULL,
                           NULL};
    int status = deployed_run_leat(words, &output);
    if (status != 0) {
        progress_clear();
        (void)fprintf(stderr, "logbench: cannot create the echo: %s", output ? output : "\n");
    }
    free(output);
    return status != 0 || bench_interrupted || process_start(echo, spin_seconds);
}

int echo_lead_here(const struct echo *echo)
{
    static const char *const suffixes[] = {"in", "out"};
    for (unsigned i = 0; i < 2; i++) {
        char name[DEPLOYED_NAME_BYTES + 8];
        struct leat_log_entry entry;
        (void)snprintf(name, sizeof(name), "%s.%s.0", echo->name, suffixes[i]);
        int rc = leat_log_find(echo->socket, name, &entry);
        if (rc != LEAT_OK)
            return bench_fail(name, rc);
        if (deployed_has_replica(echo->socket, entry.log) &&
            deployed_lead_here(echo->socket, entry.log))
            return 1;
    }
    return 0;
}

/* Creation and deletion both begin with NAME.in, and end with NAME.ctl. */
static bool is_gone(const struct echo *echo)
{
    static const char *const suffixes[] = {"in", "ctl"};
    for (unsigned i = 0; i < 2; i++) {
        char name[DEPLOYED_NAME_BYTES + 8];
        struct leat_topic_info topic = {.size = sizeof(topic)};
        (void)snprintf(name, sizeof(name), "%s.%s", echo->name, suffixes[i]);
        if (leat_topic_describe(echo->socket, name, &topic, NULL, 0) != LEAT_ENOTFOUND)
            return false;
    }
    return true;
}

int echo_stop(struct echo *echo)
{
    const char *words[] = {"leat",  "service",  "rm",         echo->name,
                           "--yes", "--socket", echo->socket, NULL};
    char *output = NULL;
    if (echo->pid > 0)
        kill(echo->pid, SIGKILL);
    while (echo->pid > 0 && waitpid(echo->pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    bool is_left = echo->name[0] && deployed_run_leat(words, &output) != 0 && !is_gone(echo);
    if (is_left)
        (void)fprintf(stderr, "%slogbench: the service %s may be left: run leat service rm %s\n",
                      output ? output : "", echo->name, echo->name);
    free(output);
    *echo = (struct echo){0};
    return is_left;
}

int echo_run(const struct bench_options *options)
{
    struct echo echo;
    int failed = echo_start(&echo, options->attach, true, options->call.spin_seconds);
    if (!failed) {
        printf("%s\n", echo.name);
        failed = fflush(stdout) != 0;
    }
    if (!failed && !options->quiet)
        (void)fprintf(stderr,
                      "logbench: serving until Ctrl-C, which deletes the service. On another "
                      "host, run:\n  logbench call --gateways HOST:PORT --service %s --size 64\n",
                      echo.name);
    while (!failed && !bench_interrupted) {
        if (waitpid(echo.pid, NULL, WNOHANG) == echo.pid) {
            (void)fprintf(stderr, "logbench: the echo's process has ended\n");
            echo.pid = 0;
            failed = 1;
        }
        usleep(BENCH_LOOK_NS / 1000);
    }
    if (echo_stop(&echo) || failed)
        return 1;
    bench_interrupted = 0; /* a signal is its regular end */
    return 0;
}
