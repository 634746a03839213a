/* SPDX-License-Identifier: Apache-2.0
 *
 * The SQL functions that the translator's output calls. Stored CHECK constraints call them too, so
 * their names and arguments are part of the storage format.
 */
#include <ctype.h>
#include <locale.h>
#include <math.h>
#include <openssl/evp.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <wctype.h>

#include "common/settings.h"
#include "dialect/text.h"
#include "replica/engine.h"

#define ARGUMENTS_MAX 100

struct call {
    struct engine *engine;
    struct gateway_buffer *scratch; /* empty, or with room for a scalar as text */
    const struct value *arguments;
    int count;
};

/* A function fails by setting the engine's fault. */
struct function {
    const char *name;
    int count;
    enum { PURE = 1, TAKES_NULL = 2 } flags;
    struct value (*run)(const struct call *call);
};

static const struct value null;

static struct value fail(const struct call *call, int code, const char *text)
{
    fault_set(&call->engine->fault, code, "%s", text);
    return null;
}

static struct value bytes_of(enum value_type type, const void *bytes, size_t length)
{
    return (struct value){.type = type, .bytes = bytes, .length = length};
}

static struct value scratch_of(const struct call *call, enum value_type type)
{
    return bytes_of(type, call->scratch->bytes, call->scratch->length);
}

static char *scalar_room(const struct call *call)
{
    return (char *)buffer_extend(call->scratch, SCALAR_TEXT_BYTES);
}

static double real_of(const struct value *value)
{
    return value->type == VALUE_INTEGER ? (double)value->integer : value->real;
}

/* ---- storing ---- */

static struct value run_store(const struct call *call)
{
    struct engine *engine = call->engine;
    int64_t index = call->arguments[1].integer;
    const struct table *table =
        index < engine->schema.table_count ? &engine->schema.tables[index] : engine->altered;
    const struct column *column = &table->columns[call->arguments[2].integer];
    struct value value = call->arguments[0];
    if (value.type != VALUE_NULL)
        type_convert(&column->type, column->name, &value, call->scratch, &engine->fault);
    else if (column->is_required)
        fault_set(&engine->fault, ER_NULL, "Column '%s' cannot be null", column->name);
    return value;
}

static struct value run_auto(const struct call *call)
{
    struct effects *effects = &call->engine->effects;
    struct value value = call->arguments[0];
    bool is_whole = true;
    if (value.type >= VALUE_TEXT)
        value = number_parse(value.bytes, value.length, &is_whole);
    if (value.type == VALUE_REAL && fabs(value.real) <= 0x1p53)
        value = value_integer(llround(value.real));
    if (!is_whole || value.type == VALUE_REAL)
        return call->arguments[0]; /* leat_store refuses it */
    if (value.type == VALUE_NULL || (value.integer == 0 && !call->arguments[1].integer)) {
        if (effects->next_auto == INT64_MAX)
            return fail(call, ER_RANGE, "The AUTO_INCREMENT column has no values left");
        value = value_integer(effects->next_auto);
        if (!effects->first_generated)
            effects->first_generated = value.integer;
    }
    if (value.integer >= effects->next_auto)
        effects->next_auto = value.integer + (value.integer < INT64_MAX);
    return value;
}

/* ---- numbers ---- */

static struct value run_number(const struct call *call)
{
    const struct value *value = call->arguments;
    bool is_whole;
    return value->type >= VALUE_TEXT ? number_parse(value->bytes, value->length, &is_whole)
                                     : *value;
}

/* SQLite turns an integer that overflows into a double. */
static struct value run_exact(const struct call *call)
{
    const struct value *value = call->arguments;
    if (value->type != VALUE_INTEGER || (call->arguments[1].integer && value->integer < 0))
        return fail(call, ER_OVERFLOW, "BIGINT value is out of range");
    return *value;
}

static struct value run_whole(const struct call *call)
{
    const struct value *value = call->arguments;
    return value->type == VALUE_REAL && fabs(value->real) < 0x1p63
               ? value_integer((int64_t)value->real)
               : *value;
}

