/* SPDX-License-Identifier: Apache-2.0
 *
 * What a pass takes of clients whose rings are full: a share each, however many there are
 * (docs/reference/configuration.md, Users and quotas).
 */
#include <sys/mman.h>

#include "../unit_test.h"
#include "rings.h"
#include "worker.h"

#define RING_BYTES  (1u << 20)
#define COMPLETIONS 16384u
#define RECORDS     COMPLETIONS

struct attached {
    struct node_rings *rings;
    struct leat_ring_client *shared;
    uint64_t taken; /* of its records, which are of a log that there is not */
};

static struct leat_config config = {.worker_count = 1, .node_count = 1};
static struct node_worker *worker;

static int setup(void **state)
{
    (void)state;
    worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker_join_parts(worker);
    worker->env.config = &config;
    worker->clients.all = calloc(NODE_CLIENTS_MAX, sizeof(worker->clients.all[0]));
    assert_non_null(worker->clients.all);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(worker->clients.all);
    free(worker);
    return 0;
}

static void fill(struct attached *client)
{
    uint8_t *records = (uint8_t *)client->shared + LEAT_RING_HEADER_BYTES;
    uint64_t extent = leat_ring_extent(0);
    assert_true(RECORDS * extent <= RING_BYTES);
    for (uint64_t i = 0; i < RECORDS; i++) {
        const struct leat_ring_record record = {
            .kind = LEAT_RING_APPEND, .level = LEAT_LEVEL_DURABLE, .log_id = 7, .sequence = i + 1};
        memcpy(records + i * extent, &record, sizeof(record));
    }
    __atomic_store_n(&client->shared->tail.value, RECORDS * extent, __ATOMIC_RELEASE);
}

static void attach(struct attached *client, uint8_t name)
{
    struct rings_descriptors descriptors;
    const struct leat_uuid id = {{name}}, instance = {{100}};
    const struct node_user user = {.uid = name, .operates = true};
    assert_int_equal(rings_make(&id, &user, &instance, RING_BYTES, COMPLETIONS, 1, false,
                                &client->rings, &descriptors),
                     LEAT_OK);
    client->shared = mmap(NULL, LEAT_RING_HEADER_BYTES + RING_BYTES, PROT_READ | PROT_WRITE,
                          MAP_SHARED, descriptors.client_region, 0);
    assert_true(client->shared != MAP_FAILED);
    close(descriptors.client_region);
    close(descriptors.node_region);
    client->taken = 0;
    assert_int_equal(clients_attach(&worker->clients, client->rings), LEAT_OK);
    fill(client);
}

static void detach(struct attached *client)
{
    munmap(client->shared, LEAT_RING_HEADER_BYTES + RING_BYTES);
    rings_free(client->rings);
}

/* The records that the last passes took of the client's ring. */
static uint64_t taken(struct attached *client)
{
    uint64_t before = client->taken;
    client->taken = worker->clients.all[client->rings->slot].taken / leat_ring_extent(0);
    return client->taken - before;
}

static void each_has_a_share(void **state)
{
    (void)state;
    static struct attached clients[20];
    for (unsigned count = 1; count <= 20; count++) {
        attach(&clients[count - 1], (uint8_t)count);
        clients_poll(&worker->clients); /* it is counted from the next pass on */
        for (unsigned i = 0; i < count; i++)
            taken(&clients[i]);
        uint64_t share = count > 1 ? NODE_PASS_RECORDS / count : NODE_ALONE_RECORDS;
        clients_poll(&worker->clients);
        for (unsigned i = 0; i < count; i++) {
            uint64_t now = taken(&clients[i]);
            assert_true(now == (share > NODE_CLIENT_RECORDS ? share : NODE_CLIENT_RECORDS) ||
                        clients[i].taken == RECORDS);
        }
        assert_true(clients[count - 1].taken < RECORDS);
    }
    while (clients_poll(&worker->clients) > 0)
        ;
    for (unsigned i = 0; i < 20; i++) {
        taken(&clients[i]);
        assert_int_equal(clients[i].taken, RECORDS); /* all get there */
        detach(&clients[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_has_a_share, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
