/* SPDX-License-Identifier: Apache-2.0
 *
 * What the tool writes: JSON text, sizes and times for people and for the configuration's reader.
 * Tests: tests/client/test_cli.sh.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/text/json.h"
#include "base/text/printable.h"
#include "common/leat_cli.h"

bool cli_is_utf8(const uint8_t *bytes, size_t length)
{
    for (size_t i = 0; i < length;) {
        size_t step = leat_utf8_length(bytes + i, length - i);
        if (step == 0)
            return false;
        i += step;
    }
    return true;
}

static void put_escaped(const void *text, size_t length, unsigned escapes)
{
    char piece[1024];
    for (size_t at = 0, taken; at < length; at += taken) {
        size_t bytes = leat_escape((const char *)text + at, length - at, escapes, piece,
                                   sizeof(piece), &taken);
        (void)fwrite(piece, 1, bytes, stdout);
    }
}

void cli_put_text(const char *text)
{
    put_escaped(text, strlen(text), LEAT_ESCAPE_ALL);
}

void cli_put_data(const void *data, size_t length, unsigned escapes)
{
    static int is_terminal = -1;
    if (is_terminal < 0)
        is_terminal = isatty(STDOUT_FILENO);
    if (is_terminal || escapes != 0)
        put_escaped(data, length, escapes | (is_terminal ? LEAT_ESCAPE_CONTROLS : 0));
    else if (length > 0)
        (void)fwrite(data, 1, length, stdout);
}

/* JSON allows U+007F to U+009F in a string, but a terminal obeys some. Returns the bytes taken. */
static size_t json_put_byte(const uint8_t *at, size_t left)
{
    size_t length = at[0] == 0x7f || at[0] == 0xc2 ? leat_utf8_length(at, left) : 0;
    if (length > 0 && leat_printable_length(at, left) == 0) {
        printf("\\u%04x", at[length - 1]);
        return length;
    }
    putchar(at[0]);
    return 1;
}

void cli_put_json_text(const uint8_t *bytes, size_t length)
{
    putchar('"');
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] == '"' || bytes[i] == '\\')
            printf("\\%c", bytes[i]);
        else if (bytes[i] == '\n')
            fputs("\\n", stdout);
        else if (bytes[i] < 0x20)
            printf("\\u%04x", bytes[i]);
        else
            i += json_put_byte(bytes + i, length - i) - 1;
    }
    putchar('"');
}

void cli_put_base64(const uint8_t *bytes, size_t length)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    putchar('"');
    for (size_t i = 0; i < length; i += 3) {
        size_t left = length - i;
        uint32_t word = (uint32_t)bytes[i] << 16 | (left > 1 ? (uint32_t)bytes[i + 1] << 8 : 0) |
                        (left > 2 ? bytes[i + 2] : 0);
        putchar(digits[word >> 18]);
        putchar(digits[word >> 12 & 63]);
        putchar(left > 1 ? digits[word >> 6 & 63] : '=');
        putchar(left > 2 ? digits[word & 63] : '=');
    }
    putchar('"');
}

/* ---- JSON ---- */

void cli_add_number(cJSON *object, const char *name, uint64_t value)
{
    leat_json_add_integer(object, name, value);
}

void cli_put_json(cJSON *object)
{
    char *text = leat_json_print(object);
    for (size_t at = 0, length = text ? strlen(text) : 0; at < length;)
        at += json_put_byte((const uint8_t *)text + at, length - at);
    if (text)
        putchar('\n');
    cJSON_free(text);
    cJSON_Delete(object);
}

/* ---- sizes and times ---- */

struct text_unit {
    const char *name;
    uint64_t factor;
};

/* The largest unit that it has at least one of. */
static const char *text_about(uint64_t value, const struct text_unit *units, char buffer[32])
{
    while (units->factor > 1 && value < units->factor)
        units++;
    double amount = (double)value / (double)units->factor;
    snprintf(buffer, 32, units->factor > 1 && amount < 100 ? "%.1f %s" : "%.0f %s", amount,
             units->name);
    return buffer;
}

static const struct text_unit byte_units[] = {
    {"GiB", 1u << 30}, {"MiB", 1u << 20}, {"KiB", 1u << 10}, {"B", 1}};
static const struct text_unit time_units[] = {{"h", 3600000000000}, {"min", 60000000000},
                                              {"s", 1000000000},    {"ms", 1000000},
                                              {"us", 1000},         {"ns", 1}};

const char *cli_about_bytes(uint64_t bytes, char buffer[32])
{
    return text_about(bytes, byte_units, buffer);
}

const char *cli_about_ns(uint64_t ns, char buffer[32])
{
    return text_about(ns, time_units, buffer);
}

const char *cli_date_text(uint64_t ns, char buffer[32])
{
    time_t seconds = (time_t)(ns / 1000000000u);
    struct tm parts;
    if (!gmtime_r(&seconds, &parts) || strftime(buffer, 32, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0)
        snprintf(buffer, 32, "%" PRIu64 "ns", ns);
    return buffer;
}

/* ---- the node's state ---- */

uint64_t cli_json_number(const cJSON *object, const char *name)
{
    return leat_json_number(object, name);
}

const char *cli_json_string(const cJSON *object, const char *name)
{
    return leat_json_string(object, name);
}

int cli_widest(const cJSON *rows, const char *name, int least)
{
    for (const cJSON *row = cJSON_GetArrayItem(rows, 0); row; row = row->next) {
        int length = (int)strlen(cli_json_string(row, name));
        least = length > least ? length : least;
    }
    return least;
}
