/* SPDX-License-Identifier: Apache-2.0
 *
 * What the numbers in kinds, flags and marks stand for. A switch over each enum sees to it that
 * none is missing: the compiler says so (-Wswitch). LISTED(enum, shift, prefix, list, what else the
 * enum has that stands for nothing).
 */
#define FRAME_TYPES(N)                                                                             \
    N(LEAT_FRAME_RECORD)                                                                           \
    N(LEAT_FRAME_PAD)                                                                              \
    N(LEAT_FRAME_TERM)                                                                             \
    N(LEAT_FRAME_BASE)                                                                             \
    N(LEAT_FRAME_SESSION_OPEN)                                                                     \
    N(LEAT_FRAME_SESSION_CLOSE)                                                                    \
    N(LEAT_FRAME_TRIM)                                                                             \
    N(LEAT_FRAME_CATALOGUE)                                                                        \
    N(LEAT_FRAME_CONFIG)                                                                           \
    N(LEAT_FRAME_FENCE)                                                                            \
    N(LEAT_FRAME_PREPARE)                                                                          \
    N(LEAT_FRAME_DECIDE)                                                                           \
    N(LEAT_FRAME_REFUSED)                                                                          \
    N(LEAT_FRAME_CLUSTER)                                                                          \
    N(LEAT_FRAME_ORIGIN) N(LEAT_FRAME_TOPIC) N(LEAT_FRAME_TIER)
#define FRAME_FLAGS(N)                                                                             \
    N(LEAT_FRAME_FLAG_CONTINUES)                                                                   \
    N(LEAT_FRAME_FLAG_CONDITIONAL)                                                                 \
    N(LEAT_FRAME_FLAG_TRANSACTION)                                                                 \
    N(LEAT_FRAME_FLAG_ENCRYPTED)                                                                   \
    N(LEAT_FRAME_FLAG_KEYED)                                                                       \
    N(LEAT_FRAME_FLAG_PROVISIONAL) N(LEAT_FRAME_FLAG_PACKED) N(LEAT_FRAME_FLAG_COMPRESSED)
#define PART_FLAGS(N) N(LEAT_PART_LOCKS) N(LEAT_PART_COMMITTED)
#define VERDICTS(N)                                                                                \
    N(LEAT_VERDICT_COMMIT)                                                                         \
    N(LEAT_VERDICT_ABORT) N(LEAT_VERDICT_FORGET) N(LEAT_VERDICT_BAR) N(LEAT_VERDICT_CLOSE)
#define NOTE_KINDS(N)                                                                              \
    N(LEAT_NOTE_VOTES)                                                                             \
    N(LEAT_NOTE_ABSENT) N(LEAT_NOTE_CLOSE) N(LEAT_NOTE_DRAINED) N(LEAT_NOTE_RESUME)
#define NOTE_FLAGS(N) N(LEAT_NOTE_ABORTED) N(LEAT_NOTE_ASKS) N(LEAT_NOTE_INSISTS)
#define BASE_FLAGS(N) N(LEAT_BASE_ACCEPTS_REPLICATED) N(LEAT_BASE_SPARSE)
#define CATALOGUE_OPERATIONS(N)                                                                    \
    N(LEAT_CATALOGUE_CREATE)                                                                       \
    N(LEAT_CATALOGUE_DELETE) N(LEAT_CATALOGUE_CONFIGURE) N(LEAT_CATALOGUE_ALLOW)
#define CONFIG_FLAGS(N) N(LEAT_CONFIG_FORCED)
#define CLUSTER_EFFECTS(N)                                                                         \
    N(LEAT_EFFECT_NODE)                                                                            \
    N(LEAT_EFFECT_LEVEL)                                                                           \
    N(LEAT_EFFECT_PLACE)                                                                           \
    N(LEAT_EFFECT_CREATE) N(LEAT_EFFECT_PREFER)
