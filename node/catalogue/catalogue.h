/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogue: which logs exist, a pure function of log 0's prefix (like its sessions). It
 * changes only by catalogue_apply(), frame by frame; the leader of log 0 keeps a second one as of
 * the log's end, which judges new changes and fills base frames. No I/O, no clock, no allocation.
 *
 * Ids count up and are never reused: when the log of the highest id is deleted, its row stays as a
 * mark (LEAT_CATALOGUE_DELETED) until a higher id exists. Rows are sorted by id.
 */
#ifndef LEAT_NODE_CATALOGUE_H
#define LEAT_NODE_CATALOGUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/label.h"

struct node_catalogue {
    uint32_t count;
    uint32_t feature_level; /* 0 until it is raised; the node table counts from then on */
    uint32_t last_node_id;
    struct leat_node_row nodes[LEAT_NODES_MAX];
    struct leat_catalogue_row rows[LEAT_LOGS_MAX];
    struct leat_placement_row placements[LEAT_LOGS_MAX]; /* of rows[]; zero where a row has none */
    /* From feature level 4 on (topics.h): */
    struct leat_label_row labels[LEAT_LOGS_MAX]; /* of rows[] */
    uint64_t title_count;
    struct leat_title_row titles[LEAT_LOGS_MAX]; /* in the order in which they were given */
};

static inline bool catalogue_has_labels(const struct node_catalogue *catalogue)
{
    return catalogue->feature_level >= LEAT_FEATURE_LEVEL_TOPICS;
}

/* Which topic of a service the log belongs to, as a label's flag. 0: none. */
static inline unsigned catalogue_service_flag(const struct node_catalogue *catalogue,
                                              uint32_t index)
{
    return catalogue_has_labels(catalogue) ? catalogue->labels[index].flags & LEAT_LABEL_OF_SERVICE
                                           : 0;
}

/* No retention trims such a log. Its retention_bytes is a size limit. */
static inline bool catalogue_is_service(const struct node_catalogue *catalogue, uint32_t index)
{
    const struct leat_label_row *label = &catalogue->labels[index];
    return catalogue_has_labels(catalogue) &&
           (label->role == LEAT_LABEL_SERVICE ||
            (label->role == LEAT_LABEL_PARTITION &&
             (label->flags & (LEAT_LABEL_COMMANDS | LEAT_LABEL_SNAPSHOTS))));
}

/* Until level 4, log 0's BASE frames hold the catalogue (LG1). */
static inline uint32_t catalogue_logs_max(const struct node_catalogue *catalogue)
{
    return catalogue_has_labels(catalogue) ? LEAT_LOGS_MAX : LEAT_LOGS_FEW;
}

/* What a leader holds against a change beyond the catalogue itself. */
struct node_catalogue_limits {
    uint64_t arena_budget_bytes;  /* of all logs together: of the node that has least, */
    uint32_t budget_node;         /* which is this one */
    uint64_t window_bytes;        /* of replication */
    uint64_t disk_room_bytes;     /* free where the log would be; 0: not known */
    uint32_t logs_per_user;       /* the node's user and root have no such limits */
    uint64_t disk_per_user_bytes; /* that a user's logs may keep together; 0: no limit */
    uint32_t segments_ahead;      /* storage.segments_ahead */
    bool unlimited;               /* asked by the node's user or root */
    bool is_for_service;          /* asked by `leat service` */
    uint32_t uid;
    uint64_t preferred_nodes; /* for a new log */
    /* Of the catalogue, kept up to date by who judges many logs (tally.h); else NULL. */
    const struct catalogue_sums *sums;
    const struct catalogue_filter *filter;
    const struct node_loads *loads;
};

void catalogue_load(struct node_catalogue *catalogue, const struct leat_catalogue_row *rows,
                    uint32_t count);

/* Takes the node table and the placements from a BASE frame, after its rows. */
void catalogue_load_nodes(struct node_catalogue *catalogue, const struct leat_base *base);
/* Copies only the rows that are in use. */
void catalogue_copy(struct node_catalogue *to, const struct node_catalogue *from);
/* A slice of that copy. True: it was the last. */
bool catalogue_copy_rows(struct node_catalogue *to, const struct node_catalogue *from,
                         uint32_t first, uint32_t end);
/* A new log. Returns 0 or LEAT_ECORRUPT. */
int catalogue_add(struct node_catalogue *catalogue, const struct leat_catalogue_row *row,
                  const struct leat_placement_row *placement);

/* The same for a name that is known to be free. */
int catalogue_append(struct node_catalogue *catalogue, const struct leat_catalogue_row *row,
                     const struct leat_placement_row *placement);
/* Deletes all logs whose rows were marked LEAT_CATALOGUE_DELETED. */
void catalogue_sweep(struct node_catalogue *catalogue);

/* These two change the log of rows[index]. `random` is the request's id. */
void catalogue_delete(struct node_catalogue *catalogue, uint32_t index);
void catalogue_configure(struct node_catalogue *catalogue, uint32_t index,
                         const struct leat_catalogue_row *retention,
                         const struct leat_uuid *random);

/* Goes over one committed or sealed CATALOGUE frame. Returns 0, or LEAT_ECORRUPT when it does not
 * fit: a correct leader never writes such a frame. */
int catalogue_apply(struct node_catalogue *catalogue, const struct leat_catalogue_payload *payload);

/* May a log have these grants? Returns 0, or LEAT_EINVAL and `why`. */
int catalogue_validate_access(const struct leat_access *access, char *why, unsigned why_bytes);

/* May this change be made? Completes the row of a CREATE (id, generation, time) and of the others
 * (what they leave as it is). Returns 0 or an error that `why` (one line) explains. */
int catalogue_judge(const struct node_catalogue *catalogue,
                    const struct node_catalogue_limits *limits, uint64_t log_time_ns,
                    struct leat_catalogue_payload *payload, char *why, unsigned why_bytes);

/* NULL: no such log (any more). */
const struct leat_catalogue_row *catalogue_find(const struct node_catalogue *catalogue,
                                                uint32_t log_id);
const struct leat_catalogue_row *catalogue_find_name(const struct node_catalogue *catalogue,
                                                     const char *name);

/* The highest id that was ever given. */
static inline uint32_t catalogue_last_id(const struct node_catalogue *catalogue)
{
    return catalogue->count ? catalogue->rows[catalogue->count - 1].log_id : 0;
}

#endif
