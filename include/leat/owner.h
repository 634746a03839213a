/* SPDX-License-Identifier: Apache-2.0
 *
 * For a gateway that appends on behalf of remote producers, as leat-kafka does: owner epochs,
 * stamped records, readers of one partition, and the audit log.
 * leat/stream.h explains `size`.
 */
#ifndef LEAT_OWNER_H
#define LEAT_OWNER_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- owner epochs ----
 *
 * A log has an owner epoch beside its fence. It is checked only on owned batches, so it shuts out
 * an earlier gateway and no other writer. */

/* Starts to raise the log's owner epoch to `epoch`. leat_poll gives the result, whose offset is the
 * next record's, or UINT64_MAX. An epoch that is not above the log's ends with LEAT_EDISOWNED, and
 * `detail` is the log's. It takes no offset and passes a fence. It needs the right to append.
 * Errors: as leat_append_start. */
LEAT_API int leat_own_start(struct leat_client *client, uint32_t log, uint64_t epoch,
                            uint64_t timeout_ns, uint64_t user);

/* A durable leat_batch_commit that ends with LEAT_EDISOWNED unless the log's owner epoch is
 * `epoch`. A fence refuses it, unless it holds only markers. Of a client's owned batches that are
 * in flight together and are not refused by a fence, a prefix is appended. */
LEAT_API int leat_batch_commit_owned(struct leat_client *client, uint64_t epoch,
                                     uint64_t timeout_ns, uint64_t user);

/* ---- stamps ----
 *
 * A record with LEAT_STAMP_TXN or LEAT_STAMP_SPLIT is provisional: a later record of its log says
 * whether it counts. Readers, consumers, groups and compaction wait for that verdict. They skip
 * markers and the records that do not count. */

/* Added to the `level` of leat_reader_open: the reader gives those too, and waits for no verdict.
 */
#define LEAT_READ_UNCOMMITTED 1024u
/* Likewise, for a program that validates its offset itself: one beyond the end is waited for. */
#define LEAT_READ_UNCHECKED 2048u

enum leat_stamp_flag {
    LEAT_STAMP_FIRST = 1, /* begins a producer's batch; has all fields but `decision` */
    LEAT_STAMP_TXN = 2,   /* counts if the next COMMIT or ABORT of its `producer` is a COMMIT */
    LEAT_STAMP_SPLIT = 4, /* counts if it is a LAST, or a LAST follows before a VOID */
    LEAT_STAMP_LAST = 8,  /* with SPLIT: ends the batch. A log has one open split batch at most */
    /* Markers: */
    LEAT_STAMP_COMMIT = 16, /* has `producer`, `epoch` and `decision` */
    LEAT_STAMP_ABORT = 32,  /* likewise */
    LEAT_STAMP_VOID = 64,
    LEAT_STAMP_COMPRESSED = 128, /* with FIRST and TXN at most: see below */
};

/* The log of the decisions. A backup holds a transaction only if it holds its decision. */
#define LEAT_DECISIONS_LOG "kafka-state"

/* A record stores its codec and the fields that its flags name. The others read as 0. */
struct leat_stamp {
    uint32_t size;
    uint32_t flags; /* enum leat_stamp_flag */
    int64_t producer;
    uint64_t decision; /* an offset of LEAT_DECISIONS_LOG */
    int32_t sequence;  /* of the batch's first record */
    uint32_t count;    /* of the batch's records */
    int16_t epoch;     /* the producer's */
    uint16_t codec;    /* 0 to 7: how the producer compressed it. Every record stores this */
    uint16_t reserved[2];
};

#define LEAT_STAMP_BYTES 24u /* that a stamp adds to its record, at most */

/* leat_batch_add_envelope with a stamp. A stamp without flags takes no bytes. */
LEAT_API int leat_batch_add_stamped(struct leat_client *client,
                                    const struct leat_envelope *envelope,
                                    const struct leat_stamp *stamp);

/* The stamp of the record that the reader gave last (EINVAL: it gave none). */
LEAT_API int leat_reader_stamp(const struct leat_reader *reader, struct leat_stamp *stamp);

/* leat_reader_headers, but a header with a null value has the `value` NULL. */
LEAT_API int leat_reader_nullable_headers(const struct leat_reader *reader,
                                          struct leat_header *headers, unsigned max);

