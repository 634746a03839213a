/* SPDX-License-Identifier: Apache-2.0
 *
 * A value of the configuration as libyaml gives it, to its field: type, bounds, lists, paths.
 * Every refusal says with its line what was found and what was expected.
 * Tests: tests/client/test_config.c.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text/suggest.h"
#include "config_private.h"
#include "dataplane/port.h"

/* ---- what a YAML node is ---- */

size_t config_node_line(const yaml_node_t *node)
{
    return node->start_mark.line + 1;
}

const char *config_node_text(const yaml_node_t *node)
{
    return (const char *)node->data.scalar.value;
}

/* Without control characters: a path with a newline would make two lines of an error. */
bool config_node_is_text(const yaml_node_t *node)
{
    bool is_text = node->type == YAML_SCALAR_NODE;
    for (size_t i = 0; is_text && i < node->data.scalar.length; i++)
        is_text = node->data.scalar.value[i] >= 0x20;
    return is_text;
}

/* In quotes, or as a block: text, whatever it looks like. */
bool config_node_is_quoted(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
}

/* What YAML has for nothing. */
bool config_node_is_null(const yaml_node_t *node)
{
    static const char *const words[] = {"", "~", "null", "Null", "NULL"};
    bool is_null = false;
    if (node->type != YAML_SCALAR_NODE)
        return false;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]) && !config_node_is_quoted(node); i++)
        is_null |= strcmp(config_node_text(node), words[i]) == 0;
    return is_null;
}

/* What was found, for an error: at most 40 characters of a scalar, without control characters. */
const char *config_node_found(const yaml_node_t *node, char buffer[48])
{
    if (node->type == YAML_MAPPING_NODE)
        return "a mapping";
    if (node->type == YAML_SEQUENCE_NODE)
        return "a list";
    if (node->type != YAML_SCALAR_NODE || node->data.scalar.length == 0)
        return "empty";
    size_t length = node->data.scalar.length < 40 ? node->data.scalar.length : 40;
    buffer[0] = '\'';
    for (size_t i = 0; i < length; i++) {
        unsigned char c = node->data.scalar.value[i];
        buffer[i + 1] = c < 0x20 || c == 0x7f ? '?' : (char)c;
    }
    buffer[length + 1] = '\'';
    buffer[length + 2] = 0;
    return buffer;
}

int config_fail_found(struct config_reader *reader, const yaml_node_t *node, const char *name,
                      const char *expected)
{
    char buffer[48];
    return config_fail(reader, config_node_line(node), "%s is %s, expected %s", name,
                       config_node_found(node, buffer), expected);
}

/* ---- values ---- */

static int fail_key(struct config_reader *reader, const yaml_node_t *node,
                    const struct config_key *key, const char *expected)
{
    char name[64];
    const char *section = key->section ? key->section : "";
    snprintf(name, sizeof(name), "%s%s%s", section, section[0] ? "." : "", key->name);
    return config_fail_found(reader, node, name, expected);
}

static const char *type_expected(enum config_type type)
{
    switch (type) {
    case CONFIG_UUID:
        return "a uuid as 8-4-4-4-12 hex digits, not all zero";
    case CONFIG_UNSIGNED:
    case CONFIG_SIGNED:
        return "a whole number";
    case CONFIG_SIZE:
        return LEAT_SIZE_EXAMPLES;
    case CONFIG_TIME:
        return LEAT_DURATION_EXAMPLES;
    case CONFIG_RANGE:
        return "a list of two durations like [150ms, 300ms]";
    case CONFIG_BOOL:
        return "true or false";
    case CONFIG_IDS:
        return "a list of numeric ids";
    case CONFIG_NODES:
        return "a list of {id, ip, mac}";
    case CONFIG_IPV4:
        return "an IPv4 address like 10.0.0.254";
    case CONFIG_NETMASK:
        return "a netmask like 255.255.255.0, or a prefix length like 24";
    case CONFIG_PATH:
        return "a path";
    default:
        return "a name";
    }
}

const char *config_expected(const struct config_key *key, char buffer[CONFIG_EXPECTED_BYTES])
{
    size_t length = 0;
    if (key->type != CONFIG_CHOICE)
        return type_expected(key->type);
    for (unsigned i = 0; key->choices[i]; i++)
        length += (size_t)snprintf(buffer + length, CONFIG_EXPECTED_BYTES - length, "%s%s",
                                   i == 0                ? ""
                                   : key->choices[i + 1] ? ", "
                                                         : " or ",
                                   key->choices[i]);
    return buffer;
}