#define NODE_STATES(N)                                                                             \
    N(LEAT_NODE_FREE)                                                                              \
    N(LEAT_NODE_JOINING)                                                                           \
    N(LEAT_NODE_ACTIVE)                                                                            \
    N(LEAT_NODE_LEAVING)
#define NODE_FLAGS(N) N(LEAT_NODE_DRAINED) N(LEAT_NODE_CLIENT) N(LEAT_NODE_PREFERRED)
#define CLUSTER_OPERATIONS(N)                                                                      \
    N(LEAT_CLUSTER_UPGRADE)                                                                        \
    N(LEAT_CLUSTER_ADD)                                                                            \
    N(LEAT_CLUSTER_REMOVE)                                                                         \
    N(LEAT_CLUSTER_CANCEL)                                                                         \
    N(LEAT_CLUSTER_DRAIN)                                                                          \
    N(LEAT_CLUSTER_MOVE)                                                                           \
    N(LEAT_CLUSTER_CREATE)                                                                         \
    N(LEAT_CLUSTER_DESCRIBE)                                                                       \
    N(LEAT_CLUSTER_MOVED) N(LEAT_CLUSTER_REVOKE) N(LEAT_CLUSTER_UNPIN) N(LEAT_CLUSTER_PREFER)
#define TOPIC_OPERATIONS(N)                                                                        \
    N(LEAT_TOPIC_CREATE)                                                                           \
    N(LEAT_TOPIC_GROW)                                                                             \
    N(LEAT_TOPIC_DELETE)                                                                           \
    N(LEAT_TOPIC_CONFIGURE)                                                                        \
    N(LEAT_TOPIC_ALLOW)                                                                            \
    N(LEAT_TOPIC_CREATE_LOG)                                                                       \
    N(LEAT_TOPIC_RELINK) N(LEAT_TOPIC_NEW_HISTORY) N(LEAT_TOPIC_PROTECT) N(LEAT_TOPIC_GRANT)
#define LABEL_ROLES(N)                                                                             \
    N(LEAT_LABEL_PLAIN)                                                                            \
    N(LEAT_LABEL_TOPIC)                                                                            \
    N(LEAT_LABEL_PARTITION)                                                                        \
    N(LEAT_LABEL_CONSUMER) N(LEAT_LABEL_GROUP) N(LEAT_LABEL_IMAGE) N(LEAT_LABEL_SERVICE)
#define LABEL_FLAGS(N)                                                                             \
    N(LEAT_LABEL_CONVERTED)                                                                        \
    N(LEAT_LABEL_UNPROVEN)                                                                         \
    N(LEAT_LABEL_COMPACTED)                                                                        \
    N(LEAT_LABEL_SHORTENED)                                                                        \
    N(LEAT_LABEL_COMMANDS) N(LEAT_LABEL_OUTPUT) N(LEAT_LABEL_SNAPSHOTS) N(LEAT_LABEL_CONTROL)
#define SETTING_KEYS(N)                                                                            \
    N(LEAT_SETTING_NONE)                                                                           \
    N(LEAT_SETTING_COMPACT_LAG_NS)                                                                 \
    N(LEAT_SETTING_TOMBSTONE_NS)                                                                   \
    N(LEAT_SETTING_EXPIRE_NS) N(LEAT_SETTING_EXPIRE_BYTES) N(LEAT_SETTING_COMPACT_WITHIN_S)
#define ACCESS_VERBS(N)                                                                            \
    N(LEAT_ACCESS_READ) N(LEAT_ACCESS_APPEND) N(LEAT_ACCESS_TRIM) N(LEAT_ACCESS_ADMIN)
