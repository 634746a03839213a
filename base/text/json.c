/* SPDX-License-Identifier: Apache-2.0
 *
 * JSON with exact integers. See base/text/json.h.
 */
#include "base/text/json.h"

#include <errno.h>
#include <float.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/error.h"

#define DIGITS       "0123456789"
#define SHORT_DIGITS 15u    /* cJSON reads and prints so many exactly */
#define LONG_MIN_ABS 1e15   /* the first integer with more */
#define WHOLE_MIN    0x1p52 /* no double from here on has a fraction */

void leat_json_add_integer(cJSON *object, const char *name, uint64_t value)
{
    char digits[24];
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, value);
    cJSON_AddRawToObject(object, name, digits);
}

bool leat_json_integer(const cJSON *item, uint64_t *ret_value)
{
    if (cJSON_IsNumber(item) && item->valuedouble >= 0 && item->valuedouble < 0x1p64) {
        *ret_value = (uint64_t)item->valuedouble;
        return true;
    }
    const char *digits = cJSON_IsRaw(item) ? item->valuestring : "";
    if (digits[0] == 0 || digits[strspn(digits, DIGITS)] != 0)
        return false;
    errno = 0;
    uint64_t value = strtoull(digits, NULL, 10);
    if (errno != 0)
        return false;
    *ret_value = value;
    return true;
}

/* False: memory is short. */
static bool json_make_raw(cJSON *number, const char *digits, size_t bytes)
{
    char *copy = cJSON_malloc(bytes + 1);
    if (!copy)
        return false;
    memcpy(copy, digits, bytes);
    copy[bytes] = 0;
    number->valuestring = copy;
    number->type = (number->type & cJSON_StringIsConst) | cJSON_Raw;
    return true;
}

/* The start of the next number. The text is valid JSON, and has one. */
static const char *json_next_number(const char *text)
{
    for (bool is_quoted = false; *text; text++) {
        if (is_quoted && *text == '\\')
            text++;
        else if (*text == '"')
            is_quoted = !is_quoted;
        else if (!is_quoted && strchr("-" DIGITS, *text))
            break;
    }
    return text;
}

/* The tree has its numbers in the order of the text. cJSON limits the depth. */
static bool json_restore_digits(cJSON *item, const char **text) // NOLINT(misc-no-recursion)
{
    for (cJSON *child = item->child; child; child = child->next) {
        if (!json_restore_digits(child, text))
            return false;
    }
    if (!cJSON_IsNumber(item))
        return true;
    const char *number = json_next_number(*text);
    size_t bytes = strspn(number, DIGITS "+-.eE"), sign_bytes = number[0] == '-';
    size_t digit_count = strspn(number + sign_bytes, DIGITS);
    *text = number + bytes;
    return sign_bytes + digit_count < bytes || digit_count <= SHORT_DIGITS ||
           json_make_raw(item, number, bytes);
}

static cJSON *json_parse(const char *text, bool is_whole)
{
    cJSON *root = cJSON_ParseWithOpts(text, NULL, is_whole);
    if (!root || json_restore_digits(root, &text))
        return root;
    cJSON_Delete(root);
    return NULL;
}

cJSON *leat_json_parse(const char *text)
{
    return json_parse(text, false);
}

cJSON *leat_json_parse_whole(const char *text)
{
    return json_parse(text, true);
}

static bool json_is_long_integer(double value)
{
    double size = value < 0 ? -value : value;
    return size >= LONG_MIN_ABS && size <= DBL_MAX &&
           (size >= WHOLE_MIN || (double)(uint64_t)size == size);
}

static bool json_spell_out(cJSON *item) // NOLINT(misc-no-recursion)
{
    for (cJSON *child = item->child; child; child = child->next) {
        if (!json_spell_out(child))
            return false;
    }
    if (!cJSON_IsNumber(item) || !json_is_long_integer(item->valuedouble))
        return true;
    char digits[DBL_MAX_10_EXP + 3];
    int bytes = snprintf(digits, sizeof(digits), "%.0f", item->valuedouble);
    return json_make_raw(item, digits, (size_t)bytes);
}

char *leat_json_print(cJSON *root)
{
    return root && json_spell_out(root) ? cJSON_PrintUnformatted(root) : NULL;
}

int leat_json_ask(int (*ask)(const char *socket, char **ret_text), const char *socket, cJSON **root)
{
    char *text = NULL;
    int rc = ask(socket, &text);
    *root = rc == LEAT_OK ? leat_json_parse(text) : NULL;
    free(text);
    return rc == LEAT_OK && !*root ? LEAT_EPROTO : rc;
}

uint64_t leat_json_number(const cJSON *object, const char *name)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(object, name);
    uint64_t value = cJSON_IsTrue(item);
    (void)leat_json_integer(item, &value);
    return value;
}

const char *leat_json_string(const cJSON *object, const char *name)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(object, name);
    return cJSON_IsString(item) ? item->valuestring : "";
}

const cJSON *leat_json_row(const cJSON *object, const char *list, const char *key, uint64_t id)
{
    const cJSON *row = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(object, list), 0);
    while (row && leat_json_number(row, key) != id)
        row = row->next;
    return row;
}
