/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/timex.h>
#include <unistd.h>

#include "doctor/doctor.h"
#include "storage/disk.h"

#define CPUS               DOCTOR_CPUS
#define OPEN_FILES_WANTED  16384u
#define CLOCK_OFF_MOST_NS  100000000ull
#define UNIT_LIMIT_COMMAND "systemctl edit leat  # and set %s; in a shell: ulimit %s"

int doctor_core(const struct leat_config *config, uint32_t worker)
{
    if (config->lcore_count != 0)
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): each worker has one */
        return (int)config->lcores[worker];
    return worker == 0 ? config->lcore : -1;
}

bool doctor_is_worker_core(const struct leat_config *config, int core)
{
    for (uint32_t worker = 0; worker < config->worker_count; worker++) {
        if (doctor_core(config, worker) == core)
            return true;
    }
    return false;
}

bool doctor_spins_pinned(const struct leat_config *config)
{
    return config && config->idle == LEAT_IDLE_SPIN &&
           doctor_core(config, config->worker_count - 1) >= 0;
}

int doctor_polling_core(const struct leat_config *config, uint32_t index)
{
    return index < config->worker_count ? doctor_core(config, index) : config->poll_lcore;
}

/* True: the configuration names a core that is not online, so the node cannot start. */
static bool says_missing_core(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char online[DOCTOR_TEXT_BYTES];
    if (!config || !doctor_read(online, CPUS "/online"))
        return false;
    for (uint32_t i = 0; i <= config->worker_count; i++) {
        int core = doctor_polling_core(config, i);
        if (core < 0 || doctor_list_has(online, core))
            continue;
        doctor_say(doctor, "cores", DOCTOR_ERROR, "core %d is not online: this host has %s", core,
                   online);
        doctor_fix_setting(doctor, "change %s",
                           i < config->worker_count ? "worker.lcores" : "storage.poll_lcore");
        return true;
    }
    return false;
}

static void check_isolation(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char isolated[DOCTOR_TEXT_BYTES];
    char cores[LEAT_CONFIG_IDS_MAX * 12] = "";
    bool is_isolated = true;
    if (says_missing_core(doctor))
        return;
    if (!config || config->idle != LEAT_IDLE_SPIN) {
        doctor_say(doctor, "cores", DOCTOR_SKIPPED, "only workers that spin need their own");
        return;
    }
    if (doctor_core(config, config->worker_count - 1) < 0) {
        doctor_say(doctor, "cores", DOCTOR_WARNING, "the workers spin and are not pinned");
        doctor_fix_setting(doctor, "set worker.lcores, or worker.idle: block");
        return;
    }
    (void)doctor_read(isolated, CPUS "/isolated");
    for (uint32_t worker = 0; worker < config->worker_count; worker++) {
        size_t used = strlen(cores);
        (void)snprintf(cores + used, sizeof(cores) - used, "%s%d", used > 0 ? "," : "",
                       doctor_core(config, worker));
        is_isolated &= doctor_list_has(isolated, doctor_core(config, worker));
    }
    doctor_say(doctor, "cores", is_isolated ? DOCTOR_OK : DOCTOR_WARNING,
               is_isolated ? "the workers' cores %s are isolated"
                           : "other tasks may run on the workers' cores %s",
               cores);
    if (!is_isolated)
        doctor_fix(doctor,
                   "echo 'GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX isolcpus=%s nohz_full=%s "
                   "rcu_nocbs=%s\"' >/etc/default/grub.d/leat-cores.cfg && update-grub && reboot",
                   cores, cores, cores);
}

static void check_governor(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char governor[DOCTOR_TEXT_BYTES];
    for (uint32_t worker = 0; worker < (config ? config->worker_count : 1); worker++) {
        int core = config && doctor_core(config, worker) >= 0 ? doctor_core(config, worker) : 0;
        if (!doctor_read(governor, CPUS "/cpu%d/cpufreq/scaling_governor", core)) {
            doctor_say(doctor, "governor", DOCTOR_SKIPPED, "the kernel does not scale frequencies");
            return;
        }
        if (strcmp(governor, "performance") != 0) {
            doctor_say(doctor, "governor", DOCTOR_WARNING, "core %d has the governor %s", core,
                       governor);
            doctor_fix(doctor, "echo performance | tee " CPUS "/cpu*/cpufreq/scaling_governor");
            return;
        }
    }
    doctor_say(doctor, "governor", DOCTOR_OK, "performance");
}