#define ACCESS_WHO(N) N(LEAT_ACCESS_USER) N(LEAT_ACCESS_GROUP) N(LEAT_ACCESS_EVERYONE)
#define JOURNAL_FLAGS(N)                                                                           \
    N(LEAT_JOURNAL_CLEAN)                                                                          \
    N(LEAT_JOURNAL_AMNESIAC)                                                                       \
    N(LEAT_JOURNAL_DELETED)                                                                        \
    N(LEAT_JOURNAL_INSTALLED)                                                                      \
    N(LEAT_JOURNAL_DAMAGED)                                                                        \
    N(LEAT_JOURNAL_WHOLE)                                                                          \
    N(LEAT_JOURNAL_BASE)                                                                           \
    N(LEAT_JOURNAL_UNCERTAIN)                                                                      \
    N(LEAT_JOURNAL_DIVERGED)
#define LEVELS(N) N(LEAT_LEVEL_DURABLE) N(LEAT_LEVEL_REPLICATED)
#define RING_KINDS(N)                                                                              \
    N(LEAT_RING_APPEND)                                                                            \
    N(LEAT_RING_SKIP)                                                                              \
    N(LEAT_RING_BATCH)                                                                             \
    N(LEAT_RING_FENCE)                                                                             \
    N(LEAT_RING_CLOSE)                                                                             \
    N(LEAT_RING_ORIGIN)                                                                            \
    N(LEAT_RING_RESTORED) N(LEAT_RING_PART) N(LEAT_RING_OWN) N(LEAT_RING_RESTORED_BATCH)
#define RING_TRAITS(N)                                                                             \
    N(LEAT_RING_OWNED) N(LEAT_RING_PROVISIONAL) N(LEAT_RING_MARKERS) N(LEAT_RING_COMPRESSED)
#define RING_FLAGS(N)                                                                              \
    N(LEAT_RING_FLAG_CONDITION)                                                                    \
    N(LEAT_RING_FLAG_AGAIN) N(LEAT_RING_FLAG_KEYED) N(LEAT_RING_FLAG_WIDE)
#define ARENA_FLAGS(N)                                                                             \
    N(LEAT_ARENA_ACCEPTS_REPLICATED)                                                               \
    N(LEAT_ARENA_DELETED)                                                                          \
    N(LEAT_ARENA_DIVERGED)                                                                         \
    N(LEAT_ARENA_RESTORED)                                                                         \
    N(LEAT_ARENA_COPYING)                                                                          \
    N(LEAT_ARENA_EXPELLED) N(LEAT_ARENA_CACHE) N(LEAT_ARENA_SPARSE) N(LEAT_ARENA_REPLACED)
#define CONTROL_KINDS(N)                                                                           \
    N(LEAT_CONTROL_ATTACH)                                                                         \
    N(LEAT_CONTROL_LOG)                                                                            \
    N(LEAT_CONTROL_SEGMENT)                                                                        \
    N(LEAT_CONTROL_STATUS)                                                                         \
    N(LEAT_CONTROL_TRANSFER)                                                                       \
    N(LEAT_CONTROL_AMNESIA_ACCEPT)                                                                 \
    N(LEAT_CONTROL_TRIM)                                                                           \
    N(LEAT_CONTROL_READY)                                                                          \
    N(LEAT_CONTROL_CHANGE)                                                                         \
    N(LEAT_CONTROL_INDEX)                                                                          \
    N(LEAT_CONTROL_TAIL)                                                                           \
    N(LEAT_CONTROL_LOGS)                                                                           \
    N(LEAT_CONTROL_UNUSED)                                                                         \
    N(LEAT_CONTROL_DAMAGE_ACCEPT)                                                                  \
    N(LEAT_CONTROL_SESSION_CLOSE)                                                                  \
    N(LEAT_CONTROL_CLUSTER)                                                                        \
    N(LEAT_CONTROL_TOPIC)                                                                          \
    N(LEAT_CONTROL_PARTITIONS)                                                                     \
    N(LEAT_CONTROL_TIER)                                                                           \
    N(LEAT_CONTROL_SUPPLY)                                                                         \
    N(LEAT_CONTROL_CUT)                                                                            \
    N(LEAT_CONTROL_EXTENSION) N(LEAT_CONTROL_LISTEN) N(LEAT_CONTROL_CONNECT) N(LEAT_CONTROL_ACTOR)
