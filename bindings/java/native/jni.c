/* SPDX-License-Identifier: Apache-2.0
 *
 * libleat-jni: the native methods of Jni.java, for Java runtimes without java.lang.foreign. Java
 * finds a function of the table below by its name, and passes its arguments as longs. The
 * function's adapter converts them and calls it by its prototype, which the compiler checks.
 *
 * Released jars load this library too, so keep every method and every row. Any thread.
 * Tests: tests/bindings/, on java17 and java21.
 */
#include <jni.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "leat/admin.h"
#include "leat/bulk.h"
#include "leat/caller.h"
#include "leat/output.h"
#include "leat/server.h"

static void *pointer_of(jlong address)
{
    return (void *)(intptr_t)address;
}

/* An adapter's argument: a pointer, an int, or an unsigned number of 32 or 64 bits. */
#define PTR(index)   pointer_of(arguments[index])
#define INT(index)   ((int)arguments[index])
#define UINT(index)  ((uint32_t)arguments[index])
#define ULONG(index) ((uint64_t)arguments[index])

/* VALUE returns a number or a pointer, and VOID returns nothing. */
#define FUNCTIONS(VALUE, VOID)                                                                     \
    VALUE(calloc, ULONG(0), ULONG(1))                                                              \
    VOID(free, PTR(0))                                                                             \
    VALUE(poll, PTR(0), ULONG(1), INT(2))                                                          \
    VALUE(leat_admin_start, PTR(0), UINT(1), PTR(2), ULONG(3), PTR(4))                             \
    VALUE(leat_attach, PTR(0), PTR(1))                                                             \
    VALUE(leat_bulk_append, PTR(0), PTR(1), ULONG(2), UINT(3), ULONG(4), PTR(5))                   \
    VALUE(leat_bulk_commit_start, PTR(0), PTR(1), ULONG(2), PTR(3), UINT(4), ULONG(5), PTR(6))     \
    VALUE(leat_bulk_route, PTR(0), PTR(1), ULONG(2))                                               \
    VOID(leat_call_close, PTR(0))                                                                  \
    VALUE(leat_call_poll, PTR(0), PTR(1))                                                          \
    VOID(leat_detach, PTR(0))                                                                      \
    VALUE(leat_error_name, INT(0))                                                                 \
    VALUE(leat_error_text, INT(0))                                                                 \
    VALUE(leat_feed_bookmarks, PTR(0), PTR(1), ULONG(2))                                           \
    VOID(leat_feed_close, PTR(0))                                                                  \
    VALUE(leat_feed_commit_start, PTR(0), ULONG(1), PTR(2))                                        \
    VALUE(leat_feed_open_start, PTR(0), PTR(1), ULONG(2), PTR(3))                                  \
    VALUE(leat_feed_partitions, PTR(0), PTR(1), UINT(2))                                           \
    VALUE(leat_feed_read_into, PTR(0), UINT(1), PTR(2), ULONG(3), PTR(4), PTR(5))                  \
    VALUE(leat_feed_renew_start, PTR(0), ULONG(1), PTR(2))                                         \
    VALUE(leat_feed_rewind, PTR(0))                                                                \
    VALUE(leat_in_flight, PTR(0))                                                                  \
    VALUE(leat_log_end_start, PTR(0), UINT(1), UINT(2), ULONG(3), PTR(4))                          \
    VALUE(leat_nonblocking, PTR(0))                                                                \
    VALUE(leat_outcome, INT(0))                                                                    \
    VALUE(leat_poll, PTR(0), PTR(1), UINT(2))                                                      \
    VALUE(leat_state, PTR(0), UINT(1))                                                             \
    VOID(leat_topic_close, PTR(0))                                                                 \
    VALUE(leat_topic_open_start, PTR(0), PTR(1), ULONG(2), PTR(3))                                 \
    VALUE(leat_topic_refresh_start, PTR(0), ULONG(1), PTR(2))                                      \
    VALUE(leat_version, )                                                                          \
    VALUE(leat_wait, PTR(0), PTR(1), UINT(2), ULONG(3))                                            \
    VOID(leat_wake, PTR(0))                                                                        \
    VALUE(leat_caller_add, PTR(0), PTR(1), PTR(2))                                                 \
    VALUE(leat_caller_claim, PTR(0), ULONG(1), PTR(2))                                             \
    VALUE(leat_caller_close, PTR(0))                                                               \
    VALUE(leat_caller_offer, PTR(0), PTR(1), ULONG(2))                                             \
    VALUE(leat_caller_open, PTR(0), PTR(1), PTR(2))                                                \
    VALUE(leat_caller_poll, PTR(0), PTR(1), UINT(2), ULONG(3))                                     \
    VALUE(leat_caller_poll_sessions, PTR(0), PTR(1), UINT(2), ULONG(3))                            \
    VALUE(leat_caller_submit, PTR(0), PTR(1), PTR(2))                                              \
    VALUE(leat_output_decode, PTR(0), PTR(1))                                                      \
    VALUE(leat_server_act, PTR(0), PTR(1))                                                         \
    VALUE(leat_server_ask, PTR(0), UINT(1), ULONG(2), ULONG(3))                                    \
    VOID(leat_server_close, PTR(0))                                                                \
    VALUE(leat_server_feed, PTR(0), PTR(1))                                                        \
    VALUE(leat_server_next, PTR(0), ULONG(1), PTR(2))                                              \
    VALUE(leat_server_open, PTR(0), PTR(1))

#define VALUE_ADAPTER(name, ...)                                                                   \
    static jlong adapt_##name(__attribute__((unused)) const jlong *arguments)                      \
    {                                                                                              \
        return (jlong)name(__VA_ARGS__);                                                           \
    }
#define VOID_ADAPTER(name, ...)                                                                    \
    static jlong adapt_##name(const jlong *arguments)                                              \
    {                                                                                              \
        name(__VA_ARGS__);                                                                         \
        return 0;                                                                                  \
    }
#define ROW(name, ...) {#name, adapt_##name},

FUNCTIONS(VALUE_ADAPTER, VOID_ADAPTER)

static const struct function {
    const char *name;
    jlong (*adapter)(const jlong *arguments);
} functions[] = {FUNCTIONS(ROW, ROW)};

#define METHOD(type, name, ...)                                                                    \
    JNIEXPORT type JNICALL Java_leat_Jni_##name(JNIEnv *, jobject, __VA_ARGS__);                   \
    JNIEXPORT type JNICALL Java_leat_Jni_##name(__attribute__((unused)) JNIEnv *env,               \
                                                __attribute__((unused)) jobject self, __VA_ARGS__)

METHOD(jlong, address, jobject buffer)
{
    return (jlong)(*env)->GetDirectBufferAddress(env, buffer);
}

METHOD(jobject, wrap, jlong address, jint bytes)
{
    return (*env)->NewDirectByteBuffer(env, pointer_of(address), bytes);
}

/* Returns the function's row, or 0. A name occurs in only one library. */
METHOD(jlong, symbol, __attribute__((unused)) jobject library, jobject name)
{
    const char *wanted = (*env)->GetDirectBufferAddress(env, name);
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        if (strcmp(functions[i].name, wanted) == 0)
            return (jlong)&functions[i];
    }
    return 0;
}

METHOD(jlong, call, jlong row, jlong a, jlong b, jlong c, jlong d, jlong e, jlong f, jlong g)
{
    const struct function *function = pointer_of(row);
    return function->adapter((const jlong[]){a, b, c, d, e, f, g});
}
