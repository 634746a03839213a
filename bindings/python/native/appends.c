/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting appends and collecting their results, without a Python object for each. An append's
 * `user` is its flight's ticket, and below it its index in that flight. Flights that find no
 * room wait in one queue, and each pump starts them in their order. A commit waits there as its
 * ticket, and starts itself when it is the first.
 */
#include "native.h"

#include <time.h>

#define RESULTS_MAX 256

enum state { STATE_UNSENT, STATE_SENT, STATE_APPENDED, STATE_REFUSED, STATE_UNKNOWN };

/* The content of a bytearray. leat/_appends.py reads it. */
struct flight {
    int64_t next, used_bytes;
    int64_t in_flight;
    int64_t located; /* appended at a known offset */
    int64_t is_told; /* the program has its outcome, or knows that it is unknown */
    int64_t lost;    /* its share of the connection's, until it is told */
    int64_t count;
    int64_t was_sent; /* at least one append */
    struct row {
        int64_t state, error;
        int64_t value; /* the offset, or the error's detail */
        int64_t partition;
    } rows[];
};

static struct flight *flight_of(PyObject *bytes)
{
    return (void *)PyByteArray_AsString(bytes);
}

static void flight_lose(struct connection *connection, struct flight *flight, int error)
{
    if (flight->is_told || error == LEAT_ECONDITION)
        return;
    flight->lost++;
    connection->lost++;
    connection->lost_error = error;
}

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
    flight->was_sent |= state == STATE_SENT;
}

static void flight_withdraw(struct connection *connection, struct flight *flight, int error)
{
    while (flight->next < flight->count) {
        flight->rows[flight->next++] = (struct row){.state = STATE_REFUSED, .error = error};
        flight_lose(connection, flight, error);
    }
}

/* Forgets a flight that has ended. `news` gets its ticket, unless it is None. */
static bool flight_settle(struct connection *connection, const struct flight *flight,
                          PyObject *ticket, PyObject *news)
{
    if (flight->next < flight->count || flight->in_flight > 0)
        return true;
    return PyDict_DelItem(connection->flights, ticket) == 0 &&
           (news == Py_None || PyList_Append(news, ticket) == 0);
}

/* `start` is a tuple of leat/_native.pyi. Returns 1 if nothing is left to send, 0 or -1. */
static int flight_send(struct connection *connection, PyObject *start, PyObject *news)
{
    PyObject *ticket, *results, *buffer;
    uint32_t level;
    long long left_ns;
    int tells_start;
    struct timespec now;
    if (PyLong_Check(start))
        return news == Py_None ? 0 : PyList_Append(news, start);
    if (!PyArg_ParseTuple(start, "OYYILp", &ticket, &results, &buffer, &level, &left_ns,
                          &tells_start))
        return -1;
    struct flight *flight = flight_of(results);
    const char *records = PyByteArray_AsString(buffer);
    if (flight->next == flight->count)
        return 1; /* it was withdrawn */
    clock_gettime(CLOCK_MONOTONIC, &now);
    left_ns -= now.tv_sec * 1000000000 + now.tv_nsec;
    if (left_ns <= 0)
        flight_withdraw(connection, flight, LEAT_EAGAIN);
    while (flight->next < flight->count) {
        size_t used, bytes = (size_t)(PyByteArray_Size(buffer) - flight->used_bytes);
        int rc = leat_bulk_append(connection->client, records + flight->used_bytes, bytes, level,
                                  (uint64_t)left_ns, &used);
        if (rc == LEAT_EAGAIN)
            return 0;
        if (rc < 0) {
            flight_pass(flight, records, STATE_REFUSED, rc);
            flight_lose(connection, flight, rc);
        }
        for (int i = 0; i < rc; i++)
            flight_pass(flight, records, STATE_SENT, 0);
    }
    if (tells_start && news != Py_None && PyList_Append(news, ticket) != 0)
        return -1;
    return flight_settle(connection, flight, ticket, news) ? 1 : -1;
}

static bool queue_send(struct connection *connection, PyObject *news)
{
    int sent = 1;
    while (sent > 0 && PySequence_Size(connection->queue) > 0) {
        PyObject *start = PySequence_GetItem(connection->queue, 0);
        sent = start ? flight_send(connection, start, news) : -1;
        Py_XDECREF(start);
        if (sent > 0 && PySequence_DelItem(connection->queue, 0) != 0)
            return false;
    }
    return sent >= 0;
}

