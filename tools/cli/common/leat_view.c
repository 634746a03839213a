/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the cluster view and finds nodes and logs in it. See leat_view.h.
 */
#include "common/leat_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- sets of node ids ---- */

bool cli_ids_has(const struct cli_ids *set, uint32_t id)
{
    for (unsigned i = 0; i < set->count; i++) {
        if (set->ids[i] == id)
            return true;
    }
    return false;
}

void cli_ids_add(struct cli_ids *set, uint32_t id)
{
    if (set->count == LEAT_NODES_MAX || cli_ids_has(set, id))
        return;
    unsigned at = set->count++;
    for (; at > 0 && set->ids[at - 1] > id; at--)
        set->ids[at] = set->ids[at - 1];
    set->ids[at] = id;
}

bool cli_ids_equal(const struct cli_ids *one, const struct cli_ids *other)
{
    return one->count == other->count &&
           memcmp(one->ids, other->ids, one->count * sizeof(one->ids[0])) == 0;
}

const char *cli_ids_text(const struct cli_ids *set, char text[CLI_IDS_TEXT_BYTES])
{
    size_t length = 0;
    for (unsigned i = 0; i < set->count; i++)
        length += (size_t)snprintf(text + length, CLI_IDS_TEXT_BYTES - length, "%s%" PRIu32,
                                   i > 0 ? "," : "", set->ids[i]);
    return set->count > 0 ? text : "-";
}

static int compare_ids(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

bool cli_ids_parse(const char *text, struct cli_ids *ret_set)
{
    struct cli_ids set = {.count = 0};
    for (text += strspn(text, ", "); *text; text += strspn(text, ", ")) {
        char word[16];
        uint64_t id;
        size_t length = strcspn(text, ", ");
        (void)snprintf(word, sizeof(word), "%.*s", (int)length, text);
        if (set.count == LEAT_NODES_MAX || length >= sizeof(word) ||
            !cli_number(word, UINT32_MAX, &id) || id == 0)
            return false;
        set.ids[set.count++] = (uint32_t)id;
        text += length;
    }
    qsort(set.ids, set.count, sizeof(set.ids[0]), compare_ids);
    *ret_set = set;
    return set.count > 0;
}

struct cli_ids cli_ids_of(const cJSON *object, const char *name)
{
    struct cli_ids set = {.count = 0};
    const cJSON *item;
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(object, name))
    {
        uint64_t id;
        if (leat_json_integer(item, &id))
            cli_ids_add(&set, (uint32_t)id);
    }
    return set;
}

void cli_ids_put(cJSON *object, const char *name, const struct cli_ids *set)
{
    cJSON *array = cJSON_AddArrayToObject(object, name);
    for (unsigned i = 0; i < set->count; i++)
        cJSON_AddItemToArray(array, cJSON_CreateNumber(set->ids[i]));
}

/* ---- the view ---- */

int cli_view_read(const char *socket, cJSON **ret_view)
{
    return leat_json_ask(leat_cluster_status, socket, ret_view);
}

cJSON *cli_view_try(const char *socket)
{
    cJSON *view = NULL;
    return cli_view_read(socket, &view) == LEAT_OK ? view : NULL;
}

const cJSON *cli_view_nodes(const cJSON *view)
{
    return cJSON_GetObjectItemCaseSensitive(view, "nodes");
}

const cJSON *cli_view_logs(const cJSON *view)
{
    return cJSON_GetObjectItemCaseSensitive(view, "logs");
}

const cJSON *cli_view_node(const cJSON *view, uint64_t id)
{
    return leat_json_row(view, "nodes", "id", id);
}

const cJSON *cli_view_log(const cJSON *view, uint64_t id)
{
    return leat_json_row(view, "logs", "id", id);
}

const cJSON *cli_view_seek(const cJSON *view, uint64_t id, const cJSON **cursor)
{
    const cJSON *item = *cursor ? *cursor : cJSON_GetArrayItem(cli_view_logs(view), 0);
    while (item && cli_json_number(item, "id") < id)
        item = item->next;
    *cursor = item;
    return item && cli_json_number(item, "id") == id ? item : NULL;
}

bool cli_node_is(const cJSON *node, const char *state)
{
    return strcmp(cli_json_string(node, "state"), state) == 0;
}

struct cli_ids cli_view_ids(const cJSON *view, const char *state)
{
    struct cli_ids set = {.count = 0};
    const cJSON *node;
    cJSON_ArrayForEach(node, cli_view_nodes(view))
    {
        if (!state || cli_node_is(node, state))
            cli_ids_add(&set, (uint32_t)cli_json_number(node, "id"));
    }
    return set;
}

unsigned cli_view_holder_count(const cJSON *view)
{
    unsigned count = 0;
    const cJSON *node;
    cJSON_ArrayForEach(node, cli_view_nodes(view))
    {
        count += cli_node_is(node, "active") && !cli_json_number(node, "client");
    }
    return count;
}

bool cli_view_has_left(const cJSON *view, uint32_t id)
{
    return !cli_view_node(view, id) && id <= cli_json_number(view, "last_node_id");
}

