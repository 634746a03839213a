/* SPDX-License-Identifier: Apache-2.0
 *
 * What must hold after every pass of every node, named as in the catalogue of invariants: R1-R15 of
 * the consensus, J1-J7 and V1-V4 of the disk, W1-W8 of memory. What clients see (C1-C10) is
 * ledger.c's. README.md lists which of them are looked at where.
 */
#ifndef LEAT_SIM_CHECK_H
#define LEAT_SIM_CHECK_H

#include "system.h"

/* How often the product came to do it, over all nodes, logs and lives: what a run reached. */
#define SIM_REACHED(X)                                                                             \
    X(elections_won)                                                                               \
    X(won_by_amnesiacs)                                                                            \
    X(amnesia_cleared)                                                                             \
    X(stepped_down_quorum)                                                                         \
    X(transfers)                                                                                   \
    X(cuts)                                                                                        \
    X(resets)                                                                                      \
    X(naks)                                                                                        \
    X(rollbacks)                                                                                   \
    X(catchup_reads)                                                                               \
    X(forwards_in)                                                                                 \
    X(items)                                                                                       \
    X(bursts_held)                                                                                 \
    X(writes_delayed)                                                                              \
    X(flooded)                                                                                     \
    X(ring_filled)                                                                                 \
    X(packs)                                                                                       \
    X(packs_split)                                                                                 \
    X(damages)                                                                                     \
    X(repairs)                                                                                     \
    X(recycled)                                                                                    \
    X(segments)                                                                                    \
    X(aged)                                                                                        \
    X(trimmed)                                                                                     \
    X(followed)                                                                                    \
    X(ring_rounds)                                                                                 \
    X(rolled_back)                                                                                 \
    X(resumed)                                                                                     \
    X(went_back)                                                                                   \
    X(batches)                                                                                     \
    X(compressed)                                                                                  \
    X(packed)                                                                                      \
    X(joined)                                                                                      \
    X(restored)                                                                                    \
    X(origins)                                                                                     \
    X(conditions_met)                                                                              \
    X(service_runs)                                                                                \
    X(service_stamps)                                                                              \
    X(service_refusals)                                                                            \
    X(owners)                                                                                      \
    X(disowned)                                                                                    \
    X(backup_cuts)                                                                                 \
    X(backup_completions)                                                                          \
    X(figures)                                                                                     \
    X(holds_kept)                                                                                  \
    X(holds_broken)                                                                                \
    X(tiers)                                                                                       \
    X(stand_ins)                                                                                   \
    X(interim_caches)                                                                              \
    X(caches)                                                                                      \
    X(objects_supplied)                                                                            \
    X(objects_deleted)                                                                             \
    X(pages_freed)                                                                                 \
    X(folded_passes)                                                                               \
    X(pages_refused)                                                                               \
    X(combined)                                                                                    \
    X(combined_recoveries)                                                                         \
    X(combined_restores)                                                                           \
    X(fenced)                                                                                      \
    X(txn_published)                                                                               \
    X(txn_aborted)                                                                                 \
    X(txn_barred)                                                                                  \
    X(txn_conflicts)                                                                               \
    X(txn_serialized)                                                                              \
    X(txn_reads)                                                                                   \
    X(txn_relayed)                                                                                 \
    X(txn_late_at_new_leader)                                                                      \
    X(link_repairs)                                                                                \
    X(relayed)                                                                                     \
    X(link_holds)                                                                                  \
    X(waiting_changes)                                                                             \
    X(waiting_tails)                                                                               \
    X(waiting_operations)                                                                          \
    X(waiting_figures)                                                                             \
    X(waiting_fetches)                                                                             \
    X(waiting_cuts)                                                                                \
    X(waiting_for_copies)                                                                          \
    X(full_link)                                                                                   \
    X(full_link_pool)                                                                              \
    X(full_bars)                                                                                   \
    X(full_rows)                                                                                   \
    X(full_memos)                                                                                  \
    X(full_note_queue)                                                                             \
    X(full_questions)                                                                              \
    X(full_drains)                                                                                 \
    X(full_sessions)                                                                               \
    X(full_intervals)                                                                              \
    X(full_tails)                                                                                  \
    X(full_operations)                                                                             \
    X(full_parking)                                                                                \
    X(full_catchups)                                                                               \
    X(full_reassembly)                                                                             \
    X(pieces_retained)                                                                             \
    X(pieces_copied)                                                                               \
    X(full_pieces)                                                                                 \
    X(full_admin)                                                                                  \
    X(full_handover)                                                                               \
    X(joint)                                                                                       \
    X(moves)                                                                                       \
    X(moves_voluntary)                                                                             \
    X(moves_redirected)                                                                            \
    X(nodes_joined)                                                                                \
    X(nodes_removed)                                                                               \
    X(mirrors)                                                                                     \
    X(renames)                                                                                     \
    X(replicas_deleted)                                                                            \
    X(recoveries)                                                                                  \
    X(expelled)                                                                                    \
    X(floors)                                                                                      \
    X(sealed)                                                                                      \
    X(migrated)                                                                                    \
    X(topics_grown)                                                                                \
    X(topics_deleted)                                                                              \
    X(group_copies)                                                                                \
    X(members_evicted)                                                                             \
    X(members_revoked)                                                                             \
    X(full_group)                                                                                  \
    X(compactions)                                                                                 \
    X(compacted_reads)                                                                             \
    X(stale_readers)                                                                               \
    X(leases_renewed)                                                                              \
    X(feed_records) X(bulk_appends) X(calls_stopped) X(keepers_fenced) X(full_keys) X(digests)

