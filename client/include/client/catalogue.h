/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy of the catalogue with its labels, and the requests that change those. leat backup and leat
 * restore need them beyond the public API. The shared library does not export them. Any thread.
 */
#ifndef LEAT_CLIENT_CATALOGUE_H
#define LEAT_CLIENT_CATALOGUE_H

#include "base/layout/label.h"
#include "leat/leat.h"

/* The logs that exist, in order of id. */
struct client_catalogue {
    uint32_t count, title_count, feature_level;
    struct leat_log_entry entries[LEAT_LOGS_MAX];
    struct leat_catalogue_row rows[LEAT_LOGS_MAX];
    struct leat_label_row labels[LEAT_LOGS_MAX];
    struct leat_title_row titles[LEAT_LOGS_MAX];
};

static inline struct leat_labelled_rows client_labelled(struct client_catalogue *catalogue)
{
    return (struct leat_labelled_rows){catalogue->rows, catalogue->labels, catalogue->count};
}

/* Waits until the node has applied the floor (FL3). Errors: LEAT_ENOLEADER, and as leat_logs. */
int client_catalogue_read(const char *socket, struct client_catalogue *catalogue);
/* The log's row, or LEAT_NO_ROW. */
uint32_t client_catalogue_row(const struct client_catalogue *catalogue, uint32_t log);
/* NULL: the log has none. */
const struct leat_title_row *client_catalogue_title(const struct client_catalogue *catalogue,
                                                    uint32_t log);

/* leat_status, with the figures of the logs that other nodes lead in "led_elsewhere". It waits for
 * those nodes, for 1.5 s at most. */
int client_status_with_leaders(const char *socket, char **ret_json);
/* From now on, leat_consumer_describe and leat_group_describe give this handle's offsets as they
 * are stored. They then read no partition. */
void client_topic_trust_offsets(struct leat_topic *topic);

/* Lets the nodes of a rack lead before others, or ends that. Errors: as leat_cluster_drain. */
int client_prefer_rack(const char *socket, const char *rack, bool is_preferred, char *explanation,
                       size_t explanation_bytes);

/* Sends a request, and repeats it while the node is busy. `ret_log` may be NULL. */
int client_topic_ask(const char *socket, const struct leat_catalogue_row *row,
                     const struct leat_topic_request *request, uint64_t timeout_ns,
                     uint32_t *ret_log, char *explanation, size_t explanation_bytes);

/* Deletes a service's topic, or gives it the retention of `info`. The node refuses the public
 * functions for that (SV12). */
int client_service_topic_ask(const char *socket, const struct leat_topic_info *info,
                             enum leat_topic_operation operation, char *explanation,
                             size_t explanation_bytes);

/* Creates a log of `settings->owner_uid`, with the replicas, label and title of `request`. */
int client_log_create_labelled(const char *socket, const struct leat_log_entry *settings,
                               bool is_sparse, const struct leat_topic_request *request,
                               uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                               size_t explanation_bytes);

#endif
