/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the problems in a cluster view. See health.h.
 */
#include <string.h>

#include "base/layout/membership.h"
#include "health/health.h"

_Static_assert(LEAT_NODES_MAX <= 64, "a set of nodes is a word");

/* A set of nodes has a bit for each place in `ids`. */
struct judge {
    cJSON *report;
    uint64_t ids[LEAT_NODES_MAX]; /* ascending, as in the view */
    unsigned count;
    unsigned holder_count; /* nodes that can take replicas */
    uint64_t checked;      /* all but joining nodes and other client nodes */
    uint64_t down, unwritable;
};

static cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static void member_copy(cJSON *to, const cJSON *from, const char *name)
{
    cJSON_AddItemToObject(to, name, cJSON_Duplicate(member(from, name), true));
}

/* ---- sets of nodes ---- */

static uint64_t set_of_id(const struct judge *judge, uint64_t id)
{
    for (unsigned place = 0; place < judge->count; place++) {
        if (judge->ids[place] == id)
            return UINT64_C(1) << place;
    }
    return 0;
}

static uint64_t set_of(const struct judge *judge, const cJSON *object, const char *name)
{
    const cJSON *item;
    uint64_t set = 0;
    cJSON_ArrayForEach(item, member(object, name))
    {
        uint64_t id;
        set |= leat_json_integer(item, &id) ? set_of_id(judge, id) : 0;
    }
    return set;
}

static unsigned set_size(uint64_t set)
{
    return (unsigned)__builtin_popcountll(set);
}

static void set_put(const struct judge *judge, cJSON *finding, const char *name, uint64_t set)
{
    cJSON *array = cJSON_AddArrayToObject(finding, name);
    for (; set != 0; set &= set - 1)
        cJSON_AddItemToArray(array, cJSON_CreateNumber((double)judge->ids[__builtin_ctzll(set)]));
}

/* ---- nodes and links ---- */

static cJSON *nodes_finding(const struct judge *judge, enum health_problem problem, uint64_t set)
{
    cJSON *finding = health_add(judge->report, problem, cJSON_CreateObject());
    set_put(judge, finding, "nodes", set);
    return finding;
}

static void node_check(struct judge *judge, const cJSON *node, uint64_t own_id)
{
    static const enum health_problem flags[] = {HEALTH_TOO_OLD, HEALTH_DISK_FULL, HEALTH_DISK_STUCK,
                                                HEALTH_UNREPORTED};
    uint64_t id = leat_json_number(node, "id");
    const char *state = leat_json_string(node, "state");
    bool is_client = leat_json_number(node, "client");
    if (judge->count == LEAT_NODES_MAX)
        return;
    uint64_t bit = UINT64_C(1) << judge->count;
    judge->ids[judge->count++] = id;
    judge->holder_count += strcmp(state, "active") == 0 && !is_client;
    if (strcmp(state, "joining") == 0 || (is_client && id != own_id))
        return;
    judge->checked |= bit;
    if (!leat_json_number(node, "up")) {
        judge->down |= bit;
        health_add(judge->report, HEALTH_DOWN, cJSON_CreateNumber((double)id));
    }
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (leat_json_number(node, health_kinds[flags[i]].field))
            health_add(judge->report, flags[i], cJSON_CreateNumber((double)id));
    }
    if (leat_json_number(node, "disk_full") || leat_json_number(node, "disk_stuck"))
        judge->unwritable |= bit;
    if (leat_json_number(node, "disk_slow")) {
        cJSON *finding = nodes_finding(judge, HEALTH_SLOW_DISK, bit);
        leat_json_add_integer(finding, "write_ns", leat_json_number(node, "disk_write_ns"));
        cJSON_AddBoolToObject(finding, "stalls", !leat_json_number(node, "disk_steady"));
    }
}

/* The survivors of a forced recovery enter the node table only once they reach each other. */
static void refusal_check(const struct judge *judge, const cJSON *view, const cJSON *refusal)
{
    uint64_t id = leat_json_number(refusal, "node");
    bool is_needed = (set_of_id(judge, id) & judge->down) != 0;
    const cJSON *survivor;
    cJSON_ArrayForEach(survivor, member(view, "recovering"))
    {
        uint64_t its_id;
        is_needed |= leat_json_integer(survivor, &its_id) && its_id == id;
    }
    if (is_needed)
        health_add(judge->report, HEALTH_CERTIFICATE, cJSON_Duplicate(refusal, true));
}

static void link_check(const struct judge *judge, const cJSON *link)
{
    uint64_t ends = set_of(judge, link, "nodes");
    if (set_size(ends & judge->checked) != 2)
        return;
    for (enum health_problem problem = 0; problem < HEALTH_PROBLEMS; problem++) {
        const char *cause = health_kinds[problem].link_cause;
        if (cause && leat_json_number(link, cause))
            nodes_finding(judge, problem, ends);
    }
}

/* ---- logs ---- */

static cJSON *log_finding(const struct judge *judge, enum health_problem problem, const cJSON *log)
{
    cJSON *finding = health_add(judge->report, problem, cJSON_CreateObject());
    leat_json_add_integer(finding, "log", leat_json_number(log, "id"));
    member_copy(finding, log, "name");
    return finding;
}

/* U1: a majority runs. If it needs an uncertain or damaged replica, the election waits for others.
 */
static void log_check_election(const struct judge *judge, const cJSON *log, cJSON *finding)
{
    uint64_t members = set_of(judge, log, "replicas") | set_of(judge, log, "target");
    uint64_t uncertain = set_of(judge, log, "uncertain") | set_of(judge, log, "damaged");
    if ((uncertain & ~judge->down) == 0)
        return;
    set_put(judge, finding, "awaited", members & judge->down);
    set_put(judge, finding, "uncertain", uncertain & ~judge->down);
}

