/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_CLI_FOUNDING_LEVEL_H
#define LEAT_CLI_FOUNDING_LEVEL_H

#include "common/leat_cli.h"

/* `option` is the value of --feature-level, or NULL. Returns an exit code. */
int cli_founding_level(const struct cli_common *common, const char *option, uint32_t *ret_level);

#endif
