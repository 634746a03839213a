/* SPDX-License-Identifier: Apache-2.0
 *
 * What ties the configuration's keys together: node list, geometry of the default log, timers,
 * what each kind of port needs. Called once by config.c when every key has its value.
 * Tests: tests/client/test_config.c.
 */
#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/assert.h"
#include "config_private.h"
#include "dataplane/port.h"
#include "base/compare.h"

/* In a window beside the largest entry and the PAD that it may need before it: a full BASE frame.
 */
#define ENTRY_BESIDE_BYTES (LEAT_SEGMENT_BYTES_MIN / 4)

#define SOCKET_PATH_MAX (sizeof(((struct sockaddr_un *)NULL)->sun_path) - 1)

/* ---- defaults beside what is given ---- */

static bool given(const struct config_reader *reader, const char *section, const char *name)
{
    return config_line(reader, section, name, 0) != 0;
}

void config_fit(struct config_reader *reader)
{
    struct leat_config *config = reader->config;
    bool segment = given(reader, "default_log", "segment");
    if (!given(reader, "default_log", "arena") &&
        config->default_log.arena_bytes < 2 * config->default_log.segment_bytes)
        config->default_log.arena_bytes = 2 * config->default_log.segment_bytes;
    if (!segment && config->default_log.arena_bytes / 2 >= LEAT_SEGMENT_BYTES_MIN)
        config->default_log.segment_bytes =
            least(config->default_log.segment_bytes, config->default_log.arena_bytes / 2);
    if (!given(reader, "raft", "window"))
        config->window_bytes = least(config->window_bytes, config->default_log.arena_bytes / 4);
    if (!given(reader, "default_log", "largest_entry") && config->window_bytes > ENTRY_BESIDE_BYTES)
        config->default_log.entry_bytes_max = (uint32_t)least(
            least(config->default_log.entry_bytes_max, config->default_log.segment_bytes / 4),
            (config->window_bytes - ENTRY_BESIDE_BYTES) / 2);
    if (config->pace_ns != 0 && !given(reader, "worker", "idle"))
        config->idle = LEAT_IDLE_BLOCK;
    if (!given(reader, "raft", "heartbeat"))
        config->heartbeat_ns = least(config->heartbeat_ns, config->election_min_ns / 3);
}

/* ---- rules ---- */

static int check_node_ids(struct config_reader *reader)
{
    static const uint8_t no_mac[6];
    const struct leat_config *config = reader->config;
    for (uint32_t i = 0; i < config->node_count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (config->nodes[i].id == config->nodes[j].id)
                return config_fail(reader, reader->node_lines[i],
                                   "node id %" PRIu32 " appears twice, expected each id once",
                                   config->nodes[i].id);
            /* Peers behind one router share its address. */
            bool own =
                config->nodes[i].id == config->node_id || config->nodes[j].id == config->node_id;
            if (own && !config_same_address(&config->nodes[i], &config->nodes[j]) &&
                memcmp(config->nodes[i].mac, no_mac, sizeof(no_mac)) != 0 &&
                memcmp(config->nodes[i].mac, config->nodes[j].mac, sizeof(no_mac)) == 0)
                return config_fail(reader, reader->node_lines[i],
                                   "the mac of node %" PRIu32
                                   " appears twice, expected no peer with this node's mac",
                                   config->nodes[j].id);
        }
    }
    return LEAT_OK;
}

static int check_nodes(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    if (config->net == LEAT_NET_MEMIF && config->node_count > LEAT_PORT_MEMIF_PEERS_MAX + 1)
        return config_fail(reader, reader->nodes_line,
                           "%" PRIu32 " nodes, expected at most %u with net.kind memif: use udp",
                           config->node_count, LEAT_PORT_MEMIF_PEERS_MAX + 1);
    int rc = check_node_ids(reader);
    if (rc == LEAT_OK)
        rc = config_check_addresses(reader);
    if (rc == LEAT_OK && leat_config_node_index(config, config->node_id) < 0)
        rc = config_fail(reader, config_line(reader, "", "node", 1),
                         "node %" PRIu32
                         " is not in the list of nodes, expected an entry with this id",
                         config->node_id);
    return rc;
}

static bool is_power_of_two(uint64_t value)
{
    return value != 0 && (value & (value - 1)) == 0;
}

