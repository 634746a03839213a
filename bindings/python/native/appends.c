/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting appends and collecting their results, without a Python object for each. An append's
 * `user` is its flight's ticket, and below it its index in that flight.
 */
#include "native.h"

#define RESULTS_MAX 256

enum state { STATE_UNSENT, STATE_SENT, STATE_APPENDED, STATE_REFUSED, STATE_UNKNOWN };

/* The content of a bytearray. leat/_appends.py reads it. */
struct flight {
    int64_t next, used_bytes;
    int64_t in_flight;
    int64_t located; /* appended at a known offset */
    struct row {
        int64_t state, error;
        int64_t value; /* the offset, or the error's detail */
        int64_t partition;
    } rows[];
};

/* Marks the next append, and passes its records. */
static void flight_pass(struct flight *flight, const char *records, enum state state, int error)
{
    const struct leat_flat *head;
    do {
        head = (const void *)(records + flight->used_bytes);
        flight->used_bytes += head->bytes;
    } while (head->flags & LEAT_FLAT_JOINED);
    flight->rows[flight->next++] = (struct row){state, error, 0, head->partition};
    flight->in_flight += state == STATE_SENT;
}

NATIVE(append)
{
    struct connection *connection;
    PyObject *owner, *ticket, *results, *buffer;
    uint32_t level;
    uint64_t timeout_ns;
    if (!PyArg_ParseTuple(arguments, "OOYYIK", &owner, &ticket, &results, &buffer, &level,
                          &timeout_ns) ||
        !(connection = connection_of(owner)) ||
        PyDict_SetItem(connection->flights, ticket, results) != 0)
        return NULL;
    struct flight *flight = (void *)PyByteArray_AsString(results);
    const char *records = PyByteArray_AsString(buffer);
    int64_t bytes = PyByteArray_Size(buffer), first = flight->next;
    while (flight->used_bytes < bytes) {
        size_t used;
        int rc = leat_bulk_append(connection->client, records + flight->used_bytes,
                                  (size_t)(bytes - flight->used_bytes), level, timeout_ns, &used);
        if (rc == LEAT_EAGAIN)
            break;
        if (rc < 0)
            flight_pass(flight, records, STATE_REFUSED, rc);
        for (int i = 0; i < rc; i++)
            flight_pass(flight, records, STATE_SENT, 0);
    }
    if (flight->in_flight == 0 && PyDict_DelItem(connection->flights, ticket) != 0)
        return NULL;
    return PyLong_FromLongLong(flight->next - first);
}

static void flight_note(struct flight *flight, const struct leat_result *result)
{
    struct row *row = &flight->rows[(uint32_t)result->user];
    enum leat_end end = result->error == LEAT_OK ? LEAT_END_OK : leat_outcome(result->error);
    row->state = end == LEAT_END_OK   ? STATE_APPENDED
                 : end == LEAT_END_NO ? STATE_REFUSED
                                      : STATE_UNKNOWN;
    row->error = result->error;
    row->value = (int64_t)(end == LEAT_END_OK ? result->offset : result->detail);
    flight->located += end == LEAT_END_OK && result->offset != UINT64_MAX;
    flight->in_flight--;
}

static bool results_note(PyObject *flights, const struct leat_result *results, int count)
{
    bool is_well = true;
    for (int i = 0; is_well && i < count;) {
        uint64_t number = results[i].user >> 32;
        PyObject *ticket = PyLong_FromUnsignedLongLong(number);
        PyObject *found = ticket ? PyObject_GetItem(flights, ticket) : NULL;
        struct flight *flight = found ? (void *)PyByteArray_AsString(found) : NULL;
        while (flight && i < count && results[i].user >> 32 == number)
            flight_note(flight, &results[i++]);
        is_well = flight && (flight->in_flight > 0 || PyDict_DelItem(flights, ticket) == 0);
        Py_XDECREF(found);
        Py_XDECREF(ticket);
    }
    return is_well;
}

NATIVE(pump)
{
    struct leat_result results[RESULTS_MAX];
    struct connection *connection;
    PyObject *owner;
    uint64_t spin_ns;
    int count = 0;
    if (!PyArg_ParseTuple(arguments, "OK", &owner, &spin_ns) ||
        !(connection = connection_of(owner)))
        return NULL;
    if (spin_ns > 0 && leat_in_flight(connection->client) > 0) {
        connection->is_busy = true;
        PyThreadState *thread = PyEval_SaveThread();
        count = leat_wait(connection->client, results, RESULTS_MAX, spin_ns);
        PyEval_RestoreThread(thread);
        connection->is_busy = false;
        connection_close_orphans(connection);
    }
    if (count <= 0)
        count = leat_poll(connection->client, results, RESULTS_MAX);
    if (count < 0)
        return native_fail(count);
    return results_note(connection->flights, results, count) ? PyBool_FromLong(count == 0) : NULL;
}

PyMethodDef append_functions[] = {
    {"append", append, METH_VARARGS, NULL},
    {"pump", pump, METH_VARARGS, NULL},
    {0},
};