struct sim_reached {
#define SIM_REACHED_FIELD(name) uint64_t name;
    SIM_REACHED(SIM_REACHED_FIELD)
#undef SIM_REACHED_FIELD
};
extern struct sim_reached reached;

void check_begin(void);
/* Counts what the nodes that still run reached; not again when the cluster is being stopped. */
void check_end(void);

/* A node's process ends, perhaps within a pass, and its memory is still there; it is gone; it ended
 * by itself with this result. */
void check_node_dying(unsigned node);
void check_node_down(unsigned node);
void check_node_ended(unsigned node, const struct sim_process *process, int result);
/* The host lost its power, and the arenas. */
void check_memory_lost(unsigned node);

/* Its disk is gone for good. */
void check_node_lost(unsigned node);

/* The control thread has a command for a worker that it has not taken yet. */
bool check_commands_wait(unsigned node);

/* An operator asks for a trim below this position. */
void check_trim_asked(uint32_t log, uint64_t position);

/* The node has had reason to dismiss the log's clients, to convert its copy (TC1). */
bool check_converted_since(unsigned node, uint32_t log, uint64_t since_ns);
/* An operator is about to close one of the sessions that the node knows; false: there is none. */
bool check_close_asked(unsigned node, uint32_t log, uint64_t which, struct leat_uuid *ret_client);

/* A datagram reached a node's port. */
void check_heard(unsigned node, unsigned from);
/* A message is handed to the port: `bytes` of header and body, and its payload. */
void check_sent(unsigned node, const struct sim_process *process, const void *header,
                uint32_t bytes, const void *payload);
/* A node was told that a write failed: from now on nothing leaves it (V4, J7). */
void check_disk_failed(struct sim_process *process);
/* A dead process' write lands: nobody else may have its lock (V3). */
void check_late_write(const struct sim_open *lock);
/* Before a vote slot is written. */
void check_vote_write(unsigned node, struct sim_inode *inode, const void *bytes, uint64_t offset);
/* The slot holds by itself. */
bool check_vote_slot(struct sim_inode *votes, uint32_t slot);

/* What every worker knows of its peers and logs. */
void check_trace(void);

/* A node that leads the log, or believes so; false: none does. */
bool check_leader(uint32_t log, unsigned *ret_node);
/* Some node has it, or had. */
bool check_log_exists(uint32_t log);
/* Its log ends there, by what any replica has committed. */
uint64_t check_committed_end(uint32_t log);
bool check_has_committed(unsigned node, uint32_t log, uint64_t position);
/* The node has a replica or a mirror of it, not a tail cache. */
bool check_has_full_copy(unsigned node, uint32_t log);
/* The offset of the first record that a running node has of it. */
uint64_t check_first_offset(unsigned node, uint32_t log);
bool check_has_copy(unsigned node, uint32_t log); /* of any kind, on a node that runs */
/* All replicas of all logs have the same, durable, committed; false: not yet, *ret_why says what is
 * missed. */
/* From now on there are no faults: a log that has no leader for long is an operator's. */
void check_healed(void);
void check_leaderless(void);
/* What was acknowledged of the log at the replicated level may be gone: a majority lost it, or an
 * operator accepted that. */
void check_memory_given_up(uint32_t log);
bool check_converged(const char **ret_why);
/* Every log of the catalogue runs on its holders and has a leader, also those without clients. */
bool check_all_logs_serve(const char **ret_why);
/* A node does not start, is not the one that it was, or has told of damage in this life. */
bool check_told_of_damage(void);
/* The only one that can be elected here may not lead any more (G3): a node that is away decides. */
bool check_awaits_the_others(void);
/* The limit of G3: every replica that could win a log's election has a full table of runs. */
bool check_runs_block_a_log(void);
/* The others are a majority of every configuration, and nothing is wrong with their disks. */
bool check_may_be_stuck(unsigned node);
/* Nothing happens in between, but that one node may have been cut off for a while. */
void check_quiet_begin(void);
void check_quiet_end(unsigned cut_off);

#endif
