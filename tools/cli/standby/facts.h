/* SPDX-License-Identifier: Apache-2.0
 *
 * Gathers the facts of verdict.h from a standby's directory and its host. It changes nothing, but
 * notes the damage that it finds (damage.h). One thread for each struct standby_directory.
 */
#ifndef LEAT_TOOLS_STANDBY_FACTS_H
#define LEAT_TOOLS_STANDBY_FACTS_H

#include "standby/verdict.h"

/* Of sealed segments, for a look that must not take longer as the logs grow. */
#define STANDBY_QUICK_BYTES (UINT64_C(256) << 20)

/* All facts, for a command. Call standby_pin() first. The caller frees the cut. NULL: there is
 * none. It verifies at most `sealed_bytes` of sealed segments, and *ret_unread_bytes is the rest.
 */
struct standby_cut *standby_facts_gather(const struct leat_config *config,
                                         struct standby_directory *directory, uint64_t sealed_bytes,
                                         struct standby_facts *ret_facts,
                                         uint64_t *ret_unread_bytes);

/* Only `host`, `room` and has_damaged_catalogue. The follower knows the rest. */
void standby_facts_of_host(const struct leat_config *config, struct standby_directory *directory,
                           const struct standby_cut *cut, struct standby_facts *facts);

#endif
