/* SPDX-License-Identifier: Apache-2.0
 *
 * Consumer groups. leat/leat.h includes this header. leat/stream.h explains `size`.
 *
 * The members of a group share a topic's partitions, and the cluster stores the group's offsets. A
 * member holds its partitions under a lease. It has no thread of its own: leat_group_next,
 * leat_group_wait and leat_group_renew renew the lease, so call one of them at least twice in each
 * lease. A member gives a partition to another one only when it has committed all that it read
 * there, or when its lease has run out. Until then it reads on there.
 *
 * A member belongs to its client's thread. Close it before its topic. It calls leat_topic_refresh
 * on that topic, so size any table of partitions for LEAT_TOPIC_PARTITIONS_MAX.
 */
#ifndef LEAT_GROUP_H
#define LEAT_GROUP_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_GROUP_MEMBERS     128u
#define LEAT_MEMBER_NAME_BYTES 40u /* with the zero */

struct leat_group;
struct leat_topic;

struct leat_group_options {
    uint32_t size;
    uint32_t from; /* enum leat_from: with `value`, where a new group starts in each partition */
    uint64_t value;
    uint64_t lease_ns;  /* 100 ms to an hour; 0: 10 s */
    const char *member; /* a name for leat group ls; NULL: none */
};

/* Joins the group `name` of the topic, and creates it if necessary. A name has 1 to 249 letters,
 * digits, '.', '_' or '-'. `options` may be NULL. Returns 1 if the group is new, and 0 if not. It
 * needs the right to read the topic. Errors: as leat_consumer_open; ESESSIONS (the group has
 * LEAT_GROUP_MEMBERS members); EPERM and EVERSION (the feature level could not be raised). */
LEAT_API int leat_group_join(struct leat_topic *topic, const char *name,
                             const struct leat_group_options *options, uint64_t timeout_ns,
                             struct leat_group **ret_group, char *explanation,
                             size_t explanation_bytes);

/* Leaves the group, so that others take its partitions at once, and frees the member. It waits a
 * second at most, and does not commit. NULL is fine. */
LEAT_API void leat_group_leave(struct leat_group *group);

/* leat_topic_reader_next and leat_topic_reader_wait over the member's partitions. A call that
 * renews the lease waits for that, a second at most. Further errors:
 *   EREVOKED   The lease ran out. The open transaction cannot commit. Forget what was read since
 *              the last commit. The next call joins again.
 *   ENOLEADER  The lease cannot be renewed now, so no record is given. Call again.
 *   ENOLOG     The group or the topic was deleted. */
LEAT_API int leat_group_next(struct leat_group *group, struct leat_record *ret_record,
                             uint32_t *partition);
LEAT_API int leat_group_wait(struct leat_group *group, uint64_t timeout_ns,
                             struct leat_record *ret_record, uint32_t *partition);

/* The reader of one of the member's partitions, for leat_reader_key and its like. It is valid until
 * the next call on the member. NULL: the member does not read that partition. */
LEAT_API struct leat_reader *leat_group_reader_of(const struct leat_group *group,
                                                  uint32_t partition);

/* How many partitions the member reads now. *ret_share (may be NULL) receives how many it is to
 * get. The two differ until other members have released theirs, or their leases have run out. */
LEAT_API uint32_t leat_group_assigned(const struct leat_group *group, uint32_t *ret_share);

/* Stores the offsets behind every record that the member has given. Errors: EREVOKED (nothing was
 * stored), and those of leat_append. After any error, reading goes on at the stored offsets. */
LEAT_API int leat_group_commit(struct leat_group *group, uint64_t timeout_ns);

/* Adds those offsets to the client's open transaction and commits it, so that both are stored or
 * neither. It repeats the transaction while only other members' commits are in its way. Errors: as
 * leat_group_commit and leat_txn_commit. */
LEAT_API int leat_group_commit_txn(struct leat_group *group, uint64_t timeout_ns,
                                   struct leat_result *result);

/* Begins a new lease, without reading or committing. Errors: EAGAIN (not in time), those of
 * leat_append, and EREVOKED. Only that one ends the validity of the last record. The next commit
 * gives it too, and so does the next read unless the member is rewound first. */
LEAT_API int leat_group_renew(struct leat_group *group, uint64_t timeout_ns);

/* Reading goes on at the stored offsets. Call it after aborting a transaction. */
LEAT_API void leat_group_rewind(struct leat_group *group);

/* ---- administration ---- */

struct leat_group_entry {
    char name[256];
    char topic[256]; /* empty: it was deleted */
    uint32_t log;    /* that holds its state; deleting it deletes the group */
    uint32_t owner_uid;
    uint64_t reserved[4];
};

/* Up to `max` groups of all topics; *ret_count: how many there are. Errors: as leat_logs. */
LEAT_API int leat_groups(const char *socket, struct leat_group_entry *entries, size_t max,
                         size_t *ret_count);

struct leat_group_member {
    char name[LEAT_MEMBER_NAME_BYTES];
    uint64_t id;
    uint64_t lease_end_ns; /* in log time. A dead member is listed until another one writes */
    uint64_t reserved[2];
};

struct leat_group_partition {
    uint64_t offset;
    uint64_t member; /* its owner's id; 0: none */
    uint64_t reserved[2];
};

/* Writes up to `max` members, and an element of `partitions` for each partition of the topic.
 * Returns the number of members. Errors: ENOTFOUND, EDEADLINE, ECORRUPT, and those of a reader. */
LEAT_API int leat_group_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
                                 struct leat_group_member *members, unsigned max,
                                 struct leat_group_partition *partitions);

/* Moves the group's offset in every partition to `from` and `value`. An offset beyond a partition's
 * end becomes that end. Errors: EBUSY (a member's lease still runs), and those of
 * leat_group_describe and leat_append. */
LEAT_API int leat_group_reset(struct leat_topic *topic, const char *name, enum leat_from from,
                              uint64_t value, uint64_t timeout_ns);

#ifdef __cplusplus
}
#endif

#endif
