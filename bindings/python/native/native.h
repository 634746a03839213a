/* SPDX-License-Identifier: Apache-2.0
 *
 * leat._native, over Python's stable ABI. leat/_native.pyi describes its functions.
 *
 * The GIL guards every call into libleat. Only leat_attach, leat_wait and leat_detach run without
 * it, and the connection is marked busy or closed meanwhile.
 */
#ifndef LEAT_PYTHON_NATIVE_H
#define LEAT_PYTHON_NATIVE_H

#define Py_LIMITED_API 0x030f0000
#include <Python.h>

#include <leat/admin.h>
#include <leat/bulk.h>
#include <leat/caller.h>
#include <leat/output.h>
#include <leat/server.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONNECTION "leat.connection" /* the name of its capsule */

enum kind { KIND_CALL, KIND_TOPIC, KIND_FEED };

struct child {
    enum kind kind;
    void *pointer; /* NULL: it is closed */
    PyObject *owner;
    struct child *next;
};

struct connection {
    struct leat_client *client; /* NULL: it is closed */
    bool is_busy;
    struct child *orphans; /* collected while it was busy */
    PyObject *flights;     /* by ticket, the results of appends of which some have not ended */
    PyObject *queue;       /* a deque of the arguments of append() that wait for room */
    int64_t lost;          /* failures that the program was not told of */
    int lost_error;        /* of the newest */
};

/* Raises leat.errors.error_of(error), and returns NULL. */
PyObject *native_fail(int error);
PyObject *native_explain(int error, const char *explanation);

/* These raise and return NULL if the capsule or its connection is closed. */
struct connection *connection_of(PyObject *capsule);
struct child *child_of(PyObject *capsule, enum kind kind);

/* Takes `pointer`, also when it fails. */
PyObject *child_new(PyObject *owner, enum kind kind, void *pointer);
void connection_close_orphans(struct connection *connection);

int records_init(PyObject *module);
extern PyMethodDef handle_functions[], call_functions[], append_functions[], record_functions[],
    sleep_functions[], service_functions[];

#define NATIVE(name) static PyObject *name(PyObject *Py_UNUSED(module), PyObject *arguments)

#endif
