/* SPDX-License-Identifier: Apache-2.0
 *
 * string.find, match, gmatch and gsub. Those of Lua 5.1 can backtrack for years and overflow the
 * stack, without running an instruction. These count their steps and their depth.
 */
#include <ctype.h>
#include <string.h>

#include "script/script.h"

#define DEPTH_MAX    200u
#define CAPTURES_MAX 32u
#define NO_MATCH     SIZE_MAX

struct capture {
    size_t begin, end; /* end NO_MATCH: still open */
    bool is_position;
};

/* Places in the subject are called `at`, and those in the pattern `item`. */
struct search {
    lua_State *lua;
    struct text subject, pattern;
    unsigned depth, count;
    struct capture captures[CAPTURES_MAX];
};

/* ---- single characters ---- */

static bool class_has(uint8_t letter, uint8_t byte)
{
    static const char letters[] = "acdlpsuwxz";
    static int (*const tests[])(int) = {isalpha, iscntrl, isdigit, islower,  ispunct,
                                        isspace, isupper, isalnum, isxdigit, NULL};
    const char *found = memchr(letters, tolower(letter), sizeof(letters) - 1);
    if (!found)
        return letter == byte;
    int (*test)(int) = tests[found - letters];
    return (test ? test(byte) != 0 : byte == 0) == (islower(letter) != 0);
}

/* The place behind a character, a class or a set. */
static size_t item_end(const struct search *search, size_t item)
{
    const uint8_t *bytes = search->pattern.bytes;
    size_t length = search->pattern.length, end = item + 1;
    if (bytes[item] == '%' && end == length)
        luaL_error(search->lua, "malformed pattern (ends with '%%')");
    if (bytes[item] != '[')
        return end + (bytes[item] == '%');
    end += end < length && bytes[end] == '^';
    for (size_t first = end; end < length && (end == first || bytes[end] != ']');)
        end += bytes[end] == '%' ? 2 : 1;
    if (end >= length)
        luaL_error(search->lua, "malformed pattern (missing ']')");
    return end + 1;
}

static bool item_has(const struct search *search, size_t item, size_t end, uint8_t byte)
{
    const uint8_t *bytes = search->pattern.bytes;
    sandbox_spend(end - item);
    if (bytes[item] == '%')
        return class_has(bytes[item + 1], byte);
    if (bytes[item] != '[')
        return bytes[item] == '.' || bytes[item] == byte;
    bool negates = bytes[item + 1] == '^', is_member = false;
    for (size_t i = item + 1 + negates; i < end - 1 && !is_member; i++) {
        if (bytes[i] == '%') {
            is_member = class_has(bytes[++i], byte);
        } else if (bytes[i + 1] == '-' && i + 2 < end - 1) {
            is_member = byte >= bytes[i] && byte <= bytes[i + 2];
            i += 2;
        } else {
            is_member = bytes[i] == byte;
        }
    }
    return is_member != negates;
}

static bool item_takes(const struct search *search, size_t item, size_t end, size_t at)
{
    return at < search->subject.length && item_has(search, item, end, search->subject.bytes[at]);
}

/* ---- %b, %f and %1: each passes its item, and returns the next place or NO_MATCH ---- */

static size_t balance_take(const struct search *search, size_t *item, size_t at)
{
    if (*item + 4 > search->pattern.length)
        luaL_error(search->lua, "unbalanced pattern");
    const uint8_t *pair = search->pattern.bytes + *item + 2, *bytes = search->subject.bytes;
    size_t open = 1;
    *item += 4;
    if (at == search->subject.length || bytes[at] != pair[0])
        return NO_MATCH;
    for (at++; at < search->subject.length && open > 0; at++) {
        sandbox_spend(1);
        open = bytes[at] == pair[1] ? open - 1 : open + (bytes[at] == pair[0]);
    }
    return open == 0 ? at : NO_MATCH;
}