static struct value run_round(const struct call *call)
{
    int64_t scale = call->arguments[1].integer;
    return number_round(call->arguments,
                        scale > 400    ? 400
                        : scale < -400 ? -400
                                       : (int)scale,
                        call->arguments[2].integer);
}

/* SQLite's log10 is not exact for powers of ten. */
static struct value run_log10(const struct call *call)
{
    double number = real_of(call->arguments);
    return number > 0 ? value_real(log10(number)) : null;
}

static struct value run_sleep(const struct call *call)
{
    double seconds = fmin(fmax(real_of(call->arguments), 0), 1e6);
    engine_sleep(call->engine, (uint64_t)(seconds * 1e9));
    return value_integer(0);
}

/* ---- text ---- */

static struct value run_text(const struct call *call)
{
    struct type type = {.kind = (enum kind)call->arguments[1].integer,
                        .scale = (uint32_t)call->arguments[2].integer,
                        .declared = call->arguments[3].integer ? type_name_find("float") : NULL};
    return type_format(&type, call->arguments, scalar_room(call));
}

static size_t characters(const struct value *text)
{
    size_t count = text->length;
    if (text->type == VALUE_TEXT)
        text_count(text->bytes, text->length, &count);
    return count;
}

static struct value run_characters(const struct call *call)
{
    return value_integer((int64_t)characters(call->arguments));
}

static size_t skip(const struct value *text, size_t at, int64_t count)
{
    for (; count > 0 && at < text->length; count--) {
        if (text->type == VALUE_TEXT)
            text_next(text->bytes, text->length, &at);
        else
            at++;
    }
    return at;
}

static struct value run_substring(const struct call *call)
{
    const struct value *text = call->arguments;
    int64_t position = call->arguments[1].integer;
    if (position < 0)
        position += (int64_t)characters(text) + 1;
    size_t begin = position > 0 ? skip(text, 0, position - 1) : text->length;
    return bytes_of(text->type, text->bytes + begin,
                    skip(text, begin, call->arguments[2].integer) - begin);
}

/* 0: lower case; 1: upper case; 2: as the default collation sees it. */
static struct value run_case(const struct call *call)
{
    static locale_t unicode;
    const struct value *text = call->arguments;
    int64_t mode = call->arguments[1].integer;
    if (text->type != VALUE_TEXT)
        return *text;
    if (!unicode && !(unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL)))
        return fail(call, ER_OTHER, "The locale C.UTF-8 is not installed");
    for (size_t at = 0; at < text->length;) {
        uint32_t c = text_next(text->bytes, text->length, &at);
        text_add(call->scratch, mode == 2 ? text_fold(c)
                                : mode    ? towupper_l(c, unicode)
                                          : towlower_l(c, unicode));
    }
    return scratch_of(call, VALUE_TEXT);
}

static struct value run_repeat(const struct call *call)
{
    const struct value *text = call->arguments;
    int64_t count = text->length ? call->arguments[1].integer : 0;
    if (count > 0 && (uint64_t)count > settings.packet_bytes / text->length)
        return fail(call, ER_MEMORY, "The result of REPEAT is larger than --max-packet");
    for (; count > 0; count--)
        buffer_add(call->scratch, text->bytes, text->length);
    return scratch_of(call, text->type);
}

static struct value run_join(const struct call *call)
{
    const struct value *separator = call->arguments;
    bool is_first = true;
    for (int i = 1; i < call->count && call->scratch->length <= settings.packet_bytes; i++) {
        if (call->arguments[i].type == VALUE_NULL)
            continue;
        buffer_add(call->scratch, separator->bytes, is_first ? 0 : separator->length);
        buffer_add(call->scratch, call->arguments[i].bytes, call->arguments[i].length);
        is_first = false;
    }
    return separator->type == VALUE_NULL ? null : scratch_of(call, VALUE_TEXT);
}

