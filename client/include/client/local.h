/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds a node of this user's default local cluster, for the library and for leat. The shared
 * library does not export these. Any thread. Tests: tests/system/tools/test_cluster.py.
 */
#ifndef LEAT_CLIENT_LOCAL_H
#define LEAT_CLIENT_LOCAL_H

#include <stdbool.h>
#include <stddef.h>

#define CLIENT_SOCKET_BYTES 108u /* of sun_path */
/* DIR/nodeN with this suffix holds the path of the socket, unless that is DIR/nodeN.sock. */
#define CLIENT_SOCKET_NOTE ".sock.path"

/* `socket`, or if that is NULL the path of leat_default_socket(), which may lie in `buffer`. */
const char *client_socket_path(const char *socket, char buffer[CLIENT_SOCKET_BYTES]);
/* client_connect() to that path. */
int client_connect_node(const char *socket);
/* The same for an administrative request, which may be made within leat_act_for. */
int client_connect_acting(const char *socket);

/* The cluster's directory by $XDG_STATE_HOME, else $HOME, else `home`, which may be NULL. */
bool client_local_dir(const char *home, char *ret_dir, size_t dir_bytes);
/* The socket of a member that runs: the one that this process found last, or else the first. */
bool client_local_socket(const char *dir, char path[CLIENT_SOCKET_BYTES]);
/* Whether the library looks for that cluster when it is given no socket. */
bool client_local_is_sought(void);
/* True if the node at this socket has left its cluster. leat node remove leaves it running. */
bool client_node_was_removed(const char *socket);

#endif
