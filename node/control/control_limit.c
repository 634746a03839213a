/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the control socket's clients within their share of the node's file descriptors
 * (open_files.h), so that they cannot take the descriptors that the logs need. Also shares out
 * the places for connections.
 * Control thread. Tests: tests/system/tools/test_environment.py.
 */
#include <stdio.h>
#include <string.h>

#include "control_private.h"
#include "open_files.h"

static uint32_t descriptors_in_use(const struct node_control *control)
{
    uint32_t count = control->left.count * OPEN_FILES_LEFT + control->listener_count;
    for (uint32_t i = 0; i < control->left.count; i++)
        count += control->left.rings[i].regions[LEFT_EXTENSION] >= 0;
    for (uint32_t i = 0; i < control->connections_high; i++) {
        const struct control_connection *connection = &control->connections[i];
        if (connection->state != CONTROL_FREE)
            count += OPEN_FILES_CONNECTION + (connection->rings ? OPEN_FILES_RINGS : 0) +
                     (connection->watched[LEFT_EXTENSION] >= 0);
    }
    return count;
}

static void limit_refuse(struct node_control *control, const char *cause)
{
    char line[CONTROL_LINE_BYTES];
    control->refused_open_files++;
    if (control->now_ns < control->limit_quiet_ns)
        return;
    control->limit_quiet_ns = control->now_ns + CONTROL_WARNING_NS;
    (void)snprintf(line, sizeof(line),
                   "refusing clients: %s; the limit is %u open files (RLIMIT_NOFILE): %s or detach "
                   "clients",
                   cause, open_files_budget(control->config).limit, OPEN_FILES_REMEDY);
    control_warn(control, line);
}

static bool limit_allows(struct node_control *control, uint32_t wanted)
{
    uint32_t share = open_files_budget(control->config).client_descriptors;
    if (descriptors_in_use(control) + wanted <= share)
        return true;
    left_look_now(&control->left);
    channels_prune(control);
    if (descriptors_in_use(control) + wanted <= share)
        return true;
    limit_refuse(control, "they have used up their share of the node's file descriptors");
    return false;
}

/* Other users leave room for one connection of an operator. */
bool limit_allows_connection(struct node_control *control, bool operates)
{
    return limit_allows(control, (operates ? 1 : 2) * OPEN_FILES_CONNECTION);
}

/* Attached clients leave room for two connections, so that `leat status` still works. */
bool limit_allows_rings(struct node_control *control)
{
    return limit_allows(control, OPEN_FILES_RINGS + 2 * OPEN_FILES_CONNECTION);
}

bool limit_allows_extension(struct node_control *control)
{
    return limit_allows(control, 1);
}

bool limit_allows_listener(struct node_control *control)
{
    return limit_allows(control, 1 + OPEN_FILES_CONNECTION);
}

bool limit_has_room(const struct node_control *control, uint32_t connections)
{
    return descriptors_in_use(control) + connections * OPEN_FILES_CONNECTION <=
           open_files_budget(control->config).client_descriptors;
}

void limit_accept_failed(struct node_control *control, int reason)
{
    limit_refuse(control, strerror(reason));
}

/* ---- places for connections ---- */

/* Any other connection ends soon. */
static bool connection_lasts(const struct control_connection *connection)
{
    return (connection->rings || connection->is_keeper) && !connection->hung_up;
}

/* No user, nor a crowd of them, takes the others' places. With `is_later`, the connections that end
 * soon do not count. */
static bool connection_fits(const struct node_control *control, const struct node_user *user,
                            bool allowed, bool is_later)
{
    uint32_t own = 0, strangers = 0, left = CONTROL_CONNECTIONS_MAX;
    for (uint32_t i = 0; i < control->connections_high; i++) {
        const struct control_connection *connection = &control->connections[i];
        if (connection->state == CONTROL_FREE || (is_later && !connection_lasts(connection)))
            continue;
        left--;
        own += !connection->user.operates && connection->user.uid == user->uid;
        strangers += !connection->allowed;
    }
    if (user->operates)
        return left > 0;
    return left > CONTROL_CONNECTIONS_KEPT && own < CONTROL_CONNECTIONS_PER_UID_MAX &&
           (allowed || strangers < CONTROL_STRANGERS_MAX) &&
           node_may_take_place(user->uid, own, left - CONTROL_CONNECTIONS_KEPT);
}

bool limit_has_place(const struct node_control *control, const struct node_user *user, bool allowed)
{
    return connection_fits(control, user, allowed, false);
}

bool limit_is_reached(const struct node_control *control, const struct node_user *user)
{
    return !connection_fits(control, user, true, true);
}
