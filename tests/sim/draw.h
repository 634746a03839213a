/* SPDX-License-Identifier: Apache-2.0
 *
 * What a seed decides beforehand: a table of named numbers. Each fault is there or not with an even
 * chance, some more seldom (README.md; runs that leave faults out find more: Groce and others,
 * "Swarm testing", 2012), and how much of it is drawn log-uniformly. A replay file holds a seed and
 * the numbers that differ from what it draws, so a run is made smaller by setting numbers.
 */
#ifndef LEAT_SIM_DRAW_H
#define LEAT_SIM_DRAW_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define DRAW_FAULTS_MS_MAX 10000u /* of safety_ms, unless a scene sets it */

/* X(name, what it is). Names that end in _ms are times or, of faults, means between two of them (0:
 * none); _ppm: chances of a million. */
#define SIM_PARAMETERS(X)                                                                          \
    X(nodes, "nodes that found the cluster")                                                       \
    X(workers, "workers of each node")                                                             \
    X(logs, "logs beside the catalogue, the default one among them")                               \
    X(clients, "clients")                                                                          \
    X(appends, "appends that the clients start")                                                   \
    X(payload_bytes, "largest payload")                                                            \
    X(in_flight, "appends of a client that have not ended")                                        \
    X(replicated_ppm, "appends that ask for the replicated level; 0: logs refuse it")              \
    X(safety_ms, "time with faults")                                                               \
    X(segment_kib, "segment of the default log")                                                   \
    X(arena_kib, "arena of the default log")                                                       \
    X(window_kib, "window")                                                                        \
    X(entry_kib, "largest entry")                                                                  \
    X(journal_doublings, "of the ring, and of what waits in it")                                   \
    X(idle_after_ms, "memory.idle_after; 0: the operator's logs have no sparse arenas")            \
    X(no_pages_ppm, "reservations of a serving arena's pages that fail")                           \
    X(writes_in_flight, "journal records at one time")                                             \
    X(zero_segments, "segments are written with zeros ahead of need")                              \
    X(yields, "idle workers spin (0), yield (1) or block (2)")                                     \
    X(pace_us, "workers that block read the rings at most so often")                               \
    X(election_ms, "least election timeout; the most is twice that")                               \
    X(heartbeat_ms, "time between heartbeats")                                                     \
    X(session_s, "sessions expire")                                                                \
    X(mtu, "of the network")                                                                       \
    X(delay_us, "least delay of a datagram")                                                       \
    X(jitter_us, "mean of what is added")                                                          \
    X(loss_ppm, "datagrams lost")                                                                  \
    X(burst_ppm, "bursts of loss, per datagram")                                                   \
    X(burst_ms, "mean of a burst")                                                                 \
    X(twice_ppm, "datagrams delivered twice")                                                      \
    X(replay_ppm, "datagrams delivered again much later")                                          \
    X(replay_ms, "how much later at most")                                                         \
    X(reorder_ppm, "datagrams that others overtake")                                               \
    X(reorder_ms, "by how much at most")                                                           \
    X(damage_ppm, "datagrams damaged")                                                             \
    X(bandwidth_kib_ms, "of a link; 0: no bound")                                                  \
    X(mtu_ppm, "datagrams lost because they are large")                                            \
    X(write_us, "least time of a write")                                                           \
    X(write_jitter_us, "mean of what is added")                                                    \
    X(flush_us, "mean of a flush")                                                                 \
    X(slow_ppm, "writes that are slow")                                                            \
    X(slow_ms, "mean of that")                                                                     \
    X(short_ppm, "writes done in part")                                                            \
    X(again_ppm, "writes that answer EAGAIN")                                                      \
    X(write_error_ppm, "writes that fail")                                                         \
    X(flush_error_ppm, "flushes that fail")                                                        \
    X(crash_ms, "a node's process is killed")                                                      \
    X(mid_pass_ppm, "of these, those that die between two of its own calls")                       \
    X(power_ms, "a host loses power")                                                              \
    X(rack_ppm, "of these, those of a rack: all hosts, or a majority")                             \
    X(stop_ms, "a node is stopped clean")                                                          \
    X(pause_ms, "a node's process is paused")                                                      \
    X(pause_most_ms, "for how long at most")                                                       \
    X(down_most_ms, "a dead node starts again after this at most")                                 \
    X(absent_ms, "a node is gone for long")                                                        \
    X(absent_most_ms, "for how long at most, and a fourth of that at least")                       \
    X(small_ms, "the ways of a node carry no long datagrams for a while")                          \
    X(partition_ms, "a partition begins")                                                          \
    X(partition_most_ms, "and lasts this at most")                                                 \
    X(clog_ms, "a link delivers nothing for a while")                                              \
    X(clog_most_ms, "for how long at most")                                                        \
    X(stuck_ms, "a disk does nothing for a while")                                                 \
    X(stuck_most_ms, "for how long at most")                                                       \
    X(full_ms, "a disk is full for a while")                                                       \
    X(drift_ppm, "clocks gain or lose this at most")                                               \
    X(realtime_ms, "a realtime clock jumps")                                                       \
    X(transfer_ms, "an operator asks for a transfer of leadership")                                \
    X(trim_ms, "an operator trims a log")                                                          \
    X(client_death_ms, "a client's process dies")                                                  \
    X(client_switch_ms, "a client goes to another node")                                           \
    X(client_rest_ms, "a client starts nothing for up to three seconds")                           \
    X(scribble_ms, "a dishonest client writes anything into its shared words")                     \
    X(scrub_kib_s, "sealed segments are read through by the nodes")                                \
    X(rot_ms, "a bit of a segment changes on the disk of one of the minority that may be hurt")    \
    X(wipe_ms, "the disk of one of these is replaced by an empty one, formatted anew")             \
    X(tail_ms, "somebody asks where a log ends")                                                   \
    X(batch_ppm, "appends that are a batch of 2 to 8 records")                                     \
    X(condition_ppm, "appends under a condition")                                                  \
    X(restore_ppm, "single appends that restore a record; even logs then get an origin")           \
    X(txn_ppm, "appends that are a transaction over up to four logs")                              \
    X(new_founders, "in an upgrade, the first founders, which this release has formatted")         \
    X(upgrade_ms, "above 1: the previous release founds, and an operator then upgrades")           \
    X(owner_ppm, "appends that are owned batches")                                                 \
    X(txn_condition_ppm, "transactions with conditions")                                           \
    X(lost_parts_ms, "forwarded parts of transactions do not reach a log for a while")             \
    X(late_note_ppm, "passes in which a leader gets an old note again; a new leader gets many")    \
    X(fence_ms, "a client shuts the others out of a log")                                          \
    X(readers, "processes that follow logs meanwhile")                                             \
    X(rollback_ms, "a copy is made of the disk of one of these, or an older one put back")         \
    X(lost_file_ppm, "changed bits that are a missing segment file instead")                       \
    X(lost_newest_ppm, "changed bits that are the loss of a journal's newest records instead")     \
    X(beyond, "every disk may be hurt: right or halted is owed")                                   \
    X(misdirect_ppm, "writes of a segment of the minority that may be hurt that land elsewhere, "  \
                     "or half as often nowhere; an eighth as many of its journal, either")         \
    X(ambush_ppm, "starts, votes and cuts of a log soon after which the node dies")                \
    X(desert_ppm, "sessions opened soon after which the client's node is gone for a while")        \
    X(garbage_ppm, "sectors in flight in a power cut that are neither old nor new")                \
    X(stray_ppm, "datagrams beside which comes one that nobody of the cluster sent")               \
    X(read_error_ppm, "reads that fail on the disk of one of the minority that may be hurt")       \
    X(same_bytes, "1: all payloads have payload_bytes; in scenes only")                            \
    X(rewrite_ppm, "writes of a segment of one of these that are lost where something lay "        \
                   "before; in scenes only")                                                       \
    X(rewrite_run_ppm, "after one, the next of the segment that are lost as well; in scenes only") \
    X(rot_base_ppm, "changed bits that are the newest base and all indices of a log, just before " \
                    "the host loses power; in scenes only")                                        \
    X(aimed_power_ppm, "moments at which only the disk has what it may have lost, or a log that "  \
                       "began anew has one record, when the host loses power; in scenes only")     \
    X(aimed_block_ppm, "blocks that a leader writes and sends, of one of the minority that may "   \
                       "be hurt, when its host loses power; in scenes only")                       \
    X(aimed_ahead_ppm, "moments at which a follower holds more than all others and knows of less " \
                       "that is committed, when it stands and its leader is gone; in scenes only") \
    X(fill_ppm, "appends that end with a block, as far as their client can know; in scenes only")  \
    X(stall_ms, "one worker of a node stands for a while")                                         \
    X(ring_full_ppm, "datagrams of a range that find the sender's queue full")                     \
    X(lag_ms, "the ways to a node become long: it hears what was said before")                     \
    X(lag_most_ms, "by this at most")                                                              \
    X(scene, "what is played: see --list; 0: only what is drawn")                                  \
    X(card_us, "cards read payloads from where they lie, now and then so much later")              \
    X(clone_ms, "an old copy of a disk begins to run beside it, or starts once more")              \
    X(bad_link_ms, "one way between two nodes loses much for a while")                             \
    X(passing_ms, "a log is made beside the run's, used a little, and as a rule deleted")          \
    X(mistake_ppm, "starts of a node with a mistake in its configuration")                         \
    X(short_memory_ppm, "starts of a node at which one allocation fails, or soon after")           \
    X(garble_ms, "somebody sends a node requests with any numbers in them")                        \
    X(rush_ms, "clients append ten times as much for up to a second")                              \
    X(aimed_reader_ppm, "records that no disk has, after which their reader's node stands still "  \
                        "and all others lose power")                                               \
    X(slow_reader_ppm, "records after which a reader rests")                                       \
    X(retention_ms, "logs keep records for this long, until the faults end")                       \
    X(close_ms, "an operator closes the session of a client that runs")                            \
    X(all_clocks, "1: the realtime clocks of all hosts jump; 0: those of a minority")              \
    X(reshape_ms, "an operator changes the nodes or a log's placement")                            \
    X(reshapes, "sum of what is asked: 1 add, 2 replace, 4 remove, 8 move, 16 cancel, 32 drain, "  \
                "64 new address; 0: all")                                                          \
    X(voters_least, "nodes and replicas that an operator leaves; a minority of it may be hurt")    \
    X(nodes_most, "nodes that an operator adds up to")                                             \
    X(joiners, "nodes that are added before the faults begin")                                     \
    X(cut_joins, "they join cut off from log 0's leader: 1 both ways, 2 towards it, 3 from it")    \
    X(idle_logs, "logs with three replicas and no clients, created before the faults begin")       \
    X(disaster, "1: the faults end with the loss of a majority and a forced recovery")             \
    X(racks, "over which the nodes are spread")                                                    \
    X(destroy_ms, "a host of the minority that may be hurt is gone for good")                      \
    X(dead_after_ms, "placement.dead_after")                                                       \
    X(balance_after_ms, "placement.balance_after")                                                 \
    X(mirror_idle_ms, "placement.mirror_idle")                                                     \
    X(rebuild_kib_s, "placement.rebuild_rate")                                                     \
    X(aimed_install_ppm, "installs whose node is cut off before it gets the new base")             \
    X(strand_ms, "a node whose disk may lose writes gets to lead, or is cut off as the leader")    \
    X(aimed_config_ppm, "CONFIG frames after which voters lose power, stop or are cut off")        \
    X(encrypt, "1: all nodes encrypt; 2: a node begins to at one of its starts")                   \
    X(rekey_ms, "security.rekey")                                                                  \
    X(epoch_bits, "a key seals 2 to the power of so many datagrams")                               \
    X(reissue_ms, "a node's certificate is replaced")                                              \
    X(stream_ms, "a program that uses topics is killed or paused; 0: there are none")              \
    X(client_nodes, "added after the joiners, with wall clocks a day ahead; not drawn")            \
    X(sick_disk, "at the end, a voter's disk is stuck (1) or full (2) for two arenas")             \
    X(sick_end, "then: 2 it is killed, 3 stopped; 4 new leader; 5 no majority; 6 trim; 7 healed")  \
    X(sick_return_mbit, "its port then receives so slowly that its host must not wait; not drawn") \
    X(sick_mirror, "that disk is of a node without a replica of the log; not drawn")               \
    X(full_mirrors, "1: placement.mirrors is full")                                                \
    X(segment_cache_kib, "memory.segment_cache")                                                   \
    X(tier_ms, "a keeper is killed or paused, or the store is down; 0: no log is tiered")          \
    X(store_fault_ppm, "requests to the store that are slow, corrupt or without effect")           \
    X(watchers, "programs that ask for the figures of other nodes, up to 2")                       \
    X(backups, "backups that run at a time, up to 3")                                              \
    X(backup_ms, "each takes a cut")                                                               \
    X(holds_last, "1: no fault spoils a cut or breaks a hold; not drawn")                          \
    X(late_topics, "1: topics are created while a minority is away; not drawn")                    \
    X(too_old, "1: node 1 runs an old release until the faults end; not drawn")                    \
    X(late_move, "1: log 1 leaves node 1 during the last audit; needs five nodes; not drawn")      \
    X(streams, "profile traffic: leaders that send")                                               \
    X(via, "profile traffic: 1 if clients are on a follower's host")                               \
    X(record_bytes, "profile traffic: of each record")                                             \
    X(gap_us, "profile traffic: least time between appends")                                       \
    X(port_mbit, "profile traffic: rate of a port of the switch")                                  \
    X(queue_kib, "queue of that port, or of a link with bandwidth_kib_ms")                         \
    X(far_us, "profile traffic: more delay to and from node 3")                                    \
    X(own_port, "profile traffic: 1 if the sender's card has that rate, and the switch is faster") \
    X(behind_kib, "profile traffic: node 3 is down for so much, and returns as the streams begin") \
    X(other_log, "profile traffic: 1 if what it misses is of another log than the stream")         \
    X(drop_nth, "profile traffic: this long datagram of the client's node is lost")                \
    X(counts, "1: the run ends with its load, and prints the messages that it caused")             \
    X(outage, "with counts, as the load begins: 1: node 3 dies; 2: all restart; 3: two die")       \
    X(no_parts_ms, "with counts: log 2 gets no part of a transaction in so much of the load")      \
    X(rack_timers, "1: the rack profile's timers replace election_ms and heartbeat_ms")            \
    X(message_ns, "processor time of a worker that spins, for each message that it sends")         \
    X(txn_logs, "each transaction has one record for so many logs; 0: that is drawn")              \
    X(flood_ms, "a client appends as fast as it can; with counts, once")                           \
    X(flood_appends, "of a flood, at most")                                                        \
    X(flood_bulk, "1: a counted flood uses leat_bulk_append")                                      \
    X(flood_window, "appends in flight during a flood")                                            \
    X(append_ns, "processor time of a client for each append of a flood")                          \
    X(ring_kib, "ring of a client; 0: 256")                                                        \
    X(sickness, "enum sickness: a lasting fault of one node, after the other faults")              \
    X(sick_mbit, "rate of a sick port")                                                            \
    X(sick_loss_ppm, "of a lossy link")                                                            \
    X(sick_record_bytes, "profile sick: the size of the client's records; 0: small")               \
    X(sick_sliding, "profile sick: the client keeps its window full; 0: whole batches")            \
    X(sick_ms, "profile sick: how long the fault lasts")                                           \
    X(sick_all, "profile sick: 1 if every node has it")                                            \
    X(sick_then, "profile sick: 1 the fault comes back, 2 the leader dies, 3 the relay dies")      \
    X(sick_behind, "profile sick: 1 if a follower lacks more than the arena at the fault")         \
    X(sick_host_leads, "profile sick: 1 if the client runs on the leader's host")                  \
    X(sick_far, "profile sick: 1 if at last a follower is distant, and the leader dies")           \
    X(sick_replicas, "profile sick: of the client's log; 0: the default")                          \
    X(sick_follower, "profile sick: 1 if a follower has it")                                       \
    X(counts_sickness, "the run is that of the profile sick (1) or cures (2)")                     \
    X(cures, "profile cures: 1 none; 2 the node dies; 3 then the client's node leads")             \
    X(cures_shift, "random numbers that the network and the disks skip at the first cure")         \
    X(loose, "1: about a fourth of the scene's numbers are drawn instead")                         \
    X(clients_sleep, "1: clients sleep until they are woken, also beside workers that poll")

