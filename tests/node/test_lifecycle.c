/* SPDX-License-Identifier: Apache-2.0
 *
 * The thread that makes logs, with a clock that its attempts move and a worker that the test plays:
 * which log is tried when others cannot be made.
 */
#include "../unit_test.h"
#include "lifecycle.h"
#include "pause.h"

#define LOGS       300u
#define ROUNDS     3u        /* that one may have while another had none */
#define SLOW_NS    50000000u /* that an attempt takes: all together take longer than a pause */
#define STEP_NS    1000000u  /* of a look for something to answer */
#define FIRST_MADE 2u        /* the lowest id that the catalogue makes */

static _Atomic uint64_t clock_ns = 1;
static atomic_uint attempts, tried[LOGS + NODE_LOGS_MAX + 2]; /* by log id */
static atomic_bool cured;
static uint32_t good_id; /* the only log that can be made before that */
static struct node_worker *worker;
static struct node_lifecycle *life;

/* ---- what else a node has ---- */

uint64_t __wrap_leat_clock_monotonic_ns(void);
uint64_t __wrap_leat_clock_monotonic_ns(void)
{
    return clock_ns;
}

void logger_line(struct node_logger *out, enum leat_config_severity severity, const char *format,
                 ...)
{
    (void)out, (void)severity, (void)format;
}

int node_boot_id(struct leat_uuid *ret_boot)
{
    *ret_boot = (struct leat_uuid){{1}};
    return LEAT_OK;
}

/* Two threads use these places. A log that is made, or under way, stays until the stop. */
static _Atomic(struct node_log *) unfinished[LOGS + 1];

static bool unfinished_replace(struct node_log *old, struct node_log *new)
{
    for (unsigned i = 0; i <= LOGS; i++) {
        if (atomic_compare_exchange_strong(&unfinished[i], &(struct node_log *){old}, new))
            return true;
    }
    return false;
}

struct node_log *log_new(struct log_table *table)
{
    (void)table;
    struct node_log *log = calloc(1, sizeof(*log));
    if (!unfinished_replace(NULL, log))
        abort(); /* failed creations leak their logs */
    return log;
}

void log_free(struct node_log *log)
{
    (void)unfinished_replace(log, NULL);
    free(log);
}

void log_free_other_arena(struct node_log *log)
{
    fail_msg("log %u has no reader to revoke", log->id);
}

/* Of those that cannot, the even ones have no arena, and the odd ones no room on the disk. */
static bool can_be_made(uint32_t log_id)
{
    return cured || log_id == good_id;
}

int log_prepare(struct node_log *log, struct node_worker *of, const struct leat_uuid *boot,
                const struct leat_catalogue_row *row, char *error, unsigned error_bytes)
{
    (void)log, (void)of, (void)boot, (void)error, (void)error_bytes;
    clock_ns += SLOW_NS;
    tried[row->log_id]++;
    attempts++;
    return row->log_id % 2 != 0 || can_be_made(row->log_id) ? LEAT_OK : LEAT_ENOMEM;
}

/* ---- the worker ---- */

/* Answers what there is to answer. True: it has made a log. */
static bool worker_turn(const struct node_catalogue *catalogue)
{
    struct node_command *command = node_commands_pop(&worker->commands[NODE_QUEUE_LIFECYCLE]);
    if (!command) {
        node_rest(100000);
        return false;
    }
    if (command->kind == NODE_COMMAND_CATALOGUE)
        *command->catalogue = *catalogue;
    bool creates = command->kind == NODE_COMMAND_LOG_CREATE, makes = false;
    command->error = LEAT_OK;
    if (creates && !can_be_made(command->log_id))
        command->error = LEAT_ENOSPACE;
    else
        makes = creates;
    atomic_store_explicit(&command->done, true, memory_order_release);
    return makes;
}

/* Until `count` logs were made; no log may be tried over `most` times meanwhile. The clock goes by
 * `step_ns` beside what the attempts take. */
static void make(const struct node_catalogue *catalogue, uint32_t count, unsigned most,
                 uint64_t step_ns)
{
    while (count > 0) {
        count -= worker_turn(catalogue);
        clock_ns += step_ns;
        for (uint32_t i = 0; i < catalogue->count; i++)
            assert_in_range(tried[catalogue->rows[i].log_id], 0, most);
    }
}

static void start(struct node_catalogue *catalogue, uint32_t last_id)
{
    static const struct leat_config config = {.worker_count = 1};
    for (uint32_t i = 0; i < LOGS; i++)
        catalogue->rows[i].log_id = FIRST_MADE + i;
    catalogue->rows[LOGS - 1].log_id = good_id = last_id;
    catalogue->count = LOGS;
    cured = false;
    attempts = 0;
    for (unsigned i = 0; i < sizeof(tried) / sizeof(tried[0]); i++)
        tried[i] = 0;
    worker = aligned_alloc(128, (sizeof(*worker) + 127) & ~(size_t)127);
    assert_non_null(worker);
    memset(worker, 0, sizeof(*worker));
    worker->catalogue.version = 1;
    static struct node_pause pause;
    pause.rounds = 0;
    assert_int_equal(lifecycle_start(&config, NULL, &worker, &pause, &life), LEAT_OK);
}

static void stop(void)
{
    lifecycle_stop(life);
    lifecycle_free(life);
    free(worker);
    for (unsigned i = 0; i <= LOGS; i++)
        log_free(unfinished[i]);
}

/* ---- the tests ---- */

static void one_that_can_be_made_is_made(void **state)
{
    (void)state;
    static struct node_catalogue catalogue;
    start(&catalogue, FIRST_MADE + LOGS);
    make(&catalogue, 1, ROUNDS, STEP_NS);
    assert_int_equal(tried[good_id], 1);
    stop();
}

/* What is remembered of a failure has a place by the log's id, which others share. */
static void one_with_the_place_of_one_that_fails(void **state)
{
    (void)state;
    static struct node_catalogue catalogue;
    start(&catalogue, FIRST_MADE + NODE_LOGS_MAX);
    make(&catalogue, 1, ROUNDS, STEP_NS);
    stop();
}

/* Log FIRST_MADE lacks memory, and the next log lacks room on the disk. */
static void both_kinds_of_failure_are_tried_again(void **state)
{
    (void)state;
    static struct node_catalogue catalogue;
    start(&catalogue, FIRST_MADE + LOGS);
    catalogue.count = 2;
    while (tried[FIRST_MADE + 1] <= ROUNDS) {
        worker_turn(&catalogue);
        clock_ns += SLOW_NS;
    }
    stop();
    assert_true(tried[FIRST_MADE] > 1);
}

static void all_are_made_when_the_cause_is_gone(void **state)
{
    (void)state;
    static struct node_catalogue catalogue;
    start(&catalogue, FIRST_MADE + LOGS);
    make(&catalogue, 1, ROUNDS, STEP_NS);
    while (attempts < LOGS + 10) { /* some are tried again, one after another */
        worker_turn(&catalogue);
        clock_ns += STEP_NS;
    }
    cured = true;
    make(&catalogue, 1, ROUNDS + 1, STEP_NS);  /* after the last pause */
    make(&catalogue, LOGS - 2, ROUNDS + 1, 0); /* the clock stands but for the attempts */
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_kinds_of_failure_are_tried_again),
        cmocka_unit_test(one_that_can_be_made_is_made),
        cmocka_unit_test(one_with_the_place_of_one_that_fails),
        cmocka_unit_test(all_are_made_when_the_cause_is_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
