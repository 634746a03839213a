/* SPDX-License-Identifier: Apache-2.0
 *
 * Leat for C++17: appends, readers, services and callers (docs/develop/cpp.md). Every object frees
 * what it holds, and keeps alive what it depends on. Failures throw leat::Error. Threads and
 * lifetimes of bytes are as in the C headers, whose handles get() returns for everything else.
 */
#ifndef LEAT_LEAT_HPP
#define LEAT_LEAT_HPP

#include "leat/cpp/callers.hpp"
#include "leat/cpp/logs.hpp"
#include "leat/cpp/services.hpp"
#include "leat/cpp/sessions.hpp"

#endif