static size_t frontier_take(const struct search *search, size_t *item, size_t at)
{
    const uint8_t *bytes = search->subject.bytes;
    size_t set = *item + 2;
    if (set == search->pattern.length || search->pattern.bytes[set] != '[')
        luaL_error(search->lua, "missing '[' after '%%f' in pattern");
    *item = item_end(search, set);
    bool enters = !item_has(search, set, *item, at > 0 ? bytes[at - 1] : 0) &&
                  item_has(search, set, *item, at < search->subject.length ? bytes[at] : 0);
    return enters ? at : NO_MATCH;
}

static size_t repetition_take(const struct search *search, size_t *item, size_t at)
{
    unsigned number = search->pattern.bytes[*item + 1] - (unsigned)'1';
    if (number >= search->count || search->captures[number].end == NO_MATCH)
        return (size_t)luaL_error(search->lua, "invalid capture index");
    const struct capture *capture = &search->captures[number];
    size_t length = capture->end - capture->begin;
    *item += 2;
    sandbox_spend(length / SCRIPT_SCAN_BYTES);
    bool repeats =
        !capture->is_position && length <= search->subject.length - at &&
        memcmp(search->subject.bytes + capture->begin, search->subject.bytes + at, length) == 0;
    return repeats ? at + length : NO_MATCH;
}

/* ---- backtracking: each matches the rest of the pattern, and returns its end or NO_MATCH ---- */

static size_t rest_match(struct search *search, size_t item, size_t at);

static size_t opening_match(struct search *search, size_t item, size_t at)
{
    bool is_position = item + 1 < search->pattern.length && search->pattern.bytes[item + 1] == ')';
    if (search->count == CAPTURES_MAX)
        return (size_t)luaL_error(search->lua, "too many captures");
    search->captures[search->count++] =
        (struct capture){at, is_position ? at : NO_MATCH, is_position};
    size_t end = rest_match(search, item + 1 + is_position, at);
    search->count -= end == NO_MATCH;
    return end;
}

static size_t closing_match(struct search *search, size_t item, size_t at)
{
    unsigned number = search->count;
    while (number > 0 && search->captures[number - 1].end != NO_MATCH)
        number--;
    if (number == 0)
        return (size_t)luaL_error(search->lua, "invalid pattern capture");
    search->captures[number - 1].end = at;
    size_t end = rest_match(search, item + 1, at);
    if (end == NO_MATCH)
        search->captures[number - 1].end = NO_MATCH;
    return end;
}

/* The item has one of ?, *, + and - at `sign`. */
static size_t repeated_match(struct search *search, size_t item, size_t sign, size_t at)
{
    uint8_t kind = search->pattern.bytes[sign];
    size_t end, count = 0;
    if (kind == '-') {
        while ((end = rest_match(search, sign + 1, at)) == NO_MATCH &&
               item_takes(search, item, sign, at))
            at++;
        return end;
    }
    while ((kind != '?' || count == 0) && item_takes(search, item, sign, at + count))
        count++;
    for (count++; count-- > (kind == '+');) {
        if ((end = rest_match(search, sign + 1, at + count)) != NO_MATCH)
            return end;
    }
    return NO_MATCH;
}

static size_t items_match(struct search *search, size_t item, size_t at)
{
    const uint8_t *bytes = search->pattern.bytes;
    size_t length = search->pattern.length;
    while (item < length && at != NO_MATCH) {
        uint8_t escaped = bytes[item] == '%' && item + 1 < length ? bytes[item + 1] : 0;
        sandbox_spend(1);
        if (bytes[item] == '(' || bytes[item] == ')')
            return (bytes[item] == '(' ? opening_match : closing_match)(search, item, at);
        if (bytes[item] == '$' && item + 1 == length)
            return at == search->subject.length ? at : NO_MATCH;
        if (escaped == 'b' || escaped == 'f' || isdigit(escaped)) {
            at = (escaped == 'b'   ? balance_take
                  : escaped == 'f' ? frontier_take
                                   : repetition_take)(search, &item, at);
            continue;
        }
        size_t end = item_end(search, item);
        sandbox_spend((end - item) / 2);
        if (end < length && bytes[end] != 0 && strchr("?*+-", bytes[end]))
            return repeated_match(search, item, end, at);
        at = item_takes(search, item, end, at) ? at + 1 : NO_MATCH;
        item = end;
    }
    return at;
}

