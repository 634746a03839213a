/* SPDX-License-Identifier: Apache-2.0
 *
 * Reports how a request to the node ended. After a timeout it asks the node for the cause
 * (leat_quorum.c). One thread. Tests: tests/client/test_cli.sh, tests/system/tools/test_cli.py.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "client/local.h"
#include "common/leat_cli.h"

#define SOCKET_PATH_MAX (sizeof(((struct sockaddr_un *)NULL)->sun_path) - 1)

const char *cli_socket_path(const struct cli_common *common)
{
    const char *path = common->socket ? common->socket : getenv("LEAT_SOCKET");
    return path && path[0] ? path : LEAT_DEFAULT_SOCKET;
}

char cli_attach_refusal[128];

/* A host with the system's socket directory never falls back to the user's own cluster. */
static const char *local_cluster_advice(void)
{
    static char text[CLIENT_SOCKET_BYTES + 64];
    char dir[256], socket[CLIENT_SOCKET_BYTES];
    if (client_local_dir(NULL, dir, sizeof(dir)) && client_local_socket(dir, socket))
        (void)snprintf(text, sizeof(text), ". Your local cluster needs LEAT_SOCKET=%s", socket);
    return text;
}

static int fail_with(const struct cli_common *common, int error, int exit_code)
{
    const char *path = cli_socket_path(common);
    const bool is_system_node = strcmp(path, LEAT_DEFAULT_SOCKET) == 0 && !client_local_is_sought();
    if (error == LEAT_EINVAL && strlen(path) > SOCKET_PATH_MAX)
        return cli_fail(CLI_USAGE, error,
                        "%s: the socket's path has %zu bytes, expected at most %zu: %s",
                        common->name, strlen(path), SOCKET_PATH_MAX, path);
    if (error == LEAT_ENONODE)
        return cli_fail(CLI_UNREACHABLE, error,
                        "%s: no node answers at %s: start leatd, or name the socket of one that "
                        "runs (--socket, --config, $LEAT_SOCKET)%s",
                        common->name, path,
                        is_system_node ? local_cluster_advice() : ", or run leat cluster up");
    if (error == LEAT_EQUOTA && cli_attach_refusal[0] != 0)
        return cli_fail(exit_code, error, "%s: %s (%s)", common->name, leat_error_text(error),
                        cli_attach_refusal);
    if (error == LEAT_ENOLOG && cli_about_log >= 0)
        return cli_fail(exit_code, error, "%s: no such log: %" PRId64 "%s", common->name,
                        cli_about_log, cli_advice(error));
    if (error == LEAT_EVERIFYING)
        return cli_fail(
            exit_code, error,
            "%s: the node has not fetched or verified a segment in time: see its log, and "
            "leat-keeper's if the log is tiered",
            common->name);
    const char *cause = cli_timeout_cause(common, error);
    if (cause)
        return cli_fail(exit_code, error, "%s: %s (%s)", common->name, leat_error_text(error),
                        cause);
    return cli_fail(exit_code, error, "%s: %s%s", common->name, leat_error_text(error),
                    cli_advice(error));
}

int cli_fail_error(const struct cli_common *common, int error)
{
    return fail_with(common, error, cli_exit_for(error));
}

int cli_fail_append(const struct cli_common *common, int error)
{
    bool unknown = leat_outcome(error) == LEAT_END_UNKNOWN;
    return fail_with(common, error, unknown ? CLI_UNKNOWN : cli_exit_for(error));
}

int cli_fail_look(const struct cli_common *common, int error)
{
    char text[CLI_QUORUM_BYTES];
    if (error == LEAT_EDEADLINE && cli_about_log >= 0 &&
        cli_disk_problem(common, (uint32_t)cli_about_log, text))
        return cli_fail(CLI_UNREACHABLE, error, "%s: %s", common->name, text);
    if (error == LEAT_ECLOSED && cli_attach_refusal[0] != 0 &&
        strcmp(cli_attach_refusal, leat_error_text(error)) != 0) /* the node gave a reason */
        return cli_fail(CLI_UNREACHABLE, error, "%s: %s", common->name, cli_attach_refusal);
    if (error == LEAT_EDEADLINE || error == LEAT_ECLOSED)
        return cli_fail(CLI_UNREACHABLE, error, "%s: the node at %s did not answer in time",
                        common->name, cli_socket_path(common));
    return cli_fail_error(common, error);
}

int cli_operated(const struct cli_common *common, int rc, const char *explanation)
{
    if (rc == LEAT_OK && common->json) {
        cJSON *object = cJSON_CreateObject();
        cJSON_AddBoolToObject(object, "done", true);
        cJSON_AddStringToObject(object, "text", explanation);
        cli_put_json(object);
        return CLI_OK;
    }
    if (rc == LEAT_OK) {
        printf("%s\n", explanation[0] ? explanation : "done");
        return CLI_OK;
    }
    const char *cause = cli_timeout_cause(common, rc);
    if (cause)
        return cli_fail(cli_exit_for(rc), rc, "%s: %s%s", common->name, cause,
                        rc == LEAT_EDEADLINE ? " (the request may still take effect)" : "");
    if ((rc == LEAT_ECLOSED || rc == LEAT_EDEADLINE) && explanation[0] == 0)
        return cli_fail(CLI_UNKNOWN, rc, "%s: %s: the request may still take effect", common->name,
                        rc == LEAT_ECLOSED ? "the node closed the connection" : "timed out");
    if (explanation[0] == 0)
        return cli_fail_error(common, rc);
    /* For these, the explanation is complete. */
    if (rc == LEAT_ENOTLEADER || rc == LEAT_EINVAL || rc == LEAT_EINUSE)
        return cli_fail(cli_exit_for(rc), rc, "%s: %s", common->name, explanation);
    return cli_fail(cli_exit_for(rc), rc, "%s: %s (%s)", common->name, leat_error_text(rc),
                    explanation);
}

int cli_settled(const struct cli_common *common, int rc, const char *explanation)
{
    int exit_code = cli_operated(common, rc, explanation);
    return rc == LEAT_EINVAL ? CLI_USAGE : exit_code;
}

int cli_changed(const struct cli_common *common, int rc, const char *explanation)
{
    if (rc == LEAT_EPERM)
        return cli_fail(CLI_FAILED, rc, "%s: only the node's user and root may do this",
                        common->name);
    if (rc == LEAT_OK)
        return CLI_OK;
    if (explanation[0] && cli_exit_for(rc) == CLI_FAILED && !cli_timeout_cause(common, rc))
        return cli_fail(CLI_FAILED, rc, "%s: %s", common->name, explanation);
    return cli_operated(common, rc, explanation);
}
