/* SPDX-License-Identifier: Apache-2.0
 *
 * DescribeAcls, CreateAcls and DeleteAcls. Grants on groups are ACLs. The grants in the catalogue
 * are shown as the ACLs that they amount to, and only Leat's own commands change them.
 */
#include <inttypes.h>

#include "api/request.h"
#include "leat/owner.h"

#define USER_PREFIX    "User:"
#define NAME_BYTES_MAX 1024u
#define ANY            1 /* of each enum, in a filter */
#define ALLOW          3
#define ONLY_GROUPS                                                                                \
    "only a group's ACLs can be changed here: see leat topic allow and leat log allow"

enum resource_type { RESOURCE_TOPIC = 2, RESOURCE_GROUP = 3, RESOURCE_CLUSTER = 4 };
enum pattern_type { PATTERN_MATCH = 2, PATTERN_LITERAL = 3, PATTERN_PREFIXED = 4 };

struct search {
    struct request *request;
    struct acl filter;
    struct matched_acl *found;
    size_t count, capacity;
};

static enum kafka_error access_check(struct request *request, bool changes, const char **message)
{
    if (!gateway_needs_login()) {
        *message = "the gateways have no users, and ACLs name users";
        return KAFKA_SECURITY_DISABLED;
    }
    if (!request_barrier(request) || !request_sync(request))
        return KAFKA_REQUEST_TIMED_OUT;
    return (changes ? request_is_operator(request) : request_is_monitor(request))
               ? KAFKA_OK
               : request_deny(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, NULL);
}

/* ---- searching ---- */

static bool filter_matches(const struct acl *filter, const struct acl *acl)
{
    const struct group_grant pattern = {acl->name, acl->pattern == PATTERN_PREFIXED, 0};
    bool has_name =
        !filter->name || (filter->pattern == PATTERN_MATCH ? grant_covers(&pattern, filter->name)
                                                           : is_same(filter->name, acl->name));
    return has_name && (filter->type == ANY || filter->type == acl->type) &&
           (filter->pattern == ANY || filter->pattern == PATTERN_MATCH ||
            filter->pattern == acl->pattern) &&
           (!filter->principal || is_same(filter->principal, acl->principal)) &&
           (!filter->host || is_same(filter->host, ANY_NAME)) &&
           (filter->operation == ANY || filter->operation == acl->operation) &&
           (filter->permission == ANY || filter->permission == ALLOW);
}

static void search_offer(struct search *search, struct acl acl, const char *kind, const char *who)
{
    struct pool *pool = &search->request->pool;
    char principal[2 * GATEWAY_NAME_BYTES];
    (void)snprintf(principal, sizeof(principal), "%s%s", kind, who);
    acl.principal = principal;
    if (!filter_matches(&search->filter, &acl) || !request_has_room(search->request))
        return;
    if (search->count == search->capacity) {
        const struct matched_acl *former = search->found;
        search->capacity = 2 * search->capacity + 16;
        POOL_ROOM(pool, search->found, search->capacity);
        if (former)
            memcpy(search->found, former, search->count * sizeof(*former));
    }
    search->found[search->count++] = (struct matched_acl){KAFKA_OK,    NULL,
                                                          acl.type,    pool_string(pool, acl.name),
                                                          acl.pattern, pool_string(pool, principal),
                                                          ANY_NAME,    acl.operation,
                                                          ALLOW};
}

/* A uid stands for each login that has it. */
static void grantee_offer(struct search *search, struct acl acl, const struct leat_grant *grant)
{
    char id[16];
    uint32_t cursor = 0;
    const char *user =
        grant->grantee == LEAT_GRANT_USER ? gateway_user_next(grant->id, &cursor) : NULL;
    (void)snprintf(id, sizeof(id), "%" PRIu32, grant->id);
    if (grant->grantee == LEAT_GRANT_EVERYONE)
        search_offer(search, acl, USER_PREFIX, ANY_NAME);
    else if (!user)
        search_offer(search, acl, grant->grantee == LEAT_GRANT_USER ? "Uid:" : "Gid:", id);
    for (; user; user = gateway_user_next(grant->id, &cursor))
        search_offer(search, acl, USER_PREFIX, user);
}

static void log_search(struct search *search, int8_t type, const char *name,
                       const struct leat_log_entry *log)
{
    static const struct {
        uint32_t may;
        int8_t on_topic, on_cluster;
    } meanings[] = {{LEAT_MAY_READ | LEAT_MAY_APPEND, ACL_READ, ACL_DESCRIBE},
                    {LEAT_MAY_APPEND, ACL_WRITE, 0},
                    {LEAT_MAY_TRIM, ACL_DELETE, 0},
                    {LEAT_MAY_ADMIN, ACL_ALL, ACL_ALL}};
    const struct leat_grant owner = {LEAT_GRANT_USER, log->owner_uid, LEAT_MAY_ADMIN};
    struct acl acl = {type, name, .pattern = PATTERN_LITERAL};
    unsigned count;
    const struct leat_grant *grants = gateway_grants(log, &count);
    for (unsigned i = 0; i <= count; i++) {
        const struct leat_grant *grant = i < count ? &grants[i] : &owner;
        for (size_t k = 0; k < COUNT_OF(meanings); k++) {
            acl.operation = type == RESOURCE_TOPIC ? meanings[k].on_topic : meanings[k].on_cluster;
            if (acl.operation != 0 && (grant->may & meanings[k].may))
                grantee_offer(search, acl, grant);
        }
    }
}

