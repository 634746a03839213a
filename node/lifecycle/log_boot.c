/* SPDX-License-Identifier: Apache-2.0
 *
 * From a log's files and arena to a running log: judge the arena (W4), recover, decide amnesia
 * (W5); in service only when the new incarnation is durable. And the arena of a log that is to be
 * created. Before the worker runs, any thread; log_prepare: the lifecycle thread.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "arena_history.h"
#include "base/assert.h"
#include "base/crc.h"
#include "pager.h"
#include "worker.h"

int node_boot_id(struct leat_uuid *ret_boot)
{
    char text[64] = {0};
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return LEAT_ESYSTEM;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    if (got < 36)
        return LEAT_ESYSTEM;
    text[36] = '\0';
    return leat_uuid_parse(text, ret_boot);
}

struct boot_walk {
    struct node_worker *worker;
    struct node_log *log;
    uint64_t commit_d; /* as journalled */
    uint32_t run_count;
    struct leat_run runs[LEAT_RUNS_MAX];
    bool begun;
    bool misfit; /* a frame that was committed does not fit what came before it, at misfit_pos */
    uint64_t misfit_pos;
};

struct boot_log {
    struct leat_storage_log_info info;
    struct leat_recovered recovered;
    struct boot_walk walk;
    bool amnesiac;
    bool restored; /* its arena belonged to a later state of the data directory (U3) */
};

static void boot_add_run(struct boot_walk *walk, uint32_t term, uint64_t first_pos)
{
    if (walk->run_count == LEAT_RUNS_MAX) {
        walk->run_count--;
        memmove(walk->runs, walk->runs + 1, walk->run_count * sizeof(walk->runs[0]));
    }
    walk->runs[walk->run_count++] = (struct leat_run){.first_pos = first_pos, .term = term};
}

static void boot_begin_at(struct boot_walk *walk, const void *payload)
{
    struct node_log *log = walk->log;
    struct leat_base base = leat_base_parts(payload);
    struct leat_chain chain = leat_base_chain(base.head);
    log->genesis.head = *base.head;
    log->service_flag = base.head->flags & LEAT_LABEL_OF_SERVICE;
    memcpy(log->genesis.members, base.members,
           base.head->member_count * sizeof(log->genesis.members[0]));
    log_load_base(log, &chain, payload);
    boot_add_run(walk, base.head->run_term, base.head->run_first_pos);
    walk->begun = true;
}

/* Every frame from the base on, in order, checked by storage. */
static void boot_visit(void *context, uint64_t position, const struct leat_frame *frame,
                       const void *payload)
{
    struct boot_walk *walk = context;
    struct node_log *log = walk->log;
    if (!walk->begun)
        boot_begin_at(walk, payload);
    if (leat_frame_type(frame) == LEAT_FRAME_TERM)
        boot_add_run(walk, frame->term, position);
    log_note_frame(log, position, frame, payload);
    if (position >= walk->commit_d || walk->misfit)
        return;
    if (!log_apply_frame(walk->worker, log, position, frame, payload)) {
        walk->misfit = true;
        walk->misfit_pos = position;
        return;
    }
    log->index_due_pos = log_is_cache(log) ? UINT64_MAX
                                           : leat_storage_index_frame(log->env->storage, log->index,
                                                                      position, frame);
    leat_chain_advance(&log->applied, frame,
                       leat_frame_extent(&log->shape, position, frame->length_bytes));
}

/* What a log's genesis frame is a function of, for the hello: clusters that were formatted with
 * other members or settings are told apart. */
static uint32_t log_genesis_crc(const struct node_log *log)
{
    const struct leat_base_head *head = &log->genesis.head;
    uint32_t crc = leat_crc32c(0, &head->cluster, sizeof(head->cluster));
    crc = leat_crc32c(crc, &head->log, sizeof(head->log));
    const uint64_t words[] = {head->flags,         head->log_id,      head->generation,
                              head->segment_bytes, head->arena_bytes, head->entry_bytes_max,
                              head->member_count};
    crc = leat_crc32c(crc, words, sizeof(words));
    return leat_crc32c(crc, log->genesis.members,
                       head->member_count * sizeof(log->genesis.members[0]));
}

