/* SPDX-License-Identifier: Apache-2.0
 *
 * Clients that call a service. Each is a thread with one caller and its share of the sessions.
 *
 * A session has --in-flight places, and a call needs a free one. Free places wait in one queue, so
 * the sessions take turns. At a fixed rate, a call's latency counts from when it was due, however
 * long it waited for a place. In a closed loop, it counts from when its place became free.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "call.h"
#include "cpu.h"
#include "dataplane/clock.h"
#include "intervals.h"
#include "leat/caller.h"
#include "parts.h"

#define BATCH         256u
#define RETRY_NS      100000u /* after a caller had no room */
#define EARLY_NS      60000u  /* a client wakes so long before a call is due, and then polls */
#define LIBRARY_CALLS 4096u   /* the library's default of in_flight_max */

struct place {
    uint32_t session;
    uint64_t free_ns;
};

struct sent_call {
    uint64_t due_ns;
    size_t line;
};

/* What the clients share. The main thread writes the times, and then releases `has_begun`. */
struct load {
    const struct bench_options *options;
    const char *socket, *service;
    const struct input *commands;
    uint64_t base_ns, began_ns, stop_ns;
    atomic_uint ready; /* clients that have their sessions, and have not ended */
    atomic_bool has_begun, has_failed;
};

struct client {
    struct load *load;
    uint32_t number;
    pthread_t thread;
    struct leat_caller *caller;
    int64_t *handles; /* of its sessions */
    uint32_t session_count;
    struct sent_call *sent; /* in_flight for each session, by the call's number */
    struct place *places;   /* a ring of the free ones */
    uint32_t place_count, first_place, free_places;
    uint64_t started, in_flight;
    struct interval_recorder recorder;
    struct call_result result;
};

/* Only the first client that fails says why. Returns false. */
static bool client_fail(struct client *client, const char *what, const char *why)
{
    if (!atomic_exchange(&client->load->has_failed, true) && !bench_interrupted) {
        progress_clear();
        (void)fprintf(stderr, "logbench: %s: %s\n", what, why);
    }
    return false;
}

static bool must_end(const struct load *load)
{
    return bench_interrupted || atomic_load_explicit(&load->has_failed, memory_order_relaxed);
}

/* A service chooses the bytes of a reason. */
static void reason_put(char text[CALL_REASON_BYTES], size_t line, const struct leat_reply *reply)
{
    const bool is_given = reply->length > 0;
    const uint8_t *bytes = is_given ? reply->data : (const void *)leat_error_text(reply->error);
    const size_t length = is_given ? reply->length : strlen((const char *)bytes);
    size_t at = line > 0 ? (size_t)snprintf(text, CALL_REASON_BYTES, "line %zu: ", line) : 0;
    for (size_t i = 0; i < length && at + 5 <= CALL_REASON_BYTES; i++)
        at += (size_t)snprintf(text + at, 5, bytes[i] >= ' ' && bytes[i] <= '~' ? "%c" : "\\x%02x",
                               bytes[i]);
}

/* ---- sessions ---- */

static bool caller_open(struct client *client)
{
    const struct bench_options *options = client->load->options;
    const struct bench_call_options *call = &options->call;
    char why[1024] = "";
    const struct leat_caller_remote_options remote = {
        .base = {.size = sizeof(remote),
                 .flags = LEAT_CALLER_SESSIONS | (call->is_direct ? LEAT_CALLER_DIRECT : 0) |
                          (call->has_tls ? LEAT_CALLER_TLS : 0),
                 .socket = client->load->socket,
                 .name = client->load->service,
                 .timeout_ns = (uint64_t)(call->timeout_seconds * 1e9),
                 .spin_ns = (uint64_t)(call->spin_seconds * 1e9),
                 .in_flight_max =
                     options->in_flight > LIBRARY_CALLS ? options->in_flight : LIBRARY_CALLS,
                 .explanation = why,
                 .explanation_bytes = sizeof(why)},
        .gateways = call->gateways,
        .user = call->user,
        .password = call->password,
        .ca_file = call->ca_file};
    int rc = leat_caller_open(&remote.base, &client->caller, NULL);
    return rc == LEAT_OK ||
           client_fail(client, "cannot call the service", why[0] ? why : leat_error_text(rc));
}

