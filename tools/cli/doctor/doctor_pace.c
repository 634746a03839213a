/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor: does the host withhold the processors? Then `worker.pace` shortens the tail latency.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"

#define CGROUPS           "/sys/fs/cgroup"
#define STOLEN_FIELD      8u /* of the first line of /proc/stat */
#define STOLEN_SHARE_MOST 0.01

/* The process' place in the hierarchy whose line in /proc contains `marker`, or "". */
static void cgroup_of(pid_t pid, const char *marker, char group[DOCTOR_TEXT_BYTES])
{
    char line[DOCTOR_TEXT_BYTES];
    (void)snprintf(line, sizeof(line), pid != 0 ? "/proc/%d/cgroup" : "/proc/self/cgroup",
                   (int)pid);
    FILE *file = fopen(line, "re");
    group[0] = 0;
    while (file && fgets(line, sizeof(line), file)) {
        const char *found = strstr(line, marker);
        const char *path = strchr(line, '/');
        if (found && path && found < path)
            (void)snprintf(group, DOCTOR_TEXT_BYTES, "%.*s", (int)strcspn(path, "\n"), path);
    }
    if (file)
        (void)fclose(file);
}

/* A quota of any ancestor applies too. */
static bool hierarchy_has_quota(pid_t pid, const char *marker, const char *mount, const char *name)
{
    char group[DOCTOR_TEXT_BYTES];
    char quota[DOCTOR_TEXT_BYTES];
    cgroup_of(pid, marker, group);
    for (;;) {
        if (doctor_read(quota, "%s%s/%s", mount, group, name) && strtol(quota, NULL, 10) > 0)
            return true;
        char *last = strrchr(group, '/');
        if (!last)
            return false;
        *last = 0;
    }
}

/* Version 1 mounts its CPU controller alone, or together with cpuacct. */
static bool has_quota(pid_t pid)
{
    return hierarchy_has_quota(pid, "0::", CGROUPS, "cpu.max") ||
           hierarchy_has_quota(pid, ":cpu:", CGROUPS "/cpu", "cpu.cfs_quota_us") ||
           hierarchy_has_quota(pid, ":cpu,", CGROUPS "/cpu", "cpu.cfs_quota_us");
}

/* Of the time since boot in which a processor had work. */
static double stolen_share(void)
{
    char line[DOCTOR_TEXT_BYTES];
    double busy = 0;
    double ticks = 0;
    if (!doctor_read(line, "/proc/stat") || strncmp(line, "cpu ", 4) != 0)
        return 0;
    char *at = line + 4;
    for (unsigned field = 1; field <= STOLEN_FIELD; field++) {
        ticks = strtod(at, &at);
        bool is_idle = field == 4 || field == 5;
        busy += is_idle ? 0 : ticks;
    }
    return busy > 0 ? ticks / busy : 0;
}

void doctor_pace(struct doctor *doctor)
{
    char cause[64] = "a CPU quota applies";
    const struct leat_config *config = doctor->config;
    if (!has_quota(doctor->pid)) {
        double stolen = stolen_share();
        if (stolen <= STOLEN_SHARE_MOST) {
            doctor_say(doctor, "pace", DOCTOR_OK, "no CPU quota and little stolen time");
            return;
        }
        (void)snprintf(cause, sizeof(cause), "the host steals %.0f%% of the busy time",
                       100 * stolen);
    }
    if (config && config->pace_ns != 0) {
        doctor_say(doctor, "pace", DOCTOR_OK, "%s, and the workers are paced", cause);
        return;
    }
    doctor_say(doctor, "pace", DOCTOR_WARNING, "%s, which lengthens the tail latency", cause);
    doctor_fix_setting(doctor, "set worker.pace: 500us, with worker.idle: block");
}
