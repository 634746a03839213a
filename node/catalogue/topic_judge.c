/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests about topics and labels, as the leader of log 0 judges them (topics.h). A request comes
 * from any user and is checked whole. Each log that it creates or changes is judged as a request of
 * its own would be, in a copy of the catalogue. Tests: tests/node/test_topics.c.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/layout/grants.h"
#include "base/layout/log_names.h"
#include "tally.h"
#include "topics.h"

#define DEFAULT_REPLICAS    3u          /* in a large cluster. A group has more if its topic has */
#define SERVICE_ENTRY_BYTES (32u << 10) /* holds the frames of appends that are sealed apart */

struct trial {
    const struct topic_judgement *given;
    const struct node_catalogue *catalogue;
    const struct leat_topic_request *request;
    struct topic_frame *frame;
    struct leat_topic_payload *head;
};

__attribute__((format(printf, 3, 4))) static int refuse(const struct trial *trial, int error,
                                                        const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(trial->given->why, trial->given->why_bytes, format, arguments);
    va_end(arguments);
    return error;
}

static int require_admin(const struct trial *trial, const struct leat_catalogue_row *row)
{
    const struct node_catalogue_limits *limits = trial->given->limits;
    if (limits->unlimited ||
        (leat_access_verbs(&row->access, limits->uid, NULL, 0) & LEAT_ACCESS_ADMIN))
        return LEAT_OK;
    return refuse(trial, LEAT_EPERM, "log %" PRIu32 " belongs to user %" PRIu32, row->log_id,
                  row->access.owner_uid);
}

/* The asker must administer the marker, and each partition and image. */
static int find_topic(const struct trial *trial, const struct leat_label_row **ret_topic)
{
    const struct node_catalogue *catalogue = trial->catalogue;
    const struct leat_label_row *topic = catalogue_label(catalogue, trial->head->result);
    if (!topic || topic->role != LEAT_LABEL_TOPIC)
        return refuse(trial, LEAT_ENOTFOUND, "the topic was deleted");
    for (uint32_t i = 0; i < catalogue->count; i++) {
        unsigned role = catalogue->labels[i].role;
        if (role == LEAT_LABEL_CONSUMER || role == LEAT_LABEL_GROUP ||
            !catalogue_is_of_topic(catalogue, topic, i))
            continue;
        if (require_admin(trial, &catalogue->rows[i]) != LEAT_OK)
            return LEAT_EPERM;
    }
    *ret_topic = topic;
    return LEAT_OK;
}

/* ---- new logs ---- */

static const char *topic_name(const struct node_catalogue *catalogue, uint32_t index,
                              char stem[LEAT_NAME_BYTES])
{
    const struct leat_title_row *title = catalogue_title(catalogue, catalogue->rows[index].log_id);
    (void)leat_marker_parse(catalogue->rows[index].name, stem);
    return title ? title->name : stem;
}

static int check_topic_is_new(const struct trial *trial, const char *name, const char *stem)
{
    const struct node_catalogue *catalogue = trial->catalogue;
    char other_stem[LEAT_NAME_BYTES];
    for (uint32_t i = 0; i < catalogue->count; i++) {
        if (catalogue->labels[i].role != LEAT_LABEL_TOPIC ||
            (catalogue->rows[i].flags & LEAT_CATALOGUE_DELETED))
            continue;
        const char *other = topic_name(catalogue, i, other_stem);
        if (strcmp(other, name) == 0 || strcmp(other_stem, stem) == 0)
            return refuse(trial, LEAT_EEXISTS, "a topic named '%.200s' exists already", other);
    }
    return LEAT_OK;
}

static int check_name_is_free(const struct trial *trial, const char *name, const char *kind)
{
    const struct leat_catalogue_row *other = catalogue_find_name(trial->catalogue, name);
    if (!other)
        return LEAT_OK;
    return refuse(trial, LEAT_EEXISTS,
                  "the log '%s' of user %" PRIu32
                  " has the name of %s: delete that log, or choose another name",
                  name, other->access.owner_uid, kind);
}

