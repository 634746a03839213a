/* SPDX-License-Identifier: Apache-2.0
 *
 * The audit log: one JSON line for each administrative request and each refused access
 * (docs/operate/audit.md). The node that the user called writes the line, when the outcome is
 * known.
 *
 * Control thread. Tests: tests/system/security/test_audit.py.
 */
#include <cjson/cJSON.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/layout/grants.h"
#include "base/layout/trim.h"
#include "base/text/json.h"
#include "control_private.h"
#include "leat/error.h"
#include "node/audit.h"

#define FAILURE_COST_NS  100000000ull /* ten lines a second */
#define FAILURE_BURST_NS (200 * FAILURE_COST_NS)
#define COUNT_OF(array)  (sizeof(array) / sizeof((array)[0]))

/* ---- lines ---- */

static cJSON *line_new(const struct leat_config *config, uint32_t uid, pid_t pid,
                       const char *action, const char *result)
{
    char text[48];
    struct timespec now;
    struct tm parts;
    cJSON *line = cJSON_CreateObject();
    clock_gettime(CLOCK_REALTIME, &now);
    size_t used = strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", gmtime_r(&now.tv_sec, &parts));
    (void)snprintf(text + used, sizeof(text) - used, ".%06ldZ", now.tv_nsec / 1000);
    cJSON_AddStringToObject(line, "time", text);
    cJSON_AddNumberToObject(line, "node", config->node_id);
    cJSON_AddNumberToObject(line, "uid", uid);
    if (pid != 0)
        cJSON_AddNumberToObject(line, "pid", pid);
    cJSON_AddStringToObject(line, "action", action);
    cJSON_AddStringToObject(line, "result", result);
    return line;
}

static char printable(char byte)
{
    return (char)(byte >= ' ' && byte <= '~' ? byte : '?');
}

/* The bytes come from a client. They need not end, and need not be UTF-8. */
static void add_untrusted(cJSON *line, const char *key, const char *bytes, size_t bytes_max)
{
    char text[LEAT_TITLE_BYTES] = "";
    for (size_t i = 0; i < bytes_max && i < sizeof(text) - 1 && bytes[i] != 0; i++)
        text[i] = printable(bytes[i]);
    cJSON_AddStringToObject(line, key, text);
}