static void put_number(struct leat_config *config, size_t at, size_t bytes, uint64_t value)
{
    memcpy((char *)config + at, &value, bytes); /* little-endian hosts only, like the formats */
}
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "put_number");

static int fail_bounds(struct config_reader *reader, const yaml_node_t *node,
                       const struct config_key *key)
{
    char expected[96], low[LEAT_AMOUNT_BYTES], high[LEAT_AMOUNT_BYTES];
    if (key->type == CONFIG_SIZE) {
        leat_size_text(key->low, low);
        leat_size_text(key->high, high);
    } else if (key->type == CONFIG_TIME || key->type == CONFIG_RANGE) {
        leat_duration_text(key->low, low);
        leat_duration_text(key->high, high);
    } else {
        snprintf(low, sizeof(low), "%" PRId64, (int64_t)key->low);
        snprintf(high, sizeof(high), "%" PRId64, (int64_t)key->high);
    }
    snprintf(expected, sizeof(expected), "%s to %s", low, high);
    return fail_key(reader, node, key, expected);
}

/* A size or a duration. */
static int read_amount(struct config_reader *reader, const yaml_node_t *node,
                       const struct config_key *key, uint64_t *ret_value)
{
    char text[128] = "", expected[192];
    uint64_t value = 0, bare = 0;
    if (config_node_is_text(node) && node->data.scalar.length < sizeof(text))
        memcpy(text, config_node_text(node), node->data.scalar.length);
    char *slash = strchr(text, '/');
    if (key->per_second && slash && leat_same_word(slash, "/s"))
        *slash = 0;
    bool is_size = key->type == CONFIG_SIZE;
    enum leat_parse result =
        is_size ? leat_parse_size(text, 1, &value) : leat_parse_duration(text, 0, &value);
    if (result != LEAT_PARSED) {
        snprintf(expected, sizeof(expected), "%s%s",
                 is_size ? LEAT_SIZE_EXAMPLES : LEAT_DURATION_EXAMPLES, leat_parse_reason(result));
        return fail_key(reader, node, key, expected);
    }
    if (value != 0 && value < key->bare_low && leat_parse_size(text, 0, &bare) != LEAT_PARSED) {
        snprintf(expected, sizeof(expected),
                 "a unit, like %" PRIu64 "MiB or %" PRIu64 "GiB (%" PRIu64 "B for bytes)", value,
                 value, value);
        return fail_key(reader, node, key, expected);
    }
    if (value < key->low || value > key->high)
        return fail_bounds(reader, node, key);
    *ret_value = value;
    return LEAT_OK;
}

static int read_number(struct config_reader *reader, const yaml_node_t *node,
                       const struct config_key *key, uint64_t *ret_value)
{
    uint64_t value = 0;
    int64_t number = 0;
    if (key->type == CONFIG_SIZE || key->type == CONFIG_TIME || key->type == CONFIG_RANGE)
        return read_amount(reader, node, key, ret_value);
    bool ok = config_node_is_text(node);
    if (ok && config_node_is_quoted(node))
        return fail_key(reader, node, key, "a whole number without quotes");
    if (key->type == CONFIG_SIGNED)
        ok = ok && config_value_signed(config_node_text(node), &number);
    else
        ok = ok && config_value_unsigned(config_node_text(node), &value);
    if (!ok)
        return fail_key(reader, node, key, type_expected(key->type));
    if (key->type == CONFIG_SIGNED) {
        if (number < (int64_t)key->low || number > (int64_t)key->high)
            return fail_bounds(reader, node, key);
        value = (uint64_t)number;
    } else if (value < key->low || value > key->high) {
        return fail_bounds(reader, node, key);
    }
    *ret_value = value;
    return LEAT_OK;
}

static int read_choice(struct config_reader *reader, const yaml_node_t *node,
                       const struct config_key *key, uint64_t *ret_value)
{
    char choices[CONFIG_EXPECTED_BYTES], expected[2 * CONFIG_EXPECTED_BYTES];
    const char *typed = config_node_is_text(node) ? config_node_text(node) : "";
    struct leat_suggestion suggestion = {.typed = typed};
    for (uint64_t i = 0; key->choices[i]; i++) {
        if (leat_same_word(leat_same_word(typed, "warn") ? "warning" : typed, key->choices[i])) {
            *ret_value = i;
            return LEAT_OK;
        }
        leat_suggest(&suggestion, key->choices[i]);
    }
    snprintf(expected, sizeof(expected), "%s%s", config_expected(key, choices),
             leat_suggestion_text(&suggestion, ""));
    return fail_key(reader, node, key, expected);
}

