/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of a standby's cut and link, as docs/internals/format.md gives them.
 */
#include "field.h"
#include "standby/message.h"

static const struct field standby_cut_fields[] = {
    F(standby_cut, magic, "\"LEATSTBY\""),
    F(standby_cut, version, "1"),
    F(standby_cut, crc, "of the rest of the file, in every version"),
    F(standby_cut, cluster, "UUID"),
    F(standby_cut, history, "the history id of log 0"),
    F(standby_cut, time_ns,
      "since 1970, when the first follower asked for the cut; it always rises"),
    F(standby_cut, feature_level, "the main site's"),
    F(standby_cut, last_node_id, "the highest that the main site has ever given"),
    F(standby_cut, node_count, "entries of nodes in use"),
    F(standby_cut, log_count, "logs that follow, by rising id; the first is log 0"),
    F(standby_cut, token, "a founder's join token; zero-padded"),
    F(standby_cut, from, "the main site's servers, as the first follower's `--from`; zero-padded"),
    F(standby_cut, nodes, "64 entries; unused ones are zero"),
};

static const struct field standby_node_fields[] = {
    F(standby_node, node_id, "node id"),
    F(standby_node, flags, "2: a client node"),
    F(standby_node, port, "of worker 0"),
    F(standby_node, serial_min, "the lowest valid certificate serial"),
    F(standby_node, address, "an IPv4 address or a name; zero-padded"),
};

static const struct field standby_log_fields[] = {
    F(standby_log, row, "its catalogue row"),
    F(standby_log, uuid, "as in its BASE frames"),
    F(standby_log, history, "its history id"),
    F(standby_log, start_pos, "the base of its first segment in the directory"),
    F(standby_log, end_pos, "behind its last frame"),
    F(standby_log, end_offset, "its next offset"),
    F(standby_log, last_time_ns, "of its last frame"),
    F(standby_log, run_first_pos, "where that frame's term begins"),
    F(standby_log, term, "of its last frame"),
    F(standby_log, crc, "of its last frame"),
    F(standby_log, replicas,
      "7 entries: the ids of the main site's nodes that have it, then zeros"),
    F(standby_log, reserved, "zero"),
};

static const struct field standby_greeting_fields[] = {
    F(standby_greeting, magic, "\"LEATLINK\""),
    F(standby_greeting, version, "1"),
    F(standby_greeting, node_id, "that the sender's certificate names; 0: the server refuses"),
};

static const struct field standby_range_fields[] = {
    F(standby_range, log_id, "log id"),
    F(standby_range, flags,
      "1: it continues `chain`; else it begins at a base. 2: only that BASE frame"),
    F(standby_range, end_pos, "where it ends"),
    F(standby_range, chain, "struct leat_chain where it begins; only its position without flag 1"),
};