static struct value run_like(const struct call *call)
{
    const struct value *escape = &call->arguments[2];
    size_t at = 0;
    uint32_t character =
        escape->length ? text_next(escape->bytes, escape->length, &at) : UINT32_MAX;
    if (at < escape->length)
        return fail(call, ER_ARGUMENTS, "ESCAPE takes one character");
    int result = text_like(call->arguments, call->arguments + 1, character,
                           (enum like_mode)call->arguments[3].integer);
    return result < 0 ? fail(call, ER_OTHER, "The LIKE pattern is too complex")
                      : value_integer(result);
}

static struct value hex_of(const struct call *call, const void *data, size_t length,
                           const char *digits)
{
    uint8_t *to = buffer_extend(call->scratch, 2 * length);
    for (size_t i = 0; i < 2 * length; i++)
        to[i] = (uint8_t)digits[((const uint8_t *)data)[i / 2] >> (i % 2 ? 0 : 4) & 15];
    return scratch_of(call, VALUE_TEXT);
}

static struct value run_hex(const struct call *call)
{
    const struct value *value = call->arguments;
    if (value->type >= VALUE_TEXT)
        return hex_of(call, value->bytes, value->length, "0123456789ABCDEF");
    char *text = scalar_room(call);
    sprintf(text, "%llX",
            value->type == VALUE_REAL ? llround(value->real) : (long long)value->integer);
    return value_text(text);
}

static struct value run_unhex(const struct call *call)
{
    const struct value *text = call->arguments;
    unsigned byte = 0;
    for (size_t i = 0; i < text->length; i++) {
        int c = tolower((uint8_t)text->bytes[i]);
        if (!isxdigit(c))
            return null;
        byte = (byte & 15) << 4 | (unsigned)(isdigit(c) ? c - '0' : c - 'a' + 10);
        if ((text->length - i) % 2)
            buffer_add_number(call->scratch, byte, 1);
    }
    return scratch_of(call, VALUE_BLOB);
}

static struct value run_digest(const struct call *call)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    char name[32];
    size_t length;
    long long number = call->arguments[1].integer;
    snprintf(name, sizeof(name), number == 5 ? "MD%lld" : "SHA%lld", number);
    if (!EVP_Q_digest(NULL, name, NULL, call->arguments->bytes, call->arguments->length, digest,
                      &length))
        return null;
    return hex_of(call, digest, length, "0123456789abcdef");
}

static struct value run_uuid(const struct call *call)
{
    uint16_t part[8];
    char *text = scalar_room(call);
    sqlite3_randomness(sizeof(part), part);
    sprintf(text, "%04x%04x-%04x-4%03x-%04x-%04x%04x%04x", part[0], part[1], part[2],
            part[3] & 0xfff, 0x8000 | (part[4] & 0x3fff), part[5], part[6], part[7]);
    return value_text(text);
}

/* ---- dates and times ---- */

static bool datetime_of(const struct call *call, int64_t *ret_micros)
{
    const struct value *value = call->arguments;
    if (datetime_parse(value->bytes, value->length, ret_micros))
        return true;
    fail(call, ER_TEMPORAL, "Incorrect datetime value: write it as 'YYYY-MM-DD hh:mm:ss'");
    return false;
}

static struct value temporal_of(const struct call *call, enum kind kind, int64_t micros)
{
    char *text = scalar_room(call);
    return temporal_format(kind, micros, -1, text) ? value_text(text) : null;
}

/* KIND_NULL: a date if the time is midnight, so that it compares correctly with dates. */
static struct value run_temporal(const struct call *call)
{
    enum kind kind = (enum kind)call->arguments[1].integer;
    int64_t micros;
    if (kind == KIND_TIME && time_parse(call->arguments->bytes, call->arguments->length, &micros))
        return temporal_of(call, kind, micros);
    if (!datetime_of(call, &micros))
        return null;
    int64_t time = micros - floor_to(micros, MICROS_PER_DAY);
    if (kind == KIND_NULL)
        kind = time ? KIND_DATETIME : KIND_DATE;
    return temporal_of(call, kind, kind == KIND_TIME ? time : micros);
}

