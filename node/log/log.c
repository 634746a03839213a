/* SPDX-License-Identifier: Apache-2.0
 *
 * What frames do to a log's state: sealing them as a leader, and BASE frames. Worker's thread.
 * Tests: tests/system/, and the simulator of the core in tests/replication/.
 */
#include "log.h"

#include <string.h>

#include "base/assert.h"
#include "dataplane/clock.h"
#include "logs.h"
#include "replication/quorum.h"
#include "topics.h"

#define LOG_NO_SPACE_NS 500000000u
#define TURN_NS         50000000u /* a follower sends again within it, more than once */
#define CROWDED_NS      (2 * TURN_NS)
#define LOG_PAD_BYTES   (64u << 10) /* twice this and a BASE frame fit the smallest window */
/* Housekeeping frames repeat the log time before them, so a segment is as old as its records. */
#define LOG_UNTIMED_TYPES                                                                          \
    (1u << LEAT_FRAME_BASE | 1u << LEAT_FRAME_PAD | 1u << LEAT_FRAME_TERM |                        \
     1u << LEAT_FRAME_TRIM | 1u << LEAT_FRAME_SESSION_CLOSE | 1u << LEAT_FRAME_SESSION_OPEN |      \
     1u << LEAT_FRAME_CONFIG | 1u << LEAT_FRAME_ORIGIN | 1u << LEAT_FRAME_PREPARE |                \
     1u << LEAT_FRAME_TIER)

/* A write may wait for disk space for ever, and readers get no file of a segment that is not
 * sealed. So the arena keeps that segment while a write waits. Only the disk ends that wait, never
 * further appends. Half of the reserve is lent, so that a TRIM frame fits behind a full window (ADR
 * 0079). The result leaves a new leader the whole reserve. */
static uint64_t log_keep_unsealed(const struct node_log *log, uint64_t low)
{
    uint64_t unsealed_pos = leat_storage_unsealed_pos(log->env->storage, log->index);
    if (unsealed_pos >= low)
        return low;
    uint64_t kept = unsealed_pos + NODE_ARENA_RESERVE_BYTES / 2;
    uint64_t end = log->chain.position + NODE_ARENA_RESERVE_BYTES;
    if (end > kept + log->arena.arena_bytes)
        kept = end - log->arena.arena_bytes;
    return kept < low ? kept : low;
}

uint64_t log_needed_from(struct node_log *log)
{
    uint64_t low = log->core.durable_pos & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
    uint64_t placed = leat_storage_placed_pos(log->env->storage, log->index);
    low = log_keep_unsealed(log, placed < low ? placed : low);
    uint64_t port = leat_port_lowest_referenced(log->env->port, log->index);
    if (log->applied.position < low && !log->installing) /* then it is of the old log */
        low = log->applied.position;
    return port < low ? log_dma_hold(log, port) : low;
}

/* ---- base frames ---- */

/* How much a base frame holds beside the members, and so its version. */
static void base_count(const struct node_log *log, const struct replicated_state *state,
                       const struct node_catalogue *catalogue, struct leat_base_head *head)
{
    const struct leat_sessions *sessions = state->sessions;
    head->feature_level = log->id == 0 ? catalogue->feature_level : 0;
    head->last_node_id = log->id == 0 ? catalogue->last_node_id : 0;
    head->config_epoch = state->config.epoch;
    head->part_count = (uint16_t)state->parts->count;
    head->bar_count = (uint16_t)state->parts->bar_count;
    head->version = !leat_parts_are_empty(state->parts) ? LEAT_BASE_VERSION_PARTS
                    : state->config.epoch > 1 || head->last_node_id != 0
                        ? LEAT_BASE_VERSION_MEMBERSHIP
                        : LEAT_BASE_VERSION;
    if (leat_tier_is_used(&state->tier))
        head->version = LEAT_BASE_VERSION_TIER;
    if (state->start_offset != 0)
        head->version = LEAT_BASE_VERSION_START;
    head->session_count = (uint16_t)sessions->count;
    head->closed_count = (uint16_t)leat_sessions_closed_known(sessions);
    head->catalogue_count = log->id == 0 ? (uint16_t)catalogue->count : 0;
    if (log->id == 0 && catalogue_has_labels(catalogue)) { /* LG1 */
        head->version = LEAT_BASE_VERSION_DIGEST;
        head->catalogue_count = 0;
    }
}

