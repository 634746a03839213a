/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends of clients on followers' hosts.
 * What the follower's own copy of the log will say, exactly, is not taken from a leader that forgot
 * it.
 */
#include "../unit_test.h"
#include "worker.h"

#define PIECE    1000u
#define TOTAL    (3u * PIECE)
#define RETRY_NS 20000000u /* a follower's node sends again what did not end */

static struct node_worker *worker;
static struct node_log *the_log;
static uint8_t payload[PIECE];

static int setup(void **state)
{
    (void)state;
    worker = calloc(1, sizeof(*worker));
    the_log = calloc(1, sizeof(*the_log));
    assert_true(worker && the_log);
    worker_join_parts(worker);
    the_log->tail.sessions = calloc(1, sizeof(*the_log->tail.sessions));
    the_log->committed.sessions = calloc(1, sizeof(*the_log->committed.sessions));
    the_log->tail.parts = calloc(1, sizeof(*the_log->tail.parts));
    assert_true(the_log->tail.sessions && the_log->committed.sessions && the_log->tail.parts);
    log_bind(the_log, &worker->logs);
    the_log->id = 1;
    the_log->shape.entry_bytes_max = TOTAL;
    the_log->core.role = LEAT_LEADER;
    the_log->core.term_end = 1;
    the_log->core.transfer_to = LEAT_CORE_NOBODY;
    worker->env.now_ns = 1000000000;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(the_log->committed.sessions);
    free(the_log->tail.sessions);
    free(the_log->tail.parts);
    free(the_log);
    free(worker);
    return 0;
}

/* What comes of the first append of a client: here nothing has room in the log, so it waits if it
 * would get a session. */
static enum append_verdict first_append(uint8_t name, int *ret_error)
{
    struct leat_uuid id = {{name}};
    const struct node_append append = {.sequence = 1, .kind = LEAT_RING_APPEND, .payload = payload};
    struct leat_session_row row;
    node_client_stamp(&id, NODE_ADMIN_OPERATOR); /* who has no share of its own */
    return session_append(&worker->clients, the_log, &id, &append, 1, true, &row, ret_error);
}

/* Its client goes on under another identity: a place that falls free meanwhile is not for the
 * copies that a long way still holds. */
static void copies_of_what_was_refused_take_no_place(void **state)
{
    int error = LEAT_OK;
    (void)state;
    the_log->tail_is_valid = true;
    the_log->shape.segment_bytes = LEAT_SEGMENT_BYTES_MIN;
    the_log->core.commit_d = the_log->chain.position = 1;
    for (uint32_t i = 0; i < LEAT_SESSIONS_MAX; i++)
        the_log->tail.sessions->rows[i].session = i + 1;
    the_log->tail.sessions->count = LEAT_SESSIONS_MAX;
    the_log->admission.leases.scanned_ns = worker->env.now_ns; /* all their clients are attached */
    assert_int_equal(first_append(1, &error), APPEND_REFUSED);
    assert_int_equal(error, LEAT_ESESSIONS);
    the_log->tail.sessions->rows[3].session = 0;
    the_log->tail.sessions->count--;
    assert_int_equal(first_append(1, &error), APPEND_REFUSED);
    assert_int_equal(error, LEAT_ESESSIONS);
    assert_int_equal(first_append(2, &error), APPEND_WAIT);
    assert_int_equal(error, LEAT_EAGAIN);
}

/* ---- what leaves the node ---- */

static struct {
    unsigned count; /* datagrams since the last look */
    uint64_t payload_bytes;
    struct leat_wire_forward forward; /* the first of them, and the last */
    struct leat_wire_forwarded forwarded;
} sent;

uint32_t __wrap_leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer);
uint32_t __wrap_leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer)
{
    (void)peer;
    (void)port;
    return 9000;
}

bool __wrap_leat_port_is_full(struct leat_port *port, unsigned peer);
bool __wrap_leat_port_is_full(struct leat_port *port, unsigned peer)
{
    (void)port;
    (void)peer;
    return false;
}

int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned to_worker,
                          const void *header, uint32_t header_bytes, const void *range,
                          uint32_t payload_bytes, uint32_t arena, uint64_t position);
