/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster view of a node that has no copy of any log. Node 1 has one worker and 1,024 logs.
 * Node 9 has two workers, and knows only the catalogue and what node 1 sends. This test is the
 * port.
 */
#include <malloc.h>
#include <sys/mman.h>

#include <cjson/cJSON.h>

#include "../unit_test.h"
#include "base/local/control.h"
#include "status.h"
#include "worker.h"

#define MS       1000000ull
#define ALL_LOGS (UINT32_MAX - 1)
#define WORKERS  2u
#define TICKS    4u /* in which a worker looks at all of its logs */

static const struct leat_config sender_config = {
    .node_id = 1, .worker_count = 1, .election_max_ns = 300 * MS};
static const struct leat_config viewer_config = {
    .node_id = 9,
    .worker_count = WORKERS,
    .election_max_ns = 300 * MS,
    .udp_port_base = 7400,
    .node_count = 1,
    .nodes = {{.id = 9, .ipv4 = 0x0a000009, .rack = "r9"}}};

static struct node_worker *sender, *viewers[WORKERS];
static struct node_catalogue catalogue;
static struct node_log *logs;
static unsigned messages, usage_messages, passes, visits, own_disk_flags, disk_flags_of_4;
static cJSON *view;

/* ---- the port and the storage ---- */

int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned worker,
                          const void *header, uint32_t header_bytes, const void *payload,
                          uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos);
int __wrap_leat_port_send(struct leat_port *port, unsigned peer, unsigned worker,
                          const void *header, uint32_t header_bytes, const void *payload,
                          uint32_t payload_bytes, uint32_t arena, uint64_t payload_pos)
{
    _Alignas(8) uint8_t bytes[1472];
    struct leat_wire_view parsed;
    (void)port, (void)peer, (void)arena, (void)payload_pos;
    assert_true(header_bytes + payload_bytes <= sizeof(bytes) && worker < WORKERS);
    memcpy(bytes, header, header_bytes);
    memcpy(bytes + header_bytes, payload, payload_bytes);
    assert_int_equal(
        leat_wire_parse(bytes, header_bytes + payload_bytes, &sender->env.cluster, 9, &parsed), -1);
    bool is_usage = parsed.header->kind == LEAT_WIRE_USAGE;
    assert_int_equal(parsed.header->version,
                     is_usage ? LEAT_WIRE_VERSION_RELAY : LEAT_WIRE_VERSION_NAMES);
    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the sender knows the workers */
    (is_usage ? usage_take : reports_take)(&viewers[worker]->logs, 0, &parsed);
    messages += !is_usage;
    usage_messages += is_usage;
    return LEAT_OK;
}

uint32_t __wrap_path_datagram_bytes(struct peer_table *peers, unsigned peer);
uint32_t __wrap_path_datagram_bytes(struct peer_table *peers, unsigned peer)
{
    (void)peers, (void)peer;
    return 1472;
}

static uint32_t log_with_damaged_segment;
uint32_t __wrap_leat_storage_damaged_segments(const struct leat_storage *storage, uint32_t index);
uint32_t __wrap_leat_storage_damaged_segments(const struct leat_storage *storage, uint32_t index)
{
    (void)storage;
    visits++;
    return index == log_with_damaged_segment || log_with_damaged_segment == ALL_LOGS;
}

/* Log N takes N MiB. */
uint64_t __wrap_leat_storage_bytes_held(const struct leat_storage *storage, uint32_t index);
uint64_t __wrap_leat_storage_bytes_held(const struct leat_storage *storage, uint32_t index)
{
    (void)storage;
    return (uint64_t)index << 20;
}

#define STORAGE_ANSWERS(type, name, value)                                                         \
    type __wrap_leat_storage_##name(const struct leat_storage *storage);                           \
    type __wrap_leat_storage_##name(const struct leat_storage *storage)                            \
    {                                                                                              \
        (void)storage;                                                                             \
        return value;                                                                              \
    }
