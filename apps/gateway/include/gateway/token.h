/* SPDX-License-Identifier: Apache-2.0
 *
 * A token proves a user's name for one session, without the password (ADR 0141). login.c draws and
 * checks it.
 */
#ifndef LEAT_GATEWAY_TOKEN_H
#define LEAT_GATEWAY_TOKEN_H

#include <stdint.h>

struct gateway_token {
    uint64_t id; /* of the session, from 1 to INT64_MAX; 0: there is no token */
    uint8_t secret[16];
};

#endif
