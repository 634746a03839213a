/* SPDX-License-Identifier: Apache-2.0
 *
 * Labels and TOPIC frames in a catalogue (docs/internals/topics.md).
 */
/* after the others */

#include "../unit_test.h"
#include "base/layout/log_names.h"
#include "topic_rig.h"

static struct topic_rig rig;
static const struct leat_catalogue_row small = {.segment_bytes = RIG_MIB,
                                                .arena_bytes = 2 * RIG_MIB};

static int create(const char *name, uint32_t partitions, uint16_t flags)
{
    struct leat_topic_request request = {
        .operation = LEAT_TOPIC_CREATE, .partitions = partitions, .label.flags = flags};
    snprintf(request.title.name, sizeof(request.title.name), "%s", name);
    return rig_ask(&rig, &small, &request);
}

static int change(enum leat_topic_operation operation, uint32_t log, uint32_t partitions)
{
    return rig_ask(&rig, &(struct leat_catalogue_row){.log_id = log},
                   &(struct leat_topic_request){.operation = operation, .partitions = partitions});
}

static uint32_t create_plain(const char *name, uint32_t entry_bytes, uint32_t owner)
{
    struct leat_catalogue_payload asked = {.operation = LEAT_CATALOGUE_CREATE, .row = small};
    struct leat_cluster_payload payload;
    struct node_catalogue_limits limits = rig.limits;
    limits.uid = asked.row.access.owner_uid = owner;
    asked.row.entry_bytes_max = entry_bytes;
    snprintf(asked.row.name, sizeof(asked.row.name), "%s", name);
    assert_int_equal(changes_judge_create(&rig.catalogue, &rig.health, &limits, ++rig.time_ns,
                                          &asked, 0, &payload, rig.why, sizeof(rig.why)),
                     LEAT_OK);
    assert_int_equal(catalogue_apply_cluster(&rig.catalogue, &payload), LEAT_OK);
    return payload.row.log_id;
}

static const struct leat_label_row *label_of(const char *name)
{
    const struct leat_catalogue_row *row = catalogue_find_name(&rig.catalogue, name);
    assert_non_null(row);
    return catalogue_label(&rig.catalogue, row->log_id);
}

static void assert_child(const char *name, enum leat_label_role role, const char *parent)
{
    assert_int_equal(label_of(name)->role, role);
    assert_memory_equal(&label_of(name)->parent, &label_of(parent)->uuid, sizeof(struct leat_uuid));
}

static unsigned logs_there(void)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < rig.catalogue.count; i++)
        count += !(rig.catalogue.rows[i].flags & LEAT_CATALOGUE_DELETED);
    return count;
}

static void ct3_one_frame_changes_a_topic(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_int_equal(create("t", 2, LEAT_LABEL_COMPACTED), LEAT_OK);
    uint32_t marker = rig.frame.head.result;
    assert_int_equal(logs_there(), 2 + 5);
    assert_int_equal(change(LEAT_TOPIC_GROW, marker, 3), LEAT_OK);
    assert_int_equal(logs_there(), 2 + 7);
    assert_int_equal(label_of("t.parts-3")->index, 3);
    assert_child("t.0", LEAT_LABEL_PARTITION, "t.parts-3");
    assert_child("t.2", LEAT_LABEL_PARTITION, "t.parts-3");
    assert_child("t.image-2", LEAT_LABEL_IMAGE, "t.2");
    assert_int_equal(change(LEAT_TOPIC_GROW, marker, 3), LEAT_EEXISTS);
    assert_int_equal(change(LEAT_TOPIC_GROW, marker, 2), LEAT_EINVAL);
    assert_int_equal(change(LEAT_TOPIC_DELETE, marker, 0), LEAT_OK);
    assert_int_equal(logs_there(), 2);
}

static void ct3_a_refusal_changes_nothing(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    create_plain("t.1", 0, 0);
    assert_int_equal(create("t", 3, 0), LEAT_EEXISTS);
    assert_non_null(strstr(rig.why, "'t.1'"));
    assert_int_not_equal(create("large", LEAT_PARTITIONS_MAX, LEAT_LABEL_COMPACTED), LEAT_OK);
    assert_int_equal(logs_there(), 3);
}

static void create_until_refused(uint32_t worker_logs, const char *refusal)
{
    char name[16];
    for (unsigned i = 0; i < 3; i++)
        rig.catalogue.nodes[i].worker_logs = worker_logs;
    for (uint32_t partitions = LEAT_PARTITIONS_MAX; partitions > 0;) {
        (void)snprintf(name, sizeof(name), "t%u", rig.catalogue.count);
        int rc = create(name, partitions, 0);
        assert_true(rc == LEAT_OK || (rc == LEAT_EBUDGET && strstr(rig.why, refusal)));
        partitions /= rc == LEAT_OK ? 1 : 2;
    }
}

