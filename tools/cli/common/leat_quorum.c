/* SPDX-License-Identifier: Apache-2.0
 *
 * Explains a request that timed out, from the local node's status: too few nodes are reachable,
 * the log has no leader, or the node's disk holds its copy back. One thread. Tests:
 * tests/system/tools/test_typed_input.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/leat_view.h"
#include "leat/admin.h"

/* CP4 gives such a partition the mark of an unfinished restore. */
#define OR_KEEPER "After leat recover, a compacted partition waits for leat-keeper instead"

/* Until a forced recovery is applied, the view has the placements of the lost nodes. */
void cli_note_voters(const cJSON *view, uint32_t log, cJSON *root)
{
    struct cli_ids voters = cli_ids_of(view, "recovering");
    if (voters.count == 0)
        voters = cli_ids_of(cli_view_log(view, log), "replicas");
    if (root)
        cli_ids_put(root, "voters", &voters);
}

/* If the view does not list the log, every node but the client nodes votes. */
static struct cli_ids voters_of(const cJSON *root)
{
    struct cli_ids voters = cli_ids_of(root, "voters");
    const cJSON *peer;
    if (voters.count > 0)
        return voters;
    if (!cli_json_number(root, "client"))
        cli_ids_add(&voters, (uint32_t)cli_json_number(root, "node"));
    cJSON_ArrayForEach(peer, cJSON_GetObjectItemCaseSensitive(root, "peers"))
    {
        if (!cli_json_number(peer, "client"))
            cli_ids_add(&voters, (uint32_t)cli_json_number(peer, "node"));
    }
    return voters;
}

bool cli_lacks_quorum(const cJSON *root, char text[CLI_QUORUM_BYTES])
{
    char missing[96] = "";
    const struct cli_ids voters = voters_of(root);
    unsigned count = voters.count, reached = 0;
    for (const uint32_t *id = voters.ids; id < voters.ids + count; id++) {
        size_t length = strlen(missing);
        if (*id == cli_json_number(root, "node") ||
            cli_json_number(leat_json_row(root, "peers", "node", *id), "link"))
            reached++;
        else
            (void)snprintf(missing + length, sizeof(missing) - length, "%s%" PRIu32,
                           length ? ", " : "", *id);
    }
    if (count == 0 || reached > count / 2)
        return false;
    (void)snprintf(text, CLI_QUORUM_BYTES,
                   "no quorum: node %" PRIu64 " reaches %u of %u nodes and needs %u; start or "
                   "reconnect nodes %s",
                   cli_json_number(root, "node"), reached, count, count / 2 + 1, missing);
    return true;
}

bool cli_quorum_problem(const struct cli_common *common, uint32_t log, char text[CLI_QUORUM_BYTES])
{
    char *json;
    if (leat_status_log(common->socket, log, &json) != LEAT_OK)
        return false;
    cJSON *root = leat_json_parse(json);
    free(json);
    cJSON *view = cli_view_try(common->socket);
    cli_note_voters(view, log, root);
    cJSON_Delete(view);
    const cJSON *state = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    uint64_t leader = cli_json_number(state, "leader");
    /* A mirror never campaigns, so it may still name a leader that is gone. */
    bool follows =
        leader != 0 && leader != cli_json_number(root, "node") && !cli_json_number(state, "mirror");
    bool found = state && !follows && cli_lacks_quorum(root, text);
    if (state && !found && leader == 0) {
        (void)snprintf(text, CLI_QUORUM_BYTES,
                       "log %" PRIu32 " has no leader although a majority of the nodes is "
                       "reachable: see leat status",
                       log);
        found = true;
    }
    if (!found && leat_is_restoring(cli_json_number(state, "retention_ns"))) {
        (void)snprintf(
            text, CLI_QUORUM_BYTES,
            "log %" PRIu32 " takes no appends until leat restore has finished it. " OR_KEEPER, log);
        found = true;
    }
    cJSON_Delete(root);
    return found;
}

static bool disk_problem(const struct cli_common *common, uint32_t log, bool is_for_reads,
                         char text[CLI_QUORUM_BYTES])
{
    char *json;
    if (leat_status_log(common->socket, log, &json) != LEAT_OK)
        return false;
    cJSON *root = leat_json_parse(json);
    free(json);
    const cJSON *state = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    bool is_full = cli_json_number(root, "disk_full");
    bool found = (is_full || cli_json_number(root, "disk_stuck")) &&
                 !cli_json_number(state, "cache") &&
                 cli_json_number(state, "durable") < cli_json_number(state, "memory");
    if (is_for_reads && cli_json_number(state, "has_leader_commit"))
        found = false;
    if (found)
        (void)snprintf(text, CLI_QUORUM_BYTES,
                       "the disk of node %" PRIu64 " is %s, so its copy of log %" PRIu32
                       " cannot advance: %s, or use another node",
                       cli_json_number(root, "node"), is_full ? "full" : "stuck", log,
                       is_full ? "free some space" : "repair it");
    cJSON_Delete(root);
    return found;
}

bool cli_disk_problem(const struct cli_common *common, uint32_t log, char text[CLI_QUORUM_BYTES])
{
    return disk_problem(common, log, false, text);
}

bool cli_disk_stops_reads(const struct cli_common *common, uint32_t log,
                          char text[CLI_QUORUM_BYTES])
{
    return disk_problem(common, log, true, text);
}

void cli_warn_if_restoring(const struct cli_common *common, const uint32_t *logs, uint32_t count)
{
    size_t most = leat_limits()->logs_max, listed = 0;
    struct leat_log_entry *entries = calloc(most, sizeof(*entries));
    if (entries && leat_logs(common->socket, entries, most, &listed) == LEAT_OK) {
        for (size_t i = 0; i < listed && i < most; i++) {
            bool is_restoring = leat_is_restoring(entries[i].retention_ns);
            for (uint32_t j = 0; j < count && is_restoring; j++) {
                if (logs[j] == entries[i].log)
                    cli_warn(common,
                             "records may be missing: leat restore has not finished log "
                             "'%s'. " OR_KEEPER,
                             entries[i].name);
            }
        }
    }
    free(entries);
}

const char *cli_timeout_cause(const struct cli_common *common, int error)
{
    static char text[CLI_QUORUM_BYTES];
    bool needs_leader =
        error == LEAT_EDEADLINE || error == LEAT_ENOLEADER || error == LEAT_ENOTLEADER;
    uint32_t log = common->changes_catalogue || cli_about_log < 0 ? 0 : (uint32_t)cli_about_log;
    if (!needs_leader || cli_interrupted)
        return NULL;
    return cli_quorum_problem(common, log, text) || cli_disk_problem(common, log, text) ? text
                                                                                        : NULL;
}
