/* SPDX-License-Identifier: Apache-2.0
 *
 * A damaged segment waits for its repair as long as the log has another replica.
 */
#include "../unit_test.h"
#include "worker.h"

#define SELF 3u

static struct node_worker *worker;
static struct node_log *the_log;
static char said[256];
static unsigned begun, damaged_segments;
static int begin_result;

void __wrap_logger_line(struct node_logger *out, enum leat_config_severity severity,
                        const char *format, ...);
void __wrap_logger_line(struct node_logger *out, enum leat_config_severity severity,
                        const char *format, ...)
{
    va_list arguments;
    (void)out, (void)severity;
    va_start(arguments, format);
    (void)vsnprintf(said, sizeof(said), format, arguments);
    va_end(arguments);
}

bool __wrap_leat_storage_segment_is_missing(const struct leat_storage *storage, uint32_t index,
                                            uint64_t base_pos, char *path, unsigned path_bytes);
bool __wrap_leat_storage_segment_is_missing(const struct leat_storage *storage, uint32_t index,
                                            uint64_t base_pos, char *path, unsigned path_bytes)
{
    (void)storage, (void)index, (void)base_pos, (void)path_bytes;
    path[0] = 0;
    return false;
}

int __wrap_leat_storage_repair_begin(struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos);
int __wrap_leat_storage_repair_begin(struct leat_storage *storage, uint32_t index,
                                     uint64_t base_pos)
{
    (void)storage, (void)index, (void)base_pos;
    begun++;
    return begin_result;
}

__typeof__(leat_storage_damaged_segments) __wrap_leat_storage_damaged_segments;
uint32_t __wrap_leat_storage_damaged_segments(const struct leat_storage *storage, uint32_t index)
{
    (void)storage, (void)index;
    return damaged_segments;
}

struct node_log *__wrap_worker_log(const struct log_table *logs, uint32_t log_id);
struct node_log *__wrap_worker_log(const struct log_table *logs, uint32_t log_id)
{
    (void)logs, (void)log_id;
    return the_log;
}

__typeof__(leat_storage_repair_abandon) __wrap_leat_storage_repair_abandon;
void __wrap_leat_storage_repair_abandon(struct leat_storage *storage, uint32_t index)
{
    (void)storage, (void)index;
}

/* The node knows no peer. The log's second replica is on `other`; 0: it has only one. */
static void find_damage(uint32_t other)
{
    static const struct leat_config config = {.node_id = SELF};
    worker = calloc(1, sizeof(*worker));
    the_log = calloc(1, sizeof(*the_log));
    assert_true(worker && the_log);
    worker_join_parts(worker);
    log_bind(the_log, &worker->logs);
    worker->env.config = &config;
    the_log->shape.segment_bytes = LEAT_SEGMENT_BYTES_MIN;
    the_log->group.config = (struct leat_log_config){
        .count = other != 0 ? 2 : 1, .replicas = {{.node_id = SELF}, {.node_id = other}}};
    begun = 0;
    begin_result = LEAT_EAGAIN;
    damaged_segments = 1;
    repair_note(the_log, 4096, 8192);
    repair_tick(&worker->logs);
}

static int teardown(void **state)
{
    (void)state;
    free(the_log);
    free(worker);
    return 0;
}

static void a_replica_on_an_unknown_node_is_waited_for(void **state)
{
    (void)state;
    find_damage(7);
    assert_non_null(strstr(said, "repairing it from peers"));
    assert_int_equal(begun, 1);
    assert_int_equal(worker->logs.repair.count, 1);
}

static void the_only_replica_waits_for_another(void **state)
{
    (void)state;
    find_damage(0);
    assert_non_null(strstr(said, "no peer has a copy"));
    assert_int_equal(begun, 0);
    assert_int_equal(worker->logs.repair.pause_until_ns, UINT64_MAX); /* the worker may sleep */

    the_log->group.config.replicas[the_log->group.config.count++].node_id = 7;
    repair_tick(&worker->logs);
    assert_int_equal(begun, 1);
}

static unsigned queued_after_pause(void)
{
    worker->env.now_ns = worker->logs.repair.pause_until_ns;
    repair_tick(&worker->logs);
    return worker->logs.repair.count;
}

static void the_last_segment_waits_until_it_is_sealed(void **state)
{
    (void)state;
    find_damage(7);
    begin_result = LEAT_EINVAL;
    assert_int_equal(queued_after_pause(), 1);
    assert_int_equal(queued_after_pause(), 1);
    assert_int_equal(begun, 3);

    damaged_segments = 0; /* the copy was deleted, and made anew */
    assert_int_equal(queued_after_pause(), 0);
}

/* PR7 */
static void a_bad_copy_is_followed_by_the_next_peers(void **state)
{
    (void)state;
    find_damage(7);
    worker->peers.count = 2;
    for (unsigned asked = 1; asked <= 2; asked++) {
        worker->logs.repair.asking = true;
        repair_done(the_log, 0, LEAT_ECHAIN);
        assert_int_equal(worker->logs.repair.peer, asked % 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_replica_on_an_unknown_node_is_waited_for, teardown),
        cmocka_unit_test_teardown(the_only_replica_waits_for_another, teardown),
        cmocka_unit_test_teardown(the_last_segment_waits_until_it_is_sealed, teardown),
        cmocka_unit_test_teardown(a_bad_copy_is_followed_by_the_next_peers, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