/* The smallest topic takes two logs. */
static void workers_and_the_cluster_have_limits(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    create_until_refused(0, "storage.journal");
    assert_in_range(logs_there(), LEAT_LOGS_FEW - 1, LEAT_LOGS_FEW);
    create_until_refused(LEAT_LOGS_MAX, "maximum of 16384 logs");
    assert_in_range(logs_there(), LEAT_LOGS_MAX - 1, LEAT_LOGS_MAX);
}

static void names_follow_kafka(void **state)
{
    char name[LEAT_TITLE_BYTES] = {0};
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    memset(name, 'x', LEAT_TITLE_LENGTH_MAX + 1);
    const char *const bad[] = {"", ".", "..", "a b", "a/b", "\xc3\xa4", name};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(create(bad[i], 1, 0), LEAT_EINVAL);
    name[LEAT_TITLE_LENGTH_MAX] = 0;
    const char *const good[] = {"__consumer_offsets", "1", "...", "-", name, name + 1};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        assert_int_equal(create(good[i], 1, 0), LEAT_OK);
        assert_string_equal(catalogue_title(&rig.catalogue, rig.frame.head.result)->name, good[i]);
        assert_int_equal(create(good[i], 1, 0), LEAT_EEXISTS);
    }
}

static void ct1_the_conversion_stores_what_names_meant(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS - 1);
    create_plain("t.tc.old", LEAT_CONSUMER_ENTRY_BYTES, 0);
    create_plain("t.topic-2", 0, 0);
    create_plain("t.topic-3", 0, 0);
    create_plain("t.0", 0, 0);
    create_plain("t.1", 0, 1000);
    create_plain("t.2", 0, 0);
    create_plain("t.tc.new", LEAT_CONSUMER_ENTRY_BYTES, 1000);
    create_plain("t.tc.sized", 2 * LEAT_CONSUMER_ENTRY_BYTES, 0);
    create_plain("default.lc.c", LEAT_CONSUMER_ENTRY_BYTES, 0);
    rig_raise(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_child("t.0", LEAT_LABEL_PARTITION, "t.topic-2");
    assert_child("t.tc.new", LEAT_LABEL_CONSUMER, "t.topic-2");
    assert_child("default.lc.c", LEAT_LABEL_CONSUMER, "default");
    assert_true(label_of("t.tc.old")->flags & LEAT_LABEL_UNPROVEN);
    assert_false(label_of("t.tc.new")->flags & LEAT_LABEL_UNPROVEN);
    const char *const plain[] = {"t.topic-3", "t.1", "t.2", "t.tc.sized"};
    for (size_t i = 0; i < sizeof(plain) / sizeof(plain[0]); i++)
        assert_int_equal(label_of(plain[i])->role, LEAT_LABEL_PLAIN);
}

static void ct1_a_new_topic_is_another_one(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_int_equal(create("t", 1, 0), LEAT_OK);
    const struct leat_label_row before = *label_of("t.topic-1");
    assert_int_equal(change(LEAT_TOPIC_DELETE, rig.frame.head.result, 0), LEAT_OK);
    assert_int_equal(create("t", 1, 0), LEAT_OK);
    assert_false(leat_uuid_equal(&before.uuid, &label_of("t.topic-1")->uuid));
    struct leat_catalogue_row row = small;
    const struct leat_topic_request late = {
        .operation = LEAT_TOPIC_CREATE_LOG,
        .label = {.role = LEAT_LABEL_GROUP, .parent = before.uuid},
        .title.name = "g"};
    strcpy(row.name, "g");
    assert_int_equal(rig_ask(&rig, &row, &late), LEAT_ENOLOG);
}

