/* SPDX-License-Identifier: Apache-2.0
 *
 * Faults that do not heal, and the atlas that bounds them: they befall the victims only.
 */
#ifndef LEAT_SIM_HURT_H
#define LEAT_SIM_HURT_H

/* Before the first fault. A victim that is removed from the cluster gets a successor. */
void hurt_choose_victims(void);

void hurt_by_rot(void);
void hurt_by_wipe(void);
void hurt_by_destruction(void);
void hurt_by_rollback(void);
void hurt_by_clone(void); /* of any node: the original stays whole */

#endif
