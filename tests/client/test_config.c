/* SPDX-License-Identifier: Apache-2.0
 *
 * The configuration: the example file parses to what it says, profiles set defaults, and each kind
 * of mistake is refused with its line, what was found and what was expected.
 */
#include <sys/stat.h>

#include "../unit_test.h"
#include "node/config.h"

static char directory[64];
static char file[96];

static int make_directory(void **state)
{
    (void)state;
    snprintf(directory, sizeof(directory), "/tmp/leat-config-XXXXXX");
    if (!mkdtemp(directory))
        return -1;
    snprintf(file, sizeof(file), "%s/leat.yaml", directory);
    return 0;
}

static int remove_directory(void **state)
{
    (void)state;
    unlink(file);
    return rmdir(directory); /* fails when reading a configuration made anything */
}

static void write_file(const char *text)
{
    FILE *out = fopen(file, "w");
    assert_non_null(out);
    assert_int_equal(fwrite(text, 1, strlen(text), out), strlen(text));
    assert_int_equal(fclose(out), 0);
}

/* A whole configuration, line by line; a test replaces one line or adds some at the end. */
static const char *const good_lines[] = {
    "cluster: 5f0c1d52-6f2e-4c4e-9d7c-2a9a6f0e3b11", /* 1 */
    "node: 2",                                       /* 2 */
    "nodes:",                                        /* 3 */
    "  - {id: 3, ip: 10.0.0.3}",                     /* 4 */
    "  - {id: 1, ip: 10.0.0.1}",                     /* 5 */
    "  - {id: 2, ip: 10.0.0.2}",                     /* 6 */
    "net: {kind: memif, memif_dir: m}",              /* 7 */
    "storage: {data_dir: d}",                        /* 8 */
    "raft: {}",                                      /* 9 */
    "default_log: {segment: 1MiB}",                  /* 10 */
};
#define GOOD_LINES (sizeof(good_lines) / sizeof(good_lines[0]))

static void write_changed(unsigned line, const char *replacement)
{
    char text[4096] = "";
    size_t length = 0;
    for (unsigned i = 0; i < GOOD_LINES; i++) {
        const char *now = i + 1 == line ? replacement : good_lines[i];
        if (i == 9 && line != 10)
            now = "default_log: {}";
        length += (size_t)snprintf(text + length, sizeof(text) - length, "%s\n", now);
    }
    if (line > GOOD_LINES)
        snprintf(text + length, sizeof(text) - length, "%s\n", replacement);
    write_file(text);
}

static void read_good(struct leat_config *config)
{
    char error[512] = "";
    int rc = leat_config_read(file, config, error, sizeof(error));
    if (rc != LEAT_OK)
        fail_msg("refused: %s", error);
}

static void test_example_parses(void **state)
{
    (void)state;
    struct leat_config config;
    char error[512] = "";
    const char *path = getenv("LEAT_EXAMPLE");
    assert_non_null(path);
    int rc = leat_config_read(path, &config, error, sizeof(error));
    if (rc != LEAT_OK)
        fail_msg("the example is refused: %s", error);
    assert_int_equal(config.node_count, 3);
    assert_int_equal(config.nodes[1].ipv4, 0x0a4d0002);
    assert_int_equal(config.nodes[1].mac[5], 2);
    assert_int_equal(config.election_min_ns, 150000000);
    assert_int_equal(config.session_ttl_ns, 600000000000);
    assert_int_equal(config.default_log.segment_bytes, 16 << 20);
    assert_int_equal(config.client.uid_count, 1);
    assert_int_equal(config.client.uids[0], 1000);
    assert_int_equal(config.client.gid_count, 0);
    assert_int_equal(config.lcore, -1);
    assert_int_equal(config.quota.disk_bytes, 16ull << 30);
    assert_string_equal(config.socket, "/run/leat/leat.sock");
}

