/* SPDX-License-Identifier: Apache-2.0
 *
 * See node/promote.h.
 */
#include "node/promote.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/system/descriptors.h"
#include "directories.h"
#include "log.h"
#include "node/node.h"
#include "storage/inspect.h"
#include "topics.h"

#define PROMOTE_PATH_BYTES (LEAT_CONFIG_TEXT_BYTES + 32u)

struct promotion {
    const struct leat_config *config;
    const struct leat_adoption *cut;
    struct node_catalogue *catalogue; /* at the cut */
    struct leat_old_nodes old;
    bool has_begun; /* the catalogue is loaded from a BASE frame */
    bool has_misfit;
    char *error;
    unsigned error_bytes;
};

__attribute__((format(printf, 3, 4))) static int refuse(const struct promotion *promotion,
                                                        int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(promotion->error, promotion->error_bytes, format, arguments);
    va_end(arguments);
    return error;
}

static uint64_t mib_above(uint64_t bytes)
{
    return (bytes + (1u << 20) - 1) >> 20;
}

/* ---- the catalogue at the cut ---- */

static void catalogue_visit(void *context, uint64_t position, const struct leat_frame *frame,
                            const void *payload)
{
    struct promotion *promotion = context;
    struct node_catalogue *catalogue = promotion->catalogue;
    unsigned type = leat_frame_type(frame);
    (void)position;
    if (!promotion->has_begun && type == LEAT_FRAME_BASE && !leat_base_parts(payload).digest) {
        const struct leat_base base = leat_base_parts(payload);
        catalogue_load(catalogue, base.catalogue, base.head->catalogue_count);
        catalogue_load_nodes(catalogue, &base);
        promotion->has_begun = true;
    }
    if (!promotion->has_begun || promotion->has_misfit)
        return;
    if (type == LEAT_FRAME_CATALOGUE)
        promotion->has_misfit = catalogue_apply(catalogue, payload) != LEAT_OK;
    if (type == LEAT_FRAME_CLUSTER)
        promotion->has_misfit = catalogue_apply_cluster(catalogue, payload) != LEAT_OK;
    if (type == LEAT_FRAME_TOPIC)
        promotion->has_misfit = catalogue_apply_topic(catalogue, payload) != LEAT_OK;
}

static void old_add(struct leat_old_nodes *old, uint32_t node_id)
{
    uint32_t at = old->count++;
    for (; at > 0 && old->ids[at - 1] > node_id; at--)
        old->ids[at] = old->ids[at - 1];
    old->ids[at] = node_id;
}

static int catalogue_read(struct promotion *promotion)
{
    const struct leat_adoption *cut = promotion->cut;
    struct leat_format_config founding;
    struct leat_format_log sizes;
    const struct node_catalogue *catalogue = promotion->catalogue = calloc(1, sizeof(*catalogue));
    if (!catalogue) {
        (void)refuse(promotion, LEAT_ENOMEM, "out of memory");
        return LEAT_ENOMEM;
    }
    if (cut->log_count < 2 || cut->logs[0].log_id != 0 || cut->logs[1].log_id != 1)
        return refuse(promotion, LEAT_ECORRUPT, "the cut in %s lacks log 0 or 1", cut->origin);
    int rc = leat_adopted_describe(&cut->logs[0], &founding, &sizes, promotion->error,
                                   promotion->error_bytes);
    if (rc != LEAT_OK)
        return rc;
    if (!leat_uuid_equal(&founding.cluster, &promotion->config->cluster))
        return refuse(promotion, LEAT_ECLUSTER,
                      "%s belongs to another cluster than %s: correct its key `cluster`",
                      cut->origin, promotion->config->path);
    rc = leat_adopted_walk(&cut->logs[0], catalogue_visit, promotion, promotion->error,
                           promotion->error_bytes);
    if (rc == LEAT_OK && (!promotion->has_begun || promotion->has_misfit))
        return refuse(promotion, LEAT_EVERSION,
                      "this release cannot read the catalogue in %s: use the main site's",
                      cut->origin);
    for (unsigned i = 0; catalogue_has_nodes(catalogue) && i < LEAT_NODES_MAX; i++) {
        if (catalogue->nodes[i].state != LEAT_NODE_FREE)
            old_add(&promotion->old, catalogue->nodes[i].node_id);
    }
    for (unsigned i = 0; !catalogue_has_nodes(catalogue) && i < founding.member_count; i++)
        old_add(&promotion->old, founding.member_ids[i]);
    return rc;
}

