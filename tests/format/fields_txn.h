/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the formats of transactions, as in fields.h.
 */
#include "base/layout/txn.h"
#include "dataplane/wire.h"
#include "field.h"

static const struct field leat_txn_name_fields[] = {
    F(leat_txn_name, client, "the client of the session"),
    F(leat_txn_name, number, "chosen by the client"),
};

static const struct field leat_part_head_fields[] = {
    F(leat_part_head, name, "struct leat_txn_name"),
    F(leat_part_head, detail, "of the error, as in REFUSED"),
    F(leat_part_head, error, "0: the vote is yes; else it is no, and no records follow"),
    F(leat_part_head, record_count, "at most 1,024"),
    F(leat_part_head, slot, "of the row, below 1,024"),
    F(leat_part_head, count, "participants, 1 to 64"),
    F(leat_part_head, self, "this log's index among them"),
    F(leat_part_head, flags, "enum leat_part_flag"),
    F(leat_part_head, reserved, "zero"),
};

static const struct field leat_participant_fields[] = {
    F(leat_participant, log_id, "not 0"),
    F(leat_participant, record_count, "of its part"),
    F(leat_participant, began_pos, "its commitD when the client committed, or less"),
};

static const struct field leat_part_item_fields[] = {
    F(leat_part_item, payload_bytes, "of the record"),
    F(leat_part_item, flags, "1: it has a key and headers"),
};

static const struct field leat_decide_payload_fields[] = {
    F(leat_decide_payload, name, "struct leat_txn_name; CLOSE: zero"),
    F(leat_decide_payload, position, "of the PREPARE frame; BAR: the part's began_pos"),
    F(leat_decide_payload, record_count, "COMMIT: RECORD frames that follow"),
    F(leat_decide_payload, slot, "of the row"),
    F(leat_decide_payload, verdict, "enum leat_verdict"),
    F(leat_decide_payload, log_count, "32-bit log ids that follow: all logs that get records"),
};

static const struct field leat_base_txn_fields[] = {
    F(leat_base_txn, floor_pos, "parts that began below it are barred"),
    F(leat_base_txn, is_closed, "1: all parts are refused"),
    F(leat_base_txn, reserved, "zero"),
};

static const struct field leat_part_bar_fields[] = {
    F(leat_part_bar, name, "struct leat_txn_name"),
    F(leat_part_bar, began_pos, "of the part"),
};

static const struct field leat_part_row_fields[] = {
    F(leat_part_row, name, "struct leat_txn_name"),
    F(leat_part_row, position, "of the PREPARE frame"),
    F(leat_part_row, length_bytes, "likewise"),
    F(leat_part_row, session, "likewise"),
    F(leat_part_row, slot, "likewise"),
    F(leat_part_row, count, "likewise"),
    F(leat_part_row, self, "likewise"),
    F(leat_part_row, flags, "enum leat_part_flag"),
    F(leat_part_row, reserved, "zero"),
};

static const struct field leat_wire_note_fields[] = {
    F(leat_wire_note, name, "struct leat_txn_name"),
    F(leat_wire_note, from_log, "the sender's log"),
    F(leat_wire_note, to_log, "the receiver's log"),
    F(leat_wire_note, prepared, "a bit for each participant whose yes is committed"),
    F(leat_wire_note, published, "a bit for each participant whose DECIDE is committed"),
    F(leat_wire_note, began_pos, "of the receiver's part; in an answer all ones, or 0 from 0.2.0"),
    F(leat_wire_note, kind, "enum leat_wire_note_kind"),
    F(leat_wire_note, flags, "enum leat_wire_note_flag"),
    F(leat_wire_note, count, "participants"),
    F(leat_wire_note, from, "the sender's index among them"),
    F(leat_wire_note, to, "the receiver's"),
    F(leat_wire_note, reach, "how many nodes may relay the note, and its answer; version 15"),
    F(leat_wire_note, hops, "how many still may, the receiver included"),
    F(leat_wire_note, reserved, "zero"),
};
