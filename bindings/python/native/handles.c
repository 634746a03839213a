/* SPDX-License-Identifier: Apache-2.0
 *
 * Clients and their calls, topics and feeds, as capsules. A child keeps its client's capsule alive.
 */
#include "native.h"

#define CHILD "leat.child"

struct connection *connection_of(PyObject *capsule)
{
    struct connection *connection = PyCapsule_GetPointer(capsule, CONNECTION);
    if (!connection || (connection->client && !connection->is_busy))
        return connection;
    native_fail(connection->client ? LEAT_EINVAL : LEAT_ECLOSED);
    return NULL;
}

struct child *child_of(PyObject *capsule, enum kind kind)
{
    struct child *child = PyCapsule_GetPointer(capsule, CHILD);
    if (!child || !connection_of(child->owner))
        return NULL;
    if (child->pointer && child->kind == kind)
        return child;
    native_fail(child->pointer ? LEAT_EINVAL : LEAT_ECLOSED);
    return NULL;
}

static void child_close(struct child *child)
{
    if (child->kind == KIND_CALL)
        leat_call_close(child->pointer);
    else if (child->kind == KIND_TOPIC)
        leat_topic_close(child->pointer);
    else
        leat_feed_close(child->pointer);
    child->pointer = NULL;
}

void connection_close_orphans(struct connection *connection)
{
    for (struct child *child; !connection->is_busy && (child = connection->orphans);) {
        connection->orphans = child->next;
        if (connection->client)
            child_close(child);
        free(child);
    }
}

static void child_collect(PyObject *capsule)
{
    struct child *child = PyCapsule_GetPointer(capsule, CHILD);
    PyObject *owner = child->owner;
    struct connection *connection = PyCapsule_GetPointer(owner, CONNECTION);
    child->next = connection->orphans;
    connection->orphans = child;
    connection_close_orphans(connection);
    Py_DECREF(owner);
}

PyObject *child_new(PyObject *owner, enum kind kind, void *pointer)
{
    struct child made = {kind, pointer, owner, NULL}, *child = malloc(sizeof(*child));
    PyObject *capsule = child ? PyCapsule_New(child, CHILD, child_collect) : NULL;
    if (!capsule) {
        child_close(&made);
        free(child);
        return PyErr_NoMemory();
    }
    *child = made;
    Py_INCREF(owner);
    return capsule;
}

NATIVE(release)
{
    PyObject *capsule;
    struct child *child;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) ||
        !(child = PyCapsule_GetPointer(capsule, CHILD)))
        return NULL;
    const struct connection *connection = PyCapsule_GetPointer(child->owner, CONNECTION);
    if (connection->client && !connection->is_busy)
        child_close(child);
    Py_RETURN_NONE;
}

static void connection_close(struct connection *connection)
{
    struct leat_client *client = connection->client;
    connection->client = NULL;
    PyThreadState *thread = PyEval_SaveThread();
    leat_detach(client);
    PyEval_RestoreThread(thread);
    Py_CLEAR(connection->flights);
    Py_CLEAR(connection->queue);
}

static void connection_collect(PyObject *capsule)
{
    struct connection *connection = PyCapsule_GetPointer(capsule, CONNECTION);
    if (connection->is_busy) /* a fork has copied it in the middle of a call */
        return;
    connection_close(connection);
    free(connection);
}

NATIVE(attach)
{
    char why[256] = "";
    struct leat_options options = {.explanation = why, .explanation_bytes = sizeof(why)};
    PyObject *flights, *queue;
    if (!PyArg_ParseTuple(arguments, "zIKKOO", &options.socket, &options.in_flight_max,
                          &options.attach_timeout_ns, &options.linger_ns, &flights, &queue))
        return NULL;
    struct connection *connection = calloc(1, sizeof(*connection));
    PyObject *capsule =
        connection ? PyCapsule_New(connection, CONNECTION, connection_collect) : NULL;
    if (!capsule) {
        free(connection);
        return PyErr_NoMemory();
    }
    PyThreadState *thread = PyEval_SaveThread();
    int rc = leat_attach(&options, &connection->client);
    if (rc == LEAT_OK)
        rc = leat_nonblocking(connection->client);
    PyEval_RestoreThread(thread);
    connection->flights = Py_NewRef(flights);
    connection->queue = Py_NewRef(queue);
    if (rc >= 0)
        return Py_BuildValue("Ni", capsule, rc);
    Py_DECREF(capsule);
    return native_explain(rc, why);
}

NATIVE(detach)
{
    PyObject *capsule;
    struct connection *connection;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) || !(connection = connection_of(capsule)))
        return NULL;
    connection_close(connection);
    Py_RETURN_NONE;
}

NATIVE(wake)
{
    PyObject *capsule;
    struct connection *connection;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) || !(connection = connection_of(capsule)))
        return NULL;
    leat_wake(connection->client);
    Py_RETURN_NONE;
}

NATIVE(state)
{
    PyObject *capsule;
    struct connection *connection;
    unsigned flags;
    if (!PyArg_ParseTuple(arguments, "OI", &capsule, &flags) ||
        !(connection = connection_of(capsule)))
        return NULL;
    return PyBool_FromLong(leat_state(connection->client, flags) == flags);
}

PyMethodDef handle_functions[] = {
    {"state", state, METH_VARARGS, NULL},     {"attach", attach, METH_VARARGS, NULL},
    {"detach", detach, METH_VARARGS, NULL},   {"wake", wake, METH_VARARGS, NULL},
    {"release", release, METH_VARARGS, NULL}, {0},
};