/* ---- the check of the cut and the host (SB13) ---- */

static int check_nodes(const struct promotion *promotion)
{
    const struct leat_config *config = promotion->config;
    const struct leat_old_nodes *old = &promotion->old;
    uint32_t last_id = catalogue_has_nodes(promotion->catalogue)
                           ? promotion->catalogue->last_node_id
                           /* A cluster has a founder. */
                           /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound) */
                           : old->ids[old->count - 1];
    if (config->nodes[0].id <= last_id) /* it would count as removed (SB9) */
        return refuse(promotion, LEAT_ENODE,
                      "%s lists node %" PRIu32 ", but the main site has used the ids up to %" PRIu32
                      ": list only the standby's nodes, with ids such as %" PRIu64,
                      config->path, config->nodes[0].id, last_id, (last_id / 100 + 1) * 100ul + 1);
    if (old->count + config->node_count > LEAT_NODES_MAX)
        return refuse(promotion, LEAT_EBUDGET,
                      "the main site has %" PRIu32 " nodes and the standby %" PRIu32
                      ", expected at most %u together: remove some",
                      old->count, config->node_count, LEAT_NODES_MAX);
    return LEAT_OK;
}

/* Each promoted node starts with a copy of every log. */
static int check_logs(const struct promotion *promotion)
{
    const struct leat_config *config = promotion->config;
    uint32_t counts[LEAT_WORKERS_MAX] = {0}, most = LEAT_JOURNAL_LOGS;
    uint64_t memory_bytes = 0, budget_bytes = node_arena_budget(config);
    for (uint64_t bytes = LEAT_JOURNAL_BYTES; bytes < config->journal_bytes; bytes *= 2)
        most *= 2;
    for (uint32_t i = 0; i < promotion->cut->log_count; i++) {
        uint32_t log_id = promotion->cut->logs[i].log_id;
        const struct leat_catalogue_row *row = catalogue_find(promotion->catalogue, log_id);
        memory_bytes += row ? leat_row_memory_bytes(row) : 0;
        if (++counts[log_id % config->worker_count] > most)
            return refuse(promotion, LEAT_EBUDGET,
                          "a worker would get more than %" PRIu32
                          " logs: raise storage.journal or worker.count in %s",
                          most, config->path);
    }
    if (memory_bytes > budget_bytes)
        return refuse(promotion, LEAT_EBUDGET,
                      "the logs need %" PRIu64 " MiB of memory, but this node has %" PRIu64
                      " MiB: raise memory.budget in %s, or enlarge %s",
                      mib_above(memory_bytes), budget_bytes >> 20, config->path, config->arena_dir);
    return LEAT_OK;
}

/* A name is not resolved, because a silent name server would hold up the follower. */
static int check_address(const struct promotion *promotion)
{
    const struct leat_config *config = promotion->config;
    const struct leat_config_node *own =
        &config->nodes[leat_config_node_index(config, config->node_id)];
    if (config->net != LEAT_NET_UDP || own->host[0] != 0 || leat_descriptors_can_bind(own->ipv4))
        return LEAT_OK;
    const char *reason = errno == EADDRNOTAVAIL ? "it is no address of this host" : strerror(errno);
    char text[INET_ADDRSTRLEN];
    return refuse(
        promotion, LEAT_ESYSTEM, "%s: the node could not use its ip, %s: %s", config->path,
        inet_ntop(AF_INET, &(struct in_addr){htonl(own->ipv4)}, text, sizeof(text)), reason);
}

static int check_host(const struct promotion *promotion)
{
    const struct leat_config *config = promotion->config;
    int rc = leat_node_check(config, config->path, promotion->error, promotion->error_bytes);
    if (rc == LEAT_OK)
        rc = check_address(promotion);
    if (rc == LEAT_OK)
        rc = leat_node_check_security(config, promotion->error, promotion->error_bytes);
    return rc == LEAT_OK ? directories_look(config, promotion->error, promotion->error_bytes) : rc;
}

