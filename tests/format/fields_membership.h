/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the layouts of membership and placement, as docs/internals/format.md gives them.
 */
#include "dataplane/wire_figures.h"
#include "base/layout/base_frame.h"
#include "base/local/control.h"
#include "dataplane/wire.h"
#include "dataplane/wire_items.h"
#include "field.h"
#include "storage/format.h"

static const struct field leat_log_config_fields[] = {
    F(leat_log_config, epoch, "counts the log's configurations; the genesis frame implies 1"),
    F(leat_log_config, version, "of the placement that it serves"),
    F(leat_log_config, voters, "a bit for each entry of replicas"),
    F(leat_log_config, old_voters, "likewise; 0 unless the configuration is joint"),
    F(leat_log_config, count, "entries of replicas in use"),
    F(leat_log_config, flags, "enum leat_log_config_flag"),
    F(leat_log_config, replicas, "12 entries, sorted by node id; one in neither mask is a learner"),
};

static const struct field leat_replica_fields[] = {
    F(leat_replica, node_id, "node id"),
    F(leat_replica, name, "the placement version that added it; 0: a founder (MB6)"),
};

static const struct field leat_cluster_payload_fields[] = {
    F(leat_cluster_payload, effect, "enum leat_cluster_effect"),
    F(leat_cluster_payload, index, "NODE: the row of the node table"),
    F(leat_cluster_payload, result, "the request's answer; LEVEL: the new feature level"),
    F(leat_cluster_payload, request, "identifies the request; zero: the leader's own decision"),
    F(leat_cluster_payload, node, "NODE: the new row; PREFER: its rack and flags"),
    F(leat_cluster_payload, placement, "PLACE and CREATE: the log's placement"),
    F(leat_cluster_payload, row, "CREATE: the log's catalogue row"),
};

static const struct field leat_node_row_fields[] = {
    F(leat_node_row, node_id, "node id; 0: the row is free, and all zeros"),
    F(leat_node_row, state, "enum leat_node_state"),
    F(leat_node_row, flags, "enum leat_node_flag"),
    F(leat_node_row, worker_count, "worker count"),
    F(leat_node_row, disk, "the UUID in its identity (MB10); zero: not known yet"),
    F(leat_node_row, serial_min, "the lowest valid certificate serial"),
    F(leat_node_row, budget_mib, "its memory.budget in MiB; 0: not known yet"),
    F(leat_node_row, replaces, "the node that it takes over from; 0: none"),
    F(leat_node_row, worker_logs, "logs that each worker can hold; 0: 1,024"),
    F(leat_node_row, address, "see below"),
    F(leat_node_row, rack, "zero-padded text; empty: none"),
};

static const struct field leat_node_address_fields[] = {
    F(leat_node_address, ipv4, "as an integer; 0 if host is set"),
    F(leat_node_address, port, "UDP port of worker 0"),
    F(leat_node_address, mac, "zero: found by ARP"),
    F(leat_node_address, host, "a zero-padded host name"),
};

static const struct field leat_placement_row_fields[] = {
    F(leat_placement_row, log_id, "log id"),
    F(leat_placement_row, version, "rises with every change of the target"),
    F(leat_placement_row, leader_id, "the node that should lead"),
    F(leat_placement_row, target, "who should vote: a bit for each holder"),
    F(leat_placement_row, settled, "who voted when the last move ended"),
    F(leat_placement_row, factor, "replicas wanted"),
    F(leat_placement_row, founder_count, "entries of founders in use"),
    F(leat_placement_row, holder_count, "entries of rows and names in use"),
    F(leat_placement_row, moving, "1 until the log has confirmed the target (MB9)"),
    F(leat_placement_row, founders, "the node ids in the genesis frame, sorted (MB11)"),
    F(leat_placement_row, rows, "the holders, as ascending rows of the node table"),
    F(leat_placement_row, names,
      "the holders' replica names; the last, if unused: enum leat_chooser"),
    F(leat_placement_row, former_factor, "the factor that a cancelled move restores, or 0"),
};

static const struct field leat_vote_replica_fields[] = {
    F(leat_vote_replica, name, "the replica's name; all ones: a mirror (MB6)"),
    F(leat_vote_replica, floor_term, "the term at the floor (MB8)"),
    F(leat_vote_replica, floor_pos, "the floor; 0: none"),
};

