/* SPDX-License-Identifier: Apache-2.0
 *
 * JSON with exact integers, on top of cJSON. cJSON keeps each number as a double, and prints one
 * of 16 or more digits rounded and with an exponent. These functions keep such an integer as a raw
 * item that holds its digits. All JSON is printed here, which tests/style/style.sh checks.
 *
 * This is a library of its own, so libleat does not depend on cJSON. Any thread.
 * Tests: tests/unit/test_json.c, tests/system/tools/test_json.py.
 */
#ifndef LEAT_BASE_JSON_H
#define LEAT_BASE_JSON_H

#include <cJSON.h>
#include <stdbool.h>
#include <stdint.h>

void leat_json_add_integer(cJSON *object, const char *name, uint64_t value);
/* False: the item is no number from 0 to UINT64_MAX. A fraction is cut off. */
bool leat_json_integer(const cJSON *item, uint64_t *ret_value);
/* NULL: the text is not JSON, or memory is short. Read its integers with leat_json_integer(). */
cJSON *leat_json_parse(const char *text);
/* The same, but only white space may follow the value. */
cJSON *leat_json_parse_whole(const char *text);
/* One line, which the caller frees; NULL: memory is short. Long integers in the tree become raw
 * items. */
char *leat_json_print(cJSON *root);

/* Parses the answer of leat_status or leat_cluster_status. Returns the error, and then no root. */
int leat_json_ask(int (*ask)(const char *socket, char **ret_text), const char *socket,
                  cJSON **root);
/* A member of an object, or 0 or "" without it. True counts as 1. */
uint64_t leat_json_number(const cJSON *object, const char *name);
const char *leat_json_string(const cJSON *object, const char *name);
/* The element of the array `list` whose member `key` is `id`, or NULL. */
const cJSON *leat_json_row(const cJSON *object, const char *list, const char *key, uint64_t id);

#endif
