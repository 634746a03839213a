/* SPDX-License-Identifier: Apache-2.0
 *
 * SB19: do the promoted hosts trust each other? Their reports are the only thing that every host
 * gets from every other. So a report ends with its node's certificates, and leat recover checks
 * them against this host's CAs (docs/internals/format.md). The main thread.
 * Tests: tests/system/standby/test_verdict.py.
 */
#ifndef LEAT_TOOLS_STANDBY_TRUST_H
#define LEAT_TOOLS_STANDBY_TRUST_H

#include "standby/directory.h"
#include "node/config.h"

/* Both leave a line in `error`, which has STANDBY_ERROR_BYTES, when they fail. */
int standby_trust_append(const struct leat_config *config, const char *report, char *error);
/* Accepts a report that has no such end, as one of an earlier release. */
int standby_trust_check(const struct leat_config *config, const char *report, char *error);

#endif