static void ct4_a_restored_log_has_its_uuid_and_a_new_history(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    struct leat_catalogue_row row = small;
    const struct leat_topic_request restored = {.operation = LEAT_TOPIC_CREATE_LOG,
                                                .label = {.uuid = {{9}}, .history = 7}};
    strcpy(row.name, "back");
    rig.limits.unlimited = false;
    assert_int_equal(rig_ask(&rig, &row, &restored), LEAT_EPERM);
    rig.limits.unlimited = true;
    assert_int_equal(rig_ask(&rig, &row, &restored), LEAT_OK);
    const struct leat_label_row before = *label_of("back"), other = *label_of("default");
    assert_true(leat_uuid_equal(&before.uuid, &restored.label.uuid));
    assert_int_not_equal(before.history, restored.label.history);
    assert_int_equal(change(LEAT_TOPIC_NEW_HISTORY, rig.frame.head.result, 0), LEAT_OK);
    assert_int_not_equal(label_of("back")->history, before.history);
    assert_int_equal(label_of("default")->history, other.history);
    const struct leat_catalogue_payload marking = {
        .operation = LEAT_CATALOGUE_CONFIGURE,
        .request = {{3}},
        .row = {.log_id = 1, .retention_ns = LEAT_ROW_RESTORING}};
    assert_int_equal(catalogue_apply(&rig.catalogue, &marking), LEAT_OK);
    assert_int_not_equal(label_of("default")->history, other.history);
    strcpy(row.name, "twin");
    assert_int_equal(rig_ask(&rig, &row, &restored), LEAT_EEXISTS);
}

static void cp1_a_compacted_topic_has_no_retention(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_int_equal(create("t", 1, LEAT_LABEL_COMPACTED), LEAT_OK);
    uint32_t marker = rig.frame.head.result;
    struct leat_catalogue_payload asked = {.operation = LEAT_CATALOGUE_CONFIGURE,
                                           .row = {.log_id = marker, .retention_ns = 1000000000}};
    assert_int_equal(
        rig_ask(&rig, &asked.row, &(struct leat_topic_request){.operation = LEAT_TOPIC_CONFIGURE}),
        LEAT_EINVAL);
    for (asked.row.log_id = marker + 1; asked.row.log_id <= marker + 2; asked.row.log_id++) {
        struct leat_catalogue_payload one = asked;
        assert_int_equal(
            catalogue_judge(&rig.catalogue, &rig.limits, 1, &one, rig.why, sizeof(rig.why)),
            LEAT_EINVAL);
        assert_non_null(strstr(rig.why, "compacted"));
    }
}

static void settings_of_later_releases_are_kept(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_int_equal(create("t", 1, 0), LEAT_OK);
    const struct leat_catalogue_row row = {.log_id = rig.frame.head.result};
    for (unsigned i = 0; i <= LEAT_TITLE_SETTINGS; i++) {
        const struct leat_topic_request request = {
            .operation = LEAT_TOPIC_CONFIGURE,
            .title = {.keys = {(uint16_t)(100 + i)}, .values = {i + 1}}};
        assert_int_equal(rig_ask(&rig, &row, &request),
                         i < LEAT_TITLE_SETTINGS ? LEAT_OK : LEAT_EBUDGET);
    }
    const struct leat_title_row *title = catalogue_title(&rig.catalogue, row.log_id);
    for (unsigned i = 0; i < LEAT_TITLE_SETTINGS; i++)
        assert_int_equal(leat_title_setting(title, 100 + i, 0), i + 1);
}

static void only_its_owner_changes_a_topic(void **state)
{
    (void)state;
    rig_found(&rig, LEAT_FEATURE_LEVEL_TOPICS);
    assert_int_equal(create("t", 1, 0), LEAT_OK);
    uint32_t marker = rig.frame.head.result;
    rig.limits.unlimited = false;
    rig.limits.uid = 1000;
    for (unsigned operation = LEAT_TOPIC_GROW; operation <= LEAT_TOPIC_ALLOW; operation++)
        assert_int_equal(change(operation, marker, 2), LEAT_EPERM);
    assert_int_equal(change(LEAT_TOPIC_NEW_HISTORY, marker, 0), LEAT_EPERM);
    rig.limits.disk_per_user_bytes = 1024 * RIG_MIB;
    assert_int_equal(create("mine", 1, LEAT_LABEL_COMPACTED), LEAT_EQUOTA);
    assert_non_null(strstr(rig.why, "ask an operator"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ct3_one_frame_changes_a_topic),
        cmocka_unit_test(ct3_a_refusal_changes_nothing),
        cmocka_unit_test(workers_and_the_cluster_have_limits),
        cmocka_unit_test(names_follow_kafka),
        cmocka_unit_test(ct1_the_conversion_stores_what_names_meant),
        cmocka_unit_test(ct1_a_new_topic_is_another_one),
        cmocka_unit_test(ct4_a_restored_log_has_its_uuid_and_a_new_history),
        cmocka_unit_test(cp1_a_compacted_topic_has_no_retention),
        cmocka_unit_test(settings_of_later_releases_are_kept),
        cmocka_unit_test(only_its_owner_changes_a_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
