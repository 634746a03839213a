/* SPDX-License-Identifier: Apache-2.0
 *
 * The directories in which a configuration places things: made where they are missing. One that
 * exists stays as it is, whatever its mode.
 */
#ifndef LEAT_NODE_DIRECTORIES_H
#define LEAT_NODE_DIRECTORIES_H

#include <sys/types.h>

#include "node/config.h"

#define DIRECTORY_OF_NODE 0700 /* what only the node uses */
#define DIRECTORY_OF_ALL  0755 /* clients of other users come to the socket */

/* Makes a directory, and those above it. False: errno says why. */
bool directory_make(const char *path, mode_t mode);
/* Makes the directory that holds what `path` names. */
bool directory_make_parent(const char *path);

/* Whether it is there, or may be made. Changes nothing. False: errno says why. */
bool directory_could_be(const char *path);

/* All that the configuration names, for `leat format`: whether they could be made, and makes them.
 * On failure `error` names the key, the directory and what to do. */
int directories_look(const struct leat_config *config, char *error, unsigned error_bytes);
int directories_make(const struct leat_config *config, char *error, unsigned error_bytes);

#endif
