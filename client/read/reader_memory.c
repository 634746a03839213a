/* SPDX-License-Identifier: Apache-2.0
 *
 * A function of a file of its own, so that at link time something may stand before it: the
 * simulator lets a reader stand still in the middle of a copy, while the node writes on.
 */
#include <string.h>

#include "base/local/copied.h"
#include "read/reader_private.h"

void reader_memory(void *to, const uint8_t *from, uint64_t length)
{
    memcpy(to, from, length);
    leat_copied(to);
}
