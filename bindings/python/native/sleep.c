/* SPDX-License-Identifier: Apache-2.0
 *
 * A thread's sleep without its client's lock. A signal handler can raise between any two steps of
 * Python code, also in threading.Condition. None runs in here, so the lock is always taken back and
 * the other threads are always woken.
 */
#include "native.h"

#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The content of a bytearray. The lock guards it. */
struct sleepers {
    uint32_t is_watched; /* one thread sleeps on the descriptor */
    uint32_t wake_ups;   /* of that thread; the others sleep on this word */
};

NATIVE(sleep_unlocked)
{
    PyObject *lock, *shared;
    struct pollfd look = {.events = POLLIN};
    long long sleep_ns;
    if (!PyArg_ParseTuple(arguments, "OYiL", &lock, &shared, &look.fd, &sleep_ns))
        return NULL;
    struct sleepers *sleepers = (void *)PyByteArray_AsString(shared);
    const struct timespec timeout = {sleep_ns / 1000000000, sleep_ns % 1000000000};
    const struct sleepers before = *sleepers;
    sleepers->is_watched = 1;
    PyObject *held = PyObject_CallMethod(lock, "_release_save", NULL);
    if (!held) {
        *sleepers = before;
        return NULL;
    }
    PyThreadState *thread = PyEval_SaveThread();
    if (before.is_watched)
        syscall(SYS_futex, &sleepers->wake_ups, FUTEX_WAIT_PRIVATE, before.wake_ups, &timeout);
    else
        ppoll(&look, 1, &timeout, NULL);
    PyEval_RestoreThread(thread);
    PyObject *done = PyObject_CallMethod(lock, "_acquire_restore", "(N)", held);
    if (!before.is_watched) {
        *sleepers = (struct sleepers){.wake_ups = before.wake_ups + 1};
        syscall(SYS_futex, &sleepers->wake_ups, FUTEX_WAKE_PRIVATE, INT_MAX);
    }
    return done;
}

PyMethodDef sleep_functions[] = {
    {"sleep", sleep_unlocked, METH_VARARGS, NULL},
    {0},
};