static struct value run_add_time(const struct call *call)
{
    double amount = real_of(&call->arguments[1]);
    double months = amount * (double)call->arguments[2].integer;
    double seconds = amount * (double)call->arguments[3].integer;
    int64_t micros;
    if (!datetime_of(call, &micros) || fabs(months) > 12e4 || fabs(seconds) > 4e11)
        return null;
    time_t midnight = floor_to(micros, MICROS_PER_DAY) / MICROS_PER_SECOND;
    struct tm date;
    gmtime_r(&midnight, &date);
    int day = date.tm_mday;
    date.tm_mon += (int)months + 1;
    date.tm_mday = 0; /* the last day of the month before */
    time_t last = timegm(&date);
    micros += (last - midnight - (day < date.tm_mday ? date.tm_mday - day : 0) * 86400) *
              MICROS_PER_SECOND;
    micros += (int64_t)seconds * MICROS_PER_SECOND + llround(fmod(seconds, 1) * 1e6);
    bool is_date = call->arguments->length <= 10 && call->arguments[3].integer % 86400 == 0;
    return temporal_of(call, is_date ? KIND_DATE : KIND_DATETIME, micros);
}

static struct value run_date_format(const struct call *call)
{
    static const char letters[] = "YymcdeHkhIlisSpTrWaMbjw%";
    static const char *const patterns[] = {"%4Y", "%y", "%m",  "%-m", "%d", "%-d", "%H", "%-H",
                                           "%I",  "%I", "%-I", "%M",  "%S", "%S",  "%p", "%T",
                                           "%r",  "%A", "%a",  "%B",  "%b", "%j",  "%w", "%%"};
    const struct value *pattern = &call->arguments[1];
    int64_t micros;
    struct tm date;
    char text[32];
    if (!datetime_of(call, &micros))
        return null;
    time_t seconds = floor_to(micros, MICROS_PER_SECOND) / MICROS_PER_SECOND;
    gmtime_r(&seconds, &date);
    for (size_t i = 0; i < pattern->length; i++) {
        if (pattern->bytes[i] != '%' || i + 1 == pattern->length) {
            buffer_add(call->scratch, pattern->bytes + i, 1);
            continue;
        }
        const char *letter = memchr(letters, pattern->bytes[++i], sizeof(letters) - 1);
        if (letter)
            strftime(text, sizeof(text), patterns[letter - letters], &date);
        else if (pattern->bytes[i] == 'f')
            sprintf(text, "%06d", (int)(micros - seconds * MICROS_PER_SECOND));
        else
            return fail(call, ER_UNSUPPORTED,
                        "leat-sql does not support this DATE_FORMAT specifier");
        buffer_add(call->scratch, text, strlen(text));
    }
    return scratch_of(call, VALUE_TEXT);
}

/* ---- SQLite's side ---- */

static const struct function functions[] = {
    {"leat_store", 3, TAKES_NULL, run_store},
    {"leat_auto", 2, TAKES_NULL, run_auto},
    {"leat_number", 1, PURE, run_number},
    {"leat_exact", 2, PURE, run_exact},
    {"leat_whole", 1, PURE, run_whole},
    {"leat_round", 3, PURE, run_round},
    {"leat_log10", 1, PURE, run_log10},
    {"leat_sleep", 1, 0, run_sleep},
    {"leat_text", 4, PURE, run_text},
    {"leat_characters", 1, PURE, run_characters},
    {"leat_substring", 3, PURE, run_substring},
    {"leat_case", 2, PURE, run_case},
    {"leat_repeat", 2, PURE, run_repeat},
    {"leat_join", -1, PURE | TAKES_NULL, run_join},
    {"leat_like", 4, PURE, run_like},
    {"leat_hex", 1, PURE, run_hex},
    {"leat_unhex", 1, PURE, run_unhex},
    {"leat_digest", 2, PURE, run_digest},
    {"leat_uuid", 0, 0, run_uuid},
    {"leat_temporal", 2, PURE, run_temporal},
    {"leat_add_time", 4, PURE, run_add_time},
    {"leat_date_format", 2, PURE, run_date_format},
};