static void test_defaults_and_relative_paths(void **state)
{
    (void)state;
    struct leat_config config;
    char expected[128];
    write_changed(0, "");
    read_good(&config);
    assert_string_equal(config.path, file);
    snprintf(expected, sizeof(expected), "%s/d", directory);
    assert_string_equal(config.data_dir, expected);
    assert_int_equal(config.nodes[0].id, 1); /* sorted */
    assert_int_equal(leat_config_node_index(&config, 3), 2);
    assert_int_equal(leat_config_node_index(&config, 4), -1);
    assert_int_equal(config.window_bytes, 4 << 20);
    assert_int_equal(config.idle, LEAT_IDLE_BLOCK);
    assert_int_equal(config.log_severity, LEAT_LOG_INFO);
    assert_int_equal(config.log_file[0], 0);
    assert_false(config.default_log.accepts_replicated);
}

static void test_rack_profile(void **state)
{
    (void)state;
    struct leat_config config;
    write_changed(11, "profile: rack");
    read_good(&config);
    assert_int_equal(config.election_min_ns, 5000000);
    assert_int_equal(config.election_max_ns, 10000000);
    assert_int_equal(config.heartbeat_ns, 1000000);
    assert_int_equal(config.default_log.segment_bytes, 64 << 20);
    assert_int_equal(config.default_log.arena_bytes, 256 << 20);
    assert_int_equal(config.default_log.entry_bytes_max, 4 << 20);
    assert_int_equal(config.idle, LEAT_IDLE_SPIN);
    assert_int_equal(config.segments_ahead, 4);
    assert_true(config.huge_pages);
}

/* What is given is taken, and the defaults beside it fit. */
static void test_defaults_give_way(void **state)
{
    (void)state;
    struct leat_config config;
    write_changed(10, "default_log: {segment: 1MiB, arena: 2MiB}");
    read_good(&config);
    assert_int_equal(config.window_bytes, 512 << 10);
    assert_int_equal(config.default_log.entry_bytes_max, 128 << 10);
    write_changed(10, "default_log: {segment: 64MiB}");
    read_good(&config);
    assert_int_equal(config.default_log.arena_bytes, 128 << 20);
    write_changed(10, "default_log: {arena: 8MiB}");
    read_good(&config);
    assert_int_equal(config.default_log.segment_bytes, 4 << 20);
    write_changed(11, "quotas: {disk: 0}"); /* no limit, not the default */
    read_good(&config);
    assert_int_equal(config.quota.disk_bytes, 0);
    write_changed(11, "socket: ddd\nlog: {file: d.log}"); /* beside data_dir, not in it */
    read_good(&config);
    write_changed(9, "raft: {election_timeout: [6ms, 12ms]}");
    read_good(&config);
    assert_int_equal(config.heartbeat_ns, 2000000);
}

static void test_usual_spellings(void **state)
{
    (void)state;
    struct leat_config config;
    write_changed(11,
                  "quotas: {disk: 1TiB, memory: 16 mib}\nmemory: {budget: 1.5GiB}\n"
                  "sessions: {expire: 1h30m}\nclock: {step_after: 1.5h}\nlog: {level: DEBUG}\n---");
    read_good(&config);
    assert_int_equal(config.quota.disk_bytes, 1ull << 40);
    assert_int_equal(config.quota.memory_bytes, 16 << 20);
    assert_int_equal(config.arena_budget_bytes, 1536 << 20);
    assert_int_equal(config.session_ttl_ns, 5400000000000);
    assert_int_equal(config.clock_step_after_ns, 5400000000000);
    assert_int_equal(config.log_severity, LEAT_LOG_DEBUG);
    write_changed(8, "storage: {data_dir: cost$5, scrub: 20MB/s, zero_segments: Yes}\n"
                     "log:\n  # level: debug\nclients:\n  uids:\nquotas: {disk: 100B}");
    read_good(&config);
    assert_int_equal(config.scrub_bytes_per_s, 20 << 20);
    assert_true(config.zero_segments);
    assert_int_equal(config.log_severity, LEAT_LOG_INFO);
    assert_int_equal(config.quota.disk_bytes, 100);
    write_changed(8, "storage: {data_dir: d, scrub: 65536}\nquotas: {disk: 1000000000}");
    read_good(&config);
    assert_int_equal(config.scrub_bytes_per_s, 65536);
    assert_int_equal(config.quota.disk_bytes, 1000000000);
}

