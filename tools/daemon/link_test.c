/* SPDX-License-Identifier: Apache-2.0
 *
 * The link test behind `leat doctor --link`. It is part of leatd, because leat does not load DPDK.
 *
 * Both hosts run it. Each always counts the other's LOADs and answers its ASKs with those counts.
 * Each measures its own sending direction, the lower node id first:
 *
 *   meet -> round trip -> MTU -> loss -> rate -> done
 *
 * An ASK is repeated until it is answered, so a slow peer does not look like loss. Only small ASKs
 * are sent before the peer's test has answered. The messages are cleartext and carry no user data.
 *
 * One thread. Tests: tests/system/network/test_cards.py, tests/pci/rack.sh.
 */
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text/json.h"
#include "base/system/now.h"
#include "daemon.h"
#include "dataplane/port.h"
#include "leat/leat.h"
#include "node/node.h"

#define LINK_MAGIC      0x4b4e494cu  /* "LINK" */
#define HEADERS_BYTES   28u          /* IPv4 and UDP */
#define REPEAT_NS       10000000u    /* between ASKs */
#define SILENCE_NS      10000000000u /* then a peer that was met is gone */
#define FAREWELL_NS     200000000u
#define ROUND_TRIPS_MAX 10000u
#define BATCH           8u /* LOADs between two ASKs; any queue holds them */
#define MTU_BATCHES     3u /* that must all be lost for a size to be too large */
#define LOSS_LOADS_MIN  64u

enum link_kind { LINK_ASK = 1, LINK_ANSWER, LINK_LOAD };

/* Little-endian. A LOAD is padded with zeros. */
struct link_message {
    uint32_t magic;
    uint8_t kind;
    uint8_t is_done;        /* the sender has measured */
    uint16_t largest_bytes; /* ANSWER: of the run's LOADs */
    uint64_t run;           /* of the asking process */
    uint64_t asked_ns;      /* by the asker's clock */
    uint64_t loads;         /* ANSWER: how many of the run have arrived */
};
_Static_assert(sizeof(struct link_message) == 32, "no padding");

struct link_test {
    struct leat_port *port;
    uint64_t run, step_ns, now_ns, heard_ns;
    bool is_done, peer_is_done;
    struct link_message counted; /* of the peer's run */
    struct link_message answer;  /* to the newest ASK that has one */
    cJSON *result;
};

static volatile sig_atomic_t interrupted;

static void interrupt(int number)
{
    interrupted = number;
}

/* ---- messages ---- */

static bool link_send(struct link_test *test, struct link_message message, enum link_kind kind,
                      uint32_t bytes)
{
    static uint8_t padding[LEAT_PORT_MTU_MAX];
    message.magic = LINK_MAGIC;
    message.kind = (uint8_t)kind;
    message.is_done = test->is_done;
    return leat_port_send(test->port, 0, 0, &message, sizeof(message), padding,
                          bytes - (uint32_t)sizeof(message), LEAT_PORT_NO_ARENA, 0) == LEAT_OK;
}

static void link_take(struct link_test *test, const struct leat_packet *packet)
{
    struct link_message message;
    if (packet->length_bytes < sizeof(message))
        return;
    memcpy(&message, packet->data, sizeof(message));
    if (message.magic != LINK_MAGIC)
        return;
    test->heard_ns = test->now_ns;
    test->peer_is_done |= message.is_done != 0;
    if (message.kind == LINK_ANSWER) {
        if (message.run == test->run && message.asked_ns > test->answer.asked_ns)
            test->answer = message;
        return;
    }
    if (message.run != test->counted.run)
        test->counted = (struct link_message){.run = message.run};
    if (message.kind == LINK_ASK) {
        test->counted.asked_ns = message.asked_ns;
        (void)link_send(test, test->counted, LINK_ANSWER, sizeof(message));
    } else if (message.kind == LINK_LOAD) {
        test->counted.loads++;
        if (packet->length_bytes > test->counted.largest_bytes)
            test->counted.largest_bytes = (uint16_t)packet->length_bytes;
    }
}

/* Returns false if nothing has arrived. */
static bool link_pass(struct link_test *test)
{
    struct leat_packet packets[LEAT_PORT_BURST_MAX];
    leat_port_flush(test->port);
    unsigned count = leat_port_receive(test->port, test->now_ns, packets, LEAT_PORT_BURST_MAX);
    test->now_ns = leat_now_ns(CLOCK_MONOTONIC);
    for (unsigned i = 0; i < count; i++)
        link_take(test, &packets[i]);
    leat_port_release(test->port, packets, count);
    leat_port_flush(test->port);
    return count > 0;
}

