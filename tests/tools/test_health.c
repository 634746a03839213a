/* SPDX-License-Identifier: Apache-2.0
 *
 * What leat health prints and returns, and a service's state. This test is its node, which has one
 * prepared cluster view for each look, and the rest of the leat command.
 */
#include <sys/mman.h>
#include <time.h>

#include "../unit_test.h"
#include "common/leat_view.h"
#include "health/service.h"
#include "node/health_compaction.h"
#include "service/commands.h"
#include "standby/presence.h"

#define HEALTHY "healthy: 3 nodes, 1000 logs\n"

static cJSON *views[2]; /* of the first look, and of all later ones */
static unsigned looks;
static char output[1u << 16];

/* ---- the rest of the command ---- */

int cli_view(const struct cli_common *common, cJSON **ret_view)
{
    (void)common;
    *ret_view = cJSON_Duplicate(views[looks++ > 0], true);
    return CLI_OK;
}

int cli_read(struct cli_common *common, const struct cli_option *options, size_t option_count,
             int count, char **arguments)
{
    (void)option_count, (void)count;
    common->json = strstr(arguments[0], "--json") != NULL;
    *(bool *)options[0].to = strstr(arguments[0], options[0].name) != NULL;
    return CLI_OK;
}

volatile sig_atomic_t cli_interrupted;

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* clang-format off */
/* NOLINTBEGIN(misc-unused-parameters,readability-non-const-parameter) */
int __wrap_nanosleep(const struct timespec *time, struct timespec *left);
int __wrap_nanosleep(const struct timespec *time, struct timespec *left) { return 0; }
int cli_operands_at_most(const struct cli_common *common, int most, const char *expected) { return CLI_OK; }
void cli_compaction_health(const struct cli_common *common, const cJSON *view, cJSON *report) {}
void cli_compaction_health_put(const cJSON *finding, FILE *out) {}
int cli_service_health(const struct cli_common *common, const cJSON *view, cJSON *report) { return CLI_OK; }
void cli_service_health_print(const cJSON *report) {}
void standby_presence_warn(cJSON *warnings, const cJSON *view) {}
int survey_take(struct survey *survey, const char *socket, const struct listed_service *service, uint64_t timeout_ns) { memset(survey, 0, sizeof(*survey)); return LEAT_OK; }
const char *const store_suffixes[STORE_LOGS] = {".in", ".out", ".snap", ".ctl"};
/* NOLINTEND(misc-unused-parameters,readability-non-const-parameter) */
/* clang-format on */

/* ---- views ---- */

/* JSON with single quotes. */
static cJSON *json(const char *text)
{
    char copy[512];
    assert_in_range(snprintf(copy, sizeof(copy), "%s", text), 1, sizeof(copy) - 1);
    for (char *quote = copy; (quote = strchr(quote, '\''));)
        *quote = '"';
    cJSON *parsed = cJSON_Parse(copy);
    assert_non_null(parsed);
    return parsed;
}

static void set(cJSON *object, const char *name, const char *value)
{
    cJSON_DeleteItemFromObject(object, name);
    cJSON_AddItemToObject(object, name, json(value));
}

static cJSON *row(unsigned look, const char *list, int place)
{
    return cJSON_GetArrayItem(cJSON_GetObjectItem(views[look], list), place);
}

static int set_up(void **state)
{
    (void)state;
    views[0] = json("{'node_id': 1, 'nodes': [], 'logs': []}");
    for (int id = 1; id <= 3; id++) {
        cJSON *node = json("{'state': 'active', 'up': true}");
        cJSON_AddNumberToObject(node, "id", id);
        cJSON_AddItemToArray(cJSON_GetObjectItem(views[0], "nodes"), node);
    }
    for (int id = 0; id < 1000; id++) {
        cJSON *log = json("{'name': 'a', 'leader': 1, 'replicas': [1, 2, 3]}");
        cJSON_AddNumberToObject(log, "id", id);
        cJSON_AddItemToArray(cJSON_GetObjectItem(views[0], "logs"), log);
    }
    views[1] = cJSON_Duplicate(views[0], true);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cJSON_Delete(views[0]);
    cJSON_Delete(views[1]);
    return 0;
}