static void test_placement(void **state)
{
    (void)state;
    struct leat_config config;
    write_changed(6, "  - {id: 2, ip: 10.0.0.2, rack: eu-1/r7}");
    read_good(&config);
    assert_string_equal(config.nodes[0].rack, "");
    assert_string_equal(config.nodes[1].rack, "eu-1/r7");
    assert_int_equal(config.placement.dead_after_ns, 600000000000);
    assert_int_equal(config.placement.rebuild_bytes_per_s, 100 << 20);
    assert_int_equal(config.placement.balance_after_ns, 30000000000);
    assert_int_equal(config.placement.mirror_idle_ns, 600000000000);
    write_changed(11, "placement: {dead_after: 0, rebuild_rate: 0, balance_after: 0}");
    read_good(&config);
    assert_int_equal(config.placement.dead_after_ns, 0);
    assert_int_equal(config.placement.rebuild_bytes_per_s, 0);
    assert_int_equal(config.placement.balance_after_ns, 0);
    write_changed(11, "placement: {rebuild_rate: 8MiB/s, mirror_idle: 2s}");
    read_good(&config);
    assert_int_equal(config.placement.rebuild_bytes_per_s, 8 << 20);
    assert_int_equal(config.placement.mirror_idle_ns, 2000000000);
}

static int read_with_nodes(const char *net, unsigned count, char error[512])
{
    struct leat_config config;
    FILE *out = fopen(file, "w");
    assert_non_null(out);
    fprintf(out, "%s\nnode: 1\nnet: %s\nstorage: {data_dir: d}\nnodes:\n", good_lines[0], net);
    for (unsigned id = count; id > 0; id--)
        fprintf(out, "  - {id: %u, ip: 10.0.0.%u, port: 7400, workers: 1, rack: r%u}\n", id, id,
                id);
    assert_int_equal(fclose(out), 0);
    int rc = leat_config_read(file, &config, error, 512);
    if (rc == LEAT_OK) {
        assert_int_equal(config.node_count, count);
        assert_int_equal(config.nodes[count - 1].id, count);
    }
    return rc;
}

static void test_node_counts(void **state)
{
    (void)state;
    char error[512];
    for (unsigned count = 1; count <= LEAT_NODES_MAX; count++)
        assert_int_equal(read_with_nodes("{kind: udp}", count, error), LEAT_OK);
    assert_int_equal(read_with_nodes("{kind: udp}", 65, error), LEAT_ECONFIG);
    assert_non_null(strstr(error, "yaml:70: too many nodes, expected at most 64"));
    assert_int_equal(read_with_nodes("{kind: memif, memif_dir: m}", 8, error), LEAT_OK);
    assert_int_equal(read_with_nodes("{kind: memif, memif_dir: m}", 9, error), LEAT_ECONFIG);
    assert_non_null(strstr(error, "9 nodes, expected at most 8 with net.kind memif"));
}

/* Release 0.1 formatted such directories. Their data must stay reachable. */
static void test_existing_path_with_a_dollar(void **state)
{
    (void)state;
    struct leat_config config;
    char path[128];
    snprintf(path, sizeof(path), "%s/$HOME", directory);
    assert_int_equal(mkdir(path, 0700), 0);
    write_changed(8, "storage: {data_dir: $HOME/leat}");
    read_good(&config);
    assert_int_equal(rmdir(path), 0);
}

