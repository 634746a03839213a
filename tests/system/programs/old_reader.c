/* SPDX-License-Identifier: Apache-2.0
 *
 * A reader that is compiled against the headers of release b7d519a. Usage: old_reader SOCKET LOG
 * It prints the offset and the data of each record up to the log's tail.
 */
#include <inttypes.h>
#include <leat/leat.h>
#include <stdio.h>
#include <stdlib.h>

#ifdef LEAT_TXN_LOGS
#error "these are not the release's headers"
#endif

int main(int argc, char **argv)
{
    struct leat_client *client = NULL;
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t position = 0;
    uint64_t end = 0;
    if (argc != 3)
        return 2;
    uint32_t log = (uint32_t)strtoul(argv[2], NULL, 10);
    int rc = leat_attach(&(struct leat_options){.socket = argv[1]}, &client);
    if (rc == LEAT_OK)
        rc = leat_tail(client, log, LEAT_ACK_DURABLE, &position, &end);
    if (rc == LEAT_OK)
        rc = leat_reader_open(client, log, LEAT_FROM_START, 0, LEAT_ACK_REPLICATED, &reader);
    while (rc == LEAT_OK && leat_reader_offset(reader) < end) {
        rc = leat_reader_wait(reader, 30000000000ull, &record);
        if (rc == LEAT_OK)
            printf("%" PRIu64 " %.*s\n", record.offset, (int)record.length,
                   (const char *)record.data);
    }
    if (rc != LEAT_OK)
        (void)fprintf(stderr, "old_reader: %s\n", leat_error_text(rc));
    leat_reader_close(reader);
    leat_detach(client);
    return rc != LEAT_OK;
}
