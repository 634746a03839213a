/* SPDX-License-Identifier: Apache-2.0 */
#include "configs.h"

#include <stdio.h>
#include <string.h>

#include "aim.h"
#include "check_private.h"
#include "roster.h"
#include "storage/peek.h"

#define CONFIGS_MAX 2048u /* of one log */

struct config_frame {
    uint64_t position;
    uint32_t term;
    bool is_committed;
    struct leat_log_config config;
};

/* Entry 0 is the configuration that the genesis frame implies. */
static struct history {
    unsigned count, committed;
    struct config_frame frames[CONFIGS_MAX];
} histories[LEDGER_LOGS_MAX];

/* ---- one configuration ---- */

int configs_find(const struct leat_log_config *config, unsigned node)
{
    for (int i = 0; i < config->count; i++) {
        if (config->replicas[i].node_id == node + 1)
            return i;
    }
    return -1;
}

bool configs_votes(const struct leat_log_config *config, unsigned node)
{
    int entry = configs_find(config, node);
    return entry >= 0 && (config->voters | config->old_voters) >> entry & 1;
}

const char *configs_text(const struct leat_log_config *config, unsigned set)
{
    static const char *const joint[] = {"(learner)", "(new)", "(old)", ""};
    static char text[LEAT_HOLDERS_MAX * 40];
    int at = snprintf(text, sizeof(text), "epoch %u:", config->epoch);
    for (unsigned i = 0; i < config->count; i++) {
        unsigned old_voters = config->old_voters ? config->old_voters : config->voters;
        at += snprintf(text + at, sizeof(text) - (size_t)at, " %u/%u%s%s",
                       config->replicas[i].node_id, config->replicas[i].name,
                       joint[(config->voters >> i & 1) + 2 * (old_voters >> i & 1)],
                       set >> i & 1 ? "*" : "");
    }
    return text;
}

/* Both masks stand for the same nodes under the same names. */
static bool same_replicas(const struct leat_log_config *one, unsigned one_set,
                          const struct leat_log_config *other, unsigned other_set)
{
    for (; one_set != 0 && other_set != 0; one_set &= one_set - 1, other_set &= other_set - 1) {
        if (memcmp(&one->replicas[__builtin_ctz(one_set)],
                   &other->replicas[__builtin_ctz(other_set)], sizeof(one->replicas[0])) != 0)
            return false;
    }
    return one_set == other_set;
}

/* ---- a log's history ---- */

static struct history *history_of(uint32_t log)
{
    struct history *history = &histories[log];
    const struct leat_placement_row *placement = &roster.placements[log];
    struct leat_log_config *genesis = &history->frames[0].config;
    if (history->count > 0 || placement->founder_count == 0)
        return history;
    genesis->epoch = 1;
    genesis->count = placement->founder_count;
    genesis->voters = (uint16_t)((1u << genesis->count) - 1);
    for (unsigned i = 0; i < genesis->count; i++)
        genesis->replicas[i].node_id = placement->founders[i];
    history->frames[0].is_committed = true;
    history->count = 1;
    return history;
}

const struct leat_log_config *configs_committed(uint32_t log)
{
    const struct history *history = history_of(log);
    return &history->frames[history->committed].config;
}

const struct leat_log_config *configs_in_play(uint32_t log, unsigned index)
{
    const struct history *history = history_of(log);
    uint32_t epoch = configs_committed(log)->epoch;
    for (unsigned i = history->committed; i < history->count; i++) {
        if ((i == history->committed || history->frames[i].config.epoch > epoch) && index-- == 0)
            return &history->frames[i].config;
    }
    return NULL;
}

static bool replica_holds(const struct node_log *log, const struct config_frame *frame)
{
    uint32_t run = log->core.run_count;
    if (frame->position < min_u64(log->applied.position, check_truths[log->id].end.position))
        return frame->is_committed;
    while (run > 0 && log->core.runs[run - 1].first_pos > frame->position)
        run--;
    /* The core forgets only committed runs. After corruption, they can lie above `applied`. */
    return run > 0 ? log->core.runs[run - 1].term == frame->term : frame->is_committed;
}

/* The newest in this replica's log that begins below `position`. */
static const struct config_frame *newest_below(const struct node_log *log, uint64_t position)
{
    const struct history *history = history_of(log->id);
    const struct config_frame *newest = &history->frames[0];
    for (unsigned i = history->count; i-- > 1;) {
        const struct config_frame *frame = &history->frames[i];
        if (frame->position < position && frame->position > newest->position &&
            replica_holds(log, frame))
            newest = frame;
    }
    return newest;
}

/* ---- a new frame ---- */

/* MB2: the voters change only into a joint configuration's new half, and from there to that half.
 */
static void step_look(uint32_t log, const struct leat_log_config *before,
                      const struct leat_log_config *config)
{
    unsigned kept = config->old_voters ? config->old_voters : config->voters;
    if (config->epoch != before->epoch + 1 || (before->old_voters && config->old_voters) ||
        !same_replicas(before, before->voters, config, kept))
        world_fail("MB2", "log %u changes its voters without a joint step after %s", log,
                   configs_text(before, 0));
    if (config->version < before->version)
        world_fail("MB9", "log %u goes back from version %u of its placement to version %u", log,
                   before->version, config->version);
}

