/* SPDX-License-Identifier: Apache-2.0
 *
 * Collects, counts and prints the findings of leat doctor. See doctor.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "doctor/doctor.h"

static const char *const verdict_names[] = {"ok", "skipped", "warning", "error"};

void doctor_say(struct doctor *doctor, const char *check, enum doctor_verdict verdict,
                const char *format, ...)
{
    char text[2 * DOCTOR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cJSON *finding = cJSON_CreateObject();
    cJSON_AddStringToObject(finding, "check", check);
    cJSON_AddStringToObject(finding, "status", verdict_names[verdict]);
    cJSON_AddStringToObject(finding, "text", text);
    cJSON_AddItemToArray(doctor->findings, finding);
}

void doctor_fix(struct doctor *doctor, const char *format, ...)
{
    char text[2 * DOCTOR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cJSON_AddStringToObject(
        cJSON_GetArrayItem(doctor->findings, cJSON_GetArraySize(doctor->findings) - 1), "fix",
        text);
}

/* Ansible would overwrite an edit of the file whose first line is that of its template. */
void doctor_fix_setting(struct doctor *doctor, const char *format, ...)
{
    static const char generated[] = "# Ansible writes this file.";
    const char *path = doctor->config ? doctor->config->path : DOCTOR_CONFIG;
    char change[DOCTOR_TEXT_BYTES], first_line[DOCTOR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(change, sizeof(change), format, arguments);
    va_end(arguments);
    if (doctor_read(first_line, "%s", path) &&
        strncmp(first_line, generated, strlen(generated)) == 0)
        doctor_fix(doctor, "ansible-playbook upgrade.yml  # first, in the inventory, %s", change);
    else
        doctor_fix(doctor, "editor %s  # and %s", path, change);
}

unsigned doctor_count(const cJSON *findings, enum doctor_verdict verdict)
{
    const cJSON *finding;
    unsigned count = 0;
    cJSON_ArrayForEach(finding, findings) count +=
        strcmp(cli_json_string(finding, "status"), verdict_names[verdict]) == 0;
    return count;
}

void doctor_print(const cJSON *findings)
{
    const cJSON *finding;
    cJSON_ArrayForEach(finding, findings)
    {
        printf("%-8s %-12s %s\n", cli_json_string(finding, "status"),
               cli_json_string(finding, "check"), cli_json_string(finding, "text"));
        if (cli_json_string(finding, "fix")[0])
            printf("%-21s fix: %s\n", "", cli_json_string(finding, "fix"));
    }
}
