/* SPDX-License-Identifier: Apache-2.0
 *
 * See states.h. Each row names the states that may follow. Tests: tests/service_sim.
 */
#include "protocol/states.h"

#include <assert.h>

#define TO(state) (1u << (state))

static const unsigned process_moves[] = {
    [PROCESS_EMPTY] = TO(PROCESS_RESTORING),
    [PROCESS_RESTORING] = TO(PROCESS_RESTORED) | TO(PROCESS_DISCARDED),
    [PROCESS_RESTORED] = TO(PROCESS_REPLAYING) | TO(PROCESS_DISCARDED),
    [PROCESS_REPLAYING] = TO(PROCESS_SERVING) | TO(PROCESS_FROZEN) | TO(PROCESS_DISCARDED),
    [PROCESS_SERVING] = TO(PROCESS_FROZEN) | TO(PROCESS_DISCARDED),
    [PROCESS_FROZEN] = TO(PROCESS_REPLAYING) | TO(PROCESS_DISCARDED),
    [PROCESS_DISCARDED] = TO(PROCESS_RESTORING),
};

/* An operator's step or an error can come at any time. */
#define AGENT_ANYTIME (TO(AGENT_UNLOADED) | TO(AGENT_STOPPED))

static const unsigned agent_moves[] = {
    [AGENT_UNLOADED] = AGENT_ANYTIME | TO(AGENT_LOADING),
    [AGENT_LOADING] = AGENT_ANYTIME | TO(AGENT_RUNNING) | TO(AGENT_DISPUTING),
    [AGENT_RUNNING] = AGENT_ANYTIME | TO(AGENT_CLAIMED) | TO(AGENT_DISPUTING),
    [AGENT_CLAIMED] = AGENT_ANYTIME | TO(AGENT_TAKING) | TO(AGENT_RUNNING) | TO(AGENT_DISPUTING),
    [AGENT_TAKING] = AGENT_ANYTIME | TO(AGENT_STORING) | TO(AGENT_RUNNING) | TO(AGENT_DISPUTING),
    [AGENT_STORING] = AGENT_ANYTIME | TO(AGENT_CLAIMED) | TO(AGENT_RUNNING),
    [AGENT_DISPUTING] = AGENT_ANYTIME | TO(AGENT_RUNNING),
    [AGENT_STOPPED] = 0,
};

static const unsigned publisher_moves[] = {
    [PUBLISHER_OFF] = TO(PUBLISHER_OFF) | TO(PUBLISHER_TRYING),
    [PUBLISHER_TRYING] = TO(PUBLISHER_OFF) | TO(PUBLISHER_ON),
    [PUBLISHER_ON] = TO(PUBLISHER_OFF) | TO(PUBLISHER_ON),
};

static const unsigned caller_moves[] = {
    [CALLER_OPENING] = TO(CALLER_OPEN) | TO(CALLER_CLOSED),
    [CALLER_OPEN] = TO(CALLER_CLOSING) | TO(CALLER_CLOSED),
    [CALLER_CLOSING] = TO(CALLER_CLOSED),
    [CALLER_CLOSED] = 0,
};

static const unsigned proxy_moves[] = {
    [PROXY_OPENING] = TO(PROXY_OPEN) | TO(PROXY_ENDED),
    [PROXY_RESUMING] = TO(PROXY_OPEN) | TO(PROXY_ENDED),
    [PROXY_OPEN] = TO(PROXY_OWES_CLOSE) | TO(PROXY_ENDED),
    [PROXY_OWES_CLOSE] = TO(PROXY_CLOSING) | TO(PROXY_ENDED),
    [PROXY_CLOSING] = TO(PROXY_ENDED),
    [PROXY_ENDED] = 0,
};

static const unsigned attachment_moves[] = {
    [ATTACHMENT_NONE] = TO(ATTACHMENT_ASKED),
    [ATTACHMENT_ASKED] = TO(ATTACHMENT_OPEN) | TO(ATTACHMENT_NONE),
    [ATTACHMENT_OPEN] = TO(ATTACHMENT_NONE),
};

static const unsigned route_moves[] = {
    [ROUTE_LOG] = TO(ROUTE_JOINING),
    [ROUTE_JOINING] = TO(ROUTE_RING),
    [ROUTE_RING] = TO(ROUTE_LEAVING),
    [ROUTE_LEAVING] = TO(ROUTE_LOG),
};

void process_move(enum process_state *state, enum process_state to)
{
    assert(process_moves[*state] & TO(to));
    *state = to;
}

void agent_move(enum agent_state *state, enum agent_state to)
{
    assert(agent_moves[*state] & TO(to));
    *state = to;
}

void publisher_move(enum publisher_state *state, enum publisher_state to)
{
    assert(publisher_moves[*state] & TO(to));
    *state = to;
}

void caller_move(enum caller_state *state, enum caller_state to)
{
    assert(caller_moves[*state] & TO(to));
    *state = to;
}

void proxy_move(enum proxy_state *state, enum proxy_state to)
{
    assert(proxy_moves[*state] & TO(to));
    *state = to;
}

void attachment_move(enum attachment_state *state, enum attachment_state to)
{
    assert(attachment_moves[*state] & TO(to));
    *state = to;
}

void route_move(enum route_state *state, enum route_state to)
{
    assert(route_moves[*state] & TO(to));
    *state = to;
}