/* MB13: the operator has accepted whatever this copy may have lost before the recovery. */
static void boot_accept_recovery(struct node_log *log, struct leat_core_boot *boot)
{
    const struct recovery_log *recovery = log_recovery(log, boot->name);
    if (recovery && recovery->row.retention_ns == LEAT_ROW_RESTORING)
        log->retention.ns = LEAT_ROW_RESTORING; /* until the lifecycle thread tells its retention */
    if (!recovery || boot->vote_term >= recovery->term ||
        boot->runs[boot->run_count - 1].term >= recovery->term)
        return;
    if (boot->vote_term + 1 < recovery->term)
        boot->voted_for = LEAT_CORE_NOBODY;
    boot->vote_term = recovery->term - 1;
    if (boot->damaged)
        leat_storage_drop_claim(log->env->storage, log->index);
    if (boot->uncertain)
        leat_storage_drop_uncertainty(log->env->storage, log->index);
    if (boot->amnesiac)
        leat_storage_set_amnesiac(log->env->storage, log->index, false);
    boot->damaged = boot->uncertain = boot->amnesiac = false;
}

static void boot_core(struct node_log *log, const struct boot_walk *walk,
                      const struct leat_storage_log_info *info,
                      const struct leat_recovered *recovered, bool amnesiac)
{
    const struct leat_config *config = log->env->config;
    struct leat_core_config core_config = {
        .self = log->env->self,
        .accepts_replicated = log->accepts_replicated,
        .is_catalogue = log->id == 0,
        .election_min_ns = config->election_min_ns,
        .election_max_ns = config->election_max_ns,
        .retransmit_ns = config->heartbeat_ns / 4,
        .caller_resends = true,
        .window_bytes = config->window_bytes < log->arena.arena_bytes / 4
                            ? config->window_bytes
                            : log->arena.arena_bytes / 4,
        .seed = ((uint64_t)config->node_id << 32 | log->id) * 0x9e3779b97f4a7c15ULL,
        .cache_segment_bytes = log_is_cache(log) ? log->shape.segment_bytes : 0,
        .rebuild_bytes_per_s = config->placement.rebuild_bytes_per_s,
    };
    int voted = peers_member_of(log->peers, info->voted_for);
    uint8_t unlisted = info->voted_for == LEAT_VOTED_NONE ? LEAT_CORE_NOBODY : LEAT_CORE_FORGOTTEN;
    struct leat_core_boot boot = {
        .now_ns = log->env->now_ns,
        .incarnation = log->env->incarnation,
        .vote_term = info->vote_term,
        .voted_for = voted < 0 ? unlisted : (uint8_t)voted,
        .amnesiac = amnesiac,
        .damaged = recovered->damaged,
        .uncertain = recovered->uncertain,
        .diverged = recovered->diverged,
        .runs = walk->runs,
        .run_count = walk->run_count,
        .claim_term = recovered->claim_term,
        .claim_end = recovered->claim_end,
        .base_pos = recovered->base_pos,
        .memory_pos = recovered->chain.position,
        .durable_pos = recovered->durable_pos,
        .commit_d = log->applied.position,
        .cut_epoch = recovered->cut_epoch,
        .name = info->replica.name,
        .floor_term = info->replica.floor_term,
        .floor_pos = info->replica.floor_pos,
    };
    boot_accept_recovery(log, &boot);
    leat_core_init(&log->core, &core_config, &boot);
    log_set_members(log);
    /* a mirror's clients get time to return; a replica that loses its name unused goes at once */
    log->group.unused_ns = boot.name == LEAT_NAME_MIRROR ? log->env->now_ns : 1;
    if (log->id < 2)
        log->table->genesis_crc[log->id] = log_genesis_crc(log);
    if (log->env->closing)
        leat_core_retire(&log->core);
}

