/* SPDX-License-Identifier: Apache-2.0
 *
 * Python's objects to flat records (leat/bulk.h), and back.
 */
#include "native.h"

/* ---- packing ---- */

struct packer {
    PyObject *array;
    char *bytes;
    size_t used, capacity;
};

static inline bool packer_put(struct packer *packer, const void *data, size_t length)
{
    if (length > INT32_MAX)
        return native_fail(LEAT_ETOOBIG) != NULL;
    if (packer->used + length + 8 > packer->capacity) { /* with room for the padding */
        packer->capacity = 2 * packer->capacity + length + 256;
        if (PyByteArray_Resize(packer->array, (Py_ssize_t)packer->capacity) != 0)
            return false;
        packer->bytes = PyByteArray_AsString(packer->array);
    }
    memcpy(packer->bytes + packer->used, data, length);
    packer->used += length;
    return true;
}

static bool packer_put_object(struct packer *packer, PyObject *object, uint32_t *ret_length)
{
    Py_buffer view;
    if (PyObject_GetBuffer(object, &view, PyBUF_SIMPLE) != 0)
        return false;
    bool is_put = packer_put(packer, view.buf, (size_t)view.len);
    *ret_length = (uint32_t)view.len;
    PyBuffer_Release(&view);
    return is_put;
}

static bool header_pack(struct packer *packer, PyObject *pair)
{
    if (!PyTuple_Check(pair) || PyTuple_Size(pair) != 2 ||
        !PyUnicode_Check(PyTuple_GetItem(pair, 0))) {
        PyErr_SetString(PyExc_TypeError, "a header must be a tuple of a str and bytes");
        return false;
    }
    PyObject *name =
        PyUnicode_AsEncodedString(PyTuple_GetItem(pair, 0), "utf-8", "surrogateescape");
    uint32_t lengths[2] = {0};
    size_t at = packer->used;
    bool is_put = name && packer_put(packer, lengths, sizeof(lengths)) &&
                  packer_put_object(packer, name, &lengths[0]) &&
                  packer_put_object(packer, PyTuple_GetItem(pair, 1), &lengths[1]);
    if (is_put)
        memcpy(packer->bytes + at, lengths, sizeof(lengths));
    Py_XDECREF(name);
    return is_put;
}

/* A Message and a Record begin with the same four fields. */
static bool message_pack(struct packer *packer, PyObject *message, struct leat_flat *head)
{
    PyObject *value = PyTuple_GetItem(message, 0), *key = PyTuple_GetItem(message, 1);
    PyObject *headers = PyTuple_GetItem(message, 2), *time = PyTuple_GetItem(message, 3);
    head->flags |= (value == Py_None ? LEAT_FLAT_NULL : 0) | (key == Py_None ? 0 : LEAT_FLAT_KEY) |
                   (time == Py_None ? 0 : LEAT_FLAT_TIMED);
    head->create_time_ns = time == Py_None ? 0 : PyLong_AsLongLong(time);
    if (PyErr_Occurred() ||
        (value != Py_None && !packer_put_object(packer, value, &head->value_length)) ||
        (key != Py_None && !packer_put_object(packer, key, &head->key_length)))
        return false;
    PyObject *pairs = PyDict_Check(headers) ? PyDict_Items(headers) : PySequence_List(headers);
    bool is_put = pairs != NULL;
    while (is_put && head->header_count < PyList_Size(pairs))
        is_put = header_pack(packer, PyList_GetItem(pairs, head->header_count++));
    Py_XDECREF(pairs);
    return is_put;
}

static bool record_pack(struct packer *packer, PyObject *item, struct leat_flat head)
{
    size_t at = packer->used;
    bool is_message = !PyBytes_CheckExact(item) && PyTuple_Check(item) && PyTuple_Size(item) >= 4;
    if (!packer_put(packer, &head, sizeof(head)) ||
        !(is_message ? message_pack(packer, item, &head)
                     : packer_put_object(packer, item, &head.value_length)))
        return false;
    packer->used = (packer->used + 7) & ~(size_t)7;
    if (packer->used - at > INT32_MAX)
        return native_fail(LEAT_ETOOBIG) != NULL;
    head.bytes = (uint32_t)(packer->used - at);
    memcpy(packer->bytes + at, &head, sizeof(head));
    return true;
}

NATIVE(pack)
{
    struct leat_flat head = {.size = sizeof(head)};
    PyObject *items;
    uint32_t ticket;
    if (!PyArg_ParseTuple(arguments, "O!IIKI", &PyTuple_Type, &items, &head.log, &head.flags,
                          &head.offset, &ticket))
        return NULL;
    Py_ssize_t count = PyTuple_Size(items);
    struct packer packer = {.capacity = (size_t)count * 3 * sizeof(head)};
    if (!(packer.array = PyByteArray_FromStringAndSize(NULL, (Py_ssize_t)packer.capacity)))
        return NULL;
    packer.bytes = PyByteArray_AsString(packer.array);
    bool is_put = true;
    for (Py_ssize_t i = 0; is_put && i < count; i++) {
        if (i == count - 1)
            head.flags &= ~(uint32_t)LEAT_FLAT_JOINED;
        head.user = (uint64_t)ticket << 32 | (uint32_t)i;
        is_put = record_pack(&packer, PyTuple_GetItem(items, i), head);
        bool chains = (head.flags & (LEAT_FLAT_AT | LEAT_FLAT_JOINED)) == LEAT_FLAT_AT;
        head.flags &= chains ? LEAT_FLAT_AT : LEAT_FLAT_JOINED;
        head.offset = chains ? (head.offset + 1) | LEAT_CHAINED : 0;
    }
    if (!is_put || PyByteArray_Resize(packer.array, (Py_ssize_t)packer.used) != 0)
        Py_CLEAR(packer.array);
    return packer.array;
}

