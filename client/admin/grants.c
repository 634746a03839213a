/* SPDX-License-Identifier: Apache-2.0
 *
 * See client/grants.h. Tests: tests/system/security/test_grants.py.
 */
#include "include/client/grants.h"

#include <stdlib.h>

#include "admin/logs_private.h"
#include "include/client/catalogue.h"

#define CHANGE_NS (12000 * CLIENT_MS) /* the node gives up after ten seconds */

_Static_assert(LEAT_ALLOW_GRANTS == LEAT_GRANT_PARTS * LEAT_GRANTS_MAX, "one limit");

unsigned client_grants_of(const struct leat_log_entry *entry, const struct leat_title_row *title,
                          struct leat_grant ret_grants[LEAT_ALLOW_GRANTS])
{
    const struct leat_grant_set set = leat_grant_set_of(&(struct leat_access){0}, title);
    unsigned count = 0;
    for (uint32_t i = 0; i < set.count; i++) {
        const struct leat_access *part = &set.parts[i];
        for (unsigned k = 0; k < LEAT_GRANTS_MAX; k++) {
            ret_grants[count] = i == 0 ? entry->grants[k] : client_grant_of(part, k);
            count += ret_grants[count].grantee != LEAT_GRANT_NOBODY;
        }
    }
    return count;
}

int leat_logs_grants(const char *socket, struct leat_log_grants *logs, size_t max,
                     size_t *ret_count)
{
    struct client_catalogue *catalogue = malloc(sizeof(*catalogue));
    int rc = catalogue ? client_catalogue_read(socket, catalogue) : LEAT_ENOMEM;
    size_t count = 0;
    for (uint32_t i = 0; rc == LEAT_OK && i < catalogue->count; i++) {
        struct leat_log_grants one = {.log = catalogue->entries[i].log};
        one.count = client_grants_of(&catalogue->entries[i],
                                     client_catalogue_title(catalogue, one.log), one.grants);
        if (one.count > 0 && count++ < max)
            logs[count - 1] = one;
    }
    if (rc == LEAT_OK)
        *ret_count = count;
    free(catalogue);
    return rc;
}

/* Returns the number of grants with LEAT_MAY_ADMIN, which come first. */
static unsigned grants_order(const struct leat_grant *grants, unsigned count,
                             struct leat_grant *ordered)
{
    unsigned admins = 0;
    for (unsigned i = 0; i < count; i++) {
        if (grants[i].may & LEAT_MAY_ADMIN)
            ordered[admins++] = grants[i];
    }
    for (unsigned i = 0, next = admins; i < count; i++) {
        if (!(grants[i].may & LEAT_MAY_ADMIN) && grants[i].grantee != LEAT_GRANT_NOBODY)
            ordered[next++] = grants[i];
    }
    return admins;
}

int client_grants_set(const char *socket, uint32_t log, const struct leat_grant *grants,
                      unsigned count, char *explanation, size_t explanation_bytes)
{
    struct leat_grant ordered[LEAT_ALLOW_GRANTS] = {{0}};
    struct leat_grant_set set = {0};
    if (count > LEAT_ALLOW_GRANTS || grants_order(grants, count, ordered) > LEAT_GRANTS_MAX)
        return client_invalid(explanation, explanation_bytes,
                              "too many grants, expected at most %u, and at most %u with admin",
                              LEAT_ALLOW_GRANTS, LEAT_GRANTS_MAX);
    for (unsigned at = 0; at < count; at += LEAT_GRANTS_MAX) {
        if (client_access_fill(ordered + at, LEAT_GRANTS_MAX, &set.parts[set.count++]) != LEAT_OK)
            return LEAT_EINVAL;
    }
    const struct leat_catalogue_row row = {.log_id = log, .access = set.parts[0]};
    const struct leat_topic_request request = {.operation = LEAT_TOPIC_GRANT,
                                               .title = leat_grant_set_title(&set, log)};
    return client_topic_ask(socket, &row, &request, CHANGE_NS, NULL, explanation,
                            explanation_bytes);
}
