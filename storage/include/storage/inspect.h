/* SPDX-License-Identifier: Apache-2.0
 *
 * Offline reading of a data directory whose node is stopped: nothing is written. For `leat inspect`
 * and `leat verify`. One thread.
 */
#ifndef LEAT_STORAGE_INSPECT_H
#define LEAT_STORAGE_INSPECT_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/storage.h"

enum leat_inspect_what {
    LEAT_INSPECT_IDENTITY = 1,
    LEAT_INSPECT_VOTES = 2,
    LEAT_INSPECT_JOURNAL = 4,
    LEAT_INSPECT_SEGMENTS = 8,
    LEAT_INSPECT_FRAMES = 16,
    LEAT_INSPECT_LOGS = 32, /* the catalogue's, also deleted ones, and each of their placements */
};

enum leat_field_kind { LEAT_FIELD_NUMBER, LEAT_FIELD_TEXT, LEAT_FIELD_FLAG };

struct leat_field {
    const char *name; /* one word */
    enum leat_field_kind kind;
    uint64_t number;  /* FLAG: 0 or 1 */
    const char *text; /* TEXT: printable ASCII */
};

/* One thing that was found, by its fields. */
struct leat_finding {
    const char *kind; /* one word: "identity", "segment", "frame", ... */
    const struct leat_field *fields;
    unsigned field_count;
};

/* What it is given is valid until it returns. */
typedef void leat_inspect_visit(void *context, const struct leat_finding *finding);

/* The last writes of an owner that died are waited for, 10 s at most, and that is told each second.
 */
typedef void leat_inspect_waits(const char *line);

/* `waits` may be NULL: then it is not waited. Tells what is there, valid or not. Where frames or
 * the catalogue end in damage, all the rest is told, and LEAT_ECORRUPT returned. */
int leat_inspect(const char *directory, unsigned what, leat_inspect_visit *visit, void *context,
                 leat_inspect_waits *waits, char *error, unsigned error_bytes);

struct leat_digest {
    uint32_t log_id;
    uint32_t crc;       /* CRC32C of what the range has of the verified bytes */
    uint64_t begin_pos; /* the lowest position held */
    uint64_t end_pos;   /* of the intact chain, journal tail included */
    uint64_t commit_d;  /* as journalled */
    uint64_t records;
    bool uncertain; /* the journal's newest record may be torn or lost */
};

/* [begin_pos, end_pos) */
struct leat_digest_range {
    uint64_t begin_pos, end_pos;
};

struct leat_verification {
    void *context;
    /* Which bytes of a log are digested; false: it is left out. */
    bool (*wants)(void *context, uint32_t log_id, struct leat_digest_range *ret_range);
    /* What became of it: 0, LEAT_ECORRUPT (damage: `why` names the position) or another error. */
    void (*found)(void *context, const struct leat_digest *digest, int error, const char *why);
    leat_frame_visit *visit; /* gets the frames of the log that was wanted last; may be NULL */
};

/* Waits for nobody: leat_inspect() comes first. Verifies every frame of the logs that a directory
 * holds, each from its lowest held segment on (chain, CRCs, journal tail). Returns 0 whatever was
 * found of them, or what opening said. */
int leat_verify(const char *directory, const struct leat_verification *verification, char *error,
                unsigned error_bytes);

/* Visits every frame of one replica, committed or not. Returns LEAT_ECORRUPT, after the intact
 * frames, if the replica is damaged. */
int leat_replica_walk(const char *directory, uint32_t log_id, leat_frame_visit *visit,
                      void *context, char *error, unsigned error_bytes);

/* Reads only the identity, which never changes, so the node may be running. */
int leat_inspect_identity(const char *directory, struct leat_identity *ret_identity, char *error,
                          unsigned error_bytes);

struct leat_survey {
    void *context;
    leat_frame_visit *visit; /* the frames that a start would recover, from a BASE frame on */
    /* After the frames of each replica. */
    void (*found)(void *context, const struct leat_storage_log_info *info,
                  const struct leat_recovered *recovered);
    uint64_t commit_d;             /* of the replica that is visited, by its journal */
    struct leat_identity identity; /* results */
    uint64_t incarnation;
};

/* Reads every replica as a start without arenas would. Damage is reported to `found`. */
int leat_replicas_survey(const char *directory, struct leat_survey *survey, char *error,
                         unsigned error_bytes);

/* Marks a diverged replica to be rebuilt from its peers at the node's next start. This is the only
 * function here that writes. Returns LEAT_EINVAL if the replica has not diverged. */
int leat_replica_rebuild(const char *directory, uint32_t log_id, char *error, unsigned error_bytes);

#endif
