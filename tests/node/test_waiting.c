/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules that all waiting commands share. The node follows one log, and knows no leader.
 * test_leaders.c has the status that waits for figures.
 */
#include "../unit_test.h"
#include "worker.h"

#define USER_PLACES 16u /* for trims, transfers and closes, in release 0.5.0 */

static struct node_worker *worker;
static struct node_log the_log;
static struct node_command commands[2 * NODE_OPERATIONS_MAX + 1];
static struct node_command *next_command;
static struct cut_job job;

__typeof__(worker_log) __wrap_worker_log;
struct node_log *__wrap_worker_log(const struct log_table *logs, uint32_t log_id)
{
    (void)logs, (void)log_id;
    return &the_log;
}

static int set_up(void **state)
{
    (void)state;
    static const struct leat_config config = {.node_id = 1, .worker_count = 1};
    static struct node_admin admin;
    static struct node_catalogue catalogue;
    static struct leat_arena_header header;
    worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker_join_parts(worker);
    worker->env.config = &config;
    worker->env.now_ns = 1000000000;
    worker->env.recovery = (const void *)&config; /* until it is applied, commands are parked */
    worker->requests.admin = &admin;
    worker->catalogue.committed = &catalogue;
    log_bind(&the_log, &worker->logs);
    the_log.core.leader = LEAT_CORE_NOBODY;
    the_log.arena.header = &header;
    job = (struct cut_job){
        .request = {.attempt = 1, .pause_ns = 1000000}, .pausing_count = 2, .working_count = 1};
    next_command = commands;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(worker);
    return 0;
}

static struct node_command *command_of(enum node_command_kind kind, uint32_t uid)
{
    static const struct node_user user;
    static char text[200];
    *next_command = (struct node_command){.kind = kind,
                                          .log_id = 1,
                                          .uid = uid,
                                          .user = &user,
                                          .cut = &job,
                                          .text = text,
                                          .text_bytes = sizeof(text)};
    return next_command++;
}

static int begin(enum wait_kind kind, uint32_t uid)
{
    switch (kind) {
    case WAIT_CHANGE:
        return admin_begin(&worker->requests, command_of(NODE_COMMAND_CHANGE, uid));
    case WAIT_TAIL:
        return tail_begin(&worker->requests, &the_log, command_of(NODE_COMMAND_TAIL, uid));
    case WAIT_OPERATION:
        return operate_begin(&worker->requests, &the_log, command_of(NODE_COMMAND_TRIM, uid));
    case WAIT_FETCH:
        return fetch_begin(&worker->logs, command_of(NODE_COMMAND_FETCH, uid));
    case WAIT_CUT:
        return cuts_begin(&worker->cuts, command_of(NODE_COMMAND_CUT, uid));
    default:
        return mirrors_park(worker, command_of(NODE_COMMAND_LOG, uid));
    }
}

/* The result of a command whose first pass finds `flag` set, or NODE_COMMAND_LATER. */
static int result_with(enum wait_kind kind, bool *flag)
{
    const struct node_command *command = next_command;
    assert_int_equal(begin(kind, NODE_ADMIN_OPERATOR), NODE_COMMAND_LATER);
    *flag = true;
    waits_tick(&worker->env, kind);
    *flag = false;
    if (!command->done)
        return NODE_COMMAND_LATER;
    return kind == WAIT_CUT ? job.error : command->error;
}

/* LEAT_EDEADLINE says that the outcome is unknown. */
static void expulsion_ends_every_command(void **state)
{
    (void)state;
    bool *flag = &worker->env.is_expelled;
    assert_int_equal(result_with(WAIT_CHANGE, flag), LEAT_EDEADLINE);
    assert_non_null(strstr(commands[0].text, "was removed from the cluster; the change may"));
    assert_int_equal(result_with(WAIT_OPERATION, flag), LEAT_EDEADLINE);
    assert_non_null(strstr(commands[1].text, "was removed from the cluster: the operation may"));
    assert_int_equal(result_with(WAIT_TAIL, flag), LEAT_EREMOVED);
    assert_int_equal(result_with(WAIT_FETCH, flag), LEAT_EREMOVED);
    assert_int_equal(result_with(WAIT_COPY, flag), LEAT_EREMOVED);
    assert_int_equal(result_with(WAIT_CUT, flag), LEAT_EREMOVED);
    assert_int_equal(job.pausing_count, 1); /* the other worker must not wait for this one */
}

static void a_node_that_drains_still_takes_answers(void **state)
{
    (void)state;
    for (enum wait_kind kind = 0; kind < WAIT_KINDS; kind++) {
        if (kind != WAIT_FIGURES && kind != WAIT_FETCH) /* these need a live peer */
            assert_int_equal(result_with(kind, &worker->env.draining), NODE_COMMAND_LATER);
    }
}

static void closing_ends_every_command(void **state)
{
    (void)state;
    bool *flag = &worker->env.closing;
    assert_int_equal(result_with(WAIT_CHANGE, flag), LEAT_EDEADLINE);
    assert_int_equal(result_with(WAIT_OPERATION, flag), LEAT_EDEADLINE);
    assert_int_equal(result_with(WAIT_TAIL, flag), LEAT_EAGAIN);
    assert_int_equal(result_with(WAIT_COPY, flag), LEAT_EAGAIN);
    assert_int_equal(result_with(WAIT_CUT, flag), LEAT_ECLOSED);
    /* After LEAT_ENOLOG, a backup would be told that the segment is trimmed. */
    assert_int_equal(result_with(WAIT_FETCH, flag), LEAT_ECLOSED);
}

static unsigned operations_granted_to(uint32_t uid)
{
    unsigned count = 0;
    while (begin(WAIT_OPERATION, uid) == NODE_COMMAND_LATER)
        count++;
    return count;
}

static void one_user_leaves_places_for_the_others(void **state)
{
    (void)state;
    assert_int_equal(operations_granted_to(1000), USER_PLACES);
    for (uint32_t uid = 1001; uid < 1005; uid++)
        assert_true(operations_granted_to(uid) > 0);
    assert_true(operations_granted_to(NODE_ADMIN_OPERATOR) > 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(expulsion_ends_every_command),
        TEST(a_node_that_drains_still_takes_answers),
        TEST(closing_ends_every_command),
        TEST(one_user_leaves_places_for_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