/* MB11 */
static void base_membership(const struct leat_base_head *head, const struct replicated_state *state,
                            const struct node_catalogue *catalogue, uint8_t *to)
{
    memcpy(to, &state->config, sizeof(state->config));
    if (head->log_id != 0)
        return;
    to += sizeof(state->config);
    memcpy(to, catalogue->nodes, sizeof(catalogue->nodes));
    memcpy(to + sizeof(catalogue->nodes), catalogue->placements,
           head->catalogue_count * sizeof(catalogue->placements[0]));
    if (head->version == LEAT_BASE_VERSION_DIGEST) {
        const struct leat_base_digest digest = catalogue_digest(catalogue);
        memcpy(to + sizeof(catalogue->nodes), &digest, sizeof(digest));
    }
}

static uint32_t base_payload(struct node_log *log, const struct leat_chain *chain,
                             const struct replicated_state *state,
                             const struct node_catalogue *catalogue)
{
    const struct leat_sessions *sessions = state->sessions;
    uint8_t *to = log->table->base_scratch;
    struct leat_base_head *head = (struct leat_base_head *)to;
    *head = log->genesis.head;
    head->position = chain->position;
    head->next_offset = chain->next_offset;
    head->last_time_ns = chain->last_time_ns;
    head->run_first_pos = chain->run_first_pos;
    head->run_term = chain->term;
    head->chain_crc = chain->crc;
    head->trim_pos = state->trim_pos;
    head->fence_epoch = state->fence_epoch;
    head->closed_unknown_pos = sessions->closed_unknown_pos;
    base_count(log, state, catalogue, head);
    head->owner_epoch_low = (uint32_t)state->owner_epoch;
    head->last_node_id |= (uint32_t)(state->owner_epoch >> 32);
    uint8_t *rest = to + sizeof(*head);
    memcpy(rest, log->genesis.members, head->member_count * sizeof(log->genesis.members[0]));
    rest += head->member_count * sizeof(log->genesis.members[0]);
    leat_sessions_list(sessions, (struct leat_session_row *)(void *)rest);
    rest += head->session_count * sizeof(struct leat_session_row);
    leat_sessions_list_closed(sessions, (struct leat_session_closed *)(void *)rest);
    rest += head->closed_count * sizeof(struct leat_session_closed);
    if (head->catalogue_count > 0) /* else there is none: worker 0 alone has it */
        memcpy(rest, catalogue->rows, head->catalogue_count * sizeof(catalogue->rows[0]));
    if (leat_base_has_config(head))
        base_membership(head, state, catalogue,
                        rest + head->catalogue_count * sizeof(catalogue->rows[0]));
    if (leat_base_has_parts(head))
        leat_parts_store(state->parts, rest + sizeof(state->config));
    rest += sizeof(state->config) + leat_base_txn_bytes(head);
    if (leat_base_has_tier(head))
        memcpy(rest, &state->tier, sizeof(state->tier));
    if (head->version == LEAT_BASE_VERSION_START)
        memcpy(rest + sizeof(state->tier), &state->start_offset, sizeof(state->start_offset));
    return leat_base_payload_bytes(head);
}

void log_load_base(struct node_log *log, const struct leat_chain *chain, const void *payload)
{
    struct leat_base base = leat_base_parts(payload);
    leat_sessions_load(log->committed.sessions, &base);
    leat_parts_load(log->committed.parts, &base);
    log_note_parts(log);
    log_clear_owners(log);
    if (log->id == 0) {
        catalogue_load(log->table->catalogue->committed, base.catalogue,
                       base.head->catalogue_count);
        catalogue_load_nodes(log->table->catalogue->committed, &base);
        catalogue_changed(log->table->catalogue);
    }
    log->committed.config = log_config_of_base(&base);
    log_use_config(log, &log->committed.config, chain->position);
    log->committed.trim_pos = base.head->trim_pos;
    log->committed.start_offset = base.start_offset;
    log->committed.fence_epoch = base.head->fence_epoch;
    log->committed.owner_epoch = leat_base_owner_epoch(base.head);
    log->committed.tier = base.tier ? *base.tier : (struct leat_tier_payload){0};
    log->chain = *chain;
    log->applied = *chain;
    log->completed = *chain;
}