#define WIRE_KINDS(N)                                                                              \
    N(LEAT_WIRE_LOG)                                                                               \
    N(LEAT_WIRE_HELLO)                                                                             \
    N(LEAT_WIRE_HEARTBEAT)                                                                         \
    N(LEAT_WIRE_FORWARD)                                                                           \
    N(LEAT_WIRE_FORWARDED)                                                                         \
    N(LEAT_WIRE_ADMIN)                                                                             \
    N(LEAT_WIRE_ADMINISTERED)                                                                      \
    N(LEAT_WIRE_TAIL)                                                                              \
    N(LEAT_WIRE_TAIL_REPLY)                                                                        \
    N(LEAT_WIRE_REPAIR)                                                                            \
    N(LEAT_WIRE_REPAIR_DATA)                                                                       \
    N(LEAT_WIRE_OPERATE)                                                                           \
    N(LEAT_WIRE_OPERATED)                                                                          \
    N(LEAT_WIRE_PROBE)                                                                             \
    N(LEAT_WIRE_REPORT)                                                                            \
    N(LEAT_WIRE_NOTE)                                                                              \
    N(LEAT_WIRE_CONFLICT)                                                                          \
    N(LEAT_WIRE_USAGE)                                                                             \
                                                                                                   \
    N(LEAT_WIRE_LOGS)                                                                              \
    N(LEAT_WIRE_FETCH)                                                                             \
    N(LEAT_WIRE_CUT)                                                                               \
    N(LEAT_WIRE_LINK)                                                                              \
    N(LEAT_WIRE_FITNESS) N(LEAT_WIRE_TRAIN) N(LEAT_WIRE_RELAY) N(LEAT_WIRE_FIGURES)
#define CONFLICTS(N)                                                                               \
    N(LEAT_CONFLICT_NONE)                                                                          \
    N(LEAT_CONFLICT_REMOVED)                                                                       \
    N(LEAT_CONFLICT_BANNED)                                                                        \
    N(LEAT_CONFLICT_NOT_JOINED)                                                                    \
    N(LEAT_CONFLICT_FOREIGN)                                                                       \
    N(LEAT_CONFLICT_OTHER_DISK) N(LEAT_CONFLICT_OTHER_PLAN) N(LEAT_CONFLICT_OUTDATED)
#define REPLICA_FLAGS(N)                                                                           \
    N(LEAT_REPLICA_DAMAGED)                                                                        \
    N(LEAT_REPLICA_PROGRESS)                                                                       \
    N(LEAT_REPLICA_BEHIND)                                                                         \
    N(LEAT_REPLICA_STALLED)                                                                        \
    N(LEAT_REPLICA_LOCKED)                                                                         \
    N(LEAT_REPLICA_UNSTORED)                                                                       \
    N(LEAT_REPLICA_OBJECTS_LOST) N(LEAT_REPLICA_UNCERTAIN) N(LEAT_REPLICA_SLOW)
#define CHOOSERS(N) N(LEAT_CHOOSER_UNKNOWN) N(LEAT_CHOOSER_PLANNER) N(LEAT_CHOOSER_OPERATOR)
#define DISK_FLAGS(N)                                                                              \
    N(LEAT_DISK_FULL)                                                                              \
    N(LEAT_DISK_STUCK) N(LEAT_DISK_DAMAGED) N(LEAT_DISK_SLOW) N(LEAT_DISK_LAGS) N(LEAT_DISK_STALLS)
