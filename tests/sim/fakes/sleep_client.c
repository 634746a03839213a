/* SPDX-License-Identifier: Apache-2.0
 *
 * The clients' side of sleep.h, and the checks of WK3 and BU4.
 */
#include "read/reader_private.h"
#include "sleep.h"

void sleep_check_client(void)
{
    const struct leat_client *client = sim_current->sleep.client;
    const struct leat_reader *reader = sim_current->sleep.reader;
    /* A node that ends between a pass and its doorbells wakes nobody. */
    if (!client || client->state != CLIENT_UP || client_node_is_gone(client))
        return;
    if (client->rings.shared->burst.value != 0)
        world_fail("BU4", "a client sleeps while its burst is open");
    if (!reader && client->rings.answers->completion_tail.value != client->rings.completion_head)
        world_fail("WK3", "a client sleeps while a result waits");
    if (reader && reader->placed && reader_commit(reader) > reader->chain.position)
        world_fail("WK3", "a reader of log %u sleeps while a record waits", reader->log_id);
}

int sleep_wait(struct leat_client *client, struct leat_result *results, unsigned max,
               uint64_t timeout_ns)
{
    sim_current->sleep.client = client;
    int count = leat_wait(client, results, max, timeout_ns);
    sim_current->sleep.client = NULL;
    return count;
}

int sleep_reader_wait(struct leat_reader *reader, uint64_t timeout_ns, struct leat_record *record)
{
    sim_current->sleep.client = reader->client;
    sim_current->sleep.reader = reader;
    int rc = leat_reader_wait(reader, timeout_ns, record);
    sim_current->sleep.client = NULL;
    sim_current->sleep.reader = NULL;
    return rc;
}
