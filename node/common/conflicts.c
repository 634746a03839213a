/* SPDX-License-Identifier: Apache-2.0
 *
 * See conflicts.h.
 */
#include "conflicts.h"

static const struct {
    const char *name, *found, *said, *expelled;
} words[LEAT_CONFLICT_LAST + 1] = {
    [LEAT_CONFLICT_NONE] = {"", "has stopped serving, because another history has expelled it", "",
                            ""},
    [LEAT_CONFLICT_REMOVED] =
        {"removed", "was removed from the cluster, but still runs: stop it",
         "says that this node was removed from its cluster",
         "was removed from the cluster: stop it; its data directory is no longer needed"},
    [LEAT_CONFLICT_BANNED] = {"banned", "was banned by a forced recovery, but still runs: stop it",
                              "says that a forced recovery has banned this node",
                              "was banned by a forced recovery on other nodes: stop it; it can "
                              "return only as a new node"},
    [LEAT_CONFLICT_NOT_JOINED] =
        {"not_joined",
         "has founded a second cluster with this UUID: format it again with 'leat format --join'",
         "belongs to a second cluster with this UUID, which waits for this node to join",
         "was to join a cluster, but was formatted without --join: delete its data directory, and "
         "run 'leat format --join'"},
    [LEAT_CONFLICT_FOREIGN] =
        {"foreign",
         "belongs to a second cluster with this UUID: stop one of them, or give it another UUID",
         "takes this node for one of a second cluster with its UUID", ""},
    [LEAT_CONFLICT_OTHER_DISK] =
        {"other_disk",
         "runs with another data directory than the known one: stop it, and replace the node",
         "knows another data directory under this node's id", ""},
    [LEAT_CONFLICT_OTHER_PLAN] = {"other_plan", "has not stored this node's recovery plan",
                                  "has a recovery plan that this node has not stored", ""},
    [LEAT_CONFLICT_OUTDATED] = {"outdated", "is a client node from before the forced recovery",
                                "takes this node for a client node from before a forced recovery",
                                ""},
};

const char *conflict_name(enum leat_conflict conflict)
{
    return words[conflict].name;
}

const char *conflict_text(const struct node_conflict *conflict)
{
    return conflict->found != 0 || conflict->said == 0 ? words[conflict->found].found
                                                       : words[conflict->said].said;
}

const char *conflict_expulsion_text(enum leat_conflict cause)
{
    return words[cause].expelled;
}