static bool open_fail(struct client *client, const struct leat_reply *reply)
{
    char why[CALL_REASON_BYTES] = "";
    reason_put(why, 0, reply);
    return client_fail(client, "cannot open a session", why);
}

static bool sessions_open(struct client *client)
{
    struct leat_session_reply replies[BATCH];
    uint32_t added = 0, opened = 0;
    while (opened < client->session_count && !must_end(client->load)) {
        for (; added < client->session_count; added++) {
            const struct leat_session_options options = {
                .size = sizeof(options), .label = "logbench", .context = added};
            int64_t handle = leat_caller_add(client->caller, &options, NULL);
            if (handle == LEAT_EAGAIN)
                break;
            if (handle < 0)
                return open_fail(client, &(struct leat_reply){.error = (int32_t)handle});
            client->handles[added] = handle;
        }
        int count = leat_caller_poll_sessions(client->caller, replies, BATCH,
                                              opened < added ? BENCH_LOOK_NS : RETRY_NS);
        if (count < 0)
            return open_fail(client, &(struct leat_reply){.error = count});
        for (int i = 0; i < count; i++) {
            if (replies[i].base.kind == LEAT_REPLY_CLOSED)
                return open_fail(client, &replies[i].base);
            opened += replies[i].base.kind == LEAT_REPLY_OPENED;
        }
    }
    return opened == client->session_count;
}

/* ---- calls ---- */

static void place_free(struct client *client, struct place place)
{
    uint32_t at = client->first_place + client->free_places++;
    client->places[at < client->place_count ? at : at - client->place_count] = place;
}

static struct sent_call *sent_call(const struct client *client, uint64_t session, uint64_t number)
{
    const uint32_t in_flight = client->load->options->in_flight;
    return &client->sent[session * in_flight + number % in_flight];
}

/* The clients take turns, at the times and at the commands. */
static uint64_t next_turn(const struct client *client)
{
    return client->started * client->load->options->clients + client->number;
}

static uint64_t next_due_ns(const struct client *client)
{
    const uint64_t rate = client->load->options->rate, turn = next_turn(client);
    return client->load->base_ns + turn / rate * 1000000000u + turn % rate * 1000000000u / rate;
}

/* Returns how long the next poll may wait. */
static uint64_t calls_start(struct client *client, uint64_t now_ns)
{
    const struct load *load = client->load;
    for (unsigned i = 0; i < BATCH; i++) {
        if (client->free_places == 0)
            return BENCH_LOOK_NS;
        const struct place place = client->places[client->first_place];
        const uint64_t due_ns = load->options->rate ? next_due_ns(client) : place.free_ns;
        if (due_ns >= load->stop_ns)
            return BENCH_LOOK_NS;
        if (due_ns > now_ns)
            return due_ns - now_ns > EARLY_NS ? due_ns - now_ns - EARLY_NS : 0;
        const struct input_line *line =
            &load->commands->lines[next_turn(client) % load->commands->count];
        const struct leat_session_request request = {
            .base = {.size = sizeof(request), .data = line->text, .length = line->length},
            .handle = client->handles[place.session]};
        int64_t number = leat_caller_submit(client->caller, &request.base, NULL);
        if (++client->first_place == client->place_count)
            client->first_place = 0;
        client->free_places--;
        if (number == LEAT_EAGAIN) {
            place_free(client, place);
            return RETRY_NS;
        }
        if (number == LEAT_ENOSESSION) /* its LEAT_REPLY_CLOSED says why */
            continue;
        if (number < 0) {
            client_fail(client, "cannot send a call", leat_error_text((int)number));
            return 0;
        }
        *sent_call(client, place.session, (uint64_t)number) =
            (struct sent_call){due_ns, line->number};
        client->started++;
        client->in_flight++;
    }
    return 0;
}

static void latency_record(struct client *client, uint64_t due_ns, uint64_t now_ns)
{
    const struct load *load = client->load;
    if (due_ns < load->began_ns)
        return;
    leat_histogram_record(&client->result.latencies[CALL_APPLIED], now_ns - due_ns);
    intervals_record(&client->recorder, load->options->seconds, now_ns - load->began_ns,
                     now_ns - due_ns);
}

