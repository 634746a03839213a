/* SPDX-License-Identifier: Apache-2.0
 *
 * Consistent names for some functions and errors. With them, a function that hands an append over
 * and does not wait for its result ends in _start, and a conditional one has _at.
 */
#ifndef LEAT_NAMES_H
#define LEAT_NAMES_H

#include "leat/leat.h"

#define leat_append_at_start       leat_append_at
#define leat_append_at_wait        leat_append_if
#define leat_publish_start         leat_publish
#define leat_batch_commit_start    leat_batch_commit
#define leat_batch_commit_at_start leat_batch_commit_at

#define LEAT_ERECORDED LEAT_EUNKNOWN /* a success, whose position is not known */
#define LEAT_ESTOPPED  LEAT_EFENCED  /* of a node; a writer's error is LEAT_EFENCEDOUT */

#endif
