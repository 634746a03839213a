/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting calls and taking their answers, and the functions of topics and feeds.
 */
#include "native.h"

static PyObject *started(PyObject *owner, int rc, struct leat_call **call)
{
    if (rc == LEAT_EAGAIN)
        Py_RETURN_NONE;
    return rc < 0 ? native_fail(rc) : child_new(owner, KIND_CALL, *call);
}

NATIVE(admin)
{
    struct leat_resource resource = {.size = sizeof(resource)};
    struct connection *connection;
    struct leat_call *call;
    PyObject *owner;
    const char *name;
    int operation, replicated, compacted;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OisI(ppIIKKKKKK)K", &owner, &operation, &name,
                          &resource.partitions, &replicated, &compacted, &resource.replicas,
                          &resource.entry_bytes_max, &resource.segment_bytes, &resource.arena_bytes,
                          &resource.retention_bytes, &resource.retention_ns,
                          &resource.compact_lag_ns, &resource.tombstone_ns, &timeout_ns) ||
        !(connection = connection_of(owner)))
        return NULL;
    if (snprintf(resource.name, sizeof(resource.name), "%s", name) >= (int)sizeof(resource.name))
        return native_fail(LEAT_EINVAL);
    resource.flags =
        (replicated ? LEAT_RESOURCE_REPLICATED : 0) | (compacted ? LEAT_RESOURCE_COMPACTED : 0);
    return started(owner,
                   leat_admin_start(connection->client, operation, &resource, timeout_ns, &call),
                   &call);
}

NATIVE(log_end)
{
    struct connection *connection;
    struct leat_call *call;
    PyObject *owner;
    uint32_t log, level;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OIIK", &owner, &log, &level, &timeout_ns) ||
        !(connection = connection_of(owner)))
        return NULL;
    return started(owner, leat_log_end_start(connection->client, log, level, timeout_ns, &call),
                   &call);
}

NATIVE(commit)
{
    struct connection *connection;
    struct child *feed = NULL;
    struct leat_call *call;
    PyObject *owner, *records, *member;
    uint64_t timeout_ns;
    int is_ordered;
    if (!PyArg_ParseTuple(arguments, "OYOpK", &owner, &records, &member, &is_ordered,
                          &timeout_ns) ||
        !(connection = connection_of(owner)) ||
        (member != Py_None && !(feed = child_of(member, KIND_FEED))))
        return NULL;
    size_t bytes = (size_t)PyByteArray_Size(records);
    uint32_t flags = feed && is_ordered ? LEAT_COMMIT_ORDERED : 0;
    int rc = feed && bytes == 0
                 ? leat_feed_commit_start(feed->pointer, timeout_ns, &call)
                 : leat_bulk_commit_start(connection->client, PyByteArray_AsString(records), bytes,
                                          feed ? feed->pointer : NULL, flags, timeout_ns, &call);
    return started(owner, rc, &call);
}

/* ---- answers ---- */

static PyObject *numbers_of(const uint32_t *numbers, unsigned count)
{
    PyObject *tuple = PyTuple_New(count);
    for (unsigned i = 0; tuple && i < count; i++) {
        PyObject *number = PyLong_FromUnsignedLong(numbers[i]);
        if (!number || PyTuple_SetItem(tuple, i, number) != 0)
            Py_CLEAR(tuple);
    }
    return tuple;
}

static PyObject *item_of(const void *item, bool is_placement)
{
    const struct leat_placement *placement = item;
    const struct leat_resource *resource = item;
    if (is_placement)
        return Py_BuildValue("sIN", placement->name, placement->leader_node,
                             numbers_of(placement->replicas, placement->replica_count));
    return Py_BuildValue("sII", resource->name, resource->log, resource->partitions);
}

