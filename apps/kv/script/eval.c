/* SPDX-License-Identifier: Apache-2.0
 *
 * EVAL, EVALSHA and SCRIPT, and the table `redis`. The sources are entries of the store, so every
 * gateway knows them. Each gateway caches images of compiled scripts. An image is exactly what
 * compiling gives, so the cache cannot change a result.
 */
#include <math.h>
#include <openssl/sha.h>
#include <string.h>

#include "commands/commands.h"
#include "script/script.h"

#define NAME_BYTES    (2 * SHA_DIGEST_LENGTH)
#define SOURCES_BYTES (16u << 20) /* beyond it, the oldest are forgotten */
#define NEVER_MS      UINT64_MAX
#define IMAGE_COUNT   128u
#define IMAGE_BYTES   (256u << 10) /* a larger one is not cached */
#define PIECE_BYTES   256u         /* of the source; the compiler may rest between two */
#define GC_PAUSE      300          /* percent of the live memory at which a collection begins */

struct evaluation {
    struct call *call;
    char name[NAME_BYTES + 1]; /* the SHA-1 of the source, in hex */
    struct text source;
    unsigned key_count;
    const char *write_refusal; /* NULL: it may write */
    lua_State *lua;            /* with the function, the result or the error on its stack */
    bool has_failed, is_resp3;
    unsigned db;
};

static struct evaluation *running;
static struct reply inner_reply;
static struct gateway_buffer outbox;
static struct image globals_image;
static struct {
    char name[NAME_BYTES];
    struct image image;
} images[IMAGE_COUNT];