static int judge_one_log(const struct trial *trial, const struct node_catalogue_limits *limits,
                         struct leat_catalogue_row *row, struct leat_founding *ret_founding)
{
    const struct topic_judgement *given = trial->given;
    struct leat_catalogue_payload create = {.operation = LEAT_CATALOGUE_CREATE, .row = *row};
    struct leat_cluster_payload placed;
    int rc =
        changes_judge_create(given->scratch, given->health, limits, given->log_time_ns, &create,
                             trial->head->change.replicas, &placed, given->why, given->why_bytes);
    if (rc != LEAT_OK)
        return rc;
    *row = placed.row;
    *ret_founding = (struct leat_founding){placement_nodes(&placed.placement, UINT16_MAX),
                                           placed.placement.leader_id, placed.placement.factor};
    return LEAT_OK;
}

/* The same, but a service's output begins where its commands are. */
static int judge_beside(const struct trial *trial, struct node_catalogue_limits limits,
                        struct leat_new_log log, struct leat_founding *ret_founding)
{
    const struct node_catalogue *scratch = trial->given->scratch;
    const struct leat_placement_row *commands =
        planner_commands_of(scratch, &log.label, scratch->count);
    int leader = commands ? catalogue_node(scratch, commands->leader_id) : -1;
    limits.preferred_nodes = commands ? placement_nodes(commands, commands->target) : 0;
    int rc = judge_one_log(trial, &limits, &log.row, ret_founding);
    if (rc == LEAT_OK && leader >= 0 && (ret_founding->nodes & node_bit((unsigned)leader)))
        ret_founding->leader_id = commands->leader_id;
    return rc;
}

/* Completes the frame's row as the first new log's, and keeps its name. */
static int judge_model(const struct trial *trial, const struct node_catalogue_limits *limits)
{
    struct leat_catalogue_row row = trial->head->row;
    struct leat_founding unused;
    int rc = LEAT_OK;
    if (trial->request->operation != LEAT_TOPIC_CREATE_LOG) {
        leat_name_partition(trial->head->row.name, trial->request->partitions - 1, row.name);
        rc = check_name_is_free(trial, row.name, "a partition");
    }
    if (rc == LEAT_OK)
        rc = judge_one_log(trial, limits, &row, &unused);
    if (rc != LEAT_OK)
        return rc;
    memcpy(row.name, trial->head->row.name, sizeof(row.name));
    trial->head->row = row;
    if (trial->request->operation != LEAT_TOPIC_GROW)
        trial->head->result = row.log_id;
    return LEAT_OK;
}

/* Of the scratch catalogue, while a request's logs are added to it. */
struct tally {
    struct catalogue_sums sums;
    struct catalogue_filter filter;
    struct node_loads loads;
    struct node_catalogue_limits limits; /* that point to the three */
};

static void tally_begin(struct tally *tally, const struct topic_judgement *given,
                        const struct node_catalogue_limits *limits)
{
    tally->sums = catalogue_sums(given->scratch, limits);
    filter_fill(&tally->filter, given->scratch);
    planner_loads(given->scratch, given->health, &tally->loads);
    tally->limits = *limits;
    tally->limits.sums = &tally->sums;
    tally->limits.filter = &tally->filter;
    tally->limits.loads = &tally->loads;
}

static int judge_new_logs(const struct trial *trial, const struct node_catalogue_limits *limits)
{
    struct node_catalogue *scratch = trial->given->scratch;
    struct leat_topic_payload *head = trial->head;
    struct tally tally;
    tally_begin(&tally, trial->given, limits);
    if (trial->request->operation != LEAT_TOPIC_CREATE_LOG ||
        (trial->request->label.role != LEAT_LABEL_PLAIN &&
         trial->request->label.role != LEAT_LABEL_SERVICE))
        head->row.flags |= LEAT_BASE_SPARSE;
    int rc = judge_model(trial, &tally.limits);
    head->founding_count = topic_new_log_count(trial->catalogue, head);
    for (uint32_t step = 0; step < head->founding_count && rc == LEAT_OK; step++) {
        struct leat_new_log log;
        if (!topic_new_log(scratch, head, step, &log))
            return refuse(trial, LEAT_EINVAL, "malformed request");
        if (trial->request->operation != LEAT_TOPIC_CREATE_LOG &&
            filter_find_name(&tally.filter, scratch, log.row.name))
            rc = check_name_is_free(trial, log.row.name,
                                    log.label.role == LEAT_LABEL_PARTITION ? "a partition"
                                                                           : "a log of the topic");
        if (rc == LEAT_OK)
            rc = judge_beside(trial, tally.limits, log, &trial->frame->foundings[step]);
        if (rc != LEAT_OK)
            return rc;
        if (topic_add_log(scratch, &tally.filter, &log, &trial->frame->foundings[step]) != 0)
            return refuse(trial, LEAT_EEXISTS, "another log has the UUID of log '%s'",
                          log.row.name);
        catalogue_sums_add(&tally.sums, &log.row);
        planner_add_load(scratch, trial->given->health, scratch->count - 1, &tally.loads);
    }
    return rc;
}