/* Making a list may run a finalizer that closes the client, so the items are copied first. */
static PyObject *items_of(const struct leat_answer *answer, bool are_placements)
{
    PyObject *copy = PyBytes_FromStringAndSize(answer->items,
                                               (Py_ssize_t)answer->item_count * answer->item_bytes);
    PyObject *list = copy ? PyList_New(answer->item_count) : NULL;
    for (uint32_t i = 0; list && i < answer->item_count; i++) {
        PyObject *item =
            item_of(PyBytes_AsString(copy) + (size_t)i * answer->item_bytes, are_placements);
        if (!item || PyList_SetItem(list, i, item) != 0)
            Py_CLEAR(list);
    }
    Py_XDECREF(copy);
    return list;
}

NATIVE(answer_take)
{
    struct leat_answer answer = {.size = sizeof(answer)};
    struct child *call;
    PyObject *capsule, *value;
    const char *form;
    if (!PyArg_ParseTuple(arguments, "Os", &capsule, &form) ||
        !(call = child_of(capsule, KIND_CALL)))
        return NULL;
    int rc = leat_call_poll(call->pointer, &answer);
    if (rc <= 0)
        return rc < 0 ? native_fail(rc) : Py_NewRef(Py_None);
    PyObject *explanation =
        PyUnicode_DecodeUTF8(answer.explanation, (Py_ssize_t)strlen(answer.explanation), "replace");
    if (answer.error != LEAT_OK || strcmp(form, "number") == 0)
        value = PyLong_FromUnsignedLongLong(answer.value);
    else if (answer.handle)
        value = child_new(call->owner, strcmp(form, "topic") == 0 ? KIND_TOPIC : KIND_FEED,
                          answer.handle);
    else
        value = items_of(&answer, strcmp(form, "placements") == 0);
    return Py_BuildValue("iNNN", answer.outcome == LEAT_END_OK ? 0 : answer.error,
                         PyBool_FromLong(answer.outcome == LEAT_END_UNKNOWN), value, explanation);
}

/* ---- topics ---- */

NATIVE(topic_open)
{
    struct connection *connection;
    struct leat_call *call;
    PyObject *owner;
    const char *name;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OsK", &owner, &name, &timeout_ns) ||
        !(connection = connection_of(owner)))
        return NULL;
    return started(owner, leat_topic_open_start(connection->client, name, timeout_ns, &call),
                   &call);
}

NATIVE(topic_refresh)
{
    struct child *topic;
    struct leat_call *call;
    PyObject *capsule;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OK", &capsule, &timeout_ns) ||
        !(topic = child_of(capsule, KIND_TOPIC)))
        return NULL;
    return started(topic->owner, leat_topic_refresh_start(topic->pointer, timeout_ns, &call),
                   &call);
}

NATIVE(topic_route)
{
    struct child *topic;
    PyObject *capsule, *records;
    if (!PyArg_ParseTuple(arguments, "OY", &capsule, &records) ||
        !(topic = child_of(capsule, KIND_TOPIC)))
        return NULL;
    size_t bytes = (size_t)PyByteArray_Size(records);
    int rc = bytes > 0 ? leat_bulk_route(topic->pointer, PyByteArray_AsString(records), bytes) : 0;
    return rc < 0 ? native_fail(rc) : Py_NewRef(Py_None);
}

/* ---- feeds ---- */

NATIVE(feed_open)
{
    struct leat_feed_options options = {.size = sizeof(struct leat_feed_resume)};
    struct connection *connection;
    struct leat_call *call;
    PyObject *owner;
    const char *bookmarks;
    Py_ssize_t bytes;
    int follows;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OIz(IK)y#pIzKK", &owner, &options.log, &options.topic,
                          &options.from, &options.value, &bookmarks, &bytes, &follows,
                          &options.level, &options.group, &options.lease_ns, &timeout_ns) ||
        !(connection = connection_of(owner)))
        return NULL;
    options.flags = follows ? LEAT_FEED_FOLLOW : 0;
    const struct leat_feed_resume resume = {options, bytes > 0 ? (const void *)bookmarks : NULL,
                                            (size_t)bytes / sizeof(struct leat_bookmark)};
    int rc = leat_feed_open_start(connection->client, &resume.options, timeout_ns, &call);
    return started(owner, rc, &call);
}