static uint64_t free_bytes;
STORAGE_ANSWERS(uint64_t, room_bytes, free_bytes)
STORAGE_ANSWERS(uint64_t, disk_bytes, 1ull << 40)
STORAGE_ANSWERS(bool, is_full, false)

uint64_t __wrap_leat_storage_oldest_write_ns(const struct leat_storage *storage, uint64_t now_ns);
uint64_t __wrap_leat_storage_oldest_write_ns(const struct leat_storage *storage, uint64_t now_ns)
{
    (void)storage, (void)now_ns;
    return 0;
}

/* ---- the two nodes ---- */

static void add_peer(struct node_worker *worker, uint32_t node_id, unsigned worker_count)
{
    unsigned index = worker->peers.count++;
    struct node_peer *peer = &worker->peers.all[index];
    peer->node_id = worker->peers.node_ids[index + 1] = node_id;
    peer->member = (uint8_t)(index + 1);
    worker->peers.of_member[index + 1] = (uint8_t)index;
    peer->worker_count = (uint8_t)worker_count;
    peer->feature_level = LEAT_FEATURE_LEVEL_MAX;
    for (unsigned other = 0; other < worker_count; other++)
        peer->links[other].known = true;
}

static struct node_worker *make_worker(const struct leat_config *config, unsigned number)
{
    struct node_worker *worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker->env.config = config;
    worker->env.number = number;
    worker->logs.env = worker->peers.env = &worker->env;
    worker->logs.peers = &worker->peers;
    worker->peers.node_ids[0] = config->node_id;
    return worker;
}

/* Node 1 and node 9 go on hearing each other. */
static void pass_time(uint64_t ns)
{
    sender->env.now_ns += ns;
    for (unsigned w = 0; w < WORKERS; w++) {
        viewers[w]->env.now_ns = sender->env.now_ns;
        viewers[w]->peers.all[0].links[0].heard_ns = sender->env.now_ns;
        sender->peers.all[0].links[w].heard_ns = sender->env.now_ns;
    }
}

