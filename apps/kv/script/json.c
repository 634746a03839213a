/* SPDX-License-Identifier: Apache-2.0
 *
 * cjson.encode, cjson.decode and cjson.null, with the results that Redis gives. The library cjson
 * keeps memory outside Lua and counts no steps, so the sandbox cannot hold it.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "script/script.h"

#define DEPTH_MAX    1000u
#define TEXT_BYTES   (16u << 20)
#define VALUE_STEPS  16u
#define NUMBER_STEPS 32u
#define SPARSE_MIN   10 /* an array this long must be at least half full */

static const char escape_letters[] = "\"\\/bfnrt", escape_bytes[] = "\"\\/\b\f\n\r\t";
static struct gateway_buffer out; /* no Lua code runs while it is in use */

static void out_add(const void *bytes, size_t length)
{
    if (out.length + length > TEXT_BYTES)
        sandbox_exceed(SANDBOX_MEMORY);
    gateway_buffer_add(&out, bytes, length);
    if (out.has_failed)
        sandbox_fail();
    sandbox_spend(1 + length / SCRIPT_SCAN_BYTES);
}

static void out_push(lua_State *lua)
{
    lua_pushlstring(lua, out.length > 0 ? (const char *)out.bytes : "", out.length);
    gateway_buffer_drop(&out, out.length);
}

static void depth_check(lua_State *lua, unsigned depth)
{
    sandbox_spend(VALUE_STEPS);
    if (depth > DEPTH_MAX || !lua_checkstack(lua, 4))
        luaL_error(lua, "JSON is nested more than %d deep", (int)DEPTH_MAX);
}

/* ---- encoding ---- */

static void string_encode(lua_State *lua, int index)
{
    size_t length, begin = 0;
    const char *text = lua_tolstring(lua, index, &length);
    out_add("\"", 1);
    for (size_t i = 0; i < length; i++) {
        uint8_t byte = (uint8_t)text[i];
        if (byte >= ' ' && byte != '"' && byte != '\\' && byte != '/' && byte != 0x7f)
            continue;
        const char *known = memchr(escape_bytes, byte, sizeof(escape_bytes) - 1);
        char escape[8];
        int bytes =
            known ? snprintf(escape, sizeof(escape), "\\%c", escape_letters[known - escape_bytes])
                  : snprintf(escape, sizeof(escape), "\\u%04x", byte);
        sandbox_spend(VALUE_STEPS);
        out_add(text + begin, i - begin);
        out_add(escape, (size_t)bytes);
        begin = i + 1;
    }
    out_add(text + begin, length - begin);
    out_add("\"", 1);
}

static void number_encode(lua_State *lua, int index, bool is_quoted)
{
    char digits[40];
    if (!isfinite(lua_tonumber(lua, index)))
        luaL_error(lua, "Cannot serialise number: must not be NaN or Inf");
    sandbox_spend(NUMBER_STEPS);
    out_add(digits, (size_t)snprintf(digits, sizeof(digits), is_quoted ? "\"%.14g\"" : "%.14g",
                                     lua_tonumber(lua, index)));
}

/* The highest index, if the table on the stack has only positive integers as keys. Else 0. */
static int array_length(lua_State *lua)
{
    lua_Number highest = 0, count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1), count++) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        sandbox_spend(VALUE_STEPS);
        if (key < 1 || key != floor(key)) {
            lua_pop(lua, 2);
            return 0;
        }
        highest = key > highest ? key : highest;
    }
    if (highest > SPARSE_MIN && highest > 2 * count)
        luaL_error(lua, "Cannot serialise table: excessively sparse array");
    return (int)highest;
}

static void value_encode(lua_State *lua, unsigned depth);

static void table_encode(lua_State *lua, unsigned depth)
{
    int length = array_length(lua);
    out_add(length > 0 ? "[" : "{", 1);
    for (int i = 1; i <= length; i++) {
        out_add(",", i > 1);
        lua_rawgeti(lua, -1, i);
        value_encode(lua, depth + 1);
    }
    if (length == 0)
        lua_pushnil(lua);
    for (bool is_first = true; length == 0 && lua_next(lua, -2); is_first = false) {
        out_add(",", !is_first);
        if (lua_type(lua, -2) == LUA_TNUMBER)
            number_encode(lua, -2, true);
        else if (lua_type(lua, -2) == LUA_TSTRING)
            string_encode(lua, -2);
        else
            luaL_error(lua, "Cannot serialise table: a key must be a number or a string");
        out_add(":", 1);
        value_encode(lua, depth + 1);
    }
    out_add(length > 0 ? "]" : "}", 1);
}

/* Pops the value. */
static void value_encode(lua_State *lua, unsigned depth)
{
    int type = lua_type(lua, -1);
    const char *word = type != LUA_TBOOLEAN ? "null" : lua_toboolean(lua, -1) ? "true" : "false";
    depth_check(lua, depth);
    if (type == LUA_TSTRING)
        string_encode(lua, -1);
    else if (type == LUA_TNUMBER)
        number_encode(lua, -1, false);
    else if (type == LUA_TTABLE)
        table_encode(lua, depth);
    else if (type == LUA_TBOOLEAN || type == LUA_TNIL || type == LUA_TLIGHTUSERDATA)
        out_add(word, strlen(word));
    else
        luaL_error(lua, "Cannot serialise %s: type not supported", lua_typename(lua, type));
    lua_pop(lua, 1);
}

