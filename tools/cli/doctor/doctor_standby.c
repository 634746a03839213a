/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor: does a promoted node still share its segments with the standby's directory (SB7)?
 * Tests: tests/system/standby/test_promote.py.
 */
#include <stdio.h>
#include <unistd.h>

#include "doctor.h"
#include "node/promote.h"

static bool has_file(const char *directory, const char *name)
{
    char path[LEAT_PATH_BYTES + 16];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

void doctor_standby(struct doctor *doctor)
{
    char origin[LEAT_PATH_BYTES];
    const char *data_dir = doctor->config->data_dir;
    /* A directory without that file belongs to a follower that came later. */
    if (!leat_node_origin(doctor->config, origin) || has_file(data_dir, LEAT_DRILL_FILE) ||
        !has_file(origin, "promoted"))
        return;
    doctor_say(doctor, "standby", DOCTOR_WARNING,
               "%.300s still has the promoted segments, so trimming them frees no space", origin);
    doctor_fix(doctor, "leat health && rm -r %.400s", origin);
}