/* Rows are reused, so node 4 comes before nodes 1 and 9. Every log is on node 1. */
static int set_up(void **state)
{
    (void)state;
    sender = make_worker(&sender_config, 0);
    add_peer(sender, 9, WORKERS);
    for (unsigned w = 0; w < WORKERS; w++) {
        viewers[w] = make_worker(&viewer_config, w);
        add_peer(viewers[w], 1, 1);
        add_peer(viewers[w], 4, 1);
    }
    memset(&catalogue, 0, sizeof(catalogue));
    catalogue.feature_level = LEAT_FEATURE_LEVEL_MEMBERSHIP;
    catalogue.nodes[0] = (struct leat_node_row){.node_id = 4, .state = LEAT_NODE_ACTIVE};
    catalogue.nodes[1] = (struct leat_node_row){
        .node_id = 1, .state = LEAT_NODE_LEAVING, .address = {.host = "db1", .port = 7500}};
    catalogue.nodes[2] = (struct leat_node_row){.node_id = 9, .state = LEAT_NODE_ACTIVE};
    logs = calloc(LEAT_LOGS_FEW, sizeof(*logs));
    assert_non_null(logs);
    for (uint32_t id = 0; id < LEAT_LOGS_FEW; id++) {
        catalogue.rows[catalogue.count].log_id = logs[id].id = logs[id].index = id;
        catalogue.placements[catalogue.count++] = placement_found(&catalogue, id, node_bit(1), 1);
        log_bind(&logs[id], &sender->logs);
        sender->logs.all[sender->logs.count++] = &logs[id];
    }
    log_with_damaged_segment = UINT32_MAX;
    messages = usage_messages = own_disk_flags = disk_flags_of_4 = 0;
    sender->logs.usage = calloc(2, sizeof(struct usage_table));
    assert_non_null(sender->logs.usage);
    viewers[0]->logs.usage = sender->logs.usage + 1;
    pass_time(10000 * MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cJSON_Delete(view);
    view = NULL;
    free(logs);
    free(sender->logs.usage);
    free(sender);
    for (unsigned w = 0; w < WORKERS; w++)
        free(viewers[w]);
    return 0;
}

/* LG6. Returns how many logs it visited. */
static unsigned survey(void)
{
    unsigned total = 0;
    walks_want(&sender->logs.walks, WALK_SURVEY, sender->env.now_ns);
    while (sender->logs.walks.due_ns <= sender->env.now_ns) {
        visits = 0;
        sender->logs.chore_logs = NODE_STEP_LOGS;
        walks_step(&sender->logs);
        assert_in_range(visits, 0, 64);
        total += visits;
    }
    return total;
}

static void tick(unsigned count)
{
    while (count-- > 0) {
        pass_time(250 * MS);
        survey();
    }
}

/* As the control thread does it. */
static void look(struct node_worker *const *workers)
{
    struct node_status *status = node_status_new(LEAT_CONTROL_STATUS_CLUSTER, 0);
    assert_non_null(status);
    status->config = workers[0]->env.config;
    status->node_id = status->config->node_id;
    status->disk.flags = own_disk_flags;
    status->peers[0].node_id = 4;
    status->peers[status->peer_count++].disk.flags = disk_flags_of_4;
    status->founder_count = 2;
    status->founders[0] = 1;
    status->founders[1] = 9;
    catalogue_copy(&status->catalogue, &catalogue);
    passes = 0;
    for (uint32_t w; node_status_next(status, status->config->worker_count, &w); passes++) {
        visits = 0;
        node_view_fill(workers[w], status);
        assert_in_range(visits, 0, 64);
    }
    char *text = node_status_json(status);
    cJSON_Delete(view);
    view = cJSON_Parse(text);
    free(text);
    node_status_free(status);
}

static void expect(const char *list, int place, const char *name, const char *json)
{
    cJSON *row = cJSON_GetArrayItem(cJSON_GetObjectItem(view, list), place);
    char *text = cJSON_PrintUnformatted(cJSON_GetObjectItem(row, name));
    if (!text || strcmp(text, json) != 0)
        fail_msg("%s[%d].%s is %s, expected %s", list, place, name, text ? text : "missing", json);
    free(text);
}

/* ---- tests ---- */

/* A backup asks for the status of each log, so a request must not cost time for all logs. */
static void a_new_status_touches_few_pages_although_the_heap_has_room(void **state)
{
    (void)state;
    enum { PAGE_BYTES = 4096, PAGES = sizeof(struct node_status) / PAGE_BYTES };
    static unsigned char resident[PAGES];
    mallopt(M_MMAP_MAX, 0); /* the heap serves every request */
    mallopt(M_TRIM_THRESHOLD, INT32_MAX);
    void *volatile used = malloc(2 * sizeof(struct node_status));
    free(used);
    struct node_status *status = node_status_new(LEAT_CONTROL_STATUS_ONE, 1);
    assert_non_null(status);
    char *first = (char *)status - (uintptr_t)status % PAGE_BYTES;
    assert_int_equal(mincore(first, (size_t)PAGES * PAGE_BYTES, resident), 0);
    size_t count = 0;
    for (size_t i = 0; i < PAGES; i++)
        count += resident[i] & 1u;
    assert_in_range(count, 1, (2u << 20) / PAGE_BYTES); /* one huge page at most */
    node_status_free(status);
}

static void nothing_is_sent_while_all_is_well(void **state)
{
    (void)state;
    logs[5].core.damaged = true;
    logs[5].core.name = LEAT_NAME_MIRROR; /* no replica */
    tick(2 * TICKS);
    assert_int_equal(messages, 0);
}

static void damage_is_seen_until_it_ends(void **state)
{
    (void)state;
    logs[2].core.damaged = logs[1023].core.diverged = true;
    log_with_damaged_segment = 700;
    tick(TICKS);
    for (unsigned own = 0; own < 2; own++) {
        look(own ? &sender : viewers);
        for (int id = 0; id < (int)LEAT_LOGS_FEW; id++)
            expect("logs", id, "damaged", id == 2 || id == 700 || id == 1023 ? "[1]" : "[]");
    }
    assert_true(passes >= LEAT_LOGS_FEW / STATUS_LOGS_PER_PASS);
    logs[2].core.damaged = logs[1023].core.diverged = false;
    log_with_damaged_segment = UINT32_MAX;
    tick(1);
    look(viewers);
    expect("logs", 2, "damaged", "[]");
    expect("logs", 1023, "damaged", "[]");
    messages = 0;
    tick(TICKS);
    assert_int_equal(messages, 0);
}

static void a_long_report_arrives_whole_and_expires(void **state)
{
    (void)state;
    for (uint32_t id = 0; id < LEAT_LOGS_FEW; id++)
        logs[id].core.damaged = true;
    tick(2 * TICKS);
    pass_time(REPORTS_EXPIRY_NS - 1);
    look(viewers);
    for (int id = 0; id < (int)LEAT_LOGS_FEW; id++)
        expect("logs", id, "damaged", "[1]");
    pass_time(1);
    look(viewers);
    expect("logs", 0, "damaged", "[]");
}

static void the_leader_reports_a_rebuild(void **state)
{
    struct leat_core *core = &logs[7].core;
    (void)state;
    assert_true(placement_retarget(&catalogue.placements[7], node_bit(0) | node_bit(2)));
    look(viewers);
    expect("logs", 7, "rebuilding",
           "[{\"node\":4,\"done_bytes\":0,\"total_bytes\":0},"
           "{\"node\":9,\"done_bytes\":0,\"total_bytes\":0}]");
    logs[7].group.placement.moving = true;
    core->role = LEAT_LEADER;
    core->members = 3;
    core->base_pos = 1000;
    core->commit_d = 1900;
    core->peers[1] = (struct leat_core_peer){.name = 1, .durable_pos = 1200};
    tick(TICKS);
    look(viewers);
    expect("logs", 7, "rebuilding",
           "[{\"node\":4,\"done_bytes\":0,\"total_bytes\":0},"
           "{\"node\":9,\"done_bytes\":200,\"total_bytes\":900}]");
    expect("logs", 7, "replicas", "[1]");
    expect("logs", 7, "target", "[4,9]");
    expect("logs", 7, "moving", "true");
    expect("nodes", 0, "replicas", "1024");
    expect("nodes", 1, "replicas", "1");
}

static void lasting_lag_is_reported(void **state)
{
    struct leat_core *core = &logs[7].core;
    (void)state;
    core->is_voter = core->reconciled = true;
    core->leader_run_count = 1;
    core->leader_commit_d = core->durable_pos = 1000;
    tick(TICKS);
    core->leader_commit_d = 2000; /* a moment's lag is normal */
    tick(TICKS);
    assert_int_equal(messages, 0);
    tick(4 * TICKS);
    look(viewers);
    expect("logs", 7, "behind", "[1]");
}

static void sizes_arrive_in_parts(void **state)
{
    static struct node_space space;
    (void)state;
    free_bytes = 5u << 20;
    for (uint32_t id = 0; id < LEAT_LOGS_FEW; id++)
        logs[id].shape.segment_bytes = 1u << 20;
    sender->peers.all[0].feature_level = 0;
    for (unsigned i = 0; i < TICKS; i++)
        survey();
    assert_int_equal(usage_messages, 0);
    assert_true(usage_disk(&viewers[0]->logs, 1).is_awaited);
    sender->peers.all[0].feature_level = LEAT_FEATURE_LEVEL_MAX;
    sender->peers.all[0].links[0].incarnation = viewers[0]->env.incarnation = 1;
    survey();
    usage_space(&viewers[0]->logs, &catalogue, &space);
    assert_int_equal(space.known, node_bit(1));
    assert_int_equal(space.free_bytes[1], 5u << 20);
    for (uint32_t id = 0; id < LEAT_LOGS_FEW; id++)
        assert_int_equal(space.log_bytes[id], id > 1 ? (uint64_t)id << 20 : 0);
    assert_int_equal(usage_disk(&viewers[0]->logs, 1).flags, 0);
    free_bytes = 1;
    survey();
    assert_int_equal(usage_disk(&viewers[0]->logs, 1).flags, LEAT_DISK_FULL);
    viewers[0]->peers.all[0].links[0].incarnation++; /* it has restarted */
    assert_false(usage_disk(&viewers[0]->logs, 1).is_known);
}

static void claim(unsigned peer, uint32_t log_id, uint32_t term)
{
    struct node_worker *viewer = viewers[log_id % WORKERS];
    struct node_link *link = &viewer->peers.all[peer].links[0];
    static struct leat_wire_led sets[WORKERS][LEAT_PORT_PEERS_MAX][LEAT_LOGS_FEW];
    link->set = sets[log_id % WORKERS][peer];
    link->set[link->set_count++] = (struct leat_wire_led){log_id, term};
    link->set_is_held = true;
    link->heard_ns = viewer->env.now_ns;
}

static void leaders_come_from_recent_heartbeats(void **state)
{
    (void)state;
    for (uint32_t id = 0; id < LEAT_LOGS_FEW - 1; id++)
        claim(0, id, 5);
    claim(1, 10, 4);
    claim(1, 11, 6);
    claim(1, 1023, 1);
    claim(1, 5000, 1); /* not in this node's catalogue yet */
    look(viewers);
    expect("logs", 10, "leader", "1");
    expect("logs", 11, "leader", "4");
    expect("logs", 1023, "leader", "4");
    expect("nodes", 0, "leaders", "1022");
    pass_time(1000 * MS); /* node 4 is silent */
    look(viewers);
    expect("logs", 1023, "leader", "0");
    expect("nodes", 1, "leaders", "0");
}

/* ---- speeds: node 1 leads log 7, whose other voters are nodes 4 and 9 ---- */

static struct monitor_report *report_of(unsigned peer)
{
    return &viewers[1]->peers.all[peer].monitor.report;
}

/* From node 1 to node 4 (member 2) or node 9 (member 0). */
static void set_way(unsigned member, uint32_t round_trip_us, uint16_t troubles, bool is_troubled)
{
    report_of(0)->routes[member] = (struct monitor_route){
        .way = {round_trip_us, round_trip_us, is_troubled}, .both = troubles};
}

static void lead_three_voters(void)
{
    catalogue.placements[7] = placement_found(&catalogue, 7, 7, 3);
    claim(0, 7, 5);
    for (unsigned peer = 0; peer < 2; peer++) {
        viewers[1]->peers.all[peer].links[0].heard_ns = viewers[1]->env.now_ns;
        report_of(peer)->heard_ns = viewers[1]->env.now_ns;
        report_of(peer)->figures.write_us = viewers[1]->env.disk.write_us = 1000;
    }
}

/* NULL: the commits are not slow. */
static void expect_delay(const char *json)
{
    look(viewers);
    expect("logs", 7, "leader", "1");
    if (json)
        expect("logs", 7, "slow_commits", json);
    else
        assert_null(cJSON_GetObjectItem(cJSON_GetArrayItem(cJSON_GetObjectItem(view, "logs"), 7),
                                        "slow_commits"));
}

static void a_slow_disk_delays_commits_only_if_they_need_it(void **state)
{
    (void)state;
    lead_three_voters();
    report_of(1)->figures =
        (struct leat_wire_fitness){.flags = LEAT_FITNESS_DISK_SLOW, .write_us = 600000};
    look(viewers);
    expect("nodes", 1, "disk_slow", "false"); /* that has not lasted yet */
    disk_flags_of_4 = LEAT_DISK_LAGS;
    expect_delay(NULL);
    expect("nodes", 1, "disk_slow", "true");
    expect("nodes", 1, "disk_write_ns", "600000000");
    expect("nodes", 2, "disk_slow", "false");
    set_way(0, 400000, 0, false); /* the other follower is at a distant site */
    expect_delay("{\"commit_ns\":401000000,\"steady\":true,\"cause\":\"disk\",\"nodes\":[4]}");
    set_way(0, 0, 0, false);
    own_disk_flags = LEAT_DISK_LAGS;
    viewers[1]->env.disk.write_us = 300000;
    expect_delay("{\"commit_ns\":300000000,\"steady\":true,\"cause\":\"disk\",\"nodes\":[9]}");
    set_way(0, 200000, LEAT_TROUBLE_LATE, false);
    expect_delay("{\"commit_ns\":500000000,\"steady\":true,\"cause\":\"disk\",\"nodes\":[9]}");
    viewers[1]->env.disk.write_us = 100000;
    expect_delay("{\"commit_ns\":300000000,\"steady\":true,\"cause\":\"link\",\"nodes\":[1,9]}");
    expect("nodes", 2, "disk_steady", "true");
    set_way(0, 0, 0, false);
    viewers[1]->env.disk.write_us = 4000; /* repaired, but still rated as slow */
    expect_delay("{\"commit_ns\":4000000,\"steady\":false,\"cause\":\"disk\",\"nodes\":[9]}");
    expect("nodes", 2, "disk_steady", "false");
}

static void neither_distance_nor_a_busy_host_is_a_cause(void **state)
{
    (void)state;
    lead_three_voters();
    set_way(0, 200000, 0, false);
    set_way(2, 400000, 0, false);
    expect_delay(NULL);
    set_way(2, 9000, LEAT_TROUBLE_LATE, false); /* as on a busy host */
    expect_delay(NULL);
    assert_null(cJSON_GetObjectItem(view, "degraded_links")->child);
    report_of(0)->routes[2].hops = 2; /* the link is so late that a relay is faster */
    look(viewers);
    expect("degraded_links", 0, "late", "true");
    set_way(2, 900000, LEAT_TROUBLE_LATE, false);
    expect_delay(NULL);
    assert_int_equal(cJSON_GetArraySize(cJSON_GetObjectItem(view, "bad_links")), 0);
    assert_int_equal(cJSON_GetArraySize(cJSON_GetObjectItem(view, "degraded_links")), 1);
    expect("degraded_links", 0, "nodes", "[1,4]");
    expect("degraded_links", 0, "late", "true");
    expect("degraded_links", 0, "flapping", "false");
    set_way(0, 100, LEAT_TROUBLE_FLAPPING, true);
    set_way(2, 110, 0, false);
    expect_delay(NULL);
    set_way(2, 110, LEAT_TROUBLE_LIMITED, true); /* now every majority has a fault */
    expect_delay("{\"commit_ns\":1100000,\"steady\":false,\"cause\":\"link\",\"nodes\":[1,4]}");
}

static void a_leader_may_measure_slow_commits_without_a_cause(void **state)
{
    (void)state;
    struct node_report *report = &viewers[1]->logs.reports.heard[0];
    lead_three_voters();
    viewers[1]->logs.reports.heard_count = 1;
    report->heard_ns = viewers[1]->env.now_ns;
    report->replica =
        (struct leat_wire_replica){.log_id = 7, .node_id = 1, .flags = LEAT_REPLICA_SLOW};
    expect_delay("{\"commit_ns\":500000000,\"steady\":false,\"cause\":\"unknown\",\"nodes\":[1]}");
}

static void level_1_puts_every_log_on_the_founders(void **state)
{
    (void)state;
    look(viewers);
    expect("nodes", 0, "address", "\"db1\"");
    expect("nodes", 0, "state", "\"leaving\"");
    catalogue.feature_level = 0;
    catalogue.rows[LEAT_LOGS_FEW - 1].flags = LEAT_CATALOGUE_DELETED;
    look(viewers);
    assert_int_equal(cJSON_GetObjectItem(view, "feature_level")->valueint, 1);
    assert_int_equal(cJSON_GetArraySize(cJSON_GetObjectItem(view, "nodes")), 2);
    assert_int_equal(cJSON_GetArraySize(cJSON_GetObjectItem(view, "logs")), LEAT_LOGS_FEW - 1);
    expect("logs", 500, "replicas", "[1,9]");
    expect("nodes", 0, "up", "false");
    expect("nodes", 1, "up", "true");
    expect("nodes", 1, "address", "\"10.0.0.9\"");
    expect("nodes", 1, "rack", "\"r9\"");
}

static void a_survey_of_all_logs_takes_many_steps(void **state)
{
    (void)state;
    log_with_damaged_segment = ALL_LOGS;
    tick(TICKS);
    assert_int_equal(survey(), LEAT_LOGS_FEW);
}

static void a_client_comes_and_goes_without_a_look_at_other_logs(void **state)
{
    static struct leat_sessions sessions;
    static struct client_slot slot;
    static struct leat_ring_node answers;
    struct node_rings rings = {.client = {{1}},
                               .connection = 70,
                               .answers = &answers,
                               .slots = &slot,
                               .completion_count = 1};
    const struct leat_session_row row = {.session = 1, .client = rings.client};
    const struct leat_base_head head = {.session_count = 1};
    const struct leat_session_closed closed = {0};
    struct client_table *clients = &sender->clients;
    struct node_log *own = &logs[700];
    (void)state;
    void *forbidden = mmap(NULL, sizeof(*own), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    for (uint32_t i = 0; i < LEAT_LOGS_FEW; i++)
        sender->logs.all[i] = i == own->index ? own : forbidden;
    leat_sessions_load(&sessions,
                       &(struct leat_base){.head = &head, .sessions = &row, .closed = &closed});
    own->committed.sessions = &sessions;
    worker_join_parts(sender);
    clients->all = calloc(1, sizeof(*clients->all));
    assert_int_equal(clients_attach(clients, &rings), LEAT_OK);
    clients_use_log(own, &rings);
    clients_join(clients, clients->all, own);
    assert_int_equal(log_owner(own, 1), 0);
    assert_int_equal(own->group.unused_ns, 0);
    clients_forget(clients, &rings);
    assert_int_equal(log_owner(own, 1), NODE_NO_CLIENT);
    assert_int_equal(own->group.unused_ns, sender->env.now_ns);
    assert_false(clients_has_joined(clients, 0, own));
    free(clients->all);
    munmap(forbidden, sizeof(*own));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(lasting_lag_is_reported),
        TEST(a_client_comes_and_goes_without_a_look_at_other_logs),
        TEST(a_survey_of_all_logs_takes_many_steps),
        TEST(sizes_arrive_in_parts),
        TEST(nothing_is_sent_while_all_is_well),
        TEST(damage_is_seen_until_it_ends),
        TEST(a_long_report_arrives_whole_and_expires),
        TEST(the_leader_reports_a_rebuild),
        TEST(leaders_come_from_recent_heartbeats),
        TEST(a_slow_disk_delays_commits_only_if_they_need_it),
        TEST(a_leader_may_measure_slow_commits_without_a_cause),
        TEST(neither_distance_nor_a_busy_host_is_a_cause),
        TEST(level_1_puts_every_log_on_the_founders),
        cmocka_unit_test(a_new_status_touches_few_pages_although_the_heap_has_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
