/* SPDX-License-Identifier: Apache-2.0
 *
 * Session leases at a leader with one peer. Client n has session n, whose last frame is at 100 - n.
 */
#include "../unit_test.h"
#include "replication/leases.h"

#define CLIENTS   3u
#define SILENT_NS 50u
#define END_POS   100u

static struct leat_sessions sessions;
static struct leat_leases leases;
static struct leat_presence peer;
static struct leat_roll roll;
static uint32_t fingerprints[CLIENTS + 1];

static int setup(void **state)
{
    (void)state;
    leat_sessions_init(&sessions);
    memset(&leases, 0, sizeof(leases));
    memset(&peer, 0, sizeof(peer));
    for (uint32_t n = 1; n <= CLIENTS; n++) {
        struct leat_session_row *row = &sessions.rows[sessions.count++];
        *row = (struct leat_session_row){.session = n, .last_position = END_POS - n};
        memcpy(row->client.bytes + 12, &n, sizeof(n)); /* its uid */
        fingerprints[n] = leat_client_fingerprint(&row->client);
    }
    return 0;
}

/* `client` (0: nobody) is attached to the peer. */
static void peer_replies(uint64_t asked_ns, uint32_t client)
{
    leat_presence_take(&peer, asked_ns, 0, client != 0, &fingerprints[client], client != 0);
}

/* Client 1 is attached to the leader. */
static void scan(uint64_t now_ns)
{
    leat_roll_begin(&roll, now_ns, &fingerprints[1], 1);
    leat_roll_add(&roll, &peer, SILENT_NS);
    leat_leases_scan(&leases, &sessions, &roll, now_ns, END_POS);
}

static void only_a_missing_client_loses_its_lease(void **state)
{
    (void)state;
    for (uint64_t now_ns = 10; now_ns <= 100; now_ns += 10) {
        peer_replies(now_ns, 2);
        scan(now_ns);
    }
    assert_false(leat_lease_lapsed(&leases, 1, 0));
    assert_false(leat_lease_lapsed(&leases, 2, 0));
    assert_true(leat_lease_lapsed(&leases, 3, 90));
    assert_false(leat_lease_lapsed(&leases, 3, 91));
    peer_replies(110, 3); /* it is back */
    scan(110);
    assert_false(leat_lease_lapsed(&leases, 3, 0));
}

static void a_late_peer_holds_leases_and_a_silent_one_does_not(void **state)
{
    (void)state;
    peer_replies(10, 2);
    scan(10);
    scan(1000);
    assert_false(leat_lease_lapsed(&leases, 3, 1));
    peer.silent_ns = SILENT_NS;
    scan(1010);
    scan(1020);
    assert_true(leat_lease_lapsed(&leases, 3, 1000));
    assert_true(leat_lease_lapsed(&leases, 2, 10));
    assert_false(leat_lease_lapsed(&leases, 2, 11));
}

static void an_append_or_a_new_term_restarts_the_lease(void **state)
{
    (void)state;
    peer.silent_ns = SILENT_NS;
    scan(10);
    sessions.rows[1].last_position = END_POS;
    scan(20);
    assert_false(leat_lease_lapsed(&leases, 2, 10));
    assert_true(leat_lease_lapsed(&leases, 3, 10));
    leases.scanned_ns = 0;
    scan(30);
    assert_false(leat_lease_lapsed(&leases, 3, 10));
}

static void the_longest_missing_gives_way_first(void **state)
{
    (void)state;
    const uint32_t attached_uid = 1, missing_uid = 3;
    peer_replies(10, 3);
    scan(10);
    peer_replies(20, 0);
    scan(20);
    assert_int_equal(leat_leases_oldest(&leases, &sessions, NULL), 2);
    assert_int_equal(leat_leases_oldest(&leases, &sessions, &missing_uid), 3);
    assert_int_equal(leat_leases_oldest(&leases, &sessions, &attached_uid), 0);
    leases.scanned_ns = 0; /* a new leader goes by the last append */
    scan(30);
    assert_int_equal(leat_leases_oldest(&leases, &sessions, NULL), 3);
}

static void only_a_whole_and_newer_list_counts(void **state)
{
    (void)state;
    peer_replies(10, 2);
    peer.silent_ns = 7;
    leat_presence_take(&peer, 20, 0, 3, &fingerprints[1], 1);
    leat_presence_take(&peer, 20, 2, 3, &fingerprints[3], 1); /* a part was lost */
    leat_presence_take(&peer, 30, 1, 3, &fingerprints[2], 2); /* of another reply */
    peer_replies(5, 0);
    assert_true(peer.asked_ns == 10 && peer.count == 1 && peer.silent_ns == 7);
    leat_presence_take(&peer, 40, 0, 3, &fingerprints[1], 2);
    leat_presence_take(&peer, 40, 2, 3, &fingerprints[3], 1);
    assert_true(peer.asked_ns == 40 && peer.count == 3 && peer.silent_ns == 0);
    assert_memory_equal(peer.fingerprints, &fingerprints[1], 3 * sizeof(fingerprints[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_a_missing_client_loses_its_lease, setup),
        cmocka_unit_test_setup(a_late_peer_holds_leases_and_a_silent_one_does_not, setup),
        cmocka_unit_test_setup(an_append_or_a_new_term_restarts_the_lease, setup),
        cmocka_unit_test_setup(the_longest_missing_gives_way_first, setup),
        cmocka_unit_test_setup(only_a_whole_and_newer_list_counts, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