/* Before a start only this process' limits can be seen. The packaged unit sets its own. */
static void check_limits(struct doctor *doctor)
{
    struct rlimit files;
    struct rlimit locked;
    const char *whose = doctor->pid != 0 ? "the node" : "this shell";
    if (prlimit(doctor->pid, RLIMIT_NOFILE, NULL, &files) != 0 ||
        prlimit(doctor->pid, RLIMIT_MEMLOCK, NULL, &locked) != 0) {
        doctor_say(doctor, "limits", DOCTOR_SKIPPED, "the node's limits cannot be read: %s",
                   strerror(errno));
        return;
    }
    bool is_packaged = doctor->pid == 0 && access("/lib/systemd/system/leat.service", F_OK) == 0;
    if (is_packaged) {
        doctor_say(doctor, "limits", DOCTOR_OK, "leat.service sets them");
        return;
    }
    if (files.rlim_max < OPEN_FILES_WANTED) {
        doctor_say(doctor, "limits", DOCTOR_WARNING,
                   "%s may open %llu files, which limits logs and clients", whose,
                   (unsigned long long)files.rlim_max);
        doctor_fix(doctor, UNIT_LIMIT_COMMAND, "LimitNOFILE=16384", "-n 16384");
    }
    if (locked.rlim_cur != RLIM_INFINITY) {
        doctor_say(doctor, "limits", DOCTOR_WARNING,
                   "%s may lock %llu KiB of memory; without CAP_IPC_LOCK, writes are slower and a "
                   "card may not open",
                   whose, (unsigned long long)locked.rlim_cur >> 10);
        doctor_fix(doctor, UNIT_LIMIT_COMMAND, "LimitMEMLOCK=infinity", "-l unlimited");
    } else if (files.rlim_max >= OPEN_FILES_WANTED) {
        doctor_say(doctor, "limits", DOCTOR_OK, "%s has enough open files and locked memory",
                   whose);
    }
}

/* 0, or why this process cannot set up a ring like a worker's. */
static int io_uring_errno(void)
{
    struct leat_disk *disk;
    if (leat_disk_open(&disk) != LEAT_OK)
        return errno;
    leat_disk_close(disk);
    return 0;
}

/* A running node reports what it uses. Its limits and seccomp filter may differ from ours. */
static void check_io_uring(struct doctor *doctor)
{
    char disabled[DOCTOR_TEXT_BYTES];
    enum leat_config_io io = doctor->config ? doctor->config->io : LEAT_IO_AUTO;
    bool fell_back =
        doctor->status && strcmp(cli_json_string(doctor->status, "storage_io"), "threads") == 0;
    if (io == LEAT_IO_THREADS) {
        doctor_say(doctor, "io_uring", DOCTOR_SKIPPED, "not needed with storage.io: threads");
        return;
    }
    int error = doctor->status ? 0 : io_uring_errno();
    (void)doctor_read(disabled, "/proc/sys/kernel/io_uring_disabled");
    if (fell_back) {
        doctor_say(doctor, "io_uring", DOCTOR_WARNING,
                   "the node uses threads instead, which may be slower; its log says why");
    } else if (error != 0) {
        doctor_say(doctor, "io_uring", io == LEAT_IO_AUTO ? DOCTOR_WARNING : DOCTOR_ERROR,
                   "not available: %s; %s", strerror(error),
                   io == LEAT_IO_AUTO ? "storage.io: auto uses threads, which may be slower"
                                      : "allow it, or set storage.io: threads");
    } else if (strcmp(disabled, "1") == 0 && !doctor->status) {
        doctor_say(doctor, "io_uring", DOCTOR_WARNING, "only privileged users may use it");
    } else {
        doctor_say(doctor, "io_uring", DOCTOR_OK, "available");
        return;
    }
    if (error == ENOMEM)
        doctor_fix(doctor, UNIT_LIMIT_COMMAND, "LimitMEMLOCK=infinity", "-l unlimited");
    else if (disabled[0] && disabled[0] != '0')
        doctor_fix(doctor, "echo kernel.io_uring_disabled=0 >/etc/sysctl.d/70-leat-io_uring.conf "
                           "&& sysctl --system");
    else
        doctor_fix(doctor, "grep Seccomp /proc/self/status  # allow io_uring in the container, "
                           "or install a kernel that has it (docs/operate/deployment.md)");
}

/* The node read cluster time between the question and the answer. */
static void check_cluster_time(struct doctor *doctor)
{
    char about[32];
    uint64_t time_ns = cli_json_number(doctor->status, "cluster_time_ns");
    if (time_ns == 0)
        return;
    bool is_ahead = time_ns < doctor->asked_ns;
    uint64_t off_ns = is_ahead                        ? doctor->asked_ns - time_ns
                      : time_ns > doctor->answered_ns ? time_ns - doctor->answered_ns
                                                      : 0;
    if (off_ns <= CLOCK_OFF_MOST_NS) {
        doctor_say(doctor, "clock", DOCTOR_OK, "within 100 ms of the cluster's time");
        return;
    }
    doctor_say(doctor, "clock", DOCTOR_WARNING, "%s %s the cluster's time",
               cli_about_ns(off_ns, about), is_ahead ? "ahead of" : "behind");
    doctor_fix(doctor, "chronyc makestep");
}

static void check_clock(struct doctor *doctor)
{
    struct timex state = {.modes = 0};
    int rc = adjtimex(&state);
    if (rc < 0) {
        doctor_say(doctor, "clock", DOCTOR_SKIPPED, "its state cannot be read: %s",
                   strerror(errno));
    } else if (rc == TIME_ERROR) {
        doctor_say(doctor, "clock", DOCTOR_WARNING,
                   "not synchronised; timestamps and retention depend on it");
        doctor_fix(doctor, "apt-get install chrony");
    } else {
        doctor_say(doctor, "clock", DOCTOR_OK, "synchronised, with an estimated error of %ld us",
                   state.esterror);
    }
    check_cluster_time(doctor);
}

void doctor_host(struct doctor *doctor)
{
    check_isolation(doctor);
    check_governor(doctor);
    doctor_latency(doctor);
    doctor_pace(doctor);
    check_limits(doctor);
    check_io_uring(doctor);
    check_clock(doctor);
}
