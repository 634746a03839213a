/* SPDX-License-Identifier: Apache-2.0
 *
 * The requests that several commands make to the node. Each returns CLI_OK, or an exit code after
 * it printed the error, except cli_attach_within(). One thread. Tests:
 * tests/system/tools/test_cli.py.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/now.h"
#include "client/deadline.h"
#include "common/leat_view.h"

#define REATTACH_NS       3000000000u
#define REATTACH_PAUSE_NS 10000000

#define ATTACH_NS 2000000000u

int cli_attach(const struct cli_common *common, struct leat_client **ret_client)
{
    struct leat_options options = {
        .socket = common->socket, .ring_bytes = 64u << 10, .in_flight_max = 64};
    int rc = cli_attach_within(&options, ATTACH_NS, ret_client);
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
}

int cli_attach_within(struct leat_options *options, uint64_t timeout_ns,
                      struct leat_client **ret_client)
{
    options->attach_timeout_ns = ATTACH_NS;
    options->explanation = cli_attach_refusal;
    options->explanation_bytes = sizeof(cli_attach_refusal);
    int rc = leat_attach(options, ret_client);
    if (rc != LEAT_EDEADLINE || timeout_ns <= ATTACH_NS)
        return rc;
    options->attach_timeout_ns = timeout_ns - ATTACH_NS;
    return leat_attach(options, ret_client);
}

int cli_state(const struct cli_common *common, const uint32_t *log, cJSON **ret_root,
              char **ret_text)
{
    char *text;
    int rc =
        log ? leat_status_log(common->socket, *log, &text) : leat_status(common->socket, &text);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    cJSON *root = leat_json_parse(text);
    const cJSON *logs = cJSON_GetObjectItemCaseSensitive(root, "logs");
    int exit_code = CLI_OK;
    if (!root)
        exit_code =
            cli_fail(CLI_FAILED, LEAT_EPROTO, "%s: the node's answer is not JSON", common->name);
    else if (log && cJSON_GetArraySize(logs) == 0 && cli_fail_if_elsewhere(common, *log) != CLI_OK)
        exit_code = CLI_FAILED;
    else if (log && cJSON_GetArraySize(logs) == 0)
        exit_code =
            cli_fail(CLI_FAILED, LEAT_ENOLOG,
                     "%s: this node has no log %" PRIu32 ": see leat log ls", common->name, *log);
    if (exit_code != CLI_OK || !ret_text)
        free(text);
    else
        *ret_text = text;
    if (exit_code != CLI_OK)
        cJSON_Delete(root);
    else
        *ret_root = root;
    return exit_code;
}

static int view_refuse_outdated(const struct cli_common *common, const cJSON *view)
{
    const char *cause = cli_json_string(view, "expelled");
    if (cause[0] == 0 || strcmp(cause, "removed") == 0)
        return cli_fail_look(common, LEAT_EREMOVED);
    return cli_fail(CLI_FAILED, LEAT_EREMOVED, "%s: this node %s", common->name,
                    cli_json_string(view, "expelled_text"));
}

int cli_view(const struct cli_common *common, cJSON **ret_view)
{
    int rc = cli_view_read(common->socket, ret_view);
    if (rc == LEAT_OK && cli_view_is_outdated(*ret_view)) {
        int exit_code = view_refuse_outdated(common, *ret_view);
        cJSON_Delete(*ret_view);
        *ret_view = NULL;
        return exit_code;
    }
    if (rc == LEAT_EVERSION)
        return cli_fail(CLI_FAILED, rc, "%s: this node's leatd is too old: upgrade it first",
                        common->name);
    return rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
}

uint64_t cli_deadline_ns(const struct cli_common *common)
{
    uint64_t now_ns = leat_now_ns(CLOCK_MONOTONIC);
    bool is_endless = common->timeout_ns == 0 || common->timeout_ns > UINT64_MAX - now_ns;
    return is_endless ? UINT64_MAX : now_ns + common->timeout_ns;
}

int cli_ask_end(struct leat_client *client, uint32_t log, enum leat_ack level,
                uint64_t *ret_position, uint64_t *ret_offset)
{
    uint64_t until_ns = 0;
    for (;;) {
        int rc = leat_tail(client, log, level, ret_position, ret_offset);
        if (until_ns == 0)
            until_ns = leat_now_ns(CLOCK_MONOTONIC) + REATTACH_NS;
        if (rc != LEAT_EAGAIN || cli_interrupted || leat_now_ns(CLOCK_MONOTONIC) >= until_ns ||
            leat_state(client, LEAT_STATE_NODE_UP | LEAT_STATE_NODE_SILENT) != LEAT_STATE_NODE_UP)
            return rc;
        (void)leat_poll(client, NULL, 0);
        (void)nanosleep(&(struct timespec){.tv_nsec = REATTACH_PAUSE_NS}, NULL);
    }
}

/* *ret_rc is the answer of leat_tail(). */
static int tail_ask(const struct cli_common *common, uint32_t log, uint64_t *ret_position,
                    int *ret_rc)
{
    struct leat_client *client;
    int exit_code = cli_attach(common, &client);
    if (exit_code != CLI_OK)
        return exit_code;
    CLIENT_KEEP_DEADLINE(cli_deadline_ns(common));
    int rc = cli_ask_end(client, log, LEAT_ACK_DURABLE, ret_position, NULL);
    leat_detach(client);
    *ret_rc = rc == LEAT_EDEADLINE ? LEAT_ENOLEADER : rc;
    return CLI_OK;
}

