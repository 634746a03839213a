/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of a backup's cut, as in fields.h.
 */
#include "dataplane/wire_cut.h"
#include "field.h"

static const struct field leat_wire_cut_fields[] = {
    F(leat_wire_cut, backup_id, "random; names the backup's hold"),
    F(leat_wire_cut, serial, "of the answering worker's notes; from PAUSED on"),
    F(leat_wire_cut, attempt, "of the backup, from 1 on"),
    F(leat_wire_cut, step, "1 HOLD, 2 PAUSE, 3 PAUSED, 4 COLLECT, 5 ROWS"),
    F(leat_wire_cut, pause_ns, "the longest that commits may wait"),
    F(leat_wire_cut, cursor, "COLLECT, ROWS: the first note that is asked for"),
    F(leat_wire_cut, next_cursor, "ROWS: the next to ask for; all ones: none is left"),
    F(leat_wire_cut, reserved, "zero"),
};

static const struct field leat_cut_row_fields[] = {
    F(leat_cut_row, log_id, "log id"),
    F(leat_cut_row, term, "of the leader that answers"),
    F(leat_cut_row, start_pos, "all below was trimmed"),
    F(leat_cut_row, end_pos, "the log's end"),
    F(leat_cut_row, end_offset, "the next offset there"),
    F(leat_cut_row, time_ns, "the log time there"),
    F(leat_cut_row, parts_pos, "of the oldest PREPARE frame that has a row; all ones: none has"),
    F(leat_cut_row, fence_epoch, "the log's fence"),
};

static const struct field leat_hold_fields[] = {
    F(leat_hold, logs, "a bit for each log id, modulo 2,048"),
    F(leat_hold, position, "the next field's log is held only from here on"),
    F(leat_hold, log_id, "the log that is being copied"),
    F(leat_hold, reserved, "ignored"),
};
