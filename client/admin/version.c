/* SPDX-License-Identifier: Apache-2.0
 *
 * What a binding needs from the library itself. Any thread.
 */
#include <stdlib.h>

#include "leat/admin.h"

const char *leat_version(void)
{
    return LEAT_VERSION;
}

void leat_free(void *memory)
{
    free(memory);
}