/* Is there a $NAME, ${NAME} or $(COMMAND) in `path`, from byte `from` on? A file or directory that
 * exists under that very name is accepted: it may hold a node's data. */
static bool has_variable(char *path, size_t from)
{
    for (char *at = strchr(path + from, '$'); at; at = strchr(at + 1, '$')) {
        if (!isalpha((unsigned char)at[1]) && at[1] != '_' && at[1] != '{' && at[1] != '(')
            continue;
        char *end = at + strcspn(at, "/"), kept = *end;
        *end = 0;
        bool exists = access(path, F_OK) == 0;
        *end = kept;
        if (!exists)
            return true;
    }
    return false;
}

static int read_text(struct config_reader *reader, const yaml_node_t *node,
                     const struct config_key *key)
{
    bool is_path = key->type == CONFIG_PATH;
    if (!config_node_is_text(node) || node->data.scalar.length == 0 || config_node_is_null(node))
        return fail_key(reader, node, key, type_expected(key->type));
    if (is_path && config_node_text(node)[0] == '~')
        return fail_key(reader, node, key, "a path without ~: it is not expanded");
    bool relative = is_path && config_node_text(node)[0] != '/';
    char text[2 * LEAT_CONFIG_TEXT_BYTES];
    int length = snprintf(text, sizeof(text), "%s%s%s", relative ? reader->directory : "",
                          relative ? "/" : "", config_node_text(node));
    if (length < 0 || length >= (int)LEAT_CONFIG_TEXT_BYTES)
        return config_fail(reader, config_node_line(node), "%s is %d bytes, expected at most %u",
                           key->name, length, LEAT_CONFIG_TEXT_BYTES - 1);
    if (is_path && has_variable(text, (size_t)length - node->data.scalar.length))
        return fail_key(reader, node, key, "a path without $: variables are not expanded");
    memcpy((char *)reader->config + key->at, text, (size_t)length + 1);
    return LEAT_OK;
}

static int read_address(struct config_reader *reader, const yaml_node_t *node,
                        const struct config_key *key)
{
    uint32_t value;
    const char *text = config_node_is_text(node) ? config_node_text(node) : "";
    if (!(key->type == CONFIG_IPV4 ? config_value_ipv4(text, &value)
                                   : config_value_netmask(text, &value)))
        return fail_key(reader, node, key, type_expected(key->type));
    put_number(reader->config, key->at, key->bytes, value);
    return LEAT_OK;
}

static int read_range(struct config_reader *reader, yaml_document_t *document,
                      const yaml_node_t *node, const struct config_key *key)
{
    uint64_t values[2] = {0, 0};
    if (node->type != YAML_SEQUENCE_NODE ||
        node->data.sequence.items.top - node->data.sequence.items.start != 2)
        return fail_key(reader, node, key, type_expected(key->type));
    for (unsigned i = 0; i < 2; i++) {
        const yaml_node_t *item =
            yaml_document_get_node(document, node->data.sequence.items.start[i]);
        int rc = read_number(reader, item, key, &values[i]);
        if (rc != LEAT_OK)
            return rc;
    }
    put_number(reader->config, key->at, key->bytes, values[0]);
    put_number(reader->config, key->at_2, key->bytes, values[1]);
    return LEAT_OK;
}

static uint32_t get_id(const struct leat_config *config, const struct config_key *key,
                       uint32_t index)
{
    uint32_t id;
    memcpy(&id, (const char *)config + key->at_2 + index * sizeof(id), sizeof(id));
    return id;
}

static int read_ids(struct config_reader *reader, yaml_document_t *document,
                    const yaml_node_t *node, const struct config_key *key)
{
    if (config_node_is_null(node))
        return LEAT_OK; /* all of its items are commented out */
    if (node->type != YAML_SEQUENCE_NODE)
        return fail_key(reader, node, key, type_expected(key->type));
    uint32_t count = 0;
    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top; item++) {
        uint64_t value = 0;
        const yaml_node_t *entry = yaml_document_get_node(document, *item);
        if (count == LEAT_CONFIG_IDS_MAX)
            return config_fail(reader, config_node_line(entry),
                               "%s is too long, expected at most %u ids", key->name,
                               LEAT_CONFIG_IDS_MAX);
        int rc = read_number(reader, entry, key, &value);
        for (uint32_t i = 0; rc == LEAT_OK && i < count; i++) {
            if (get_id(reader->config, key, i) == value)
                rc =
                    config_fail(reader, config_node_line(entry),
                                "%s names %" PRIu64 " twice, expected each once", key->name, value);
        }
        if (rc != LEAT_OK)
            return rc;
        put_number(reader->config, key->at_2 + count++ * sizeof(uint32_t), sizeof(uint32_t), value);
    }
    put_number(reader->config, key->at, key->bytes, count);
    return LEAT_OK;
}