static void link_wait(struct link_test *test)
{
    if (link_pass(test))
        return;
    if (test->heard_ns == 0)
        usleep(1000);
    else
        sched_yield();
}

/* True once `answer` is newer than all that was sent before. */
static bool link_ask(struct link_test *test, uint64_t patience_ns)
{
    uint64_t begin_ns = leat_now_ns(CLOCK_MONOTONIC);
    struct link_message ask = {.run = test->run};
    for (test->now_ns = begin_ns; test->answer.asked_ns < begin_ns; link_wait(test)) {
        if (interrupted || test->now_ns - begin_ns > patience_ns)
            return false;
        if (test->now_ns - ask.asked_ns < REPEAT_NS)
            continue;
        ask.asked_ns = test->now_ns;
        (void)link_send(test, ask, LINK_ASK, sizeof(ask));
    }
    return !interrupted;
}

static bool link_load(struct link_test *test, uint32_t bytes)
{
    return link_send(test, (struct link_message){.run = test->run}, LINK_LOAD, bytes);
}

static bool link_batch(struct link_test *test, uint32_t bytes)
{
    for (unsigned i = 0; i < BATCH; i++)
        (void)link_load(test, bytes);
    return link_ask(test, SILENCE_NS);
}

/* Brings `answer` up to date with LOADs that an ASK has overtaken. */
static bool link_settle(struct link_test *test)
{
    for (uint64_t end_ns = test->now_ns + REPEAT_NS; test->now_ns < end_ns;)
        link_wait(test);
    return link_ask(test, SILENCE_NS);
}

/* ---- measurements; each returns false if the peer is gone ---- */

static int compare_ns(const void *one, const void *other)
{
    return (*(const uint64_t *)one > *(const uint64_t *)other) -
           (*(const uint64_t *)one < *(const uint64_t *)other);
}

static bool measure_round_trip(struct link_test *test)
{
    static uint64_t times_ns[ROUND_TRIPS_MAX];
    uint64_t end_ns = test->now_ns + test->step_ns;
    size_t count = 0;
    do {
        if (!link_ask(test, SILENCE_NS))
            return false;
        times_ns[count++] = test->now_ns - test->answer.asked_ns;
    } while (count < ROUND_TRIPS_MAX && test->now_ns < end_ns);
    qsort(times_ns, count, sizeof(times_ns[0]), compare_ns);
    leat_json_add_integer(test->result, "round_trips", count);
    leat_json_add_integer(test->result, "round_trip_p50_ns", times_ns[count / 2]);
    leat_json_add_integer(test->result, "round_trip_p99_ns", times_ns[count * 99 / 100]);
    return true;
}

/* Tries the configured size, and then bisects. */
static bool measure_mtu(struct link_test *test, uint32_t mtu_bytes, uint32_t *ret_bytes)
{
    uint32_t fits = sizeof(struct link_message);
    uint32_t fails = mtu_bytes - HEADERS_BYTES + 1;
    for (uint32_t bytes = fails - 1; bytes > fits; bytes = (fits + fails) / 2) {
        for (unsigned i = 0; i < MTU_BATCHES && test->answer.largest_bytes < bytes; i++) {
            if (!link_batch(test, bytes))
                return false;
        }
        if (test->answer.largest_bytes >= bytes)
            fits = bytes;
        else
            fails = bytes;
    }
    leat_json_add_integer(test->result, "mtu_bytes", fits + HEADERS_BYTES);
    *ret_bytes = fits;
    return link_settle(test);
}

static bool measure_loss(struct link_test *test, uint32_t bytes)
{
    uint64_t before = test->answer.loads;
    uint64_t sent = 0;
    for (uint64_t end_ns = test->now_ns + test->step_ns;
         sent < LOSS_LOADS_MIN || test->now_ns < end_ns; sent += BATCH) {
        if (!link_batch(test, bytes))
            return false;
    }
    if (!link_settle(test))
        return false;
    uint64_t arrived = test->answer.loads - before;
    leat_json_add_integer(test->result, "sent", sent);
    leat_json_add_integer(test->result, "lost", arrived < sent ? sent - arrived : 0);
    return true;
}

