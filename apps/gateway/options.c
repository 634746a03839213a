/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line. Of the node's configuration file, a gateway reads only the key `socket`.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <yaml.h>

#include "base/assert.h"
#include "base/text/arguments.h"
#include "gateway_private.h"
#include "leat/admin.h"

#define GO_ON      (-1)
#define TIMEOUT_MS 10000u

#define HELP_COLUMN 26
#define OPTIONS_MAX 48

struct gateway_settings gateway_settings = {
    .connections_max = 1024, .unhealthy_ms = 2000, .snapshot_bytes = 64u << 20, .uid = UINT32_MAX};

static const struct gateway_option common_options[] = {
    {"config", "FILE  the local node's configuration", .text = &gateway_settings.config},
    {"socket", "PATH  the local node's socket, instead of --config",
     .text = &gateway_settings.socket},
    {"listen", "ADDRESS:PORT  where to accept clients (127.0.0.1)",
     .text = &gateway_settings.listen},
    {"dir", "DIRECTORY  where to keep local files, which can be rebuilt",
     .text = &gateway_settings.dir},
    {"tls-cert", "FILE  the certificate chain, as PEM", .text = &gateway_settings.certificate},
    {"tls-key", "FILE  its private key, as PEM", .text = &gateway_settings.key},
    {"metrics", "ADDRESS:PORT  where to serve /metrics and /health (off)",
     .text = &gateway_settings.metrics},
    {"max-connections", "COUNT  the most clients at a time (1024)", NULL,
     &gateway_settings.connections_max, 1, 1000000},
    {"timeout-ms", "MS  how long a request waits for the cluster (10000; leat-kv's writes 2500)",
     NULL, &gateway_settings.timeout_ms, 100, 3600000},
    {"unhealthy-ms", "MS  report unhealthy after this long without the cluster (2000)", NULL,
     &gateway_settings.unhealthy_ms, GATEWAY_TICK_MS, 3600000},
    {"snapshot-bytes", "BYTES  the least log growth between snapshots (64MiB)", NULL,
     &gateway_settings.snapshot_bytes, 4096, 1ull << 50},
    {"log-limit", "BYTES  the size limit of each log that it creates for its state (none)", NULL,
     &gateway_settings.log_limit_bytes, 32u << 20, 1ull << 50},
    {"uid", "UID  user add: whose grants the user has (unchanged; at first an unused one)", NULL,
     &gateway_settings.uid, 0, UINT32_MAX - 1},
    {0},
};

static void options_print(const struct gateway_option *option)
{
    for (; option && option->name; option++) {
        int value_length = (int)strcspn(option->help, " "); /* two spaces and the text follow */
        int width = printf("  --%s %.*s", option->name, value_length, option->help);
        printf("%*s%s\n", width < HELP_COLUMN ? HELP_COLUMN - width : 0, "",
               option->help + value_length);
    }
}

static void usage_print(void)
{
    const char *name = gateway_program->name;
    printf("Usage: %s [OPTION...]\n"
           "       %s user add NAME [--uid UID] [OPTION...]   (reads the password from stdin)\n"
           "       %s user remove NAME [OPTION...]\n"
           "       %s user list [OPTION...]\n"
           "       %s user allow-anonymous [OPTION...]   (after the last user is removed)\n\n",
           name, name, name, name, name);
    options_print(common_options);
    options_print(gateway_program->options);
    printf("  --allow-insecure          listen beyond loopback without users or TLS\n"
           "  --help, --version\n\nThe default port is %u. See %s(8).\n",
           gateway_program->port, name);
}

static enum leat_unit unit_of(const struct gateway_option *option)
{
    const char *last_word = strrchr(option->name, '-');
    if (last_word && strcmp(last_word, "-ms") == 0)
        return LEAT_UNIT_MS;
    return strncmp(option->help, "BYTES", strlen("BYTES")) == 0 ? LEAT_UNIT_BYTES : LEAT_UNIT_COUNT;
}

