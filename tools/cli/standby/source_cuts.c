/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes the node's cuts for followers, and limits what they cost the main site (SB6, SB8). The
 * sessions' threads take turns.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/compare.h"
#include "client/cut.h"
#include "common/leat_view.h"
#include "standby/server.h"
#include "storage/join.h"

#define REQUEST_NS    (2 * STANDBY_SECOND_NS)
#define LONG_EVERY_NS (10 * STANDBY_SECOND_NS)
#define COLLECT_NS    (250 * STANDBY_MS_NS) /* an attempt that takes longer only waits */

_Static_assert(STANDBY_TOKEN_BYTES == LEAT_JOIN_TOKEN_BYTES, "one size");

struct standby_cuts standby_cuts;

static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct client_catalogue catalogue;
    struct client_cut cut;
    const struct standby_session *holder; /* NULL: this server has no hold */
    uint64_t next_ns;                     /* of the next attempt, at the earliest */
    uint64_t next_long_ns, next_measure_ns;
    uint64_t distant_ns; /* the pause that the leaders' distance needs */
    bool has_failed;     /* the last attempt */
    cJSON *view;         /* the cluster view when log 0 ended at view_pos */
    uint64_t view_pos;
    char token[STANDBY_TOKEN_BYTES];
} taker;

int standby_fail_node(struct standby_session *session, int rc)
{
    return standby_fail(session->error, rc, "node %u: %s", standby_server.config->node_id,
                        leat_error_text(rc));
}

/* ---- the hold ---- */

/* SB6. A hold is never renewed. */
static void hold_end(void)
{
    cut_hold(&taker.cut, &(struct leat_hold){0});
    taker.holder = NULL;
}

void standby_cuts_release(struct standby_session *session)
{
    pthread_mutex_lock(&turn);
    if (taker.holder == session)
        hold_end();
    pthread_mutex_unlock(&turn);
}

/* ---- from the node's cut to the standby's ---- */

/* Only log 0 changes the nodes and the replicas. LEAT_EAGAIN: it has grown since the cut. */
static int view_refresh(void)
{
    uint64_t cut_pos = taker.cut.logs[0].row.end_pos, end_pos = 0;
    if (taker.view && taker.view_pos == cut_pos)
        return LEAT_OK;
    cJSON_Delete(taker.view);
    taker.view = NULL;
    taker.view_pos = 0;
    int rc = cli_view_read(standby_cuts.socket, &taker.view);
    if (rc == LEAT_OK)
        rc = cut_catalogue_end(&taker.cut, &end_pos);
    if (rc == LEAT_OK && end_pos == cut_pos)
        taker.view_pos = cut_pos;
    return rc == LEAT_OK && end_pos != cut_pos ? LEAT_EAGAIN : rc;
}

static void nodes_fill(struct standby_cut *cut)
{
    const cJSON *row;
    cut->last_node_id = (uint32_t)cli_json_number(taker.view, "last_node_id");
    cJSON_ArrayForEach(row, cli_view_nodes(taker.view))
    {
        if (cut->node_count == LEAT_NODES_MAX)
            break;
        struct standby_node *node = &cut->nodes[cut->node_count++];
        node->node_id = (uint32_t)cli_json_number(row, "id");
        node->flags = cJSON_IsTrue(cJSON_GetObjectItem(row, "client")) ? LEAT_NODE_CLIENT : 0;
        node->port = (uint16_t)cli_json_number(row, "port");
        node->serial_min = cli_json_number(row, "serial_min");
        (void)snprintf(node->address, sizeof(node->address), "%s", cli_json_string(row, "address"));
    }
}

/* The follower adds what it learns from the frames, and the time. */
static struct standby_cut *cut_build(void)
{
    const cJSON *cursor = NULL;
    struct standby_cut *cut = calloc(1, sizeof(*cut) + taker.cut.count * sizeof(cut->logs[0]));
    if (!cut)
        return NULL;
    cut->cluster = standby_server.config->cluster;
    cut->history = taker.catalogue.labels[0].history;
    cut->feature_level = taker.catalogue.feature_level;
    cut->log_count = taker.cut.count;
    memcpy(cut->token, taker.token, sizeof(cut->token));
    nodes_fill(cut);
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const struct leat_cut_row *row = &taker.cut.logs[i].row;
        const struct cli_ids ids =
            cli_ids_of(cli_view_seek(taker.view, row->log_id, &cursor), "replicas");
        cut->logs[i] = (struct standby_log){.row = taker.catalogue.rows[i],
                                            .history = taker.catalogue.labels[i].history,
                                            .start_pos = row->start_pos,
                                            .end_pos = row->end_pos,
                                            .end_offset = row->end_offset,
                                            .last_time_ns = row->time_ns};
        memcpy(cut->logs[i].replicas, ids.ids,
               least(ids.count, LEAT_MEMBERS_MAX) * sizeof(uint32_t));
    }
    standby_cut_seal(cut);
    return cut;
}

/* ---- the pause ---- */

