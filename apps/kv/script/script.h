/* SPDX-License-Identifier: Apache-2.0
 *
 * Lua scripts. Every replica runs a script, so nothing that it can observe may differ between
 * them: not the addresses of its objects, not when garbage is collected, not when it hits a limit.
 * Any change to the globals, the costs or the limits therefore needs a new version of the keyspace.
 *
 *   sandbox.c   Lua's memory and its images, and the limits; meter.c: the cost of long strings
 *   intern.c    finds Lua's copy of a string among many similar ones
 *   library.c   the globals; patterns.c: string.find and its relatives; json.c: cjson
 *   convert.c   replies to Lua values, and back
 *   eval.c      the commands, and the table `redis`
 *
 * One script runs at a time. Tests: tests/apps/test_kv_features.py, tests/fuzz/lua.c.
 */
#ifndef LEAT_KV_SCRIPT_H
#define LEAT_KV_SCRIPT_H

#include <lauxlib.h>
#include <lua.h>

#include "state/store.h"

#define SCRIPT_STEPS        20000000u   /* an instruction is one step */
#define SCRIPT_MEMORY_BYTES (64u << 20) /* of Lua's objects; and again of what it writes */
#define SCRIPT_SOURCE_BYTES (256u << 10)
#define SCRIPT_SCAN_BYTES   8u /* looking at so many bytes of a string counts as one step */

enum sandbox_end { SANDBOX_DONE, SANDBOX_STEPS, SANDBOX_MEMORY, SANDBOX_BUDGET };

/* A copy of all of Lua's memory. */
struct image {
    lua_State *lua;
    size_t bytes;
    void *copy; /* NULL: none */
};

/* sandbox.c */
/* Runs `body`, which may use Lua. At a limit it is abandoned wherever it is, and only an image or
 * sandbox_create makes Lua usable again. A lack of real memory is noted in the store. */
enum sandbox_end sandbox_run(struct store *store, void (*body)(void *argument), void *argument);
/* The next six are for a body. */
lua_State *sandbox_create(void);
void sandbox_spend(uint64_t steps);
uint32_t sandbox_hash(struct text text); /* it counts against no limit */
_Noreturn void sandbox_exceed(enum sandbox_end end);
_Noreturn void sandbox_fail(void); /* real memory has run out */
lua_State *image_restore(const struct image *image);
void image_take(struct image *image, lua_State *lua); /* without memory, `copy` is NULL */
size_t sandbox_bytes(void);
void sandbox_trim(void); /* discards Lua's memory, and returns most of it to the system */

/* intern.c */
void intern_forget(const void *block, size_t bytes); /* before any block is freed */
void intern_reset(void);                             /* Lua's memory is replaced */

/* library.c */
void library_open(lua_State *lua);
void library_seed(uint64_t seed);
/* Sets a global, which a script itself cannot create, to the value on the stack. */
void library_set(lua_State *lua, const char *name);

/* patterns.c and json.c add their functions to the table on the stack. */
void patterns_open(lua_State *lua);
void json_open(lua_State *lua);

/* convert.c */
/* Pushes the first value of a reply that this program wrote. */
void convert_reply(lua_State *lua, struct text *reply);
/* Pushes a table with one field, such as {err = text}. */
void convert_tagged(lua_State *lua, const char *tag, struct text text);
/* The string in that field of the table on the stack. bytes NULL: there is none. */
struct text convert_tag(lua_State *lua, const char *tag);
/* Writes the value on the stack. `is_resp3` is the script's choice. */
void convert_value(lua_State *lua, struct reply *reply, bool is_resp3);

#endif
