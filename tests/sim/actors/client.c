/* SPDX-License-Identifier: Apache-2.0 */
#include "client.h"

#include <string.h>

#include "aim.h"
#include "answers.h"
#include "check.h"
#include "client/restore.h"
#include "client_private.h"
#include "cluster.h"
#include "compressed.h"
#include "dishonest.h"
#include "draw.h"
#include "faults.h"
#include "floods.h"
#include "ledger.h"
#include "leat/leat.h"
#include "owners.h"
#include "reader.h"
#include "restore.h"
#include "transact.h"

#define CLIENTS_MAX     9u /* the last is for the dishonest client */
#define RESULTS_MAX     64u
#define PAYLOAD_MAX     (64u << 10)
#define BATCH_MAX       8u
#define RING_BYTES      (256u << 10)
#define DISHONEST_DEPTH 64u
#define WAIT_POLLS      4u /* a client that blocks wakes by itself so much less often */
#define POLL_NS         (150 * SIM_US)
#define ATTACH_NS       (300 * SIM_MS)
#define AWAY_NS         (20 * SIM_MS) /* between looks whether the node listens */
#define RUSH_TIMES      10u
#define HURRY_NS        (20 * SIM_S) /* of appends one after another, when all has healed */
#define CLOSE_NS        (20 * SIM_S) /* for an append in a cluster that is whole and idle */

static struct {
    struct sim_client clients[CLIENTS_MAX];
    unsigned count; /* of honest ones; a dishonest one lies behind them */
    bool hurry, stop;
    bool (*is_excused)(unsigned node, uint32_t log);
    uint64_t rush_until_ns;
} all;

static bool actor_closes(const struct sim_client *self)
{
    return self->closes && self->client && self->client->state != CLIENT_FAILED &&
           self->closed < draw.logs;
}

/* ---- appending ---- */

static void actor_poll(struct sim_client *self)
{
    struct leat_result results[RESULTS_MAX];
    int count;
    while ((count = leat_poll(self->client, results, RESULTS_MAX)) > 0) {
        for (int i = 0; i < count; i++)
            answers_take(self, &results[i]);
    }
}

static uint32_t actor_choose_log(void)
{
    return 1 + (uint32_t)world_draw(STREAM_CLIENTS, draw.logs);
}

static const struct client_log *actor_log(const struct sim_client *self, uint32_t log)
{
    return &self->client->logs[self->client->log_places[log] - 1];
}

/* What is asked for, beside the records. */
struct wish {
    uint32_t log;
    enum leat_ack ack;
    uint64_t timeout_ns;
    uint64_t condition;
    bool restores; /* at offset `condition` */
    bool is_owned;
};

static int start_one(struct sim_client *self, const struct wish *wish, uint64_t number,
                     uint32_t bytes, uint64_t *ret_sequence)
{
    uint8_t payload[PAYLOAD_MAX];
    ledger_payload(number, payload, bytes);
    if (wish->restores)
        return restore_start(self->client, wish->log, number, wish->condition, payload, bytes,
                             wish->timeout_ns, ret_sequence);
    if (wish->condition != LEDGER_NOWHERE)
        return leat_append_at(self->client, wish->log, wish->condition, payload, bytes, wish->ack,
                              wish->timeout_ns, number, ret_sequence);
    return leat_append_start(self->client, wish->log, payload, bytes, wish->ack, wish->timeout_ns,
                             number, ret_sequence);
}

/* What the library says of a first append (of a conditional one nothing). */
static uint64_t actor_began(const struct sim_client *self, const struct wish *wish)
{
    const struct leat_arena_header *header = actor_log(self, wish->log)->header;
    bool is_known = header && !client_arena_is_deleted(header);
    return is_known && wish->condition == LEDGER_NOWHERE ? client_load(&header->commit_d.value) : 0;
}

