/* SPDX-License-Identifier: Apache-2.0
 *
 * What leat top shows when its node hangs, is down or restarts. The collector runs on its thread.
 * This test is its clock, its node, and the rest of the model, and lets it make one refresh at a
 * time. A snapshot is only the number of the status that it was made of.
 */
#include <semaphore.h>
#include <stdatomic.h>

#include "../unit_test.h"
#include "node/health_compaction.h"
#include "health/health.h"
#include "top/top.h"

static _Atomic uint64_t now_ns = 1000 * SECOND;
static sem_t stands, goes_on;
static struct {
    bool hangs;
    int error;
    unsigned incarnation, statuses;
    uint64_t readers_ns; /* that the readers take, once */
} node = {.incarnation = 1};
static unsigned forgotten; /* times that all samples were dropped */

static void stand(void)
{
    sem_post(&stands);
    sem_wait(&goes_on);
}

/* Until the collector pauses or hangs again. */
static void go_on(void)
{
    sem_post(&goes_on);
    sem_wait(&stands);
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    uint64_t ns = now_ns;
    (void)clock;
    *ret_time = (struct timespec){(time_t)(ns / SECOND), (long)(ns % SECOND)};
    return 0;
}

int __wrap_nanosleep(const struct timespec *pause, struct timespec *left);
int __wrap_nanosleep(const struct timespec *pause, struct timespec *left)
{
    (void)left;
    stand();
    now_ns += (uint64_t)pause->tv_sec * SECOND + (uint64_t)pause->tv_nsec;
    return 0;
}

/* ---- the node ---- */

int leat_logs_version(const char *socket, uint64_t *ret_catalogue, uint64_t *ret_leaders)
{
    (void)socket, (void)ret_leaders;
    if (node.hangs)
        stand();
    *ret_catalogue = 1;
    return node.error;
}

int cli_view_read(const char *socket, cJSON **ret_view)
{
    (void)socket;
    *ret_view = cJSON_CreateObject();
    return LEAT_OK;
}

int leat_json_ask(int (*ask)(const char *, char **), const char *socket, cJSON **root)
{
    (void)ask, (void)socket;
    *root = cJSON_CreateObject();
    cJSON_AddNumberToObject(*root, "incarnation", node.incarnation);
    cJSON_AddNumberToObject(*root, "number", ++node.statuses);
    return LEAT_OK;
}

/* ---- the rest of the model ---- */

void top_readers_ask(struct top_model *model, const cJSON *report)
{
    (void)model, (void)report;
    now_ns += node.readers_ns;
    node.readers_ns = 0;
}

void top_figures_forget(struct top_model *model)
{
    (void)model;
    forgotten++;
}

cJSON *top_snapshot(struct top_model *model, const cJSON *view, const cJSON *status,
                    const cJSON *report)
{
    (void)model, (void)view, (void)report;
    return cJSON_CreateNumber((double)cli_json_number(status, "number"));
}

void top_standby_add(cJSON *snapshot, const struct sockaddr_storage *address)
{
    (void)snapshot, (void)address;
    fail_msg("no test has a standby");
}

cJSON *top_snapshot_failed(const struct top_model *model, const char *why)
{
    (void)model;
    return cJSON_CreateString(why);
}

uint64_t cli_json_number(const cJSON *object, const char *name)
{
    return (uint64_t)cJSON_GetNumberValue(cJSON_GetObjectItem(object, name));
}

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* clang-format off */
/* NOLINTBEGIN(misc-unused-parameters,readability-non-const-parameter) */
int client_status_with_leaders(const char *socket, char **ret_json) { return LEAT_OK; }
const char *leat_error_text(int error) { return "failed"; }
bool cli_view_is_outdated(const cJSON *view) { return false; }
const cJSON *cli_view_logs(const cJSON *view) { return NULL; }
cJSON *health_judge(const cJSON *view) { return cJSON_CreateObject(); }
void cli_compaction_health(const struct cli_common *common, const cJSON *view, cJSON *report) {}
int top_table_read(struct top_table *table, const char *socket) { return LEAT_OK; }
struct top_log *top_table_log(const struct top_table *table, uint64_t id) { return NULL; }
void top_figures_take(struct top_model *model, const cJSON *view, const cJSON *status) {}
void top_history_add(struct top_model *model) {}
/* NOLINTEND(misc-unused-parameters,readability-non-const-parameter) */
/* clang-format on */

/* ---- the tests ---- */

/* NULL: the newest status. Returns the serial number, by which a view knows that it must draw. */
static uint64_t expect_shown(const char *error)
{
    uint64_t serial;
    const cJSON *snapshot = top_latest_hold(&serial);
    bool is_right = error ? cJSON_IsString(snapshot) && strcmp(snapshot->valuestring, error) == 0
                          : cJSON_IsNumber(snapshot) && snapshot->valueint == (int)node.statuses;
    top_latest_release();
    assert_true(is_right);
    return serial;
}

static int collector_start(void **state)
{
    static const struct cli_common common;
    static struct top_model model;
    (void)state;
    sem_init(&stands, 0, 0);
    sem_init(&goes_on, 0, 0);
    top_model_init(&model, &common, SECOND);
    return top_collector_start(&model) ? sem_wait(&stands) : -1;
}

static int all_is_well(void **state)
{
    (void)state;
    node.hangs = false;
    node.error = LEAT_OK;
    go_on();
    forgotten = 0;
    return 0;
}

static void a_hung_node_does_not_leave_its_last_figures(void **state)
{
    (void)state;
    node.hangs = true;
    go_on();
    now_ns += SECOND;
    uint64_t serial = expect_shown(NULL);
    now_ns += 3 * SECOND;
    assert_int_not_equal(expect_shown("waiting for the node's answer"), serial);
    go_on();
    expect_shown(NULL);
    assert_int_equal(forgotten, 1); /* it may not have heard its leaders yet */
}

static void a_node_that_is_down_is_shown_at_once(void **state)
{
    (void)state;
    node.error = LEAT_ENONODE;
    go_on();
    expect_shown("failed");
    assert_int_equal(forgotten, 1);
    node.error = LEAT_OK;
    go_on();
    expect_shown(NULL);
}

static void a_status_that_slow_readers_have_outdated_is_not_shown(void **state)
{
    (void)state;
    unsigned before = node.statuses;
    node.readers_ns = 3 * SECOND;
    go_on();
    assert_int_equal(node.statuses, before + 2);
    expect_shown(NULL);
}

static void no_rate_spans_a_restart_between_two_refreshes(void **state)
{
    (void)state;
    go_on();
    assert_int_equal(forgotten, 0);
    node.incarnation++;
    go_on();
    go_on();
    assert_int_equal(forgotten, 1);
    expect_shown(NULL);
}

#define TEST(name) cmocka_unit_test_setup(name, all_is_well)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_hung_node_does_not_leave_its_last_figures),
        TEST(a_node_that_is_down_is_shown_at_once),
        TEST(a_status_that_slow_readers_have_outdated_is_not_shown),
        TEST(no_rate_spans_a_restart_between_two_refreshes),
    };
    return cmocka_run_group_tests(tests, collector_start, NULL);
}
