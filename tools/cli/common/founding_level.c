/* SPDX-License-Identifier: Apache-2.0
 *
 * The option --feature-level of the commands that found a cluster.
 */
#include "common/founding_level.h"

#include <stdlib.h>

#include "base/layout/membership.h"

int cli_founding_level(const struct cli_common *common, const char *option, uint32_t *ret_level)
{
    const char *text = option ? option : getenv("LEAT_FEATURE_LEVEL");
    uint64_t level = LEAT_FEATURE_LEVEL_MAX;
    if (text && (option || text[0]) &&
        (!cli_number(text, LEAT_FEATURE_LEVEL_MAX, &level) || level == 0))
        return cli_usage(common, "%s is '%s', expected 1 to %u",
                         option ? "--feature-level" : "$LEAT_FEATURE_LEVEL", text,
                         LEAT_FEATURE_LEVEL_MAX);
    *ret_level = (uint32_t)level;
    return CLI_OK;
}