_Static_assert(COUNT_OF(functions) <= FUNCTIONS_MAX, "each function has a binding");

struct value value_of_sqlite(sqlite3_value *value)
{
    int type = sqlite3_value_type(value);
    struct value result = {.bytes = ""};
    if (type == SQLITE_INTEGER) {
        result.type = VALUE_INTEGER;
        result.integer = sqlite3_value_int64(value);
    } else if (type == SQLITE_FLOAT) {
        result.type = VALUE_REAL;
        result.real = sqlite3_value_double(value);
    } else if (type != SQLITE_NULL) {
        const char *bytes = sqlite3_value_blob(value);
        result = bytes_of(type == SQLITE_TEXT ? VALUE_TEXT : VALUE_BLOB, bytes ? bytes : "",
                          bytes ? (size_t)sqlite3_value_bytes(value) : 0);
    }
    return result;
}

static void dispatch(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct binding *binding = sqlite3_user_data(context);
    struct engine *engine = binding->engine;
    struct value arguments[ARGUMENTS_MAX];
    for (int i = 0; i < count && i < ARGUMENTS_MAX; i++) {
        arguments[i] = value_of_sqlite(values[i]);
        if (arguments[i].type == VALUE_NULL && !(binding->function->flags & TAKES_NULL))
            return;
    }
    engine->scratch.length = 0;
    struct value result =
        binding->function->run(&(struct call){engine, &engine->scratch, arguments, count});
    const char *bytes = result.length ? result.bytes : "";
    if (result.length > PAGE_BYTES || (count > 0 && arguments[0].length > PAGE_BYTES))
        engine_pulse(engine);
    if (engine->fault.code)
        sqlite3_result_error(context, engine->fault.text, -1);
    else if (result.type == VALUE_INTEGER)
        sqlite3_result_int64(context, result.integer);
    else if (result.type == VALUE_REAL)
        sqlite3_result_double(context, result.real);
    else if (result.type == VALUE_TEXT)
        sqlite3_result_text64(context, bytes, result.length, SQLITE_TRANSIENT, SQLITE_UTF8);
    else if (result.type == VALUE_BLOB)
        sqlite3_result_blob64(context, bytes, result.length, SQLITE_TRANSIENT);
}

/* The aggregate leat_single is the value of a subquery's only row. */
static void single_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct engine *engine = sqlite3_user_data(context);
    sqlite3_value **kept = sqlite3_aggregate_context(context, sizeof(void *));
    (void)count;
    if (kept && *kept) {
        fault_set(&engine->fault, ER_SUBQUERY_ROWS, "Subquery returns more than 1 row");
        sqlite3_result_error(context, engine->fault.text, -1);
    } else if (!kept || !(*kept = sqlite3_value_dup(values[0]))) {
        sqlite3_result_error_nomem(context);
    }
}

static void single_end(sqlite3_context *context)
{
    sqlite3_value **kept = sqlite3_aggregate_context(context, 0);
    if (kept && *kept) {
        sqlite3_result_value(context, *kept);
        sqlite3_value_free(*kept);
    }
}

static int collate(void *context, int left_length, const void *left, int right_length,
                   const void *right)
{
    (void)context;
    return text_compare(left, (size_t)left_length, right, (size_t)right_length);
}

bool functions_register(struct engine *engine)
{
    int status = sqlite3_create_collation(engine->sqlite, COLLATION, SQLITE_UTF8, NULL, collate) |
                 sqlite3_create_function(engine->sqlite, "leat_single", 1, SQLITE_UTF8, engine,
                                         NULL, single_step, single_end);
    for (size_t i = 0; i < COUNT_OF(functions); i++) {
        const struct function *function = &functions[i];
        engine->bindings[i] = (struct binding){engine, function};
        status |= sqlite3_create_function(engine->sqlite, function->name, function->count,
                                          SQLITE_UTF8 |
                                              (function->flags & PURE ? SQLITE_DETERMINISTIC : 0),
                                          &engine->bindings[i], dispatch, NULL, NULL);
    }
    return status == SQLITE_OK;
}
