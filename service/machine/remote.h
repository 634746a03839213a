/* SPDX-License-Identifier: Apache-2.0
 *
 * What gateways and the machine exchange about the sessions of remote callers (SN1 to SN3).
 *
 * Each start of a gateway has a random id, and gives each of its sessions a slot. A TAG_HEARD has
 * one bit for each slot whose caller has given a sign of life.
 *
 * A session's commands carry its epoch in tag.error. A call may have 0 there if it directly follows
 * the session's previous call, so that it takes no more room in a run than a local one.
 */
#ifndef LEAT_SERVICE_REMOTE_H
#define LEAT_SERVICE_REMOTE_H

#include "machine/record.h"

#define GATEWAY_USER 0u /* as the leader stamps the records of root and of the node's user */
#define EPOCH_FIRST  1
#define EPOCH_LAST   INT16_MAX /* EPOCH_FIRST follows it */

/* The number of a TAG_CLOSED with LEAT_ESESSIONS. Otherwise that is 0. */
#define REFUSED_FOR_USER 1u

/* A gateway's request to open or resume a session. */
struct attachment {
    uint64_t gateway;
    uint64_t serial; /* counts the gateway's requests */
    uint32_t slot;
    uint32_t user; /* the login's uid */
};

/* After a refusal, only the attachment is set. */
struct resumed {
    struct attachment attachment;
    uint64_t timeout_ns;
    uint64_t epoch;
};

/* A session's part. All zeros: its caller is a local one. */
struct remote {
    uint64_t gateway; /* 0: another session has its slot */
    uint64_t serial;
    uint32_t slot;
    uint32_t epoch;
    uint64_t call_distance; /* the offset of its last call, less that call's number */
};

_Static_assert(sizeof(struct attachment) == 24 && sizeof(struct resumed) == 40, "stored formats");

#endif