/* Returns the new count of `table`. */
static size_t options_add(struct leat_option *table, size_t count,
                          const struct gateway_option *from)
{
    for (; from && from->name; from++) {
        LEAT_ASSERT(count < OPTIONS_MAX);
        table[count++] = (struct leat_option){
            from->name, NULL, from->text, from->number, unit_of(from), from->min, .max = from->max};
    }
    return count;
}

static bool address_parse(const char *option, const char *text, struct sockaddr_storage *ret)
{
    if (leat_parse_listen(text, LEAT_LISTEN_ANY_PORT, ret))
        return true;
    gateway_say("%s is '%s', expected ADDRESS:PORT such as 127.0.0.1:%u or [::1]:%u", option, text,
                gateway_program->port, gateway_program->port);
    return false;
}

bool gateway_address_parse(const char *text, struct gateway_address *ret_address)
{
    struct leat_endpoint given;
    _Static_assert(sizeof(given.host) == sizeof(ret_address->host), "any host fits");
    if (!leat_parse_server(text, 0, &given))
        return false;
    ret_address->port = given.port;
    memcpy(ret_address->host, given.host, sizeof(given.host));
    return true;
}

static bool is_loopback(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == 127;
    return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

/* A relative path counts from the file's directory, as it does for the node. */
static bool socket_from_document(yaml_document_t *document, const char *config)
{
    static char path[PATH_MAX];
    const yaml_node_t *root = yaml_document_get_root_node(document);
    if (!root || root->type != YAML_MAPPING_NODE)
        return false;
    gateway_settings.socket = LEAT_DEFAULT_SOCKET;
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(document, pair->key);
        const yaml_node_t *value = yaml_document_get_node(document, pair->value);
        if (key->type != YAML_SCALAR_NODE || strcmp((char *)key->data.scalar.value, "socket") != 0)
            continue;
        if (value->type != YAML_SCALAR_NODE)
            return false;
        const char *text = (const char *)value->data.scalar.value, *slash = strrchr(config, '/');
        int prefix = text[0] != '/' && slash ? (int)(slash + 1 - config) : 0;
        (void)snprintf(path, sizeof(path), "%.*s%s", prefix, config, text);
        gateway_settings.socket = path;
    }
    return true;
}

static bool socket_from_config(const char *config)
{
    yaml_parser_t parser;
    yaml_document_t document;
    bool is_read = false;
    FILE *file = fopen(config, "re");
    if (!file) {
        gateway_say("cannot read --config %s: %s", config, strerror(errno));
        return false;
    }
    if (yaml_parser_initialize(&parser)) {
        yaml_parser_set_input_file(&parser, file);
        if (yaml_parser_load(&parser, &document)) {
            is_read = socket_from_document(&document, config);
            yaml_document_delete(&document);
        }
        yaml_parser_delete(&parser);
    }
    (void)fclose(file);
    if (!is_read)
        gateway_say("--config %s is not a node's configuration; see leat.yaml(5)", config);
    return is_read;
}

static bool refuse(const char *sentence)
{
    gateway_say("%s", sentence);
    return false;
}

static bool words_are_legal(const struct gateway_settings *settings)
{
    const char *const *words = settings->words;
    if (settings->word_count < 2 || strcmp(words[0], "user") != 0)
        return settings->word_count == 0;
    if (settings->word_count == 2)
        return strcmp(words[1], "list") == 0 || strcmp(words[1], "allow-anonymous") == 0;
    return settings->word_count == 3 &&
           (strcmp(words[1], "add") == 0 || strcmp(words[1], "remove") == 0);
}