/* *count: how many fit. */
static int start_batch(struct sim_client *self, const struct wish *wish, uint64_t number,
                       const uint32_t *bytes, unsigned *count, uint64_t *ret_sequence)
{
    int rc = leat_batch_begin(self->client, wish->log, *count, 0);
    if (rc != LEAT_OK)
        return rc;
    unsigned added = batch_fill(self, number, bytes, *count);
    *count = added;
    rc = added == 0 ? LEAT_EAGAIN
         : wish->restores
             ? client_batch_commit_restored(self->client, wish->condition, restore_time(number),
                                            wish->timeout_ns, number, ret_sequence)
         : wish->is_owned ? owners_commit(self, wish->log, wish->timeout_ns, number, ret_sequence)
         : wish->condition != LEDGER_NOWHERE
             ? leat_batch_commit_at(self->client, wish->condition, wish->ack, wish->timeout_ns,
                                    number, ret_sequence)
             : leat_batch_commit(self->client, wish->ack, wish->timeout_ns, number, ret_sequence);
    if (rc != LEAT_OK)
        leat_batch_abort(self->client);
    return rc;
}

static void actor_started(struct sim_client *self, const struct wish *wish, uint64_t number,
                          const uint32_t *bytes, unsigned count, uint64_t sequence)
{
    struct ledger_append append = {
        .log = wish->log,
        .identity = answers_identity(self),
        .sequence = sequence,
        .records = count,
        .condition = wish->condition,
        .owner_epoch = self->owner_epoch,
        .is_owned = wish->is_owned,
        .epoch = wish->restores || wish->is_owned ? 0 : actor_log(self, wish->log)->writer_epoch,
        .replicated = wish->ack == LEAT_ACK_REPLICATED};
    for (append.record = 0; append.record < count; append.record++) {
        append.bytes = bytes[append.record];
        ledger_started(number + append.record, &append);
    }
    self->left -= self->left < count ? self->left : count;
    if (sequence == 1) {
        self->began_pos[wish->log] = actor_began(self, wish);
        faults_desert(self->node);
    }
}

static void wish_draw(struct wish *wish)
{
    bool replicated = world_chance(STREAM_CLIENTS, draw.replicated_ppm);
    wish->log = actor_choose_log();
    wish->ack = replicated ? LEAT_ACK_REPLICATED : LEAT_ACK_DURABLE;
    wish->timeout_ns = world_log_uniform(STREAM_CLIENTS, 50 * SIM_MS, 10 * SIM_S);
    wish->condition = LEDGER_NOWHERE;
    if (world_chance(STREAM_CLIENTS, draw.condition_ppm))
        wish->condition = ledger.logs[wish->log].record_count + world_draw(STREAM_CLIENTS, 3);
}

static void wish_restore(struct sim_client *self, struct wish *wish)
{
    uint64_t sequence = restore_origin(self->client, wish->log);
    if (sequence == 1)
        self->began_pos[wish->log] = 0;
    if (sequence != 0) /* like a fence, it takes a sequence and has no record */
        ledger_fence_started(wish->log, answers_identity(self), sequence);
    if (restore_awaits_origin(wish->log))
        wish->log = 1;
    wish->restores = restore_is_drawn();
    if (!wish->restores)
        return;
    wish->ack = LEAT_ACK_DURABLE;
    wish->condition = ledger.logs[wish->log].record_count +
                      world_draw(STREAM_CLIENTS, leat_in_flight(self->client) + 1);
}

static bool actor_transact(struct sim_client *self)
{
    unsigned records = txn_start(self->client, answers_identity(self), 0);
    for (uint32_t log = 1; log <= draw.logs && records > 0; log++) {
        const struct client_log *used = client_log_find(self->client, log);
        if (used && used->next_sequence == 2)
            self->began_pos[log] = 0; /* it may have been a part that opened the session */
    }
    self->left -= self->left < records ? self->left : records;
    return records > 0;
}