/* Sends all that the port takes, and counts what arrives. */
static bool measure_rate(struct link_test *test, uint32_t bytes)
{
    uint64_t before = test->answer.loads;
    uint64_t begin_ns = test->now_ns;
    while (test->now_ns - begin_ns < test->step_ns && !interrupted) {
        unsigned count = 0;
        while (count < LEAT_PORT_BURST_MAX && !leat_port_is_full(test->port, 0) &&
               link_load(test, bytes))
            count++;
        if (!link_pass(test) && count == 0)
            sched_yield();
    }
    if (!link_ask(test, SILENCE_NS))
        return false;
    double bits = 8.0 * bytes * (double)(test->answer.loads - before);
    leat_json_add_integer(test->result, "bits_per_second",
                          (uint64_t)(bits * 1e9 / (double)(test->now_ns - begin_ns)));
    return true;
}

/* ---- the test ---- */

/* Answers until the peer has measured. */
static bool link_serve(struct link_test *test)
{
    while (!test->peer_is_done && !interrupted && test->now_ns - test->heard_ns < SILENCE_NS)
        link_wait(test);
    return test->peer_is_done;
}

/* Returns NULL, or what went wrong. */
static const char *link_run(struct link_test *test, const struct leat_config *config,
                            const struct link_options *options)
{
    bool is_first = config->node_id < options->peer_id;
    uint32_t bytes;
    if (!link_ask(test, options->timeout_ns)) {
        const struct leat_port_counters *counters = leat_port_counters(test->port);
        if (test->heard_ns != 0)
            return "the other host is heard, but it does not hear this one";
        if (config->net == LEAT_NET_UDP || leat_port_peer_is_up(test->port, 0))
            return "the other host does not answer";
        return counters->link_up == counters->link_down
                   ? "this host's port has no link"
                   : "the other host or the gateway does not answer ARP";
    }
    if (!(is_first || link_serve(test)) || !measure_round_trip(test) ||
        !measure_mtu(test, config->mtu_bytes, &bytes) || !measure_loss(test, bytes) ||
        !measure_rate(test, bytes))
        return "the other host has stopped answering";
    test->is_done = true;
    /* The first host leaves when it hears the second's news, so its answer may never come. */
    if (link_ask(test, is_first ? SILENCE_NS : FAREWELL_NS))
        (void)link_serve(test);
    return NULL;
}

/* A second process on the port would take datagrams from the node. */
static bool link_may_start(const struct leat_config *config, uint32_t peer_id)
{
    char *status = NULL;
    const char *why = NULL;
    if (peer_id == config->node_id || leat_config_node_index(config, peer_id) < 0)
        why = "expected the id of another entry of nodes";
    else if (config->net == LEAT_NET_MEMIF)
        why = "net.kind memif has no link between hosts";
    else if (leat_status(config->socket, &status) != LEAT_ENONODE)
        why = "this host's node has the port: stop it first";
    free(status);
    if (why != NULL)
        (void)fprintf(stderr, "leatd: --link %u: %s\n", peer_id, why);
    return why == NULL;
}

bool link_test(const struct leat_config *config, const struct link_options *options)
{
    char error[768];
    struct link_test test = {.run = leat_now_ns(CLOCK_REALTIME), .step_ns = options->step_ns};
    if (!link_may_start(config, options->peer_id))
        return false;
    (void)signal(SIGINT, interrupt); /* the port must be closed: af_xdp has attached a program */
    (void)signal(SIGTERM, interrupt);
    if (leat_node_open_port(config, (uint32_t)leat_config_node_index(config, options->peer_id),
                            &test.port, error, sizeof(error)) != LEAT_OK) {
        leat_dataplane_stop();
        (void)fprintf(stderr, "leatd: %s\n", error);
        return false;
    }
    test.result = cJSON_CreateObject();
    leat_json_add_integer(test.result, "node", options->peer_id);
    cJSON_AddStringToObject(test.result, "port", leat_port_describe(test.port));
    const char *failure = link_run(&test, config, options);
    leat_port_close(test.port);
    leat_dataplane_stop();
    if (failure != NULL)
        cJSON_AddStringToObject(test.result, "failure", interrupted ? "interrupted" : failure);
    char *text = leat_json_print(test.result);
    bool is_printed = text != NULL && puts(text) >= 0;
    free(text);
    cJSON_Delete(test.result);
    return is_printed && failure == NULL;
}
