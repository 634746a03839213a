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
#include "leat/server.h"

static void *pointer_of(jlong address)
{
    return (void *)(intptr_t)address;
}

/* An adapter's argument: a pointer, an int, or an unsigned number of 32 or 64 bits. */
#define P(index)   pointer_of(arguments[index])
#define INT(index) ((int)arguments[index])
#define U32(index) ((uint32_t)arguments[index])
#define U64(index) ((uint64_t)arguments[index])

/* VALUE returns a number or a pointer, and VOID returns nothing. */
#define FUNCTIONS(VALUE, VOID)                                                                     \
    VALUE(calloc, U64(0), U64(1))                                                                  \
    VOID(free, P(0))                                                                               \
    VALUE(poll, P(0), U64(1), INT(2))                                                              \
    VALUE(leat_admin_start, P(0), U32(1), P(2), U64(3), P(4))                                      \
    VALUE(leat_attach, P(0), P(1))                                                                 \
    VALUE(leat_bulk_append, P(0), P(1), U64(2), U32(3), U64(4), P(5))                              \
    VALUE(leat_bulk_commit_start, P(0), P(1), U64(2), P(3), U32(4), U64(5), P(6))                  \
    VALUE(leat_bulk_route, P(0), P(1), U64(2))                                                     \
    VOID(leat_call_close, P(0))                                                                    \
    VALUE(leat_call_poll, P(0), P(1))                                                              \
    VOID(leat_detach, P(0))                                                                        \
    VALUE(leat_error_name, INT(0))                                                                 \
    VALUE(leat_error_text, INT(0))                                                                 \
    VOID(leat_feed_close, P(0))                                                                    \
    VALUE(leat_feed_commit_start, P(0), U64(1), P(2))                                              \
    VALUE(leat_feed_open_start, P(0), P(1), U64(2), P(3))                                          \
    VALUE(leat_feed_partitions, P(0), P(1), U32(2))                                                \
    VALUE(leat_feed_read_into, P(0), U32(1), P(2), U64(3), P(4), P(5))                             \
    VALUE(leat_feed_renew_start, P(0), U64(1), P(2))                                               \
    VALUE(leat_feed_rewind, P(0))                                                                  \
    VALUE(leat_in_flight, P(0))                                                                    \
    VALUE(leat_log_end_start, P(0), U32(1), U32(2), U64(3), P(4))                                  \
    VALUE(leat_nonblocking, P(0))                                                                  \
    VALUE(leat_outcome, INT(0))                                                                    \
    VALUE(leat_poll, P(0), P(1), U32(2))                                                           \
    VALUE(leat_state, P(0), U32(1))                                                                \
    VOID(leat_topic_close, P(0))                                                                   \
    VALUE(leat_topic_open_start, P(0), P(1), U64(2), P(3))                                         \
    VALUE(leat_topic_refresh_start, P(0), U64(1), P(2))                                            \
    VALUE(leat_version, )                                                                          \
    VALUE(leat_wait, P(0), P(1), U32(2), U64(3))                                                   \
    VOID(leat_wake, P(0))                                                                          \
    VALUE(leat_caller_claim, P(0), U64(1), P(2))                                                   \
    VALUE(leat_caller_close, P(0))                                                                 \
    VALUE(leat_caller_offer, P(0), P(1), U64(2))                                                   \
    VALUE(leat_caller_open, P(0), P(1), P(2))                                                      \
    VALUE(leat_caller_poll, P(0), P(1), U32(2), U64(3))                                            \
    VALUE(leat_server_act, P(0), P(1))                                                             \
    VALUE(leat_server_ask, P(0), U32(1), U64(2), U64(3))                                           \
    VOID(leat_server_close, P(0))                                                                  \
    VALUE(leat_server_feed, P(0), P(1))                                                            \
    VALUE(leat_server_next, P(0), U64(1), P(2))                                                    \
    VALUE(leat_server_open, P(0), P(1))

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
