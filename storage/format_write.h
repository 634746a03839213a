/* SPDX-License-Identifier: Apache-2.0
 *
 * What rejoin.c needs of format.c.
 */
#ifndef LEAT_STORAGE_FORMAT_WRITE_H
#define LEAT_STORAGE_FORMAT_WRITE_H

#include "storage/storage.h"

/* leat_storage_format() without its checks. `disk` NULL: the directory gets a random id. */
int format_write(const struct leat_format_config *config, const struct leat_uuid *disk, char *error,
                 unsigned error_bytes);

#endif
