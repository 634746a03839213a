/* SPDX-License-Identifier: Apache-2.0
 *
 * Now and then a client appends small records as fast as it can, one by one or in bulk. Only such a
 * flood fills its window and its ring, and gives the library long runs of like appends.
 */
#ifndef LEAT_SIM_FLOODS_H
#define LEAT_SIM_FLOODS_H

#include "answers.h"

/* For a seed without a scene. */
void floods_draw(void);
/* In the client's thread: a whole flood, if one is due. Its last appends may stay in flight. */
void floods_step(struct sim_client *self);

#endif
