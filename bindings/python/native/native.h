/* SPDX-License-Identifier: Apache-2.0
 *
 * leat._native, over Python's stable ABI. leat/_native.pyi describes its functions.
 *
 * The GIL guards every call into libleat. Only leat_attach, leat_wait and leat_detach run without
 * it, and the connection is marked busy or closed meanwhile.
 */
#ifndef LEAT_PYTHON_NATIVE_H
#define LEAT_PYTHON_NATIVE_H

#define PY_SSIZE_T_CLEAN
#define Py_LIMITED_API 0x030b0000
#include <Python.h>

/* The headers of 3.12 and 3.13 omit the new reference, which 3.11 needs. */
#undef Py_RETURN_NONE
#define Py_RETURN_NONE return Py_NewRef(Py_None)

/* From 3.13 on, the headers call the plain functions, which refuse a format with '#' in 3.11 and
 * 3.12. Every version has these symbols in its stable ABI. */
#if PY_VERSION_HEX >= 0x030d0000
int PyArg_ParseTuple(PyObject *, const char *, ...) __asm__("_PyArg_ParseTuple_SizeT");
PyObject *Py_BuildValue(const char *, ...) __asm__("_Py_BuildValue_SizeT");
PyObject *PyObject_CallMethod(PyObject *, const char *, const char *,
                              ...) __asm__("_PyObject_CallMethod_SizeT");
#endif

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