static void boot_publish(struct node_log *log, const struct leat_recovered *recovered)
{
    struct leat_arena_header *header = log->arena.header;
    if (recovered->kind == LEAT_RECOVERED_DISK)
        header->horizon.value = recovered->horizon_pos;
    /* The disk has this log. A restore may have undone its deletion; else it is deleted again. */
    __atomic_fetch_and(&header->flags, ~(uint32_t)(LEAT_ARENA_DELETED | LEAT_ARENA_REPLACED),
                       __ATOMIC_RELEASE);
    log->told_commit_r = header->commit_r.value;
    header->published_end.value = recovered->chain.position;
    header->commit_d.value = log->applied.position;
    header->commit_r.value = log->applied.position;
    if (header->base_pos.value > recovered->base_pos) /* a trim or an install was not durable */
        header->base_pos.value = recovered->base_pos;
    log_publish_first(log);
    leat_storage_stamp_at(log->env->storage, log->index, &header->stamp);
    log_tell_leadership(log);
    node_arena_history(&log->arena, header->instance.value + 1, &history_pending);
    __atomic_store_n(&header->instance.value, header->instance.value + 1, __ATOMIC_RELEASE);
}

static void boot_report(struct node_log *log, const struct leat_recovered *recovered, bool amnesiac)
{
    struct node_logger *out = log->env->out;
    logger_line(out, LEAT_LOG_INFO,
                "log %u: recovered from %s: [%lu, %lu) durable to %lu, committed to %lu, %s; "
                "acknowledges %s",
                log->id, recovered->kind == LEAT_RECOVERED_ARENA ? "memory and disk" : "disk",
                (unsigned long)recovered->base_pos, (unsigned long)recovered->chain.position,
                (unsigned long)recovered->durable_pos, (unsigned long)log->applied.position,
                recovered->clean ? "clean stop" : "no clean stop",
                log->accepts_replicated ? "durable and replicated" : "durable only");
    if (recovered->torn)
        logger_line(out, LEAT_LOG_INFO, "log %u: truncated a torn tail [%lu, %lu)", log->id,
                    (unsigned long)recovered->torn_pos, (unsigned long)recovered->torn_end);
    if (recovered->lost_newest)
        logger_line(out, LEAT_LOG_ERROR,
                    "log %u: the journal's newest records are missing or corrupt", log->id);
    if (recovered->uncertain && !recovered->damaged)
        logger_line(out, LEAT_LOG_WARNING,
                    "log %u: uncertain: the newest journal record may be torn or lost, and with it "
                    "appends from offset %lu on",
                    log->id, (unsigned long)recovered->chain.next_offset);
    if (recovered->damaged)
        logger_line(out, LEAT_LOG_ERROR,
                    "log %u: damaged at %lu, but was durable to %lu in term %u: waiting for repair "
                    "from its peers",
                    log->id, (unsigned long)recovered->chain.position,
                    (unsigned long)recovered->claim_end, recovered->claim_term);
    if (amnesiac)
        logger_line(out, LEAT_LOG_WARNING,
                    "log %u: memory was lost: this replica is amnesiac until it has caught up with "
                    "a leader",
                    log->id);
}

/* What is damaged on disk may have been committed beyond what recovery answers for: it is applied
 * up to there, and the rest when the leader says again that it is committed. */
static int boot_recover(struct node_worker *worker, struct node_log *log,
                        const struct leat_storage_arena *arena, struct boot_log *state, char *error,
                        unsigned error_bytes)
{
    uint64_t commit_d = state->info.entry.commit_d;
    if (commit_d < arena->commit_d)
        commit_d = arena->commit_d;
    for (unsigned i = 0; i < 2; i++) {
        state->walk = (struct boot_walk){.worker = worker, .log = log, .commit_d = commit_d};
        if (log->id == 0) {
            catalogue_forget_requests(log->table->catalogue);
            log->table->catalogue->forks->count = 0;
        }
        int rc = leat_storage_recover(log->env->storage, log->index, arena, boot_visit,
                                      &state->walk, &state->recovered, error, error_bytes);
        if (rc != LEAT_OK)
            return rc;
        bool misfit = state->walk.misfit;
        if (misfit && state->walk.misfit_pos < state->recovered.commit_d) {
            snprintf(error, error_bytes,
                     "log %u: the committed frame at %lu contradicts the preceding log: replace "
                     "the node",
                     log->id, (unsigned long)state->walk.misfit_pos);
            return LEAT_ECORRUPT;
        }
        if (!state->walk.begun) { /* small-ring seeds 910000202 and 910000938 at cfb7e7d */
            snprintf(error, error_bytes,
                     "log %u: the journal has no record of its end, or its segment at %lu is "
                     "unreadable: replace the node",
                     log->id, (unsigned long)state->recovered.start_pos);
            return LEAT_ECORRUPT;
        }
        commit_d = state->recovered.commit_d;
        if (!misfit && log->applied.position <= commit_d) {
            /* a second look may find more, where a disk reads by fits and starts */
            state->recovered.commit_d = log->applied.position;
            if (log->id == 0) /* a BASE frame may stand for the frames of a forced recovery */
                worker_note_recovery(worker);
            return LEAT_OK;
        }
    }
    snprintf(error, error_bytes, "log %u: committed to %lu but recovered only to %lu", log->id,
             (unsigned long)log->applied.position, (unsigned long)commit_d);
    return LEAT_ECORRUPT;
}

