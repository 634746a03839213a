/* SPDX-License-Identifier: Apache-2.0
 *
 * See catalogue_state.h. Tests: tests/system/clients/test_logs.py, tests/sim/.
 */
#include "catalogue_state.h"

#include <string.h>

#include "base/local/tier_control.h"

void catalogue_note_tiered(struct catalogue_state *state)
{
    const struct node_catalogue *catalogue = state->committed;
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->rows[i].flags & LEAT_ROW_TIERED)
            state->tiered[catalogue->rows[i].log_id % LEAT_LOGS_MAX] = catalogue->labels[i].uuid;
    }
}

void catalogue_changed(struct catalogue_state *state)
{
    access_publish(state->access, state->committed);
    directory_publish(&state->access->nodes, state->committed);
    state->version++;
}

bool catalogue_has_request(const struct catalogue_state *state, uint32_t term,
                           const struct leat_uuid *request)
{
    for (uint32_t i = 0; i < NODE_ADMIN_RECENT; i++) {
        if ((state->recent[i].applied || state->recent[i].term == term) &&
            leat_uuid_equal(&state->recent[i].request, request))
            return true;
    }
    return false;
}

void catalogue_note_request(struct catalogue_state *state, const struct leat_uuid *request,
                            uint32_t term, bool applied)
{
    for (uint32_t i = 0; i < NODE_ADMIN_RECENT; i++) {
        if (leat_uuid_equal(&state->recent[i].request, request)) {
            state->recent[i].applied |= applied;
            state->recent[i].term = term;
            return;
        }
    }
    state->recent[state->recent_next++ % NODE_ADMIN_RECENT] =
        (struct node_admin_recent){.request = *request, .term = term, .applied = applied};
}

void catalogue_forget_requests(struct catalogue_state *state)
{
    memset(state->recent, 0, sizeof(state->recent));
    state->recent_next = 0;
}
