/* SPDX-License-Identifier: Apache-2.0
 *
 * The join token: what a new node needs to format log 0 with the founders' first bytes (MB11). It
 * is no secret and grants nothing. The text is "leat1-" and these bytes in Crockford's base 32:
 *
 *   cluster uuid (16), node id, founder count, each founder's id,
 *   for logs 0 and 1: log2 of the segment, log2 of the arena, largest entry, accepts replicated,
 *   CRC32C of log 0's genesis frame (4), CRC32C of all bytes before (4)
 *
 * Numbers without a size are LEB128. Any thread. Tests: tests/storage/test_join.c.
 */
#ifndef LEAT_STORAGE_JOIN_H
#define LEAT_STORAGE_JOIN_H

#include "storage/storage.h"

#define LEAT_JOIN_TOKEN_BYTES 160u /* with the terminating zero */

/* Reads how the cluster was founded from the data directory of any of its nodes, which may be
 * running. Fills cluster, members and logs. Blocks. Returns 0 or LEAT_ECORRUPT. */
int leat_join_read_founding(const char *directory, struct leat_format_config *ret_founding);

void leat_join_token_write(const struct leat_format_config *founding, uint32_t node_id,
                           char ret_text[LEAT_JOIN_TOKEN_BYTES]);

/* Fills cluster, node_id, members and logs. Letter case and surrounding white space do not matter.
 * Returns 0, or LEAT_EINVAL and one line. */
int leat_join_token_read(const char *text, struct leat_format_config *ret_founding, char *error,
                         unsigned error_bytes);

/* Formats a client node's directory again, as `disk` (CN4). Deletes the identity and the workers'
 * directories first. After a crash it can be repeated. Refuses a directory that is in use, or holds
 * another log than log 0. */
int leat_join_again(const struct leat_format_config *config, const struct leat_uuid *disk,
                    char *error, unsigned error_bytes);

#endif
