/* SPDX-License-Identifier: Apache-2.0
 *
 * Blocking access to a service's four topics, for its processes and for the tools. One thread.
 */
#ifndef LEAT_SERVICE_STORE_H
#define LEAT_SERVICE_STORE_H

#include "protocol/control_record.h"

enum store_log { STORE_IN, STORE_OUT, STORE_SNAP, STORE_CTL, STORE_LOGS };

#define STORE_PIECE_BYTES SERVICE_LIMIT(256u << 10, 256u)
#define STORE_ANYWHERE    UINT64_MAX

extern const char *const store_suffixes[STORE_LOGS]; /* ".in" and so on */

struct store {
    struct leat_client *client;
    char *socket; /* may be NULL */
    char name[LEAT_LONG_NAME_BYTES];
    uint32_t logs[STORE_LOGS];
    uint64_t created_ns; /* of NAME.ctl. Its older records stem from a backup */
    uint64_t timeout_ns; /* of one step */
    struct leat_reader *control_reader;
    uint64_t control_end;                  /* the offset behind `control` */
    uint64_t control_time_ns;              /* its log time */
    uint64_t control_distance;             /* from the last whole record */
    uint64_t cluster_ns, cluster_asked_ns; /* the cluster's time, and the local one then */
    struct control control, draft;
    uint8_t encoded[CONTROL_RECORD_BYTES];
    char why[2 * CONTROL_TEXT_BYTES]; /* explains the last error, or is empty */
};

/* ---- store.c ---- */

/* Finds the topics and attaches. `options` may set the socket and the client's sizes. Call
 * store_close also after an error. Errors: ENOTFOUND, EAGAIN (being restored), as leat_attach. */
int store_open(struct store *store, const struct leat_options *options, const char *name,
               uint64_t timeout_ns);
/* Only finds the topics, and leaves store->client NULL. */
int store_find(struct store *store, const char *socket, const char *name, uint64_t timeout_ns);
void store_close(struct store *store);

/* Writes store->why, and returns `error`. */
__attribute__((format(printf, 3, 4))) int store_explain(struct store *store, int error,
                                                        const char *format, ...);
/* store->why, or else the error's text. */
const char *store_why(const struct store *store, int error);
/* False if the error may pass. */
bool client_error_is_final(int error);
/* The same, but it asks the node to tell a removed service from a replica that has moved. */
bool store_error_is_final(struct store *store, int error);

/* The cluster's time, or else that of the control record. This host's wall clock may be wrong. */
uint64_t store_now_ns(struct store *store);
/* The log's next offset, linearizable at the durable level. */
int store_end(struct store *store, enum store_log log, uint64_t *ret_offset);
/* Opens a durable reader and waits for its first record. Close *reader also after an error. */
int store_seek(struct store *store, enum store_log log, enum leat_from from, uint64_t value,
               struct leat_reader **reader, struct leat_record *ret_record);
/* Appends durably at the offset `at`, or STORE_ANYWHERE. `ret_offset` may be NULL. */
int store_append(struct store *store, enum store_log log, uint64_t at, struct span tag,
                 struct span value, uint64_t *ret_offset);

/* ---- register.c ---- */

/* Lets the client attach again after its node's restart. */
void store_poll(struct store *store);
/* Makes store->control current, linearizably. */
int control_load(struct store *store);
/* Takes the newer records that this node has, without waiting. */
int control_follow(struct store *store);
/* Lets `change` edit a copy of the control record, and stores that. It starts over if another
 * writer was faster. If `change` returns other than 0, that is the result, and nothing is stored.
 */
int control_change(struct store *store,
                   int (*change)(struct store *store, struct control *draft, void *context),
                   void *context);

/* ---- snapshots.c ---- */

/* Called between two pieces. An error ends the transfer. */
struct store_pulse {
    int (*beat)(void *context);
    void *context;
};

/* Returns 1 if the commands still lead to `progress`, and 0 if not. Errors: also ETRIMMED. */
int store_has_history(struct store *store, const struct progress *progress);
/* Appends the file's pieces, and completes `snapshot`, whose progress is set. */
int snapshot_upload(struct store *store, int file, struct snapshot *snapshot,
                    struct store_pulse pulse);
/* Writes the snapshot to an empty file, and verifies it (SC5). With the file -1 it only verifies.
 * Errors: also ECORRUPT, ETRIMMED, ENOSPACE. */
int snapshot_download(struct store *store, const struct snapshot *snapshot, int file,
                      struct store_pulse pulse);
/* Returns a new file with the snapshot: on a disk, or else in memory. `before_memory` runs before
 * the latter. Errors: as snapshot_download. */
int snapshot_fetch(struct store *store, const struct snapshot *snapshot, struct store_pulse pulse,
                   struct store_pulse before_memory);

/* ---- trim.c ---- */

/* Trims the pieces of dropped snapshots, and the commands that the retention and SV6 allow. */
int store_trim(struct store *store);
/* Trims the commands below `position` although nothing can be appended (SC6). ETRIMMED: the
 * snapshots have allowed only a part of that, or nothing. */
int step_trim(struct store *store, uint64_t position);

/* ---- steps.c: an operator's steps. Each explains a refusal in store->why. ---- */

/* Waits until a snapshot includes every command so far. With `force`, even the last process tries
 * what has killed another (SC3). */
int step_snapshot(struct store *store, bool force, struct snapshot *ret_snapshot);
int step_discard(struct store *store, uint64_t snapshot_offset);
/* Skips a timer or a session's end at `offset`. With `input_kind` 0, it skips the input that has
 * failed there, or else that record's own. LEAT_INPUT_COMMAND is the same, also if a timer could be
 * the cause. */
int step_skip(struct store *store, uint64_t offset, uint32_t input_kind, uint64_t input_id);
/* Appends a version record. Unless forced, it refuses if no process runs or one is too old, and it
 * waits until a process has applied the record. */
int step_upgrade(struct store *store, uint64_t version, bool force, uint64_t *ret_offset);
/* Appends the record that raises the commands to SERVICE_FORMAT, unless store->control shows that
 * they have it. Call it before a command that format 1 would take for a tick (SV13). */
int step_format(struct store *store);

/* ---- session_steps.c: they need a running process ---- */

struct open_session {
    uint64_t id, calls;
    uint32_t user;
    bool is_remote;
    struct listed_session times;
    struct span label;
};

/* Calls `take` for each open session, in the order of their ids. */
int step_list_sessions(struct store *store,
                       void (*take)(const struct open_session *session, void *context),
                       void *context);
/* ENOSESSION: it is not open. */
int step_close_session(struct store *store, uint64_t session);

/* ---- resume.c ---- */

struct resumption {
    uint64_t void_begin, void_end; /* offsets of NAME.out that no longer count */
    uint64_t discarded_snapshots;
    bool was_halted;  /* false: only single processes had stopped */
    bool has_process; /* one has caught up since. False: none is running */
};

/* Ends a halt or clears a dissent, and waits until the running processes have caught up. EDIFFERS:
 * they halted again. With `accepts_loss`, what contradicts the commands becomes void first (SV9).
 */
int step_resume(struct store *store, bool accepts_loss, struct resumption *ret_resumption);

#endif