static void call_end(struct client *client, const struct leat_session_reply *reply, uint64_t now_ns)
{
    const struct load *load = client->load;
    const struct sent_call call = *sent_call(client, reply->context, reply->base.number);
    struct call_result *result = &client->result;
    client->in_flight--;
    place_free(client, (struct place){(uint32_t)reply->context, now_ns});
    if (reply->base.error != LEAT_OK) {
        enum call_outcome outcome =
            reply->base.error == LEAT_EREJECTED ? CALL_REJECTED : CALL_FAILED;
        if (outcome == CALL_REJECTED && call.due_ns < load->began_ns)
            return;
        if (!result->first_reasons[outcome][0])
            reason_put(result->first_reasons[outcome], call.line, &reply->base);
        leat_histogram_record(&result->latencies[outcome], now_ns - call.due_ns);
        return;
    }
    latency_record(client, call.due_ns, now_ns);
    if (now_ns < load->began_ns || now_ns >= load->stop_ns)
        return;
    struct bench_interval *interval =
        &result->timeline[(now_ns - load->began_ns) / BENCH_INTERVAL_NS];
    result->calls++;
    result->direct_replies += reply->base.offset == UINT64_MAX;
    interval->appends++;
    if (now_ns - call.due_ns > interval->max_ns)
        interval->max_ns = now_ns - call.due_ns;
}

static void session_end(struct client *client, const struct leat_reply *reply)
{
    client->result.sessions_lost++;
    if (!client->result.first_reasons[CALL_FAILED][0])
        reason_put(client->result.first_reasons[CALL_FAILED], 0, reply);
}

/* A call that was never sent would have ended no sooner than those before it, which have by now. */
static void count_behind(struct client *client)
{
    const struct load *load = client->load;
    const uint64_t now_ns = leat_clock_monotonic_ns();
    for (; load->options->rate > 0 && !must_end(load); client->started++) {
        uint64_t due_ns = next_due_ns(client);
        if (due_ns >= load->stop_ns || due_ns > now_ns)
            return;
        latency_record(client, due_ns, now_ns);
        client->result.behind += due_ns >= load->began_ns;
    }
}

/* The library ends every call within its timeout, so the last ones can be awaited. */
static void client_loop(struct client *client)
{
    const struct load *load = client->load;
    struct leat_session_reply replies[BATCH];
    for (uint32_t i = 0; i < client->place_count; i++)
        place_free(client, (struct place){i % client->session_count, load->base_ns});
    uint64_t now_ns = leat_clock_monotonic_ns();
    bool is_stopping = false;
    while (!must_end(load) && client->result.sessions_lost < client->session_count) {
        /* The first pass after the stop still sends what became due since the last one. */
        uint64_t wait_ns = is_stopping ? BENCH_LOOK_NS : calls_start(client, now_ns);
        is_stopping = now_ns >= load->stop_ns;
        if (is_stopping && client->in_flight == 0)
            break;
        if (wait_ns > BENCH_LOOK_NS)
            wait_ns = BENCH_LOOK_NS;
        if (!is_stopping && wait_ns > load->stop_ns - now_ns)
            wait_ns = load->stop_ns - now_ns;
        int count = leat_caller_poll_sessions(client->caller, replies, BATCH, wait_ns);
        if (count < 0)
            client_fail(client, "the caller has failed", leat_error_text(count));
        now_ns = leat_clock_monotonic_ns();
        for (int i = 0; i < count; i++) {
            if (replies[i].base.kind == LEAT_REPLY_CALL)
                call_end(client, &replies[i], now_ns);
            else if (replies[i].base.kind == LEAT_REPLY_CLOSED)
                session_end(client, &replies[i].base);
        }
    }
    count_behind(client);
}

static void *client_run(void *context)
{
    struct client *client = context;
    struct load *load = client->load;
    (void)prctl(PR_SET_TIMERSLACK, 1); /* a late wake-up would count as the service's latency */
    if (caller_open(client) && sessions_open(client)) {
        atomic_fetch_add(&load->ready, 1);
        while (!atomic_load(&load->has_begun) && !must_end(load))
            usleep(100);
        if (!must_end(load))
            client_loop(client);
        atomic_fetch_sub(&load->ready, 1);
    }
    (void)leat_caller_close(client->caller);
    return NULL;
}

/* ---- the main thread ---- */

static void client_release(struct client *client)
{
    free(client->handles);
    free(client->sent);
    free(client->places);
    free(client->result.timeline);
}

