/* SPDX-License-Identifier: Apache-2.0
 *
 * Servers, callers and events (leat/server.h, leat/caller.h, leat/output.h). The Python classes
 * make sure that no other thread is in a call when they close one. A closed capsule has another
 * name.
 */
#include "native.h"

#define SERVER  "leat.server"
#define CALLER  "leat.caller"
#define REPLIES 256u

struct server {
    struct leat_server *raw;
    const char *data; /* of the last input */
    bool has_reply;   /* for the command at run.index */
    struct leat_server_run run;
    struct leat_run_caller callers[LEAT_RUN_COMMANDS];
};

static int pointer_of(PyObject *capsule, const char *name, void **ret_pointer)
{
    if (!PyCapsule_IsValid(capsule, name))
        return native_explain(LEAT_ECLOSED, "the server or caller is closed") != NULL;
    *ret_pointer = PyCapsule_GetPointer(capsule, name);
    return 1;
}

static int server_of(PyObject *capsule, void *ret_server)
{
    return pointer_of(capsule, SERVER, ret_server);
}

static int caller_of(PyObject *capsule, void *ret_caller)
{
    return pointer_of(capsule, CALLER, ret_caller);
}

static int bytes_or_none(PyObject *object, Py_buffer *ret_view)
{
    *ret_view = (Py_buffer){0};
    return object == Py_None ? 0 : PyObject_GetBuffer(object, ret_view, PyBUF_SIMPLE);
}

NATIVE(service_close)
{
    PyObject *capsule;
    if (!PyArg_ParseTuple(arguments, "O!", &PyCapsule_Type, &capsule))
        return NULL;
    struct server *server =
        PyCapsule_IsValid(capsule, SERVER) ? PyCapsule_GetPointer(capsule, SERVER) : NULL;
    void *caller =
        PyCapsule_IsValid(capsule, CALLER) ? PyCapsule_GetPointer(capsule, CALLER) : NULL;
    PyCapsule_SetName(capsule, "leat.closed");
    PyThreadState *thread = PyEval_SaveThread();
    leat_server_close(server ? server->raw : NULL);
    free(server);
    leat_caller_close(caller);
    PyEval_RestoreThread(thread);
    Py_RETURN_NONE;
}

NATIVE(server_open)
{
    char why[512] = "";
    struct leat_server_mixed_options options = {.runs.base = {.size = sizeof(options),
                                                              .explanation = why,
                                                              .explanation_bytes = sizeof(why)}};
    struct leat_server_options *base = &options.runs.base;
    if (!PyArg_ParseTuple(arguments, "zsIk", &base->socket, &base->name, &base->flags,
                          &base->version))
        return NULL;
    struct server *server = calloc(1, sizeof(*server));
    if (!server)
        return PyErr_NoMemory();
    options.runs.run = &server->run;
    options.callers = server->callers;
    PyThreadState *thread = PyEval_SaveThread();
    int rc = leat_server_open(base, &server->raw);
    PyEval_RestoreThread(thread);
    if (rc == LEAT_OK)
        return PyCapsule_New(server, SERVER, NULL);
    free(server);
    return native_explain(rc, why);
}

NATIVE(server_next)
{
    struct server *server;
    struct leat_input in;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "O&k", server_of, &server, &timeout_ns))
        return NULL;
    /* Getting the GIL back from a busy thread takes 5 ms, so it is released only for a wait. */
    int rc = leat_server_next(server->raw, 0, &in);
    if (rc == 0 && timeout_ns > 0) {
        PyThreadState *thread = PyEval_SaveThread();
        rc = leat_server_next(server->raw, timeout_ns, &in);
        PyEval_RestoreThread(thread);
    }
    if (rc < 0)
        return native_explain(rc, in.data);
    server->data = in.data ? in.data : "";
    return Py_BuildValue("Iiy#y#kkkkkkII", in.kind, in.code, server->data, (Py_ssize_t)in.length,
                         in.key, (Py_ssize_t)in.key_length, in.offset, in.time_ns, in.version,
                         in.session, in.id, in.deadline_ns, in.user, in.instance);
}

/* Gives a command or a query. A command also has its session and uid, unless that session is 0. */
NATIVE(server_begin)
{
    struct server *server;
    uint32_t index;
    if (!PyArg_ParseTuple(arguments, "O&I", server_of, &server, &index))
        return NULL;
    if (index >= server->run.count)
        Py_RETURN_NONE;
    const struct leat_run_command command = server->run.commands[index];
    server->run.index = index;
    server->has_reply = false;
    return Py_BuildValue("y#kI", server->data + command.at, (Py_ssize_t)command.length,
                         server->callers[index].session, server->callers[index].user);
}

