/* SPDX-License-Identifier: Apache-2.0
 *
 * What a simulated backup has found, and its checks.
 */
#ifndef LEAT_SIM_CHECK_CUT_H
#define LEAT_SIM_CHECK_CUT_H

#include "client/cut.h"
#include "ledger.h"

#define BACKUP_COMPLETIONS_MAX 4096u

struct sim_backup {
    struct client_cut cut;
    uint64_t committed_pos[LEDGER_LOGS_MAX]; /* before the attempt */
    uint64_t completion_count;
    uint64_t completions[BACKUP_COMPLETIONS_MAX]; /* their numbers in the ledger */
};

void check_cut_rows(const struct sim_backup *backup);
/* When every selected log was read. */
void check_cut_transactions(const struct sim_backup *backup);

#endif
