/* SPDX-License-Identifier: Apache-2.0
 *
 * The module and its errors.
 */
#include "native.h"

PyObject *native_fail(int error)
{
    return native_explain(error, "");
}

PyObject *native_explain(int error, const char *explanation)
{
    PyObject *errors = PyImport_ImportModule("leat.errors");
    PyObject *raised = errors ? PyObject_CallMethod(errors, "error_of", "iiiN", error, 0, 0,
                                                    PyUnicode_DecodeFSDefault(explanation))
                              : NULL;
    if (raised)
        PyErr_SetObject((PyObject *)Py_TYPE(raised), raised);
    Py_XDECREF(raised);
    Py_XDECREF(errors);
    return NULL;
}

NATIVE(describe)
{
    int error;
    if (!PyArg_ParseTuple(arguments, "i", &error))
        return NULL;
    return Py_BuildValue("ss", leat_error_name(error), leat_error_text(error));
}

#define CONSTANT(name) {#name, LEAT_##name}

static const struct {
    const char *name;
    int value;
} constants[] = {
    CONSTANT(EINVAL),
    CONSTANT(EAGAIN),
    CONSTANT(EDEADLINE),
    CONSTANT(ECLOSED),
    CONSTANT(EREVOKED),
    CONSTANT(EFORK),
    CONSTANT(STATE_NODE_UP),
    CONSTANT(STATE_BUSY),
    CONSTANT(STATE_OPENING),
    CONSTANT(STATE_NODE_SILENT),
    CONSTANT(STATE_NO_LEADER),
    CONSTANT(ACK_DURABLE),
    CONSTANT(ACK_REPLICATED),
    CONSTANT(FROM_OFFSET),
    CONSTANT(FROM_START),
    CONSTANT(FROM_END),
    CONSTANT(FROM_TIME),
    CONSTANT(FLAT_AT),
    CONSTANT(FLAT_JOINED),
    CONSTANT(FLAT_FENCE),
    CONSTANT(FLAT_EXPECT),
    CONSTANT(ADMIN_LOG_OPEN),
    CONSTANT(ADMIN_LOG_LIST),
    CONSTANT(ADMIN_LOG_CREATE),
    CONSTANT(ADMIN_LOG_DELETE),
    CONSTANT(ADMIN_TOPIC_LIST),
    CONSTANT(ADMIN_TOPIC_CREATE),
    CONSTANT(ADMIN_TOPIC_DELETE),
    CONSTANT(ADMIN_TOPIC_GROW),
    CONSTANT(ADMIN_PLACEMENTS),
    CONSTANT(EEND),
    CONSTANT(ETOOBIG),
    CONSTANT(EREJECTED),
    CONSTANT(ENOTFOUND),
    CONSTANT(EVERSION),
    CONSTANT(SERVER_NO_SNAPSHOTS),
    CONSTANT(SERVER_TEST),
    CONSTANT(ASK_READ),
    CONSTANT(ASK_STOP),
    CONSTANT(CALLER_EVENTS),
    CONSTANT(CALLER_DIRECT),
    CONSTANT(CALLER_TLS),
    CONSTANT(CALLER_QUERIES_ONLY),
    CONSTANT(CALLER_SESSIONS),
    CONSTANT(REQUEST_WAKE),
    CONSTANT(REQUEST_CLOSE),
    CONSTANT(REQUEST_PAUSE),
    CONSTANT(REQUEST_CONTINUE),
    CONSTANT(REPLY_OPENED),
    CONSTANT(REPLY_CLOSED),
    CONSTANT(ENOSESSION),
    CONSTANT(SERVER_QUERIES),
    CONSTANT(REPLY_QUERY),
    CONSTANT(REPLY_EVENT),
    CONSTANT(REPLY_CONNECTION),
    CONSTANT(INPUT_COMMAND),
    CONSTANT(INPUT_TIMER),
    CONSTANT(INPUT_SESSION_OPEN),
    CONSTANT(INPUT_SESSION_CLOSE),
    CONSTANT(INPUT_VERSION),
    CONSTANT(INPUT_SNAPSHOT),
    CONSTANT(INPUT_RESTORE),
    CONSTANT(INPUT_ROLE),
    CONSTANT(INPUT_CONNECTION),
    CONSTANT(INPUT_READ),
    CONSTANT(INPUT_REPLY),
    CONSTANT(INPUT_EVENT),
    CONSTANT(INPUT_QUERY),
    CONSTANT(ACT_REPLY),
    CONSTANT(ACT_REJECT),
    CONSTANT(ACT_EMIT),
    CONSTANT(ACT_SCHEDULE),
    CONSTANT(ACT_CANCEL),
    CONSTANT(ACT_FAIL),
    CONSTANT(ACT_CLOSE),
    CONSTANT(CLOSED_BY_CALLER),
    CONSTANT(CLOSED_BY_SERVICE),
    CONSTANT(CLOSED_BY_OPERATOR),
};

PyMODINIT_FUNC PyInit__native(void)
{
    static PyMethodDef functions[] = {{"describe", describe, METH_VARARGS, NULL}, {0}};
    static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "leat._native", .m_size = -1,
                                     .m_methods = functions};
    PyObject *module = PyModule_Create(&definition);
    bool failed = !module || records_init(module) ||
                  PyModule_AddFunctions(module, handle_functions) ||
                  PyModule_AddFunctions(module, call_functions) ||
                  PyModule_AddFunctions(module, append_functions) ||
                  PyModule_AddFunctions(module, record_functions) ||
                  PyModule_AddFunctions(module, sleep_functions) ||
                  PyModule_AddFunctions(module, service_functions) ||
                  PyModule_AddStringConstant(module, "VERSION", leat_version());
    for (size_t i = 0; !failed && i < sizeof(constants) / sizeof(constants[0]); i++)
        failed = PyModule_AddIntConstant(module, constants[i].name, constants[i].value);
    if (failed)
        Py_CLEAR(module);
    return module;
}
