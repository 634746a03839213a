/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service create and rm. Both go through the topics in the same order, so what is left tells
 * which of them was interrupted.
 */
#include <inttypes.h>
#include <stdio.h>

#include "client/catalogue.h"
#include "service/service.h"

#define MIB (1u << 20)

static const char *const suffixes[STORE_LOGS] = {".in", ".out", ".snap", ".ctl"};

static const char create_help[] =
    "usage: leat service create NAME [--replicas N] [--segment SIZE] [--arena SIZE]\n"
    "\n"
    "Creates a replicated service: the topics NAME.in, NAME.out, NAME.snap and NAME.ctl.\n"
    "\n"
    "example:\n"
    "  leat service create counter\n";

static const char rm_help[] =
    "usage: leat service rm NAME [-y | --yes] [--json] [--socket PATH | --config FILE]\n"
    "\n"
    "Permanently deletes a service with its commands, output and snapshots.\n"
    "\n"
    "example:\n"
    "  leat service rm counter --yes\n";

/* A topic that does not exist has no partitions. */
static int topics_find(const struct cli_common *common, struct leat_topic_info *topics)
{
    int exit_code = cli_name_operand(common);
    for (unsigned i = 0; i < STORE_LOGS && exit_code == CLI_OK; i++) {
        char name[LEAT_LONG_NAME_BYTES];
        (void)snprintf(name, sizeof(name), "%s%s", common->operands[0], suffixes[i]);
        leat_topic_info_init(&topics[i], sizeof(topics[i]));
        int rc = leat_topic_describe(common->socket, name, &topics[i], NULL, 0);
        memcpy(topics[i].name, name, sizeof(name));
        if (rc != LEAT_OK && rc != LEAT_ENOTFOUND)
            exit_code = cli_fail_look(common, rc);
    }
    return exit_code;
}

int cli_service_create(int count, char **arguments)
{
    struct cli_common common = {
        .name = "service create", .help = create_help, .changes_catalogue = true};
    struct leat_topic_info topics[STORE_LOGS];
    uint64_t replicas = 0, segment = 16 * MIB, arena = 0, timeout_ns = 120 * SECOND;
    char why[512] = "";
    const struct cli_option options[] = {{"replicas", CLI_NUMBER, &replicas, NULL},
                                         {"segment", CLI_SIZE, &segment, NULL},
                                         {"arena", CLI_SIZE, &arena, NULL},
                                         {"timeout", CLI_SECONDS, &timeout_ns, NULL}};
    int exit_code = cli_read(&common, options, 4, count, arguments);
    if (common.done || (exit_code = topics_find(&common, topics)) != CLI_OK)
        return exit_code;
    arena = arena ? arena : 4 * segment;
    const struct leat_log_entry shapes[STORE_LOGS] = {
        {.entry_bytes_max = MIB, .segment_bytes = segment, .arena_bytes = arena},
        {.entry_bytes_max = MIB,
         .segment_bytes = segment,
         .arena_bytes = arena,
         .accepts_replicated = true},
        {.entry_bytes_max = MIB / 2, .segment_bytes = 4 * MIB, .arena_bytes = 16 * MIB},
        {.entry_bytes_max = MIB / 16,
         .segment_bytes = MIB,
         .arena_bytes = 4 * MIB,
         .retention_bytes = 4 * MIB}};
    for (unsigned i = 0; i < STORE_LOGS; i++) {
        if (topics[i].partitions > 0 &&
            (i == STORE_CTL || topics[i].flags != (unsigned)LEAT_TOPIC_COMMANDS << i))
            return cli_fail(CLI_FAILED, LEAT_EEXISTS,
                            "service create: a topic named '%s' exists already", topics[i].name);
    }
    int rc = client_raise_level(common.socket, LEAT_FEATURE_LEVEL_PACKED, NULL, why, sizeof(why));
    for (unsigned i = 0; i < STORE_LOGS && rc == LEAT_OK; i++) {
        if (topics[i].partitions > 0)
            continue;
        topics[i].flags = LEAT_TOPIC_COMMANDS << i;
        topics[i].partitions = 1;
        topics[i].replicas = (uint32_t)replicas;
        topics[i].settings = shapes[i];
        rc = leat_topic_define(common.socket, &topics[i], timeout_ns, why, sizeof(why));
    }
    if (rc == LEAT_OK)
        (void)snprintf(why, sizeof(why), "service %s is created", common.operands[0]);
    return cli_settled(&common, rc, why);
}

int cli_service_rm(int count, char **arguments)
{
    struct cli_common common = {.name = "service rm", .help = rm_help, .changes_catalogue = true};
    struct leat_topic_info topics[STORE_LOGS];
    char why[512] = "no service has that name";
    bool yes = false;
    const struct cli_option options[] = {{"yes", CLI_FLAG, &yes, NULL}};
    int exit_code = cli_read(&common, options, 1, count, arguments), rc = LEAT_ENOTFOUND;
    if (common.done || (exit_code = topics_find(&common, topics)) != CLI_OK)
        return exit_code;
    if (!yes &&
        (exit_code = cli_confirm_deletion(&common, common.operands[0], "service")) != CLI_OK)
        return exit_code;
    for (unsigned i = 0; i < STORE_LOGS && (rc == LEAT_OK || rc == LEAT_ENOTFOUND); i++) {
        if (topics[i].flags == (unsigned)LEAT_TOPIC_COMMANDS << i)
            rc = client_service_topic_ask(common.socket, &topics[i], LEAT_TOPIC_DELETE, why,
                                          sizeof(why));
    }
    if (rc == LEAT_OK)
        (void)snprintf(why, sizeof(why), "service %s is deleted", common.operands[0]);
    return cli_settled(&common, rc, why);
}
