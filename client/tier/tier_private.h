/* SPDX-License-Identifier: Apache-2.0
 *
 * The keeper's part in tiered storage (docs/internals/tiering.md).
 *
 *   tier.c    the handle, the node's answers and the objects' names
 *   upload.c  segments into the store (TS1), and their check before the replicas drop them (TS5)
 *   supply.c  segments out of it
 *   sweep.c   deletion (TS3), and the search for lost objects
 *
 * Tests: tests/system/storage/test_tiering.py, tests/sim/.
 */
#ifndef LEAT_CLIENT_TIER_PRIVATE_H
#define LEAT_CLIENT_TIER_PRIVATE_H

#include "admin/logs_private.h"
#include "include/client/catalogue.h"
#include "leat/tier.h"

#define TIER_NAME_BYTES 160u
#define TIER_MEMOS      4096u
#define TIER_NO_END     UINT64_MAX

/* An empty object, whose name says that a log owns a history or has given positions up. */
struct tier_note {
    struct leat_uuid uuid;
    uint32_t log_id;
    uint64_t history; /* owned below end_pos; 0: the log needs nothing below end_pos */
    uint64_t end_pos;
    uint64_t stamp; /* the history id of log 0; without a history, the cluster time */
};

/* Saves requests to the store. */
struct tier_memo {
    uint32_t log_id;
    uint64_t history, epoch;
    bool is_noted;
    uint64_t stored_pos; /* the end of this keeper's last upload */
    struct leat_chain aged;
};

struct leat_tier {
    char socket[128];
    struct leat_store store;
    struct leat_tier_report report;
    struct leat_uuid cluster;
    uint64_t incarnation, synced_incarnation; /* of the node */
    char text[LEAT_CONTROL_TEXT_BYTES_MAX + 1];
    int supply_socket; /* -1: none */
    uint8_t *buffer;   /* a segment; NULL between busy times */
    uint64_t buffer_bytes;
    uint32_t turn;
    struct tier_memo memos[TIER_MEMOS]; /* by log id */
    uint64_t catalogue_version;         /* 0: not known */
    struct client_catalogue catalogue;
};

struct tier_log {
    struct leat_tier *tier;
    uint32_t id;
    struct leat_label_row label;
    struct leat_tier_state state;
};

/* The history id of log 0. It changes when the catalogue itself may have lost changes. */
static inline uint64_t tier_epoch(const struct leat_tier *tier)
{
    return tier->catalogue.labels[0].history;
}

/* Asks for the state of log 0, whoever leads it. The catalogue is read afterwards. */
int tier_begin(struct leat_tier *tier, struct tier_log *ret_catalogue);
/* Reads the catalogue if it has changed. */
int tier_catalogue_refresh(struct leat_tier *tier);
/* Hands the report to the caller, and returns `rc`. */
int tier_end(struct leat_tier *tier, struct leat_tier_report *report, int rc);
/* Of a row of the catalogue. LEAT_ENOTLEADER: the node does not lead it. */
int tier_log_open(struct leat_tier *tier, uint32_t row, struct tier_log *log);
/* Renews the log's state. */
int tier_ask(struct tier_log *log, struct leat_tier_request request);
void tier_warn(const struct leat_tier *tier, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns the length of the prefix that a history's objects share. */
size_t tier_object_name(const struct leat_tier *tier, const struct leat_uuid *log, uint64_t history,
                        uint64_t base_pos, char name[TIER_NAME_BYTES]);
/* Returns the length of the prefix that all notes share. */
size_t tier_note_name(const struct leat_tier *tier, const struct tier_note *note,
                      char name[TIER_NAME_BYTES]);
int tier_note_put(const struct leat_tier *tier, const struct tier_note *note);
/* The notes that say which objects the log owns. Returns how many there are. */
unsigned tier_claims(const struct tier_log *log, struct tier_note ret_notes[LEAT_TIER_RANGES + 1]);

/* LEAT_ENOTFOUND, with a warning: the log has stored segments, and this store is not theirs. */
int tier_store_check(const struct tier_log *log);

/* Reads a stored segment's object, and uploads it again if it is lost or damaged. LEAT_OK: the
 * object is whole now. */
int tier_object_check(const struct tier_log *log, uint64_t history, uint64_t base_pos);
void tier_buffer_free(struct leat_tier *tier);

#endif