/* A log's tables. They take pages only as they fill (base/system/untouched.h). */
struct log_memory {
    struct leat_sessions committed, tail;
    struct log_parts_memory parts;
};

#define LOG_MAP_BYTES (sizeof(struct log_memory) + LEAT_BLOCK_BYTES)

struct node_log *log_new(struct log_table *logs)
{
    static _Atomic uint32_t made;
    uint8_t *map = mmap(NULL, LOG_MAP_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (map == MAP_FAILED)
        return NULL;
    struct node_log *log = pool_take(&logs->pool);
    if (!log) {
        munmap(map, LOG_MAP_BYTES);
        return NULL;
    }
    madvise(map, LOG_MAP_BYTES, MADV_NOHUGEPAGE);
    /* At one offset in their pages, all logs would compete for the same cache sets. */
    struct log_memory *memory = (void *)(map + made++ * 320 % LEAT_BLOCK_BYTES);
    log_bind(log, logs);
    log->map = map;
    log->committed.sessions = &memory->committed;
    log->tail.sessions = &memory->tail;
    log_give_parts(log, &memory->parts);
    return log;
}

void log_free_other_arena(struct node_log *log)
{
    struct node_arena *other = log->replacement.other;
    if (!other)
        return;
    if (other->is_copy)
        unlink(other->path);
    log_dma_close(other);
    node_arena_close(other);
    free(other);
    log->replacement.other = NULL;
}

void log_free(struct node_log *log)
{
    if (!log)
        return;
    log_free_other_arena(log);
    log_dma_close(&log->arena);
    pages_close(log);
    node_arena_close(&log->arena);
    free(log->boot);
    munmap(log->map, LOG_MAP_BYTES);
    pool_give(&log->table->pool, log);
}

static bool boot_reserve(void *arena, uint64_t begin_pos, uint64_t end_pos)
{
    return pager_reserve(arena, begin_pos, end_pos);
}

static int boot_without_pages(const struct node_log *log, char *error, unsigned error_bytes)
{
    snprintf(error, error_bytes,
             "%s: no space left (free space there, or set memory.arena_dir to a larger tmpfs)",
             log->arena.path);
    return LEAT_ESYSTEM;
}

/* Opens the log's arena file. One that holds another history is replaced by a new file, so that
 * clients which still map it never see the two histories mixed. */
static int boot_open_arena(struct node_log *log, const struct leat_storage_log_info *info,
                           const struct leat_uuid *boot, bool *ret_valid, bool *ret_restored,
                           char *error, unsigned error_bytes)
{
    const char *directory = log->env->config->arena_dir;
    log->pages.is_sparse = info->is_sparse;
    int rc = node_arena_open(&log->arena, directory, &log->env->node, info, boot, ret_valid, error,
                             error_bytes);
    if (rc != LEAT_OK)
        return rc;
    struct leat_arena_header *header = log->arena.header;
    if (*ret_valid && (header->flags & LEAT_ARENA_EXPELLED)) /* the first pass sets both again */
        __atomic_fetch_and(&header->flags, ~(uint32_t)(LEAT_ARENA_EXPELLED | LEAT_ARENA_DIVERGED),
                           __ATOMIC_RELEASE);
    *ret_restored = !leat_lineage_contains(leat_storage_lineage(log->env->storage), header->stamp);
    if (!*ret_restored && (*ret_valid || !(header->flags & LEAT_ARENA_DIVERGED)))
        return LEAT_OK;
    if (*ret_restored) /* release: pairs with client_arena_refusal() */
        __atomic_fetch_or(&header->flags, LEAT_ARENA_RESTORED, __ATOMIC_RELEASE);
    node_arena_close(&log->arena);
    if (unlink(log->arena.path) != 0) {
        snprintf(error, error_bytes, "%s does not belong to %s and cannot be removed: %s",
                 log->arena.path, log->env->config->data_dir, strerror(errno));
        return LEAT_ESYSTEM;
    }
    return node_arena_open(&log->arena, directory, &log->env->node, info, boot, ret_valid, error,
                           error_bytes);
}

static int boot_log(struct node_worker *worker, struct node_log *log, const struct leat_uuid *boot,
                    char *error, unsigned error_bytes)
{
    struct boot_log *state = log->boot;
    struct leat_storage_log_info *info = &state->info;
    bool valid;

    leat_storage_log_info(worker->env.storage, log->index, info);
    if (worker->env.recovery_is_new) { /* durable with the new incarnation */
        info->replica = (struct leat_vote_replica){
            .name = recovery_name(worker->env.recovery, info->log_id, worker->env.config->node_id)};
        leat_storage_set_replica(worker->env.storage, log->index, &info->replica);
    }
    log->id = info->log_id;
    log->generation = info->generation;
    log->genesis.uuid = info->log;
    log->shape = info->shape;
    log->accepts_replicated = info->accepts_replicated;
    int rc = boot_open_arena(log, info, boot, &valid, &state->restored, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (!fold_recover(log, valid))
        return boot_without_pages(log, error, error_bytes);
    bool was_amnesiac = (info->entry.flags & LEAT_JOURNAL_AMNESIAC) != 0;
    struct leat_storage_arena arena = {
        .bytes = log->arena.bytes,
        .valid = valid, /* an amnesiac's too: it has what it acknowledged since (ADR 0060) */
        .published_end = &log->arena.header->published_end.value,
        .commit_d = valid ? log->arena.header->commit_d.value : 0,
        .horizon_pos = valid ? log->arena.header->horizon.value : 0,
        .reserve = info->is_sparse ? boot_reserve : NULL,
        .owner = &log->arena,
    };
    rc = boot_recover(worker, log, &arena, state, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    log->chain = state->recovered.chain;
    log->completed = log->applied;
    /* A later start may have followed the format or the clean stop that the journal ends with. */
    bool may_have_run = state->recovered.uncertain || state->recovered.lost_newest;
    state->recovered.clean &= !may_have_run;
    state->recovered.uncertain |= state->restored;
    state->recovered.diverged |= valid && (log->arena.header->flags & LEAT_ARENA_DIVERGED);
    bool first_boot = leat_uuid_is_zero(&info->entry.arena) && !may_have_run;
    bool lost = state->recovered.kind == LEAT_RECOVERED_DISK;
    state->amnesiac = log->accepts_replicated &&
                      (was_amnesiac || (lost && !first_boot && !state->recovered.clean));
    if (lost)
        node_arena_reset(&log->arena, info, boot);
    rc = leat_storage_begin(worker->env.storage, log->index, &state->recovered,
                            &log->arena.header->arena, boot, state->amnesiac);
    if (rc == LEAT_OK && !pages_open_recovered(log, &state->recovered))
        return boot_without_pages(log, error, error_bytes);
    return rc;
}

int log_boot(struct node_worker *worker, uint32_t index, const struct leat_uuid *boot,
             struct node_log **ret_log, char *error, unsigned error_bytes)
{
    struct node_log *log = log_new(&worker->logs);
    if (log)
        log->boot = calloc(1, sizeof(*log->boot));
    if (!log || !log->boot) {
        snprintf(error, error_bytes, "out of memory for a log");
        log_free(log);
        return LEAT_ENOMEM;
    }
    log->index = index;
    int rc = boot_log(worker, log, boot, error, error_bytes);
    if (rc != LEAT_OK)
        log_free(log);
    else
        *ret_log = log;
    return rc;
}

bool log_boot_knows_changes(const struct node_log *log)
{
    return log->boot->recovered.damaged || log->group.config.epoch > 1 ||
           log->boot->info.replica.name != LEAT_NAME_FOUNDER ||
           log->boot->info.replica.floor_pos != 0;
}

void log_boot_serve(struct node_log *log)
{
    struct boot_log *state = log->boot;
    boot_core(log, &state->walk, &state->info, &state->recovered, state->amnesiac);
    boot_publish(log, &state->recovered);
    log->env->was_restored |= state->restored;
    if (state->restored)
        logger_line(log->env->out, LEAT_LOG_WARNING,
                    "log %u: the data directory was restored from an older copy: dropped the arena "
                    "of its later state",
                    log->id);
    boot_report(log, &state->recovered, state->amnesiac);
    if (log->core.diverged)
        history_withdraw(log);
    free(state);
    log->boot = NULL;
    if (log->pages.is_sparse)
        pages_watch(log);
    revocation_boot(log);
    log_dma_open(log, &log->arena);
    worker_add_log(log->table, log);
}

void log_begin_created(struct node_worker *worker, struct node_log *log, uint64_t genesis_end,
                       const struct log_placement *placement)
{
    const uint8_t *genesis = log_at(log, 0);
    struct leat_storage_log_info info = {.vote_term = 0, .voted_for = LEAT_VOTED_NONE};
    uint32_t node_id = log->env->config->node_id;
    info.replica.name = log_is_cache(log)           ? LEAT_NAME_MIRROR
                        : placement->leader_id != 0 ? placement_name(placement, node_id)
                                                    : LEAT_NAME_FOUNDER;
    struct leat_recovered recovered = {.kind = LEAT_RECOVERED_DISK, .durable_pos = genesis_end};
    struct boot_walk walk = {.worker = worker, .log = log, .commit_d = genesis_end};
    uint64_t extent;
    int rc = leat_frame_check(&log->shape, &recovered.chain, genesis, genesis_end, &extent);
    LEAT_ASSERT(rc == LEAT_OK && extent == genesis_end); /* sealed by storage just now */
    boot_visit(&walk, 0, (const void *)genesis, genesis + LEAT_FRAME_HEADER_BYTES);
    log->chain = recovered.chain;
    log->completed = log->applied;
    boot_core(log, &walk, &info, &recovered, false);
    boot_publish(log, &recovered);
    revocation_boot(log);
    log_place(log, placement);
    const struct leat_log_config *first = &log->group.config;
    uint32_t leader_id = placement->leader_id ? placement->leader_id
                                              : first->replicas[log->id % first->count].node_id;
    if (leader_id == node_id)
        leat_core_campaign_soon(&log->core); /* so that leaders of many logs are spread */
    if (log->stand_in.replica)
        stand_in_begin(log);
    worker_add_log(log->table, log);
}

int log_prepare(struct node_log *log, struct node_worker *worker, const struct leat_uuid *boot,
                const struct leat_catalogue_row *row, char *error, unsigned error_bytes)
{
    struct leat_storage_log_info info = {
        .log_id = row->log_id,
        .generation = row->generation,
        .log = leat_uuid_of_log(&worker->env.cluster, row->log_id),
        .arena_bytes = row->arena_bytes,
        .accepts_replicated = (row->flags & LEAT_BASE_ACCEPTS_REPLICATED) != 0,
        .is_sparse = (row->flags & LEAT_BASE_SPARSE) != 0,
    };
    bool valid, restored;
    info.shape = (struct leat_log_shape){leat_frame_salt(&info.log, row->generation),
                                         row->entry_bytes_max, row->segment_bytes};
    log->id = row->log_id;
    log->generation = row->generation;
    log->genesis.uuid = info.log;
    log->shape = info.shape;
    log->accepts_replicated = info.accepts_replicated;
    log->service_flag = row->flags & LEAT_LABEL_OF_SERVICE;
    int rc = boot_open_arena(log, &info, boot, &valid, &restored, error, error_bytes);
    if (rc == LEAT_OK)
        node_arena_reset(&log->arena, &info, boot); /* what lies there is of a failed creation */
    if (rc == LEAT_OK && !pages_open(log, 0, 0))
        return boot_without_pages(log, error, error_bytes);
    if (rc == LEAT_OK)
        log_dma_open(log, &log->arena);
    return rc;
}