static size_t rest_match(struct search *search, size_t item, size_t at)
{
    if (++search->depth > DEPTH_MAX)
        luaL_error(search->lua, "pattern too complex");
    sandbox_spend(1);
    size_t end = items_match(search, item, at);
    search->depth--;
    return end;
}

/* ---- Lua's functions ---- */

/* `subject` and `pattern` are places on the stack. */
static void search_open(struct search *search, lua_State *lua, int subject, int pattern)
{
    search->lua = lua;
    search->depth = search->count = 0;
    search->subject.bytes =
        (const uint8_t *)luaL_checklstring(lua, subject, &search->subject.length);
    search->pattern.bytes =
        (const uint8_t *)luaL_checklstring(lua, pattern, &search->pattern.length);
}

/* The first match from *begin on. Returns its end, or NO_MATCH. */
static size_t search_run(struct search *search, bool is_anchored, size_t *begin)
{
    for (; *begin <= search->subject.length; ++*begin) {
        search->count = 0;
        size_t end = rest_match(search, is_anchored, *begin);
        if (end != NO_MATCH || is_anchored)
            return end;
    }
    return NO_MATCH;
}

static bool has_anchor(const struct search *search)
{
    return search->pattern.length > 0 && search->pattern.bytes[0] == '^';
}

static void slice_push(const struct search *search, size_t begin, size_t end)
{
    sandbox_spend(1 + (end - begin) / SCRIPT_SCAN_BYTES);
    lua_pushlstring(search->lua, (const char *)search->subject.bytes + begin, end - begin);
}

/* Without captures, the whole match is the first. */
static void capture_push(const struct search *search, unsigned number, size_t begin, size_t end)
{
    if (number == 0 && search->count == 0)
        slice_push(search, begin, end);
    else if (number >= search->count)
        luaL_error(search->lua, "invalid capture index");
    else if (search->captures[number].end == NO_MATCH)
        luaL_error(search->lua, "unfinished capture");
    else if (search->captures[number].is_position)
        lua_pushinteger(search->lua, (lua_Integer)search->captures[number].begin + 1);
    else
        slice_push(search, search->captures[number].begin, search->captures[number].end);
}

static int captures_push(const struct search *search, bool needs_one, size_t begin, size_t end)
{
    unsigned count = search->count == 0 && needs_one ? 1 : search->count;
    luaL_checkstack(search->lua, (int)count, "too many captures");
    for (unsigned i = 0; i < count; i++)
        capture_push(search, i, begin, end);
    return (int)count;
}

static size_t start_check(const struct search *search)
{
    lua_Number start = luaL_optnumber(search->lua, 3, 1),
               length = (lua_Number)search->subject.length;
    start += start < 0 ? length + 1 : 0;
    return !(start >= 1) ? 0 : start > length ? search->subject.length : (size_t)start - 1;
}

static size_t plain_find(const struct search *search, size_t *begin)
{
    size_t length = search->subject.length - *begin;
    const uint8_t *from = search->subject.bytes + *begin;
    const uint8_t *found = memmem(from, length, search->pattern.bytes, search->pattern.length);
    sandbox_spend(((found ? (size_t)(found - from) : length) + search->pattern.length) /
                  SCRIPT_SCAN_BYTES);
    if (!found)
        return NO_MATCH;
    *begin += (size_t)(found - from);
    return *begin + search->pattern.length;
}

static int string_find(lua_State *lua)
{
    struct search search;
    search_open(&search, lua, 1, 2);
    size_t begin = start_check(&search);
    sandbox_spend(search.pattern.length / SCRIPT_SCAN_BYTES);
    bool is_plain =
        lua_toboolean(lua, 4) || !strpbrk((const char *)search.pattern.bytes, "^$*+?.([%-");
    size_t end =
        is_plain ? plain_find(&search, &begin) : search_run(&search, has_anchor(&search), &begin);
    if (end == NO_MATCH) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, (lua_Integer)begin + 1);
    lua_pushinteger(lua, (lua_Integer)end);
    return 2 + captures_push(&search, false, begin, end);
}

