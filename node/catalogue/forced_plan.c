/* SPDX-License-Identifier: Apache-2.0
 *
 * From the survivors' reports to the order of a forced recovery. See forced.h.
 * Tests: tests/node/test_forced.c, tests/system/changes/test_recover.py.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/compare.h"
#include "forced.h"
#include "topics.h"

struct planning {
    const struct recovery_report *const *reports;
    uint32_t count;
    const struct recovery_report *source; /* whose catalogue is recovered */
    struct recovery_order *order;
    char *why;
    unsigned why_bytes;
    bool is_promotion; /* of a standby (docs/internals/promotion.md) */
};

__attribute__((format(printf, 2, 3))) static int refuse(const struct planning *plan,
                                                        const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(plan->why, plan->why_bytes, format, arguments);
    va_end(arguments);
    return LEAT_EINVAL;
}

static uint32_t higher(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static bool founders_are_sane(uint32_t count)
{
    return count >= 1 && count <= LEAT_MEMBERS_MAX;
}

bool recovery_report_is_sane(const struct recovery_report *report)
{
    const struct node_catalogue *catalogue = &report->catalogue;
    if (report->copy_count > LEAT_LOGS_MAX || catalogue->count == 0 ||
        catalogue->count > LEAT_LOGS_MAX || catalogue->title_count > LEAT_LOGS_MAX ||
        !founders_are_sane(report->founder_count) || !leat_node_row_is_sane(&report->node))
        return false;
    for (uint32_t i = 0; i < report->copy_count; i++) {
        const struct recovery_copy *copy = &report->copies[i];
        if (!leat_log_config_is_sane(&copy->config) || !founders_are_sane(copy->founder_count) ||
            copy->run_count == 0 || copy->run_count > RECOVERY_RUNS)
            return false;
    }
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->rows[i].name[LEAT_CATALOGUE_NAME_BYTES - 1] != 0 ||
            (catalogue_has_nodes(catalogue) &&
             !(catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED) &&
             !leat_placement_is_sane(&catalogue->placements[i], catalogue->nodes)))
            return false;
    }
    return true;
}

/* ---- the best copy ---- */

static const struct recovery_copy *copy_of(const struct recovery_report *report, uint32_t log_id)
{
    for (uint32_t i = 0; i < report->copy_count; i++) {
        if (report->copies[i].row.log_id == log_id)
            return &report->copies[i];
    }
    return NULL;
}

/* 0: below the runs that it lists. */
static uint32_t copy_term_at(const struct recovery_copy *copy, uint64_t position)
{
    uint32_t term = 0;
    for (uint32_t i = 0; i < copy->run_count && copy->runs[i].first_pos <= position; i++)
        term = copy->runs[i].term;
    return term;
}

static bool copy_holds_commit(const struct recovery_copy *copy, const struct recovery_copy *anchor)
{
    uint32_t term = copy_term_at(anchor, anchor->commit_d - 1);
    return copy->commit_d >= anchor->commit_d || (copy->end_pos >= anchor->commit_d && term != 0 &&
                                                  copy_term_at(copy, anchor->commit_d - 1) == term);
}

static bool copy_is_newer(const struct recovery_copy *copy, const struct recovery_copy *than)
{
    uint32_t term = copy->runs[copy->run_count - 1].term,
             other = than->runs[than->run_count - 1].term;
    return term > other || (term == other && copy->end_pos > than->end_pos);
}

static bool copy_equals(const struct recovery_copy *copy, const struct recovery_copy *best)
{
    return !copy->damaged && copy->end_pos == best->end_pos &&
           copy_term_at(copy, copy->end_pos - 1) == copy_term_at(best, best->end_pos - 1);
}