/* ---- compressed batches ----
 *
 * An envelope with LEAT_STAMP_COMPRESSED stands for several records, and takes an offset for each.
 * Its key is this head. Its value is their compressed bytes, in the encoding of Kafka's record
 * batches. Its time is their highest; without one they have the log's time. The stamp's codec is 1
 * for gzip, 2 for snappy, 3 for lz4 or 4 for zstd. The caller must have checked the records.
 *
 * It must be alone in its batch. Only the node's user and root may append it. */

struct leat_compressed_head {
    uint16_t last_index; /* the number of records, less one */
    uint16_t encoding;   /* 0 */
    uint32_t expanded_bytes;
    int64_t base_time_ms; /* to which each record adds its own delta */
};

#define LEAT_COMPRESSED_BYTES (16u << 20) /* the highest expanded_bytes */
#define LEAT_KEEP_BEGUN       (1u << 8)
#define LEAT_KEEP_ALL         UINT32_MAX

/* The reader then gives such an envelope instead of its records, if `keeps` has the bit 1 << codec.
 * A batch that begins below the reader's offset also needs LEAT_KEEP_BEGUN, and is given at that
 * offset. leat_reader_offset then tells the batch's end. Not for a consumer's or group's reader. */
LEAT_API void leat_reader_keep_compressed(struct leat_reader *reader, uint32_t keeps);

/* The memory that the reader holds for the expanded records of its current batch. */
LEAT_API size_t leat_reader_expanded_bytes(const struct leat_reader *reader);

/* ---- runs ----
 *
 * A run is one frame with many records of a service's commands or output. libleat-service writes
 * them (docs/internals/format.md), and readers get the records. */

/* Added to `ack | LEAT_STORED` of a batch's commit: its only record is a run. It ends with
 * EPERM or EACCESS if the log does not take this run. */
#define LEAT_STORED_RUN 512u
/* For leat_reader_keep_compressed; LEAT_KEEP_ALL does not include it. The reader gives a run as one
 * record, as with LEAT_KEEP_BEGUN, and leat_reader_stored then returns LEAT_READ_RUN. A higher bit
 * cancels it, so 2 * LEAT_KEEP_RUNS - 1 keeps batches and runs. */
#define LEAT_KEEP_RUNS (1u << 9)
#define LEAT_READ_RUN  2

/* ---- reading one partition ---- */

enum leat_partition_flag {
    LEAT_PARTITION_UNCOMMITTED = 1, /* also gives the records of open and aborted transactions */
    /* The caller has a compacted partition's table as of `offset`. It gets LEAT_ESTALE if a later
       deletion was dropped. Without the flag it has no table, also after a seek. */
    LEAT_PARTITION_RESUMES = 2,
};

/* A durable topic reader of one partition, from `offset`. Whenever it gives no record,
 * leat_reader_offset of its leat_topic_reader_of is the first offset that it has neither given nor
 * skipped. While it waits for a verdict it gives LEAT_EAGAIN. On a non-blocking client, a long
 * search or skip is cut into steps by LEAT_EPENDING. Errors: as leat_topic_reader_open. */
LEAT_API int leat_partition_reader_open(struct leat_topic *topic, uint32_t partition,
                                        uint64_t offset, uint32_t flags,
                                        struct leat_topic_reader **ret_reader);

/* leat_topic_define for the user `info->settings.owner_uid`, if the caller is the node's user or
 * root. Other callers own their topic. */
LEAT_API int leat_topic_define_for(const char *socket, const struct leat_topic_info *info,
                                   uint64_t timeout_ns, char *explanation,
                                   size_t explanation_bytes);

/* ---- the audit log ----
 *
 * Only the node's user and root may name another user (EPERM). Both functions wait for the node. */

struct leat_actor {
    uint32_t uid;
    char login[LEAT_LOG_NAME_BYTES]; /* empty: the user has none */
};

/* Returns function(context). The audit log's lines about the changes that it makes name the actor.
 * The caller's own rights still apply. */
LEAT_API int leat_act_for(const struct leat_actor *actor, int (*function)(void *context),
                          void *context);

/* Records that the caller has refused the actor `action` on `name` (may be NULL), `count` times.
 * Errors: as leat_logs. */
LEAT_API int leat_audit_refusal(const char *socket, const struct leat_actor *actor,
                                const char *action, const char *name, uint32_t count);

#ifdef __cplusplus
}
#endif

#endif