static struct search search_run(struct request *request, struct acl filter)
{
    struct search search = {request, .filter = filter};
    const struct leat_log_entry *state_log = gateway_log_find(LEAT_DECISIONS_LOG);
    if (state_log)
        log_search(&search, RESOURCE_CLUSTER, "kafka-cluster", state_log);
    HASH_EACH (filter.type == RESOURCE_GROUP ? NULL : cluster.topics, topic)
        log_search(&search, RESOURCE_TOPIC, topic->info.name, &topic->info.settings);
    TABLE_EACH (&kafka.state, TABLE_GRANTS, grants_row, row) {
        for (size_t i = 0; i < row->grants_count; i++) {
            const struct group_grant *grant = &row->grants[i];
            const struct acl acl = {RESOURCE_GROUP, grant->name,
                                    grant->is_prefix ? PATTERN_PREFIXED : PATTERN_LITERAL,
                                    .operation = grant->operation};
            search_offer(&search, acl, USER_PREFIX, row->key);
        }
    }
    return search;
}

static int resource_compare(const void *one, const void *other)
{
    const struct matched_acl *left = one, *right = other;
    return left->type != right->type         ? left->type - right->type
           : left->pattern != right->pattern ? left->pattern - right->pattern
                                             : strcmp(left->name, right->name);
}

void handle_describe_acls(struct request *request, const struct describe_acls_request *asked,
                          struct describe_acls_response *answer)
{
    if ((answer->error = access_check(request, false, &answer->message)))
        return;
    const struct search search =
        search_run(request, (struct acl){asked->type, asked->name, asked->pattern, asked->principal,
                                         asked->host, asked->operation, asked->permission});
    struct acl_entry *entries = POOL_NEW(&request->pool, struct acl_entry, search.count);
    POOL_ROOM(&request->pool, answer->resources, search.count);
    if (search.count > 0)
        qsort(search.found, search.count, sizeof(*search.found), resource_compare);
    for (size_t i = 0; i < search.count; i++) {
        const struct matched_acl *acl = &search.found[i];
        entries[i] = (struct acl_entry){acl->principal, acl->host, acl->operation, acl->permission};
        if (i == 0 || resource_compare(acl - 1, acl) != 0)
            answer->resources[answer->resources_count++] =
                (struct acl_resource){acl->type, acl->name, acl->pattern, &entries[i], 0};
        answer->resources[answer->resources_count - 1].entries_count++;
    }
}

/* ---- changing ---- */

static const char *acl_defect(const struct acl *acl)
{
    if (acl->type != RESOURCE_GROUP)
        return ONLY_GROUPS;
    if (acl->permission != ALLOW || !is_same(acl->host, ANY_NAME))
        return "an ACL must allow, and for every host";
    if (acl->operation != ACL_ALL && acl->operation != ACL_READ && acl->operation != ACL_DELETE &&
        acl->operation != ACL_DESCRIBE)
        return "the operation must be Read, Describe, Delete or All";
    if ((acl->pattern != PATTERN_LITERAL && acl->pattern != PATTERN_PREFIXED) || !acl->name[0] ||
        strlen(acl->name) > NAME_BYTES_MAX)
        return "the group must be a literal name or a prefix, of 1 to 1024 bytes";
    if (strncmp(acl->principal, USER_PREFIX, strlen(USER_PREFIX)) != 0 ||
        is_same(acl->principal, USER_PREFIX) ||
        strlen(acl->principal) >= strlen(USER_PREFIX) + GATEWAY_NAME_BYTES)
        return "the principal must be User:LOGIN or User:*";
    return NULL;
}

static enum kafka_error acl_change(struct request *request, const struct acl *acl, bool revokes,
                                   const char **message)
{
    if ((*message = acl_defect(acl)))
        return KAFKA_INVALID_REQUEST;
    const struct grant_command command = {acl->principal + strlen(USER_PREFIX), acl->name,
                                          acl->pattern == PATTERN_PREFIXED, acl->operation,
                                          revokes};
    enum kafka_error error = request_command(request, COMMAND_GRANT, &command).error;
    if (error == KAFKA_UNSUPPORTED_VERSION)
        *message = "grants on groups need every gateway to be upgraded";
    else if (error == KAFKA_POLICY_VIOLATION)
        *message = "the groups have too many grants: use prefixes";
    return error && !*message ? KAFKA_REQUEST_TIMED_OUT : error;
}

void handle_create_acls(struct request *request, const struct create_acls_request *asked,
                        struct create_acls_response *answer)
{
    POOL_ARRAY(&request->pool, answer->results, asked->acls_count);
    for (size_t i = 0; i < asked->acls_count; i++) {
        struct created_acl *result = &answer->results[i];
        if (!(result->error = access_check(request, true, &result->message)))
            result->error = acl_change(request, &asked->acls[i], false, &result->message);
    }
}

void handle_delete_acls(struct request *request, const struct delete_acls_request *asked,
                        struct delete_acls_response *answer)
{
    POOL_ARRAY(&request->pool, answer->results, asked->filters_count);
    for (size_t i = 0; i < asked->filters_count; i++) {
        struct deleted_acls *result = &answer->results[i];
        if ((result->error = access_check(request, true, &result->message)))
            continue;
        const struct search search = search_run(request, asked->filters[i]);
        result->acls = search.found;
        result->acls_count = search.count;
        for (size_t k = 0; k < search.count; k++) {
            struct matched_acl *found = &search.found[k];
            const struct acl acl = {found->type,      found->name, found->pattern,
                                    found->principal, found->host, found->operation,
                                    found->permission};
            found->error = acl_change(request, &acl, true, &found->message);
            if (found->error) { /* some clients look only here */
                result->error = found->error;
                result->message = found->message;
            }
        }
    }
}