/* CP1: only the keeper trims a compacted topic. */
static int check_no_retention(const struct trial *trial)
{
    if (trial->head->row.retention_bytes == 0 && trial->head->row.retention_ns == 0)
        return LEAT_OK;
    return refuse(trial, LEAT_EINVAL,
                  "a compacted topic cannot have --retention-bytes; --retention-age drops its old "
                  "records");
}

/* For a new topic, or a restored log, with a service's flag. */
static int check_for_service(const struct trial *trial, uint32_t partitions)
{
    unsigned flag = trial->request->label.flags & LEAT_LABEL_OF_SERVICE;
    uint64_t age_ns = trial->head->row.retention_ns;
    if (flag == 0)
        return LEAT_OK;
    if (trial->request->label.role != LEAT_LABEL_TOPIC ||
        trial->request->operation == LEAT_TOPIC_CREATE) {
        if (trial->head->row.entry_bytes_max < SERVICE_ENTRY_BYTES)
            return refuse(trial, LEAT_EINVAL, "a service's topic needs entries of 32KiB at least");
    }
    if (partitions != 1 ||
        (flag != LEAT_LABEL_OUTPUT && age_ns != 0 && age_ns != LEAT_ROW_RESTORING))
        return refuse(trial, LEAT_EINVAL,
                      "a service's topic has one partition, and only its output has an age limit");
    return LEAT_OK;
}

static int judge_create(const struct trial *trial)
{
    const struct leat_topic_request *request = trial->request;
    const struct node_catalogue_limits *limits = trial->given->limits;
    struct leat_topic_request *change = &trial->head->change;
    if (!leat_title_is_legal(request->title.name))
        return refuse(trial, LEAT_EINVAL, "invalid name");
    if (request->partitions == 0)
        return refuse(trial, LEAT_EINVAL, "a topic needs a partition");
    change->label = (struct leat_label_row){.flags = request->label.flags & LEAT_LABEL_COMPACTED};
    leat_name_stem(request->title.name, trial->head->row.name);
    int rc = check_topic_is_new(trial, request->title.name, trial->head->row.name);
    if (rc == LEAT_OK && change->label.flags)
        rc = check_no_retention(trial);
    if (rc == LEAT_OK && change->label.flags && !limits->unlimited &&
        limits->disk_per_user_bytes != 0)
        return refuse(trial, LEAT_EQUOTA,
                      "a compacted topic has no size limit, so it does not fit quotas.disk: ask an "
                      "operator to create it and to grant you its use");
    change->label.flags |= request->label.flags & LEAT_LABEL_OF_SERVICE;
    if (rc == LEAT_OK)
        rc = check_for_service(trial, request->partitions);
    return rc == LEAT_OK ? judge_new_logs(trial, limits) : rc;
}

/* The replication factor of the log in this row, or 0 for the default if the nodes are too few. */
static uint32_t replicas_like(const struct node_catalogue *catalogue, uint32_t index)
{
    uint32_t factor = catalogue->placements[index].factor;
    return factor % 2 == 1 && factor <= node_set_count(planner_staying(catalogue)) ? factor : 0;
}