/* MB13: the newest of the copies that hold the highest commit. NULL: no copy survives. */
static const struct recovery_report *best_report(const struct planning *plan, uint32_t log_id)
{
    const struct recovery_copy *copies[LEAT_NODES_MAX], *anchor = NULL;
    int best = -1;
    for (uint32_t i = 0; i < plan->count; i++) {
        copies[i] = copy_of(plan->reports[i], log_id);
        if (copies[i] && copies[i]->diverged)
            copies[i] = NULL;
        if (copies[i] && (!anchor || copies[i]->commit_d > anchor->commit_d))
            anchor = copies[i];
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        if (copies[i] && copy_holds_commit(copies[i], anchor) &&
            (best < 0 || copy_is_newer(copies[i], copies[best])))
            best = (int)i;
    }
    return best < 0 ? NULL : plan->reports[best];
}

/* ---- nodes ---- */

/* Only a promotion gives a founder's name in log 0 to a node that is none (storage/format.c). */
static bool is_promoted(const struct recovery_report *report)
{
    const struct recovery_copy *copy = copy_of(report, 0);
    for (uint32_t i = 0; i < report->founder_count; i++) {
        if (report->founders[i] == report->node.node_id)
            return false;
    }
    return copy && copy->name == LEAT_NAME_FOUNDER;
}

/* A cut has only committed frames. So of two cuts of one history, the longer copy has the shorter
 * one's last term at that position, if its runs reach back so far. */
static bool copies_have_forked(const struct recovery_copy *a, const struct recovery_copy *b)
{
    const struct recovery_copy *shorter = a->end_pos <= b->end_pos ? a : b;
    const struct recovery_copy *longer = shorter == a ? b : a;
    uint32_t term = copy_term_at(shorter, shorter->end_pos - 1),
             other = copy_term_at(longer, shorter->end_pos - 1);
    return other != 0 ? other != term : longer->runs[0].term < term;
}

static bool reports_have_forked(const struct recovery_report *a, const struct recovery_report *b)
{
    if (a->catalogue.labels[0].history != b->catalogue.labels[0].history)
        return true;
    for (const struct recovery_copy *copy = a->copies; copy < a->copies + a->copy_count; copy++) {
        const struct recovery_copy *other = copy_of(b, copy->row.log_id);
        if (other && !copy->damaged && !other->damaged && copies_have_forked(copy, other))
            return true;
    }
    return false;
}

/* SB15: the longest copy of each log is the newest only within one history. */
static int check_one_history(const struct planning *plan)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        for (uint32_t k = i + 1; k < plan->count; k++) {
            if (reports_have_forked(plan->reports[i], plan->reports[k]))
                return refuse(plan,
                              "the cuts of nodes %" PRIu32 " and %" PRIu32
                              " have different histories, because the main site lost records "
                              "between them: see each cut's time in 'leat standby status', leave "
                              "out the reports of the older history, and add their nodes to --lost",
                              plan->reports[i]->node.node_id, plan->reports[k]->node.node_id);
        }
    }
    return LEAT_OK;
}

static bool is_retired(const struct planning *plan, uint32_t node_id)
{
    const struct node_catalogue *catalogue = &plan->source->catalogue;
    return catalogue_has_nodes(catalogue) && node_id <= catalogue->last_node_id &&
           catalogue_node(catalogue, node_id) < 0;
}

/* MB13: a node that is neither a survivor nor banned could form a majority with a lost one. */
static int check_node(const struct planning *plan, uint32_t node_id)
{
    if (node_id == 0 || is_retired(plan, node_id) || recovery_bans(plan->order, node_id) ||
        recovery_has_survivor(plan->order, node_id) || recovery_client_disk(plan->order, node_id))
        return LEAT_OK;
    if (plan->is_promotion)
        return refuse(plan, "node %" PRIu32 " belongs to the old site: add it to --lost", node_id);
    return refuse(plan, "node %" PRIu32 " has no report: give its report, or add it to --lost",
                  node_id);
}

static int check_report_nodes(const struct planning *plan, const struct recovery_report *report)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < report->founder_count && rc == LEAT_OK; i++)
        rc = check_node(plan, report->founders[i]);
    for (unsigned i = 0; i < LEAT_NODES_MAX && rc == LEAT_OK; i++)
        rc = check_node(plan, report->catalogue.nodes[i].node_id);
    for (uint32_t c = 0; c < report->copy_count; c++) {
        const struct leat_log_config *config = &report->copies[c].config;
        for (unsigned i = 0; i < config->count && rc == LEAT_OK; i++)
            rc = check_node(plan, config->replicas[i].node_id);
    }
    return rc;
}

