/* SPDX-License-Identifier: Apache-2.0
 *
 * Spools whose stderr is a pipe that the test reads, or does not read.
 */
#include <fcntl.h>
#include <stdatomic.h>

#include "../unit_test.h"
#include "base/system/spool.h"

#define LINES 10000u /* more than the pipe and the ring hold */

static int ends[2], own_stderr;
static atomic_uint diverted;
static char last_diverted[128];

static int pipe_begin(void **state)
{
    (void)state;
    diverted = 0;
    own_stderr = dup(STDERR_FILENO);
    return pipe(ends) != 0 || dup2(ends[1], STDERR_FILENO) < 0;
}

static int pipe_end(void **state)
{
    (void)state;
    return dup2(own_stderr, STDERR_FILENO) < 0 || close(own_stderr) || close(ends[1]) ||
           close(ends[0]);
}

static void divert(void *context, const char *line, size_t bytes)
{
    (void)context;
    (void)snprintf(last_diverted, sizeof(last_diverted), "%.*s", (int)bytes, line);
    diverted++;
}

static struct leat_spool *started(const char *path, leat_spool_fallback *fallback)
{
    struct leat_spool *spool = leat_spool_open(path, fallback, NULL);
    assert_non_null(spool);
    assert_true(leat_spool_start(spool));
    return spool;
}

static void each_line_is_written_in_order_or_counted(void **state)
{
    (void)state;
    char line[128];
    struct leat_spool *spool = started(NULL, NULL);
    for (unsigned i = 1; i <= LINES; i++)
        leat_spool_put(spool, line, (size_t)snprintf(line, sizeof(line), "%099u\n", i));
    FILE *reader = fdopen(dup(ends[0]), "r");
    unsigned long written = 0, lost = 0, last = 0;
    while (written + lost < LINES) {
        assert_non_null(fgets(line, sizeof(line), reader));
        if (strstr(line, " lines were lost)\n")) {
            lost += strtoul(line + 1, NULL, 10);
            continue;
        }
        assert_int_equal(strlen(line), 100);
        assert_true(strtoul(line, NULL, 10) > last);
        last = strtoul(line, NULL, 10);
        written++;
    }
    assert_int_equal(written + lost, LINES);
    assert_true(lost > 0 && written >= LEAT_SPOOL_BYTES / 102);
    assert_int_equal(fclose(reader), 0);
    leat_spool_close(spool);
}

static void the_fallback_gets_the_line_whose_write_hangs(void **state)
{
    (void)state;
    char page[4096] = "";
    assert_int_equal(fcntl(ends[1], F_SETPIPE_SZ, sizeof(page)), sizeof(page));
    assert_int_equal(write(ends[1], page, sizeof(page)), sizeof(page));
    struct leat_spool *spool = started(NULL, divert);
    leat_spool_put(spool, "one\n", 4);
    for (; diverted == 0; usleep(10000))
        leat_spool_tick(spool);
    assert_string_equal(last_diverted, "one\n");
    leat_spool_put(spool, "two\n", 4);
    assert_string_equal(last_diverted, "two\n");
    assert_false(leat_spool_drain(spool));
    assert_int_equal(diverted, 2);

    FILE *reader = fdopen(dup(ends[0]), "r");
    assert_int_equal(fread(page, 1, sizeof(page), reader), sizeof(page));
    assert_int_equal(fread(page, 1, 8, reader), 8);
    assert_memory_equal(page, "one\ntwo\n", 8);
    assert_int_equal(fclose(reader), 0);
    leat_spool_close(spool);
}

static void the_fallback_gets_a_line_that_cannot_be_written(void **state)
{
    (void)state;
    struct leat_spool *spool = started("/dev/full", divert);
    leat_spool_put(spool, "one\n", 4);
    leat_spool_close(spool);
    assert_int_equal(diverted, 1);
    assert_string_equal(last_diverted, "one\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_line_is_written_in_order_or_counted, pipe_begin,
                                        pipe_end),
        cmocka_unit_test_setup_teardown(the_fallback_gets_the_line_whose_write_hangs, pipe_begin,
                                        pipe_end),
        cmocka_unit_test_setup_teardown(the_fallback_gets_a_line_that_cannot_be_written, pipe_begin,
                                        pipe_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