NATIVE(append)
{
    struct connection *connection;
    PyObject *owner, *start;
    if (!PyArg_ParseTuple(arguments, "OO!", &owner, &PyTuple_Type, &start) ||
        !(connection = connection_of(owner)) ||
        PyDict_SetItem(connection->flights, PyTuple_GetItem(start, 0), PyTuple_GetItem(start, 1)) !=
            0)
        return NULL;
    int sent =
        PySequence_Size(connection->queue) == 0 ? flight_send(connection, start, Py_None) : 0;
    if (sent == 0)
        return PyObject_CallMethod(connection->queue, "append", "(O)", start);
    return sent < 0 ? NULL : Py_NewRef(Py_None);
}

/* This and the next two make no call into libleat, so they also serve a closed connection. */
NATIVE(withdraw)
{
    struct connection *connection;
    PyObject *owner, *ticket, *results;
    int error;
    if (!PyArg_ParseTuple(arguments, "OOYi", &owner, &ticket, &results, &error) ||
        !(connection = PyCapsule_GetPointer(owner, CONNECTION)))
        return NULL;
    flight_withdraw(connection, flight_of(results), error);
    if (connection->flights && PyDict_GetItem(connection->flights, ticket) &&
        !flight_settle(connection, flight_of(results), ticket, Py_None))
        return NULL;
    Py_RETURN_NONE;
}

NATIVE(tell)
{
    struct connection *connection;
    PyObject *owner, *results;
    if (!PyArg_ParseTuple(arguments, "OY", &owner, &results) ||
        !(connection = PyCapsule_GetPointer(owner, CONNECTION)))
        return NULL;
    struct flight *flight = flight_of(results);
    if (!flight->is_told)
        connection->lost -= flight->lost;
    flight->is_told = true;
    Py_RETURN_NONE;
}

NATIVE(end_linger)
{
    struct connection *connection;
    PyObject *owner;
    size_t used;
    if (!PyArg_ParseTuple(arguments, "O", &owner) ||
        !(connection = PyCapsule_GetPointer(owner, CONNECTION)))
        return NULL;
    if (connection->client)
        (void)leat_bulk_append(connection->client, NULL, 0, LEAT_ACK_DURABLE, 0, &used);
    Py_RETURN_NONE;
}

NATIVE(losses)
{
    struct connection *connection;
    PyObject *owner;
    if (!PyArg_ParseTuple(arguments, "O", &owner) ||
        !(connection = PyCapsule_GetPointer(owner, CONNECTION)))
        return NULL;
    return Py_BuildValue("Li", (long long)connection->lost, connection->lost_error);
}

static void flight_note(struct connection *connection, struct flight *flight,
                        const struct leat_result *result)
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
    if (end != LEAT_END_OK)
        flight_lose(connection, flight, result->error);
}

static bool results_note(struct connection *connection, const struct leat_result *results,
                         int count, PyObject *news)
{
    bool is_well = true;
    for (int i = 0; is_well && i < count;) {
        uint64_t number = results[i].user >> 32;
        PyObject *ticket = PyLong_FromUnsignedLongLong(number);
        PyObject *found = ticket ? PyObject_GetItem(connection->flights, ticket) : NULL;
        struct flight *flight = found ? flight_of(found) : NULL;
        while (flight && i < count && results[i].user >> 32 == number)
            flight_note(connection, flight, &results[i++]);
        is_well = flight && flight_settle(connection, flight, ticket, news);
        Py_XDECREF(found);
        Py_XDECREF(ticket);
    }
    return is_well;
}

NATIVE(pump)
{
    struct leat_result results[RESULTS_MAX];
    struct connection *connection;
    PyObject *owner, *news;
    uint64_t spin_ns;
    int count = 0;
    if (!PyArg_ParseTuple(arguments, "OKO", &owner, &spin_ns, &news) ||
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
    unsigned in_flight = leat_in_flight(connection->client);
    if (!results_note(connection, results, count, news) || !queue_send(connection, news))
        return NULL;
    return PyBool_FromLong(count == 0 && leat_in_flight(connection->client) == in_flight);
}

PyMethodDef append_functions[] = {
    {"append", append, METH_VARARGS, NULL},
    {"withdraw", withdraw, METH_VARARGS, NULL},
    {"tell", tell, METH_VARARGS, NULL},
    {"losses", losses, METH_VARARGS, NULL},
    {"end_linger", end_linger, METH_VARARGS, NULL},
    {"pump", pump, METH_VARARGS, NULL},
    {0},
};