bool log_base_matches(struct node_log *log, const struct leat_frame *frame)
{
    uint32_t bytes =
        base_payload(log, &log->applied, &log->committed, log->table->catalogue->committed);
    return bytes == frame->length_bytes - LEAT_FRAME_HEADER_BYTES &&
           memcmp(log->table->base_scratch, frame + 1, bytes) == 0;
}

/* ---- sealing ---- */

/* What is kept as of the log's end, beside the sessions. */
static void log_note_tail(struct node_log *log, uint64_t position, const struct leat_frame *frame,
                          const void *payload)
{
    if (leat_frame_type(frame) == LEAT_FRAME_RECORD)
        return;
    if (leat_frame_type(frame) == LEAT_FRAME_PREPARE ||
        leat_frame_type(frame) == LEAT_FRAME_DECIDE) {
        int rc = leat_parts_apply(log->tail.parts, position, frame, payload);
        LEAT_ASSERT(rc == LEAT_OK); /* judged before it was sealed */
        log_note_parts(log);
    } else if (leat_frame_type(frame) == LEAT_FRAME_TRIM) {
        memcpy(&log->tail.trim_pos, payload, sizeof(log->tail.trim_pos));
        if (frame->sequence > log->tail.start_offset)
            log->tail.start_offset = frame->sequence;
    } else if (leat_frame_type(frame) == LEAT_FRAME_FENCE)
        memcpy(&log->tail.fence_epoch, payload, sizeof(log->tail.fence_epoch));
    else if (leat_frame_claim(frame, payload) != 0)
        log->tail.owner_epoch = leat_frame_claim(frame, payload);
    else if (leat_frame_type(frame) == LEAT_FRAME_TIER)
        memcpy(&log->tail.tier, payload, sizeof(log->tail.tier));
    else if (leat_frame_type(frame) == LEAT_FRAME_CONFIG)
        memcpy(&log->tail.config, payload, sizeof(log->tail.config));
    else if (leat_frame_type(frame) == LEAT_FRAME_CLUSTER) {
        const struct leat_cluster_payload *change = payload;
        int rc = catalogue_apply_cluster(log->table->catalogue->tail, change);
        LEAT_ASSERT(rc == LEAT_OK); /* judged before it was sealed */
        if (!leat_uuid_is_zero(&change->request))
            catalogue_note_request(log->table->catalogue, &change->request, log->core.term, false);
    } else if (leat_frame_type(frame) == LEAT_FRAME_TOPIC) {
        const struct leat_topic_payload *change = payload;
        int rc = catalogue_apply_topic(log->table->catalogue->tail, change);
        LEAT_ASSERT(rc == LEAT_OK); /* judged before it was sealed */
        catalogue_note_request(log->table->catalogue, &change->request, log->core.term, false);
    } else if (leat_frame_type(frame) == LEAT_FRAME_CATALOGUE) {
        int rc = catalogue_apply(log->table->catalogue->tail, payload);
        LEAT_ASSERT(rc == LEAT_OK); /* judged before it was sealed */
        const struct leat_catalogue_payload *change = payload;
        catalogue_note_request(log->table->catalogue, &change->request, log->core.term, false);
    }
}

/* During a restore, a fence or a refusal must not move the time past the records that are to come.
 */
static bool frame_is_timed(const struct node_log *log, unsigned type)
{
    return type == LEAT_FRAME_RECORD ||
           ((LOG_UNTIMED_TYPES >> type & 1) == 0 && !log_is_being_restored(log));
}

/* A worker can lose its core within a pass, so the clock is read after an append was taken. All
 * appends that were taken together share the reading. */
static uint64_t log_stamp_ns(const struct node_log *log)
{
    struct node_env *env = log->env;
    if (!env->stamp_is_old)
        return env->stamp_ns;
    uint64_t wall_ns = leat_clock_realtime_ns();
    env->stamp_is_old = false;
    env->stamp_ns = leat_cluster_clock_time(&log->peers->clock, env->now_ns, wall_ns);
    if (env->stamp_ns !=
        wall_ns) /* cluster time runs on the monotonic clock, or the pause was long */
        env->stamp_ns =
            leat_cluster_clock_time(&log->peers->clock, leat_clock_monotonic_ns(), wall_ns);
    return env->stamp_ns;
}

