/* SPDX-License-Identifier: Apache-2.0
 *
 * See watchers.h.
 */
#include "watchers.h"

#include <cjson/cJSON.h>
#include <stdlib.h>

#include "check.h"
#include "client/catalogue.h"
#include "client_private.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "ledger.h"

#define WATCHERS_MAX 2u   /* so that one node may have two questions under way */
#define TERMS_MAX    512u /* later ones are not checked */
#define LOOK_NS      (50 * SIM_MS)

struct reign {
    uint32_t term;
    uint64_t next_offset;
};

static struct watcher {
    struct sim_process *process;
    struct reign before[SIM_HOSTS_MAX][LEDGER_LOGS_MAX]; /* when it asked */
} watchers[WATCHERS_MAX];

static struct {
    struct reign newest[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
    uint64_t leaders[LEDGER_LOGS_MAX][TERMS_MAX]; /* a bit for each node */
    bool is_last, is_seen[LEDGER_LOGS_MAX];
} all;

static uint64_t any(uint64_t bound)
{
    return world_draw(STREAM_WATCHERS, bound);
}

void watchers_draw(void)
{
    draw.watchers = any(6) != 0 ? 0 : 1 + any(WATCHERS_MAX);
}

void watchers_note_leader(unsigned node, uint32_t log, uint32_t term, uint64_t next_offset)
{
    if (draw.watchers == 0 || term >= TERMS_MAX)
        return;
    all.leaders[log][term] |= 1ULL << node;
    all.newest[node][log] = (struct reign){term, next_offset};
}

static uint64_t number(const cJSON *object, const char *name)
{
    return (uint64_t)cJSON_GetNumberValue(cJSON_GetObjectItem(object, name));
}

static void figure_look(const struct watcher *watcher, const cJSON *figure)
{
    uint32_t log = (uint32_t)number(figure, "log"), term = (uint32_t)number(figure, "term");
    unsigned node = (unsigned)number(figure, "leader") - 1;
    if (log > draw.logs || term >= TERMS_MAX || cluster.cloned)
        return;
    if (!(all.leaders[log][term] >> node & 1))
        world_fail("FG1", "node %u has not led log %u in term %u", node + 1, log, term);
    const struct reign *before = &watcher->before[node][log];
    if (term == before->term && number(figure, "next_offset") < before->next_offset)
        world_fail("FG2", "the figure of log %u from node %u is older than the question", log,
                   node + 1);
    all.is_seen[log] = true;
    reached.figures++;
}

static void watcher_ask(struct watcher *watcher, const char *socket)
{
    const cJSON *figure;
    char *text;
    memcpy(watcher->before, all.newest, sizeof(all.newest));
    if (client_status_with_leaders(socket, &text) != LEAT_OK)
        return;
    cJSON *root = cJSON_Parse(text);
    cJSON_ArrayForEach(figure, cJSON_GetObjectItem(root, "led_elsewhere"))
        figure_look(watcher, figure);
    cJSON_Delete(root);
    free(text);
}

static void *watcher_main(void *context)
{
    const char *socket = cluster_socket(sim_current->process->host->number);
    for (uint64_t left = 1 + any(8); socket && (left > 0 || all.is_last); left -= left > 0) {
        thread_sleep(world_log_uniform(STREAM_WATCHERS, SIM_US, 200 * SIM_MS));
        watcher_ask(context, socket);
    }
    return NULL;
}

static void watcher_killed(struct sim_process *process)
{
    ((struct watcher *)process->owner)->process = NULL;
}

static void watcher_ended(struct sim_process *process, void *result)
{
    (void)result;
    watcher_killed(process);
}

static void watcher_start(struct watcher *watcher, unsigned node)
{
    if (!cluster_socket(node))
        return;
    watcher->process = process_start(&cluster.nodes[node].host, watcher_main, watcher);
    watcher->process->owner = watcher;
    watcher->process->ended = watcher_ended;
    watcher->process->killed = watcher_killed;
}

static void watchers_look(void *context, uint64_t argument)
{
    bool go_on = faults_are_on() && !ledger.is_closed;
    for (unsigned i = 0; i < draw.watchers && i < WATCHERS_MAX && !all.is_last; i++) {
        if (watchers[i].process && !go_on)
            process_kill(watchers[i].process);
        else if (!watchers[i].process && go_on)
            watcher_start(&watchers[i], (unsigned)any(cluster.count));
    }
    if (go_on)
        world_at(world.now_ns + LOOK_NS, watchers_look, context, argument);
}

void watchers_begin(void)
{
    if (draw.watchers == 0)
        return;
    if (client_process() == 0) /* so that no simulated process owns its page */
        world_fail("SIM", "libleat cannot mark its process");
    watchers_look(NULL, 0);
}

void watchers_power_cut(const struct sim_host *host)
{
    for (unsigned i = 0; i < WATCHERS_MAX; i++) {
        if (watchers[i].process && watchers[i].process->host == host)
            process_kill(watchers[i].process);
    }
}

/* Nodes of an older release give no figures. */
bool watchers_last_begin(void)
{
    if (draw.watchers == 0 || cluster.cloned || draw.beyond)
        return false;
    unsigned node = (unsigned)any(cluster.count);
    if (cluster_is_out(&cluster.nodes[node]) || !cluster_socket(node))
        return false;
    for (unsigned i = 0; i < WATCHERS_MAX; i++) {
        if (watchers[i].process)
            process_kill(watchers[i].process);
    }
    memset(all.is_seen, 0, sizeof(all.is_seen));
    all.is_last = true;
    watcher_start(&watchers[0], node);
    return true;
}

bool watchers_have_seen_all(const char **ret_why)
{
    *ret_why = "a log has no figure";
    for (uint32_t log = 0; log <= draw.logs && watchers[0].process; log++) {
        unsigned leader;
        if (!all.is_seen[log] && check_log_exists(log) && check_leader(log, &leader) &&
            leader != watchers[0].process->host->number)
            return false;
    }
    if (watchers[0].process)
        process_kill(watchers[0].process);
    return true;
}
