/* SPDX-License-Identifier: Apache-2.0
 *
 * Between replies and Lua values, by the rules of Redis. No metamethod runs here.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "script/script.h"

#define DEPTH_MAX   128u
#define VALUE_STEPS 4u

/* ---- replies to values ---- */

void convert_tagged(lua_State *lua, const char *tag, struct text text)
{
    lua_createtable(lua, 0, 1);
    lua_pushlstring(lua, (const char *)text.bytes, text.length);
    lua_setfield(lua, -2, tag);
}

static void text_skip(struct text *text, size_t length)
{
    *text = (struct text){text->bytes + length, text->length - length};
}

/* Replaces the value on the stack by a table with it. */
static void tag_wrap(lua_State *lua, const char *tag)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, tag);
}

static void aggregate_push(lua_State *lua, struct text *reply, uint8_t type, int count)
{
    bool is_set = type == '~', has_keys = is_set || type == '%';
    lua_createtable(lua, has_keys ? 0 : count, has_keys ? count : 0);
    for (int i = 1; i <= count; i++) {
        if (has_keys)
            convert_reply(lua, reply);
        else
            lua_pushinteger(lua, i);
        if (is_set)
            lua_pushboolean(lua, true);
        else
            convert_reply(lua, reply);
        lua_rawset(lua, -3);
    }
    if (has_keys)
        tag_wrap(lua, is_set ? "set" : "map");
}

void convert_reply(lua_State *lua, struct text *reply)
{
    const uint8_t *end = memchr(reply->bytes, '\r', reply->length);
    struct text line = {reply->bytes + 1, (size_t)(end - reply->bytes) - 1};
    uint8_t type = reply->bytes[0];
    int64_t number = 0;
    text_skip(reply, line.length + 3);
    luaL_checkstack(lua, 4, "the reply is too deep");
    sandbox_spend(VALUE_STEPS);
    if (type == '+' || type == '-') {
        convert_tagged(lua, type == '+' ? "ok" : "err", line);
    } else if (type == ',') {
        lua_pushnumber(lua, strtod((const char *)line.bytes, NULL));
        tag_wrap(lua, "double");
    } else if (!text_to_integer(line, &number)) {
        lua_pushnil(lua);
    } else if (type == ':') {
        lua_pushnumber(lua, (lua_Number)number);
    } else if (number < 0) {
        lua_pushboolean(lua, false);
    } else if (type == '$') {
        lua_pushlstring(lua, (const char *)reply->bytes, (size_t)number);
        text_skip(reply, (size_t)number + 2);
    } else {
        aggregate_push(lua, reply, type, (int)number);
    }
}

/* ---- values to replies ---- */

/* Pushes the field of the table on the stack if it has that type. */
static bool field_push(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

struct text convert_tag(lua_State *lua, const char *tag)
{
    struct text text = {0};
    if (lua_istable(lua, -1) && field_push(lua, tag, LUA_TSTRING)) {
        text.bytes = (const uint8_t *)lua_tolstring(lua, -1, &text.length);
        lua_pop(lua, 1); /* the table keeps it */
    }
    return text;
}

struct writer {
    lua_State *lua;
    struct reply *reply;
    bool is_resp3;
    unsigned depth;
};

static void value_write(struct writer *writer);

static void pairs_write(struct writer *writer, bool is_map)
{
    lua_State *lua = writer->lua;
    size_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1), count++)
        sandbox_spend(VALUE_STEPS);
    (is_map ? reply_map : reply_set)(writer->reply, count);
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        value_write(writer);
        lua_pop(lua, 1);
        if (is_map)
            value_write(writer);
    }
    lua_pop(lua, 1);
}

static void double_write(const struct writer *writer)
{
    char digits[32];
    (void)snprintf(digits, sizeof(digits), "%.17g", lua_tonumber(writer->lua, -1));
    lua_pop(writer->lua, 1);
    if (writer->reply->is_resp3)
        reply_line(writer->reply, ',', text_of(digits));
    else
        reply_string(writer->reply, digits);
}

static void big_number_write(const struct writer *writer, struct text digits)
{
    if (writer->reply->is_resp3)
        reply_line(writer->reply, '(', digits);
    else
        reply_bulk(writer->reply, digits);
}

/* RESP3 gets a plain string too, without the format. */
static void verbatim_write(const struct writer *writer)
{
    struct text text = convert_tag(writer->lua, "string");
    lua_pop(writer->lua, 1);
    if (text.bytes)
        reply_bulk(writer->reply, text);
    else
        reply_array(writer->reply, 0);
}

static void array_write(struct writer *writer)
{
    lua_State *lua = writer->lua;
    int count = 0;
    for (; lua_rawgeti(lua, -1, count + 1), !lua_isnil(lua, -1); lua_pop(lua, 1), count++)
        sandbox_spend(1);
    lua_pop(lua, 1);
    reply_array(writer->reply, (size_t)count);
    for (int i = 1; i <= count && !writer->reply->is_too_long; i++) {
        lua_rawgeti(lua, -1, i);
        value_write(writer);
        lua_pop(lua, 1);
    }
}

static void table_write(struct writer *writer)
{
    lua_State *lua = writer->lua;
    struct text error = convert_tag(lua, "err"), status = convert_tag(lua, "ok");
    struct text digits = convert_tag(lua, "big_number");
    if (error.bytes || status.bytes)
        reply_line(writer->reply, error.bytes ? '-' : '+', error.bytes ? error : status);
    else if (field_push(lua, "double", LUA_TNUMBER))
        double_write(writer);
    else if (digits.bytes)
        big_number_write(writer, digits);
    else if (field_push(lua, "verbatim_string", LUA_TTABLE))
        verbatim_write(writer);
    else if (field_push(lua, "map", LUA_TTABLE))
        pairs_write(writer, true);
    else if (field_push(lua, "set", LUA_TTABLE))
        pairs_write(writer, false);
    else
        array_write(writer);
}

static void value_write(struct writer *writer)
{
    lua_State *lua = writer->lua;
    struct reply *reply = writer->reply;
    int type = lua_type(lua, -1);
    struct text text;
    sandbox_spend(VALUE_STEPS);
    if (type == LUA_TSTRING) {
        text.bytes = (const uint8_t *)lua_tolstring(lua, -1, &text.length);
        reply_bulk(reply, text);
    } else if (type == LUA_TNUMBER) {
        lua_Number number = lua_tonumber(lua, -1);
        reply_integer(reply, fabs(number) < 0x1p63 ? (int64_t)number : INT64_MIN);
    } else if (type == LUA_TBOOLEAN && writer->is_resp3 && reply->is_resp3) {
        reply_line(reply, '#', text_of(lua_toboolean(lua, -1) ? "t" : "f"));
    } else if (type == LUA_TBOOLEAN && (writer->is_resp3 || lua_toboolean(lua, -1))) {
        reply_integer(reply, lua_toboolean(lua, -1));
    } else if (type != LUA_TTABLE) {
        reply_null(reply);
    } else if (writer->depth == DEPTH_MAX || !lua_checkstack(lua, 8)) {
        reply_error(reply, "ERR the script's result is nested more than %u deep", DEPTH_MAX);
    } else {
        writer->depth++;
        table_write(writer);
        writer->depth--;
    }
}

void convert_value(lua_State *lua, struct reply *reply, bool is_resp3)
{
    value_write(&(struct writer){lua, reply, is_resp3, 0});
}
