/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogue's labels, titles and topics (docs/internals/topics.md). Pure, like catalogue.h.
 *
 *   labels.c        labels and titles, and the checksum that stands for the catalogue
 *   topic_apply.c   what a TOPIC frame changes
 *   topic_judge.c   the frame for a request, or why there is none
 */
#ifndef LEAT_NODE_TOPICS_H
#define LEAT_NODE_TOPICS_H

#include "placement.h"

/* A TOPIC frame's payload at its longest. */
struct topic_frame {
    struct leat_topic_payload head;
    struct leat_founding foundings[LEAT_FOUNDINGS_MAX];
};

/* ---- labels.c ---- */

/* The labels may be changed only if the catalogue may. */
struct leat_labelled_rows catalogue_labelled(const struct node_catalogue *catalogue);
/* NULL: no such log, or the catalogue has no labels yet. */
const struct leat_label_row *catalogue_label(const struct node_catalogue *catalogue,
                                             uint32_t log_id);
/* NULL: the log has none. */
const struct leat_title_row *catalogue_title(const struct node_catalogue *catalogue,
                                             uint32_t log_id);
void catalogue_put_title(struct node_catalogue *catalogue, const struct leat_title_row *title);
/* Is the log of rows[index] the topic with this label, or a log that belongs to it? */
bool catalogue_is_of_topic(const struct node_catalogue *catalogue,
                           const struct leat_label_row *topic, uint32_t index);
/* LG1: what log 0's BASE frames hold in the place of the catalogue. */
struct leat_base_digest catalogue_digest(const struct node_catalogue *catalogue);

/* ---- topic_apply.c ---- */

/* How many logs the change creates in this catalogue. */
uint32_t topic_new_log_count(const struct node_catalogue *catalogue,
                             const struct leat_topic_payload *payload);
/* leat_topic_new_log() with its parent, after the earlier ones were added. False: the change does
 * not fit the catalogue. */
bool topic_new_log(const struct node_catalogue *catalogue, const struct leat_topic_payload *payload,
                   uint32_t step, struct leat_new_log *ret_log);
/* `filter` is the catalogue's, or NULL. Returns 0 or LEAT_ECORRUPT. */
int topic_add_log(struct node_catalogue *catalogue, struct catalogue_filter *filter,
                  const struct leat_new_log *log, const struct leat_founding *founding);
/* Goes over one TOPIC frame. Returns 0, or LEAT_ECORRUPT when no correct leader wrote it. */
int catalogue_apply_topic(struct node_catalogue *catalogue,
                          const struct leat_topic_payload *payload);

/* ---- topic_judge.c ---- */

struct topic_judgement {
    const struct node_catalogue *catalogue;
    struct node_catalogue *scratch; /* on success it has the new logs too */
    const struct node_health *health;
    const struct node_catalogue_limits *limits;
    uint64_t log_time_ns;
    char *why;
    unsigned why_bytes;
};

/* Returns 0, or an error that `why` explains. */
int topic_judge(const struct topic_judgement *judgement, const struct leat_catalogue_payload *asked,
                const struct leat_topic_request *request, struct topic_frame *ret_frame);

#endif