static bool client_start(struct client *client, struct load *load, uint32_t number,
                         unsigned interval_count)
{
    const struct bench_options *options = load->options;
    client->load = load;
    client->number = number;
    client->session_count =
        (options->call.sessions + options->clients - 1 - number) / options->clients;
    client->place_count = client->session_count * options->in_flight;
    client->handles = calloc(client->session_count, sizeof(*client->handles));
    client->sent = calloc(client->place_count, sizeof(*client->sent));
    client->places = calloc(client->place_count, sizeof(*client->places));
    client->result.timeline = calloc(interval_count, sizeof(*client->result.timeline));
    if (client->handles && client->sent && client->places && client->result.timeline &&
        pthread_create(&client->thread, NULL, client_run, client) == 0)
        return true;
    client_release(client);
    return client_fail(client, "cannot start a client", "there is no memory or no thread");
}

static void client_join(struct client *client, struct call_result *all)
{
    const struct call_result *own = &client->result;
    pthread_join(client->thread, NULL);
    for (unsigned i = 0; i < CALL_OUTCOMES; i++) {
        leat_histogram_add(&all->latencies[i], &own->latencies[i]);
        if (!all->first_reasons[i][0])
            memcpy(all->first_reasons[i], own->first_reasons[i], CALL_REASON_BYTES);
    }
    all->calls += own->calls;
    all->direct_replies += own->direct_replies;
    all->behind += own->behind;
    all->sessions_lost += own->sessions_lost;
    for (unsigned i = 0; i < all->interval_count; i++) {
        all->timeline[i].appends += own->timeline[i].appends;
        if (own->timeline[i].max_ns > all->timeline[i].max_ns)
            all->timeline[i].max_ns = own->timeline[i].max_ns;
    }
    intervals_collect(client->load->options->intervals, &client->recorder);
    client_release(client);
}

/* It ends early if every client has. */
static void wait_until(const struct load *load, uint64_t end_ns, const char *what)
{
    for (uint64_t now_ns; (now_ns = leat_clock_monotonic_ns()) < end_ns && !must_end(load) &&
                          atomic_load(&load->ready) > 0;) {
        progress(load->options, "%s: %.1f s to go", what, (double)(end_ns - now_ns) / 1e9);
        usleep((end_ns - now_ns < BENCH_LOOK_NS ? end_ns - now_ns : BENCH_LOOK_NS) / 1000 + 1);
    }
}

static void measure(struct load *load, struct call_result *result)
{
    const struct bench_options *options = load->options;
    progress(options, "opening sessions");
    while (atomic_load(&load->ready) < options->clients && !must_end(load))
        usleep(1000);
    intervals_begin(options->intervals, options->warm_seconds, options->seconds);
    load->base_ns = leat_clock_monotonic_ns() + 1000000; /* until the clients have seen it */
    load->began_ns = load->base_ns + (uint64_t)(options->warm_seconds * 1e9);
    load->stop_ns = load->began_ns + (uint64_t)(options->seconds * 1e9);
    atomic_store(&load->has_begun, true);
    wait_until(load, load->began_ns, "warming up");
    double cpu_seconds = cpu_seconds_own();
    wait_until(load, load->stop_ns, "measuring");
    result->client_cpu_seconds = cpu_seconds_own() - cpu_seconds;
}

int call_load(const struct bench_options *options, const char *socket, const char *service,
              const struct input *commands, struct call_result *result)
{
    struct load load = {
        .options = options, .socket = socket, .service = service, .commands = commands};
    uint64_t window_ns = (uint64_t)(options->seconds * 1e9);
    uint32_t started = 0;
    memset(result, 0, sizeof(*result));
    result->interval_count = (unsigned)((window_ns + BENCH_INTERVAL_NS - 1) / BENCH_INTERVAL_NS);
    result->timeline = calloc(result->interval_count, sizeof(*result->timeline));
    struct client *clients = result->timeline ? calloc(options->clients, sizeof(*clients)) : NULL;
    if (!clients)
        return bench_fail("cannot start the clients", LEAT_ENOMEM);
    while (started < options->clients &&
           client_start(&clients[started], &load, started, result->interval_count))
        started++;
    measure(&load, result);
    for (uint32_t i = 0; i < started; i++)
        client_join(&clients[i], result);
    free(clients);
    return must_end(&load);
}
