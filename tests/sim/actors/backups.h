/* SPDX-License-Identifier: Apache-2.0
 *
 * Backups. backups.c takes cuts and reads them, with the calls that leat backup makes. check_cut.c
 * compares them with the ledger.
 */
#ifndef LEAT_SIM_BACKUPS_H
#define LEAT_SIM_BACKUPS_H

struct node_log;
struct sim_host;

/* backups.c */
void backups_draw(void);
void backups_draw_holds(void);
/* They run until the faults end. */
void backups_begin(void);
void backups_power_cut(const struct sim_host *host);

/* check_holds.c: after each pass */
void check_holds(unsigned node, const struct node_log *log);

#endif
