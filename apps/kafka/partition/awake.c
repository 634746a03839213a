/* SPDX-License-Identifier: Apache-2.0
 *
 * The owners that are in use. Every turn looks at these, and only a tick at the others.
 */
#include "partition/owner.h"

#define AWAKE_MS 1000

struct owner *awake_owners;

void owner_wake(struct owner *owner)
{
    if (owner->awake_until_ms == 0)
        DL_APPEND2(awake_owners, owner, awake_prev, awake_next);
    owner->awake_until_ms = kafka.now_ms + AWAKE_MS;
}

void owner_rest(struct owner *owner)
{
    if (owner->awake_until_ms != 0)
        DL_DELETE2(awake_owners, owner, awake_prev, awake_next);
    owner->awake_until_ms = 0;
}
