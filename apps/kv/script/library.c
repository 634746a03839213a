/* SPDX-License-Identifier: Apache-2.0
 *
 * A script's globals: the parts of Lua's library that reach nothing outside, and `bit`. Lua counts
 * no instructions inside a C function, so each one that can work long is charged here.
 */
#include <lualib.h>
#include <math.h>
#include <string.h>

#include "script/script.h"

#define CALL_STEPS    8u
#define COMPARE_STEPS 8u
#define NUMBER_STEPS  32u /* printing one */
#define UNPACK_MAX    8000

static uint64_t random_state;

void library_seed(uint64_t seed)
{
    random_state = store_mix(seed);
}

void library_set(lua_State *lua, const char *name)
{
    lua_pushstring(lua, name);
    lua_insert(lua, -2);
    lua_rawset(lua, LUA_GLOBALSINDEX);
}

/* ---- charging Lua's functions, which are each wrapper's upvalue ---- */

static uint64_t strings_steps(lua_State *lua, int first)
{
    uint64_t steps = CALL_STEPS;
    for (int i = first; i <= lua_gettop(lua); i++)
        steps += 1 + (lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) / SCRIPT_SCAN_BYTES : 0);
    return steps;
}

static int by_results(lua_State *lua)
{
    int count = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
    sandbox_spend(strings_steps(lua, lua_gettop(lua) - count + 1));
    return count;
}

static int by_arguments(lua_State *lua)
{
    sandbox_spend(strings_steps(lua, 1) + NUMBER_STEPS);
    return by_results(lua);
}

/* Lua's library takes an int, and would wrap a larger number. */
static int index_check(lua_State *lua, int at, int fallback)
{
    lua_Number number = luaL_optnumber(lua, at, fallback);
    luaL_argcheck(lua, fabs(number) < 1 << 30, at, "out of range");
    return (int)number;
}

static int string_rep(lua_State *lua)
{
    size_t length;
    (void)luaL_checklstring(lua, 1, &length);
    lua_Number count = luaL_checknumber(lua, 2);
    if (length == 0 || !(count >= 1)) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if (count * (lua_Number)length > SCRIPT_MEMORY_BYTES)
        sandbox_exceed(SANDBOX_MEMORY);
    return by_results(lua);
}

/* table.insert and table.remove move the elements behind a position. */
static int table_shift(lua_State *lua, bool has_position)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t moved = has_position ? (int64_t)lua_objlen(lua, 1) - index_check(lua, 2, 0) : 0;
    sandbox_spend(CALL_STEPS + (moved > 0 ? 2 * (uint64_t)moved : 0));
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

static int table_insert(lua_State *lua)
{
    return table_shift(lua, lua_gettop(lua) == 3);
}

static int table_remove(lua_State *lua)
{
    return table_shift(lua, !lua_isnoneornil(lua, 2));
}

/* The elements from the argument `at` to the one after it. */
static int64_t range_count(lua_State *lua, int at)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t last =
        lua_isnoneornil(lua, at + 1) ? (int64_t)lua_objlen(lua, 1) : index_check(lua, at + 1, 0);
    int64_t count = last - index_check(lua, at, 1) + 1;
    return count > 0 ? count : 0;
}

static int table_concat(lua_State *lua)
{
    sandbox_spend(CALL_STEPS * (uint64_t)range_count(lua, 3));
    return by_results(lua);
}