static void log_check_appends(const struct judge *judge, const cJSON *log)
{
    uint64_t replicas = set_of(judge, log, "replicas");
    uint64_t live = replicas & ~judge->down;
    uint64_t writable = live & ~judge->unwritable;
    uint64_t leader = leat_json_number(log, "leader");
    unsigned needed = set_size(replicas) / 2 + 1;
    /* A leader needs a moment to notice that it has lost its majority. */
    if (leader == 0 || (set_of_id(judge, leader) & judge->down) || set_size(live) < needed) {
        cJSON *finding = log_finding(judge, HEALTH_LEADERLESS, log);
        if (set_size(live) >= needed)
            log_check_election(judge, log, finding);
    } else if (set_size(writable) < needed || leat_json_number(log, "stalled")) {
        cJSON *finding = log_finding(judge, HEALTH_STALLED, log);
        set_put(judge, finding, "writable", writable);
        leat_json_add_integer(finding, "needed", needed);
    }
    if (leat_json_number(log, "blocked"))
        log_finding(judge, HEALTH_BLOCKED, log);
    if (leat_json_number(log, "restoring"))
        log_finding(judge, HEALTH_RESTORING, log);
    if (leat_json_number(log, "backlog"))
        leat_json_add_integer(log_finding(judge, HEALTH_BACKLOG, log), "leader", leader);
    if (leat_json_number(log, "objects_lost"))
        leat_json_add_integer(log_finding(judge, HEALTH_OBJECTS_LOST, log), "leader", leader);
}

static void log_check_replicas(const struct judge *judge, const cJSON *log)
{
    uint64_t replicas = set_of(judge, log, "replicas");
    uint64_t damaged = set_of(judge, log, "damaged");
    uint64_t behind = set_of(judge, log, "behind") & ~judge->down & ~damaged;
    uint64_t factor = leat_json_number(log, "replication_factor");
    /* A leaving node still counts for the logs that it holds. */
    unsigned possible =
        judge->holder_count > set_size(replicas) ? judge->holder_count : set_size(replicas);
    uint64_t wanted = factor < possible ? factor : possible;
    if (set_size(replicas & ~judge->down) < wanted) {
        cJSON *finding = log_finding(judge, HEALTH_UNDER_REPLICATED, log);
        set_put(judge, finding, "live", replicas & ~judge->down);
        leat_json_add_integer(finding, "wanted", wanted);
    }
    if (behind != 0)
        set_put(judge, log_finding(judge, HEALTH_BEHIND, log), "nodes", behind);
    if (damaged != 0)
        set_put(judge, log_finding(judge, HEALTH_DAMAGED, log), "nodes", damaged);
    if (leat_json_number(log, "crowded")) {
        cJSON *finding = log_finding(judge, HEALTH_CROWDED, log);
        set_put(judge, finding, "nodes", replicas);
        cJSON_AddBoolToObject(finding, "pinned", leat_json_number(log, "pinned") != 0);
    }
}

static void number_set(cJSON *finding, const char *name, uint64_t value)
{
    cJSON_DeleteItemFromObjectCaseSensitive(finding, name);
    leat_json_add_integer(finding, name, value);
}

static cJSON *commits_finding(const struct judge *judge, const cJSON *slow)
{
    uint64_t nodes = set_of(judge, slow, "nodes");
    HEALTH_FOR_EACH(finding, judge->report, HEALTH_SLOW_COMMITS)
    {
        if (set_of(judge, finding, "nodes") == nodes &&
            strcmp(leat_json_string(finding, "cause"), leat_json_string(slow, "cause")) == 0)
            return finding;
    }
    cJSON *finding = nodes_finding(judge, HEALTH_SLOW_COMMITS, nodes);
    member_copy(finding, slow, "cause");
    member_copy(finding, slow, "steady");
    cJSON_AddArrayToObject(finding, "logs");
    return finding;
}

/* Logs with one cause share a finding. It names the newest, which is seldom an internal one. */
static void log_check_commits(const struct judge *judge, const cJSON *log)
{
    const cJSON *slow = member(log, "slow_commits");
    if (!slow)
        return;
    cJSON *finding = commits_finding(judge, slow);
    uint64_t id = leat_json_number(log, "id");
    cJSON_AddItemToArray(member(finding, "logs"), cJSON_CreateNumber((double)id));
    number_set(finding, "log_count", leat_json_number(finding, "log_count") + 1);
    if (leat_json_number(finding, "commit_ns") <= leat_json_number(slow, "commit_ns"))
        number_set(finding, "commit_ns", leat_json_number(slow, "commit_ns"));
    number_set(finding, "log", id);
    cJSON_DeleteItemFromObjectCaseSensitive(finding, "name");
    member_copy(finding, log, "name");
}

cJSON *health_judge(const cJSON *view)
{
    struct judge judge = {.report = health_report_new()};
    const cJSON *item;
    cJSON_ArrayForEach(item, member(view, "conflicts"))
        health_add(judge.report, HEALTH_CONFLICT, cJSON_Duplicate(item, true));
    cJSON_ArrayForEach(item, member(view, "nodes"))
        node_check(&judge, item, leat_json_number(view, "node_id"));
    cJSON_ArrayForEach(item, member(view, "refusals")) refusal_check(&judge, view, item);
    cJSON_ArrayForEach(item, member(view, "bad_links")) link_check(&judge, item);
    cJSON_ArrayForEach(item, member(view, "degraded_links")) link_check(&judge, item);
    cJSON_ArrayForEach(item, member(view, "logs"))
    {
        log_check_appends(&judge, item);
        log_check_commits(&judge, item);
        log_check_replicas(&judge, item);
    }
    return judge.report;
}
