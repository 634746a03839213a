/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby's directory (docs/internals/standby.md, and format.md for the bytes).
 *
 *   cut                  struct standby_cut: the newest state that is whole
 *   cut.copy             the same, for when `cut` is damaged
 *   damaged-ID-BASE      a note of damage in that segment (damage.h)
 *   log-ID/BASE.segment  as a node's segment file, of full size
 *   lock                 flock: the follower has it while it runs, and then the promotion
 *   promoted             following has ended for good
 *   state                the follower's last round, for leat standby status; not flushed
 *
 * The stored cut has [start_pos, end_pos) of each log, and those bytes never change. Bytes behind
 * them belong to a round.
 *
 * A drill:      standby_open, standby_pin, standby_load, link and copy, standby_close.
 * A promotion:  standby_open, standby_end_following, standby_load, link and copy, standby_close.
 *
 * A function that fails returns a negative enum leat_error, and leaves one line in `error`. One
 * thread for each struct standby_directory. Tests: tests/system/standby/.
 */
#ifndef LEAT_TOOLS_STANDBY_DIRECTORY_H
#define LEAT_TOOLS_STANDBY_DIRECTORY_H

#include <dirent.h>

#include "base/layout/base_frame.h"

#define STANDBY_MAGIC       "LEATSTBY"
#define STANDBY_VERSION     1u
#define STANDBY_REPAIR_FILE "segment.new"
#define STANDBY_PATH_BYTES  512u
#define STANDBY_ERROR_BYTES 1024u
#define STANDBY_FROM_BYTES  1024u
#define STANDBY_TOKEN_BYTES 160u

/* A node of the main site. */
struct standby_node {
    uint32_t node_id;
    uint16_t flags; /* LEAT_NODE_CLIENT */
    uint16_t port;
    uint64_t serial_min;           /* the lowest valid certificate serial */
    char address[LEAT_HOST_BYTES]; /* an IPv4 address or a name; zero-padded */
};
_Static_assert(sizeof(struct standby_node) == 120, "no padding");

struct standby_log {
    struct leat_catalogue_row row; /* id, name, generation, flags and sizes */
    struct leat_uuid uuid;         /* as in its BASE frames */
    uint64_t history;
    uint64_t start_pos; /* of the first segment that is here. A tiered log has more in the store */
    uint64_t end_pos;   /* above start_pos */
    uint64_t end_offset;
    uint64_t last_time_ns;               /* of the last frame */
    uint64_t run_first_pos;              /* where its term begins */
    uint32_t term;                       /* of the last frame */
    uint32_t crc;                        /* of the last frame */
    uint32_t replicas[LEAT_MEMBERS_MAX]; /* on the main site: node ids, and then zeros */
    uint32_t reserved;
};
_Static_assert(sizeof(struct standby_log) == 232, "no padding");

/* The file `cut` is exactly this. */
struct standby_cut {
    char magic[8];
    uint32_t version;
    uint32_t crc; /* CRC32C of all that follows */
    struct leat_uuid cluster;
    uint64_t history; /* of log 0 */
    uint64_t time_ns; /* since 1970, just before the cut, by the clock of the first follower */
    uint32_t feature_level;
    uint32_t last_node_id; /* the highest that the main site has ever given */
    uint32_t node_count;
    uint32_t log_count;
    /* A join token (storage/join.h), which says how the cluster was founded. Its node id is that of
     * a founder. */
    char token[STANDBY_TOKEN_BYTES];
    char from[STANDBY_FROM_BYTES];             /* the main site's servers, as --from lists them */
    struct standby_node nodes[LEAT_NODES_MAX]; /* the first `node_count`; the others are zero */
    struct standby_log logs[];                 /* by rising id; the first is log 0 */
};
_Static_assert(sizeof(struct standby_cut) == 8928, "no padding");

#define STANDBY_CUT_BYTES_MAX                                                                      \
    (sizeof(struct standby_cut) + LEAT_LOGS_MAX * sizeof(struct standby_log))

/* ---- cut.c: pure ---- */