/* New partitions are like partition 0, and count towards their owner's quotas. */
static int judge_grow(const struct trial *trial, const struct leat_label_row *topic)
{
    const struct node_catalogue *catalogue = trial->catalogue;
    const struct leat_labelled_rows table = catalogue_labelled(catalogue);
    const struct leat_catalogue_row *marker = &catalogue->rows[topic - catalogue->labels];
    struct node_catalogue_limits limits = *trial->given->limits;
    struct leat_topic_payload *head = trial->head;
    char name[LEAT_NAME_BYTES];
    uint32_t first = leat_labels_child(&table, &topic->uuid, LEAT_LABEL_PARTITION, 0);
    if (trial->request->partitions <= topic->index)
        return refuse(trial, trial->request->partitions < topic->index ? LEAT_EINVAL : LEAT_EEXISTS,
                      "the topic has %" PRIu32 " partitions already, and cannot lose any",
                      topic->index);
    if (first == LEAT_NO_ROW)
        return refuse(trial, LEAT_ENOLOG, "the topic lacks partition 0");
    if (catalogue->rows[first].retention_ns == LEAT_ROW_RESTORING)
        return refuse(trial, LEAT_EINVAL, "the topic is being restored: wait until that has ended");
    head->row = catalogue->rows[first];
    (void)leat_marker_parse(marker->name, head->row.name);
    leat_name_marker(head->row.name, trial->request->partitions, true, name);
    head->change = (struct leat_topic_request){.operation = LEAT_TOPIC_GROW,
                                               .partitions = trial->request->partitions,
                                               .replicas = replicas_like(catalogue, first),
                                               .label.flags = topic->flags & LEAT_LABEL_COMPACTED};
    limits.uid = head->row.access.owner_uid;
    int rc = check_name_is_free(trial, name, "a log of the topic");
    return rc == LEAT_OK ? judge_new_logs(trial, &limits) : rc;
}

/* ---- one labelled log ---- */

/* A restore may bring a child before its parent. */
static int check_restored(const struct trial *trial, const struct leat_label_row *parent)
{
    const struct leat_labelled_rows table = catalogue_labelled(trial->catalogue);
    const struct leat_label_row *label = &trial->request->label;
    const char *title = trial->request->title.name;
    char stem[LEAT_NAME_BYTES];
    if (label->role == LEAT_LABEL_TOPIC)
        return leat_marker_parse(trial->head->row.name, stem) == label->index
                   ? check_topic_is_new(trial, title[0] ? title : stem, stem)
                   : refuse(trial, LEAT_EINVAL, "the log's name is not that of a topic's marker");
    if (label->role != LEAT_LABEL_PARTITION && label->role != LEAT_LABEL_IMAGE)
        return LEAT_OK;
    if (leat_labels_child(&table, &label->parent, label->role, label->index) != LEAT_NO_ROW)
        return refuse(trial, LEAT_EEXISTS, "another log has that place in the topic");
    if (parent && label->role == LEAT_LABEL_PARTITION &&
        (parent->role != LEAT_LABEL_TOPIC || label->index >= parent->index))
        return refuse(trial, LEAT_EINVAL, "the topic has no partition %" PRIu32, label->index);
    return LEAT_OK;
}

static int judge_create_log(const struct trial *trial)
{
    const struct leat_labelled_rows table = catalogue_labelled(trial->catalogue);
    const struct leat_label_row *label = &trial->request->label;
    const char *title = trial->request->title.name;
    uint32_t at = leat_labels_find(&table, &label->parent);
    const struct leat_label_row *parent = at == LEAT_NO_ROW ? NULL : &table.labels[at];
    bool is_restored = !leat_uuid_is_zero(&label->uuid);
    bool is_group = label->role == LEAT_LABEL_GROUP;
    bool is_reader = is_group || label->role == LEAT_LABEL_CONSUMER;
    if ((title[0] || is_group) && !leat_title_is_legal(title))
        return refuse(trial, LEAT_EINVAL, "invalid name");
    if (is_restored && !trial->given->limits->unlimited)
        return refuse(trial, LEAT_EPERM, "only the node's user or root may restore a log");
    if (!is_restored && (!is_reader || label->flags != 0))
        return refuse(trial, LEAT_EINVAL, "only a consumer or a group can be created alone");
    if (!is_restored && (!parent || (is_group && parent->role != LEAT_LABEL_TOPIC)))
        return refuse(trial, LEAT_ENOLOG, "the topic or log was deleted");
    if (is_group && !is_restored && replicas_like(trial->catalogue, at) > DEFAULT_REPLICAS)
        trial->head->change.replicas = replicas_like(trial->catalogue, at);
    int rc = is_restored ? check_restored(trial, parent) : LEAT_OK;
    if (rc == LEAT_OK)
        rc = check_for_service(trial, label->index + (label->role == LEAT_LABEL_PARTITION));
    return rc == LEAT_OK ? judge_new_logs(trial, trial->given->limits) : rc;
}