void log_seal(struct node_log *log, uint32_t type_flags, uint32_t session, uint64_t sequence,
              const void *payload, uint32_t payload_bytes)
{
    uint64_t position = log->chain.position;
    unsigned type = LEAT_FRAME_TYPE(type_flags);
    if (position == log->core.commit_d)
        log->leading.commit_moved_ns = log->env->now_ns;
    struct leat_frame frame = {
        .length_bytes = LEAT_FRAME_HEADER_BYTES + payload_bytes,
        .type_flags = type_flags,
        .time_ns = log->chain.last_time_ns,
        .session = session,
        .sequence = sequence,
    };
    /* log time never goes back; a BASE frame's is the prefix's */
    if (frame_is_timed(log, type) && log_stamp_ns(log) > frame.time_ns)
        frame.time_ns = log->env->stamp_ns;
    if (type == LEAT_FRAME_TERM)
        frame.term = log->core.term;
    uint64_t extent = leat_frame_extent(&log->shape, position, frame.length_bytes);
    node_arena_horizon(&log->arena, position + extent);
    leat_frame_seal(&log->shape, &log->chain, log_at(log, position), &frame, payload);
    /* the arena's copy: what the caller points to may lie in a client's memory */
    const void *sealed = log_at(log, position) + LEAT_FRAME_HEADER_BYTES;
    int rc = leat_sessions_apply(log->tail.sessions, position, &frame, sealed);
    LEAT_ASSERT(rc == LEAT_OK);
    log_note_tail(log, position, &frame, sealed);
    log_note_frame(log, position, &frame, sealed);
}

void log_note_frame(struct node_log *log, uint64_t position, const struct leat_frame *frame,
                    const void *payload)
{
    node_arena_hint(&log->arena, position);
    if (leat_frame_type(frame) == LEAT_FRAME_RECORD)
        return;
    if (leat_frame_type(frame) == LEAT_FRAME_CONFIG)
        log_note_config(log, position, frame, payload);
    if (leat_frame_type(frame) == LEAT_FRAME_BASE)
        log->retention.newest_base = (struct leat_chain){
            .position = position, .next_offset = frame->offset, .last_time_ns = frame->time_ns};
    if (leat_frame_type(frame) == LEAT_FRAME_TRIM) {
        log->retention.trim_seen.frame_pos = position;
        memcpy(&log->retention.trim_seen.trim_pos, payload,
               sizeof(log->retention.trim_seen.trim_pos));
    }
    if (leat_frame_type(frame) == LEAT_FRAME_TIER)
        log->retention.tier_seen = (struct node_trim){
            position, ((const struct leat_tier_payload *)payload)->local_start_pos};
    if (leat_frame_type(frame) == LEAT_FRAME_PAD &&
        frame->length_bytes == leat_segment_room(&log->shape, position))
        log->pads[position / log->shape.segment_bytes % NODE_PADS] = position;
}

static void log_seal_base(struct node_log *log)
{
    uint32_t bytes = base_payload(log, &log->chain, &log->tail, log->table->catalogue->tail);
    log_seal(log, LEAT_FRAME_BASE, 0, 0, log->table->base_scratch, bytes);
}

/* Bytes from the end that a frame needs, with the PAD and BASE that come before it. */
static uint64_t log_append_span(const struct node_log *log, uint64_t frame_bytes)
{
    uint64_t position = log->chain.position;
    uint64_t room = leat_segment_room(&log->shape, position);
    bool is_at_base = at_segment_base(log, position);
    if (!is_at_base && frame_bytes <= room)
        return frame_bytes;
    struct leat_base_head head = log->genesis.head;
    base_count(log, &log->tail, log->table->catalogue->tail, &head);
    return (is_at_base ? 0 : room) + LEAT_FRAME_HEADER_BYTES + leat_base_payload_bytes(&head) +
           LEAT_TERM_FRAME_BYTES + frame_bytes;
}