/* False: the library must take the action now (BD15). */
static bool run_add(struct server *server, const struct leat_action *action)
{
    struct leat_server_run *run = &server->run;
    bool is_reply = action->kind == LEAT_ACT_REPLY || action->kind == LEAT_ACT_REJECT;
    bool may_wait = is_reply ? !server->has_reply : action->kind == LEAT_ACT_EMIT;
    const struct leat_run_action head = {.index = run->index,
                                         .kind = action->kind,
                                         .length = (uint32_t)action->length,
                                         .key_length = action->key ? (uint32_t)action->key_length
                                                                   : LEAT_RUN_NO_KEY,
                                         .id = action->id};
    size_t extent = (sizeof(head) + action->key_length + action->length + 7) / 8 * 8;
    server->has_reply |= is_reply;
    if (run->count == 0 || !may_wait || extent > LEAT_RUN_ACTION_BYTES - run->action_bytes)
        return false;
    char *to = mempcpy((char *)run->actions + run->action_bytes, &head, sizeof(head));
    if (action->key)
        to = mempcpy(to, action->key, action->key_length);
    if (action->length > 0)
        memcpy(to, action->data, action->length);
    run->action_bytes += (uint32_t)extent;
    return true;
}

NATIVE(server_act)
{
    struct server *server;
    struct leat_action action = {0};
    Py_buffer data, key;
    PyObject *key_object, *result = NULL;
    if (!PyArg_ParseTuple(arguments, "O&Iy*Okk", server_of, &server, &action.kind, &data,
                          &key_object, &action.id, &action.deadline_ns))
        return NULL;
    if (bytes_or_none(key_object, &key) == 0) {
        action.data = data.buf;
        action.length = (size_t)data.len;
        action.key = key.buf;
        action.key_length = (size_t)key.len;
        result =
            PyLong_FromLong(run_add(server, &action) ? 0 : leat_server_act(server->raw, &action));
    }
    PyBuffer_Release(&key);
    PyBuffer_Release(&data);
    return result;
}

NATIVE(server_ask)
{
    struct server *server;
    unsigned what;
    uint64_t id, timeout_ns;
    if (!PyArg_ParseTuple(arguments, "O&Ikk", server_of, &server, &what, &id, &timeout_ns))
        return NULL;
    int rc = leat_server_ask(server->raw, what, id, timeout_ns);
    return rc == LEAT_OK ? Py_NewRef(Py_None) : native_fail(rc);
}

NATIVE(server_feed)
{
    struct server *server;
    struct leat_input in = {0};
    if (!PyArg_ParseTuple(arguments, "O&Iiy#z#kkkIk", server_of, &server, &in.kind, &in.code,
                          &in.data, &in.length, &in.key, &in.key_length, &in.time_ns, &in.version,
                          &in.session, &in.user, &in.deadline_ns))
        return NULL;
    int rc = leat_server_feed(server->raw, &in);
    return rc == LEAT_OK ? Py_NewRef(Py_None) : native_fail(rc);
}

NATIVE(caller_open)
{
    char why[800] = "";
    struct leat_caller *caller;
    uint64_t session;
    struct leat_caller_remote_options remote = {
        .base = {.size = sizeof(remote), .explanation = why, .explanation_bytes = sizeof(why)}};
    struct leat_caller_options *options = &remote.base;
    if (!PyArg_ParseTuple(arguments, "zssIkkIzzzz", &options->socket, &options->name,
                          &options->label, &options->flags, &options->timeout_ns,
                          &options->session_timeout_ns, &options->in_flight_max, &remote.gateways,
                          &remote.user, &remote.password, &remote.ca_file))
        return NULL;
    PyThreadState *thread = PyEval_SaveThread();
    int rc = leat_caller_open(options, &caller, &session);
    PyEval_RestoreThread(thread);
    if (rc != LEAT_OK)
        return native_explain(rc == LEAT_EDEADLINE ? LEAT_EAGAIN : rc, why);
    return Py_BuildValue("Nk", PyCapsule_New(caller, CALLER, NULL), session);
}

NATIVE(caller_add)
{
    struct leat_caller *caller;
    struct leat_session_options options = {.size = sizeof(options)};
    if (!PyArg_ParseTuple(arguments, "O&skzz", caller_of, &caller, &options.label,
                          &options.session_timeout_ns, &options.user, &options.password))
        return NULL;
    return PyLong_FromLong(leat_caller_add(caller, &options, NULL));
}