static const struct field leat_cluster_request_fields[] = {
    F(leat_cluster_request, operation, "enum leat_cluster_operation"),
    F(leat_cluster_request, log_id, "CANCEL, MOVE and MOVED"),
    F(leat_cluster_request, version, "MOVED: of the placement"),
    F(leat_cluster_request, count, "MOVE and CREATE: replicas"),
    F(leat_cluster_request, node_ids, "MOVE: the new replicas"),
    F(leat_cluster_request, reserved, "zero"),
    F(leat_cluster_request, node, "ADD, REMOVE, CANCEL, DRAIN and DESCRIBE"),
};

static const struct field leat_wire_report_fields[] = {
    F(leat_wire_report, to_incarnation, "the receiver's"),
    F(leat_wire_report, first, "index of the first entry that follows; 0 replaces the last report"),
    F(leat_wire_report, reserved, "zero"),
};

static const struct field leat_wire_usage_fields[] = {
    F(leat_wire_usage, to_incarnation, "the receiver's"),
    F(leat_wire_usage, free_bytes, "of the data directory's file system"),
    F(leat_wire_usage, total_bytes, "its size"),
    F(leat_wire_usage, flags, "enum leat_wire_disk_flag; a receiver ignores others"),
    F(leat_wire_usage, first, "index of the first entry that follows"),
    F(leat_wire_usage, count, "entries of the whole list"),
};

static const struct field leat_wire_copy_fields[] = {
    F(leat_wire_copy, log_id, "log id"),
    F(leat_wire_copy, size_mib, "of its segment files on the sender's disk"),
};

static const struct field leat_wire_figures_fields[] = {
    F(leat_wire_figures, request, "the asker's number; a reply repeats it"),
    F(leat_wire_figures, first, "a place in the leader's own table of logs; a reply repeats it"),
    F(leat_wire_figures, next,
      "0 in a question; the place to ask for next, or all ones at the end"),
};

static const struct field leat_wire_figure_fields[] = {
    F(leat_wire_figure, log_id, "log id"),
    F(leat_wire_figure, term, "in which the sender leads it"),
    F(leat_wire_figure, next_offset, "the end of its committed records"),
    F(leat_wire_figure, commit_r, "commitR"),
    F(leat_wire_figure, commits_timed, "commits that the sender has timed since its start"),
    F(leat_wire_figure, commits_timed_ns, "the sum of their times"),
    F(leat_wire_figure, lag_bytes, "what the slowest follower lacks; all ones if it is unknown"),
};

static const struct field leat_wire_logs_fields[] = {
    F(leat_wire_logs, to_incarnation, "the receiver's, as every item's log knows it"),
};

static const struct field leat_wire_item_fields[] = {
    F(leat_wire_item, log_id, "log id"),
    F(leat_wire_item, log_generation, "as in the header of a LOG message"),
    F(leat_wire_item, term, "the sender's"),
    F(leat_wire_item, kind, "APPEND or APPEND_ACK"),
    F(leat_wire_item, flags, "enum leat_message_flag"),
    F(leat_wire_item, payload_bytes, "of the log that follow, a multiple of 8; 0 in an APPEND_ACK"),
    F(leat_wire_item, from_name, "of the sending replica"),
    F(leat_wire_item, to_name, "of the receiving replica"),
    F(leat_wire_item, position, "APPEND: begin_pos. APPEND_ACK: memory_pos"),
    F(leat_wire_item, durable_pos, "0 in an APPEND"),
    F(leat_wire_item, commit_r, "as the sender knows it"),
    F(leat_wire_item, commit_d, "the same"),
    F(leat_wire_item, round, "the leader's nonce"),
};

static const struct field leat_wire_replica_fields[] = {
    F(leat_wire_replica, log_id, "log id"),
    F(leat_wire_replica, node_id, "node id"),
    F(leat_wire_replica, flags, "enum leat_wire_replica_flag; a receiver ignores others"),
    F(leat_wire_replica, reserved, "zero"),
    F(leat_wire_replica, done_bytes, "PROGRESS: durable at that node"),
    F(leat_wire_replica, total_bytes, "PROGRESS: from the leader's base to its commitD"),
};

static const struct field leat_wire_conflict_fields[] = {
    F(leat_wire_conflict, node, "as in the sender's HELLO"),
    F(leat_wire_conflict, genesis_crc, "likewise"),
    F(leat_wire_conflict, recovery, "likewise"),
    F(leat_wire_conflict, finding,
      "enum leat_conflict: what the sender holds against the receiver"),
    F(leat_wire_conflict, expelled, "enum leat_conflict: why the sender has stopped serving"),
    F(leat_wire_conflict, flags, "1: please answer"),
    F(leat_wire_conflict, to_incarnation, "of the message that is answered; 0: none is"),
};