int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned to_worker,
                          const void *header, uint32_t header_bytes, const void *range,
                          uint32_t payload_bytes, uint32_t arena, uint64_t position)
{
    const struct leat_wire_header *head = header;
    (void)port;
    (void)peer;
    (void)to_worker;
    (void)header_bytes;
    (void)range;
    (void)arena;
    (void)position;
    if (head->kind == LEAT_WIRE_FORWARD && sent.count == 0)
        memcpy(&sent.forward, head + 1, sizeof(sent.forward));
    if (head->kind == LEAT_WIRE_FORWARDED)
        memcpy(&sent.forwarded, head + 1, sizeof(sent.forwarded));
    sent.count++;
    sent.payload_bytes += payload_bytes;
    return LEAT_OK;
}

/* ---- at the follower ---- */

#define SLOTS 8u

static struct leat_ring_node answers;
static struct node_client client;
static struct leat_completion completions[SLOTS];
static struct client_slot slots[SLOTS];

/* One append, number 5 of its session, waits to end. */
static void one_waits(struct leat_config *config, struct node_rings *rings)
{
    static const struct client_log none = {.submit = CLIENT_NO_SLOT};
    *config = (struct leat_config){.worker_count = 1, .node_count = 3};
    worker->peers.node_ids[0] = 1;
    *rings = (struct node_rings){.client = {{7}},
                                 .answers = &answers,
                                 .completions = completions,
                                 .completion_count = SLOTS,
                                 .slots = slots};
    slots[0] = (struct client_slot){.sequence = 5, .next_of_log = CLIENT_NO_SLOT};
    worker->env.config = config;
    worker->clients.high = 1;
    worker->clients.all = &client;
    client = (struct node_client){.rings = rings, .slots = slots, .slot_mask = SLOTS - 1};
    client.slot_next = client.busy[0] = client.busy_count = 1;
    client.logs[0] = none;
    client.logs[0].unended = 1;
    the_log->core.role = LEAT_FOLLOWER;
    the_log->core.leader = 0;
}

/* Of number 5, when its session went on to 8, which lies at `position`: what became of 5 it forgot.
 */
static void leader_says(int error, uint64_t position)
{
    struct leat_wire_header header = {.from_node = 1};
    struct leat_wire_forwarded reply = {.client = {{7}},
                                        .sequence = 5,
                                        .expected_sequence = 9,
                                        .position = position,
                                        .error = error};
    struct leat_wire_view view = {.header = &header, .body = &reply};
    forward_take_reply(&worker->clients, the_log, &view);
}

static void what_the_own_copy_will_say_is_waited_for(void **state)
{
    (void)state;
    struct leat_config config;
    struct node_rings rings;
    one_waits(&config, &rings);
    the_log->applied.position = 1000; /* the frame there comes next */
    leader_says(LEAT_ECLOSED, 1000);
    assert_int_equal(client.logs[0].unended, 1);
    the_log->applied.position = 1100; /* it was not below either: from a former life, say */
    leader_says(LEAT_ECLOSED, 1000);
    assert_int_equal(client.logs[0].unended, 0);
    assert_int_equal(completions[0].error, LEAT_ECLOSED);
}

/* What is far ahead of the own copy is not waited for, if it is certain that the append is in it.
 */
static void what_is_far_away_is_told_without_its_place(void **state)
{
    (void)state;
    struct leat_config config;
    struct node_rings rings;
    uint64_t memory_end = 1000 + the_log->arena.arena_bytes;
    one_waits(&config, &rings);
    the_log->applied.position = 1000;
    leader_says(LEAT_EUNKNOWN, memory_end);
    assert_int_equal(client.logs[0].unended, 1);
    leader_says(LEAT_ECLOSED, memory_end + 1); /* it may have been refused: only the copy knows */
    assert_int_equal(client.logs[0].unended, 1);
    leader_says(LEAT_EUNKNOWN, memory_end + 1);
    assert_int_equal(client.logs[0].unended, 0);
    assert_int_equal(completions[0].error, LEAT_EUNKNOWN);
}

/* Three records of 100 bytes wait, and a slow disk: how many datagrams, and bytes of the records,
 * the next look sends. */
static void look(unsigned datagrams, uint64_t payload_bytes)
{
    memset(&sent, 0, sizeof(sent));
    (void)client_submit_all(&worker->clients, 0);
    assert_int_equal(sent.count, datagrams);
    assert_int_equal(sent.payload_bytes, payload_bytes);
}

