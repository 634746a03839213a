/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor: do the tiered logs reach their object store? It asks only the node.
 * Tests: tests/system/storage/test_tiering.py.
 */
#include "common/leat_view.h"
#include "doctor.h"

static uint64_t sum_of(const cJSON *root, const char *field)
{
    const cJSON *log;
    uint64_t sum = 0;
    cJSON_ArrayForEach(log, cli_view_logs(root)) sum += cli_json_number(log, field);
    return sum;
}

void doctor_store(struct doctor *doctor)
{
    char size[32];
    if (sum_of(doctor->view, "tiered") == 0)
        return;
    const cJSON *cache = cJSON_GetObjectItemCaseSensitive(doctor->status, "segment_cache");
    const char *backlog = cli_about_bytes(sum_of(doctor->status, "unstored_bytes"), size);
    if (sum_of(doctor->view, "objects_lost") != 0) {
        doctor_say(doctor, "store", DOCTOR_ERROR, "the object store has lost segments");
        doctor_fix(doctor, "leat health  # names the logs");
    } else if (cli_json_number(cache, "keepers") == 0) {
        doctor_say(
            doctor, "store", DOCTOR_ERROR,
            "there are tiered logs, and no leat-keeper with --store runs here; %s wait for upload",
            backlog);
        doctor_fix(doctor, "editor /etc/leat/leat-keeper.env && systemctl restart leat-keeper");
    } else if (sum_of(doctor->view, "backlog") != 0) {
        doctor_say(doctor, "store", DOCTOR_WARNING,
                   "uploads are behind: %s of this node's logs wait", backlog);
        doctor_fix(doctor,
                   "journalctl -u leat-keeper -n 50  # on the leaders of the logs in leat health");
    } else {
        doctor_say(doctor, "store", DOCTOR_OK, "a keeper runs; %s wait for upload", backlog);
    }
}