static int check_power_of_two(struct config_reader *reader, const char *section, const char *name,
                              uint64_t bytes)
{
    char given_text[LEAT_AMOUNT_BYTES], below[LEAT_AMOUNT_BYTES], above[LEAT_AMOUNT_BYTES];
    if (is_power_of_two(bytes))
        return LEAT_OK;
    uint64_t lower = 1ull << (63 - __builtin_clzll(bytes));
    return config_fail(reader, config_line(reader, section, name, 1),
                       "%s.%s is %s, expected a power of two like %s or %s", section, name,
                       leat_size_text(bytes, given_text), leat_size_text(lower, below),
                       leat_size_text(2 * lower, above));
}

static int fail_size(struct config_reader *reader, size_t line, const char *key, uint64_t bytes,
                     const char *rule, uint64_t bound)
{
    char given_text[LEAT_AMOUNT_BYTES], bound_text[LEAT_AMOUNT_BYTES];
    return config_fail(reader, line, "%s is %s, expected %s (%s)", key,
                       leat_size_text(bytes, given_text), rule, leat_size_text(bound, bound_text));
}

static int check_log_geometry(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    uint64_t segment = config->default_log.segment_bytes, arena = config->default_log.arena_bytes;
    uint64_t entry = config->default_log.entry_bytes_max, window = config->window_bytes;
    size_t segment_line = config_line(reader, "default_log", "segment", 1);
    size_t arena_line = config_line(reader, "default_log", "arena", segment_line);
    size_t entry_line = config_line(reader, "default_log", "largest_entry", segment_line);
    int rc = LEAT_OK;
    if (given(reader, "default_log", "segment")) /* otherwise it follows the arena */
        rc = check_power_of_two(reader, "default_log", "segment", segment);
    if (rc == LEAT_OK)
        rc = check_power_of_two(reader, "default_log", "arena", arena);
    if (rc == LEAT_OK)
        rc = check_power_of_two(reader, "storage", "journal", config->journal_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (arena < 2 * segment)
        return fail_size(reader, arena_line, "default_log.arena", arena, "at least two segments",
                         2 * segment);
    if (window > arena / 4)
        return fail_size(reader, config_line(reader, "raft", "window", arena_line), "raft.window",
                         window, "at most a quarter of default_log.arena", arena / 4);
    if (entry > segment / 4)
        return fail_size(reader, entry_line, "default_log.largest_entry", entry,
                         "at most a quarter of default_log.segment", segment / 4);
    if (2 * entry + ENTRY_BESIDE_BYTES > window)
        return fail_size(reader, config_line(reader, "raft", "window", entry_line), "raft.window",
                         window, "at least twice default_log.largest_entry plus 256KiB",
                         2 * entry + ENTRY_BESIDE_BYTES);
    return LEAT_OK;
}

static int check_timers(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    char first[LEAT_AMOUNT_BYTES], second[LEAT_AMOUNT_BYTES];
    size_t line = config_line(reader, "raft", "election_timeout", 1);
    leat_duration_text(config->election_min_ns, first);
    if (config->election_min_ns >= config->election_max_ns)
        return config_fail(reader, line,
                           "raft.election_timeout is [%s, %s], expected a range whose minimum is "
                           "below its maximum",
                           first, leat_duration_text(config->election_max_ns, second));
    if (config->heartbeat_ns > config->election_min_ns / 3)
        return config_fail(reader, config_line(reader, "raft", "heartbeat", line),
                           "raft.heartbeat is %s, expected at most a third of the minimum "
                           "raft.election_timeout (%s)",
                           leat_duration_text(config->heartbeat_ns, second), first);
    return LEAT_OK;
}

static int check_workers(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    size_t line = config_line(reader, "worker", "lcores", 1);
    if (config->lcore_count != 0 && config->lcore_count != config->worker_count)
        return config_fail(reader, line,
                           "worker.lcores lists %" PRIu32
                           " cores, expected one per worker (%" PRIu32 ")",
                           config->lcore_count, config->worker_count);
    int self = leat_config_node_index(config, config->node_id);
    if (config->nodes[self].worker_count != 0 &&
        config->nodes[self].worker_count != config->worker_count)
        return config_fail(reader, reader->node_lines[self],
                           "workers of this node is %u, expected worker.count (%" PRIu32 ")",
                           config->nodes[self].worker_count, config->worker_count);
    if (given(reader, "worker", "lcore") && config->lcore_count != 0)
        return config_fail(reader, line, "worker has both lcore and lcores, expected one of them");
    if (config->pace_ns != 0 && config->idle != LEAT_IDLE_BLOCK)
        return config_fail(reader, config_line(reader, "worker", "pace", 1),
                           "worker.pace is set, expected worker.idle: block with it");
    line = config_line(reader, "storage", "poll_lcore", 1);
    if (config->poll_lcore >= 0 && config->io == LEAT_IO_THREADS)
        return config_fail(reader, line,
                           "storage.poll_lcore is set, expected storage.io: io_uring with it");
    bool is_taken = config->poll_lcore >= 0 && config->poll_lcore == config->lcore;
    for (uint32_t i = 0; i < config->lcore_count; i++)
        is_taken |= (int32_t)config->lcores[i] == config->poll_lcore;
    if (is_taken)
        return config_fail(reader, line,
                           "storage.poll_lcore is %" PRId32 ", expected a core that no worker has",
                           config->poll_lcore);
    return LEAT_OK;
}

static int check_budget(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    char budget[LEAT_AMOUNT_BYTES], arena[LEAT_AMOUNT_BYTES], other[LEAT_AMOUNT_BYTES];
    if (config->default_log.arena_bytes + LEAT_ARENA_BYTES_MIN <= config->arena_budget_bytes)
        return LEAT_OK;
    leat_size_text(config->arena_budget_bytes, budget);
    leat_size_text(config->default_log.arena_bytes, arena);
    leat_size_text(LEAT_ARENA_BYTES_MIN, other);
    size_t line = config_line(reader, "default_log", "arena", 1);
    return config_fail(reader, config_line(reader, "memory", "budget", line),
                       "memory.budget is %s, expected at least default_log.arena (%s) plus the "
                       "catalogue's arena (%s)",
                       budget, arena, other);
}

bool config_is_pci_address(const char *text)
{
    unsigned domain, bus, device, function;
    int length = 0;
    return sscanf(text, "%4x:%2x:%2x.%1x%n", &domain, &bus, &device, &function, &length) == 4 &&
           text[length] == 0;
}

/* What the port will make of it for each of this node's links. */
static int check_memif_dir(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    size_t line = config_line(reader, "net", "memif_dir", 1);
    if (config->node_count == 1)
        return LEAT_OK;
    for (const char *at = config->memif_dir; *at; at++) {
        if (strchr(",[]\"", *at))
            return config_fail(reader, line, "memif_dir has a '%c', expected a path without ,[]\"",
                               *at);
    }
    for (uint32_t i = 0; i < config->node_count; i++) {
        uint32_t id = config->nodes[i].id, self = config->node_id;
        uint32_t own = config->worker_count, other = config->nodes[i].worker_count;
        char path[LEAT_CONFIG_TEXT_BYTES + 48];
        int bytes =
            snprintf(path, sizeof(path), LEAT_PORT_MEMIF_SOCKET, config->memif_dir,
                     id < self ? id : self, id < self ? self : id, own < other ? other : own);
        if (id != self && bytes > (int)SOCKET_PATH_MAX)
            return config_fail(reader, line,
                               "memif_dir's sockets have paths of %d bytes, expected at most %zu: "
                               "%s",
                               bytes, SOCKET_PATH_MAX, path);
    }
    return LEAT_OK;
}

static int check_net(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    size_t line = config_line(reader, "net", "kind", 1);
    if (config->net != LEAT_NET_MEMIF && config->net != LEAT_NET_UDP && config->interface[0] == 0)
        return config_fail(reader, line, "no net.interface, expected one with this kind");
    if (config->net != LEAT_NET_MEMIF && config->net != LEAT_NET_PCI &&
        strlen(config->interface) >= IFNAMSIZ)
        return config_fail(reader, config_line(reader, "net", "interface", line),
                           "interface is '%.40s', expected a name of at most %d bytes",
                           config->interface, IFNAMSIZ - 1);
    if (config->net == LEAT_NET_UDP && config->interface[0] != 0)
        return config_fail(reader, config_line(reader, "net", "interface", line),
                           "interface has no effect with kind udp: remove it; the node binds the "
                           "address of its entry in nodes");
    if (config->net == LEAT_NET_PCI && !config_is_pci_address(config->interface))
        return config_fail(reader, config_line(reader, "net", "interface", line),
                           "interface is '%.40s', expected a card's address like 0000:3b:00.0",
                           config->interface);
    if (config->net == LEAT_NET_AF_XDP && config->mtu_bytes > LEAT_PORT_MTU_AF_XDP_MAX)
        return config_fail(reader, config_line(reader, "net", "mtu", line),
                           "mtu is %u, expected at most %u with kind af_xdp", config->mtu_bytes,
                           LEAT_PORT_MTU_AF_XDP_MAX);
    if (config->net == LEAT_NET_MEMIF && config->memif_dir[0] == 0 && config->node_count > 1)
        return config_fail(reader, line,
                           "no net.memif_dir, expected one with kind memif: a directory that all "
                           "nodes of the host share");
    if (strlen(config->socket) > SOCKET_PATH_MAX)
        return config_fail(reader, config_line(reader, "", "socket", 1),
                           "the socket's absolute path is %zu bytes, expected at most %zu",
                           strlen(config->socket), SOCKET_PATH_MAX);
    return config->net == LEAT_NET_MEMIF ? check_memif_dir(reader) : LEAT_OK;
}

/* Without ".", ".." and what is doubled: nothing of it need be there yet. "": the root. */
static void plain_path(const char *path, char plain[LEAT_CONFIG_TEXT_BYTES])
{
    size_t length = 0;
    while (*path) {
        size_t bytes = 0;
        while (path[bytes] && path[bytes] != '/')
            bytes++;
        if (bytes == 2 && memcmp(path, "..", 2) == 0) {
            while (length > 0 && plain[--length] != '/')
                ;
        } else if (bytes > 1 || (bytes == 1 && *path != '.')) {
            plain[length++] = '/';
            memcpy(plain + length, path, bytes);
            length += bytes;
        }
        path += bytes + (path[bytes] == '/');
    }
    plain[length] = 0;
}

/* data_dir is the storage's alone: a log file there could be the node's identity. */
static int check_places(struct config_reader *reader)
{
    const struct leat_config *config = reader->config;
    const struct {
        const char *section, *name, *path;
        bool written; /* whatever is there */
    } places[] = {{"memory", "arena_dir", config->arena_dir, false},
                  {"", "socket", config->socket, false},
                  {"log", "file", config->log_file, true},
                  {"log", "audit", config->audit_file, true}};
    char data[LEAT_CONFIG_TEXT_BYTES], path[LEAT_CONFIG_TEXT_BYTES];
    size_t data_line = config_line(reader, "storage", "data_dir", 1);
    plain_path(config->data_dir, data);
    size_t bytes = strlen(data);
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        size_t line = config_line(reader, places[i].section, places[i].name, data_line);
        plain_path(places[i].path, path);
        if (places[i].path[0] && strcmp(path, data) == 0)
            return config_fail(reader, line, "%s is data_dir, expected a different path",
                               places[i].name);
        if (places[i].written && strncmp(path, data, bytes) == 0 && path[bytes] == '/')
            return config_fail(reader, line, "%s is inside data_dir, expected a path outside it",
                               places[i].name);
    }
    return LEAT_OK;
}

