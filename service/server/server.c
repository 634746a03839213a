/* SPDX-License-Identifier: Apache-2.0
 *
 * The functions of leat/server.h. See server_private.h. Tests: tests/apps/service/.
 */
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/notify.h"
#include "server/report.h"
#include "server/server_private.h"

static const char *server_why(const struct leat_server *server, int error)
{
    return server && server->fault.text[0] ? server->fault.text : leat_error_text(error);
}

int leat_server_open(const struct leat_server_options *options, struct leat_server **ret_server)
{
    if (!options || options->size < sizeof(*options) ||
        (options->flags & ~(uint32_t)(LEAT_SERVER_NO_SNAPSHOTS | LEAT_SERVER_TEST |
                                      LEAT_SERVER_QUERIES | LEAT_SERVER_MARKS_SNAPSHOTS)))
        return LEAT_EINVAL;
    const struct driver *driver = options->flags & LEAT_SERVER_TEST ? &harness_driver
                                  : secure_getenv(REPORT_VARIABLE)  ? &replay_driver
                                                                    : &live_driver;
    struct leat_server *server = calloc(1, driver->server_bytes);
    int rc = LEAT_ENOMEM;
    if (server) {
        server->machine = &server->first;
        server->first.version_max = greater(options->version, 1);
        server->has_snapshots = !(options->flags & LEAT_SERVER_NO_SNAPSHOTS);
        server->has_queries = options->flags & LEAT_SERVER_QUERIES;
        server->marks_snapshots = options->flags & LEAT_SERVER_MARKS_SNAPSHOTS;
        server->file = -1;
        if (options->size >= sizeof(struct leat_server_run_options))
            server->runs.shared = ((const struct leat_server_run_options *)options)->run;
        if (options->size >= sizeof(struct leat_server_mixed_options))
            server->runs.callers = ((const struct leat_server_mixed_options *)options)->callers;
        if (server->runs.shared)
            memset(server->runs.shared, 0, offsetof(struct leat_server_run, commands));
        server->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        server->driver = server->wake >= 0 ? driver : NULL;
        rc = server->driver ? driver->open(server, options) : LEAT_ESYSTEM;
    }
    if (rc == LEAT_OK) {
        *ret_server = server;
        return LEAT_OK;
    }
    if (options->explanation)
        snprintf(options->explanation, options->explanation_bytes, "%s", server_why(server, rc));
    leat_server_close(server);
    return rc;
}

void leat_server_close(struct leat_server *server)
{
    struct leat_input unused = {0};
    if (!server)
        return;
    if (server->machine->error != LEAT_OK) /* a failure is reported even without another call */
        (void)leat_server_next(server, 0, &unused);
    if (server->driver) {
        server->driver->close(server);
        notify_end(server, NULL);
        close(server->wake);
    }
    if (server->file >= 0)
        close(server->file);
    machine_release(&server->first);
    free(server);
}

static int server_step(struct leat_server *server, struct leat_input *input)
{
    int rc = server->file_kind != 0 ? server_end_file(server) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    if (machine_is_within_record(server->machine) && server->driver->drain &&
        machine_end_input(server->machine) == LEAT_OK && (rc = server->driver->drain(server)) != 1)
        return rc;
    do {
        rc = machine_next(server->machine, input);
        if (server->trace) {
            server->trace->input_kind = server->machine->input_kind;
            server->trace->input_id = server->machine->input_id;
        }
        if (rc < 0)
            server->fault = server->machine->fault;
        else if (rc == 0 && atomic_load_explicit(&server->is_asked_to_stop, memory_order_relaxed))
            rc = server_explain(server, LEAT_EEND, "the server was asked to stop");
        else if (rc == 0)
            rc = server->driver->next(server, input);
    } while (rc == DRIVER_BEGAN);
    return rc;
}

__attribute__((noinline)) static int server_next(struct leat_server *server, uint64_t timeout_ns,
                                                 struct leat_input *input)
{
    if (server->error == LEAT_OK) {
        server->timeout_ns = timeout_ns;
        server->deadline_ns = 0;
        if (server->runs.count > 0)
            run_end(server);
        if (server->answers.count > 0)
            answers_end(server);
        int rc = server_step(server, input);
        if (rc > 0 && input->kind == LEAT_INPUT_COMMAND)
            run_begin(server);
        if (rc == 0)
            *input = machine_input(server->machine, 0);
        input->instance = server->instance;
        if (rc > 0)
            notify_input(server, input);
        if (rc >= 0)
            return rc;
        server->error = rc;
        if (server->driver->stopping)
            server->driver->stopping(server);
        notify_end(server, server_why(server, rc));
    }
    *input = machine_input(server->machine, 0);
    input->data = server_why(server, server->error);
    input->length = strlen(input->data);
    return server->error;
}

int leat_server_next(struct leat_server *server, uint64_t timeout_ns, struct leat_input *input)
{
    if (server->runs.count > 1 && !server->runs.shared &&
        !atomic_load_explicit(&server->is_asked_to_stop, memory_order_relaxed) &&
        run_give_next(server, input))
        return 1;
    if (server->answers.count > 1 && !server->runs.shared && answers_give_next(server, input))
        return 1;
    return server_next(server, timeout_ns, input);
}

int leat_server_act(struct leat_server *server, const struct leat_action *action)
{
    if ((action->length > 0 && !action->data) || (action->key_length > 0 && !action->key))
        return LEAT_EINVAL;
    if (server->runs.shared && server->runs.count > 0)
        return run_act(server, action);
    if (server->answers.count > 0)
        return answers_act(server, action);
    if (server->file_kind == 0 || action->kind != LEAT_ACT_FAIL)
        return machine_act(server->machine, action);
    server_fail_file(server, (struct span){action->data, action->length});
    return LEAT_OK;
}

int leat_server_ask(struct leat_server *server, enum leat_ask what, uint64_t id,
                    uint64_t timeout_ns)
{
    int rc = LEAT_OK;
    if (what == LEAT_ASK_STOP)
        atomic_store(&server->is_asked_to_stop, true);
    else if (what == LEAT_ASK_READ && server->driver->read)
        rc = server->driver->read(server, id, timeout_ns);
    else
        rc = LEAT_EINVAL;
    system_signal(server->wake);
    return rc;
}
