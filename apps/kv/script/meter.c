/* SPDX-License-Identifier: Apache-2.0
 *
 * One Lua instruction can concatenate, compare or parse a string of any length, and allocate
 * nothing. The linker sends those three calls of Lua's static library through here (--wrap), so
 * that their bytes count against the script's limit.
 */
#include <string.h>

#include "script/script.h"

char *__real_luaZ_openspace(lua_State *lua, void *buffer, size_t bytes);
char *__wrap_luaZ_openspace(lua_State *lua, void *buffer, size_t bytes);
int __real_luaO_str2d(const char *digits, lua_Number *ret_number);
int __wrap_luaO_str2d(const char *digits, lua_Number *ret_number);
int __wrap_strcoll(const char *left, const char *right);

/* Provides the room for a concatenation. */
__attribute__((used)) char *__wrap_luaZ_openspace(lua_State *lua, void *buffer, size_t bytes)
{
    sandbox_spend(bytes / STORE_STEP_BYTES);
    return __real_luaZ_openspace(lua, buffer, bytes);
}

__attribute__((used)) int __wrap_luaO_str2d(const char *digits, lua_Number *ret_number)
{
    sandbox_spend(1 + strlen(digits));
    return __real_luaO_str2d(digits, ret_number);
}

/* Only Lua calls it. The order must not depend on a gateway's locale. */
__attribute__((used)) int __wrap_strcoll(const char *left, const char *right)
{
    sandbox_spend(1 + strlen(left) / STORE_STEP_BYTES);
    return strcmp(left, right);
}