int log_make_room(struct node_log *log, unsigned type, uint64_t exact, uint64_t spare)
{
    LEAT_ASSERT(log->core.role == LEAT_LEADER && log->tail_is_valid);
    /* and what a frame at a segment's end takes in addition */
    uint64_t frame_bytes = exact + LEAT_FRAME_ALIGN + LEAT_TERM_FRAME_BYTES;
    uint64_t end = log->chain.position + log_append_span(log, frame_bytes);
    if (type != LEAT_FRAME_TERM && ((end > log->leading.append_limit && type != LEAT_FRAME_TRIM &&
                                     type != LEAT_FRAME_TIER && type != LEAT_FRAME_CONFIG) ||
                                    end > log_arena_limit(log) || !log_has_pages(log, end))) {
        log->leading.full_pos = log->chain.position;
        return LEAT_EAGAIN;
    }
    LEAT_ASSERT(end <= log_arena_limit(log) + NODE_ARENA_RESERVE_BYTES);
    uint64_t room = leat_segment_room(&log->shape, log->chain.position);
    if (!at_segment_base(log, log->chain.position) && exact + spare > room)
        log_seal(log, LEAT_FRAME_PAD, 0, 0, NULL, (uint32_t)(room - LEAT_FRAME_HEADER_BYTES));
    if (at_segment_base(log, log->chain.position))
        log_seal_base(log);
    return LEAT_OK;
}

int log_append(struct node_log *log, uint32_t type_flags, uint32_t session, uint64_t sequence,
               const void *payload, uint32_t payload_bytes)
{
    unsigned type = LEAT_FRAME_TYPE(type_flags);
    if (type == LEAT_FRAME_RECORD && payload_bytes > log->shape.entry_bytes_max)
        return LEAT_ETOOBIG;
    int rc = log_make_room(log, type, leat_batch_frame_extent(payload_bytes), 0);
    if (rc != LEAT_OK)
        return rc;
    log_seal(log, type_flags, session, sequence, payload, payload_bytes);
    if (type == LEAT_FRAME_RECORD)
        log_count_appends(log, 1, payload_bytes);
    log->durable_wanted = log->chain.position;
    return LEAT_OK;
}

int log_pad_segment(struct node_log *log, uint64_t end_pos)
{
    LEAT_ASSERT(log->chain.position <= end_pos && at_segment_base(log, end_pos));
    uint64_t left = end_pos - log->chain.position;
    if (left > LOG_PAD_BYTES + LEAT_BLOCK_BYTES)
        return log_append(log, LEAT_FRAME_PAD, 0, 0, NULL, LOG_PAD_BYTES - LEAT_FRAME_HEADER_BYTES);
    int rc = log_make_room(log, LEAT_FRAME_PAD, left + LEAT_FRAME_ALIGN, 0); /* more than is left */
    if (rc == LEAT_OK)
        log->durable_wanted = log->chain.position;
    return rc;
}

static void core_step_at(struct node_log *log, enum leat_input_kind kind, uint64_t position,
                         uint32_t term)
{
    struct leat_core_input input = {
        .kind = kind, .now_ns = log->env->now_ns, .position = position, .term = term};
    leat_core_step(&log->core, &input);
}

void log_tell_leadership(struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint32_t leader = peers_node_id(log->peers, leat_core_reachable_leader(core));
    enum leat_arena_role role = core->role == LEAT_LEADER     ? LEAT_ARENA_LEADER
                                : core->role == LEAT_FOLLOWER ? LEAT_ARENA_FOLLOWER
                                                              : LEAT_ARENA_CANDIDATE;
    node_arena_leadership(&log->arena, core->term, leader, role);
    log_wake_readers(log);
}

void log_publish(struct node_log *log)
{
    LEAT_DASSERT(!leat_chain_in_batch(&log->chain));
    if (log->chain.position == log->core.memory_pos)
        return;
    if (log->leading.timed_pos == 0 && log->durable_wanted == log->chain.position) {
        log->leading.timed_pos = log->chain.position;
        log->leading.timed_ns = log->env->now_ns;
    }
    /* W4: published before any acknowledgement, and before this leader counts itself */
    store_release(&log->arena.header->published_end, log->chain.position);
    core_step_at(log, LEAT_INPUT_APPENDED, log->chain.position, 0);
}