static int json_encode(lua_State *lua)
{
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    out.length = 0;
    value_encode(lua, 0);
    out_push(lua);
    return 1;
}

/* ---- decoding ---- */

/* The text ends in a zero, which no rule takes. */
struct parser {
    lua_State *lua;
    const char *begin, *at;
};

static void expect(const struct parser *parser, bool is_met, const char *what)
{
    if (!is_met)
        luaL_error(parser->lua, "Expected %s at character %d", what,
                   (int)(parser->at - parser->begin) + 1);
}

/* Skips white space, and then the word if it is there. */
static bool word_take(struct parser *parser, const char *word)
{
    parser->at += strspn(parser->at, " \t\r\n");
    if (strncmp(parser->at, word, strlen(word)) != 0)
        return false;
    parser->at += strlen(word);
    return true;
}

/* \u and four digits. */
static uint32_t unit_take(struct parser *parser)
{
    char digits[5] = "";
    expect(parser, strncmp(parser->at, "\\u", 2) == 0 && strnlen(parser->at, 6) == 6, "an escape");
    memcpy(digits, parser->at + 2, 4);
    expect(parser, strspn(digits, "0123456789abcdefABCDEF") == 4, "an escape");
    parser->at += 6;
    return (uint32_t)strtoul(digits, NULL, 16);
}

static void character_decode(struct parser *parser)
{
    uint32_t code = unit_take(parser);
    uint8_t bytes[4];
    if (code >> 11 == 0xd800 >> 11) {
        uint32_t low = code < 0xdc00 ? unit_take(parser) : 0;
        expect(parser, low >> 10 == 0xdc00 >> 10, "a surrogate pair");
        code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    for (unsigned i = more; i > 0; i--, code >>= 6)
        bytes[i] = (uint8_t)(0x80 | (code & 0x3f));
    bytes[0] = (uint8_t)(code | (more > 0 ? 0xff00u >> (more + 1) : 0));
    out_add(bytes, more + 1);
}

/* Behind the opening quote. */
static void string_decode(struct parser *parser)
{
    out.length = 0;
    for (;;) {
        size_t length = strcspn(parser->at, "\"\\");
        out_add(parser->at, length);
        parser->at += length;
        expect(parser, *parser->at != 0, "the end of the string");
        if (*parser->at == '"')
            break;
        const char *known = memchr(escape_letters, parser->at[1], sizeof(escape_letters) - 1);
        sandbox_spend(VALUE_STEPS);
        if (known) {
            out_add(&escape_bytes[known - escape_letters], 1);
            parser->at += 2;
        } else {
            character_decode(parser);
        }
    }
    parser->at++;
    out_push(parser->lua);
}

static void value_decode(struct parser *parser, unsigned depth);

/* Behind the opening bracket. */
static void table_decode(struct parser *parser, bool is_object, unsigned depth)
{
    const char *closing = is_object ? "}" : "]";
    int count = 0;
    lua_newtable(parser->lua);
    if (word_take(parser, closing))
        return;
    do {
        if (is_object) {
            expect(parser, word_take(parser, "\""), "a key");
            string_decode(parser);
            expect(parser, word_take(parser, ":"), "a colon");
        } else {
            lua_pushinteger(parser->lua, ++count);
        }
        value_decode(parser, depth + 1);
        lua_rawset(parser->lua, -3);
    } while (word_take(parser, ","));
    expect(parser, word_take(parser, closing), "a comma or a closing bracket");
}

static void value_decode(struct parser *parser, unsigned depth)
{
    depth_check(parser->lua, depth);
    if (word_take(parser, "\"")) {
        string_decode(parser);
    } else if (word_take(parser, "{") || word_take(parser, "[")) {
        table_decode(parser, parser->at[-1] == '{', depth);
    } else if (word_take(parser, "true")) {
        lua_pushboolean(parser->lua, true);
    } else if (word_take(parser, "false")) {
        lua_pushboolean(parser->lua, false);
    } else if (word_take(parser, "null")) {
        lua_pushlightuserdata(parser->lua, NULL);
    } else {
        char *end;
        lua_pushnumber(parser->lua, strtod(parser->at, &end));
        expect(parser, end != parser->at, "a value");
        parser->at = end;
    }
}

static int json_decode(lua_State *lua)
{
    size_t length;
    const char *text = luaL_checklstring(lua, 1, &length);
    struct parser parser = {lua, text, text};
    sandbox_spend(length / SCRIPT_SCAN_BYTES);
    value_decode(&parser, 0);
    expect(&parser, word_take(&parser, "") && parser.at == text + length, "the end");
    return 1;
}

void json_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"encode", json_encode}, {"decode", json_decode}, {NULL, NULL}};
    luaL_register(lua, NULL, functions);
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -2, "null");
}