#define FORWARD_FLAGS(N)                                                                           \
    N(LEAT_FORWARD_OLDEST)                                                                         \
    N(LEAT_FORWARD_REPLICATED)                                                                     \
    N(LEAT_FORWARD_BATCH)                                                                          \
    N(LEAT_FORWARD_FENCE)                                                                          \
    N(LEAT_FORWARD_CONDITION)                                                                      \
    N(LEAT_FORWARD_AGAIN)                                                                          \
    N(LEAT_FORWARD_CLOSE)                                                                          \
    N(LEAT_FORWARD_ORIGIN)                                                                         \
    N(LEAT_FORWARD_RESTORED)                                                                       \
    N(LEAT_FORWARD_PART)                                                                           \
    N(LEAT_FORWARD_KEYED)                                                                          \
    N(LEAT_FORWARD_WIDE)                                                                           \
    N(LEAT_FORWARD_OWNED)                                                                          \
    N(LEAT_FORWARD_PROVISIONAL) N(LEAT_FORWARD_COMPRESSED) N(LEAT_FORWARD_RESTORED_BATCH)
#define MESSAGE_KINDS(N)                                                                           \
    N(LEAT_MESSAGE_VOTE_REQUEST)                                                                   \
    N(LEAT_MESSAGE_VOTE_REPLY)                                                                     \
    N(LEAT_MESSAGE_APPEND)                                                                         \
    N(LEAT_MESSAGE_APPEND_ACK)                                                                     \
    N(LEAT_MESSAGE_NAK)                                                                            \
    N(LEAT_MESSAGE_RECONCILE_REQUEST)                                                              \
    N(LEAT_MESSAGE_RECONCILE_REPLY)                                                                \
    N(LEAT_MESSAGE_TIMEOUT_NOW)
#define MESSAGE_FLAGS(N)                                                                           \
    N(LEAT_MESSAGE_PRE)                                                                            \
    N(LEAT_MESSAGE_GRANTED)                                                                        \
    N(LEAT_MESSAGE_AMNESIAC)                                                                       \
    N(LEAT_MESSAGE_TRANSFER)                                                                       \
    N(LEAT_MESSAGE_CLEARS)                                                                         \
    N(LEAT_MESSAGE_DAMAGED)                                                                        \
    N(LEAT_MESSAGE_LAZY)                                                                           \
    N(LEAT_MESSAGE_WAKEFUL)

