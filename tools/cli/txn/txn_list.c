/* SPDX-License-Identifier: Apache-2.0
 *
 * leat txn ls: joins the transaction rows of the local node's copies by transaction. A log's leader
 * knows which votes it has heard. Any other copy knows only its own log's vote. See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "topic/leat_topic.h"

static const char help[] =
    "usage: leat txn ls [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Lists the transactions that are undecided in a log with a copy on the local node. A\n"
    "'prepared' one waits for the votes of the listed logs. A 'committed' one has all votes, and\n"
    "waits for the listed logs to publish its records. Transactions resolve by themselves once\n"
    "those logs have leaders. The age is known if the local node leads one of the logs.\n"
    "\n"
    "example:\n"
    "  leat txn ls\n";

/* Masks have a bit for each of `logs`. */
struct pending {
    char id[64];
    uint32_t logs[LEAT_TXN_LOGS];
    unsigned log_count;
    uint64_t voted;
    uint64_t undecided; /* in the local copy */
    uint64_t locked;
    uint64_t age_ns;
    bool is_committed;
    bool is_whole; /* `logs` has all: a row names them only while its PREPARE is in the arena */
};

struct pending_list {
    struct pending *items;
    size_t count;
};

static uint64_t log_bit(struct pending *txn, uint64_t log)
{
    unsigned at = 0;
    while (at < txn->log_count && txn->logs[at] != log)
        at++;
    if (at == LEAT_TXN_LOGS)
        return 0;
    if (at == txn->log_count)
        txn->logs[txn->log_count++] = (uint32_t)log;
    return 1ull << at;
}

static uint64_t log_bits(struct pending *txn, const cJSON *row, const char *name)
{
    const cJSON *item;
    uint64_t bits = 0, log;
    cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(row, name))
    {
        if (leat_json_integer(item, &log))
            bits |= log_bit(txn, log);
    }
    return bits;
}

/* NULL: no memory. */
static struct pending *pending_of(struct pending_list *list, const cJSON *row)
{
    struct pending fresh = {0};
    (void)snprintf(fresh.id, sizeof(fresh.id), "%.36s/%" PRIu64, cli_json_string(row, "client"),
                   cli_json_number(row, "number"));
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->items[i].id, fresh.id) == 0)
            return &list->items[i];
    }
    struct pending *items = realloc(list->items, (list->count + 1) * sizeof(*items));
    if (!items)
        return NULL;
    list->items = items;
    items[list->count] = fresh;
    return &items[list->count++];
}

static void pending_note(struct pending *txn, uint32_t log, const cJSON *row, bool is_leader)
{
    uint64_t named = log_bits(txn, row, "logs"), own = log_bit(txn, log);
    uint64_t age_ns = cli_json_number(row, "age_ns");
    txn->voted |= own;
    txn->is_whole = txn->log_count == cli_json_number(row, "log_count");
    if (strcmp(cli_json_string(row, "state"), "committed") == 0) {
        txn->is_committed = true;
        return;
    }
    txn->undecided |= own;
    txn->age_ns = age_ns > txn->age_ns ? age_ns : txn->age_ns;
    if (cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(row, "locks")))
        txn->locked |= own;
    if (is_leader && age_ns > 0) /* else it has sealed a decision, and waits for nobody */
        txn->voted |= named & ~log_bits(txn, row, "waits_for");
}

static int pending_collect(const struct cli_common *common, const cJSON *status,
                           struct pending_list *list)
{
    const cJSON *summary, *row;
    int exit_code = CLI_OK;
    cJSON_ArrayForEach(summary, cJSON_GetObjectItemCaseSensitive(status, "logs"))
    {
        uint32_t log = (uint32_t)cli_json_number(summary, "log");
        cJSON *state = NULL;
        if (exit_code == CLI_OK && cli_json_number(summary, "transactions") > 0)
            exit_code = cli_copy_state(common, log, &state);
        cJSON_ArrayForEach(row, cJSON_GetObjectItemCaseSensitive(state, "transaction_rows"))
        {
            struct pending *txn = pending_of(list, row);
            if (txn)
                pending_note(txn, log, row, strcmp(cli_role(state), "leader") == 0);
            else if (exit_code == CLI_OK)
                exit_code = cli_fail(CLI_FAILED, LEAT_ENOMEM, "txn ls: out of memory");
        }
        cJSON_Delete(state);
    }
    return exit_code;
}