static int check_survivor(const struct planning *plan, const struct recovery_report *report)
{
    const struct node_catalogue *catalogue = &plan->source->catalogue;
    uint32_t node_id = report->node.node_id;
    int row = catalogue_node(catalogue, node_id);
    if (recovery_bans(plan->order, node_id))
        return refuse(plan, "node %" PRIu32 " is in --lost, but it has a report", node_id);
    if (plan->is_promotion && !is_promoted(report))
        return refuse(plan,
                      "node %" PRIu32 " was not promoted with the others: leave its report out",
                      node_id);
    if (is_retired(plan, node_id))
        return refuse(plan, "node %" PRIu32 " was removed from the cluster: leave its report out",
                      node_id);
    if (row >= 0 && leat_node_is_client(&catalogue->nodes[row]))
        return refuse(plan, "node %" PRIu32 " is a client node: leave its report out", node_id);
    if (row >= 0 && !leat_uuid_is_zero(&catalogue->nodes[row].disk) &&
        !leat_uuid_equal(&catalogue->nodes[row].disk, &report->node.disk))
        return refuse(plan, "node %" PRIu32 " was formatted again: add it to --lost", node_id);
    return check_report_nodes(plan, report);
}

/* CN4: a client node may have seen more than any survivor, so its disk is no longer accepted. */
static void plan_client_nodes(const struct planning *plan)
{
    struct recovery_order *order = plan->order;
    const struct node_catalogue *catalogue = &plan->source->catalogue;
    uint32_t count = order->survivor_count;
    for (uint64_t left = catalogue_client_nodes(catalogue); left != 0 && count < LEAT_NODES_MAX;) {
        struct leat_node_row row = catalogue->nodes[node_take(&left)];
        row.disk = recovery_make_disk(order, row.node_id);
        if (!recovery_bans(order, row.node_id))
            order->survivors[count++] = row;
    }
}

static int plan_nodes(const struct planning *plan)
{
    struct recovery_order *order = plan->order;
    const struct node_catalogue *catalogue = &plan->source->catalogue;
    unsigned rows = LEAT_NODES_MAX - node_set_count(catalogue_nodes_in(catalogue, LEAT_NODE_FREE));
    for (uint32_t i = 0; i < plan->count; i++) {
        order->survivors[order->survivor_count++] = plan->reports[i]->node;
        order->last_node_id = higher(order->last_node_id, plan->reports[i]->node.node_id);
        rows += catalogue_node(catalogue, plan->reports[i]->node.node_id) < 0;
    }
    for (uint32_t i = 0; i < order->lost_count; i++)
        order->last_node_id = higher(order->last_node_id, order->lost[i]);
    if (rows > LEAT_NODES_MAX)
        return refuse(plan, "the survivors and the recovered node table have more than %u nodes",
                      LEAT_NODES_MAX);
    if (!plan->is_promotion) /* SB10: the old site's client nodes are banned too */
        plan_client_nodes(plan);
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < plan->count && rc == LEAT_OK; i++)
        rc = check_survivor(plan, plan->reports[i]);
    return rc == LEAT_OK && plan->is_promotion ? check_one_history(plan) : rc;
}

/* MB14: no version or name that any survivor knows is issued again. */
static uint32_t plan_version(const struct planning *plan)
{
    uint32_t version = 0;
    for (uint32_t r = 0; r < plan->count; r++) {
        const struct recovery_report *report = plan->reports[r];
        for (uint32_t i = 0; i < report->catalogue.count; i++)
            version = higher(version, report->catalogue.placements[i].version);
        for (uint32_t i = 0; i < report->copy_count; i++) {
            version = higher(version, report->copies[i].config.version);
            version = higher(
                version, report->copies[i].name == LEAT_NAME_MIRROR ? 0 : report->copies[i].name);
        }
    }
    return version + 1;
}

/* ---- logs ---- */

