/* SPDX-License-Identifier: Apache-2.0
 *
 * leat node add and leat node replace: register a node, and print its token. See leat_view.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/text/parse_option.h"
#include "dataplane/clock.h"
#include "common/leat_view.h"

#define SILENCE_NS 5000000000u /* longer than a stopped node takes to count as down */
#define RETRY_NS   100000000

#define JOIN_HELP                                                                                  \
    "  ADDRESS      the node's IPv4 address; with net.kind udp, also a host name\n"                \
    "  PORT         its net.udp_port\n"                                                            \
    "  --rack NAME  its rack; a log's replicas are spread over racks\n"                            \
    "  --id N       its id, above every id that the cluster has used [the next one]\n"

static const char add_help[] =
    "usage: leat node add ADDRESS[:PORT] [--client] [--rack NAME] [--id N] [--json]\n"
    "                     [--socket PATH | --config FILE]\n"
    "\n"
    "Registers a new node, and prints its id, the token for leat format --join, and the next\n"
    "steps. Until the node has joined, the same command prints the same token again. PORT\n"
    "defaults to that of the node that is asked.\n"
    "\n" JOIN_HELP
    "  --client     a client node: it serves the applications of its host, and holds no replicas\n"
    "\n"
    "examples:\n"
    "  leat node add 10.0.0.4 --rack b\n"
    "  leat node add 10.0.1.7 --client\n";

static const char replace_help[] =
    "usage: leat node replace NODE [ADDRESS[:PORT]] [--rack NAME] [--id N] [--json]\n"
    "                         [--socket PATH | --config FILE]\n"
    "\n"
    "Registers a new node that takes over the replicas of NODE, which may be down. NODE then\n"
    "leaves the cluster. Prints the new id, the token for leat format --join, and the next steps.\n"
    "Until the node has joined, the same command prints the same token again. The address, the\n"
    "port and the rack default to those of NODE. The successor of a client node is one too.\n"
    "\n" JOIN_HELP "\n"
    "examples:\n"
    "  leat node replace 3\n"
    "  leat node replace 3 10.0.0.4\n";

struct join {
    struct cli_common common;
    struct leat_new_node node;
    char address[256];
};

static int address_split(struct join *join, const char *text)
{
    struct leat_endpoint given;
    if (!leat_split_endpoint(text, &given) || (given.has_port && given.port == 0) ||
        strchr(given.host, ':'))
        return cli_usage(&join->common,
                         "ADDRESS is '%s', expected an IPv4 address or a host name, and optionally "
                         ":PORT from 1 to 65535",
                         text);
    (void)snprintf(join->address, sizeof(join->address), "%s", given.host);
    join->node.address = join->address;
    join->node.port = given.port;
    return CLI_OK;
}

static int join_read(struct join *join, bool adds, int count, char **arguments)
{
    const char *id = NULL;
    bool is_client = false;
    const struct cli_option options[] = {{"rack", CLI_TEXT, &join->node.rack, NULL},
                                         {"id", CLI_TEXT, &id, NULL},
                                         {"client", CLI_FLAG, &is_client, NULL}};
    join->common.changes_catalogue = true;
    int exit_code = cli_read(&join->common, options, adds ? 3 : 2, count, arguments);
    join->node.flags = is_client ? LEAT_NEW_NODE_CLIENT : 0;
    if (!join->common.done && id)
        exit_code = cli_node_id(&join->common, "--id", id, &join->node.node);
    join->common.done |= exit_code != CLI_OK;
    return exit_code;
}

/* ---- the result ---- */

static void put_steps(const cJSON *node)
{
    uint64_t id = cli_json_number(node, "id");
    const char *address = cli_json_string(node, "address");
    const char *rack = cli_json_string(node, "rack");
    printf("%snode %" PRIu64 " is registered at %s:%" PRIu64,
           cli_json_number(node, "client") ? "client " : "", id, address,
           cli_json_number(node, "port"));
    if (cli_json_number(node, "replaces") != 0)
        printf(" and replaces node %" PRIu64, cli_json_number(node, "replaces"));
    printf("\n\nNext steps:\n"
           "  1. Copy a node's configuration to the new host as FILE. Give it an empty data_dir,\n"
           "     set `node: %" PRIu64 "`, and put this entry in `nodes`:\n",
           id);
    printf("       - {id: %" PRIu64 ", %s: %s, port: %" PRIu64 "%s%s%s}\n", id,
           address[strspn(address, "0123456789.")] ? "host" : "ip", address,
           cli_json_number(node, "port"), rack[0] ? ", rack: \"" : "", rack, rack[0] ? "\"" : "");
    if (cli_json_number(node, "replaces") != 0)
        printf("     Delete the entry of node %" PRIu64 ".\n", cli_json_number(node, "replaces"));
    printf("     If it has a `security` section, name the files of: leat cert issue %" PRIu64 "\n",
           id);
    printf("  2. leat format --config FILE --join %s\n"
           "  3. leatd --config FILE\n"
           "  4. leat node wait %" PRIu64 "\n",
           cli_json_string(node, "token"), id);
}