/* MB3: the leader's TERM frame and the previous CONFIG frame are committed. */
static void leader_look(unsigned node, const struct node_log *log,
                        const struct config_frame *before)
{
    const struct leat_core *core = &log->core;
    uint64_t term_pos = core->runs[core->run_count - 1].first_pos;
    if (core->commit_d <= max_u64(term_pos, before->position))
        world_fail("MB3",
                   "node %u appends a CONFIG frame to log %u, which is committed to %lu; its TERM "
                   "frame is at %lu and the previous CONFIG frame at %lu",
                   node + 1, log->id, (unsigned long)core->commit_d, (unsigned long)term_pos,
                   (unsigned long)before->position);
}

static struct config_frame *frame_note(unsigned node, const struct node_log *log, uint64_t position,
                                       const struct leat_frame *frame)
{
    struct history *history = history_of(log->id);
    for (unsigned i = history->count; i-- > 1;) {
        if (history->frames[i].position == position && history->frames[i].term == frame->term)
            return &history->frames[i];
    }
    if (history->count == CONFIGS_MAX) {
        world_fail("PLAN", "log %u has had %u configurations", log->id, CONFIGS_MAX);
        return history->frames;
    }
    const struct config_frame *before = newest_below(log, position);
    struct config_frame *noted = &history->frames[history->count++];
    *noted = (struct config_frame){.position = position, .term = frame->term};
    memcpy(&noted->config, frame + 1, sizeof(noted->config));
    world_trace("node %u has at %lu of log %u, term %u, version %u, %s", node + 1,
                (unsigned long)position, log->id, frame->term, noted->config.version,
                configs_text(&noted->config, 0));
    step_look(log->id, &before->config, &noted->config);
    if (log->core.role == LEAT_LEADER && log->core.term == frame->term)
        leader_look(node, log, before);
    reached.joint += noted->config.old_voters != 0;
    check_memory_majority(log->id);
    aim_at_config(node, &noted->config);
    return noted;
}

void configs_seen(unsigned node, const struct node_log *log, uint64_t position,
                  const struct leat_frame *frame)
{
    (void)frame_note(node, log, position, frame);
}

/* MB11 */
static void base_look(uint32_t log, uint64_t position, const struct leat_base *base)
{
    const struct history *history = history_of(log);
    const struct leat_log_config *genesis = &history->frames[0].config;
    bool same = base->head->member_count == genesis->count;
    for (unsigned i = 0; same && i < genesis->count; i++)
        same = base->members[i].node_id == genesis->replicas[i].node_id;
    if (!same)
        world_fail("MB11", "the BASE frame at %lu of log %u does not list the log's founders",
                   (unsigned long)position, log);
    if (memcmp(base->config ? base->config : genesis, configs_committed(log), sizeof(*genesis)) !=
        0)
        world_fail("MB11", "the BASE frame at %lu of log %u does not carry %s",
                   (unsigned long)position, log, configs_text(configs_committed(log), 0));
}

void configs_commit(unsigned node, const struct node_log *log, uint64_t position,
                    const struct leat_frame *frame)
{
    struct history *history = history_of(log->id);
    if (leat_frame_type(frame) == LEAT_FRAME_BASE) {
        struct leat_base base = leat_base_parts(frame + 1);
        base_look(log->id, position, &base);
    } else if (leat_frame_type(frame) == LEAT_FRAME_CONFIG) {
        struct config_frame *noted = frame_note(node, log, position, frame);
        noted->is_committed = true;
        history->committed = (unsigned)(noted - history->frames);
    }
}

/* ---- a replica ---- */

/* The core counts exactly this half, less the nodes that it has no link to and a former self. */
static bool half_is_counted(unsigned node, const struct node_log *log,
                            const struct leat_log_config *config, unsigned half,
                            const struct leat_core_half *counted)
{
    uint64_t members = 0;
    for (unsigned i = 0; i < config->count; i++) {
        bool is_former =
            configs_host(config, i) == node && config->replicas[i].name != log->core.name;
        for (unsigned member = 0; member < LEAT_NODES_MAX && half >> i & 1 && !is_former; member++)
            members |= (uint64_t)(check_host_of(log, member) == configs_host(config, i)) << member;
    }
    return counted->mask == members && counted->count == __builtin_popcount(half);
}

const struct leat_log_config *configs_check(unsigned node, const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    const struct leat_log_config *config = &newest_below(log, log->chain.position)->config;
    bool is_news = config != check_replicas[node][log->id].config || core->role == LEAT_CANDIDATE;
    if (log->installing || core->memory_pos == core->base_pos)
        return config; /* it holds no frame, so it cannot know */
    if (memcmp(config, &log->group.config, sizeof(*config)) != 0)
        world_fail("MB1", "node %u uses epoch %u of log %u, and its newest CONFIG frame has %s",
                   node + 1, log->group.config.epoch, log->id, configs_text(config, 0));
    else if (is_news &&
             (!half_is_counted(node, log, config, config->voters, &core->voters) ||
              !half_is_counted(node, log, config, config->old_voters, &core->old_voters)))
        world_fail("MB1", "node %u counts other voters in log %u than those of %s", node + 1,
                   log->id, configs_text(config, 0));
    return config;
}
