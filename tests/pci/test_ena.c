/* SPDX-License-Identifier: Apache-2.0
 *
 * A port on DPDK's ena driver and a model of the card (ena_model.h): start, reset and failover.
 */
#include <stdio.h>
#include <unistd.h>

#include "../unit_test.h"
#include "base/system/now.h"
#include "dataplane/port.h"
#include "ena_model.h"

#define PATIENCE_NS 30000000000u
#define FRAMES      2500u /* more than two laps of a ring */

static struct ena_card *const first = &ena_cards[0];
static struct ena_card *const backup = &ena_cards[1];
static struct leat_port *port;
static const struct leat_port_counters *counters;

static struct leat_port_config config = {
    .kind = LEAT_PORT_PCI,
    .node_id = 1,
    .ipv4 = 0x0a4d0001,
    .udp_port_base = 7400,
    .mtu_bytes = 9000,
    .peer_count = 1,
    .peers = {{.node_id = 2, .ipv4 = 0x0a4d0002, .mac = {2, 0, 0, 0, 0, 9}}},
};

/* A worker's pass, which sends datagrams of the full MTU. */
static void pass(uint64_t deadline_ns, const char *awaited)
{
    static const char datagram[LEAT_PORT_MTU_MAX];
    struct leat_packet packets[LEAT_PORT_BURST_MAX];
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    if (now_ns > deadline_ns)
        fail_msg("never true: %s", awaited);
    assert_int_equal(leat_port_receive(port, now_ns, packets, LEAT_PORT_BURST_MAX), 0);
    for (unsigned i = 0; i < LEAT_PORT_BURST_MAX && !leat_port_is_full(port, 0); i++)
        (void)leat_port_send(port, 0, 0, datagram, leat_port_datagram_bytes_max(port, 0), NULL, 0,
                             LEAT_PORT_NO_ARENA, 0);
    leat_port_flush(port);
    usleep(5000);
}

#define UNTIL(condition)                                                                           \
    for (uint64_t deadline_ns = leat_now_ns(CLOCK_MONOTONIC) + PATIENCE_NS; !(condition);)         \
    pass(deadline_ns, #condition)

static void expect_frames(const struct ena_card *card)
{
    unsigned goal = card->frames + FRAMES;
    UNTIL(card->frames >= goal);
}

static void open_port(bool has_link, bool has_backup)
{
    char error[512];
    first->has_link = has_link;
    backup->has_link = true;
    config.backup = has_backup ? backup->address : NULL;
    if (leat_port_open(&config, &port, error, sizeof(error)) != 0)
        fail_msg("%s", error);
    counters = leat_port_counters(port);
}

static int close_port(void **state)
{
    (void)state;
    if (port != NULL)
        leat_port_close(port);
    port = NULL;
    return 0;
}

static void the_card_sends_jumbo_frames_and_is_watched(void **state)
{
    (void)state;
    open_port(true, false);
    expect_frames(first);
    unsigned goal = first->statistics + 3;
    UNTIL(first->statistics >= goal);
    first->has_link = false;
    UNTIL(counters->link_down == 1);
    assert_int_equal(counters->device_resets, 0);
}

static void an_offloaded_frame_has_the_df_bit_in_its_descriptor(void **state)
{
    (void)state;
    first->offers_checksums = true;
    open_port(true, false);
    first->offers_checksums = false;
    UNTIL(first->offloaded > 0);
    assert_int_equal(first->wrong_df_bits, 0);
}

static void a_card_that_stops_sending_is_reset(void **state)
{
    (void)state;
    open_port(true, false);
    first->is_hung = true;
    UNTIL(counters->device_resets == 1);
    expect_frames(first);
    assert_int_equal(counters->device_resets, 1);
}

/* The driver's watchdog waits for three seconds, in which the card sends at most fifteen. */
static void a_card_without_keep_alives_is_reset(void **state)
{
    (void)state;
    open_port(true, false);
    first->is_mute = true;
    UNTIL(counters->device_resets == 1);
    unsigned goal = first->keep_alives + 22;
    UNTIL(first->keep_alives >= goal);
    assert_int_equal(counters->device_resets, 1);
    first->is_mute = true;
    UNTIL(counters->device_resets == 2);
}

static void the_backup_replaces_a_hung_card_and_not_a_late_one(void **state)
{
    (void)state;
    open_port(false, true);
    UNTIL(counters->link_up == 1);
    first->has_link = true;
    expect_frames(first);
    assert_int_equal(counters->failovers, 0);
    first->is_hung = true;
    expect_frames(backup);
    UNTIL(counters->device_resets == 1 && counters->link_up == 3);
    assert_int_equal(counters->failovers, 1);
}

static void the_backup_replaces_a_card_that_never_has_a_link(void **state)
{
    (void)state;
    open_port(false, true);
    expect_frames(backup);
    assert_int_equal(counters->device_resets, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_card_sends_jumbo_frames_and_is_watched, close_port),
        cmocka_unit_test_teardown(an_offloaded_frame_has_the_df_bit_in_its_descriptor, close_port),
        cmocka_unit_test_teardown(a_card_that_stops_sending_is_reset, close_port),
        cmocka_unit_test_teardown(a_card_without_keep_alives_is_reset, close_port),
        cmocka_unit_test_teardown(the_backup_replaces_a_hung_card_and_not_a_late_one, close_port),
        cmocka_unit_test_teardown(the_backup_replaces_a_card_that_never_has_a_link, close_port),
    };
    char error[512];
    int failed = 1;
    config.interface = first->address;
    config.backup = backup->address;
    struct leat_dataplane_config dataplane = {.pci = true,
                                              .memory_mib = leat_port_memory_mib(&config)};
    ena_model_begin();
    if (leat_dataplane_start(&dataplane, error, sizeof(error)) == 0)
        failed = cmocka_run_group_tests(tests, NULL, NULL);
    else
        (void)fprintf(stderr, "%s\n", error);
    leat_dataplane_stop();
    ena_model_end();
    return failed;
}
