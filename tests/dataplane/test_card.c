/* SPDX-License-Identifier: Apache-2.0
 *
 * The default arguments of a card's driver, for cards in a made-up sysfs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../unit_test.h"
#include "card.h"

#define ADDRESS    "ffff:3b:00.0"
#define ROOM_BYTES 64u
#define INTEL      0x8086u
#define SOLARFLARE 0x1924u
#define E810       0x159bu
#define X2522      0x0b03u

static char sysfs[] = "/tmp/leat-card-XXXXXX";

static void write_id(const char *path, unsigned id)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fprintf(file, "%#06x\n", id) > 0);
    assert_int_equal(fclose(file), 0);
}

static void expect(unsigned vendor, unsigned device, const char *given, size_t bytes,
                   const char *expected)
{
    char arguments[ROOM_BYTES];
    write_id(ADDRESS "/vendor", vendor);
    write_id(ADDRESS "/device", device);
    (void)snprintf(arguments, sizeof(arguments), "%s", given);
    card_add_default(ADDRESS, arguments, bytes);
    assert_string_equal(arguments, expected);
}

static void a_card_gets_only_the_key_of_its_own_driver(void **state)
{
    (void)state;
    expect(INTEL, E810, "", ROOM_BYTES, "rx_low_latency=1");
    expect(SOLARFLARE, X2522, "", ROOM_BYTES, "perf_profile=low-latency");
    expect(INTEL, 0x1889, "", ROOM_BYTES, ""); /* the E810's virtual function */
    expect(INTEL, 0x1572, "", ROOM_BYTES, ""); /* X710 */
    expect(CARD_VENDOR_MELLANOX, E810, "", ROOM_BYTES, "");
}

static void the_default_follows_other_arguments(void **state)
{
    (void)state;
    expect(INTEL, E810, "a=1", ROOM_BYTES, "a=1,rx_low_latency=1");
    expect(INTEL, E810, "a=1,", ROOM_BYTES, "a=1,rx_low_latency=1");
    expect(INTEL, E810, "rx_low_latency_x=0", ROOM_BYTES, "rx_low_latency_x=0,rx_low_latency=1");
}

static void the_default_yields_to_the_same_key(void **state)
{
    (void)state;
    expect(INTEL, E810, "rx_low_latency=0", ROOM_BYTES, "rx_low_latency=0");
    expect(SOLARFLARE, X2522, "a=1,perf_profile=auto", ROOM_BYTES, "a=1,perf_profile=auto");
}

static void a_default_that_does_not_fit_is_left_out(void **state)
{
    (void)state;
    expect(INTEL, E810, "a=1", sizeof("a=1,rx_low_latency=1"), "a=1,rx_low_latency=1");
    expect(INTEL, E810, "a=1", sizeof("a=1,rx_low_latency=1") - 1, "a=1");
}

static int make_sysfs(void **state)
{
    (void)state;
    return mkdtemp(sysfs) == NULL || setenv("SYSFS_PCI_DEVICES", sysfs, 1) != 0 ||
           chdir(sysfs) != 0 || mkdir(ADDRESS, 0700) != 0;
}

static int remove_sysfs(void **state)
{
    (void)state;
    return unlink(ADDRESS "/vendor") != 0 || unlink(ADDRESS "/device") != 0 ||
           rmdir(ADDRESS) != 0 || chdir("/") != 0 || rmdir(sysfs) != 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_card_gets_only_the_key_of_its_own_driver),
        cmocka_unit_test(the_default_follows_other_arguments),
        cmocka_unit_test(the_default_yields_to_the_same_key),
        cmocka_unit_test(a_default_that_does_not_fit_is_left_out),
    };
    return cmocka_run_group_tests(tests, make_sysfs, remove_sysfs);
}