/* ---- unpacking what feed_read has returned ---- */

#define RECORD_FIELDS 8

static PyTypeObject *record_type;

int records_init(PyObject *module)
{
    static PyStructSequence_Field fields[RECORD_FIELDS + 1] = {
        {"value", "bytes; None for a tombstone"},
        {"key", "bytes, or None"},
        {"headers", "pairs of a name and bytes"},
        {"create_time_ns", "the producer's time, or None"},
        {"offset", "in its log or partition"},
        {"partition", "0 in a log"},
        {"time_ns", "the log time, since 1970"},
        {"in_transaction", "whether a transaction appended it"},
    };
    static PyStructSequence_Desc description = {"leat.Record", "A record that was read.", fields,
                                                RECORD_FIELDS};
    record_type = PyStructSequence_NewType(&description);
    return PyModule_AddObjectRef(module, "Record", (PyObject *)record_type);
}

static const struct leat_flat *flat_next(const struct leat_flat *head)
{
    return (const void *)((const char *)head + head->bytes);
}

static PyObject *value_of(const struct leat_flat *head)
{
    if (head->flags & LEAT_FLAT_NULL)
        Py_RETURN_NONE;
    return PyBytes_FromStringAndSize((const char *)head + head->size, head->value_length);
}

static PyObject *headers_of(const char *at, uint32_t count)
{
    PyObject *headers = PyTuple_New(count);
    for (uint32_t i = 0; headers && i < count; i++) {
        uint32_t lengths[2];
        memcpy(lengths, at, sizeof(lengths));
        at += sizeof(lengths);
        PyObject *pair =
            Py_BuildValue("Ny#", PyUnicode_DecodeUTF8(at, lengths[0], "surrogateescape"),
                          at + lengths[0], (Py_ssize_t)lengths[1]);
        if (!pair || PyTuple_SetItem(headers, i, pair) != 0)
            Py_CLEAR(headers);
        at += (size_t)lengths[0] + lengths[1];
    }
    return headers;
}

static PyObject *record_of(const struct leat_flat *head)
{
    const char *key = (const char *)head + head->size + head->value_length;
    PyObject *record = PyStructSequence_New(record_type);
    if (!record)
        return NULL;
    PyObject *fields[RECORD_FIELDS] = {
        value_of(head),
        head->flags & LEAT_FLAT_KEY ? PyBytes_FromStringAndSize(key, head->key_length)
                                    : Py_NewRef(Py_None),
        headers_of(key + head->key_length, head->header_count),
        head->flags & LEAT_FLAT_TIMED ? PyLong_FromLongLong(head->create_time_ns)
                                      : Py_NewRef(Py_None),
        PyLong_FromUnsignedLongLong(head->offset),
        PyLong_FromUnsignedLong(head->partition),
        PyLong_FromUnsignedLongLong(head->time_ns),
        PyBool_FromLong(head->flags & LEAT_FLAT_TXN),
    };
    for (int i = 0; i < RECORD_FIELDS; i++)
        PyStructSequence_SetItem(record, i, fields[i]);
    if (PyErr_Occurred())
        Py_CLEAR(record);
    return record;
}

static const struct leat_flat *range_parse(PyObject *arguments, Py_ssize_t *ret_count)
{
    PyObject *data;
    Py_ssize_t first;
    if (!PyArg_ParseTuple(arguments, "Snn", &data, &first, ret_count))
        return NULL;
    const struct leat_flat *head = (const void *)PyBytes_AsString(data);
    while (first-- > 0)
        head = flat_next(head);
    return head;
}

static inline PyObject *list_of(PyObject *arguments, PyObject *(*convert)(const struct leat_flat *))
{
    Py_ssize_t count = 0;
    const struct leat_flat *head = range_parse(arguments, &count);
    PyObject *list = head ? PyList_New(count) : NULL;
    for (Py_ssize_t i = 0; list && i < count; i++, head = flat_next(head)) {
        PyObject *item = convert(head);
        if (!item || PyList_SetItem(list, i, item) != 0)
            Py_CLEAR(list);
    }
    return list;
}

NATIVE(records)
{
    return list_of(arguments, record_of);
}

NATIVE(values)
{
    return list_of(arguments, value_of);
}

NATIVE(joined)
{
    Py_ssize_t count = 0, bytes = 0;
    const struct leat_flat *first = range_parse(arguments, &count), *head = first;
    if (!first)
        return NULL;
    for (Py_ssize_t i = 0; i < count; i++, head = flat_next(head))
        bytes += head->value_length;
    PyObject *all = PyBytes_FromStringAndSize(NULL, bytes);
    char *to = all ? PyBytes_AsString(all) : NULL;
    for (head = first; to && count-- > 0; head = flat_next(head))
        to = mempcpy(to, (const char *)head + head->size, head->value_length);
    return all;
}

PyMethodDef record_functions[] = {
    {"pack", pack, METH_VARARGS, NULL},
    {"records", records, METH_VARARGS, NULL},
    {"values", values, METH_VARARGS, NULL},
    {"joined", joined, METH_VARARGS, NULL},
    {0},
};
