/* SPDX-License-Identifier: Apache-2.0
 *
 * leat backup: repeats a cut until it has every selected log, and keeps the hold on what is yet to
 * be copied (docs/internals/cut.md).
 */
#include <stdlib.h>
#include <unistd.h>

#include "backup/backup.h"
#include "base/compare.h"

#define MS_NS          UINT64_C(1000000)
#define FIRST_PAUSE_NS (5 * MS_NS)
#define REST_NS_MAX    (500 * MS_NS)
#define LEADER_NS      (5 * CLI_SECOND_NS) /* then the logs that keep missing are given up */
#define RENEW_NS       (250 * MS_NS)

static bool is_wanted(const struct backup_log *log)
{
    return log->selected && log->plan.exit_code == CLI_OK;
}

/* ---- the hold ---- */

void backup_hold(struct backup *backup, const struct backup_log *log, uint64_t position)
{
    struct leat_hold hold = {0};
    uint64_t now_ns = backup_now_ns();
    if (backup->lacks_cut || now_ns - backup->held_ns < RENEW_NS)
        return;
    backup->held_ns = now_ns;
    for (size_t i = 0; i < backup->log_count; i++) {
        if (is_wanted(&backup->logs[i]) && !backup->logs[i].plan.is_copied)
            leat_hold_add(&hold, backup->logs[i].entry.log);
    }
    if (backup->decisions) /* they are read last */
        leat_hold_add(&hold, backup->decisions->row.log_id);
    if (log && !backup_holds_decisions(log)) {
        hold.log_id = log->entry.log;
        hold.position = position;
    }
    cut_hold(&backup->cut, &hold);
}

/* ---- attempts ---- */

/* Gives the selected logs their rows. Returns how many rows are missing. */
static size_t rows_assign(struct backup *backup, uint64_t began_ns)
{
    const struct client_cut *cut = &backup->cut;
    size_t missing = 0;
    bool has_partitions = false;
    for (size_t i = 0; i < backup->log_count; i++) {
        struct backup_log *log = &backup->logs[i];
        log->plan = (struct backup_plan){.exit_code = log->plan.exit_code, .began_ns = began_ns};
        log->plan.cut = log->selected ? cut_find(cut, log->entry.log) : NULL;
        if (!log->plan.cut)
            continue;
        log->plan.cut->is_selected = true;
        log->plan.settled_offset = log->plan.end_offset = log->plan.cut->row.end_offset;
        missing += is_wanted(log) && !log->plan.cut->has_row;
        has_partitions |= log->label.role == LEAT_LABEL_PARTITION;
    }
    for (uint32_t i = 0; i < cut->count && has_partitions; i++) {
        if (strcmp(cut->catalogue->entries[i].name, LEAT_DECISIONS_LOG) != 0)
            continue;
        backup->decisions = &cut->logs[i];
        missing += !cut->logs[i].is_selected && !cut->logs[i].has_row;
    }
    return missing;
}

/* Longer than the attempt, so that commits mostly run. The clock's low digits keep two backups from
 * spoiling each other's attempts for ever. */
static void attempt_rest(uint64_t began_ns, unsigned attempt)
{
    uint64_t now_ns = backup_now_ns();
    uint64_t rest_ns = least(now_ns - began_ns + attempt * MS_NS, REST_NS_MAX);
    usleep((useconds_t)(rest_ns / 1000 * (8 + now_ns / 1000 % 16) / 8));
}

static int attempts_fail(struct backup *backup, int rc)
{
    if (rc == LEAT_EAGAIN)
        return cli_fail(cli_exit_for(LEAT_EDEADLINE), LEAT_EDEADLINE,
                        "backup: found no instant at which the catalogue stood still: create or "
                        "move fewer logs meanwhile, or raise --max-pause");
    if (rc == LEAT_ECONFIG)
        return cli_fail(CLI_FAILED, rc,
                        "backup: this node belongs to a drill: back up the main site instead");
    if (rc != LEAT_EPERM)
        return cli_fail_error(backup->common, rc);
    cut_release(&backup->cut);
    backup->lacks_cut = "only the node's user and root may pause the cluster";
    return CLI_OK;
}

/* Tries to take a cut, and doubles the pause with each attempt up to --max-pause (BK4). */
static int attempts_make(struct backup *backup, const struct backup_names *names)
{
    uint64_t first_ns = backup_now_ns(), catalogue_pos = 0, pause_ns = FIRST_PAUSE_NS;
    size_t fewest = 0;
    for (unsigned attempt = 1; !cli_interrupted; attempt++, pause_ns *= 2) {
        uint64_t began_ns = backup_now_ns();
        bool is_last = began_ns - first_ns > BACKUP_PATIENCE_NS;
        pause_ns = least(pause_ns, backup->max_pause_ns);
        backup->decisions = NULL;
        int rc = cut_take(&backup->cut, (uint32_t)pause_ns);
        if (rc != LEAT_OK && (rc != LEAT_EAGAIN || is_last))
            return attempts_fail(backup, rc);
        if (rc == LEAT_OK && catalogue_pos != backup->cut.logs[0].row.end_pos) {
            int exit_code = backup_choose(backup, backup->cut.catalogue, names);
            if (exit_code != CLI_OK)
                return exit_code;
            catalogue_pos = backup->cut.logs[0].row.end_pos;
            fewest = 0; /* a new log has yet to elect a leader */
        }
        size_t missing = rc == LEAT_OK ? rows_assign(backup, began_ns) : SIZE_MAX;
        if (missing == 0 || is_last ||
            (rc == LEAT_OK && missing <= fewest && began_ns - first_ns > LEADER_NS))
            return CLI_OK;
        fewest = fewest == 0 ? missing : least(fewest, missing);
        attempt_rest(began_ns, attempt);
    }
    return CLI_OK;
}

/* ---- the selected logs ---- */

static int votes_read(struct backup *backup, struct backup_log *log)
{
    cli_about_log = log->entry.log;
    if (!log->plan.cut->has_row)
        return cli_fail(cli_exit_for(LEAT_ENOLEADER), LEAT_ENOLEADER,
                        "backup: log '%s' has no leader that answers within --max-pause: see leat "
                        "health",
                        log->entry.name);
    if (log->plan.cut->row.parts_pos == UINT64_MAX)
        return CLI_OK;
    int exit_code = backup_client_begin(backup);
    if (exit_code == CLI_OK)
        exit_code = backup_read_result(backup, log,
                                       cut_votes_read(&backup->cut, backup->client, log->plan.cut));
    backup_client_end(backup, log, exit_code);
    return exit_code;
}

int backup_cut(struct backup *backup, const struct backup_names *names)
{
    int exit_code = attempts_make(backup, names);
    backup->held_ns = 0;
    for (size_t i = 0; i < backup->log_count && exit_code == CLI_OK; i++) {
        struct backup_log *log = &backup->logs[i];
        if (backup->lacks_cut || cli_interrupted) {
            log->plan = (struct backup_plan){.exit_code = log->plan.exit_code};
        } else if (is_wanted(log)) {
            backup_hold(backup, NULL, 0);
            log->plan.exit_code = votes_read(backup, log);
            exit_code = log->plan.exit_code == CLI_UNREACHABLE ? CLI_UNREACHABLE : CLI_OK;
        }
    }
    return exit_code;
}
