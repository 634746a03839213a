/* SPDX-License-Identifier: Apache-2.0
 *
 * The native stage of pipeline.py: a member of a group that reads the topic "input" until it is
 * killed. With its offsets, it commits three records "PARTITION OFFSET VALUE" for each input:
 *
 *   to "archive"  with padding, so that segments reach the object store
 *   to "table"    under the key VALUE, which no compaction may drop
 *   to "table"    with padding under the key "last", so that compactions trim
 */
#include <inttypes.h>
#include <leat/leat.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define TIMEOUT_NS   UINT64_C(5000000000)
#define LEASE_NS     UINT64_C(1500000000)
#define TXN_INPUTS   8
#define PADDED_BYTES 8192

struct stage {
    struct leat_client *client;
    struct leat_topic *input, *archive, *table;
    struct leat_group *group;
};

static int put(const struct stage *stage, struct leat_topic *topic, const char *key,
               const char *value, size_t bytes)
{
    const struct leat_message message = {
        .key = key, .key_length = strlen(key), .value = value, .value_length = bytes};
    return leat_txn_add_message(stage->client, leat_topic_route(topic, &message), &message);
}

static int process(const struct stage *stage, const struct leat_record *record, uint32_t partition)
{
    char key[64], value[PADDED_BYTES];
    (void)snprintf(key, sizeof(key), "%.*s", (int)record->length, (const char *)record->data);
    size_t length = (size_t)snprintf(value, sizeof(value), "%" PRIu32 " %" PRIu64 " %s\n",
                                     partition, record->offset, key);
    int rc = put(stage, stage->table, key, value, length);
    memset(value + length - 1, ' ', sizeof(value) - length);
    value[sizeof(value) - 1] = '\n';
    if (rc == LEAT_OK)
        rc = put(stage, stage->table, "last", value, sizeof(value));
    return rc == LEAT_OK ? put(stage, stage->archive, key, value, sizeof(value)) : rc;
}

static int process_some(const struct stage *stage)
{
    struct leat_record record;
    struct leat_result result;
    uint32_t partition;
    (void)leat_topic_refresh(stage->archive); /* a commit meets any error too */
    (void)leat_topic_refresh(stage->table);
    int rc = leat_group_wait(stage->group, TIMEOUT_NS, &record, &partition);
    if (rc == LEAT_OK)
        rc = leat_txn_begin(stage->client);
    for (int count = 1; rc == LEAT_OK && (rc = process(stage, &record, partition)) == LEAT_OK;
         count++) {
        rc = count < TXN_INPUTS ? leat_group_next(stage->group, &record, &partition) : LEAT_EAGAIN;
        if (rc == LEAT_EAGAIN)
            return leat_group_commit_txn(stage->group, TIMEOUT_NS, &result);
    }
    leat_txn_abort(stage->client);
    leat_group_rewind(stage->group);
    return rc;
}

int main(void)
{
    const struct leat_group_options options = {
        .size = sizeof(options), .from = LEAT_FROM_START, .lease_ns = LEASE_NS};
    struct stage stage = {0};
    char why[256] = "";
    int rc = leat_attach(&(struct leat_options){0}, &stage.client);
    if (rc == LEAT_OK)
        rc = leat_topic_open(stage.client, "input", &stage.input);
    if (rc == LEAT_OK)
        rc = leat_topic_open(stage.client, "archive", &stage.archive);
    if (rc == LEAT_OK)
        rc = leat_topic_open(stage.client, "table", &stage.table);
    if (rc == LEAT_OK)
        rc = leat_group_join(stage.input, "stage", &options, 12 * TIMEOUT_NS, &stage.group, why,
                             sizeof(why));
    if (stage.group)
        (void)fputs("joined\n", stderr);
    while (stage.group && rc != LEAT_ETRIMMED && rc != LEAT_ECORRUPT && rc != LEAT_EINVAL &&
           rc != LEAT_ETOOBIG) {
        rc = process_some(&stage);
        if (rc != LEAT_OK)
            nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    }
    (void)fprintf(stderr, "%s %s\n", leat_error_name(rc), why);
    return 1;
}