struct sim_draw {
#define SIM_DRAW_FIELD(name, text) uint64_t name;
    SIM_PARAMETERS(SIM_DRAW_FIELD)
#undef SIM_DRAW_FIELD
};

enum sim_parameter {
#define SIM_DRAW_ENUM(name, text) SIM_##name,
    SIM_PARAMETERS(SIM_DRAW_ENUM)
#undef SIM_DRAW_ENUM
        SIM_PARAMETER_COUNT
};

/* Numbers that are set, whatever the seed draws. */
struct sim_overrides {
    unsigned profile; /* profile.h */
    uint64_t seed;    /* draws the other numbers; 0: the run's own seed does */
    bool set[SIM_PARAMETER_COUNT];
    uint64_t value[SIM_PARAMETER_COUNT];
};

extern struct sim_draw draw;

const char *draw_name(unsigned parameter);
const char *draw_text(unsigned parameter);
uint64_t draw_value(unsigned parameter);
void draw_set(unsigned parameter, uint64_t value);
/* By name; false: no such parameter. */
bool draw_find(const char *name, unsigned *ret_parameter);
/* Draws from world's seed, leaves out what the profile leaves out, then sets what is set. */
void draw_make(const struct sim_overrides *overrides);
/* About how long an append takes from a follower's host, when nothing else is on its way. */
uint64_t draw_append_ns(void);
/* One line, "name=value" each; those that are zero are left out. */
void draw_print(FILE *to);

uint64_t draw_journal_bytes(void);

static inline bool draw_reshapes(void)
{
    return draw.reshape_ms > 0 || draw.joiners > 0 || draw.client_nodes > 0 || draw.idle_logs > 0 ||
           draw.disaster || draw.txn_ppm > 0 || draw.owner_ppm > 0 || draw.stream_ms > 0 ||
           draw.tier_ms > 0 || draw.upgrade_ms > 0;
}

/* How many nodes may be hurt or missing: a minority of every configuration. */
static inline unsigned draw_minority(void)
{
    return (unsigned)((draw_reshapes() ? draw.voters_least : draw.nodes) - 1) / 2;
}

static inline bool draw_blocks(void)
{
    return draw.yields == 2;
}

static inline bool draw_clients_sleep(void)
{
    return draw_blocks() || draw.clients_sleep != 0;
}

#endif