#define ENUMS(LISTED)                                                                              \
    LISTED(leat_frame_type, 0, "LEAT_FRAME_", FRAME_TYPES, )                                       \
    LISTED(leat_frame_flag, 16, "LEAT_FRAME_FLAG_", FRAME_FLAGS, case LEAT_FRAME_FLAGS_BUILT:)     \
    LISTED(leat_part_flag, 0, "LEAT_PART_", PART_FLAGS, )                                          \
    LISTED(leat_verdict, 0, "LEAT_VERDICT_", VERDICTS, )                                           \
    LISTED(leat_base_flag, 0, "LEAT_BASE_", BASE_FLAGS, )                                          \
    LISTED(leat_catalogue_operation, 0, "LEAT_CATALOGUE_", CATALOGUE_OPERATIONS, )                 \
    LISTED(leat_log_config_flag, 0, "LEAT_CONFIG_", CONFIG_FLAGS, )                                \
    LISTED(leat_cluster_effect, 0, "LEAT_EFFECT_", CLUSTER_EFFECTS, )                              \
    LISTED(leat_node_state, 0, "LEAT_NODE_", NODE_STATES, )                                        \
    LISTED(leat_node_flag, 0, "LEAT_NODE_", NODE_FLAGS, )                                          \
    LISTED(leat_cluster_operation, 0, "LEAT_CLUSTER_", CLUSTER_OPERATIONS, )                       \
    LISTED(leat_topic_operation, 0, "LEAT_TOPIC_", TOPIC_OPERATIONS, )                             \
    LISTED(leat_label_role, 0, "LEAT_LABEL_", LABEL_ROLES, )                                       \
    LISTED(leat_label_flag, 0, "LEAT_LABEL_", LABEL_FLAGS, case LEAT_LABEL_FLAGS:)                 \
    LISTED(leat_setting_key, 0, "LEAT_SETTING_", SETTING_KEYS, )                                   \
    LISTED(leat_access_verb, 0, "LEAT_ACCESS_", ACCESS_VERBS, case LEAT_ACCESS_VERBS:)             \
    LISTED(leat_access_who, 0, "LEAT_ACCESS_", ACCESS_WHO, )                                       \
    LISTED(leat_journal_flag, 0, "LEAT_JOURNAL_", JOURNAL_FLAGS, )                                 \
    LISTED(leat_level, 0, "LEAT_LEVEL_", LEVELS, )                                                 \
    LISTED(leat_ring_kind, 0, "LEAT_RING_", RING_KINDS, )                                          \
    LISTED(leat_ring_trait, 0, "LEAT_RING_", RING_TRAITS, )                                        \
    LISTED(leat_ring_flag, 0, "LEAT_RING_FLAG_", RING_FLAGS, )                                     \
    LISTED(leat_arena_flag, 0, "LEAT_ARENA_", ARENA_FLAGS, )                                       \
    LISTED(leat_control_kind, 0, "LEAT_CONTROL_", CONTROL_KINDS, )                                 \
    LISTED(leat_wire_kind, 0, "LEAT_WIRE_", WIRE_KINDS, )                                          \
    LISTED(leat_wire_replica_flag, 0, "LEAT_REPLICA_", REPLICA_FLAGS, )                            \
    LISTED(leat_conflict, 0, "LEAT_CONFLICT_", CONFLICTS, )                                        \
    LISTED(leat_wire_disk_flag, 0, "LEAT_DISK_", DISK_FLAGS, )                                     \
    LISTED(leat_chooser, 0, "LEAT_CHOOSER_", CHOOSERS, )                                           \
    LISTED(leat_wire_forward_flag, 0, "LEAT_FORWARD_", FORWARD_FLAGS, )                            \
    LISTED(leat_wire_note_kind, 0, "LEAT_NOTE_", NOTE_KINDS, )                                     \
    LISTED(leat_wire_note_flag, 0, "LEAT_NOTE_", NOTE_FLAGS, )                                     \
    LISTED(leat_message_kind, 0, "LEAT_MESSAGE_", MESSAGE_KINDS, )                                 \
    LISTED(leat_message_flag, 0, "LEAT_MESSAGE_", MESSAGE_FLAGS, )

/* What a structure begins with, and the version that this build writes: name, magic (0: none),
 * version. */
#define MARKS(M)                                                                                   \
    M("identity", LEAT_IDENTITY_MAGIC, LEAT_STORAGE_VERSION)                                       \
    M("journal record", LEAT_JOURNAL_MAGIC, LEAT_STORAGE_VERSION)                                  \
    M("vote slot", LEAT_VOTES_MAGIC, LEAT_STORAGE_VERSION)                                         \
    M("vote slot with replicas", LEAT_VOTES_MAGIC, LEAT_VOTES_VERSION_MEMBERSHIP)                  \
    M("segment index", LEAT_INDEX_MAGIC, LEAT_INDEX_VERSION)                                       \
    M("base frame", 0, LEAT_BASE_VERSION)                                                          \
    M("base frame with a configuration", 0, LEAT_BASE_VERSION_MEMBERSHIP)                          \
    M("base frame with transactions", 0, LEAT_BASE_VERSION_PARTS)                                  \
    M("base frame with a digest", 0, LEAT_BASE_VERSION_DIGEST)                                     \
    M("base frame with a tier", 0, LEAT_BASE_VERSION_TIER)                                         \
    M("base frame with a start offset", 0, LEAT_BASE_VERSION_START)                                \
    M("arena", LEAT_ARENA_MAGIC, LEAT_ARENA_VERSION)                                               \
    M("trace", LEAT_TRACE_MAGIC, LEAT_TRACE_VERSION)                                               \
    M("control socket and rings", LEAT_CONTROL_MAGIC, LEAT_CONTROL_VERSION)                        \
    M("datagram", LEAT_WIRE_MAGIC, LEAT_WIRE_VERSION)                                              \
    M("datagram of membership", LEAT_WIRE_MAGIC, LEAT_WIRE_VERSION_NAMES)