bool cli_view_is_outdated(const cJSON *view)
{
    return view && (cli_json_string(view, "expelled")[0] != 0 ||
                    cli_view_has_left(view, (uint32_t)cli_json_number(view, "node_id")));
}

/* ---- one log ---- */

void cli_placement_put(cJSON *object, const cJSON *log)
{
    static const char *const fields[] = {
        "replication_factor", "replicas",   "target", "moving",
        "preferred_leader",   "rebuilding", "pinned", "local_bytes"};
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]) && log; i++) {
        const cJSON *field = cJSON_GetObjectItemCaseSensitive(log, fields[i]);
        cJSON_DeleteItemFromObjectCaseSensitive(object, fields[i]);
        if (field)
            cJSON_AddItemToObject(object, fields[i], cJSON_Duplicate(field, true));
    }
}

void cli_placement_print(const cJSON *log)
{
    char text[CLI_IDS_TEXT_BYTES];
    char done[32];
    char total[32];
    struct cli_ids replicas = cli_ids_of(log, "replicas");
    struct cli_ids target = cli_ids_of(log, "target");
    const cJSON *copy;
    if (!log)
        return;
    uint64_t factor = cli_json_number(log, "replication_factor");
    printf(factor > replicas.count && factor > target.count
               ? "replicas       %s (grows to %" PRIu64 " as nodes are added)\n"
               : "replicas       %s (replication factor %" PRIu64 ")\n",
           cli_ids_text(&replicas, text), factor);
    if (cli_json_number(log, "pinned"))
        printf("pinned         by leat log move\n");
    if (cli_json_number(log, "moving"))
        printf("moving to      %s\n", cli_ids_text(&target, text));
    cJSON_ArrayForEach(copy, cJSON_GetObjectItemCaseSensitive(log, "rebuilding"))
    {
        printf("copying        %s of %s to node %" PRIu64 "\n",
               cli_about_bytes(cli_json_number(copy, "done_bytes"), done),
               cli_about_bytes(cli_json_number(copy, "total_bytes"), total),
               cli_json_number(copy, "node"));
    }
}

const char *cli_role(const cJSON *state)
{
    return cli_json_number(state, "cache")    ? "cache"
           : cli_json_number(state, "mirror") ? "mirror"
                                              : cli_json_string(state, "role");
}

/* ---- arguments and errors ---- */

int cli_node_id(const struct cli_common *common, const char *what, const char *text,
                uint32_t *ret_id)
{
    uint64_t id;
    if (!cli_number(strncmp(text, "node", 4) == 0 ? text + 4 : text, UINT32_MAX - 1, &id) ||
        id == 0)
        return cli_usage(common, "%s is '%s', expected a node's id from leat node ls", what, text);
    *ret_id = (uint32_t)id;
    return CLI_OK;
}

int cli_fail_no_node(const struct cli_common *common, const cJSON *view, uint32_t id)
{
    char text[CLI_IDS_TEXT_BYTES];
    struct cli_ids all = cli_view_ids(view, NULL);
    return cli_fail(CLI_FAILED, LEAT_ENOTFOUND,
                    "%s: the cluster has no node %" PRIu32 ", expected one of %s", common->name, id,
                    cli_ids_text(&all, text));
}

int cli_fail_if_elsewhere(const struct cli_common *common, uint32_t log)
{
    char text[CLI_IDS_TEXT_BYTES];
    cJSON *view = cli_view_try(common->socket);
    struct cli_ids replicas = cli_ids_of(cli_view_log(view, log), "replicas");
    uint32_t self = (uint32_t)cli_json_number(view, "node_id");
    cJSON_Delete(view);
    if (replicas.count == 0 || cli_ids_has(&replicas, self))
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_ENOLOG,
                    "%s: node %" PRIu32 " has no copy of log %" PRIu32
                    ": run this on a node with a replica (%s)",
                    common->name, self, log, cli_ids_text(&replicas, text));
}

int cli_guard_removal(const struct cli_common *common, const cJSON *view, uint32_t id)
{
    const cJSON *node = cli_view_node(view, id), *log, *worst = NULL;
    if (!cli_node_is(node, "active") || cli_json_number(node, "client"))
        return CLI_OK;
    const unsigned staying = cli_view_holder_count(view) - 1;
    cJSON_ArrayForEach(log, cli_view_logs(view))
    {
        const struct cli_ids target = cli_ids_of(log, "target");
        const bool is_on_all = cli_json_number(log, "id") == 0 ||
                               cli_json_number(log, "replication_factor") == LEAT_REPLICAS_MAX;
        if (cli_ids_has(&target, id) && staying < target.count && (!is_on_all || staying < 3))
            worst = log; /* the last, which is a user's log if any is */
    }
    if (!worst || staying == 0) /* the cluster never lets its last node go */
        return CLI_OK;
    return cli_fail(CLI_FAILED, LEAT_EINVAL,
                    "%s: without node %" PRIu32
                    ", log %s would have %u of its %u replicas: replace the node, add another one "
                    "first, or add --fewer-replicas",
                    common->name, id, cli_json_string(worst, "name"), staying,
                    cli_ids_of(worst, "target").count);
}
