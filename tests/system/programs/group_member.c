/* SPDX-License-Identifier: Apache-2.0
 *
 * group_member INPUT OUTPUT GROUP LEASE_MS: copies a topic to a log by transactions, until it is
 * killed. Each copy is "PARTITION OFFSET VALUE".
 */
#include <inttypes.h>
#include <leat/leat.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define TIMEOUT_NS  UINT64_C(5000000000)
#define TXN_RECORDS 20

static int copy_some(struct leat_client *client, struct leat_group *group, uint32_t output)
{
    struct leat_record record;
    struct leat_result result;
    uint32_t partition;
    int rc = leat_group_wait(group, TIMEOUT_NS, &record, &partition);
    if (rc == LEAT_OK)
        rc = leat_txn_begin(client);
    for (int count = 1; rc == LEAT_OK; count++) {
        char copy[128];
        int length =
            snprintf(copy, sizeof(copy), "%" PRIu32 " %" PRIu64 " %.*s", partition, record.offset,
                     record.length < 64 ? (int)record.length : 64, (const char *)record.data);
        rc = leat_txn_add(client, output, copy, (size_t)length);
        if (rc != LEAT_OK)
            break;
        rc = count < TXN_RECORDS ? leat_group_next(group, &record, &partition) : LEAT_EAGAIN;
        if (rc == LEAT_EAGAIN)
            return leat_group_commit_txn(group, TIMEOUT_NS, &result);
    }
    leat_txn_abort(client);
    leat_group_rewind(group);
    return rc;
}

int main(int argc, char **argv)
{
    struct leat_group_options options = {.size = sizeof(options), .from = LEAT_FROM_START};
    struct leat_client *client = NULL;
    struct leat_topic *topic = NULL;
    struct leat_group *group = NULL;
    char why[256] = "";
    if (argc != 5)
        return 2;
    options.lease_ns = strtoull(argv[4], NULL, 10) * 1000000;
    int rc = leat_attach(&(struct leat_options){0}, &client);
    if (rc == LEAT_OK)
        rc = leat_topic_open(client, argv[1], &topic);
    if (rc == LEAT_OK)
        rc = leat_group_join(topic, argv[3], &options, 12 * TIMEOUT_NS, &group, why, sizeof(why));
    while (group && rc != LEAT_ETRIMMED && rc != LEAT_ECORRUPT && rc != LEAT_EINVAL) {
        rc = copy_some(client, group, (uint32_t)strtoul(argv[2], NULL, 10));
        if (rc != LEAT_OK)
            nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    fprintf(stderr, "group_member: %s %s\n", leat_error_name(rc), why);
    return group ? 3 : 1;
}
