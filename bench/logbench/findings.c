/* SPDX-License-Identifier: Apache-2.0
 *
 * See findings.h.
 */
#include "findings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deployed.h"
#include "leat/leat.h"
#include "parts.h"

/* The doctor's exit code only tells whether it has found an error. */
static void doctor_ask(const struct bench_options *options, cJSON *findings)
{
    const char *words[] = {"leat",          "doctor", "--json", options->config ? "--config" : NULL,
                           options->config, NULL};
    char *output;
    progress(options, "leat doctor");
    (void)deployed_run_leat(words, &output);
    const char *json = output ? strstr(output, "{\"findings\"") : NULL;
    cJSON *doctor = json ? cJSON_ParseWithOpts(json, NULL, false) : NULL;
    if (doctor)
        cJSON_AddItemToObject(findings, "doctor", doctor);
    else
        (void)fprintf(stderr, "logbench: warning: leat doctor gave no findings\n%s",
                      output ? output : "");
    free(output);
}

cJSON *findings_begin(const struct bench_options *options, const struct bench_limits *limits)
{
    cJSON *findings = cJSON_CreateObject();
    cJSON_AddStringToObject(findings, "bench", "report");
    cJSON_AddNumberToObject(findings, "nodes", options->nodes);
    cJSON_AddStringToObject(findings, "net", options->net);
    if (options->profile)
        cJSON_AddStringToObject(findings, "profile", options->profile);
    cJSON_AddItemToObject(findings, "host", host_json(options));
    if (!options->no_limits)
        cJSON_AddItemToObject(findings, "limits", limits_json(limits));
    cJSON_AddArrayToObject(findings, "peers");
    doctor_ask(options, findings);
    return findings;
}

void findings_look(cJSON *findings, const char *socket)
{
    cJSON *status, *known = cJSON_GetObjectItem(findings, "peers"), *row;
    const cJSON *peer;
    (void)leat_json_ask(leat_status, socket, &status);
    cJSON_ArrayForEach(peer, cJSON_GetObjectItem(status, "peers"))
    {
        const uint64_t node = leat_json_number(peer, "node");
        const double round_trip_us = us(leat_json_number(peer, "round_trip_ns"));
        if (round_trip_us == 0 || leat_json_number(peer, "client"))
            continue;
        for (row = known->child; row && leat_json_number(row, "node") != node;)
            row = row->next;
        if (!row) {
            row = cJSON_CreateObject();
            leat_json_add_integer(row, "node", node);
            cJSON_AddNumberToObject(row, "round_trip_us", round_trip_us);
            cJSON_AddItemToArray(known, row);
        }
        cJSON *lowest = cJSON_GetObjectItem(row, "round_trip_us");
        if (round_trip_us < lowest->valuedouble)
            cJSON_SetNumberValue(lowest, round_trip_us);
    }
    cJSON_Delete(status);
}

static void findings_print(const cJSON *findings)
{
    const cJSON *doctor = cJSON_GetObjectItem(findings, "doctor"), *row;
    const cJSON *host = cJSON_GetObjectItem(findings, "host");
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(findings, "peers"))
    {
        printf("round trip to node %u, as the nodes measure it: %.1f us\n",
               (unsigned)leat_json_number(row, "node"),
               cJSON_GetObjectItem(row, "round_trip_us")->valuedouble);
    }
    printf("host: %s, %u cores, Linux %s, %s\n", leat_json_string(host, "cpu"),
           (unsigned)leat_json_number(host, "cores"), leat_json_string(host, "kernel"),
           leat_json_string(host, "disk"));
    if (cJSON_HasObjectItem(findings, "profile"))
        printf("profile of this node: %s\n", leat_json_string(findings, "profile"));
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(doctor, "findings"))
    {
        const char *status = leat_json_string(row, "status");
        if (strcmp(status, "warning") == 0 || strcmp(status, "error") == 0)
            printf("leat doctor: %s: %s: %s\n", status, leat_json_string(row, "check"),
                   leat_json_string(row, "text"));
    }
}

void findings_end(const struct bench_options *options, const struct bench_limits *limits,
                  cJSON *findings)
{
    progress_clear();
    if (!options->json) {
        putchar('\n');
        if (!options->no_limits)
            printf("durable 4 KiB write without Leat: p50 %.1f us, p99 %.1f us\n",
                   us(limits->disk_ns_p50), us(limits->disk_ns_p99));
        findings_print(findings);
    }
    emit(options, findings);
}