NATIVE(feed_read)
{
    struct child *feed;
    PyObject *capsule;
    const void *records = NULL;
    size_t bytes = 0;
    unsigned max;
    if (!PyArg_ParseTuple(arguments, "OI", &capsule, &max) ||
        !(feed = child_of(capsule, KIND_FEED)))
        return NULL;
    int count = leat_feed_read(feed->pointer, max, &records, &bytes);
    if (count == 0)
        Py_RETURN_NONE;
    if (count < 0 && count != LEAT_EEND)
        return native_fail(count);
    return Py_BuildValue("Ni", PyBytes_FromStringAndSize(records, (Py_ssize_t)bytes),
                         count < 0 ? 0 : count);
}

NATIVE(feed_bookmarks)
{
    struct child *feed;
    PyObject *capsule;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) || !(feed = child_of(capsule, KIND_FEED)))
        return NULL;
    int count = leat_feed_bookmarks(feed->pointer, NULL, 0);
    if (count < 0)
        return native_fail(count);
    PyObject *all =
        PyBytes_FromStringAndSize(NULL, count * (Py_ssize_t)sizeof(struct leat_bookmark));
    if (!all)
        return NULL;
    count = leat_feed_bookmarks(feed->pointer, (void *)PyBytes_AsString(all), (size_t)count);
    if (count >= 0)
        return all;
    Py_DECREF(all);
    return native_fail(count);
}

NATIVE(feed_renew)
{
    struct child *feed;
    struct leat_call *call;
    PyObject *capsule;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OK", &capsule, &timeout_ns) ||
        !(feed = child_of(capsule, KIND_FEED)))
        return NULL;
    return started(feed->owner, leat_feed_renew_start(feed->pointer, timeout_ns, &call), &call);
}

NATIVE(feed_rewind)
{
    struct child *feed;
    PyObject *capsule;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) || !(feed = child_of(capsule, KIND_FEED)))
        return NULL;
    int rc = leat_feed_rewind(feed->pointer);
    return rc < 0 ? native_fail(rc) : Py_NewRef(Py_None);
}

NATIVE(feed_partitions)
{
    struct child *feed;
    PyObject *capsule;
    if (!PyArg_ParseTuple(arguments, "O", &capsule) || !(feed = child_of(capsule, KIND_FEED)))
        return NULL;
    unsigned count = leat_feed_partitions(feed->pointer, NULL, 0);
    uint32_t *partitions = calloc(count + 1, sizeof(*partitions));
    PyObject *tuple =
        partitions ? numbers_of(partitions, leat_feed_partitions(feed->pointer, partitions, count))
                   : PyErr_NoMemory();
    free(partitions);
    return tuple;
}

PyMethodDef call_functions[] = {
    {"admin", admin, METH_VARARGS, NULL},
    {"log_end", log_end, METH_VARARGS, NULL},
    {"commit", commit, METH_VARARGS, NULL},
    {"answer", answer_take, METH_VARARGS, NULL},
    {"topic_open", topic_open, METH_VARARGS, NULL},
    {"topic_refresh", topic_refresh, METH_VARARGS, NULL},
    {"topic_route", topic_route, METH_VARARGS, NULL},
    {"feed_open", feed_open, METH_VARARGS, NULL},
    {"feed_read", feed_read, METH_VARARGS, NULL},
    {"feed_bookmarks", feed_bookmarks, METH_VARARGS, NULL},
    {"feed_renew", feed_renew, METH_VARARGS, NULL},
    {"feed_rewind", feed_rewind, METH_VARARGS, NULL},
    {"feed_partitions", feed_partitions, METH_VARARGS, NULL},
    {0},
};