static int64_t submit(struct leat_caller *caller, struct leat_session_request *request,
                      const Py_buffer *data)
{
    request->base.size = request->handle != 0 ? sizeof(*request) : sizeof(request->base);
    request->base.data = data->buf;
    request->base.length = (size_t)data->len;
    return leat_caller_submit(caller, &request->base, NULL);
}

NATIVE(caller_offer)
{
    struct leat_caller *caller;
    struct leat_session_request request = {0};
    Py_buffer data;
    if (!PyArg_ParseTuple(arguments, "O&lIy*k", caller_of, &caller, &request.handle,
                          &request.base.flags, &data, &request.base.deadline_ns))
        return NULL;
    int64_t number = submit(caller, &request, request.base.flags == 0 ? &data : &(Py_buffer){0});
    PyBuffer_Release(&data);
    return PyLong_FromLong(number);
}

/* Only a query with none before it can wait for a connection, so only that releases the GIL. */
NATIVE(caller_query)
{
    struct leat_caller *caller;
    struct leat_session_request request = {.base.flags = LEAT_REQUEST_QUERY};
    Py_buffer data;
    int may_connect;
    if (!PyArg_ParseTuple(arguments, "O&ly*p", caller_of, &caller, &request.handle, &data,
                          &may_connect))
        return NULL;
    PyThreadState *thread = may_connect ? PyEval_SaveThread() : NULL;
    int64_t number = submit(caller, &request, &data);
    if (thread)
        PyEval_RestoreThread(thread);
    PyBuffer_Release(&data);
    return PyLong_FromLong(number);
}

NATIVE(caller_poll)
{
    struct leat_caller *caller;
    union {
        struct leat_reply one[REPLIES];
        struct leat_session_reply many[REPLIES];
    } replies;
    uint64_t timeout_ns;
    int has_many;
    if (!PyArg_ParseTuple(arguments, "O&pk", caller_of, &caller, &has_many, &timeout_ns))
        return NULL;
    PyThreadState *thread = PyEval_SaveThread();
    int count = has_many ? leat_caller_poll_sessions(caller, replies.many, REPLIES, timeout_ns)
                         : leat_caller_poll(caller, replies.one, REPLIES, timeout_ns);
    PyEval_RestoreThread(thread);
    if (count < 0)
        return native_explain(count, count == LEAT_ENOSESSION ? replies.one[0].data : "");
    PyObject *list = PyList_New(count);
    for (int i = 0; list && i < count; i++) {
        const struct leat_reply *reply = has_many ? &replies.many[i].base : &replies.one[i];
        PyObject *row =
            Py_BuildValue("lIiky#y#", has_many ? replies.many[i].handle : 0, reply->kind,
                          reply->error, reply->number, reply->data ? reply->data : "",
                          (Py_ssize_t)reply->length, reply->key, (Py_ssize_t)reply->key_length);
        if (!row || PyList_SetItem(list, i, row) != 0)
            Py_CLEAR(list);
    }
    return list;
}

NATIVE(output_decode)
{
    struct leat_header header;
    struct leat_output output = {.size = sizeof(output)};
    PyObject *name;
    if (!PyArg_ParseTuple(arguments, "Uy#", &name, &header.value, &header.value_length) ||
        !(name = PyUnicode_AsEncodedString(name, "utf-8", "surrogateescape")))
        return NULL;
    header.name = PyBytes_AsString(name);
    header.name_length = (size_t)PyBytes_Size(name);
    int rc = leat_output_decode(&header, &output);
    Py_DECREF(name);
    return Py_BuildValue("ikkk", rc, output.session, output.command_offset, output.void_offset);
}

PyMethodDef service_functions[] = {
    {"service_close", service_close, METH_VARARGS, NULL},
    {"server_open", server_open, METH_VARARGS, NULL},
    {"server_next", server_next, METH_VARARGS, NULL},
    {"server_begin", server_begin, METH_VARARGS, NULL},
    {"server_act", server_act, METH_VARARGS, NULL},
    {"server_ask", server_ask, METH_VARARGS, NULL},
    {"server_feed", server_feed, METH_VARARGS, NULL},
    {"caller_open", caller_open, METH_VARARGS, NULL},
    {"caller_add", caller_add, METH_VARARGS, NULL},
    {"caller_offer", caller_offer, METH_VARARGS, NULL},
    {"caller_query", caller_query, METH_VARARGS, NULL},
    {"caller_poll", caller_poll, METH_VARARGS, NULL},
    {"output_decode", output_decode, METH_VARARGS, NULL},
    {0},
};
