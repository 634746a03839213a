/* SPDX-License-Identifier: Apache-2.0
 *
 * What the catalogue holds of a log from feature level 4 on: its label, and for a topic or a group
 * its title. A label stores the log's relation to its parent (CT1, docs/internals/topics.md). A
 * TOPIC frame changes all logs of a topic at once (CT3). Pure; any thread.
 * Tests: tests/node/test_topics.c.
 */
#ifndef LEAT_BASE_LABEL_H
#define LEAT_BASE_LABEL_H

#include "base/layout/base_frame.h"

#define LEAT_PARTITIONS_MAX   1024u
#define LEAT_PARTITIONS_FEW   512u /* below feature level 4 */
#define LEAT_TITLE_BYTES      256u
#define LEAT_TITLE_LENGTH_MAX 249u
#define LEAT_TITLE_SETTINGS   14u

enum leat_label_role {
    LEAT_LABEL_PLAIN = 0,
    LEAT_LABEL_TOPIC = 1,     /* an empty log, the marker, stands for the topic */
    LEAT_LABEL_PARTITION = 2, /* of a topic */
    LEAT_LABEL_CONSUMER = 3,  /* of a topic or a log */
    LEAT_LABEL_GROUP = 4,     /* of a topic */
    LEAT_LABEL_IMAGE = 5,     /* of a partition */
    LEAT_LABEL_SERVICE = 6,
    LEAT_LABEL_ROLE_LAST = LEAT_LABEL_SERVICE,
};

enum leat_label_flag {
    /* The log is older than level 4, so a backup may know it under another UUID. */
    LEAT_LABEL_CONVERTED = 1,
    /* A consumer that was older than its parent at the conversion. Its records tell whose it is. */
    LEAT_LABEL_UNPROVEN = 2,
    LEAT_LABEL_COMPACTED = 4, /* a topic, and each of its partitions */
    /* A compacted partition that a forced recovery may have cut below its image (CP4). */
    LEAT_LABEL_SHORTENED = 8,
    /* A topic of a service, and its partition, have one of these. Feature level 6. The partition's
     * row and BASE frames repeat it in their flags, so its leader needs no catalogue for SV12. */
    LEAT_LABEL_COMMANDS = 16,
    LEAT_LABEL_OUTPUT = 32,
    LEAT_LABEL_SNAPSHOTS = 64,
    LEAT_LABEL_CONTROL = 128,
    LEAT_LABEL_FLAGS = 255,
};

#define LEAT_LABEL_OF_SERVICE    240u
#define LEAT_LABEL_SERVICE_SHIFT 3u /* from enum leat_topic_flag to these */

struct leat_label_row {
    struct leat_uuid uuid;
    struct leat_uuid parent; /* zero: none. The parent may be deleted */
    /* Never 0. It changes whenever the log's offsets may be reused (CT4). */
    uint64_t history;
    uint32_t index; /* TOPIC: the number of partitions. PARTITION, IMAGE: which one */
    uint16_t role;  /* enum leat_label_role */
    uint16_t flags; /* enum leat_label_flag */
};
_Static_assert(sizeof(struct leat_label_row) == 48, "no padding");

/* Nodes store settings without reading them, so a new key needs no new format. */
enum leat_setting_key {
    LEAT_SETTING_NONE = 0,
    LEAT_SETTING_COMPACT_LAG_NS = 1,
    LEAT_SETTING_TOMBSTONE_NS = 2,
    LEAT_SETTING_EXPIRE_NS = 3,
    LEAT_SETTING_EXPIRE_BYTES = 4,
    LEAT_SETTING_COMPACT_WITHIN_S = 5,
};

/* A topic without a title has the stem of its marker's name, and no settings. */
struct leat_title_row {
    uint32_t log_id;
    uint16_t keys[LEAT_TITLE_SETTINGS]; /* enum leat_setting_key */
    uint64_t values[LEAT_TITLE_SETTINGS];
    char name[LEAT_TITLE_BYTES]; /* zero-padded */
};
_Static_assert(sizeof(struct leat_title_row) == 400, "no padding");

enum leat_topic_operation {
    LEAT_TOPIC_CREATE = 1,      /* row: a partition's, with the stem; partitions; title; flags */
    LEAT_TOPIC_GROW = 2,        /* row.log_id; partitions: the new number */
    LEAT_TOPIC_DELETE = 3,      /* row.log_id */
    LEAT_TOPIC_CONFIGURE = 4,   /* row.log_id, row.retention_*; title: the settings to replace */
    LEAT_TOPIC_ALLOW = 5,       /* row.log_id, row.access: the grants */
    LEAT_TOPIC_CREATE_LOG = 6,  /* row, label, and a title if its name is set */
    LEAT_TOPIC_RELINK = 7,      /* row.log_id of a consumer; label.parent */
    LEAT_TOPIC_NEW_HISTORY = 8, /* row.log_id; 0: every log */
    LEAT_TOPIC_PROTECT = 9,     /* row.log_id of a plain log, which becomes a service's; level 5 */
    LEAT_TOPIC_GRANT = 10,      /* ALLOW for a topic or one log, with a title (grants.h); level 6 */
    LEAT_TOPIC_OPERATION_LAST = LEAT_TOPIC_GRANT,
};