/* To the most distant node that leads a log. A cut needs no answer of the others. */
static uint64_t leaders_round_trip_ns(void)
{
    struct cli_ids leaders = {0};
    const cJSON *row;
    char *text = NULL;
    uint64_t most_ns = 0;
    cJSON *view = cli_view_try(standby_cuts.socket);
    cJSON *status =
        leat_status(standby_cuts.socket, &text) == LEAT_OK ? leat_json_parse(text) : NULL;
    cJSON_ArrayForEach(row, cli_view_logs(view))
    {
        cli_ids_add(&leaders, (uint32_t)cli_json_number(row, "leader"));
    }
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(status, "peers"))
    {
        if (cli_ids_has(&leaders, (uint32_t)cli_json_number(row, "node")))
            most_ns = larger(most_ns, cli_json_number(row, "round_trip_ns"));
    }
    cJSON_Delete(status);
    cJSON_Delete(view);
    free(text);
    return most_ns;
}

/* SB8. Nothing is measured while the shortest pause gives cuts. */
static uint64_t pause_choose(void)
{
    struct standby_cuts *cuts = &standby_cuts;
    uint64_t now_ns = standby_now_ns();
    if (!cuts->has_pause && (taker.has_failed || taker.distant_ns > cuts->pause_ns) &&
        now_ns >= taker.next_measure_ns) {
        taker.distant_ns = least(3 * leaders_round_trip_ns(), cuts->max_pause_ns);
        taker.next_measure_ns = now_ns + LONG_EVERY_NS;
    }
    if (!taker.has_failed || now_ns < taker.next_long_ns)
        return larger(cuts->pause_ns, taker.distant_ns);
    taker.next_long_ns = now_ns + LONG_EVERY_NS;
    cuts->long_attempts++;
    return cuts->max_pause_ns;
}

/* ---- attempts ---- */

/* SB1: one log without a row spoils the cut. */
static int attempt_assess(struct standby_session *session, int rc)
{
    for (uint32_t i = 0; rc == LEAT_OK && i < taker.cut.count; i++) {
        if (!taker.cut.logs[i].has_row)
            return standby_fail(session->error, LEAT_EAGAIN,
                                "log '%s' has no leader that answers within --pause: see leat "
                                "health on the main site",
                                taker.catalogue.rows[i].name);
    }
    if (rc == LEAT_OK)
        rc = view_refresh();
    if (rc == LEAT_EAGAIN)
        return standby_fail(session->error, rc,
                            "the catalogue has changed during the cut, or its leader did not "
                            "answer within --pause");
    if (rc == LEAT_EPERM)
        return standby_fail(session->error, rc,
                            "its node gives no cut: leat standby serve must run as the node's user "
                            "or root");
    if (rc == LEAT_ECONFIG)
        return standby_fail(session->error, rc,
                            "its node belongs to a drill, and gives no cut: follow the main site");
    return rc == LEAT_OK ? rc : standby_fail_node(session, rc);
}

/* A rest follows each attempt (SB8). */
static int attempt_make(struct standby_session *session)
{
    uint64_t pause_ns = pause_choose(), began_ns = standby_now_ns();
    if (taker.cut.attempt == UINT32_MAX) { /* the nodes want rising numbers for each id */
        cut_release(&taker.cut);
        taker.cut.attempt = 0;
    }
    taker.holder = session;
    int rc = cut_take(&taker.cut, (uint32_t)pause_ns);
    uint64_t now_ns = standby_now_ns();
    taker.next_ns = now_ns + 4 * least(now_ns - began_ns, pause_ns + COLLECT_NS);
    rc = attempt_assess(session, rc);
    taker.has_failed = rc == LEAT_EAGAIN;
    standby_cuts.attempts++;
    standby_cuts.failures += rc != LEAT_OK;
    if (rc != LEAT_OK)
        hold_end();
    return rc;
}

static int taker_begin(struct standby_session *session)
{
    struct leat_format_config founding;
    const char *data_dir = standby_server.config->data_dir;
    if (leat_join_read_founding(data_dir, &founding) != LEAT_OK)
        return standby_fail(session->error, LEAT_EIO,
                            "it cannot read the first frame of log 0 in %s", data_dir);
    leat_join_token_write(&founding, founding.member_ids[0], taker.token);
    taker.cut = (struct client_cut){.socket = standby_cuts.socket, .catalogue = &taker.catalogue};
    return LEAT_OK;
}

static int attempts_make(struct standby_session *session)
{
    uint64_t until_ns = standby_now_ns() + REQUEST_NS;
    int rc = taker.cut.catalogue ? LEAT_OK : taker_begin(session);
    if (rc != LEAT_OK)
        return rc;
    if (taker.holder)
        hold_end();
    rc = standby_fail(session->error, LEAT_EAGAIN, "it rests after a long pause");
    while (rc == LEAT_EAGAIN && taker.next_ns <= until_ns && !standby_is_over()) {
        standby_sleep_until(taker.next_ns);
        rc = attempt_make(session);
    }
    return rc;
}

int standby_cuts_take(struct standby_session *session, uint64_t after_ns,
                      struct standby_cut **ret_cut)
{
    (void)after_ns; /* every cut is new */
    pthread_mutex_lock(&turn);
    int rc = attempts_make(session);
    if (rc == LEAT_OK && !(*ret_cut = cut_build()))
        rc = standby_fail(session->error, LEAT_ENOMEM, "it has no memory for the cut");
    standby_cuts.is_failing = rc != LEAT_OK;
    pthread_mutex_unlock(&turn);
    return rc;
}