void log_append_term(struct node_log *log)
{
    LEAT_ASSERT(log->core.role == LEAT_LEADER && log->chain.position == log->core.memory_pos);
    log_rebuild_tail(log);
    log->pages.owes_term =
        !log_has_pages(log, log->chain.position + log_append_span(log, 3 * LEAT_TERM_FRAME_BYTES));
    if (log->pages.owes_term)
        return;
    log->leading.timed_pos = 0;
    log->needed_from = log_needed_from(log);
    struct leat_term_payload payload = {
        .term = log->core.term,
        .previous_term = log->chain.term,
        .previous_first_pos = log->chain.run_first_pos,
        .leader_node = log->env->config->node_id,
    };
    if (at_segment_base(log, log->chain.position)) {
        log_seal_base(log);
        log_publish(log);
    }
    core_step_at(log, LEAT_INPUT_RUN, log->chain.position, log->core.term);
    int rc = log_append(log, LEAT_FRAME_TERM, 0, 0, &payload, sizeof(payload));
    LEAT_ASSERT(rc == LEAT_OK);
    log_publish(log);
}

/* ---- leading ---- */

void log_rebuild_tail(struct node_log *log)
{
    struct leat_chain chain = log->applied;
    leat_sessions_copy(log->tail.sessions, log->committed.sessions);
    leat_parts_copy(log->tail.parts, log->committed.parts);
    log->parts = (struct log_parts){.votes = log->parts.votes};
    log_note_parts(log);
    log->tail.trim_pos = log->committed.trim_pos;
    log->tail.start_offset = log->committed.start_offset;
    log->tail.fence_epoch = log->committed.fence_epoch;
    log->tail.config = log->committed.config;
    log->tail.owner_epoch = log->committed.owner_epoch;
    log->tail.tier = log->committed.tier;
    if (log->id == 0)
        catalogue_copy(log->table->catalogue->tail, log->table->catalogue->committed);
    while (chain.position < log->chain.position) {
        const struct leat_frame *frame = log_frame(log, chain.position);
        int rc = leat_sessions_apply(log->tail.sessions, chain.position, frame, frame + 1);
        LEAT_ASSERT(rc == LEAT_OK);
        log_note_tail(log, chain.position, frame, frame + 1);
        chain_step(log, &chain, frame);
    }
    log->tail_is_valid = true;
}

uint64_t log_share(const struct node_log *log, bool here)
{
    uint64_t limit = leat_core_append_limit(&log->core), now_ns = log->env->now_ns;
    uint64_t crowded_ns = log->leading.crowded_ns[!here];
    bool crowded = crowded_ns != 0 && now_ns - crowded_ns < CROWDED_NS;
    bool has_turn = (now_ns / TURN_NS % 2 == 0) == here;
    return crowded && !has_turn && leat_core_may_append(&log->core)
               ? limit - log->core.config.window_bytes / 2
               : limit;
}

bool log_rules(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return leat_core_may_append(core) && core->term_end != 0 && core->commit_d >= core->term_end;
}

/* Fewer than a majority are there and have room, some for a full disk, and it shows: what is sealed
 * does not get committed. */
bool log_has_no_space(const struct node_log *log)
{
    if (!leat_core_may_append(&log->core) || log->core.commit_d == log->chain.position ||
        log->env->now_ns - log->leading.commit_moved_ns <= LOG_NO_SPACE_NS)
        return false;
    const struct leat_core *core = &log->core;
    uint32_t full = leat_storage_is_full(log->env->storage);
    uint32_t have_room = !full && (core->voters.mask >> core->config.self & 1);
    for (uint64_t left = core->voters.mask & core->followers; left != 0;) {
        const struct node_link *link =
            peers_link(log->peers, log->peers->of_member[leat_member_take(&left)], log->id);
        bool hears = log->env->now_ns - link->heard_ns < log->env->config->election_max_ns;
        full += hears && link->no_space;
        have_room += hears && !link->no_space;
    }
    return full > 0 && have_room < leat_quorum_size(core->voters.count);
}

/* ---- handing over ---- */

void log_transfer(struct node_log *log, int member)
{
    LEAT_ASSERT(member >= 0 && member < (int)LEAT_NODES_MAX);
    /* The successor acknowledges the last bytes, is told to campaign, and asks for this vote. */
    uint64_t way_ns =
        log->peers->node_ids[member] == 0
            ? 0
            : monitor_wait_ns(monitor_way(log->peers, log->env->self, (unsigned)member));
    struct leat_core_input input = {.kind = LEAT_INPUT_TRANSFER,
                                    .peer = (uint8_t)member,
                                    .now_ns = log->env->now_ns,
                                    .sequence = 2 * way_ns};
    log->leading.left_ns = log->env->now_ns;
    leat_core_step(&log->core, &input);
}