static int check_directory(const struct promotion *promotion)
{
    const char *directory = promotion->config->data_dir;
    DIR *listing = leat_adoption_is_interrupted(directory) ? NULL : opendir(directory);
    int rc = LEAT_OK;
    for (const struct dirent *entry; listing && rc == LEAT_OK && (entry = readdir(listing));) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0)
            rc = refuse(promotion, LEAT_EEXISTS,
                        "%s is not empty (it holds %s): a promotion needs an empty data directory",
                        directory, name);
    }
    if (listing)
        closedir(listing);
    return rc;
}

static int check_all(const struct promotion *promotion)
{
    int rc = check_nodes(promotion);
    if (rc == LEAT_OK)
        rc = check_logs(promotion);
    if (rc == LEAT_OK)
        rc = check_host(promotion);
    return rc == LEAT_OK ? check_directory(promotion) : rc;
}

int leat_node_check_promotion(const struct leat_config *config, const struct leat_adoption *cut,
                              char *error, unsigned error_bytes)
{
    struct promotion promotion = {
        .config = config, .cut = cut, .error = error, .error_bytes = error_bytes};
    int rc = catalogue_read(&promotion);
    if (rc == LEAT_OK)
        rc = check_all(&promotion);
    free(promotion.catalogue);
    return rc;
}

/* ---- the promotion ---- */

static const char *data_path(const struct leat_config *config, const char *name,
                             char path[PROMOTE_PATH_BYTES])
{
    (void)snprintf(path, PROMOTE_PATH_BYTES, "%s/%s", config->data_dir, name);
    return path;
}

bool leat_node_origin(const struct leat_config *config, char ret_path[LEAT_PATH_BYTES])
{
    char path[PROMOTE_PATH_BYTES];
    FILE *file = fopen(data_path(config, LEAT_PROMOTED_FILE, path), "re");
    bool is_read = file && fgets(ret_path, LEAT_PATH_BYTES, file);
    if (file)
        (void)fclose(file);
    if (is_read)
        ret_path[strcspn(ret_path, "\n")] = 0;
    return is_read;
}

/* A drill's cut may have changed since. That of a promotion has not, because nobody follows. */
static bool is_done(const struct leat_config *config, const struct leat_adoption *cut)
{
    char origin[LEAT_PATH_BYTES], path[PROMOTE_PATH_BYTES];
    struct leat_identity identity;
    return !cut->is_drill && leat_node_origin(config, origin) && strcmp(origin, cut->origin) == 0 &&
           leat_inspect_identity(config->data_dir, &identity, path, sizeof(path)) == LEAT_OK &&
           identity.node_id == config->node_id &&
           access(data_path(config, LEAT_DRILL_FILE, path), F_OK) != 0 &&
           access(data_path(config, "recovery", path), F_OK) != 0;
}

static int directory_write(const struct promotion *promotion)
{
    const struct leat_config *config = promotion->config;
    const struct leat_format_config node = {.directory = config->data_dir,
                                            .cluster = config->cluster,
                                            .node_id = config->node_id,
                                            .worker_count = config->worker_count,
                                            .journal_bytes = config->journal_bytes};
    int rc = check_all(promotion);
    if (rc == LEAT_OK)
        rc = directories_make(config, promotion->error, promotion->error_bytes);
    return rc == LEAT_OK
               ? leat_storage_adopt(&node, promotion->cut, promotion->error, promotion->error_bytes)
               : rc;
}

int leat_node_promote(const struct leat_config *config, const struct leat_adoption *cut,
                      struct leat_old_nodes *ret_old, char *error, unsigned error_bytes)
{
    struct promotion promotion = {
        .config = config, .cut = cut, .error = error, .error_bytes = error_bytes};
    int rc = catalogue_read(&promotion);
    if (rc == LEAT_OK && !is_done(config, cut))
        rc = directory_write(&promotion);
    if (rc == LEAT_OK)
        *ret_old = promotion.old;
    free(promotion.catalogue);
    return rc;
}