/* ---- changes of existing logs ---- */

static int judge_settings(const struct trial *trial)
{
    const struct leat_title_row *known = catalogue_title(trial->catalogue, trial->head->result);
    const struct leat_title_row *given = &trial->request->title;
    struct leat_title_row title = known ? *known : (struct leat_title_row){0};
    for (unsigned i = 0; i < LEAT_TITLE_SETTINGS; i++) {
        if (given->keys[i] != LEAT_SETTING_NONE &&
            !leat_title_set(&title, given->keys[i], given->values[i]))
            return refuse(trial, LEAT_EBUDGET, "a topic has at most %u settings",
                          LEAT_TITLE_SETTINGS);
    }
    return LEAT_OK;
}

static int judge_as_log(const struct trial *trial, enum leat_catalogue_operation operation,
                        uint32_t log_id)
{
    const struct topic_judgement *given = trial->given;
    struct leat_catalogue_payload change = {.operation = operation, .row = trial->head->row};
    struct node_catalogue_limits limits = *given->limits;
    limits.is_for_service = (trial->request->label.flags & LEAT_LABEL_OF_SERVICE) != 0;
    change.row.log_id = log_id;
    int rc = catalogue_judge(given->scratch, &limits, given->log_time_ns, &change, given->why,
                             given->why_bytes);
    return rc == LEAT_OK ? catalogue_apply(given->scratch, &change) : rc;
}

static int judge_configure(const struct trial *trial, const struct leat_label_row *topic)
{
    const struct node_catalogue *catalogue = trial->catalogue;
    int rc = judge_settings(trial);
    if (topic->flags & LEAT_LABEL_COMPACTED)
        return rc == LEAT_OK ? check_no_retention(trial) : rc;
    for (uint32_t i = 0; i < catalogue->count && rc == LEAT_OK; i++) {
        if (catalogue->labels[i].role == LEAT_LABEL_PARTITION &&
            catalogue_is_of_topic(catalogue, topic, i))
            rc = judge_as_log(trial, LEAT_CATALOGUE_CONFIGURE, catalogue->rows[i].log_id);
    }
    return rc;
}

static int judge_on_topic(const struct trial *trial)
{
    const struct leat_label_row *topic = NULL;
    int rc = find_topic(trial, &topic);
    if (rc != LEAT_OK || !topic)
        return rc;
    switch (trial->request->operation) {
    case LEAT_TOPIC_DELETE:
        /* A service's topic is deleted only with its service (SV12). */
        if ((topic->flags ^ trial->request->label.flags) & LEAT_LABEL_OF_SERVICE)
            return refuse(trial, LEAT_EINVAL,
                          "the topic belongs to a service: see leat service rm");
        return LEAT_OK;
    case LEAT_TOPIC_GROW:
        /* The nodes refuse to add partitions to a service's topic (SV12). */
        if (topic->flags & LEAT_LABEL_OF_SERVICE)
            return refuse(trial, LEAT_EINVAL, "the topic belongs to a service, and cannot grow");
        return judge_grow(trial, topic);
    case LEAT_TOPIC_CONFIGURE:
        return judge_configure(trial, topic);
    case LEAT_TOPIC_ALLOW:
        return judge_as_log(trial, LEAT_CATALOGUE_ALLOW, trial->head->result);
    default:
        return LEAT_OK;
    }
}

