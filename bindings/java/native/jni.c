/* SPDX-License-Identifier: Apache-2.0
 *
 * libleat-jni: the native methods of Jni.java, for Java runtimes without java.lang.foreign. It
 * knows nothing of Leat, and builds without a JDK.
 */
#include <dlfcn.h>
#include <stddef.h>
#include <stdint.h>

/* The JNI specification fixes the indexes of this table. */
struct jni {
    void *others[229];
    void *(*new_direct_byte_buffer)(const struct jni **env, void *address, int64_t bytes);
    void *(*get_direct_buffer_address)(const struct jni **env, void *buffer);
};

typedef int64_t any_function(int64_t, int64_t, int64_t, int64_t, int64_t, int64_t, int64_t);

/* On x86-64, Java's long is passed like a pointer, and a function ignores surplus arguments. */
#define METHOD(type, name, ...)                                                                    \
    __attribute__((visibility("default")))                                                         \
    type Java_leat_Jni_##name(const struct jni **, void *, __VA_ARGS__);                           \
    type Java_leat_Jni_##name(__attribute__((unused)) const struct jni **env,                      \
                              __attribute__((unused)) void *self, __VA_ARGS__)

METHOD(void *, address, void *buffer)
{
    return (*env)->get_direct_buffer_address(env, buffer);
}

METHOD(void *, wrap, void *address, int32_t bytes)
{
    return (*env)->new_direct_byte_buffer(env, address, bytes);
}

METHOD(void *, symbol, void *library, void *name)
{
    void *handle = dlopen((*env)->get_direct_buffer_address(env, library), RTLD_LAZY);
    return handle ? dlsym(handle, (*env)->get_direct_buffer_address(env, name)) : NULL;
}

METHOD(int64_t, call, any_function *function, int64_t a, int64_t b, int64_t c, int64_t d, int64_t e,
       int64_t f, int64_t g)
{
    return function(a, b, c, d, e, f, g);
}