static bool settings_complete(struct gateway_settings *settings)
{
    static char listen[32], socket[PATH_MAX];
    if (!words_are_legal(settings))
        return refuse("expected options only, or: user add NAME, user remove NAME, user list, "
                      "user allow-anonymous");
    if (settings->config && settings->socket)
        return refuse("give --config or --socket, not both");
    if (!settings->certificate != !settings->key)
        return refuse("give both --tls-cert and --tls-key");
    if (settings->config && !socket_from_config(settings->config))
        return false;
    if (!settings->socket && leat_default_socket(socket, sizeof(socket)) != LEAT_OK)
        return refuse("LEAT_SOCKET is too long for a socket's path");
    if (!settings->socket)
        settings->socket = socket;
    (void)snprintf(listen, sizeof(listen), "127.0.0.1:%u", gateway_program->port);
    if (!settings->listen)
        settings->listen = listen;
    if (!address_parse("--listen", settings->listen, &settings->address) ||
        (settings->metrics &&
         !address_parse("--metrics", settings->metrics, &settings->metrics_address)))
        return false;
    settings->has_timeout = settings->timeout_ms != 0;
    settings->timeout_ms = gateway_timeout_ms(TIMEOUT_MS);
    settings->own_uid = geteuid();
    settings->is_loopback = is_loopback(&settings->address);
    if (settings->word_count > 0)
        return true;
    if (gateway_program->options_check && !gateway_program->options_check())
        return false;
    if (gateway_program->needs_dir && !settings->dir)
        return refuse("give --dir, a directory for this gateway's local files");
    if (gateway_requires_tls() && !settings->certificate)
        return refuse("--listen is beyond loopback, which needs TLS and users: give --tls-cert and "
                      "--tls-key, or --allow-insecure");
    return true;
}

int options_parse(int argc, char **argv)
{
    struct gateway_settings *settings = &gateway_settings;
    bool wants_help = false, wants_version = false;
    struct leat_option table[OPTIONS_MAX] = {
        {"help", .flag = &wants_help},
        {"version", .flag = &wants_version},
        {"allow-insecure", .flag = &settings->allows_insecure}};
    size_t count =
        options_add(table, options_add(table, 3, common_options), gateway_program->options);
    /* Without aliases, because a user's name may begin with a dash. */
    struct leat_arguments scan = {argv + 1, argv + argc, table, count, .aliases = NULL};
    for (int found; (found = leat_arguments_next(&scan)) != LEAT_ARGUMENT_END;) {
        if (found == LEAT_ARGUMENT_ERROR) {
            gateway_say("%s; see --help", scan.error);
            return GATEWAY_EXIT_USAGE;
        }
        if (wants_help || (!scan.has_only_operands && strcmp(scan.argument, "-h") == 0)) {
            usage_print();
            return 0;
        }
        if (wants_version) {
            printf("%s %s\n", gateway_program->name, LEAT_VERSION);
            return 0;
        }
        if (found == LEAT_ARGUMENT_OPERAND)
            settings->words[settings->word_count++ % 3] = scan.argument;
    }
    return settings_complete(settings) ? GO_ON : GATEWAY_EXIT_USAGE;
}

/* ---- the settings, for the other parts ---- */

const char *gateway_socket(void)
{
    return gateway_settings.socket;
}

uint64_t gateway_log_limit(void)
{
    return gateway_settings.log_limit_bytes;
}

const char *gateway_dir(void)
{
    return gateway_settings.dir;
}

struct leat_service_options gateway_service_options(uint32_t log)
{
    return (struct leat_service_options){.log = log,
                                         .timeout_ns = gateway_settings.timeout_ms * 1000000u,
                                         .snapshot_bytes = gateway_settings.snapshot_bytes};
}

uint64_t gateway_timeout_ms(uint64_t default_ms)
{
    return gateway_settings.has_timeout ? gateway_settings.timeout_ms : default_ms;
}

bool gateway_requires_tls(void)
{
    return !gateway_settings.is_loopback && !gateway_settings.allows_insecure;
}

uint64_t gateway_connections_max(void)
{
    return gateway_settings.connections_max;
}

bool gateway_is_yes_or_no(const char *option, const char *value)
{
    if (strcmp(value, "yes") == 0 || strcmp(value, "no") == 0)
        return true;
    gateway_say("--%s is '%s', expected yes or no", option, value);
    return false;
}
