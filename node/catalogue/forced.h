/* SPDX-License-Identifier: Apache-2.0
 *
 * Forced recovery after the loss of a majority (MB13, MB14; docs/internals/membership.md). Each
 * survivor's stopped data directory yields a report. The order is a function of all reports, so
 * every survivor computes the same one. Pure; any thread.
 *
 *   forced_plan.c  from reports to the order
 *   forced.c       what the order means to a running node
 */
#ifndef LEAT_NODE_FORCED_H
#define LEAT_NODE_FORCED_H

#include "base/layout/message.h"
#include "placement.h"

#define RECOVERY_REPORT_MAGIC 0x54525052u /* "RPRT" */
#define RECOVERY_ORDER_MAGIC  0x5244524fu /* "ORDR" */
#define RECOVERY_VERSION      1u
#define RECOVERY_RUNS         16u

/* Both files begin with this. */
struct recovery_file {
    uint32_t magic;
    uint32_t version;
    uint32_t crc; /* of all bytes behind this word */
    uint32_t reserved;
    struct leat_uuid cluster;
};
_Static_assert(sizeof(struct recovery_file) == 32, "no padding");

/* One copy of a log. */
struct recovery_copy {
    struct leat_catalogue_row row; /* from its BASE frame: no name, owner or retention */
    struct leat_log_config config; /* the newest */
    uint32_t founders[LEAT_MEMBERS_MAX];
    uint32_t founder_count;
    uint32_t name;
    uint32_t term; /* the highest that it knows */
    uint16_t diverged;
    uint16_t damaged; /* or uncertain */
    uint32_t run_count;
    uint64_t end_pos;
    uint64_t commit_d;
    uint64_t next_offset;
    struct leat_run runs[RECOVERY_RUNS]; /* the newest */
};

/* HI3. This follows the bytes that a file's own CRC covers. So survivors of different releases
 * still read each other's reports, and agree on the order's id. All zeros: the file has none. */
struct recovery_forks {
    uint32_t count;
    uint32_t crc; /* of `count` offsets */
    /* A report has the offset at each copy's commit, and an order each log's fork. */
    uint64_t offsets[LEAT_LOGS_MAX];
};

struct recovery_report {
    struct recovery_file file;
    struct leat_node_row node;
    uint64_t incarnation; /* a report is stale once its node has run again */
    uint32_t founders[LEAT_MEMBERS_MAX];
    uint32_t founder_count;
    uint32_t copy_count;
    uint32_t reserved;
    struct node_catalogue catalogue; /* as of the end of its copy of log 0 */
    struct recovery_copy copies[LEAT_LOGS_MAX];
    struct recovery_forks commits;
};

enum recovery_outcome {
    RECOVERY_WHOLE,   /* a quorum survives, so no acknowledged record is lost */
    RECOVERY_PARTIAL, /* records from next_offset on may be lost */
    RECOVERY_EMPTY,   /* no copy survives: the log starts again */
};

struct recovery_log {
    struct leat_catalogue_row row;
    struct leat_log_config config; /* the forced one */
    uint32_t founders[LEAT_MEMBERS_MAX];
    uint32_t founder_count;
    uint32_t chosen_id; /* the only node that may lead first */
    uint32_t term;      /* above every term that was reported */
    uint32_t factor;
    uint32_t outcome; /* enum recovery_outcome */
    uint64_t next_offset;
};
_Static_assert(sizeof(struct recovery_log) == 296, "no padding");

struct recovery_order {
    struct recovery_file file;
    uint32_t version;      /* the placement of every log, and the name of every voter */
    uint32_t last_node_id; /* the highest that any survivor knows */
    uint32_t lost_count;
    uint32_t survivor_count;
    uint32_t log_count;
    uint32_t reports_crc;
    uint32_t lost[LEAT_NODES_MAX];
    /* By id. The client nodes follow them, with their new disks (CN4), and then zeros. */
    struct leat_node_row survivors[LEAT_NODES_MAX];
    struct recovery_log logs[LEAT_LOGS_MAX]; /* by id */
    struct recovery_forks forks;
};

/* ---- forced_plan.c ---- */

bool recovery_report_is_sane(const struct recovery_report *report);
/* `reports` are sorted by node id, and `lost` too. Fills all of the order but `file`. Returns 0, or
 * LEAT_EINVAL and the reason. */
int recovery_plan(const struct recovery_report *const *reports, uint32_t report_count,
                  const uint32_t *lost, uint32_t lost_count, struct recovery_order *ret_order,
                  char *why, unsigned why_bytes);

/* ---- forced.c; `order` may be NULL ---- */

bool recovery_order_is_sane(const struct recovery_order *order);
bool recovery_bans(const struct recovery_order *order, uint32_t node_id);
bool recovery_has_survivor(const struct recovery_order *order, uint32_t node_id);
/* The disk that the order gives a client node; NULL: it lists no such client node. */
const struct leat_uuid *recovery_client_disk(const struct recovery_order *order, uint32_t node_id);
struct leat_uuid recovery_make_disk(const struct recovery_order *order, uint32_t node_id);
/* The version of the order that gave the node this disk; 0: none did, or `disk` is NULL. */
uint32_t recovery_disk_version(const struct leat_uuid *disk, uint32_t node_id);
/* What survivors compare in their HELLOs; 0: there is no order. */
uint32_t recovery_id(const struct recovery_order *order);
/* NULL: the order does not list that log. */
const struct recovery_log *recovery_find(const struct recovery_order *order, uint32_t log_id);
/* The name that the order gives a node's copy. */
uint32_t recovery_name(const struct recovery_order *order, uint32_t log_id, uint32_t node_id);
/* Log 0 holds all of the order. Until then, nothing else may act on the catalogue or change it. */
bool recovery_is_applied(const struct recovery_order *order,
                         const struct node_catalogue *catalogue);
/* The next frame that brings a catalogue of feature level 2 to the order. False: there is none. */
bool recovery_next(const struct recovery_order *order, const struct node_catalogue *catalogue,
                   struct leat_cluster_payload *ret_payload);

#endif