static int string_match(lua_State *lua)
{
    struct search search;
    search_open(&search, lua, 1, 2);
    size_t begin = start_check(&search), end = search_run(&search, has_anchor(&search), &begin);
    if (end != NO_MATCH)
        return captures_push(&search, true, begin, end);
    lua_pushnil(lua);
    return 1;
}

/* Its upvalues are the subject, the pattern and the next place. */
static int gmatch_next(lua_State *lua)
{
    struct search search;
    search_open(&search, lua, lua_upvalueindex(1), lua_upvalueindex(2));
    size_t begin = (size_t)lua_tointeger(lua, lua_upvalueindex(3));
    size_t end = search_run(&search, false, &begin);
    if (end == NO_MATCH)
        return 0;
    lua_pushinteger(lua, (lua_Integer)(end + (end == begin)));
    lua_replace(lua, lua_upvalueindex(3));
    return captures_push(&search, true, begin, end);
}

static int string_gmatch(lua_State *lua)
{
    struct search search;
    search_open(&search, lua, 1, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, gmatch_next, 3);
    return 1;
}

static void template_add(const struct search *search, luaL_Buffer *out, size_t begin, size_t end)
{
    size_t length;
    const char *text = lua_tolstring(search->lua, 3, &length);
    sandbox_spend(length);
    for (size_t i = 0; i < length; i++) {
        bool is_escaped = text[i] == '%';
        char byte = text[i += is_escaped]; /* a string ends in a zero */
        if (!is_escaped || !isdigit((uint8_t)byte)) {
            luaL_addchar(out, byte);
            continue;
        }
        if (byte == '0')
            slice_push(search, begin, end);
        else
            capture_push(search, (unsigned)(byte - '1'), begin, end);
        luaL_addvalue(out);
    }
}

static void replacement_add(const struct search *search, luaL_Buffer *out, size_t begin, size_t end)
{
    lua_State *lua = search->lua;
    if (lua_isstring(lua, 3)) {
        template_add(search, out, begin, end);
        return;
    }
    if (lua_istable(lua, 3)) {
        capture_push(search, 0, begin, end);
        lua_gettable(lua, 3);
    } else {
        lua_pushvalue(lua, 3);
        lua_call(lua, captures_push(search, true, begin, end), 1);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        slice_push(search, begin, end);
    } else if (!lua_isstring(lua, -1)) {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    luaL_addvalue(out);
}

static int string_gsub(lua_State *lua)
{
    struct search search;
    luaL_Buffer out;
    search_open(&search, lua, 1, 2);
    const char *subject = (const char *)search.subject.bytes;
    lua_Number most = luaL_optnumber(lua, 4, (lua_Number)search.subject.length + 1), count = 0;
    size_t copied = 0, begin = 0, end;
    luaL_argcheck(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                  "string/function/table expected");
    luaL_buffinit(lua, &out);
    sandbox_spend(search.subject.length / SCRIPT_SCAN_BYTES);
    while (count + 1 <= most && (count == 0 || !has_anchor(&search)) &&
           (end = search_run(&search, has_anchor(&search), &begin)) != NO_MATCH) {
        luaL_addlstring(&out, subject + copied, begin - copied);
        replacement_add(&search, &out, begin, end);
        count++;
        copied = end;
        begin = end + (end == begin);
    }
    luaL_addlstring(&out, subject + copied, search.subject.length - copied);
    luaL_pushresult(&out);
    lua_pushnumber(lua, count);
    return 2;
}

void patterns_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"find", string_find},
                                         {"match", string_match},
                                         {"gmatch", string_gmatch},
                                         {"gsub", string_gsub},
                                         {NULL, NULL}};
    luaL_register(lua, NULL, functions);
}