/* Returns the exit code, and leaves stdout in `output`. */
static int health(const char *options)
{
    char words[32];
    char *arguments[] = {words};
    int kept = dup(STDOUT_FILENO), file = memfd_create("output", 0);
    (void)snprintf(words, sizeof(words), "%s", options);
    looks = 0;
    assert_true(fflush(stdout) == 0 && dup2(file, STDOUT_FILENO) >= 0);
    int exit_code = cli_health(1, arguments);
    bool is_flushed = fflush(stdout) == 0;
    /* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): the assertion covers it */
    assert_true(dup2(kept, STDOUT_FILENO) >= 0 && is_flushed);
    memset(output, 0, sizeof(output));
    assert_in_range(pread(file, output, sizeof(output), 0), 0, sizeof(output) - 1);
    close(file);
    close(kept);
    return exit_code;
}

static void expect_problems(const char *lines)
{
    for (int is_strict = 0; is_strict < 2; is_strict++) {
        assert_int_equal(health(is_strict ? "--strict" : ""), lines[0] ? CLI_FAILED : CLI_OK);
        assert_string_equal(output, lines[0] ? lines : HEALTHY);
    }
}

/* ---- tests ---- */

static void logs_with_one_cause_share_a_line(void **state)
{
    (void)state;
    expect_problems("");
    set(row(0, "nodes", 1), "disk_slow", "true");
    set(row(0, "nodes", 1), "disk_write_ns", "600000000");
    set(row(0, "nodes", 1), "disk_steady", "true");
    set(views[0], "degraded_links",
        "[{'nodes': [1, 3], 'late': true}, {'nodes': [2, 3], 'flapping': true, 'limited': true}]");
    for (int id = 1; id < 1000; id++)
        set(row(0, "logs", id), "slow_commits",
            id == 7   ? "{'cause': 'link', 'nodes': [1, 3], 'steady': true, 'commit_ns': 50000000}"
            : id == 9 ? "{'cause': 'disk', 'nodes': [2], 'steady': true, 'commit_ns': 650000000}"
                      : "{'cause': 'disk', 'nodes': [2], 'steady': true, 'commit_ns': 600000000}");
    expect_problems(
        "slow-disk         node 2: a write takes 600 ms\n"
        "late-link         between nodes 1 and 3: its round trip has grown\n"
        "flapping-link     between nodes 2 and 3: it fails again and again\n"
        "limited-link      between nodes 2 and 3: it loses datagrams under load\n"
        "slow-commits      log 999, a, and 997 more: the slowest takes about 650 ms, "
        "mostly because of the disk of node 2\n"
        "slow-commits      log 7, a: a commit takes about 50.0 ms, mostly because of the "
        "link between nodes 1 and 3\n");
    assert_int_equal(looks, 1);
    assert_int_equal(health("--json"), CLI_FAILED);
    cJSON *report = cJSON_Parse(output);
    const cJSON *slow = cJSON_GetArrayItem(cJSON_GetObjectItem(report, "warnings"), 4);
    assert_true(cJSON_IsFalse(cJSON_GetObjectItem(report, "healthy")));
    assert_int_equal(cJSON_GetArraySize(cJSON_GetObjectItem(slow, "logs")), 998);
    assert_int_equal(cli_json_number(slow, "commit_ns"), 650000000);
    assert_string_equal(cli_json_string(slow, "cause"), "disk");
    assert_non_null(strstr(cli_json_string(slow, "text"), "the disk of node 2"));
    cJSON_Delete(report);
}

