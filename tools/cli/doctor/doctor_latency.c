/* SPDX-License-Identifier: Apache-2.0
 *
 * The settings of the host that delay pinned, spinning workers: sibling threads, deep idle states,
 * NUMA balancing and the clock source. None of them is an error. See doctor.h.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "doctor/doctor.h"

#define CLOCK_SOURCES "/sys/devices/system/clocksource/clocksource0"
#define IDLE_STATE    DOCTOR_CPUS "/cpu%d/cpuidle/state%d"
#define WAKE_MOST_US  10 /* allows C1 and C1E */

/* The first sibling of `core` that another worker or the scheduler may use; -1: none. The kernel
 * lists only siblings that are online. */
static int busy_sibling(const struct leat_config *config, int core, const char *siblings)
{
    char isolated[DOCTOR_TEXT_BYTES];
    (void)doctor_read(isolated, DOCTOR_CPUS "/isolated");
    for (int other = 0; other < DOCTOR_CORES_MAX; other++) {
        if (other != core && doctor_list_has(siblings, other) &&
            (doctor_is_worker_core(config, other) || !doctor_list_has(isolated, other)))
            return other;
    }
    return -1;
}

static void warn_of_sibling(struct doctor *doctor, int core, int sibling)
{
    char online[DOCTOR_TEXT_BYTES];
    bool is_worker = doctor_is_worker_core(doctor->config, sibling);
    doctor_say(doctor, "siblings", DOCTOR_WARNING,
               "the worker on core %d shares a physical core with %s on core %d", core,
               is_worker ? "the worker" : "other tasks", sibling);
    /* A core without this file, such as core 0, cannot go offline. */
    if (!is_worker && doctor_read(online, DOCTOR_CPUS "/cpu%d/online", sibling))
        doctor_fix(doctor, "echo 0 >" DOCTOR_CPUS "/cpu%d/online  # or isolate it too", sibling);
    else
        doctor_fix(doctor, "lscpu -e=CPU,CORE  # and give each of worker.lcores a CORE of its own");
}

static void check_siblings(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char siblings[DOCTOR_TEXT_BYTES];
    bool is_shared = false;
    for (uint32_t worker = 0; worker < config->worker_count; worker++) {
        int core = doctor_core(config, worker);
        if (!doctor_read(siblings, DOCTOR_CPUS "/cpu%d/topology/thread_siblings_list", core)) {
            doctor_say(doctor, "siblings", DOCTOR_SKIPPED, "those of core %d are not known", core);
            return;
        }
        int sibling = busy_sibling(config, core, siblings);
        /* Two workers on one physical core get one finding. */
        if (sibling < 0 || (is_shared && sibling < core && doctor_is_worker_core(config, sibling)))
            continue;
        warn_of_sibling(doctor, core, sibling);
        is_shared = true;
    }
    if (!is_shared)
        doctor_say(doctor, "siblings", DOCTOR_OK, "no worker shares its physical core");
}