static void name_make(struct text source, char *name)
{
    uint8_t digest[SHA_DIGEST_LENGTH];
    (void)SHA1(source.bytes, source.length, digest);
    for (unsigned i = 0; i < NAME_BYTES; i++)
        name[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
    name[NAME_BYTES] = 0;
}

/* ---- the table `redis` ---- */

/* Turns a number into a string, in place. False: the value is neither. */
static bool word_take(lua_State *lua, int index, struct text *ret_word)
{
    if (lua_type(lua, index) == LUA_TNUMBER) {
        lua_Number number = lua_tonumber(lua, index);
        char digits[32];
        if (number != 0 && fabs(number) < 0x1p53 && number == trunc(number))
            (void)snprintf(digits, sizeof(digits), "%lld", (long long)number);
        else
            (void)snprintf(digits, sizeof(digits), "%.17g", number);
        sandbox_spend(32);
        lua_pushstring(lua, digits);
        lua_replace(lua, index);
    }
    ret_word->bytes = (const uint8_t *)lua_tolstring(lua, index, &ret_word->length);
    return ret_word->bytes != NULL;
}

/* A script can store the text, so it names the command only from version 3 on. */
static const char *unknown_error(struct text name)
{
    static char text[96];
    int shown = running->call->store->head.version < 3 ? 0
                : name.length < 32                     ? (int)name.length
                                                       : 32;
    (void)snprintf(text, sizeof(text), "ERR Unknown Redis command called from script%s%.*s",
                   shown > 0 ? ": " : "", shown, name.bytes);
    return text;
}

/* Returns the error, if the arguments on the stack are no command that the script may run. */
static const char *order_take(lua_State *lua, struct order *order)
{
    static struct text words[ANY];
    unsigned count = (unsigned)lua_gettop(lua);
    if (count == 0 || count > ANY)
        return "ERR Please specify at least one argument for this redis lib call";
    for (unsigned i = 0; i < count; i++) {
        if (!word_take(lua, (int)i + 1, &words[i]))
            return "ERR Lua redis lib command arguments must be strings or integers";
        sandbox_spend(1 + words[i].length / STORE_STEP_BYTES);
    }
    if (!command_find(words, count, order) ||
        code_version(order->code) > running->call->store->head.version)
        return unknown_error(words[0]);
    const struct command *command = &commands[order->code];
    if (order->count < command->fewest || order->count > command->most)
        return "ERR Wrong number of args calling Redis command from script";
    if (command->flags & NOSCRIPT)
        return "ERR This Redis command is not allowed from script";
    return command->flags & WRITES ? running->write_refusal : NULL;
}

static void order_run(const struct order *order)
{
    struct call inner = *running->call;
    inner.reply = &inner_reply;
    inner.outbox = &outbox;
    inner.code = order->code;
    inner.db = running->db;
    inner.arguments = order->arguments;
    inner.count = order->count;
    inner.lacks_room = false;
    command_run(&inner);
    running->db = inner.db;
    running->call->met_due |= inner.met_due;
    if (inner_reply.buffer.has_failed || outbox.has_failed || inner.store->error != LEAT_OK)
        sandbox_fail();
    if (inner_reply.is_too_long ||
        inner.store->undo.added_bytes + outbox.length > SCRIPT_MEMORY_BYTES)
        sandbox_exceed(SANDBOX_MEMORY);
    /* Redis refuses only a script's first write, so no script expects to be stopped halfway. */
    if (inner.lacks_room &&
        (inner.store->head.revision != inner.store->undo.revision || outbox.length > 0))
        sandbox_exceed(SANDBOX_BUDGET);
}

static int redis_pcall(lua_State *lua)
{
    struct order order = {0};
    const char *error = order_take(lua, &order);
    inner_reply.buffer.length = 0;
    inner_reply.is_too_long = false;
    inner_reply.is_resp3 = running->is_resp3;
    if (error)
        reply_line(&inner_reply, '-', text_of(error));
    else
        order_run(&order);
    if (inner_reply.buffer.has_failed)
        sandbox_fail();
    lua_settop(lua, 0); /* the arguments may have filled the stack */
    convert_reply(lua, &(struct text){inner_reply.buffer.bytes, inner_reply.buffer.length});
    return 1;
}

static int redis_call(lua_State *lua)
{
    (void)redis_pcall(lua);
    return inner_reply.buffer.bytes[0] == '-' ? lua_error(lua) : 1;
}

static struct text text_check(lua_State *lua)
{
    struct text text;
    text.bytes = (const uint8_t *)luaL_checklstring(lua, 1, &text.length);
    sandbox_spend(32 + text.length / SCRIPT_SCAN_BYTES);
    return text;
}

static int redis_sha1hex(lua_State *lua)
{
    char name[NAME_BYTES + 1];
    name_make(text_check(lua), name);
    lua_pushstring(lua, name);
    return 1;
}

static int redis_status_reply(lua_State *lua)
{
    convert_tagged(lua, "ok", text_check(lua));
    return 1;
}

/* A single word gets the code ERR. */
static int redis_error_reply(lua_State *lua)
{
    const char *text = (const char *)text_check(lua).bytes;
    text += text[0] == '-';
    convert_tagged(lua, "err",
                   text_of(strchr(text, ' ') ? text : lua_pushfstring(lua, "ERR %s", text)));
    return 1;
}

static int redis_setresp(lua_State *lua)
{
    lua_Number version = luaL_checknumber(lua, 1);
    luaL_argcheck(lua, version == 2 || version == 3, 1, "RESP version must be 2 or 3");
    running->is_resp3 = version == 3;
    return 0;
}

static int redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

/* Every gateway runs the script, also when it replays the log, so a message would mislead. */
static int redis_log(lua_State *lua)
{
    (void)lua;
    return 0;
}

static void globals_create(void *argument)
{
    static const luaL_Reg functions[] = {{"call", redis_call},
                                         {"pcall", redis_pcall},
                                         {"sha1hex", redis_sha1hex},
                                         {"status_reply", redis_status_reply},
                                         {"error_reply", redis_error_reply},
                                         {"setresp", redis_setresp},
                                         {"replicate_commands", redis_replicate_commands},
                                         {"log", redis_log},
                                         {NULL, NULL}};
    static const char *const levels[] = {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"};
    lua_State *lua = sandbox_create();
    (void)argument;
    library_open(lua);
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    for (int i = 0; i < 4; i++) {
        lua_pushinteger(lua, i);
        lua_setfield(lua, -2, levels[i]);
    }
    library_set(lua, "redis");
    image_take(&globals_image, lua);
    if (!globals_image.copy)
        sandbox_fail();
}

/* ---- compiling ---- */

static const char *piece_read(lua_State *lua, void *argument, size_t *ret_length)
{
    struct text *rest = argument;
    const char *piece = (const char *)rest->bytes;
    (void)lua;
    *ret_length = rest->length < PIECE_BYTES ? rest->length : PIECE_BYTES;
    *rest = (struct text){rest->bytes + *ret_length, rest->length - *ret_length};
    sandbox_spend(16 * PIECE_BYTES);
    return piece;
}

/* The line that begins with #!, without its end; empty if there is none. */
static struct text shebang_of(struct text source)
{
    if (source.length < 2 || memcmp(source.bytes, "#!", 2) != 0)
        return text_of("");
    const uint8_t *end = memchr(source.bytes, '\n', source.length);
    return (struct text){source.bytes, end ? (size_t)(end - source.bytes) : source.length};
}

/* The collector is off, because the parser of Lua 5.1 holds objects that it would free. */
static void source_compile(void *argument)
{
    struct evaluation *eval = argument;
    size_t skipped = shebang_of(eval->source).length;
    struct text rest = {eval->source.bytes + skipped, eval->source.length - skipped};
    eval->lua = image_restore(&globals_image);
    lua_gc(eval->lua, LUA_GCSTOP, 0);
    eval->has_failed = lua_load(eval->lua, piece_read, &rest, "@user_script") != 0;
    lua_gc(eval->lua, LUA_GCSETPAUSE, GC_PAUSE);
    lua_gc(eval->lua, LUA_GCCOLLECT, 0);
}

static bool limit_check(const struct evaluation *eval, enum sandbox_end end)
{
    if (end == SANDBOX_STEPS)
        reply_error(eval->call->reply,
                    "ERR the script exceeded the limit of %u instructions, and changed nothing",
                    SCRIPT_STEPS);
    else if (end == SANDBOX_MEMORY)
        reply_error(eval->call->reply,
                    "ERR the script exceeded the memory limit of %u MiB, and changed nothing",
                    SCRIPT_MEMORY_BYTES >> 20);
    else if (end == SANDBOX_BUDGET)
        reply_error(eval->call->reply,
                    "OOM command not allowed when used memory > 'maxmemory', and "
                    "the script changed nothing");
    return end == SANDBOX_DONE;
}

/* Lua does not check precompiled code, which begins with an escape. */
static bool source_is_legal(const struct evaluation *eval)
{
    struct text source = eval->source, shebang = shebang_of(source);
    if (source.length > SCRIPT_SOURCE_BYTES)
        reply_error(eval->call->reply, "ERR a script has at most %u bytes", SCRIPT_SOURCE_BYTES);
    else if (source.length > 0 && source.bytes[0] == LUA_SIGNATURE[0])
        reply_error(eval->call->reply,
                    "ERR Error compiling script: expected source, not precompiled code");
    else if (shebang.length > 0 && !text_is(shebang, "#!lua") &&
             !text_matches(text_of("#!lua flags=*"), shebang))
        reply_error(eval->call->reply, "ERR expected #!lua, or #!lua flags=FLAG,...");
    else
        return true;
    return false;
}

static bool script_compile(struct evaluation *eval)
{
    struct store *store = eval->call->store;
    size_t slot = 0;
    for (unsigned i = 0; i < 8; i++)
        slot = (slot * 31 + (uint8_t)eval->name[i]) % IMAGE_COUNT;
    if (images[slot].image.copy && memcmp(images[slot].name, eval->name, NAME_BYTES) == 0) {
        eval->lua = image_restore(&images[slot].image);
        return true;
    }
    if (!source_is_legal(eval) ||
        (!globals_image.copy && !limit_check(eval, sandbox_run(store, globals_create, NULL))) ||
        !limit_check(eval, sandbox_run(store, source_compile, eval)))
        return false;
    if (eval->has_failed) {
        reply_error(eval->call->reply, "ERR Error compiling script (new function): %s",
                    lua_tostring(eval->lua, -1));
        return false;
    }
    if (sandbox_bytes() <= IMAGE_BYTES) {
        memcpy(images[slot].name, eval->name, NAME_BYTES);
        image_take(&images[slot].image, eval->lua);
    }
    return true;
}

/* ---- the sources ---- */

/* Writes the name in lower case. NULL: the script is not known. */
static struct entry *source_find(struct call *call, struct text given, char *name)
{
    if (given.length != NAME_BYTES)
        return NULL;
    for (unsigned i = 0; i < NAME_BYTES; i++)
        name[i] = (char)(given.bytes[i] >= 'A' && given.bytes[i] <= 'F' ? given.bytes[i] + 32
                                                                        : given.bytes[i]);
    return store_find(call->store, (struct text){(const uint8_t *)name, NAME_BYTES}, ENTRY_SCRIPT);
}

static void sources_forget(struct store *store, uint64_t kept_bytes)
{
    while (store->script_bytes > kept_bytes)
        store_remove(store, heap_top(&store->heaps[HEAP_SCRIPTS]), CHANGE_DEL);
}

static void source_keep(const struct evaluation *eval)
{
    struct store *store = eval->call->store;
    if (!store_find(store, text_of(eval->name), ENTRY_SCRIPT) &&
        store_put(store, text_of(eval->name), eval->source, NEVER_MS, ENTRY_SCRIPT))
        sources_forget(store, SOURCES_BYTES);
}

void run_script_load(struct call *call)
{
    struct evaluation eval = {.call = call, .source = call->arguments[0]};
    name_make(eval.source, eval.name);
    if (script_compile(&eval)) {
        source_keep(&eval);
        reply_string(call->reply, eval.name);
    }
    sandbox_trim();
}

void run_script_exists(struct call *call)
{
    char name[NAME_BYTES];
    reply_array(call->reply, call->count);
    for (unsigned i = 0; i < call->count; i++)
        reply_integer(call->reply, source_find(call, call->arguments[i], name) != NULL);
}

void run_script_flush(struct call *call)
{
    if (!call_flush_option(call))
        return;
    sources_forget(call->store, 0);
    reply_status(call->reply, "OK");
}

/* ---- running ---- */

static void array_set(lua_State *lua, const char *name, const struct text *texts, unsigned count)
{
    lua_createtable(lua, (int)count, 0);
    for (unsigned i = 0; i < count; i++) {
        lua_pushlstring(lua, (const char *)texts[i].bytes, texts[i].length);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    library_set(lua, name);
}

static void function_call(void *argument)
{
    struct evaluation *eval = argument;
    const struct text *keys = eval->call->arguments + 2;
    array_set(eval->lua, "KEYS", keys, eval->key_count);
    array_set(eval->lua, "ARGV", keys + eval->key_count, eval->call->count - 2 - eval->key_count);
    eval->has_failed = lua_pcall(eval->lua, 0, 1, 0) != 0;
}

static void result_write(void *argument)
{
    const struct evaluation *eval = argument;
    lua_State *lua = eval->lua;
    if (!eval->has_failed) {
        convert_value(lua, eval->call->reply, eval->is_resp3);
        return;
    }
    const char *error = (const char *)convert_tag(lua, "err").bytes;
    const char *text = error                   ? error
                       : lua_isstring(lua, -1) ? lua_tostring(lua, -1)
                                               : "unknown error";
    reply_line(
        eval->call->reply, '-',
        text_of(lua_pushfstring(lua, "%s%s script: %s", error ? "" : "ERR ", text, eval->name)));
}

/* An error keeps the earlier writes, as in Redis. Only a limit undoes them. */
static bool script_run(struct evaluation *eval)
{
    struct call *call = eval->call;
    size_t replied_bytes = call->reply->buffer.length;
    running = eval;
    library_seed(call->offset << 32 ^ call->store->head.revision);
    store_undo_begin(call->store);
    bool is_done = limit_check(eval, sandbox_run(call->store, function_call, eval));
    store_undo_end(call->store, is_done);
    running = NULL;
    struct text rest = {outbox.bytes, outbox.length}, channel, message;
    while (is_done && text_take(&rest, &channel) && text_take(&rest, &message))
        (void)call->hooks->publish(channel, message);
    gateway_buffer_drop(&outbox, outbox.length);
    gateway_buffer_drop(&inner_reply.buffer, inner_reply.buffer.length);
    if (is_done && !call->reply->is_muted &&
        sandbox_run(call->store, result_write, eval) != SANDBOX_DONE) {
        call->reply->buffer.length = replied_bytes;
        reply_error(call->reply, "ERR the script ran, but its result is too large");
    }
    return is_done;
}

static const char *write_refusal_of(const struct evaluation *eval)
{
    enum code code = eval->call->code;
    if (code == CODE_EVAL_READER || code == CODE_EVALSHA_READER)
        return "NOPERM the script's user may not append to the log; see leat log allow";
    if (!(commands[code].flags & WRITES) ||
        text_matches(text_of("*no-writes*"), shebang_of(eval->source)))
        return "ERR Write commands are not allowed from read-only scripts.";
    return NULL;
}

/* EVAL and EVALSHA, and their read-only forms. */
void run_eval(struct call *call)
{
    struct evaluation eval = {.call = call, .source = call->arguments[0], .db = call->db};
    int64_t key_count;
    bool has_source = call->code == CODE_EVAL || (commands[call->code].flags & KEEPS);
    if (has_source) {
        name_make(eval.source, eval.name);
        call->met_due |=
            !store_find(call->store, text_of(eval.name), ENTRY_SCRIPT); /* to store it */
        if (call->met_due && !call->is_logged)
            return;
    } else {
        const struct entry *entry = source_find(call, call->arguments[0], eval.name);
        if (!entry) {
            reply_error(call->reply, "NOSCRIPT No matching script. Please use EVAL.");
            return;
        }
        eval.source = entry_value(entry);
    }
    if (!call_integer(call, call->arguments[1], &key_count))
        return;
    if (key_count < 0 || key_count > call->count - 2) {
        reply_error(call->reply, "ERR Number of keys can't be %s",
                    key_count < 0 ? "negative" : "greater than number of args");
        return;
    }
    eval.key_count = (unsigned)key_count;
    eval.write_refusal = write_refusal_of(&eval);
    if (script_compile(&eval) && script_run(&eval) && has_source && call->is_logged)
        source_keep(&eval);
    sandbox_trim();
    store_breathe(call->store, eval.source.length / SCRIPT_SCAN_BYTES + 256);
}
