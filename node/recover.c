/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of a forced recovery (catalogue/forced.h): a stopped node's report, and the order in
 * its data directory. A new order is `recovery.new`. The next start gives the node's copies their
 * names, and renames the file to `recovery` before it serves. Any thread; blocks.
 * Tests: tests/system/changes/test_recover.py.
 */
#include "recover.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/crc.h"
#include "logs.h"
#include "node/node.h"
#include "storage/adopt.h"
#include "storage/inspect.h"
#include "topics.h"

#define RECOVER_PATH_BYTES (LEAT_CONFIG_TEXT_BYTES + 32u)
#define DRILL_REPORT_MAGIC 0x4c495244u /* "DRIL", in place of RECOVERY_REPORT_MAGIC (SB15) */

struct refusal {
    char *text;
    unsigned bytes;
};

__attribute__((format(printf, 3, 4))) static int refuse(struct refusal refusal, int error,
                                                        const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(refusal.text, refusal.bytes, format, arguments);
    va_end(arguments);
    return error;
}

/* ---- files ---- */

static bool has_file(const struct leat_config *config, const char *name)
{
    char path[RECOVER_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", config->data_dir, name);
    return access(path, F_OK) == 0;
}

static uint32_t report_magic(const struct leat_config *config)
{
    return config->is_drill || has_file(config, LEAT_DRILL_FILE) ? DRILL_REPORT_MAGIC
                                                                 : RECOVERY_REPORT_MAGIC;
}

/* An order has room for 1,024 logs at least, as in release 0.2.0. */
static size_t order_bytes(const struct recovery_order *order)
{
    bool is_long = order->log_count > LEAT_LOGS_FEW && order->log_count <= LEAT_LOGS_MAX;
    return offsetof(struct recovery_order, logs) +
           (is_long ? order->log_count : LEAT_LOGS_FEW) * sizeof(order->logs[0]);
}

#define REPORT_BYTES offsetof(struct recovery_report, commits)

static uint32_t forks_crc(const struct recovery_forks *forks)
{
    return leat_crc32c(0, forks->offsets, forks->count * sizeof(forks->offsets[0]));
}

static uint32_t file_crc(const struct recovery_file *file, size_t bytes)
{
    return leat_crc32c(0, &file->reserved, bytes - offsetof(struct recovery_file, reserved));
}

static void file_seal(struct recovery_file *file, size_t bytes, uint32_t magic,
                      const struct leat_uuid *cluster)
{
    *file =
        (struct recovery_file){.magic = magic, .version = RECOVERY_VERSION, .cluster = *cluster};
    file->crc = file_crc(file, bytes);
}

static bool bytes_write(int fd, const void *bytes, size_t count, size_t at)
{
    size_t done = 0;
    for (ssize_t more = 1; done < count && more > 0; done += more > 0 ? (size_t)more : 0)
        more = pwrite(fd, (const char *)bytes + done, count - done, (off_t)(at + done));
    return done == count;
}

static size_t bytes_read(int fd, void *bytes, size_t count, size_t at)
{
    size_t done = 0;
    for (ssize_t more = 1; done < count && more > 0; done += more > 0 ? (size_t)more : 0)
        more = pread(fd, (char *)bytes + done, count - done, (off_t)(at + done));
    return done;
}

static size_t forks_bytes(const struct recovery_forks *forks)
{
    return offsetof(struct recovery_forks, offsets) + forks->count * sizeof(forks->offsets[0]);
}

static int file_write(const char *path, const void *bytes, size_t count,
                      struct recovery_forks *forks, struct refusal refusal)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    forks->crc = forks_crc(forks);
    int rc = fd >= 0 && bytes_write(fd, bytes, count, 0) &&
                     bytes_write(fd, forks, forks_bytes(forks), count) && fsync(fd) == 0
                 ? LEAT_OK
                 : refuse(refusal, LEAT_ESYSTEM, "cannot write %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return rc;
}

static int file_read(const char *path, struct recovery_file *file, size_t count, uint32_t magic,
                     struct recovery_forks *forks, const struct leat_config *config,
                     struct refusal refusal)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return refuse(refusal, LEAT_ESYSTEM, "cannot read %s: %s", path, strerror(errno));
    size_t done = bytes_read(fd, file, count, 0);
    if (magic == RECOVERY_ORDER_MAGIC && done >= offsetof(struct recovery_order, logs))
        count = order_bytes((const void *)file);
    size_t behind = bytes_read(fd, forks, sizeof(*forks), count);
    close(fd);
    /* Without them, readers of the earlier history start over. */
    if (behind < offsetof(struct recovery_forks, offsets) || forks->count > LEAT_LOGS_MAX ||
        behind < forks_bytes(forks) || forks->crc != forks_crc(forks))
        forks->count = 0;
    if (done == count && magic == RECOVERY_REPORT_MAGIC && file->magic == DRILL_REPORT_MAGIC)
        return refuse(refusal, LEAT_EINVAL,
                      "%s is the report of a drill: make it again, with the node's own "
                      "configuration",
                      path);
    if (done == count && magic == DRILL_REPORT_MAGIC && file->magic == RECOVERY_REPORT_MAGIC)
        return refuse(refusal, LEAT_EINVAL, "%s is not the report of a drill, but %s is a drill's",
                      path, config->path);
    if (done < count || file->magic != magic || file->version != RECOVERY_VERSION ||
        file->crc != file_crc(file, count))
        return refuse(refusal, LEAT_ECORRUPT,
                      "%s is damaged, or is not a recovery %s of this release", path,
                      magic == RECOVERY_ORDER_MAGIC ? "order" : "report");
    if (!leat_uuid_equal(&file->cluster, &config->cluster))
        return refuse(refusal, LEAT_ECLUSTER, "%s belongs to another cluster", path);
    return LEAT_OK;
}