/* Writes one line to a buffer of STANDBY_ERROR_BYTES, and returns `rc`. */
int standby_fail(char *error, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline size_t standby_cut_bytes(const struct standby_cut *cut)
{
    return sizeof(*cut) + cut->log_count * sizeof(cut->logs[0]);
}

/* The base of the segment that holds the log's last byte. Those below it are sealed. */
static inline uint64_t standby_last_base(const struct standby_log *log)
{
    return (log->end_pos - 1) & ~(log->row.segment_bytes - 1);
}

/* Sets magic, version and CRC. */
void standby_cut_seal(struct standby_cut *cut);
/* Checks bytes from a disk or a link, which are aligned as the struct. LEAT_EVERSION: its format or
 * its feature level is of a later release. LEAT_ECORRUPT. *ret_why is set on failure. */
int standby_cut_check(const void *bytes, size_t length_bytes, const char **ret_why);
/* Of all logs, from their starts to their ends. */
uint64_t standby_logs_bytes(const struct standby_cut *cut);
/* NULL: the cut does not have it. */
const struct standby_log *standby_cut_log(const struct standby_cut *cut, uint32_t log_id);
const struct standby_node *standby_cut_node(const struct standby_cut *cut, uint32_t node_id);

/* ---- directory.c ---- */

struct standby_directory {
    char path[STANDBY_PATH_BYTES];
    int descriptor;
    int lock; /* -1: it is not locked */
    char error[STANDBY_ERROR_BYTES];
};

/* Where the directory is without --dir: DATA_DIR.standby, beside storage.data_dir. */
void standby_default_path(const char *data_dir, char ret_path[STANDBY_PATH_BYTES]);

/* LEAT_ENOLOG: it does not exist, and `creates` is false. Call standby_close() in any case. */
int standby_open(struct standby_directory *directory, const char *path, bool creates);
/* Also unlocks and unpins. */
void standby_close(struct standby_directory *directory);

/* Makes the caller the only writer. LEAT_EINUSE: another one still runs after `timeout_ns`. */
int standby_lock(struct standby_directory *directory, uint64_t timeout_ns);

/* Until standby_unpin(), no segment is deleted. So a cut that is loaded after this call stays
 * readable, while the follower goes on storing newer ones. */
int standby_pin(struct standby_directory *directory);
/* For who deletes segments. False: the directory is pinned. Otherwise call standby_unpin(). */
bool standby_exclude_pins(struct standby_directory *directory);
void standby_unpin(struct standby_directory *directory);

/* Reads `cut`, or else its copy. The caller frees the cut. LEAT_ENOLOG: none is stored yet. Also
 * as standby_cut_check(). */
int standby_load(struct standby_directory *directory, struct standby_cut **ret_cut);
/* The stored cut's time, for its age. That can be ahead, because it never goes back with a clock.
 * Then it is the time at which this host has stored the cut. */
uint64_t standby_taken_ns(const struct standby_directory *directory, const struct standby_cut *cut);
/* Seals the cut, and replaces the stored one durably. Needs the lock. LEAT_ENOSPACE, LEAT_EIO. */
int standby_store(struct standby_directory *directory, struct standby_cut *cut);
/* Rewrites each of the two files that does not hold this loaded cut. As standby_store(). */
int standby_mend(struct standby_directory *directory, const struct standby_cut *cut);

/* Writes `promoted` durably, waits until the follower has seen it and ended, and takes the lock.
 * The stored cut then never changes. It can be repeated. Errors: as standby_lock(). */
int standby_end_following(struct standby_directory *directory, uint64_t timeout_ns);
bool standby_is_promoted(const struct standby_directory *directory);

/* Lists a folder of the directory. NULL: errno says why not. */
DIR *standby_list(const struct standby_directory *directory, const char *name);

/* Both are relative to `descriptor`, for openat() and linkat(). */
#define STANDBY_NAME_BYTES 48u
const char *standby_log_name(uint32_t log_id, char name[STANDBY_NAME_BYTES]);
const char *standby_segment_name(uint32_t log_id, uint64_t base_pos, char name[STANDBY_NAME_BYTES]);

/* Writes "cannot VERB PATH/NAME: " and errno's text. Returns LEAT_ENOSPACE or LEAT_EIO. */
int standby_fail_file(struct standby_directory *directory, const char *verb, const char *name);

#endif
