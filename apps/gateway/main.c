/* SPDX-License-Identifier: Apache-2.0
 *
 * A gateway's start, its turn and its shutdown. The turn runs before the loop sleeps: it gives
 * input to the program, lets it append its batch, steps the services and sends the output.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/system/http.h"
#include "base/system/spool.h"
#include "gateway_private.h"

#define ATTACH_TRIES 12 /* of 5 s each: the node may be starting too */

static struct leat_host *host;
static uv_prepare_t turn;
static uv_poll_t host_watcher;
static uv_timer_t wake_timer, tick_timer;
static uv_signal_t signals[3];
static bool is_watching, is_started, is_ready, wants_turn;
static int followers;

struct leat_host *gateway_host(void)
{
    return host;
}

void gateway_follow(int change)
{
    followers += change;
}

void gateway_wake(void)
{
    wants_turn = true;
}

void gateway_ready(void)
{
    if (is_ready || gateway_ending.wants_stop)
        return;
    is_ready = true;
    if (!connections_listen()) {
        gateway_ending.exit_code = GATEWAY_EXIT_FAILED;
        gateway_ending.wants_stop = true;
        return;
    }
    health_start();
    struct gateway_address address = gateway_local_address(NULL);
    /* Under a service manager, stdout is the same pipe as stderr, and may be full. */
    if (poll(&(struct pollfd){.fd = STDOUT_FILENO, .events = POLLOUT}, 1, 0) != 0)
        printf(strchr(address.host, ':') ? "%s: ready at [%s]:%u\n" : "%s: ready at %s:%u\n",
               gateway_program->name, address.host, address.port);
    (void)fflush(stdout);
    (void)sd_notify(0, "READY=1");
}

/* ---- the loop ---- */

static void on_wake(uv_timer_t *timer)
{
    (void)timer; /* the turn follows */
}

static void on_host_event(uv_poll_t *watcher, int status, int events)
{
    (void)watcher, (void)events;
    if (status != 0) /* libuv has stopped the watcher */
        gateway_fail("cannot poll the connection to the node: %s", uv_strerror(status));
}

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
    logs_tick();
    refusals_tick();
    health_tick();
    connections_sweep();
    leat_http_run();
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)handle;
    if (number != SIGHUP)
        gateway_ending.wants_stop = true;
    else if (gateway_has_tls() && tls_load())
        gateway_say("reloaded the certificate");
}

static void shut_down(void)
{
    (void)sd_notify(0, "STOPPING=1");
    gateway_ending.wants_stop = true;
    connections_stop();
    metrics_stop();
    if (is_started)
        gateway_program->stop();
    uv_close((uv_handle_t *)&turn, NULL);
    uv_close((uv_handle_t *)&host_watcher, NULL);
    uv_close((uv_handle_t *)&wake_timer, NULL);
    uv_close((uv_handle_t *)&tick_timer, NULL);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        uv_unref((uv_handle_t *)&signals[i]); /* a second signal must not cut the shutdown short */
}

static void serve(void)
{
    connections_serve();
    if (gateway_program->flush)
        gateway_program->flush();
}

static void on_turn(uv_prepare_t *handle)
{
    (void)handle;
    serve();
    int wait_ms = leat_host_step(host);
    serve();
    connections_send();
    if (gateway_ending.wants_stop && (!gateway_program->finish || gateway_program->finish())) {
        shut_down();
        return;
    }
    bool watches = followers > 0 || !leat_host_is_idle(host);
    if (watches && !is_watching)
        (void)uv_poll_start(&host_watcher, UV_READABLE, on_host_event);
    else if (!watches && is_watching)
        (void)uv_poll_stop(&host_watcher);
    is_watching = watches;
    if (wants_turn || connections_are_due() || leat_host_is_due(host))
        wait_ms = 0;
    wants_turn = false;
    (void)uv_timer_start(&wake_timer, on_wake, (uint64_t)wait_ms, 0);
}

static void loop_run(void)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    uv_loop_t *loop = gateway_loop();
    (void)uv_prepare_init(loop, &turn);
    (void)uv_poll_init(loop, &host_watcher, leat_host_fd(host));
    (void)uv_timer_init(loop, &wake_timer);
    (void)uv_timer_init(loop, &tick_timer);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        (void)uv_signal_init(loop, &signals[i]);
        (void)uv_signal_start(&signals[i], on_signal, numbers[i]);
    }
    uv_update_time(loop);
    (void)uv_timer_start(&tick_timer, on_tick, GATEWAY_TICK_MS, GATEWAY_TICK_MS);
    if (is_started) {
        (void)uv_prepare_start(&turn, on_turn);
    } else {
        gateway_ending.exit_code = GATEWAY_EXIT_FAILED;
        shut_down();
    }
    (void)uv_run(loop, UV_RUN_DEFAULT);
}

/* ---- starting ---- */

/* The lock lasts until the process ends. */
static bool dir_lock(const char *dir)
{
    (void)mkdir(dir, 0700);
    int descriptor = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor >= 0 && flock(descriptor, LOCK_EX | LOCK_NB) == 0)
        return true;
    gateway_say("cannot use --dir %s: %s", dir,
                errno == EWOULDBLOCK ? "another gateway uses it" : strerror(errno));
    return false;
}

static bool host_open(int tries)
{
    int rc = LEAT_ENONODE;
    for (int i = 0; i < tries && (rc == LEAT_ENONODE || rc == LEAT_EDEADLINE); i++) {
        if (i == 1)
            gateway_say("waiting for the node at %s: start it, or give another --socket",
                        gateway_socket());
        rc = leat_host_open(gateway_socket(), &host);
    }
    if (rc != LEAT_OK)
        gateway_say("cannot attach to %s: %s", gateway_socket(), leat_error_text(rc));
    return rc == LEAT_OK && users_open(host) == LEAT_OK;
}

/* Until the loop runs, the gateway only waits, and has no clients to finish with. */
static void on_early_signal(int number)
{
    (void)number;
    _exit(0);
}

static int gateway_run(void)
{
    struct rlimit files;
    leat_stderr_start();
    (void)signal(SIGTERM, on_early_signal);
    (void)signal(SIGINT, on_early_signal);
    (void)signal(SIGHUP, SIG_IGN);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    if (!tls_load() || (gateway_program->needs_dir && !dir_lock(gateway_dir())) ||
        !host_open(ATTACH_TRIES))
        return GATEWAY_EXIT_FAILED;
    if (gateway_requires_tls() && users_count() == 0) {
        gateway_say("--listen is beyond loopback, which needs TLS and users: run `%s user add "
                    "NAME`, or give --allow-insecure",
                    gateway_program->name);
        return GATEWAY_EXIT_USAGE;
    }
    /* The program's start may announce that it is ready, so every port must be open before. */
    is_started = connections_bind() && metrics_start() && gateway_program->start() == 0;
    loop_run();
    return gateway_ending.exit_code;
}

int gateway_main(const struct gateway_program *program, int argc, char **argv)
{
    gateway_program = program;
    int code = options_parse(argc, argv);
    if (code >= 0)
        return code;
    (void)signal(SIGPIPE, SIG_IGN);
    if (gateway_settings.word_count == 0)
        code = gateway_run();
    else
        code = host_open(1) ? user_command(host) : GATEWAY_EXIT_FAILED;
    leat_host_close(host);
    refusals_end();
    logs_release();
    tls_unload();
    return code;
}