static void next_look(unsigned datagrams, uint64_t payload_bytes)
{
    worker->env.now_ns += RETRY_NS + 1;
    look(datagrams, payload_bytes);
}

static void leader_has_below(uint64_t sequence)
{
    struct leat_wire_header header = {.from_node = 1};
    struct leat_wire_forwarded reply = {
        .client = {{7}}, .sequence = 5, .expected_sequence = sequence, .error = LEAT_EAGAIN};
    struct leat_wire_view view = {.header = &header, .body = &reply};
    forward_take_reply(&worker->clients, the_log, &view);
}

static void three_wait(uint32_t payload_bytes)
{
    static uint8_t records[32768];
    static struct leat_config config;
    static struct node_rings rings;
    one_waits(&config, &rings);
    rings.user.operates = true;
    rings.records = records;
    rings.ring_bytes = sizeof(records);
    for (uint64_t i = 0; i < 3; i++)
        slots[i] = (struct client_slot){.sequence = i < 2 ? 5 + i : 100,
                                        .payload_bytes = payload_bytes,
                                        .next_of_log = i < 2 ? i + 1 : CLIENT_NO_SLOT};
    client.slot_next = client.logs[0].unended = 3;
    client.logs[0].submit = 0;
    client.logs[0].last = 2;
    worker->logs.count = 1;
    worker->logs.all[0] = the_log;
    worker->clients.records = NODE_PASS_RECORDS;
    the_log->active = the_log->core.reconciled = true;
}

static void of_large_records_only_the_first_comes_each_time(void **state)
{
    (void)state;
    three_wait(20000); /* of three datagrams each */
    for (unsigned i = 0; i < 3; i++)
        next_look(9, 60000);
    next_look(3, 20000);
    assert_int_equal(sent.forward.sequence, 5);
    next_look(9, 60000); /* the 4th time again */
    leader_has_below(6);
    for (unsigned i = 0; i < 2; i++)
        next_look(7, 40000);
    next_look(4, 20000); /* a question, and number 6 */
}

static void what_the_leader_has_is_not_sent_again(void **state)
{
    (void)state;
    three_wait(100);
    next_look(3, 300);
    next_look(3, 300); /* the 1st time again, */
    next_look(3, 300);
    next_look(2, 200); /* the 3rd: only those near the oldest, */
    next_look(3, 300);
    leader_has_below(101);
    next_look(1, 0); /* what became of the oldest? */
    assert_int_equal(sent.forward.sequence, 5);
    assert_int_equal(sent.forward.total_bytes, 100);
    leader_has_below(6); /* its word of now counts */
    next_look(3, 200);
    the_log->role_epoch++; /* another leader, or the same one anew */
    look(3, 300);
    the_log->applied.position = 1000; /* the copy here skipped that part of the log */
    leader_says(LEAT_EUNKNOWN, 0);    /* how all up to 8 ended is known, and asked for */
    next_look(2, 100);
}

/* At the leader: 5 is the oldest, the log has up to 7, and up to 4 is committed. */
static void the_leader_says_what_it_has(void **state)
{
    struct leat_wire_forward forward = {
        .client = {{7}}, .sequence = 5, .total_bytes = 100, .flags = LEAT_FORWARD_OLDEST};
    struct leat_wire_view view = {.body = &forward};
    const struct leat_session_payload opened = {.client = {{7}}, .session = 1};
    const struct leat_frame frame = {.type_flags = LEAT_FRAME_SESSION_OPEN, .session = 1};
    const struct leat_config config = {.worker_count = 1};
    (void)state;
    worker->env.config = &config;
    assert_int_equal(leat_sessions_apply(the_log->tail.sessions, 0, &frame, &opened), LEAT_OK);
    assert_int_equal(leat_sessions_apply(the_log->committed.sessions, 0, &frame, &opened), LEAT_OK);
    the_log->tail.sessions->rows[0].last_sequence = 7;
    the_log->committed.sessions->rows[0].last_sequence = 4;
    forward_take(&worker->clients, the_log, &(struct leat_packet){.peer = 0}, &view);
    assert_int_equal(sent.forwarded.error, LEAT_EAGAIN);
    assert_int_equal(sent.forwarded.expected_sequence, 8);
    the_log->committed.sessions->rows[0].last_sequence = 5;
    the_log->committed.sessions->rows[0].last_position = 1234;
    forward_take(&worker->clients, the_log, &(struct leat_packet){.peer = 0}, &view);
    assert_int_equal(sent.forwarded.error, LEAT_OK);
    assert_int_equal(sent.forwarded.position, 1234);
    forward.client.bytes[0] = 8; /* of whom it never heard */
    forward_take(&worker->clients, the_log, &(struct leat_packet){.peer = 0}, &view);
    assert_int_equal(sent.forwarded.error, LEAT_EAGAIN);
    assert_int_equal(sent.forwarded.expected_sequence, 1);
}

