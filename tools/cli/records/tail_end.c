/* SPDX-License-Identifier: Apache-2.0
 *
 * See tail_end.h.
 */
#include "records/tail_end.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/now.h"
#include "client/deadline.h"

/* What the node's status has shown of its copy so far. */
struct copy {
    bool is_behind; /* it stays so while a tail cache takes its place, and knows no leader yet */
    uint64_t commit_pos;
    uint64_t goal_pos; /* the leader's commit when the copy was first behind it; 0: not known */
    uint64_t moved_ns;
};

static void copy_look(const struct cli_common *common, uint32_t log, struct copy *copy)
{
    char *text;
    if (leat_status_log(common->socket, log, &text) != LEAT_OK)
        return;
    cJSON *root = leat_json_parse(text);
    free(text);
    const cJSON *state = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    uint64_t commit_pos = cli_json_number(state, "commit_durable");
    uint64_t leader_pos = cli_json_number(state, "leader_commit_durable");
    if (commit_pos > copy->commit_pos) {
        copy->commit_pos = commit_pos;
        copy->moved_ns = leat_now_ns(CLOCK_MONOTONIC);
    }
    if (cli_json_number(state, "leader") != 0)
        copy->is_behind =
            strcmp(cli_json_string(state, "role"), "leader") != 0 &&
            cJSON_IsFalse(cJSON_GetObjectItemCaseSensitive(state, "has_leader_commit"));
    if (copy->is_behind && copy->goal_pos == 0 && leader_pos > commit_pos)
        copy->goal_pos = leader_pos;
    cJSON_Delete(root);
}

/* An undecided transaction or a lost majority holds the query up, but not the reading. */
static int ask_briefly(struct leat_client *client, uint32_t log, enum leat_ack level,
                       uint64_t *ret_position)
{
    CLIENT_KEEP_DEADLINE(leat_now_ns(CLOCK_MONOTONIC) + CLI_SECOND_NS);
    return cli_ask_end(client, log, level, level == LEAT_ACK_DURABLE ? ret_position : NULL, NULL);
}

void tail_end_await(const struct cli_common *common, struct leat_client *client, uint32_t log,
                    enum leat_ack level, struct tail_end *end)
{
    struct copy copy = {.moved_ns = leat_now_ns(CLOCK_MONOTONIC)};
    if (end->is_short)
        return;
    copy_look(common, log, &copy);
    do {
        int rc = ask_briefly(client, log, level, &end->position);
        /* The reader of a deleted log says so. */
        if (rc == LEAT_OK || rc == LEAT_ENOLOG || cli_interrupted)
            return;
        copy_look(common, log, &copy);
        if (rc != LEAT_EDEADLINE && rc != LEAT_ENOLEADER && rc != LEAT_EAGAIN)
            break;
        /* The copy of a busy log may never be level with its leader. */
        if (copy.goal_pos != 0 && copy.commit_pos >= copy.goal_pos)
            return;
        if (rc == LEAT_EAGAIN) { /* the client attaches again */
            (void)nanosleep(&(struct timespec){.tv_nsec = CLIENT_GRACE_NS}, NULL);
            (void)leat_poll(client, NULL, 0);
        }
    } while ((copy.is_behind || !end->follows) &&
             leat_now_ns(CLOCK_MONOTONIC) - copy.moved_ns < TAIL_PATIENCE_NS);
    end->is_short = true;
    end->is_behind = copy.is_behind;
    end->short_log = log;
}

int tail_end_check(const struct cli_common *common, const struct tail_end *end)
{
    char cause[CLI_QUORUM_BYTES];
    if (!end->is_short)
        return CLI_OK;
    (void)fflush(stdout);
    if (!end->is_behind)
        return cli_fail(CLI_FAILED, LEAT_ENOLEADER,
                        "%s: newer records of log %" PRIu32 " may be missing: %s", common->name,
                        end->short_log,
                        cli_quorum_problem(common, end->short_log, cause) ||
                                cli_disk_stops_reads(common, end->short_log, cause)
                            ? cause
                            : "no leader has confirmed its end: see leat health");
    return cli_fail(CLI_FAILED, LEAT_EAGAIN,
                    "%s: the newest records of log %" PRIu32 " were not printed: %s", common->name,
                    end->short_log,
                    cli_disk_problem(common, end->short_log, cause)
                        ? cause
                        : "this node's copy is behind and does not advance: see leat health, or "
                          "use another node");
}

int tail_fail_beyond(struct leat_client *client, uint32_t log, enum leat_ack level, uint64_t offset)
{
    char next[48] = "";
    uint64_t end = 0;
    if (cli_ask_end(client, log, level, NULL, &end) == LEAT_OK)
        (void)snprintf(next, sizeof(next), ": its next offset is %" PRIu64, end);
    (void)fflush(stdout);
    return cli_fail(CLI_FAILED, LEAT_EROLLBACK,
                    "tail: --from %" PRIu64 " is beyond the end of log %" PRIu32
                    "%s. A restore or a forced recovery may have undone records: --bookmark "
                    "resumes safely",
                    offset, log, next);
}

int tail_explain_wait(const struct leat_client *client)
{
    const unsigned lacks_leader = LEAT_STATE_ATTACHED | LEAT_STATE_NO_LEADER;
    if (leat_state(client, lacks_leader | LEAT_STATE_NODE_SILENT) != lacks_leader)
        return CLI_OK;
    return cli_fail(
        CLI_FAILED, LEAT_ENOLEADER,
        "tail: newer records may be missing: the node knows no leader: see leat health");
}