static const char *order_path(const struct leat_config *config, const char *suffix,
                              char path[RECOVER_PATH_BYTES])
{
    snprintf(path, RECOVER_PATH_BYTES, "%s/recovery%s", config->data_dir, suffix);
    return path;
}

static int order_rename(const struct leat_config *config, const char *from, const char *to,
                        struct refusal refusal)
{
    char old_path[RECOVER_PATH_BYTES], new_path[RECOVER_PATH_BYTES];
    int fd = open(config->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc =
        fd >= 0 &&
                rename(order_path(config, from, old_path), order_path(config, to, new_path)) == 0 &&
                fsync(fd) == 0
            ? LEAT_OK
            : refuse(refusal, LEAT_ESYSTEM, "cannot store the recovery order in %s: %s",
                     config->data_dir, strerror(errno));
    if (fd >= 0)
        close(fd);
    return rc;
}

/* ---- a node's start ---- */

/* SB10: without an order it would call the main site's nodes, and drop its copies. */
static int check_not_promoted(const struct leat_config *config, struct refusal refusal)
{
    if (!has_file(config, LEAT_PROMOTED_FILE))
        return LEAT_OK;
    return refuse(refusal, LEAT_ECONFIG, "the promotion in %s is not finished: run %s",
                  config->data_dir,
                  leat_adoption_is_interrupted(config->data_dir) ? "'leat standby promote' again"
                                                                 : "'leat recover' first");
}

int recover_load(const struct leat_config *config, struct recovery_order **ret_order,
                 bool *ret_is_new, char *error, unsigned error_bytes)
{
    const struct refusal refusal = {error, error_bytes};
    char path[RECOVER_PATH_BYTES];
    *ret_order = NULL;
    *ret_is_new = access(order_path(config, ".new", path), F_OK) == 0;
    if (!*ret_is_new && access(order_path(config, "", path), F_OK) != 0)
        return check_not_promoted(config, refusal);
    struct recovery_order *order = malloc(sizeof(*order));
    if (!order)
        return refuse(refusal, LEAT_ENOMEM, "out of memory");
    int rc = file_read(path, &order->file, offsetof(struct recovery_order, forks),
                       RECOVERY_ORDER_MAGIC, &order->forks, config, refusal);
    if (rc == LEAT_OK &&
        (!recovery_order_is_sane(order) || !recovery_has_survivor(order, config->node_id)))
        rc = refuse(refusal, LEAT_ECORRUPT, "%s is not an order for node %" PRIu32, path,
                    config->node_id);
    if (rc != LEAT_OK)
        free(order);
    else
        *ret_order = order;
    return rc;
}

int recover_consume(const struct leat_config *config, char *error, unsigned error_bytes)
{
    return order_rename(config, ".new", "", (struct refusal){error, error_bytes});
}

/* ---- the report ---- */

struct survey {
    struct recovery_report *report;
    const struct leat_survey *storage;
    struct recovery_copy copy; /* being read */
    uint64_t commit_offset;    /* of that copy */
    uint64_t changed_pos;      /* likewise; see struct leat_recovery_step */
    uint64_t *ret_changed_pos; /* for each of the report's copies, or NULL */
    bool begun;
    bool misfit;  /* a frame of log 0 does not fit its catalogue */
    bool unclean; /* some copy may have more in its arena */
};

static void survey_add_run(struct recovery_copy *copy, uint32_t term, uint64_t first_pos)
{
    if (copy->run_count == RECOVERY_RUNS)
        memmove(copy->runs, copy->runs + 1, --copy->run_count * sizeof(copy->runs[0]));
    copy->runs[copy->run_count++] = (struct leat_run){.first_pos = first_pos, .term = term};
}

static void survey_begin(struct survey *survey, const void *payload)
{
    const struct leat_base base = leat_base_parts(payload);
    const struct leat_base_head *head = base.head;
    struct recovery_copy *copy = &survey->copy;
    copy->row = (struct leat_catalogue_row){.log_id = head->log_id,
                                            .generation = head->generation,
                                            .flags = head->flags,
                                            .entry_bytes_max = head->entry_bytes_max,
                                            .segment_bytes = head->segment_bytes,
                                            .arena_bytes = head->arena_bytes};
    copy->config = log_config_of_base(&base);
    copy->founder_count = head->member_count;
    for (unsigned i = 0; i < head->member_count; i++)
        copy->founders[i] = base.members[i].node_id;
    survey_add_run(copy, head->run_term, head->run_first_pos);
    if (head->log_id == 0) {
        catalogue_load(&survey->report->catalogue, base.catalogue, head->catalogue_count);
        catalogue_load_nodes(&survey->report->catalogue, &base);
    }
    survey->begun = true;
}

/* SB16: nodes write these by themselves, as when others stop. No user misses them. */
static bool is_housekeeping(const struct leat_frame *frame, const void *payload)
{
    const uint32_t types = 1u << LEAT_FRAME_PAD | 1u << LEAT_FRAME_TERM | 1u << LEAT_FRAME_BASE |
                           1u << LEAT_FRAME_SESSION_OPEN | 1u << LEAT_FRAME_SESSION_CLOSE |
                           1u << LEAT_FRAME_CONFIG | 1u << LEAT_FRAME_TIER;
    return (types >> leat_frame_type(frame) & 1) && leat_frame_claim(frame, payload) == 0;
}

static void survey_frame(void *context, uint64_t position, const struct leat_frame *frame,
                         const void *payload)
{
    struct survey *survey = context;
    unsigned type = leat_frame_type(frame);
    if (!survey->begun) {
        survey_begin(survey, payload);
        survey->changed_pos = position; /* what lies below is not read */
    }
    if (!is_housekeeping(frame, payload))
        survey->changed_pos = position + frame->length_bytes;
    if (position < survey->storage->commit_d)
        survey->commit_offset = frame->offset + leat_frame_records(frame);
    if (type == LEAT_FRAME_TERM)
        survey_add_run(&survey->copy, frame->term, position);
    if (type == LEAT_FRAME_CONFIG)
        memcpy(&survey->copy.config, payload, sizeof(survey->copy.config));
    if (type == LEAT_FRAME_CATALOGUE && survey->copy.row.log_id == 0)
        survey->misfit |= catalogue_apply(&survey->report->catalogue, payload) != LEAT_OK;
    if (type == LEAT_FRAME_CLUSTER && survey->copy.row.log_id == 0)
        survey->misfit |= catalogue_apply_cluster(&survey->report->catalogue, payload) != LEAT_OK;
    if (type == LEAT_FRAME_TOPIC && survey->copy.row.log_id == 0)
        survey->misfit |= catalogue_apply_topic(&survey->report->catalogue, payload) != LEAT_OK;
}

static void survey_found(void *context, const struct leat_storage_log_info *info,
                         const struct leat_recovered *recovered)
{
    struct survey *survey = context;
    struct recovery_report *report = survey->report;
    struct recovery_copy *copy = &survey->copy;
    copy->name = info->replica.name;
    copy->term = info->vote_term > recovered->chain.term ? info->vote_term : recovered->chain.term;
    if (recovered->damaged && recovered->claim_term > copy->term &&
        recovered->claim_term < LEAT_TERM_MAX - 1)
        copy->term = recovered->claim_term;
    copy->diverged = recovered->diverged;
    copy->damaged = recovered->damaged || recovered->uncertain;
    copy->end_pos = recovered->chain.position;
    copy->commit_d = recovered->commit_d;
    copy->next_offset = recovered->chain.next_offset;
    survey->unclean |= !recovered->clean && !(info->entry.flags & LEAT_JOURNAL_DAMAGED);
    if (survey->begun && report->copy_count < LEAT_LOGS_MAX) {
        /* A damaged copy may answer for less than its journal says. */
        report->commits.offsets[report->commits.count++] =
            recovered->commit_d >= survey->storage->commit_d ? survey->commit_offset : 0;
        if (survey->ret_changed_pos)
            survey->ret_changed_pos[report->copy_count] = survey->changed_pos;
        report->copies[report->copy_count++] = *copy;
    }
    memset(copy, 0, sizeof(*copy));
    survey->commit_offset = 0;
    survey->begun = false;
}

static int report_make(const struct leat_config *config, struct recovery_report *report,
                       uint64_t *ret_changed_pos, struct refusal refusal)
{
    struct survey survey = {.report = report, .ret_changed_pos = ret_changed_pos};
    struct leat_survey storage = {.context = &survey, .visit = survey_frame, .found = survey_found};
    survey.storage = &storage;
    int rc = leat_replicas_survey(config->data_dir, &storage, refusal.text, refusal.bytes);
    if (rc != LEAT_OK)
        return rc;
    if (storage.identity.node_id != config->node_id ||
        !leat_uuid_equal(&storage.identity.cluster, &config->cluster))
        return refuse(refusal, LEAT_ENODE, "%s belongs to another node or cluster than %s says",
                      config->data_dir, config->path);
    int row = catalogue_node(&report->catalogue, config->node_id);
    if (row >= 0 && leat_node_is_client(&report->catalogue.nodes[row]))
        return refuse(refusal, LEAT_EINVAL,
                      "node %" PRIu32
                      " is a client node: recover the other nodes, and it rejoins by itself",
                      config->node_id);
    if (survey.unclean)
        return refuse(
            refusal, LEAT_EINVAL,
            "node %" PRIu32
            " was not stopped cleanly, so its memory may hold more than its disk: start it, and "
            "stop it with SIGTERM",
            config->node_id);
    int own = leat_config_node_index(config, config->node_id);
    LEAT_ASSERT(own >= 0);
    peers_describe(config, (uint32_t)own, &report->node);
    report->node.disk = storage.identity.node;
    report->incarnation = storage.incarnation;
    report->founder_count = storage.identity.member_count;
    memcpy(report->founders, storage.identity.member_ids, sizeof(report->founders));
    if (survey.misfit || !recovery_report_is_sane(report))
        return refuse(refusal, LEAT_ECORRUPT, "log 0 in %s is unreadable: count this node as lost",
                      config->data_dir);
    file_seal(&report->file, REPORT_BYTES, report_magic(config), &config->cluster);
    return LEAT_OK;
}

int leat_node_report(const struct leat_config *config, const char *path, char *error,
                     unsigned error_bytes)
{
    const struct refusal refusal = {error, error_bytes};
    struct recovery_report *report = calloc(1, sizeof(*report));
    if (!report)
        return refuse(refusal, LEAT_ENOMEM, "out of memory");
    int rc = report_make(config, report, NULL, refusal);
    if (rc == LEAT_OK)
        rc = file_write(path, report, REPORT_BYTES, &report->commits, refusal);
    free(report);
    return rc;
}

/* ---- the order ---- */

struct reports {
    uint32_t count;
    struct recovery_report *all[LEAT_NODES_MAX]; /* by node id */
    const struct recovery_report *own;
    uint64_t changed_pos[LEAT_LOGS_MAX]; /* for each copy of `own` */
};

/* Takes the report over. One that is there already must be the same. */
static int reports_add(struct reports *reports, struct recovery_report *report, const char *path,
                       struct refusal refusal)
{
    uint32_t at = 0, node_id = report->node.node_id;
    while (at < reports->count && reports->all[at]->node.node_id < node_id)
        at++;
    bool is_there = at < reports->count && reports->all[at]->node.node_id == node_id;
    if (is_there || reports->count == LEAT_NODES_MAX) {
        bool is_same = is_there && reports->all[at]->file.crc == report->file.crc;
        free(report);
        return is_same ? LEAT_OK
                       : refuse(refusal, LEAT_EINVAL,
                                "%s is out of date: node %" PRIu32
                                " has run or was reconfigured since; make its report again",
                                path, node_id);
    }
    for (unsigned i = reports->count++; i > at; i--)
        reports->all[i] = reports->all[i - 1];
    reports->all[at] = report;
    return LEAT_OK;
}

/* `path` NULL: this node's own, from its data directory. */
static int reports_read(struct reports *reports, const struct leat_config *config, const char *path,
                        struct refusal refusal)
{
    struct recovery_report *report = calloc(1, sizeof(*report));
    if (!report)
        return refuse(refusal, LEAT_ENOMEM, "out of memory");
    int rc = path ? file_read(path, &report->file, REPORT_BYTES, report_magic(config),
                              &report->commits, config, refusal)
                  : report_make(config, report, reports->changed_pos, refusal);
    if (rc == LEAT_OK && !recovery_report_is_sane(report))
        rc = refuse(refusal, LEAT_ECORRUPT, "%s is not a valid report", path);
    if (rc == LEAT_OK)
        return reports_add(reports, report, path, refusal);
    free(report);
    return rc;
}

static uint64_t own_changed_pos(const struct reports *reports, uint32_t log_id)
{
    for (uint32_t i = 0; i < reports->own->copy_count; i++) {
        if (reports->own->copies[i].row.log_id == log_id)
            return reports->changed_pos[i];
    }
    return 0;
}

static bool order_is_confirmed(const struct recovery_order *order, const struct reports *reports,
                               const struct leat_recovery *recovery)
{
    for (uint32_t i = 0; i < order->log_count; i++) {
        const struct recovery_log *log = &order->logs[i];
        struct leat_recovery_step step = {.log_id = log->row.log_id,
                                          .name = log->row.name,
                                          .source_id =
                                              log->outcome == RECOVERY_EMPTY ? 0 : log->chosen_id,
                                          .is_whole = log->outcome == RECOVERY_WHOLE,
                                          .next_offset = log->next_offset,
                                          .changed_pos = own_changed_pos(reports, log->row.log_id),
                                          .voter_count = log->config.count};
        for (unsigned v = 0; v < log->config.count; v++)
            step.voters[v] = log->config.replicas[v].node_id;
        recovery->show(recovery->context, &step);
    }
    return recovery->confirm(recovery->context, recovery_id(order));
}

/* SB15: no copy names the other promoted nodes, so only the configuration knows of them. A lost id
 * above them all is a mistake, and would use up the ids below it. */
static int check_hosts(const struct leat_config *config, const struct recovery_order *order,
                       struct refusal refusal)
{
    if (!has_file(config, LEAT_PROMOTED_FILE) || has_file(config, "recovery"))
        return LEAT_OK;
    for (uint32_t i = 0; i < config->node_count; i++) {
        uint32_t node_id = config->nodes[i].id;
        if (!recovery_has_survivor(order, node_id) && !recovery_bans(order, node_id))
            return refuse(refusal, LEAT_EINVAL,
                          "node %" PRIu32 " of the standby has no report: promote it and give its "
                          "report, or add it to --lost",
                          node_id);
    }
    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): a configuration has a node */
    uint32_t highest_id = config->nodes[config->node_count - 1].id;
    if (order->last_node_id > highest_id && recovery_bans(order, order->last_node_id))
        return refuse(refusal, LEAT_EINVAL,
                      "--lost has node %" PRIu32 ", but the standby's ids end at %" PRIu32
                      ": correct --lost, or add that node to `nodes` in %s",
                      order->last_node_id, highest_id, config->path);
    return LEAT_OK;
}

