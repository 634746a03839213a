/* SPDX-License-Identifier: Apache-2.0
 *
 * Uses every log from id 2 on, for test_many_logs.py.
 *
 *   each_log SOCKET append ROUND   appends one record that names its log and the round
 *   each_log SOCKET check ROUNDS   each log holds exactly the records of rounds 0 to ROUNDS - 1
 *
 * Prints the number of logs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/leat.h"

#define LOGS_MAX 16384u
#define LONG_NS  UINT64_C(240000000000)
#define AT_ONCE  256u

static struct leat_log_entry logs[LOGS_MAX];

static void require(int rc, const char *what, uint32_t log)
{
    if (rc >= 0)
        return;
    (void)fprintf(stderr, "%s, log %u: %s\n", what, log, leat_error_text(rc));
    exit(1);
}

static void append_each(struct leat_client *client, size_t count, uint32_t round)
{
    for (size_t started = 2, ended = 2; ended < count;) {
        struct leat_result result;
        if (started < count && started - ended < AT_ONCE) {
            const uint32_t record[] = {logs[started].log, round};
            int rc = leat_append_start(client, record[0], record, sizeof(record), LEAT_ACK_DURABLE,
                                       LONG_NS, 0, NULL);
            require(rc == LEAT_EAGAIN ? 0 : rc, "start", record[0]);
            started += rc == LEAT_OK;
            if (rc == LEAT_OK || started == ended)
                continue;
        }
        require(leat_wait(client, &result, 1, LONG_NS), "wait", 0);
        require(result.error, "append", result.log);
        require(result.offset == round ? 0 : LEAT_ECORRUPT, "offset", result.log);
        ended++;
    }
}

static void check_log(struct leat_client *client, uint32_t log, uint32_t rounds)
{
    struct leat_reader *reader;
    struct leat_record record;
    require(leat_reader_open(client, log, LEAT_FROM_START, 0, LEAT_ACK_DURABLE, &reader), "open",
            log);
    for (uint32_t round = 0; round < rounds; round++) {
        const uint32_t wanted[] = {log, round};
        require(leat_reader_wait(reader, LONG_NS, &record), "read", log);
        if (record.length != sizeof(wanted) || memcmp(record.data, wanted, sizeof(wanted)) != 0)
            require(LEAT_ECORRUPT, "another record", log);
    }
    if (leat_reader_next(reader, &record) != LEAT_EAGAIN)
        require(LEAT_ECORRUPT, "no end", log);
    leat_reader_close(reader);
}

int main(int argc, char **argv)
{
    struct leat_client *client;
    size_t count;
    if (argc != 4)
        return 2;
    uint32_t number = (uint32_t)strtoul(argv[3], NULL, 10);
    require(leat_logs_sync(argv[1]), "sync", 0);
    require(leat_logs(argv[1], logs, LOGS_MAX, &count), "list", 0);
    require(leat_attach(&(struct leat_options){.socket = argv[1]}, &client), "attach", 0);
    if (strcmp(argv[2], "append") == 0)
        append_each(client, count, number);
    for (size_t i = 2; i < count && strcmp(argv[2], "check") == 0; i++)
        check_log(client, logs[i].log, number);
    leat_detach(client);
    printf("%zu\n", count - 2);
    return 0;
}