static bool config_has_voter(const struct leat_log_config *config, unsigned mask, uint32_t node_id)
{
    for (unsigned i = 0; i < config->count; i++) {
        if (config->replicas[i].node_id == node_id)
            return mask >> i & 1;
    }
    return false;
}

/* A mirror or a later replica on the same node has promised nothing in this configuration. */
static bool config_has_replica(const struct leat_log_config *config, unsigned mask,
                               uint32_t node_id, uint32_t name)
{
    for (unsigned i = 0; i < config->count; i++) {
        if (config->replicas[i].node_id == node_id)
            return (mask >> i & 1) && config->replicas[i].name == name;
    }
    return false;
}

/* The surviving replicas are a majority of that half. */
static bool half_survives(const struct planning *plan, const struct recovery_copy *best,
                          unsigned mask)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct recovery_copy *copy = copy_of(plan->reports[i], best->row.log_id);
        count +=
            copy && !copy->diverged && !copy->damaged &&
            config_has_replica(&best->config, mask, plan->reports[i]->node.node_id, copy->name);
    }
    return mask == 0 || 2 * count > (unsigned)__builtin_popcount(mask);
}

static void add_voter(const struct planning *plan, struct recovery_log *log, uint32_t node_id)
{
    log->config.voters |= (uint16_t)(1u << log->config.count);
    log->config.replicas[log->config.count++] =
        (struct leat_replica){node_id, plan->order->version};
}

/* The chosen copy and the surviving voters of its configuration. SB9: no promoted node is among
 * those, so the ones whose copies are as new vote instead. */
static void plan_surviving_log(const struct planning *plan, const struct recovery_report *chosen,
                               struct recovery_log *log)
{
    const struct recovery_copy *best = copy_of(chosen, log->row.log_id);
    unsigned others = 0;
    log->chosen_id = chosen->node.node_id;
    log->next_offset = best->next_offset;
    log->founder_count = best->founder_count;
    memcpy(log->founders, best->founders, sizeof(log->founders));
    log->outcome = half_survives(plan, best, best->config.voters) &&
                           half_survives(plan, best, best->config.old_voters)
                       ? RECOVERY_WHOLE
                       : RECOVERY_PARTIAL;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct recovery_report *report = plan->reports[i];
        const struct recovery_copy *copy = copy_of(report, log->row.log_id);
        bool votes = copy && !copy->diverged && others + 1 < log->factor &&
                     (plan->is_promotion ? copy_equals(copy, best)
                                         : config_has_voter(&best->config, best->config.voters,
                                                            report->node.node_id));
        if (report != chosen && !votes)
            continue;
        others += report != chosen;
        add_voter(plan, log, report->node.node_id);
    }
}

/* HI3: behind the commit, the chosen copy may have a deposed leader's records. It cannot if a
 * quorum survives, because it is then the log that an election would have kept. */
static uint64_t plan_fork(const struct planning *plan, const struct recovery_log *log)
{
    uint64_t fork = 0;
    if (log->outcome == RECOVERY_WHOLE)
        return log->next_offset;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct recovery_report *report = plan->reports[i];
        const struct recovery_copy *copy = copy_of(report, log->row.log_id);
        if (copy && !copy->diverged && report->commits.count == report->copy_count)
            fork = larger(fork, report->commits.offsets[copy - report->copies]);
    }
    return least(fork, log->next_offset);
}

static int plan_empty_log(const struct planning *plan, struct recovery_log *log)
{
    log->outcome = RECOVERY_EMPTY;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct recovery_report *report = plan->reports[(log->row.log_id + i) % plan->count];
        if (copy_of(report, log->row.log_id))
            continue;
        log->chosen_id = report->node.node_id;
        add_voter(plan, log, log->chosen_id);
        return LEAT_OK;
    }
    return refuse(plan, "every surviving copy of log %s has diverged: see 'leat replica --help'",
                  log->row.name);
}

