/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the kernel's small files, lists and clocks for leat doctor's checks. See doctor.h.
 */
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "doctor/doctor.h"

bool doctor_read(char text[DOCTOR_TEXT_BYTES], const char *format, ...)
{
    char path[PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(path, sizeof(path), format, arguments);
    va_end(arguments);
    FILE *file = fopen(path, "re");
    if (!file || !fgets(text, DOCTOR_TEXT_BYTES, file))
        text[0] = 0;
    text[strcspn(text, "\n")] = 0;
    bool is_read = file && !ferror(file);
    if (file)
        (void)fclose(file);
    return is_read;
}

bool doctor_list_has(const char *list, long number)
{
    while (*list >= '0' && *list <= '9') {
        char *end;
        long first = strtol(list, &end, 10);
        long last = *end == '-' ? strtol(end + 1, &end, 10) : first;
        if (first <= number && number <= last)
            return true;
        list = end + (*end == ',');
    }
    return false;
}