static int order_make(const struct leat_config *config, const struct leat_recovery *recovery,
                      const struct reports *reports, struct refusal refusal)
{
    char path[RECOVER_PATH_BYTES];
    struct recovery_order *order = malloc(sizeof(*order));
    if (!order)
        return refuse(refusal, LEAT_ENOMEM, "out of memory");
    int rc =
        recovery_plan((const struct recovery_report *const *)reports->all, reports->count,
                      recovery->lost, recovery->lost_count, order, refusal.text, refusal.bytes);
    if (rc == LEAT_OK)
        rc = check_hosts(config, order, refusal);
    if (rc == LEAT_OK)
        file_seal(&order->file, order_bytes(order), RECOVERY_ORDER_MAGIC, &config->cluster);
    if (rc == LEAT_OK && !order_is_confirmed(order, reports, recovery))
        rc = refuse(refusal, LEAT_EAGAIN, "not confirmed: nothing was changed");
    if (rc == LEAT_OK && leat_storage_is_locked(config->data_dir))
        rc = refuse(refusal, LEAT_EINUSE,
                    "node %" PRIu32 " was started meanwhile: nothing was changed", config->node_id);
    if (rc == LEAT_OK)
        rc = file_write(order_path(config, ".tmp", path), order, order_bytes(order), &order->forks,
                        refusal);
    free(order);
    return rc == LEAT_OK ? order_rename(config, ".tmp", ".new", refusal) : rc;
}

int leat_node_recover(const struct leat_config *config, const struct leat_recovery *recovery,
                      char *error, unsigned error_bytes)
{
    const struct refusal refusal = {error, error_bytes};
    struct reports reports = {0};
    bool is_sorted = recovery->lost_count > 0 && recovery->lost_count <= LEAT_NODES_MAX;
    for (uint32_t i = 0; i < recovery->lost_count && is_sorted; i++)
        is_sorted = recovery->lost[i] > (i > 0 ? recovery->lost[i - 1] : 0) &&
                    recovery->lost[i] < LEAT_VOTED_RETIRED;
    if (!is_sorted)
        return refuse(refusal, LEAT_EINVAL, "expected 1 to %u different ids of lost nodes",
                      LEAT_NODES_MAX);
    int rc = reports_read(&reports, config, NULL, refusal);
    reports.own = reports.all[0];
    for (uint32_t i = 0; i < recovery->report_count && rc == LEAT_OK; i++)
        rc = reports_read(&reports, config, recovery->reports[i], refusal);
    if (rc == LEAT_OK)
        rc = order_make(config, recovery, &reports, refusal);
    for (uint32_t i = 0; i < reports.count; i++)
        free(reports.all[i]);
    return rc;
}