static void add_logs(cJSON *object, const char *name, const struct pending *txn, uint64_t bits,
                     const cJSON *view)
{
    cJSON *array = cJSON_AddArrayToObject(object, name);
    for (unsigned i = 0; i < txn->log_count; i++) {
        if (!(bits >> i & 1))
            continue;
        const cJSON *log = cli_view_log(view, txn->logs[i]);
        cJSON *one = cJSON_CreateObject();
        cJSON_AddItemToArray(array, one);
        cli_add_number(one, "log", txn->logs[i]);
        cJSON_AddStringToObject(one, "name", cli_json_string(log, "name"));
        cli_add_number(one, "leader", cli_json_number(log, "leader"));
    }
}

static cJSON *pending_json(const struct pending *txn, const cJSON *view)
{
    bool is_committed =
        txn->is_committed ||
        (txn->is_whole && (unsigned)__builtin_popcountll(txn->voted) == txn->log_count);
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "id", txn->id);
    cJSON_AddStringToObject(object, "state", is_committed ? "committed" : "prepared");
    if (txn->age_ns > 0)
        cli_add_number(object, "age_ns", txn->age_ns);
    add_logs(object, "logs", txn, UINT64_MAX, view);
    add_logs(object, "locks", txn, txn->locked, view);
    add_logs(object, "waits_for", txn, is_committed ? txn->undecided : ~txn->voted, view);
    return object;
}

static void put_logs(const cJSON *txn, const char *name, bool with_leaders)
{
    const cJSON *logs = cJSON_GetObjectItemCaseSensitive(txn, name), *log;
    cJSON_ArrayForEach(log, logs)
    {
        printf("%s", log == logs->child ? "" : ", ");
        if (cli_json_string(log, "name")[0])
            printf("%s", cli_json_string(log, "name"));
        else
            printf("log %" PRIu64, cli_json_number(log, "log"));
        if (with_leaders && cli_json_number(log, "leader") == 0)
            printf(" (no leader)");
        else if (with_leaders)
            printf(" (led by node %" PRIu64 ")", cli_json_number(log, "leader"));
    }
    puts(logs->child ? "" : "-");
}

static void pending_print(const cJSON *txn)
{
    char age[32];
    printf("%s: %s", cli_json_string(txn, "id"), cli_json_string(txn, "state"));
    if (cJSON_HasObjectItem(txn, "age_ns"))
        printf(", for %s", cli_about_ns(cli_json_number(txn, "age_ns"), age));
    printf("\n  logs       ");
    put_logs(txn, "logs", false);
    printf("  locks      ");
    put_logs(txn, "locks", false);
    printf("  waits for  ");
    put_logs(txn, "waits_for", true);
}

static void list_show(const struct cli_common *common, const struct pending_list *list)
{
    const cJSON *txn;
    cJSON *view = cli_view_try(common->socket);
    cJSON *object = cJSON_CreateObject();
    cJSON *array = cJSON_AddArrayToObject(object, "transactions");
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].undecided != 0)
            cJSON_AddItemToArray(array, pending_json(&list->items[i], view));
    }
    cJSON_Delete(view);
    if (common->json) {
        cli_put_json(object);
        return;
    }
    if (!array->child)
        puts("no transaction is undecided in the logs of this node");
    cJSON_ArrayForEach(txn, array)
    {
        pending_print(txn);
    }
    cJSON_Delete(object);
}

int cli_txn_ls(int count, char **arguments)
{
    struct cli_common common = {.name = "txn ls", .help = help};
    struct pending_list list = {0};
    cJSON *status = NULL;
    int exit_code = cli_read(&common, NULL, 0, count, arguments);
    if (common.done)
        return exit_code;
    exit_code = cli_operands_at_most(&common, 0, "only options");
    if (exit_code == CLI_OK)
        exit_code = cli_state(&common, NULL, &status, NULL);
    if (exit_code == CLI_OK)
        exit_code = pending_collect(&common, status, &list);
    if (exit_code == CLI_OK)
        list_show(&common, &list);
    cJSON_Delete(status);
    free(list.items);
    return exit_code;
}
