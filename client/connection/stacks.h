/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells AddressSanitizer about switches between stacks. In other builds these do nothing.
 */
#ifndef LEAT_CLIENT_STACKS_H
#define LEAT_CLIENT_STACKS_H

#if defined(__SANITIZE_ADDRESS__)
#define LEAT_WITH_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define LEAT_WITH_ASAN 1
#endif
#endif

#ifdef LEAT_WITH_ASAN
#include <sanitizer/asan_interface.h>
#define LEAT_STACK_LEAVE(saved, bottom, bytes) __sanitizer_start_switch_fiber(saved, bottom, bytes)
#define LEAT_STACK_ENTER(saved, bottom, bytes) __sanitizer_finish_switch_fiber(saved, bottom, bytes)
#define LEAT_STACK_FORGET(bottom, bytes)       __asan_unpoison_memory_region(bottom, bytes)
#else
#define LEAT_STACK_LEAVE(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define LEAT_STACK_ENTER(saved, bottom, bytes) ((void)(saved), (void)(bottom), (void)(bytes))
#define LEAT_STACK_FORGET(bottom, bytes)       ((void)0)
#endif

#endif