static int judge_grant(const struct trial *trial)
{
    const struct leat_label_row *label = catalogue_label(trial->catalogue, trial->head->result);
    const struct leat_title_row *title = catalogue_title(trial->catalogue, trial->head->result);
    const struct leat_grant_set set =
        leat_grant_set_of(&trial->head->row.access, &trial->request->title);
    bool is_topic = label && label->role == LEAT_LABEL_TOPIC;
    if (!is_topic && title && title->name[0] != 0)
        return refuse(trial, LEAT_EINVAL, "a group's log takes at most %u grants", LEAT_GRANTS_MAX);
    int rc = is_topic ? find_topic(trial, &label) : LEAT_OK;
    if (rc == LEAT_OK)
        rc = judge_as_log(trial, LEAT_CATALOGUE_ALLOW, trial->head->result);
    if (rc == LEAT_OK && !leat_grant_set_is_legal(&set))
        return refuse(trial, LEAT_EINVAL, "a grant is not valid");
    for (uint32_t i = 1; i < set.count && rc == LEAT_OK; i++)
        rc = catalogue_validate_access(&set.parts[i], trial->given->why, trial->given->why_bytes);
    return rc;
}

static int judge_protect(const struct trial *trial, const struct leat_catalogue_row *row)
{
    unsigned role = trial->catalogue->labels[row - trial->catalogue->rows].role;
    if (row->log_id == 0 || row->retention_ns != 0 ||
        (role != LEAT_LABEL_PLAIN && role != LEAT_LABEL_SERVICE))
        return refuse(trial, LEAT_EINVAL, "a service needs a plain log without an age limit");
    return require_admin(trial, row);
}

static int judge_on_log(const struct trial *trial)
{
    const struct node_catalogue *catalogue = trial->catalogue;
    const struct leat_catalogue_row *row = catalogue_find(catalogue, trial->head->result);
    if (!row)
        return refuse(trial, LEAT_ENOLOG, "there is no log %" PRIu32, trial->head->result);
    if (trial->request->operation == LEAT_TOPIC_PROTECT)
        return judge_protect(trial, row);
    if (trial->request->operation == LEAT_TOPIC_NEW_HISTORY)
        return trial->given->limits->unlimited
                   ? LEAT_OK
                   : refuse(trial, LEAT_EPERM, "only the node's user or root may do this");
    if (catalogue->labels[row - catalogue->rows].role != LEAT_LABEL_CONSUMER)
        return refuse(trial, LEAT_EINVAL, "log %" PRIu32 " is not a consumer's", row->log_id);
    return require_admin(trial, row);
}

int topic_judge(const struct topic_judgement *judgement, const struct leat_catalogue_payload *asked,
                const struct leat_topic_request *request, struct topic_frame *ret_frame)
{
    const struct trial trial = {judgement, judgement->catalogue, request, ret_frame,
                                &ret_frame->head};
    ret_frame->head = (struct leat_topic_payload){.request = asked->request,
                                                  .result = asked->row.log_id,
                                                  .row = asked->row,
                                                  .change = *request};
    LEAT_ASSERT(catalogue_has_labels(judgement->catalogue));
    if (!leat_topic_payload_is_sane(&ret_frame->head, sizeof(ret_frame->head)))
        return refuse(&trial, LEAT_EINVAL, "malformed request");
    catalogue_copy(judgement->scratch, judgement->catalogue);
    switch (request->operation) {
    case LEAT_TOPIC_CREATE:
        return judge_create(&trial);
    case LEAT_TOPIC_CREATE_LOG:
        return judge_create_log(&trial);
    case LEAT_TOPIC_GROW:
    case LEAT_TOPIC_DELETE:
    case LEAT_TOPIC_CONFIGURE:
    case LEAT_TOPIC_ALLOW:
        return judge_on_topic(&trial);
    case LEAT_TOPIC_GRANT:
        return judge_grant(&trial);
    case LEAT_TOPIC_RELINK:
    case LEAT_TOPIC_PROTECT:
    case LEAT_TOPIC_NEW_HISTORY:
        return judge_on_log(&trial);
    default:
        return refuse(&trial, LEAT_EINVAL, "unknown operation %" PRIu32, request->operation);
    }
}