/* A section that lacks a file must not pass for "no encryption". */
static int check_security(struct config_reader *reader)
{
    static const char *const keys[] = {"ca", "certificate", "key", "migrate", "rekey"};
    size_t line = 0;
    for (unsigned i = 0; i < sizeof(keys) / sizeof(keys[0]) && line == 0; i++)
        line = config_line(reader, "security", keys[i], 0);
    const char *const paths[] = {reader->config->security.ca, reader->config->security.certificate,
                                 reader->config->security.key};
    for (unsigned i = 0; i < sizeof(paths) / sizeof(paths[0]) && line != 0; i++) {
        if (paths[i][0] == 0)
            return config_fail(reader, line,
                               "'security.%s' is missing: encryption needs ca, certificate and key",
                               keys[i]);
    }
    return LEAT_OK;
}

int config_check(struct config_reader *reader)
{
    int rc = check_nodes(reader);
    if (rc == LEAT_OK)
        rc = check_log_geometry(reader);
    if (rc == LEAT_OK)
        rc = check_timers(reader);
    if (rc == LEAT_OK)
        rc = check_workers(reader);
    if (rc == LEAT_OK)
        rc = check_budget(reader);
    if (rc == LEAT_OK)
        rc = check_net(reader);
    if (rc == LEAT_OK)
        rc = config_check_link(reader);
    if (rc == LEAT_OK)
        rc = check_places(reader);
    if (rc == LEAT_OK)
        rc = config_check_listen(reader);
    if (rc == LEAT_OK)
        rc = check_security(reader);
    return rc;
}
