/* SPDX-License-Identifier: Apache-2.0
 *
 * What is done with a configuration while its node does not run: checking it, and formatting its
 * data directory.
 */
#include "node/node.h"

#include <stdio.h>
#include <sys/stat.h>

#include "directories.h"
#include "storage/join.h"
#include "worker.h"

int leat_node_check(const struct leat_config *config, const char *path, char *error,
                    unsigned error_bytes)
{
    char line[16] = "", why[LEAT_CONFIG_TEXT_BYTES + 128];
    if (node_arena_place(config->arena_dir, why, sizeof(why)) == LEAT_OK)
        return LEAT_OK;
    if (config->arena_dir_line != 0)
        snprintf(line, sizeof(line), ":%u", config->arena_dir_line);
    snprintf(error, error_bytes, "%s%s: %s", path, line, why);
    return LEAT_ECONFIG;
}

/* `format` has the cluster's founding. This adds what is the node's own. */
static int format_directory(const struct leat_config *config, struct leat_format_config *format,
                            char *error, unsigned error_bytes)
{
    format->directory = config->data_dir;
    format->node_id = config->node_id;
    format->worker_count = config->worker_count;
    format->journal_bytes = config->journal_bytes;
    char identity[LEAT_CONFIG_TEXT_BYTES + 16];
    snprintf(identity, sizeof(identity), "%s/identity", config->data_dir);
    struct stat status;
    bool refused = stat(identity, &status) == 0; /* formatted already: nothing is changed */
    int rc = refused ? LEAT_OK : directories_look(config, error, error_bytes);
    if (rc == LEAT_OK && !refused)
        (void)directory_make_parent(config->data_dir);
    if (rc == LEAT_OK)
        rc = leat_storage_format(format, error, error_bytes);
    return rc == LEAT_OK ? directories_make(config, error, error_bytes) : rc;
}

int leat_node_format(const struct leat_config *config, struct leat_new_cluster founding,
                     char *error, unsigned error_bytes)
{
    if (config->node_count % 2 == 0 || config->node_count > LEAT_MEMBERS_MAX) {
        snprintf(error, error_bytes,
                 "%s: %u nodes, expected 1, 3, 5 or 7 in a new cluster: a further node joins with "
                 "`leat node add` and `leat format --join TOKEN`",
                 config->path, config->node_count);
        return LEAT_ECONFIG;
    }
    struct leat_format_config format = {
        .cluster = config->cluster,
        .member_count = config->node_count,
        .founding_level = founding.feature_level ? founding.feature_level : LEAT_FEATURE_LEVEL_MAX,
        .log_count = 2,
        .logs = {{.log_id = 0,
                  .entry_bytes_max = LEAT_SEGMENT_BYTES_MIN / 4 - LEAT_FRAME_HEADER_BYTES,
                  .segment_bytes = LEAT_SEGMENT_BYTES_MIN,
                  .arena_bytes = LEAT_ARENA_BYTES_MIN},
                 {.log_id = 1,
                  .entry_bytes_max = config->default_log.entry_bytes_max,
                  .segment_bytes = config->default_log.segment_bytes,
                  .arena_bytes = config->default_log.arena_bytes,
                  .is_sparse = founding.small_arenas,
                  .accepts_replicated = config->default_log.accepts_replicated}},
    };
    for (uint32_t i = 0; i < config->node_count; i++)
        format.member_ids[i] = config->nodes[i].id;
    return format_directory(config, &format, error, error_bytes);
}

static int format_check_token(const struct leat_config *config,
                              const struct leat_format_config *token, char *error,
                              unsigned error_bytes)
{
    char theirs[LEAT_UUID_TEXT_BYTES], ours[LEAT_UUID_TEXT_BYTES];
    if (!leat_uuid_equal(&token->cluster, &config->cluster)) {
        leat_uuid_format(&token->cluster, theirs);
        leat_uuid_format(&config->cluster, ours);
        snprintf(error, error_bytes,
                 "the join token is of cluster %s, but %s has `cluster: %s`: correct that key, or "
                 "use a token of that cluster",
                 theirs, config->path, ours);
        return LEAT_ECLUSTER;
    }
    if (token->node_id != config->node_id) {
        snprintf(error, error_bytes,
                 "the join token is for node %u, but %s has `node: %u`: correct that key and this "
                 "node's entry in nodes, or use the token of node %u",
                 token->node_id, config->path, config->node_id, config->node_id);
        return LEAT_ENODE;
    }
    return LEAT_OK;
}

int leat_node_format_join(const struct leat_config *config, const char *token, char *error,
                          unsigned error_bytes)
{
    struct leat_format_config format;
    int rc = leat_join_token_read(token, &format, error, error_bytes);
    if (rc == LEAT_OK)
        rc = format_check_token(config, &format, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    format.joins = true;
    return format_directory(config, &format, error, error_bytes);
}