/* False: not now. */
static bool actor_append(struct sim_client *self)
{
    uint32_t bytes[BATCH_MAX];
    unsigned count = 1;
    uint64_t most =
        draw.payload_bytes < draw.entry_kib << 10 ? draw.payload_bytes : draw.entry_kib << 10;
    uint64_t sequence, number;
    struct wish wish;
    if (txn_is_drawn() && actor_transact(self))
        return true;
    wish_draw(&wish);
    answers_draw_chain(self, wish.log, &wish.condition);
    if (world_chance(STREAM_CLIENTS, draw.batch_ppm))
        count = (unsigned)world_between(STREAM_CLIENTS, 2, BATCH_MAX);
    wish_restore(self, &wish);
    wish.is_owned =
        wish.condition == LEDGER_NOWHERE && owners_draw(self, wish.log, answers_identity);
    if (wish.is_owned)
        wish.ack = LEAT_ACK_DURABLE;
    number = ledger_number();
    for (unsigned i = 0; i < count; i++) {
        bytes[i] = (uint32_t)world_log_uniform(STREAM_CLIENTS,
                                               draw.same_bytes ? most : LEDGER_BYTES_MIN, most);
        if (i > 0)
            ledger_number();
    }
    bool knows_end = self->burst == 0 || leat_in_flight(self->client) == 0;
    if (knows_end && world_chance(STREAM_CLIENTS, draw.fill_ppm))
        bytes[0] = aim_fill(self->node, wish.log, bytes[0], most);
    for (unsigned tries = 0; tries < 2; tries++) {
        int rc = count > 1 || wish.is_owned
                     ? start_batch(self, &wish, number, bytes, &count, &sequence)
                     : start_one(self, &wish, number, bytes[0], &sequence);
        if (rc == LEAT_OK) {
            actor_started(self, &wish, number, bytes, count, sequence);
            return true;
        }
        if (rc != LEAT_ELEVEL && rc != LEAT_ENOLOG)
            return false;
        wish.log = 1; /* a log that is not there yet: another one */
        wish.condition = LEDGER_NOWHERE;
        if (wish.restores)
            return false;
    }
    return false;
}

/* One at a time; what is refused is tried again. */
static bool actor_close(struct sim_client *self)
{
    uint32_t bytes = LEDGER_BYTES_MIN;
    uint64_t sequence, number = ledger_number();
    struct wish wish = {
        .ack = LEAT_ACK_DURABLE, .timeout_ns = CLOSE_NS, .condition = LEDGER_NOWHERE};
    wish.log = self->closed + 1;
    bool skips = all.is_excused && all.is_excused(self->node, wish.log);
    int rc = skips ? LEAT_ENOLOG : start_one(self, &wish, number, bytes, &sequence);
    if (rc == LEAT_OK)
        actor_started(self, &wish, number, &bytes, 1, sequence);
    self->closed += rc == LEAT_ENOLOG;
    return rc == LEAT_OK;
}

/* Most often above the log's epoch, now and then not. */
static void actor_fence(struct sim_client *self)
{
    uint32_t log = actor_choose_log();
    uint64_t epoch = ledger.logs[log].fence_epoch + world_draw(STREAM_CLIENTS, 4);
    struct leat_result result;
    self->fences = false;
    if (epoch == 0)
        return;
    int rc = leat_fence(self->client, log, (uint32_t)epoch, SIM_S, &result);
    if (result.sequence == 1)
        self->began_pos[log] = 0; /* not known any more */
    if (result.sequence != 0)
        ledger_fence_started(log, answers_identity(self), result.sequence);
    if (rc == LEAT_OK)
        ledger_fence_acked(log, epoch);
}

bool clients_stayed(const struct leat_uuid *id, unsigned *ret_node)
{
    for (unsigned i = 0; i < all.count && !all.stop; i++) {
        *ret_node = all.clients[i].node;
        if (answers_stayed(&all.clients[i], id))
            return true;
    }
    return false;
}

static void actor_step(struct sim_client *self)
{
    answers_note_connection(self);
    uint64_t share = draw.appends / all.count + 1;
    bool started = false, rests = self->rests_until_ns > world.now_ns;
    if (self->fences && leat_in_flight(self->client) == 0)
        actor_fence(self);
    /* At a node that is cut off, starting an append to an unknown log takes seconds. */
    while (self->left > 0 && !self->fences && !rests && !(all.hurry && self->switches) &&
           (all.hurry || self->due_ns <= world.now_ns) &&
           leat_in_flight(self->client) < draw.in_flight && actor_append(self)) {
        self->due_ns += world_exponential(STREAM_CLIENTS, draw.safety_ms * SIM_MS / share) /
                        (all.rush_until_ns > world.now_ns ? RUSH_TIMES : 1);
        started = true;
    }
    for (uint64_t left = self->left; self->burst > 0; self->burst--, self->left = left)
        started |= !all.hurry && actor_append(self);
    if (actor_closes(self) && !rests && leat_in_flight(self->client) == 0)
        started = actor_close(self);
    struct sim_process *node = cluster.nodes[self->node].process;
    if (started && node)
        process_wake_workers(node);
    actor_poll(self);
    floods_step(self);
}