/* The limit that a program such as tuned holds for all cores. Only root can read it. */
static long host_wake_limit_us(void)
{
    int32_t limit_us;
    int descriptor = open("/dev/cpu_dma_latency", O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return INT32_MAX;
    bool is_read = read(descriptor, &limit_us, sizeof(limit_us)) == (ssize_t)sizeof(limit_us);
    close(descriptor);
    return is_read ? limit_us : INT32_MAX;
}

/* In this file, "0" means no limit, and "n/a" means a limit of 0. */
static long core_wake_limit_us(int core, long host_limit_us)
{
    char text[DOCTOR_TEXT_BYTES];
    if (!doctor_read(text, DOCTOR_CPUS "/cpu%d/power/pm_qos_resume_latency_us", core) ||
        strcmp(text, "0") == 0)
        return host_limit_us;
    long limit_us = strtol(text, NULL, 10);
    return limit_us < host_limit_us ? limit_us : host_limit_us;
}

/* How long the core takes to leave the deepest state that it may enter. */
static long core_wake_us(int core, long limit_us, char name[DOCTOR_TEXT_BYTES])
{
    char text[DOCTOR_TEXT_BYTES];
    long longest_us = 0;
    for (int state = 0; doctor_read(text, IDLE_STATE "/latency", core, state); state++) {
        long wake_us = strtol(text, NULL, 10);
        (void)doctor_read(text, IDLE_STATE "/disable", core, state);
        if (wake_us <= longest_us || wake_us > limit_us || strcmp(text, "1") == 0)
            continue;
        longest_us = wake_us;
        (void)doctor_read(name, IDLE_STATE "/name", core, state);
    }
    return longest_us;
}

/* A spinning worker's core is never idle. The others wake for the disk and for clients. */
static void check_idle_states(struct doctor *doctor)
{
    char online[DOCTOR_TEXT_BYTES];
    char name[DOCTOR_TEXT_BYTES] = "";
    long host_limit_us = host_wake_limit_us();
    if (!doctor_read(online, DOCTOR_CPUS "/online")) {
        doctor_say(doctor, "idle_states", DOCTOR_SKIPPED, "the cores are not known");
        return;
    }
    for (int core = 0; core < DOCTOR_CORES_MAX; core++) {
        if (!doctor_list_has(online, core) || doctor_is_worker_core(doctor->config, core))
            continue;
        long wake_us = core_wake_us(core, core_wake_limit_us(core, host_limit_us), name);
        if (wake_us <= WAKE_MOST_US)
            continue;
        doctor_say(doctor, "idle_states", DOCTOR_WARNING,
                   "core %d may sleep in %s, and then needs up to %ld us to wake for the disk or "
                   "a client",
                   core, name, wake_us);
        doctor_fix(doctor, "echo %d | tee " DOCTOR_CPUS "/cpu*/power/pm_qos_resume_latency_us",
                   WAKE_MOST_US);
        return;
    }
    doctor_say(doctor, "idle_states", DOCTOR_OK,
               "the kernel uses none that takes more than %d us to leave", WAKE_MOST_US);
}

static void check_numa_balancing(struct doctor *doctor)
{
    char mode[DOCTOR_TEXT_BYTES];
    if (!doctor_read(mode, "/proc/sys/kernel/numa_balancing") || strcmp(mode, "0") == 0) {
        doctor_say(doctor, "numa_balance", DOCTOR_OK, "the kernel does not balance pages");
        return;
    }
    doctor_say(doctor, "numa_balance", DOCTOR_WARNING,
               "kernel.numa_balancing is %s, so the kernel unmaps pages to sample them, and the "
               "workers take page faults",
               mode);
    doctor_fix(doctor,
               "echo kernel.numa_balancing=0 >/etc/sysctl.d/70-leat-numa.conf && sysctl --system");
}

/* A worker reads the clock in every pass. Only sources that rest on the TSC need no system call. */
static void check_clock_source(struct doctor *doctor)
{
    char source[DOCTOR_TEXT_BYTES];
    char available[DOCTOR_TEXT_BYTES];
    if (!doctor_read(source, CLOCK_SOURCES "/current_clocksource")) {
        doctor_say(doctor, "clock_source", DOCTOR_SKIPPED, "it is not known");
        return;
    }
    if (strstr(source, "tsc") || strcmp(source, "kvm-clock") == 0) {
        doctor_say(doctor, "clock_source", DOCTOR_OK, "%s", source);
        return;
    }
    doctor_say(doctor, "clock_source", DOCTOR_WARNING,
               "%s is slow to read, and a worker reads the clock in every pass", source);
    (void)doctor_read(available, CLOCK_SOURCES "/available_clocksource");
    bool offers_tsc = strncmp(available, "tsc", 3) == 0 || strstr(available, " tsc");
    doctor_fix(doctor, offers_tsc ? "echo tsc >" CLOCK_SOURCES "/current_clocksource"
                                  : "journalctl -k | grep -i tsc  # shows why the kernel rejects "
                                    "the TSC; update the firmware");
}

void doctor_latency(struct doctor *doctor)
{
    if (!doctor_spins_pinned(doctor->config))
        return;
    check_siblings(doctor);
    check_idle_states(doctor);
    check_numa_balancing(doctor);
    check_clock_source(doctor);
}