/* It goes with a struct leat_catalogue_payload whose operation is 0, and uses that one's row.
 * `leat service` repeats a topic's flag in `label` to delete it or to change its limit (SV12). */
struct leat_topic_request {
    uint32_t operation; /* enum leat_topic_operation; 0: none */
    uint32_t partitions;
    uint32_t replicas; /* of each new log; 0: the default */
    uint32_t reserved;
    struct leat_label_row label;
    struct leat_title_row title;
};
_Static_assert(sizeof(struct leat_topic_request) == 464, "no padding");

/* Where a new log of a TOPIC frame begins. */
struct leat_founding {
    uint64_t nodes; /* a bit for each row of the node table */
    uint32_t leader_id;
    uint32_t factor;
};
_Static_assert(sizeof(struct leat_founding) == 16, "no padding");

/* The payload of a TOPIC frame (log 0 only). A struct leat_founding follows for each new log. */
struct leat_topic_payload {
    struct leat_uuid request;
    uint32_t result; /* for the request's answer: the log that it is about */
    uint32_t founding_count;
    struct leat_catalogue_row row; /* a new log's has the first new id */
    struct leat_topic_request change;
};
_Static_assert(sizeof(struct leat_topic_payload) == 616, "no padding");

#define LEAT_FOUNDINGS_MAX (2 * LEAT_PARTITIONS_MAX + 1) /* partitions, images and the marker */

static inline uint32_t leat_topic_payload_bytes(uint32_t founding_count)
{
    return (uint32_t)(sizeof(struct leat_topic_payload) +
                      founding_count * sizeof(struct leat_founding));
}

struct leat_new_log {
    struct leat_catalogue_row row;
    struct leat_label_row label;
};

/* topic_frame.c: the new log number `step` of a TOPIC frame. The marker comes first, then the
 * partitions, then their images, with consecutive ids. Only CREATE_LOG gives the label a parent.
 * False: the frame is malformed. */
bool leat_topic_new_log(const struct leat_topic_payload *payload, uint32_t step,
                        struct leat_new_log *ret_log);
/* An image's grants: only who administers the partition may change it. */
struct leat_access leat_image_access(const struct leat_access *partition);

/* Checks of what was read from a disk or the network. */
bool leat_topic_payload_is_sane(const void *payload, uint32_t payload_bytes);
bool leat_label_is_sane(const struct leat_label_row *label);
/* Kafka's rule for a topic's name: letters, digits, '.', '_' and '-', but not "." or "..". */
bool leat_title_is_legal(const char *name);

/* The value of a setting, or `otherwise`. `title` may be NULL. */
uint64_t leat_title_setting(const struct leat_title_row *title, unsigned key, uint64_t otherwise);
/* False: all places are taken. */
bool leat_title_set(struct leat_title_row *title, unsigned key, uint64_t value);

/* A history id that follows from random bytes and an earlier value. */
uint64_t leat_history_next(const struct leat_uuid *random, uint64_t earlier);
/* A plain log's label. Its UUID follows from its id and creation time. */
struct leat_label_row leat_label_new(const struct leat_catalogue_row *row,
                                     const struct leat_uuid *random);

/* A catalogue's rows in order of id, and their labels. */
struct leat_labelled_rows {
    const struct leat_catalogue_row *rows;
    struct leat_label_row *labels;
    uint32_t count;
};

#define LEAT_NO_ROW UINT32_MAX

/* The row of the log that exists with this UUID, or LEAT_NO_ROW. */
uint32_t leat_labels_find(const struct leat_labelled_rows *table, const struct leat_uuid *uuid);
/* The row of the parent's child with this role and index, or LEAT_NO_ROW. */
uint32_t leat_labels_child(const struct leat_labelled_rows *table, const struct leat_uuid *parent,
                           enum leat_label_role role, uint32_t index);
/* The row of a compacted partition's image, or LEAT_NO_ROW. */
uint32_t leat_labels_image(const struct leat_labelled_rows *table, uint32_t partition_row);

/* Release 0.2.0 states relations by names alone. This stores what the name of one new plain log
 * means. */
void leat_labels_adopt(const struct leat_labelled_rows *table, uint32_t row);
/* The same for a whole catalogue that has no labels yet. */
void leat_labels_convert(const struct leat_labelled_rows *table, const struct leat_uuid *random);

#endif