static struct leat_part offered; /* the first record of the last pack that a session was offered */

__typeof__(session_append) __wrap_session_append, __real_session_append;
/* A pack that starts at sequence 8 waits, because this log has no storage. */
enum append_verdict __wrap_session_append(struct client_table *clients, struct node_log *log,
                                          const struct leat_uuid *id,
                                          const struct node_append *append, uint64_t applied_pos,
                                          bool oldest, struct leat_session_row *ret_row,
                                          int *ret_error)
{
    if (append->parts)
        offered = append->parts[0];
    if (append->parts && append->sequence == 8)
        return APPEND_WAIT;
    return __real_session_append(clients, log, id, append, applied_pos, oldest, ret_row, ret_error);
}

/* Before a link is reliable, a follower repeats a pack without asking what the leader has. */
static void a_pack_loses_the_records_that_the_log_has(void **state)
{
    const struct leat_part parts[] = {{"f", 1}, {"gg", 2}, {"hhh", 3}};
    const struct leat_session_payload opened = {.client = {{7}}, .session = 1};
    const struct leat_frame frame = {.type_flags = LEAT_FRAME_SESSION_OPEN, .session = 1};
    const struct leat_config config = {.worker_count = 1};
    uint64_t laid[16];
    const struct leat_wire_forward forward = {.client = {{7}},
                                              .sequence = 6,
                                              .total_bytes = leat_records_lay(laid, parts, 3),
                                              .flags = 2u << LEAT_FORWARD_MORE_SHIFT};
    const struct leat_wire_view view = {
        .body = &forward, .payload = (const void *)laid, .payload_bytes = forward.total_bytes};
    (void)state;
    worker->env.config = &config;
    assert_int_equal(leat_sessions_apply(the_log->tail.sessions, 0, &frame, &opened), LEAT_OK);
    the_log->tail.sessions->rows[0].last_sequence = 7;
    the_log->tail_is_valid = true;
    forward_take(&worker->clients, the_log, &(struct leat_packet){.peer = 0}, &view);
    assert_int_equal(offered.length_bytes, 3);
    assert_memory_equal(offered.bytes, "hhh", 3);
}

/* Each side leaves half of the window to the other for a while, if that found none: nobody goes
 * without, and the largest entry has its turn. */
static void a_full_window_is_shared_by_turns(void **state)
{
    (void)state;
    struct leat_core *core = &the_log->core;
    core->role = LEAT_LEADER;
    core->term_end = 1;
    core->transfer_to = LEAT_CORE_NOBODY;
    core->memory_pos = core->commit_d = 5000;
    core->config.window_bytes = 1000;
    unsigned halves[2] = {0}, both = 0;
    for (unsigned i = 0; i < 40; i++, worker->env.now_ns += 10000000) {
        assert_int_equal(log_share(the_log, true), 6000);
        assert_int_equal(log_share(the_log, false), 6000);
    }
    for (unsigned i = 0; i < 40; i++, worker->env.now_ns += 10000000) {
        the_log->leading.crowded_ns[true] = the_log->leading.crowded_ns[false] = worker->env.now_ns;
        bool here = log_share(the_log, true) == 5500, others = log_share(the_log, false) == 5500;
        halves[here]++;
        both += here == others;
    }
    assert_int_equal(both, 0);
    assert_in_range(halves[true], 15, 25);
    worker->env.now_ns += 1000000000; /* and nobody waits any more */
    assert_int_equal(log_share(the_log, true), 6000);
    assert_int_equal(log_share(the_log, false), 6000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(copies_of_what_was_refused_take_no_place, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_own_copy_will_say_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_leader_has_is_not_sent_again, setup, teardown),
        cmocka_unit_test_setup_teardown(of_large_records_only_the_first_comes_each_time, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_leader_says_what_it_has, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pack_loses_the_records_that_the_log_has, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_window_is_shared_by_turns, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_far_away_is_told_without_its_place, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