static int base_unpack(lua_State *lua)
{
    int64_t count = range_count(lua, 2);
    if (count >= UNPACK_MAX)
        return luaL_error(lua, "too many results to unpack");
    sandbox_spend(CALL_STEPS + (uint64_t)count);
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Its upvalue is the script's order, or nil. */
static int sort_compare(lua_State *lua)
{
    sandbox_spend(COMPARE_STEPS + strings_steps(lua, 1));
    if (lua_isnil(lua, lua_upvalueindex(1))) {
        lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
        return 1;
    }
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
    return 1;
}

static int table_sort(lua_State *lua)
{
    lua_settop(lua, 2);
    if (!lua_isnil(lua, 2))
        luaL_checktype(lua, 2, LUA_TFUNCTION);
    lua_pushcclosure(lua, sort_compare, 1);
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* ---- functions of our own ---- */

static int table_maxn(lua_State *lua)
{
    lua_Number highest = 0;
    luaL_checktype(lua, 1, LUA_TTABLE);
    for (lua_pushnil(lua); lua_next(lua, 1); lua_pop(lua, 1)) {
        sandbox_spend(CALL_STEPS);
        if (lua_type(lua, -2) == LUA_TNUMBER && lua_tonumber(lua, -2) > highest)
            highest = lua_tonumber(lua, -2);
    }
    lua_pushnumber(lua, highest);
    return 1;
}

/* Only the low half of an address is the same on all replicas. */
static int base_tostring(lua_State *lua)
{
    char text[40];
    luaL_checkany(lua, 1);
    sandbox_spend(NUMBER_STEPS);
    if (luaL_callmeta(lua, 1, "__tostring"))
        return 1;
    if (lua_type(lua, 1) != LUA_TTABLE && lua_type(lua, 1) != LUA_TFUNCTION &&
        !lua_isuserdata(lua, 1))
        return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
    (void)snprintf(text, sizeof(text), "%s: 0x%08x", luaL_typename(lua, 1),
                   (unsigned)(uintptr_t)lua_topointer(lua, 1));
    lua_pushstring(lua, text);
    return 1;
}

/* As in Redis 7, a command's error is caught as a string. */
static int base_pcall(lua_State *lua)
{
    sandbox_spend(4 * CALL_STEPS);
    int count = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
    struct text error = lua_toboolean(lua, 1) ? (struct text){0} : convert_tag(lua, "err");
    if (error.bytes) {
        lua_pushlstring(lua, (const char *)error.bytes, error.length);
        lua_replace(lua, -2);
    }
    return count;
}

static int math_random(lua_State *lua)
{
    int count = lua_gettop(lua);
    lua_Number fraction = (lua_Number)(store_mix(++random_state) >> 11) * 0x1p-53;
    lua_Number low = count > 1 ? trunc(luaL_checknumber(lua, 1)) : 1;
    lua_Number high = count > 0 ? trunc(luaL_checknumber(lua, count > 1 ? 2 : 1)) : 1;
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    lua_pushnumber(lua, count == 0 ? fraction : low + floor(fraction * (high - low + 1)));
    return 1;
}

static int math_randomseed(lua_State *lua)
{
    lua_Number seed = luaL_checknumber(lua, 1);
    library_seed(fabs(seed) < 0x1p63 ? (uint64_t)(int64_t)seed : 0);
    return 0;
}

static int global_refuse(lua_State *lua)
{
    const char *name = lua_type(lua, 2) == LUA_TSTRING ? lua_tostring(lua, 2) : "?";
    return luaL_error(lua,
                      lua_gettop(lua) > 2
                          ? "Script attempted to create global variable '%s'"
                          : "Script attempted to access nonexistent global variable '%s'",
                      name);
}

/* ---- bit ---- */

enum bit_operation {
    BIT_TOBIT,
    BIT_NOT,
    BIT_AND,
    BIT_OR,
    BIT_XOR,
    BIT_SWAP,
    BIT_LEFT,
    BIT_RIGHT,
    BIT_SIGNED_RIGHT,
    BIT_ROTATE_LEFT,
    BIT_ROTATE_RIGHT,
    BIT_COUNT
};

static uint32_t bits_check(lua_State *lua, int at)
{
    lua_Number number = nearbyint(luaL_checknumber(lua, at));
    return fabs(number) < 0x1p63 ? (uint32_t)(int64_t)number : 0;
}

static int bit_operate(lua_State *lua)
{
    enum bit_operation operation = (enum bit_operation)lua_tointeger(lua, lua_upvalueindex(1));
    uint32_t bits = bits_check(lua, 1), shift = operation >= BIT_LEFT ? bits_check(lua, 2) % 32 : 0;
    sandbox_spend(strings_steps(lua, 1));
    for (int i = 2; operation >= BIT_AND && operation <= BIT_XOR && i <= lua_gettop(lua); i++) {
        uint32_t other = bits_check(lua, i);
        bits = operation == BIT_AND  ? bits & other
               : operation == BIT_OR ? bits | other
                                     : bits ^ other;
    }
    bits = operation == BIT_NOT            ? ~bits
           : operation == BIT_LEFT         ? bits << shift
           : operation == BIT_RIGHT        ? bits >> shift
           : operation == BIT_SWAP         ? __builtin_bswap32(bits)
           : operation == BIT_ROTATE_LEFT  ? bits << shift | bits >> (32 - shift) % 32
           : operation == BIT_ROTATE_RIGHT ? bits >> shift | bits << (32 - shift) % 32
                                           : bits;
    lua_pushnumber(lua, (int32_t)bits >> (operation == BIT_SIGNED_RIGHT ? shift : 0));
    return 1;
}

static int bit_tohex(lua_State *lua)
{
    int width = index_check(lua, 2, 8), digits = width < -8 || width > 8 ? 8
                                                 : width < 0             ? -width
                                                                         : width;
    char text[9];
    (void)snprintf(text, sizeof(text), width < 0 ? "%08X" : "%08x", bits_check(lua, 1));
    lua_pushstring(lua, text + 8 - digits);
    return 1;
}

static void bit_open(lua_State *lua)
{
    static const char *const names[BIT_COUNT] = {"tobit",   "bnot",  "band",   "bor",
                                                 "bxor",    "bswap", "lshift", "rshift",
                                                 "arshift", "rol",   "ror"};
    for (int i = 0; i < BIT_COUNT; i++) {
        lua_pushinteger(lua, i);
        lua_pushcclosure(lua, bit_operate, 1);
        lua_setfield(lua, -2, names[i]);
    }
    lua_pushcfunction(lua, bit_tohex);
    lua_setfield(lua, -2, "tohex");
}

/* ---- opening ---- */

/* Each row replaces a function of a table. Without a wrapper it removes it. */
static void functions_replace(lua_State *lua)
{
    static const struct {
        const char *table, *name;
        lua_CFunction wrapper;
    } rows[] = {
        {"_G", "collectgarbage", NULL},
        {"_G", "coroutine", NULL},
        {"_G", "dofile", NULL},
        {"_G", "gcinfo", NULL},
        {"_G", "getfenv", NULL},
        {"_G", "load", NULL},
        {"_G", "loadfile", NULL},
        {"_G", "loadstring", NULL},
        {"_G", "newproxy", NULL},
        {"_G", "print", NULL},
        {"_G", "setfenv", NULL},
        {"_G", "pcall", base_pcall},
        {"_G", "tonumber", by_arguments},
        {"_G", "tostring", base_tostring},
        {"_G", "unpack", base_unpack},
        {"math", "random", math_random},
        {"math", "randomseed", math_randomseed},
        {"string", "dump", NULL},
        {"string", "gfind", NULL},
        {"string", "byte", by_results},
        {"string", "char", by_results},
        {"string", "format", by_arguments},
        {"string", "lower", by_arguments},
        {"string", "rep", string_rep},
        {"string", "reverse", by_arguments},
        {"string", "sub", by_results},
        {"string", "upper", by_arguments},
        {"table", "foreach", NULL},
        {"table", "foreachi", NULL},
        {"table", "setn", NULL},
        {"table", "concat", table_concat},
        {"table", "insert", table_insert},
        {"table", "maxn", table_maxn},
        {"table", "remove", table_remove},
        {"table", "sort", table_sort},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        lua_getglobal(lua, rows[i].table);
        if (rows[i].wrapper) {
            lua_getfield(lua, -1, rows[i].name);
            lua_pushcclosure(lua, rows[i].wrapper, 1);
        } else {
            lua_pushnil(lua);
        }
        lua_setfield(lua, -2, rows[i].name);
        lua_pop(lua, 1);
    }
}

void library_open(lua_State *lua)
{
    static const lua_CFunction openers[] = {luaopen_base, luaopen_math, luaopen_string,
                                            luaopen_table};
    for (size_t i = 0; i < sizeof(openers) / sizeof(openers[0]); i++) {
        lua_pushcfunction(lua, openers[i]);
        lua_call(lua, 0, 0);
    }
    functions_replace(lua);
    lua_getglobal(lua, "string");
    patterns_open(lua);
    lua_pop(lua, 1);
    lua_newtable(lua);
    bit_open(lua);
    library_set(lua, "bit");
    lua_newtable(lua);
    json_open(lua);
    library_set(lua, "cjson");
    lua_newtable(lua);
    lua_pushcfunction(lua, global_refuse);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "__index");
    lua_setfield(lua, -2, "__newindex");
    lua_setmetatable(lua, LUA_GLOBALSINDEX);
}