static uint64_t ring_bytes_of(const struct sim_client *self)
{
    return self->dishonest ? SMALL_BYTES : draw.ring_kib > 0 ? draw.ring_kib << 10 : RING_BYTES;
}

/* Until it is attached or its time has come. */
static bool actor_attach(struct sim_client *self)
{
    uint64_t window = draw.in_flight > draw.flood_window ? draw.in_flight : draw.flood_window;
    while (!all.stop) {
        const char *socket = cluster_socket(self->node);
        struct leat_options options = {.socket = socket,
                                       .ring_bytes = ring_bytes_of(self),
                                       .in_flight_max =
                                           self->dishonest ? DISHONEST_DEPTH : (uint32_t)window,
                                       .attach_timeout_ns = ATTACH_NS};
        self->identity = 0;
        if (socket && leat_attach(&options, &self->client) == LEAT_OK)
            return true;
        thread_sleep(AWAY_NS);
        if (world_chance(STREAM_CLIENTS, 100000) || self->switches)
            return false;
    }
    return false;
}

static void *actor_main(void *context)
{
    struct sim_client *self = context;
    if (!actor_attach(self))
        return NULL;
    while (self->dishonest && !all.hurry && self->client->state != CLIENT_FAILED && !self->broke) {
        dishonest_append(self);
        actor_poll(self);
        thread_sleep(world_exponential(STREAM_CLIENTS, 5 * SIM_MS));
    }
    while (!self->dishonest && !all.stop && !self->switches) {
        actor_step(self);
        bool waits = leat_in_flight(self->client) > 0 || all.hurry;
        uint64_t due_ns = self->left > 0 && !waits ? self->due_ns : 0;
        uint64_t until_ns = world.now_ns + POLL_NS + world_draw(STREAM_CLIENTS, POLL_NS);
        if (!waits && (self->left == 0 || due_ns > until_ns))
            until_ns = self->left == 0 || draw.strand_ms > 0 ? world.now_ns + 5 * SIM_MS : due_ns;
        if (waits && draw_clients_sleep() && self->number % 2 == 0)
            answers_wait(self, WAIT_POLLS * (until_ns - world.now_ns));
        else
            thread_wait(until_ns);
    }
    leat_detach(self->client);
    return NULL;
}

/* ---- lives of clients ---- */

static void actor_start(void *context, uint64_t argument);

static void actor_dead(struct sim_process *process)
{
    struct sim_client *self = process->owner;
    self->process = NULL;
    self->client = NULL;
    self->switches = self->fences = self->closes = self->broke = false;
    do
        self->node = (unsigned)world_draw(STREAM_CLIENTS, cluster.count);
    while (!all.stop &&
           (cluster_is_out(&cluster.nodes[self->node]) || cluster.nodes[self->node].away));
    if (draw.strand_ms > 0 && faults_are_on()) /* every node needs its client */
        self->node = self->number % cluster.count;
    if (!all.stop && !(self->dishonest && all.hurry))
        world_at(world.now_ns + world_draw(STREAM_CLIENTS, 20 * SIM_MS), actor_start, self, 0);
}

static void actor_ended(struct sim_process *process, void *result)
{
    (void)result;
    actor_dead(process);
}

static void actor_start(void *context, uint64_t argument)
{
    struct sim_client *self = context;
    (void)argument;
    if (all.stop)
        return;
    world.events[EVENT_ACTION]++;
    self->process = process_start(&cluster.nodes[self->node].host, actor_main, self);
    self->process->owner = self;
    self->process->ended = actor_ended;
    self->process->killed = actor_dead;
}

void clients_begin(void)
{
    memset(&all, 0, sizeof(all));
    answers_close_ns = 0;
    if (client_process() == 0) /* its page is this process', whoever of the simulated ones asks */
        world_fail("SIM", "no memory");
    all.count = (unsigned)draw.clients;
    unsigned first = cluster.count - (unsigned)draw.client_nodes;
    for (unsigned i = 0; i < all.count; i++) {
        struct sim_client *self = &all.clients[i];
        *self = (struct sim_client){.number = i, .node = (first + i) % cluster.count};
        self->left = draw.appends / all.count + (i < draw.appends % all.count);
        self->due_ns = world.now_ns;
        actor_start(self, 0);
    }
    if (draw.scribble_ms > 0) {
        struct sim_client *self = &all.clients[all.count];
        *self = (struct sim_client){.number = all.count, .dishonest = true};
        actor_start(self, 0);
    }
}

