/* SPDX-License-Identifier: Apache-2.0
 *
 * Small operations on a session's state that every file of server/ needs. They call none of those
 * files.
 */
#include <string.h>

#include "server/session.h"

struct session *sessions;

unsigned session_status(const struct session *session)
{
    return (session->transaction.is_open ? STATUS_IN_TRANSACTION : 0) |
           (session->autocommits ? STATUS_AUTOCOMMIT : 0) |
           (session->statement.has_more ? STATUS_MORE_RESULTS : 0);
}

bool session_keep(struct session *session, size_t old_bytes, size_t new_bytes)
{
    if (new_bytes > old_bytes &&
        session->kept_bytes - old_bytes + new_bytes > 2 * settings.packet_bytes)
        return false;
    session->kept_bytes += new_bytes - old_bytes;
    return true;
}

bool statement_try(struct session *session, void (*body)(struct session *session))
{
    struct parser *parser = &session->statement.parser;
    jmp_buf outer;
    memcpy(outer, parser->escape, sizeof(outer));
    parser->fault.code = 0;
    if (setjmp(parser->escape) == 0)
        body(session);
    memcpy(parser->escape, outer, sizeof(outer));
    return parser->fault.code == 0;
}
