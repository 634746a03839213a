/* SPDX-License-Identifier: Apache-2.0
 *
 * The output: sections of named figures, as text or as one JSON object. Also errors.
 */
#include <cJSON.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text/json.h"
#include "latency.h"
#include "leat/leat.h"

static cJSON *root, *section; /* NULL: text */

void fail(const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    fflush(stdout);
    fprintf(stderr, "latency: %s\n", text);
    _exit(1);
}

UNCOUNTED void must(int rc, const char *what)
{
    if (rc < 0)
        fail("%s: %s", what, leat_error_text(rc));
}

static int by_value(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

uint64_t median(uint64_t *values, size_t count)
{
    if (count == 0)
        fail("a measurement has no samples: is the machine overloaded?");
    qsort(values, count, sizeof(*values), by_value);
    return values[count / 2];
}

void report_begin(bool json)
{
    root = json ? cJSON_CreateObject() : NULL;
}

void report_section(const char *key, const char *title)
{
    if (root)
        section = cJSON_AddObjectToObject(root, key);
    else
        printf("%s\n", title);
}

void report_row(const char *name, double value)
{
    if (root)
        cJSON_AddNumberToObject(section, name, value);
    else
        printf("  %-50s %9.*f\n", name, value == (double)(uint64_t)value ? 0 : 2, value);
}

void report_note(const char *key, const char *text)
{
    if (root)
        cJSON_AddStringToObject(root, key, text);
    else
        printf("%s\n", text);
}

void report_end(void)
{
    if (root) {
        char *text = leat_json_print(root);
        if (!text)
            fail("out of memory");
        puts(text);
        free(text);
    }
    if (fflush(stdout) != 0)
        fail("cannot write the report");
}