/* ---- the list of nodes ---- */

enum {
    NODE_ID = 1,
    NODE_IP = 2,
    NODE_MAC = 4,
    NODE_WORKERS = 8,
    NODE_HOST = 16,
    NODE_PORT = 32,
    NODE_RACK = 64,
};

static int read_node_address(struct config_reader *reader, const yaml_node_t *value, unsigned which,
                             struct leat_config_node *node)
{
    static const struct config_key port_key = {
        .name = "port", .type = CONFIG_UNSIGNED, .low = 1024, .high = 65000};
    if (which == NODE_PORT) {
        uint64_t port = 0;
        int rc = read_number(reader, value, &port_key, &port);
        node->udp_port_base = (uint16_t)port;
        return rc;
    }
    const char *text =
        config_node_is_text(value) && !config_node_is_null(value) ? config_node_text(value) : "";
    if (which == NODE_IP && !config_value_ipv4(text, &node->ipv4))
        return config_fail_found(
            reader, value, "ip",
            "a host's IPv4 address like 10.0.0.1 (the key for a name is host)");
    if (which == NODE_HOST && !config_value_host(text, node))
        return config_fail_found(reader, value, "host",
                                 "a host name or IPv4 address (the key for a port is port)");
    return LEAT_OK;
}

static int read_node_rack(struct config_reader *reader, const yaml_node_t *value,
                          struct leat_config_node *node)
{
    _Static_assert(LEAT_RACK_BYTES == 32, "the message names the limit");
    if (config_node_is_text(value) && !config_node_is_null(value) &&
        config_value_rack(config_node_text(value), node->rack))
        return LEAT_OK;
    return config_fail_found(reader, value, "rack",
                             "a name of 1 to 31 letters, digits or .-_/: like row2-r7");
}

static int fail_node_key(struct config_reader *reader, const yaml_node_t *name, const char *text)
{
    static const char *const known[] = {"id", "ip", "host", "port", "mac", "workers", "rack"};
    struct leat_suggestion suggestion = {.typed = text};
    char buffer[48];
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        leat_suggest(&suggestion, known[i]);
    return config_fail(
        reader, config_node_line(name),
        "unknown key %s in nodes%s, expected id, ip, host, port, mac, workers or rack",
        config_node_found(name, buffer), leat_suggestion_text(&suggestion, ""));
}

static int read_node_key(struct config_reader *reader, const yaml_node_t *name,
                         const yaml_node_t *value, struct leat_config_node *node, unsigned *seen)
{
    static const struct config_key id_key = {
        .name = "id", .type = CONFIG_UNSIGNED, .low = 1, .high = UINT32_MAX - 1};
    static const struct config_key workers_key = {
        .name = "workers", .type = CONFIG_UNSIGNED, .low = 1, .high = LEAT_WORKERS_MAX};
    const char *text = config_node_is_text(name) ? config_node_text(name) : "";
    unsigned which = strcmp(text, "id") == 0        ? NODE_ID
                     : strcmp(text, "ip") == 0      ? NODE_IP
                     : strcmp(text, "mac") == 0     ? NODE_MAC
                     : strcmp(text, "workers") == 0 ? NODE_WORKERS
                     : strcmp(text, "host") == 0    ? NODE_HOST
                     : strcmp(text, "port") == 0    ? NODE_PORT
                     : strcmp(text, "rack") == 0    ? NODE_RACK
                                                    : 0;
    if (which == 0)
        return fail_node_key(reader, name, text);
    if (*seen & which)
        return config_fail(reader, config_node_line(name),
                           "%s appears twice, expected each key once", text);
    *seen |= which;
    if (which == NODE_ID) {
        uint64_t id = 0;
        int rc = read_number(reader, value, &id_key, &id);
        node->id = (uint32_t)id;
        return rc;
    }
    if (which == NODE_WORKERS) {
        uint64_t count = 0;
        int rc = read_number(reader, value, &workers_key, &count);
        node->worker_count = (uint16_t)count;
        return rc;
    }
    if (which == NODE_RACK)
        return read_node_rack(reader, value, node);
    if (which != NODE_MAC)
        return read_node_address(reader, value, which, node);
    if (!config_node_is_text(value) || !config_value_mac(config_node_text(value), node->mac))
        return config_fail_found(reader, value, "mac",
                                 "a unicast MAC address like 02:00:00:00:00:01");
    return LEAT_OK;
}