static int plan_log(const struct planning *plan, const struct leat_catalogue_row *row)
{
    struct recovery_order *order = plan->order;
    const struct leat_placement_row *placement =
        catalogue_placement(&plan->source->catalogue, row->log_id);
    const struct recovery_report *chosen = best_report(plan, row->log_id);
    if (order->log_count == LEAT_LOGS_MAX)
        return refuse(plan, "the survivors hold more than %u logs", LEAT_LOGS_MAX);
    struct recovery_log *log = &order->logs[order->log_count++];
    *log = (struct recovery_log){.row = *row,
                                 .config = {.version = order->version, .flags = LEAT_CONFIG_FORCED},
                                 .founder_count = placement ? placement->founder_count
                                                            : plan->source->founder_count,
                                 .factor = placement ? placement->factor : LEAT_MEMBERS_MAX};
    memcpy(log->founders, placement ? placement->founders : plan->source->founders,
           sizeof(log->founders));
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct recovery_copy *copy = copy_of(plan->reports[i], row->log_id);
        log->term = higher(log->term, copy ? copy->term : 0);
        log->config.epoch = higher(log->config.epoch, copy ? copy->config.epoch : 1);
    }
    log->term++;
    log->config.epoch++;
    order->forks.count = order->log_count;
    if (!chosen)
        return plan_empty_log(plan, log);
    plan_surviving_log(plan, chosen, log);
    order->forks.offsets[log - order->logs] = plan_fork(plan, log);
    const struct leat_label_row *label = catalogue_label(&plan->source->catalogue, row->log_id);
    if (label && label->role == LEAT_LABEL_PARTITION && (label->flags & LEAT_LABEL_COMPACTED) &&
        log->outcome != RECOVERY_WHOLE)
        log->row.retention_ns = LEAT_ROW_RESTORING; /* CP4, until log 0 has the order */
    return LEAT_OK;
}

/* MB14: a log that is newer than the recovered catalogue is kept, under a name of its id. */
static int plan_unlisted_logs(const struct planning *plan)
{
    uint32_t above = catalogue_last_id(&plan->source->catalogue);
    for (;;) {
        const struct recovery_copy *next = NULL;
        for (uint32_t r = 0; r < plan->count; r++) {
            for (uint32_t i = 0; i < plan->reports[r]->copy_count; i++) {
                const struct recovery_copy *copy = &plan->reports[r]->copies[i];
                if (copy->row.log_id > above && !copy->diverged &&
                    (!next || copy->row.log_id < next->row.log_id))
                    next = copy;
            }
        }
        if (!next)
            return LEAT_OK;
        struct leat_catalogue_row row = next->row;
        above = row.log_id;
        snprintf(row.name, sizeof(row.name), "recovered-%" PRIu32, row.log_id);
        if (catalogue_find_name(&plan->source->catalogue, row.name))
            snprintf(row.name, sizeof(row.name), "recovered-%" PRIu32 "-%08" PRIx32, row.log_id,
                     plan->order->reports_crc);
        int rc = plan_log(plan, &row);
        if (rc != LEAT_OK)
            return rc;
    }
}

int recovery_plan(const struct recovery_report *const *reports, uint32_t report_count,
                  const uint32_t *lost, uint32_t lost_count, struct recovery_order *ret_order,
                  char *why, unsigned why_bytes)
{
    struct planning plan = {reports, report_count, NULL, ret_order, why, why_bytes, false};
    memset(ret_order, 0, sizeof(*ret_order));
    ret_order->lost_count = lost_count;
    memcpy(ret_order->lost, lost, lost_count * sizeof(*lost));
    for (uint32_t i = 0; i < report_count; i++) {
        ret_order->reports_crc = ret_order->reports_crc * 31 + reports[i]->file.crc;
        plan.is_promotion |= is_promoted(reports[i]);
    }
    plan.source = best_report(&plan, 0);
    if (!plan.source)
        return refuse(&plan, "no survivor has a usable copy of log 0");
    ret_order->version = plan_version(&plan);
    int rc = plan_nodes(&plan);
    const struct node_catalogue *catalogue = &plan.source->catalogue;
    for (uint32_t i = 0; i < catalogue->count && rc == LEAT_OK; i++) {
        if (!(catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED))
            rc = plan_log(&plan, &catalogue->rows[i]);
    }
    return rc == LEAT_OK ? plan_unlisted_logs(&plan) : rc;
}