static int join_tell(const struct cli_common *common, const cJSON *node)
{
    uint64_t id = cli_json_number(node, "id");
    if (common->json) {
        cJSON *object = cJSON_Duplicate(node, true);
        cli_add_number(object, "node", id);
        cli_put_json(object);
    } else if (cli_node_is(node, "joining")) {
        put_steps(node);
    } else {
        printf("node %" PRIu64 " has joined already: leat node wait %" PRIu64
               " shows its progress\n",
               id, id);
    }
    return CLI_OK;
}

/* ---- the request ---- */

/* The node that an earlier run of the same command registered, or NULL. */
static const cJSON *join_find(const cJSON *view, const struct leat_new_node *wish)
{
    const cJSON *node;
    cJSON_ArrayForEach(node, cli_view_nodes(view))
    {
        if ((cli_node_is(node, "joining") || wish->replaces != 0) &&
            cli_json_number(node, "replaces") == wish->replaces &&
            (wish->replaces != 0 || (cli_json_number(node, "client") != 0) == (wish->flags != 0)) &&
            strcasecmp(cli_json_string(node, "address"), wish->address) == 0 &&
            cli_json_number(node, "port") == wish->port &&
            (wish->node == 0 || cli_json_number(node, "id") == wish->node) &&
            (!wish->rack || strcmp(cli_json_string(node, "rack"), wish->rack) == 0))
            return node;
    }
    return NULL;
}

/* A node that has just stopped still counts as running, and so its address counts as taken. */
static int join_send(const struct join *join, uint32_t *ret_id)
{
    uint64_t begin_ns = leat_clock_monotonic_ns();
    for (;;) {
        char explanation[512] = "";
        int rc = leat_cluster_add(join->common.socket, &join->node, ret_id, explanation,
                                  sizeof(explanation));
        if (rc != LEAT_EEXISTS || join->node.replaces == 0 || cli_interrupted ||
            leat_clock_monotonic_ns() - begin_ns > SILENCE_NS)
            return cli_changed(&join->common, rc, explanation);
        nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, NULL);
    }
}

static int join_request(const struct join *join, const cJSON *before)
{
    const struct cli_common *common = &join->common;
    const cJSON *node = join_find(before, &join->node);
    cJSON *view = NULL;
    uint32_t id = 0;
    if (node)
        return join_tell(common, node);
    int exit_code = join_send(join, &id);
    if (exit_code == CLI_OK)
        exit_code = cli_view(common, &view);
    if (exit_code != CLI_OK)
        return exit_code;
    node = cli_view_node(view, id);
    exit_code = node ? join_tell(common, node) : cli_fail_no_node(common, view, id);
    cJSON_Delete(view);
    return exit_code;
}

/* Takes what was not given from the replaced node, or the port from the node that is asked. */
static int join_run(struct join *join)
{
    struct leat_new_node *wish = &join->node;
    cJSON *view = NULL;
    int exit_code = cli_view_refresh(&join->common);
    if (exit_code == CLI_OK)
        exit_code = cli_view(&join->common, &view);
    if (exit_code != CLI_OK)
        return exit_code;
    const cJSON *model =
        cli_view_node(view, wish->replaces ? wish->replaces : cli_json_number(view, "node_id"));
    if (wish->port == 0)
        wish->port = (uint16_t)cli_json_number(model, "port");
    if (wish->replaces && !wish->address)
        wish->address = cli_json_string(model, "address");
    if (wish->replaces && !wish->rack)
        wish->rack = cli_json_string(model, "rack");
    exit_code = wish->replaces && !model ? cli_fail_no_node(&join->common, view, wish->replaces)
                                         : join_request(join, view);
    cJSON_Delete(view);
    return exit_code;
}

int cli_node_add(int count, char **arguments)
{
    struct join join = {.common = {.name = "node add", .help = add_help}};
    int exit_code = join_read(&join, true, count, arguments);
    if (join.common.done)
        return exit_code;
    if (join.common.operand_count == 0)
        return cli_usage(&join.common, "ADDRESS is missing, expected the new node's address");
    exit_code = cli_operands_at_most(&join.common, 1, "one ADDRESS");
    if (exit_code == CLI_OK)
        exit_code = address_split(&join, join.common.operands[0]);
    return exit_code == CLI_OK ? join_run(&join) : exit_code;
}

int cli_node_replace(int count, char **arguments)
{
    struct join join = {.common = {.name = "node replace", .help = replace_help}};
    int exit_code = join_read(&join, false, count, arguments);
    if (join.common.done)
        return exit_code;
    if (join.common.operand_count == 0)
        return cli_usage(&join.common, "NODE is missing, expected a node's id from leat node ls");
    exit_code = cli_operands_at_most(&join.common, 2, "NODE and one ADDRESS");
    if (exit_code == CLI_OK)
        exit_code = cli_node_id(&join.common, "NODE", join.common.operands[0], &join.node.replaces);
    if (exit_code == CLI_OK && join.common.operand_count == 2)
        exit_code = address_split(&join, join.common.operands[1]);
    return exit_code == CLI_OK ? join_run(&join) : exit_code;
}