static int read_node(struct config_reader *reader, yaml_document_t *document,
                     const yaml_node_t *entry, struct leat_config_node *node)
{
    unsigned seen = 0;
    if (entry->type != YAML_MAPPING_NODE)
        return config_fail_found(reader, entry, "an entry of nodes", "{id, ip, mac}");
    for (const yaml_node_pair_t *pair = entry->data.mapping.pairs.start;
         pair < entry->data.mapping.pairs.top; pair++) {
        int rc = read_node_key(reader, yaml_document_get_node(document, pair->key),
                               yaml_document_get_node(document, pair->value), node, &seen);
        if (rc != LEAT_OK)
            return rc;
    }
    if ((seen & NODE_IP) && (seen & NODE_HOST))
        return config_fail(reader, config_node_line(entry),
                           "an entry of nodes with ip and host, expected one of them");
    if (!(seen & NODE_ID) || !(seen & (NODE_IP | NODE_HOST)))
        return config_fail(reader, config_node_line(entry),
                           "an entry of nodes without %s, expected one",
                           seen & NODE_ID ? "ip or host" : "id");
    return LEAT_OK;
}

static int read_nodes(struct config_reader *reader, yaml_document_t *document,
                      const yaml_node_t *list)
{
    struct leat_config *config = reader->config;
    reader->nodes_line = config_node_line(list);
    if (list->type != YAML_SEQUENCE_NODE)
        return config_fail_found(reader, list, "nodes", type_expected(CONFIG_NODES));
    if (list->data.sequence.items.top == list->data.sequence.items.start)
        return config_fail(reader, reader->nodes_line, "nodes is empty, expected 1 to %u entries",
                           LEAT_NODES_MAX);
    for (const yaml_node_item_t *item = list->data.sequence.items.start;
         item < list->data.sequence.items.top; item++) {
        const yaml_node_t *entry = yaml_document_get_node(document, *item);
        if (config->node_count == LEAT_NODES_MAX)
            return config_fail(reader, config_node_line(entry),
                               "too many nodes, expected at most %u", LEAT_NODES_MAX);
        reader->node_lines[config->node_count] = config_node_line(entry);
        int rc = read_node(reader, document, entry, &config->nodes[config->node_count]);
        if (rc != LEAT_OK)
            return rc;
        config->node_count++;
    }
    return LEAT_OK;
}

int config_read_value(struct config_reader *reader, yaml_document_t *document,
                      const yaml_node_t *node, const struct config_key *key)
{
    uint64_t value = 0;
    bool yes = false;
    int rc = LEAT_OK;
    struct leat_uuid uuid;
    switch (key->type) {
    case CONFIG_NODES:
        return read_nodes(reader, document, node);
    case CONFIG_IDS:
        return read_ids(reader, document, node, key);
    case CONFIG_RANGE:
        return read_range(reader, document, node, key);
    case CONFIG_IPV4:
    case CONFIG_NETMASK:
        return read_address(reader, node, key);
    case CONFIG_WORD:
    case CONFIG_PATH:
        return read_text(reader, node, key);
    case CONFIG_UUID:
        if (!config_node_is_text(node) ||
            leat_uuid_parse(config_node_text(node), &uuid) != LEAT_OK || leat_uuid_is_zero(&uuid))
            return fail_key(reader, node, key, type_expected(key->type));
        memcpy((char *)reader->config + key->at, &uuid, sizeof(uuid));
        return LEAT_OK;
    case CONFIG_BOOL:
        if (!config_node_is_text(node) || !leat_parse_bool(config_node_text(node), &yes))
            return fail_key(reader, node, key, type_expected(key->type));
        if (config_node_is_quoted(node))
            return fail_key(reader, node, key, "true or false without quotes");
        value = yes;
        break;
    case CONFIG_CHOICE:
        rc = read_choice(reader, node, key, &value);
        break;
    default:
        rc = read_number(reader, node, key, &value);
    }
    if (rc == LEAT_OK && key->at == CONFIG_NO_FIELD)
        reader->profile = value;
    else if (rc == LEAT_OK)
        put_number(reader->config, key->at, key->bytes, value);
    return rc;
}