/* The user who logged in, whom sudo does not hide. */
static void add_login(cJSON *line, pid_t pid)
{
    char text[40];
    (void)snprintf(text, sizeof(text), "/proc/%d/loginuid", (int)pid);
    int descriptor = open(text, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return;
    ssize_t bytes = read(descriptor, text, sizeof(text) - 1);
    close(descriptor);
    text[bytes > 0 ? bytes : 0] = 0;
    unsigned long uid = strtoul(text, NULL, 10);
    if (bytes > 0 && uid < UINT32_MAX)
        leat_json_add_integer(line, "login_uid", uid);
}

static void add_actor(cJSON *line, const struct audit_actor *actor)
{
    if (actor->is_set && actor->uid != UINT32_MAX)
        leat_json_add_integer(line, "for_uid", actor->uid);
    if (actor->is_set && actor->login[0])
        add_untrusted(line, "for_login", actor->login, sizeof(actor->login));
}

/* One write, so that the lines of several processes do not mix. */
static bool text_append(int descriptor, char *text)
{
    size_t bytes = strlen(text);
    text[bytes] = '\n';
    bool is_written = write(descriptor, text, bytes + 1) == (ssize_t)bytes + 1;
    text[bytes] = 0;
    return is_written;
}

bool leat_audit_command(const struct leat_config *config, const char *action, const char *arguments,
                        int exit_code)
{
    if (config->audit_file[0] == 0)
        return true;
    /* The node creates the file. One that root created here would keep the node from starting. */
    int descriptor = open(config->audit_file, O_WRONLY | O_APPEND | O_NOFOLLOW | O_CLOEXEC);
    if (descriptor < 0)
        return false;
    cJSON *line = line_new(config, getuid(), getpid(), action, exit_code == 0 ? "ok" : "failed");
    add_login(line, getpid());
    cJSON_AddStringToObject(line, "arguments", arguments);
    cJSON_AddNumberToObject(line, "exit_code", exit_code);
    char *text = leat_json_print(line);
    bool is_written = text && text_append(descriptor, text);
    free(text);
    cJSON_Delete(line);
    close(descriptor);
    return is_written;
}

/* ---- the node's file ---- */

/* The node's own log takes a line if there is no file, or if the file cannot be written. */
static void line_to_log(void *context, const char *line, size_t bytes)
{
    const struct control_audit *audit = context;
    struct node_logger *out = audit->out;
    if (out)
        logger_audit(out, line, (int)bytes - 1);
}

int audit_open(struct node_control *control, char *error, unsigned error_bytes)
{
    const char *path = control->config->audit_file;
    if (path[0] == 0)
        return LEAT_OK;
    control->audit.spool = leat_spool_open(path, line_to_log, &control->audit);
    if (control->audit.spool && leat_spool_start(control->audit.spool))
        return LEAT_OK;
    (void)snprintf(error, error_bytes, "log.audit: cannot open %s: %s", path, strerror(errno));
    return LEAT_ESYSTEM;
}

void audit_close(struct node_control *control)
{
    leat_spool_close(control->audit.spool);
    control->audit.spool = NULL;
}

static void line_write(struct node_control *control, cJSON *line)
{
    char *text = leat_json_print(line);
    cJSON_Delete(line);
    if (!text)
        return;
    size_t bytes = strlen(text);
    text[bytes] = '\n';
    if (control->audit.spool)
        leat_spool_put(control->audit.spool, text, bytes + 1);
    else
        line_to_log(&control->audit, text, bytes + 1);
    free(text);
}

/* ---- the limit on failures ---- */

static void budget_report(struct node_control *control, struct audit_budget *budget)
{
    if (budget->suppressed == 0)
        return;
    cJSON *line = line_new(control->config, budget->uid, 0, "suppressed", "refused");
    leat_json_add_integer(line, "count", budget->suppressed);
    budget->suppressed = 0;
    line_write(control, line);
}

/* Each user has a budget, so that one user's flood hides no other's refusals. */
static bool budget_take(struct node_control *control, uint32_t uid)
{
    struct audit_budget *budget = &control->audit.budgets[0];
    for (unsigned i = 1; i < AUDIT_BUDGETS && budget->uid != uid; i++) {
        struct audit_budget *other = &control->audit.budgets[i];
        if (other->uid == uid || other->spent_until_ns < budget->spent_until_ns)
            budget = other;
    }
    if (budget->uid != uid) {
        budget_report(control, budget);
        budget->uid = uid;
    }
    if (budget->spent_until_ns > control->now_ns + FAILURE_BURST_NS) {
        budget->suppressed++;
        return false;
    }
    if (budget->spent_until_ns < control->now_ns)
        budget->spent_until_ns = control->now_ns;
    budget->spent_until_ns += FAILURE_COST_NS;
    return true;
}

void audit_tick(struct node_control *control, bool is_last)
{
    if (!is_last && control->now_ns - control->audit.reported_ns < 1000000000u)
        return;
    control->audit.reported_ns = control->now_ns;
    for (unsigned i = 0; i < AUDIT_BUDGETS; i++)
        budget_report(control, &control->audit.budgets[i]);
    struct node_logger *out = control->audit.out;
    if (control->audit.spool)
        leat_spool_tick(control->audit.spool);
    if (out)
        leat_spool_tick(out->spool);
}

/* ---- requests ---- */

static const char *name_in(const char *const *names, size_t count, uint32_t index)
{
    return index < count && names[index] ? names[index] : "unknown";
}

static const char *action_of(const union leat_control_packet *request)
{
    static const char *const of_kind[] = {
        [LEAT_CONTROL_ATTACH] = "attach",
        [LEAT_CONTROL_LOG] = "log read",
        [LEAT_CONTROL_SEGMENT] = "log read",
        [LEAT_CONTROL_STATUS] = "status",
        [LEAT_CONTROL_TRANSFER] = "transfer",
        [LEAT_CONTROL_AMNESIA_ACCEPT] = "amnesia accept",
        [LEAT_CONTROL_TRIM] = "log trim",
        [LEAT_CONTROL_READY] = "attach",
        [LEAT_CONTROL_INDEX] = "log read",
        [LEAT_CONTROL_TAIL] = "log read",
        [LEAT_CONTROL_LOGS] = "log ls",
        [LEAT_CONTROL_DAMAGE_ACCEPT] = "damage accept",
        [LEAT_CONTROL_SESSION_CLOSE] = "session close",
        [LEAT_CONTROL_TIER] = "store upload",
        [LEAT_CONTROL_SUPPLY] = "store download",
        [LEAT_CONTROL_CUT] = "backup",
        [LEAT_CONTROL_EXTENSION] = "attach",
        [LEAT_CONTROL_LISTEN] = "channel listen",
        [LEAT_CONTROL_CONNECT] = "channel connect",
        [LEAT_CONTROL_ACTOR] = "act for",
    };
    static const char *const of_change[] = {
        [LEAT_CATALOGUE_CREATE] = "log create",
        [LEAT_CATALOGUE_DELETE] = "log rm",
        [LEAT_CATALOGUE_CONFIGURE] = "log configure",
        [LEAT_CATALOGUE_ALLOW] = "log allow",
    };
    static const char *const of_cluster[] = {
        [LEAT_CLUSTER_UPGRADE] = "cluster upgrade", [LEAT_CLUSTER_ADD] = "node add",
        [LEAT_CLUSTER_REMOVE] = "node remove",      [LEAT_CLUSTER_CANCEL] = "cancel",
        [LEAT_CLUSTER_DRAIN] = "node drain",        [LEAT_CLUSTER_MOVE] = "log move",
        [LEAT_CLUSTER_CREATE] = "log create",       [LEAT_CLUSTER_REVOKE] = "cert revoke",
        [LEAT_CLUSTER_UNPIN] = "log unpin",         [LEAT_CLUSTER_PREFER] = "node prefer",
    };
    static const char *const of_topic[] = {
        [LEAT_TOPIC_CREATE] = "topic create",
        [LEAT_TOPIC_GROW] = "topic grow",
        [LEAT_TOPIC_DELETE] = "topic rm",
        [LEAT_TOPIC_CONFIGURE] = "topic configure",
        [LEAT_TOPIC_ALLOW] = "topic allow",
        [LEAT_TOPIC_GRANT] = "allow",
        [LEAT_TOPIC_CREATE_LOG] = "log create",
        [LEAT_TOPIC_RELINK] = "consumer relink",
        [LEAT_TOPIC_NEW_HISTORY] = "log new-history",
        [LEAT_TOPIC_PROTECT] = "log protect",
    };
    if (request->head.kind == LEAT_CONTROL_TOPIC)
        return name_in(of_topic, COUNT_OF(of_topic), request->of_topic.topic.operation);
    if (request->head.kind == LEAT_CONTROL_CHANGE)
        return name_in(of_change, COUNT_OF(of_change), request->head.change.operation);
    if (request->head.kind == LEAT_CONTROL_CLUSTER)
        return name_in(of_cluster, COUNT_OF(of_cluster), request->of_cluster.cluster.operation);
    if (request->head.kind == LEAT_CONTROL_LOG && request->head.node_id == LEAT_CONTROL_TO_APPEND)
        return "log append";
    return name_in(of_kind, COUNT_OF(of_kind), request->head.kind);
}

static bool is_administrative(const struct control_connection *connection, int error)
{
    switch (connection->request.head.kind) {
    case LEAT_CONTROL_CLUSTER: /* a library learns the level by asking for an upgrade to it */
        return connection->request.of_cluster.cluster.operation != LEAT_CLUSTER_UPGRADE ||
               (error == LEAT_OK ? connection->command.was_written : connection->user.operates);
    case LEAT_CONTROL_CHANGE:
    case LEAT_CONTROL_TOPIC:
    case LEAT_CONTROL_TRIM:
    case LEAT_CONTROL_TRANSFER:
    case LEAT_CONTROL_AMNESIA_ACCEPT:
    case LEAT_CONTROL_DAMAGE_ACCEPT:
    case LEAT_CONTROL_SESSION_CLOSE:
        return true;
    default:
        return false;
    }
}

static void add_grants(cJSON *grants, const struct leat_access *access)
{
    static const char *const whos[] = {"nobody", "user", "group", "everyone"};
    static const char *const verbs[] = {"read", "append", "trim", "admin"};
    for (unsigned i = 0; i < LEAT_GRANTS_MAX; i++) {
        char text[64];
        char joint = ':';
        if (access->grants[i] == 0)
            continue;
        int used =
            snprintf(text, sizeof(text), "%s:%u", whos[access->grants[i] >> 4 & 3], access->ids[i]);
        for (unsigned verb = 0; verb < COUNT_OF(verbs); verb++) {
            if (!(access->grants[i] & 1u << verb))
                continue;
            used += snprintf(text + used, sizeof(text) - (size_t)used, "%c%s", joint, verbs[verb]);
            joint = '+';
        }
        if (leat_grant_is_invoke(access->grants[i]))
            (void)snprintf(text + used, sizeof(text) - (size_t)used, ":invoke");
        cJSON_AddItemToArray(grants, cJSON_CreateString(text));
    }
}

static void add_change(cJSON *line, const struct leat_catalogue_payload *change, uint64_t new_id)
{
    bool creates = change->operation == LEAT_CATALOGUE_CREATE;
    if (!creates || new_id != 0)
        leat_json_add_integer(line, "log", creates ? new_id : change->row.log_id);
    if (creates)
        add_untrusted(line, "name", change->row.name, sizeof(change->row.name));
    if (creates || change->operation == LEAT_CATALOGUE_CONFIGURE) {
        leat_json_add_integer(line, "retention_bytes", change->row.retention_bytes);
        leat_json_add_integer(line, "retention_ns", change->row.retention_ns);
    }
    if (change->row.flags & LEAT_ROW_TIERED)
        leat_json_add_integer(line, "local_bytes", leat_row_local_bytes(&change->row));
    if (change->operation == LEAT_CATALOGUE_ALLOW)
        add_grants(cJSON_AddArrayToObject(line, "grants"), &change->row.access);
    if (change->reserved & LEAT_CATALOGUE_FORCED)
        cJSON_AddTrueToObject(line, "forced");
}

static void add_cluster(cJSON *line, const struct leat_cluster_request *request, uint64_t result)
{
    const struct leat_node_address *address = &request->node.address;
    char text[24];
    bool adds = request->operation == LEAT_CLUSTER_ADD;
    if (request->log_id != 0)
        leat_json_add_integer(line, "log", request->log_id);
    if (request->node.node_id != 0 || (adds && result != 0))
        leat_json_add_integer(line, "target_node",
                              adds && result != 0 ? result : request->node.node_id);
    if (request->node.replaces != 0)
        leat_json_add_integer(line, "replaces", request->node.replaces);
    (void)snprintf(text, sizeof(text), "%u.%u.%u.%u", address->ipv4 >> 24,
                   address->ipv4 >> 16 & 255, address->ipv4 >> 8 & 255, address->ipv4 & 255);
    if (adds && address->ipv4 != 0)
        cJSON_AddStringToObject(line, "address", text);
    else if (adds)
        add_untrusted(line, "address", address->host, sizeof(address->host));
    if (adds && leat_node_is_client(&request->node))
        cJSON_AddTrueToObject(line, "client_node");
    if (request->operation == LEAT_CLUSTER_UPGRADE)
        leat_json_add_integer(line, "feature_level", leat_upgrade_level(request));
    if (request->operation == LEAT_CLUSTER_DRAIN)
        cJSON_AddBoolToObject(line, "drained", (request->node.flags & LEAT_NODE_DRAINED) != 0);
    if (request->operation == LEAT_CLUSTER_PREFER) {
        add_untrusted(line, "rack", request->node.rack, sizeof(request->node.rack));
        cJSON_AddBoolToObject(line, "preferred", leat_node_is_preferred(&request->node));
    }
    if (request->operation == LEAT_CLUSTER_REVOKE)
        leat_json_add_integer(line, "below_serial", request->node.serial_min);
    if (request->operation != LEAT_CLUSTER_MOVE)
        return;
    cJSON *nodes = cJSON_AddArrayToObject(line, "replicas");
    for (uint32_t i = 0; i < request->count && i < LEAT_MEMBERS_MAX; i++)
        cJSON_AddItemToArray(nodes, cJSON_CreateNumber(request->node_ids[i]));
}

static void add_topic(cJSON *line, const struct leat_control_topic *request, uint64_t result)
{
    static const uint32_t as_change[LEAT_TOPIC_OPERATION_LAST + 1] = {
        [LEAT_TOPIC_CREATE] = LEAT_CATALOGUE_CREATE,
        [LEAT_TOPIC_CREATE_LOG] = LEAT_CATALOGUE_CREATE,
        [LEAT_TOPIC_CONFIGURE] = LEAT_CATALOGUE_CONFIGURE,
        [LEAT_TOPIC_ALLOW] = LEAT_CATALOGUE_ALLOW};
    const struct leat_topic_request *topic = &request->topic;
    struct leat_catalogue_payload change = request->head.change;
    change.operation = topic->operation < COUNT_OF(as_change) ? as_change[topic->operation] : 0;
    add_change(line, &change, result);
    if (topic->operation == LEAT_TOPIC_GRANT) {
        const struct leat_grant_set set = leat_grant_set_of(&change.row.access, &topic->title);
        cJSON *grants = cJSON_AddArrayToObject(line, "grants");
        for (uint32_t i = 0; i < set.count; i++)
            add_grants(grants, &set.parts[i]);
    }
    if (topic->operation == LEAT_TOPIC_CREATE) {
        cJSON_DeleteItemFromObjectCaseSensitive(line, "name");
        add_untrusted(line, "name", topic->title.name, sizeof(topic->title.name));
    }
    if (topic->partitions != 0)
        leat_json_add_integer(line, "partitions", topic->partitions);
}

static void add_details(cJSON *line, const union leat_control_packet *request, uint64_t result)
{
    const struct leat_control_request *head = &request->head;
    char client[LEAT_UUID_TEXT_BYTES];
    if (head->kind == LEAT_CONTROL_TOPIC)
        add_topic(line, &request->of_topic, result);
    else if (head->kind == LEAT_CONTROL_CLUSTER &&
             request->of_cluster.cluster.operation != LEAT_CLUSTER_CREATE)
        add_cluster(line, &request->of_cluster.cluster, result);
    else if (head->kind == LEAT_CONTROL_CLUSTER || head->kind == LEAT_CONTROL_CHANGE)
        add_change(line, &head->change, result);
    else if (head->kind != LEAT_CONTROL_ATTACH && head->kind != LEAT_CONTROL_STATUS &&
             head->kind != LEAT_CONTROL_LOGS && head->kind != LEAT_CONTROL_ACTOR)
        leat_json_add_integer(line, "log", head->log_id);
    if (head->kind == LEAT_CONTROL_TRIM)
        leat_json_add_integer(line, head->position & LEAT_TRIM_STARTS ? "offset" : "position",
                              head->position & ~LEAT_TRIM_STARTS);
    if (head->kind == LEAT_CONTROL_TRANSFER)
        leat_json_add_integer(line, "target_node", head->node_id);
    if (head->kind == LEAT_CONTROL_SESSION_CLOSE) {
        leat_uuid_format(&head->client, client);
        cJSON_AddStringToObject(line, "client", client);
    }
}

void audit_request(struct node_control *control, const struct control_connection *connection,
                   int error, uint64_t result)
{
    bool is_refused = error == LEAT_EPERM || error == LEAT_EACCESS;
    if (!is_refused && (error == LEAT_EAGAIN || !is_administrative(connection, error)))
        return;
    if (error != LEAT_OK && !connection->user.operates &&
        !budget_take(control, connection->user.uid))
        return;
    cJSON *line = line_new(control->config, connection->user.uid, connection->pid,
                           action_of(&connection->request),
                           error == LEAT_OK ? "ok"
                           : is_refused     ? "refused"
                                            : "failed");
    if (error != LEAT_OK)
        cJSON_AddStringToObject(line, "error", leat_error_name(error));
    if (!connection->hung_up)
        add_login(line, connection->pid);
    add_actor(line, &connection->actor);
    add_details(line, &connection->request, error == LEAT_OK ? result : 0);
    line_write(control, line);
}

void audit_actor(struct node_control *control, struct control_connection *connection)
{
    const struct leat_control_actor *request = &connection->request.of_actor;
    struct audit_actor actor = {.is_set = true, .uid = request->uid};
    memcpy(actor.login, request->login, sizeof(actor.login));
    if (!request->action[0])
        connection->actor = actor;
    if (!request->action[0] || !budget_take(control, actor.uid))
        return;
    char action[sizeof(request->action) + 1] = "";
    for (size_t i = 0; i < sizeof(request->action) && request->action[i] != 0; i++)
        action[i] = printable(request->action[i]);
    cJSON *line =
        line_new(control->config, connection->user.uid, connection->pid, action, "refused");
    cJSON_AddStringToObject(line, "error", leat_error_name(LEAT_EACCESS));
    add_actor(line, &actor);
    if (request->name[0])
        add_untrusted(line, "name", request->name, sizeof(request->name));
    leat_json_add_integer(line, "count", request->count);
    line_write(control, line);
}

void audit_appends(struct node_control *control, struct control_connection *connection)
{
    struct node_rings *rings = connection->rings;
    if (!rings || atomic_load_explicit(&rings->denied_count, memory_order_relaxed) == 0)
        return;
    /* Pairs with the release in rings_note_denied(). */
    uint64_t count = atomic_exchange_explicit(&rings->denied_count, 0, memory_order_acquire);
    if (!budget_take(control, connection->user.uid))
        return;
    cJSON *line =
        line_new(control->config, connection->user.uid, connection->pid, "log append", "refused");
    cJSON_AddStringToObject(line, "error", leat_error_name(LEAT_EACCESS));
    leat_json_add_integer(line, "log",
                          atomic_load_explicit(&rings->denied_log, memory_order_relaxed));
    leat_json_add_integer(line, "count", count);
    line_write(control, line);
}