static void a_time_that_hides_the_fault_is_not_given(void **state)
{
    (void)state;
    set(row(0, "nodes", 1), "disk_slow", "true");
    set(row(0, "nodes", 1), "disk_write_ns", "3600000");
    set(row(0, "logs", 7), "slow_commits",
        "{'cause': 'link', 'nodes': [1, 3], 'steady': false, 'commit_ns': 2400000}");
    set(row(0, "logs", 8), "slow_commits",
        "{'cause': 'unknown', 'nodes': [1], 'steady': false, 'commit_ns': 500000000}");
    expect_problems("slow-disk         node 2: many of its recent writes were slow\n"
                    "slow-commits      log 7, a: commits are held up at times, mostly "
                    "because of the link between nodes 1 and 3\n"
                    "slow-commits      log 8, a: commits are held up at times; see the load, disk "
                    "and links of the leader, node 1\n");
}

static void a_lasting_fault_is_a_problem(void **state)
{
    (void)state;
    for (unsigned look = 0; look < 2; look++) {
        set(views[look], "bad_links", "[{'nodes': [1, 2], 'cut': true}]");
        set(row(look, "logs", 4), "stalled", "true");
    }
    assert_int_equal(health(""), CLI_FAILED);
    assert_string_equal(output, "cut-link          between nodes 1 and 2\n"
                                "stalled           log 4, a: its appends do not commit\n");
}

static void a_start_or_a_handover_is_waited_out(void **state)
{
    (void)state;
    set(row(0, "logs", 9), "behind", "[3]");
    set(row(0, "logs", 4), "stalled", "true");
    set(row(0, "logs", 5), "leader", "0");
    set(views[0], "bad_links", "[{'nodes': [1, 2], 'cut': true}]");
    expect_problems("");
    assert_int_equal(looks, 2);
}

static void a_certificate_is_named_if_its_node_is_needed(void **state)
{
    (void)state;
    set(views[0], "refusals", "[{'node': 9, 'cause': 'rejected'}]"); /* it has left */
    expect_problems("");
    set(views[0], "recovering", "[1, 9]");
    expect_problems(
        "certificate       node 9: it refuses this node's certificate; its log says why\n");
}

static void expect_stall(const char *text)
{
    static const struct listed_service service = {
        .name = "s", .logs = {{.log = 2}, {.log = 3}, {.log = 4}, {.log = 5}}};
    static struct survey survey;
    cJSON *report = health_judge(views[0]);
    assert_int_equal(health_survey(&survey, NULL, &service, report, 0), LEAT_OK);
    assert_string_equal(survey.problems[PROBLEM_STALLED], text);
    cJSON_Delete(report);
}

static void a_service_stalls_with_the_logs_that_its_calls_need(void **state)
{
    (void)state;
    set(row(0, "logs", 4), "leader", "0");
    set(row(0, "logs", 6), "stalled", "true");
    set(row(0, "nodes", 0), "disk_full", "true");
    expect_stall("");
    set(row(0, "logs", 3), "leader", "0");
    expect_stall("s.out is leaderless: see leat health");
    set(row(0, "nodes", 1), "disk_full", "true");
    expect_stall("s.in is stalled: see leat health");
}

static void another_client_node_is_not_counted(void **state)
{
    (void)state;
    set(row(0, "nodes", 2), "client", "true");
    set(row(0, "nodes", 2), "disk_slow", "true");
    set(views[0], "degraded_links", "[{'nodes': [1, 3], 'flapping': true}]");
    expect_problems("");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(logs_with_one_cause_share_a_line),
        TEST(a_certificate_is_named_if_its_node_is_needed),
        TEST(a_service_stalls_with_the_logs_that_its_calls_need),
        TEST(a_lasting_fault_is_a_problem),
        TEST(a_start_or_a_handover_is_waited_out),
        TEST(another_client_node_is_not_counted),
        TEST(a_time_that_hides_the_fault_is_not_given),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