/* A user who may not read log 0 gets the view as it is. */
int cli_view_refresh(const struct cli_common *common)
{
    int rc = LEAT_OK;
    int exit_code = tail_ask(common, 0, NULL, &rc);
    return rc == LEAT_OK || rc == LEAT_EACCESS ? exit_code : cli_fail_error(common, rc);
}

int cli_view_refresh_to_change(const struct cli_common *common)
{
    int rc = LEAT_OK;
    int exit_code = tail_ask(common, 0, NULL, &rc);
    if (rc == LEAT_OK || rc == LEAT_EACCESS)
        return exit_code;
    exit_code = cli_fail_error(common, rc);
    return rc == LEAT_ENOLEADER || rc == LEAT_EDEADLINE ? CLI_UNKNOWN : exit_code;
}

int cli_copy_state(const struct cli_common *common, uint32_t log, cJSON **ret_state)
{
    char *text;
    int rc = leat_status_log(common->socket, log, &text);
    if (rc != LEAT_OK)
        return cli_fail_look(common, rc);
    cJSON *root = leat_json_parse(text);
    free(text);
    if (!root)
        return cli_fail_look(common, LEAT_EPROTO);
    *ret_state = cJSON_DetachItemFromArray(cJSON_GetObjectItemCaseSensitive(root, "logs"), 0);
    cJSON_Delete(root);
    return CLI_OK;
}

int cli_log_end(const struct cli_common *common, uint32_t log, uint64_t *ret_position)
{
    int rc = LEAT_OK;
    int exit_code = tail_ask(common, log, ret_position, &rc);
    return rc == LEAT_OK ? exit_code : cli_fail_error(common, rc);
}

/* Other errors than a timeout are left to the request that follows. */
int cli_mirror_await(const struct cli_common *common, struct leat_client *client, uint32_t log)
{
    uint64_t reached_pos = 0;
    int rc = LEAT_OK;
    do {
        cJSON *state = NULL;
        int exit_code = cli_copy_state(common, log, &state);
        bool is_replica = state && !cli_json_number(state, "mirror");
        uint64_t commit_pos = cli_json_number(state, "commit_durable");
        cJSON_Delete(state);
        if (exit_code != CLI_OK || is_replica)
            return exit_code;
        if (rc != LEAT_OK && commit_pos <= reached_pos)
            return cli_fail_error(common, LEAT_ENOLEADER);
        reached_pos = commit_pos;
        CLIENT_KEEP_DEADLINE(cli_deadline_ns(common));
        rc = leat_tail(client, log, LEAT_ACK_DURABLE, NULL, NULL);
    } while ((rc == LEAT_EDEADLINE || rc == LEAT_ENOLEADER) && !cli_interrupted);
    return CLI_OK;
}