static void test_limits(void **state)
{
    static const struct {
        const char *head, *repeated;
        unsigned count;
        const char *found;
    } rows[] = {
        {"", "#", (1 << 20) + 1, "larger than 1MiB"},
        {"", "#", 1 << 20, "the file is empty"},
        {"", "- ", 500000, "too many levels of nesting, expected at most 16"},
        {"", "{a: ", 200000, "too many levels of nesting"},
        {"", "- &a 1\n", 100000, "too many anchors, expected at most 256"},
        {"- &a 1\n", "- *a\n", 100000, "too many aliases, expected at most 256"},
        {"", "- 1\n", 200000, "too many YAML tokens"},
        {"", "%TAG !a! b\n", 90000, "too many YAML tokens"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct leat_config config;
        char error[512] = "";
        FILE *out = fopen(file, "w");
        assert_non_null(out);
        fputs(rows[i].head, out);
        for (unsigned j = 0; j < rows[i].count; j++)
            fputs(rows[i].repeated, out);
        assert_int_equal(fclose(out), 0);
        int rc = leat_config_read(file, &config, error, sizeof(error));
        if (rc != LEAT_ECONFIG || !strstr(error, rows[i].found))
            fail_msg("row %zu: %d \"%s\"", i, rc, error);
    }
}

struct mistake {
    unsigned line;
    const char *text;
    unsigned error_line; /* 0: the same */
    const char *found;
};

static const struct mistake mistakes[] = {
    {11, "nonsense: 1", 0,
     "unknown key 'nonsense', expected one of cluster, node, profile, nodes, socket, drill, net, "
     "storage"},
    {9, "raft: {hartbeat: 30ms}", 0,
     "unknown key 'hartbeat' in raft (did you mean 'heartbeat'?), expected one of "
     "election_timeout, heartbeat, patience, window"},
    {11, "[a, b]: 1", 0, "unknown key a list"},
    {2, "node: two", 0, "node is 'two', expected a whole number"},
    {2, "node: [2]", 0, "node is a list, expected a whole number"},
    {2, "node:", 0, "node is empty"},
    {2, "node: 0", 0, "expected 1 to"},
    {2, "node: 99999999999999999999999", 0, "expected a whole number"},
    {2, "node: 7", 0, "node 7 is not in the list"},
    {2, "#", 1, "'node' is missing: expected a whole number, it has no default"},
    {8, "storage: {segments_ahead: 2}", 0, "'storage.data_dir' is missing: expected a path"},
    {8, "#\nstorage:\n  segments_ahead: 2", 9, "'storage.data_dir' is missing"},
    {8, "#", 1, "'storage.data_dir' is missing"},
    {7, "net: {memif_dir: m}", 0,
     "expected memif, af_packet, af_xdp, pci or udp, it has no default"},
    {8, "storage: {data_dir: ~}", 0, "data_dir is '~', expected a path"},
    {8, "storage: {data_dir: null}", 0, "data_dir is 'null', expected a path"},
    {8, "storage: {data_dir: ~/data}", 0, "expected a path without ~"},
    {8, "storage: {data_dir: '~'}", 0, "expected a path without ~"},
    {2, "node: \"2\"", 0, "node is '2', expected a whole number without quotes"},
    {6, "  - {id: '2', ip: 10.0.0.2}", 0, "id is '2', expected a whole number without quotes"},
    {11, "clients: {uids: ['1000']}", 0, "expected a whole number without quotes"},
    {11, "worker: {lcore: '-1'}", 0, "expected a whole number without quotes"},
    {11, "node: 2", 0, "node appears twice"},
    {11, "raft: {}", 0, "raft appears twice"},
    {9, "raft: {heartbeat: 1ms, heartbeat: 1ms}", 0, "heartbeat appears twice"},
    {9, "raft: 3", 0, "raft is '3', expected keys and values"},
    {6, "  - {id: 3, ip: 10.0.0.2}", 0, "node id 3 appears twice"},
    {6, "  - {id: 2, ip: 10.0.0.1}", 0, "ip of node 1 appears twice"},
    {6, "  - {id: 2, ip: 10.0.0}", 0, "ip is '10.0.0', expected a host's IPv4"},
    {6, "  - {id: 2, ip: 255.255.255.255}", 0, "expected a host's IPv4"},
    {6, "  - {id: 2}", 0, "without ip"},
    {6, "  - {ip: 10.0.0.2}", 0, "without id"},
    {6, "  - {id: 2, ip: 10.0.0.2, door: 3}", 0, "unknown key 'door' in nodes"},
    {6, "  - {id: 2, ip: 10.0.0.2, port: 3}", 0, "port is '3', expected 1024 to 65000"},
    {6, "  - {id: 2, ip: db2}", 0, "the key for a name is host"},
    {6, "  - {id: 2, host: db2}", 0, "only net.kind udp resolves names"},
    {6, "  - {id: 2, host: 'db2:7400'}", 0, "the key for a port is port"},
    {6, "  - {id: 2, host: 10.0.2}", 0, "host is '10.0.2', expected a host name or IPv4"},
    {6, "  - {id: 2, host: ~}", 0, "expected a host name or IPv4"},
    {6, "  - {id: 2, host: db2, ip: 10.0.0.2}", 0, "with ip and host, expected one of them"},
    {6, "  - {id: 2, ip: 10.0.0.1, port: 7399, workers: 2}", 0, "ports outside 7400 to 7400"},
    {6, "  - {id: 2, ip: 10.0.0.1, port: 7401}", 0,
     "expected an address of its own, or net.kind udp"},
    {7, "net: {kind: udp, socket_buffer: 1KiB}", 0, "expected 128KiB to 1GiB"},
    {6, "  - {id: 2, id: 2, ip: 10.0.0.2}", 0, "id appears twice"},
    {6, "  - {id: 2, ip: 10.0.0.2, mac: 02:00}", 0, "mac is '02:00', expected"},
    {6, "  - {id: 2, ip: 10.0.0.2, mac: '01:00:00:00:00:01'}", 0, "mac is"},
    {6, "  - {id: 2, ip: 10.0.0.2, mac: '00:00:00:00:00:00'}", 0, "expected a unicast MAC address"},
    {6,
     "  - {id: 2, ip: 10.0.0.2, mac: '02:00:00:00:00:01'}\n"
     "  - {id: 4, ip: 10.0.0.4}\n  - {id: 5, ip: 10.0.0.5, mac: '02:00:00:00:00:01'}",
     8, "the mac of node 2 appears twice"},
    {6, "  - 2", 0, "an entry of nodes is '2'"},
    {6, "  - {id: 2, ip: 10.0.0.2, rack: 'row 2'}", 0, "rack is 'row 2', expected a name of 1 to"},
    {6, "  - {id: 2, ip: 10.0.0.2, rack: abcdefghijklmnopqrstuvwxyz012345}", 0, "1 to 31 letters"},
    {6, "  - {id: 2, ip: 10.0.0.2, rack: }", 0, "rack is empty"},
    {6, "  - {id: 2, ip: 10.0.0.2, rack: [a]}", 0, "rack is a list"},
    {6, "  - {id: 2, ip: 10.0.0.2, rak: a}", 0, "(did you mean 'rack'?)"},
    {11, "placement: {dead_after: 10}", 0, "(a unit is missing)"},
    {11, "placement: {rebuild_rate: 100}", 0, "rebuild_rate is '100', expected a unit"},
    {11, "placement: {mirror_idle: 0}", 0, "mirror_idle is '0', expected 100ms to"},
    {1, "cluster: 5f0c1d52", 0, "cluster is '5f0c1d52', expected a uuid"},
    {1, "cluster: 00000000-0000-0000-0000-000000000000", 0, "expected a uuid"},
    {7, "net: {kind: carrier_pigeon}", 0, "expected memif, af_packet, af_xdp, pci or udp"},
    {7, "net: {kind: udp, gateway: 10.0.0.9}", 0, "net.gateway is set with kind udp"},
    {7, "net: {kind: af_xdp, interface: a, backup: b}", 0, "expected kind af_packet or pci"},
    {7, "net: {kind: af_xdp, interface: a, zero_copy: true}", 0, "expected kind pci"},
    {7, "net: {kind: af_xdp, interface: a, gateway: 10.0.0.9}", 0, "no net.netmask"},
    {7, "net: {kind: af_xdp, interface: a, netmask: 24}", 0, "no net.gateway"},
    {7, "net: {kind: af_xdp, interface: a, gateway: router}", 0, "expected an IPv4 address"},
    {7, "net: {kind: af_xdp, interface: a, netmask: 255.0.255.0}", 0, "expected a netmask"},
    {7, "net: {kind: af_xdp, interface: a, netmask: 33}", 0, "expected a netmask"},
    {7, "net: {kind: af_xdp, interface: a, gateway: 10.0.1.9, netmask: 24}", 0,
     "outside this node's subnet"},
    {7, "net: {kind: af_xdp, interface: a, vlan: 4095}", 0, "expected 1 to 4094"},
    {7, "net: {kind: af_packet, interface: a, backup: a}", 0, "expected another interface"},
    {7, "net: {kind: pci, interface: '0000:3b:00.0', backup: b}", 0, "a card's address"},
    {7, "net: {kind: af_packet, interface: a, arguments: fast}", 0, "expected KEY=VALUE"},
    {7, "net: {kind: af_xdp}", 0, "no net.interface"},
    {7, "net: {kind: af_packet, interface: ~}", 0, "interface is '~', expected a name"},
    {7, "net: {kind: af_packet, interface: abcdefghijklmnop}", 0, "at most 15 bytes"},
    {7, "net: {kind: memif}", 0, "no net.memif_dir"},
    {7, "net: {kind: memif, memif_dir: ''}", 0, "memif_dir is empty, expected a path"},
    {7, "net: {kind: memif, memif_dir: m, mtu: 20}", 0, "mtu is '20', expected 1280 to 9000"},
    {7, "net:\n  kind: af_xdp\n  interface: x\n  mtu: 9000", 10,
     "mtu is 9000, expected at most 1500"},
    {7, "net: {kind: memif, memif_dir: m, huge_pages: maybe}", 0, "expected true or false"},
    {10, "default_log: {segment: 3XB}", 0, "default_log.segment is '3XB', expected a size"},
    {10, "default_log: {segment: 3MiB}", 0, "is 3MiB, expected a power of two like 2MiB or 4MiB"},
    {8, "storage: {data_dir: d, journal: 48MiB}", 0, "expected a power of two"},
    {8, "storage: {data_dir: d, journal: 16MiB}", 0, "expected 32MiB to 512MiB"},
    {10, "default_log: {segment: 512KiB}", 0, "expected 1MiB to 1GiB"},
    {10, "default_log: {arena: 48MiB}", 0, "expected a power of two"},
    {10, "default_log: {segment: 16MiB, arena: 16MiB}", 0, "at least two segments"},
    {10, "default_log: {largest_entry: 5MiB}", 0, "a quarter of default_log.segment"},
    {10, "default_log: {largest_entry: 4MiB}", 0, "twice default_log.largest_entry"},
    {9, "raft: {window: 16MiB}", 0, "a quarter of default_log.arena"},
    {9, "raft: {window: -1}", 0, "window is '-1', expected a size"},
    {9, "raft: {heartbeat: 30}", 0, "heartbeat is '30', expected a duration"},
    {9, "raft: {heartbeat: 100ms}", 0, "at most a third"},
    {9, "raft: {election_timeout: 150ms}", 0, "expected a list of two durations"},
    {9, "raft: {election_timeout: [1s, 1s]}", 0, "expected a range"},
    {11, "worker: {pace: 500us, idle: spin}", 0, "worker.pace is set, expected worker.idle: block"},
    {11, "worker: {lcore: -2}", 0, "lcore is '-2', expected -1 to 1023"},
    {11, "worker: {count: 17}", 0, "expected 1 to 16"},
    {11, "worker: {count: 2, lcores: [1, 1]}", 0, "lcores names 1 twice"},
    {11, "worker: {lcore: 1, lcores: [1]}", 0, "lcore and lcores, expected one of them"},
    {10, "default_log: {arena: 8GiB}", 0, "budget is 4GiB, expected at least default_log.arena"},
    {9, "raft: {heartbeat: 11s}", 0, "heartbeat is '11s', expected 100us to 10s"},
    {11, "clients: {uids: root}", 0, "uids is 'root', expected a list"},
    {11, "clients: {gids: [wheel]}", 0, "gids is 'wheel'"},
    {11, "clients: {uids: [1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17]}", 0, "at most 16 ids"},
    {11,
     "socket: /aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
     "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
     0, "expected at most 107"},
    {7,
     "net: {kind: memif, memif_dir: "
     "/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
     "aaa}",
     0, "paths of 108 bytes, expected at most 107: /aaa"},
    {7, "net: {kind: memif, memif_dir: 'a,b'}", 0, "memif_dir has a ','"},
    {11, "memory: {arena_dir: ./d/}", 0, "arena_dir is data_dir, expected a different path"},
    {11, "socket: x/..//d", 0, "socket is data_dir"},
    {11, "log: {file: d/identity}", 0, "file is inside data_dir, expected a path outside it"},
    {11, "quotas: {disk: 100}", 0, "quotas.disk is '100', expected a unit, like 100MiB"},
    {8, "storage: {data_dir: d, scrub: 10}", 0, "storage.scrub is '10', expected a unit"},
    {11, "worker: {trace: 1}", 0, "expected a unit"},
    {11, "quotas: {disk: 99999999TiB}", 0, "(it is too large)"},
    {11, "quotas: {disk: 1GiB/s}", 0, "expected a size"},
    {11, "sessions: {expire: 10}", 0, "(a unit is missing)"},
    {8, "storage: {data_dir: $HOME/leat}", 0, "is '$HOME/leat', expected a path without $"},
    {11, "socket: /tmp/leat-${USER}.sock", 0, "variables are not expanded"},
    {11, "log:\n\tlevel: info", 12, "indented with a tab, expected spaces"},
    {11, "log:\n  level: info\n\tfile: f", 13, "indented with a tab"},
    {2, "node:\u00a02", 0, "a no-break space"},
    {11, "log: # \u201cfine\u201d\n  file: \u201c/var/log/leat\u201d", 12, "a typographic quote"},
    {11, "```", 0, "a Markdown code fence"},
    {6, "  - {id: 2, IP: 10.0.0.2}", 0, "(did you mean 'ip'?)"},
    {11, "log: {level: inof}", 0, "(did you mean 'info'?)"},
    {11, "Quotas: {}", 0, "(did you mean 'quotas'?)"},
    {11, "log:\nlevel: info", 12, "('level' belongs under 'log:'"},
    {11, "log.level: info", 0, "('level' belongs under 'log:'"},
    {11, "log:\n  socket: s", 12, "('socket' belongs at the top level"},
    {11, "log:\n  quotas: {}", 12, "('quotas' belongs at the top level"},
    {11, "log: {level: loud}", 0, "expected error, warning, info or debug"},
    {10, "default_log: {replicated: \"true\"}", 0, "expected true or false without quotes"},
    {8, "storage: {data_dir: d, zero_segments: 'true'}", 0, "zero_segments is 'true', expected"},
    {2, "node: !foo 2", 0, "'2' has a tag, expected none"},
    {9, "raft: !raft {}", 0, "a mapping has a tag"},
    {11, "a: b: c", 0, "not YAML"},
    {9, "raft: {} # caf\xe9", 0, "not YAML (invalid trailing UTF-8 octet), expected"},
    {9, "raft: {}\n# a bell\a", 10, "not YAML (control characters are not allowed)"},
    {11, "---\nmore: 1", 11, "a second document"},
    {11, "storage: {data_dir: \"x\\0y\"}", 0, "storage appears twice"},
    {8, "storage: {data_dir: \"x\\0y\"}", 0, "data_dir is 'x?y', expected a path"},
    {8, "storage: {data_dir: \"x\\ny\"}", 0, "data_dir is 'x?y', expected a path"},
};

static void test_mistakes(void **state)
{
    (void)state;
    for (unsigned i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        const struct mistake *mistake = &mistakes[i];
        struct leat_config config, untouched;
        char error[512] = "";
        char start[128];
        memset(&config, 0x5a, sizeof(config));
        memset(&untouched, 0x5a, sizeof(untouched));
        write_changed(mistake->line, mistake->text);
        int rc = leat_config_read(file, &config, error, sizeof(error));
        snprintf(start, sizeof(start), "%s:%u: ", file,
                 mistake->error_line ? mistake->error_line : mistake->line);
        if (rc != LEAT_ECONFIG || strncmp(error, start, strlen(start)) != 0 ||
            !strstr(error, mistake->found) || strchr(error, '\n'))
            fail_msg("\"%s\": %d \"%s\", expected line %s and \"%s\"", mistake->text, rc, error,
                     start, mistake->found);
        assert_memory_equal(&config, &untouched, sizeof(config));
    }
}

static void test_files(void **state)
{
    (void)state;
    struct leat_config config;
    char error[512] = "";
    assert_int_equal(leat_config_read("/nowhere/leat.yaml", &config, error, sizeof(error)),
                     LEAT_ESYSTEM);
    assert_non_null(strstr(error, "/nowhere/leat.yaml: No such file"));
    assert_int_equal(leat_config_read("/tmp", &config, error, sizeof(error)), LEAT_ESYSTEM);
    write_file("");
    assert_int_equal(leat_config_read(file, &config, error, sizeof(error)), LEAT_ECONFIG);
    assert_non_null(strstr(error, "the file is empty"));
    write_file("nodes: []");
    assert_int_equal(leat_config_read(file, &config, error, sizeof(error)), LEAT_ECONFIG);
    assert_non_null(strstr(error, "nodes is empty"));
    static char deep[20000]; /* the parser would take seconds */
    memset(deep, '[', sizeof(deep) - 1);
    write_file(deep);
    assert_int_equal(leat_config_read(file, &config, error, sizeof(error)), LEAT_ECONFIG);
    assert_non_null(strstr(error, "too many levels of nesting"));
    static char far[40000]; /* more than is read at once */
    memset(far, '\n', sizeof(far) - 1);
    far[30000] = '\xe9';
    write_file(far);
    assert_int_equal(leat_config_read(file, &config, error, sizeof(error)), LEAT_ECONFIG);
    assert_non_null(strstr(error, "yaml:30001: not YAML"));
    write_file("cluster: 1\n  \"");
    assert_int_equal(leat_config_read(file, &config, error, sizeof(error)), LEAT_ECONFIG);
    char small[8];
    assert_int_equal(leat_config_read(file, &config, small, sizeof(small)), LEAT_ECONFIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_example_parses),  cmocka_unit_test(test_defaults_and_relative_paths),
        cmocka_unit_test(test_rack_profile),    cmocka_unit_test(test_defaults_give_way),
        cmocka_unit_test(test_mistakes),        cmocka_unit_test(test_files),
        cmocka_unit_test(test_usual_spellings), cmocka_unit_test(test_existing_path_with_a_dollar),
        cmocka_unit_test(test_limits),          cmocka_unit_test(test_placement),
        cmocka_unit_test(test_node_counts),
    };
    return cmocka_run_group_tests(tests, make_directory, remove_directory);
}