void clients_host_down(unsigned host)
{
    for (unsigned i = 0; i < CLIENTS_MAX; i++) {
        if (all.clients[i].process && all.clients[i].process->host->number == host)
            process_kill(all.clients[i].process);
    }
    followers_host_down(host);
}

bool clients_kill_one(void)
{
    struct sim_client *self = &all.clients[world_draw(STREAM_FAULTS, all.count)];
    if (!self->process)
        return false;
    process_kill(self->process);
    return true;
}

bool clients_switch_one(void)
{
    struct sim_client *self = &all.clients[world_draw(STREAM_FAULTS, all.count)];
    self->switches = true;
    return self->process != NULL;
}

unsigned clients_attached(unsigned node)
{
    unsigned count = 0;
    for (unsigned i = 0; i < all.count; i++) {
        const struct sim_client *self = &all.clients[i];
        count += self->node == node && self->client && self->client->state == CLIENT_UP;
    }
    return count;
}

bool clients_rest_one(uint64_t until_ns)
{
    struct sim_client *self = &all.clients[world_draw(STREAM_FAULTS, all.count)];
    if (self->due_ns >= until_ns)
        return false;
    self->due_ns = until_ns;
    return true;
}

void clients_rush(uint64_t until_ns)
{
    all.rush_until_ns = until_ns;
}

void clients_burst(unsigned node, uint64_t count)
{
    for (unsigned i = 0; i < all.count; i++)
        all.clients[i].burst += all.clients[i].node == node ? count : 0;
}

void clients_leave(unsigned node)
{
    for (unsigned i = 0; i < all.count; i++)
        all.clients[i].switches |= all.clients[i].node == node;
}

bool clients_fence_one(void)
{
    struct sim_client *self = &all.clients[world_draw(STREAM_FAULTS, all.count)];
    self->fences = true;
    return self->process != NULL;
}

const struct sim_client *clients_dishonest(void)
{
    return &all.clients[all.count];
}

void clients_trace(void)
{
    for (unsigned i = 0; i < all.count; i++) {
        const struct sim_client *self = &all.clients[i];
        const struct leat_client *client = self->client;
        if (!client) {
            world_trace("client %u is away, %lu left", i, (unsigned long)self->left);
            continue;
        }
        world_trace("client %u at node %u: state %d, error %d, identity %d, %u in flight, places "
                    "%lu to %lu of %lu, ring %lu to %lu, %lu left",
                    i, self->node + 1, client->state, client->error, client->identity,
                    client->in_flight, (unsigned long)client->first, (unsigned long)client->next,
                    (unsigned long)client->table_count,
                    client->rings.answers ? (unsigned long)client->rings.answers->head.value : 0,
                    (unsigned long)client->rings.tail, (unsigned long)self->left);
        if (client->first == client->next)
            continue;
        const struct client_append *oldest = client_at(client, client->first);
        world_trace("  its oldest: log %u, sequence %lu, %s%s%s",
                    client->logs[oldest->log_place].log_id, (unsigned long)oldest->sequence,
                    oldest->ended ? "ended " : "", oldest->answered ? "answered " : "",
                    oldest->taken ? "taken" : "");
    }
}

bool clients_are_done(void)
{
    for (unsigned i = 0; i < all.count; i++) {
        const struct sim_client *self = &all.clients[i];
        if (self->left > 0 || (self->client && leat_in_flight(self->client) > 0) ||
            actor_closes(self))
            return false;
    }
    return operators_are_done();
}

void clients_hurry(void)
{
    uint64_t most = draw.in_flight * (HURRY_NS / draw_append_ns() + 1);
    all.hurry = true;
    for (unsigned i = 0; i < all.count; i++) {
        struct sim_client *self = &all.clients[i];
        self->switches |=
            cluster_is_out(&cluster.nodes[self->node]) || cluster.nodes[self->node].away;
        self->left = self->left < most ? self->left : most;
    }
}

void clients_close(bool (*is_excused)(unsigned node, uint32_t log))
{
    all.is_excused = is_excused;
    answers_close_ns = world.now_ns;
    for (unsigned i = 0; i < all.count; i++) {
        all.clients[i].closes = all.clients[i].client != NULL;
        all.clients[i].closed = 0;
    }
}

void clients_stop(void)
{
    all.stop = true;
}
