/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds interrupts of the data disk that reach a spinning worker's core, and could reach another.
 * The kernel thread that completes a durable write runs on the core of the interrupt.
 *
 * A controller has one of two kinds of interrupts:
 *
 *   movable   AHCI's, or the only one of a controller. A write to /proc/irq moves it.
 *   managed   one for each queue, as NVMe has. The kernel fixes the cores that it may use, and
 *             isolcpus=managed_irq makes it choose one that is not isolated.
 *
 * Only recent kernels show the kind, by a read-only file in /proc/irq. See doctor.h.
 */
#include <glob.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "doctor/doctor.h"

#define DEPTH_MAX 8u /* of volumes on volumes */

struct survey {
    const struct leat_config *config;
    cpu_set_t spare; /* the cores that are online, not isolated and without a worker */
    unsigned seen;   /* interrupts */
    /* The first interrupt that should move. */
    long number;
    int core; /* -1: there is none */
    bool is_movable;
};

static void list_paths(const char *directory, const char *pattern, glob_t *ret_paths)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%.3000s/%s", directory, pattern);
    *ret_paths = (glob_t){.gl_pathc = 0};
    (void)glob(path, GLOB_BRACE, NULL, ret_paths);
}

static bool has_path(const char *directory, const char *pattern)
{
    glob_t paths;
    list_paths(directory, pattern, &paths);
    bool is_found = paths.gl_pathc > 0;
    globfree(&paths);
    return is_found;
}

static void survey_interrupt(struct survey *survey, long number, bool is_movable)
{
    char directory[64];
    char path[128];
    char allowed[DOCTOR_TEXT_BYTES];
    char used[DOCTOR_TEXT_BYTES];
    struct stat file;
    (void)snprintf(directory, sizeof(directory), "/proc/irq/%ld", number);
    (void)snprintf(path, sizeof(path), "%s/smp_affinity_list", directory);
    if (stat(path, &file) != 0 || !doctor_read(allowed, "%s", path))
        return;
    /* NVMe's admin queue and virtio's configuration changes complete no write. */
    if (has_path(directory, "{nvme*q0,virtio*-config}") &&
        !has_path(directory, "{nvme*q1,virtio*-req*}"))
        return;
    survey->seen++;
    if (!doctor_read(used, "%s/effective_affinity_list", directory))
        memcpy(used, allowed, sizeof(used));
    is_movable = is_movable && (file.st_mode & S_IWUSR) != 0;
    bool has_choice = false;
    for (int core = 0; core < DOCTOR_CORES_MAX; core++)
        has_choice |=
            CPU_ISSET(core, &survey->spare) && (is_movable || doctor_list_has(allowed, core));
    for (uint32_t i = 0; i <= survey->config->worker_count; i++) {
        int core = doctor_polling_core(survey->config, i);
        if (core < 0 || survey->core >= 0 || !has_choice || !doctor_list_has(used, core))
            continue;
        survey->number = number;
        survey->core = core;
        survey->is_movable = is_movable;
    }
}

/* False if this directory of sysfs is no device with interrupts. */
static bool survey_controller(struct survey *survey, const char *directory)
{
    char line[DOCTOR_TEXT_BYTES];
    glob_t vectors;
    list_paths(directory, "msi_irqs/*", &vectors);
    size_t count = vectors.gl_pathc;
    bool is_movable = count == 1 || has_path(directory, "ata[0-9]*");
    for (size_t i = 0; i < count; i++)
        survey_interrupt(survey, strtol(strrchr(vectors.gl_pathv[i], '/') + 1, NULL, 10),
                         is_movable);
    globfree(&vectors);
    if (count > 0 || !doctor_read(line, "%s/irq", directory))
        return count > 0;
    long number = strtol(line, NULL, 10);
    if (number > 0)
        survey_interrupt(survey, number, true);
    return true;
}

/* `device` is a disk, a partition or a volume in sysfs. Its controller is a directory above it. A
 * volume lists its disks in `slaves`. An NVMe namespace may lie below a subsystem instead, which
 * links to its controllers. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static void survey_device(struct survey *survey, const char *device, unsigned depth)
{
    char path[PATH_MAX];
    if (depth > DEPTH_MAX || !realpath(device, path))
        return;
    for (char *slash; (slash = strrchr(path, '/')) && !survey_controller(survey, path);
         *slash = 0) {
        glob_t below;
        bool is_subsystem = strncmp(slash, "/nvme-subsys", strlen("/nvme-subsys")) == 0;
        list_paths(path, is_subsystem ? "nvme[0-9]*/cntlid" : "slaves/*", &below);
        for (size_t i = 0; i < below.gl_pathc; i++) {
            if (is_subsystem)
                *strrchr(below.gl_pathv[i], '/') = 0;
            survey_device(survey, below.gl_pathv[i], depth + 1);
        }
        globfree(&below);
    }
}

/* For example, "0-1,4-15". */
static const char *cores_text(const cpu_set_t *cores, char text[DOCTOR_TEXT_BYTES])
{
    text[0] = 0;
    for (int core = 0; core < DOCTOR_CORES_MAX; core++) {
        if (!CPU_ISSET(core, cores))
            continue;
        int first = core;
        size_t used = strlen(text);
        while (core + 1 < DOCTOR_CORES_MAX && CPU_ISSET(core + 1, cores))
            core++;
        (void)snprintf(text + used, DOCTOR_TEXT_BYTES - used, "%s%d", used > 0 ? "," : "", first);
        used = strlen(text);
        if (core > first)
            (void)snprintf(text + used, DOCTOR_TEXT_BYTES - used, "-%d", core);
    }
    return text;
}

void doctor_interrupts(struct doctor *doctor, const char *data_path)
{
    struct survey survey = {.config = doctor->config, .core = -1};
    struct stat data = {.st_dev = 0};
    cpu_set_t reserved;
    char online[DOCTOR_TEXT_BYTES];
    char isolated[DOCTOR_TEXT_BYTES];
    char text[DOCTOR_TEXT_BYTES];
    char reserved_text[DOCTOR_TEXT_BYTES];
    if (!doctor_spins_pinned(doctor->config))
        return;
    (void)doctor_read(online, DOCTOR_CPUS "/online");
    (void)doctor_read(isolated, DOCTOR_CPUS "/isolated");
    CPU_ZERO(&reserved);
    for (int core = 0; core < DOCTOR_CORES_MAX; core++) {
        if (doctor_is_worker_core(doctor->config, core) || core == doctor->config->poll_lcore ||
            doctor_list_has(isolated, core))
            CPU_SET(core, &reserved);
        else if (doctor_list_has(online, core))
            CPU_SET(core, &survey.spare);
    }
    (void)stat(data_path, &data);
    (void)snprintf(text, sizeof(text), "/sys/dev/block/%u:%u", major(data.st_dev),
                   minor(data.st_dev));
    survey_device(&survey, text, 0);
    if (survey.seen == 0) {
        doctor_say(doctor, "interrupts", DOCTOR_SKIPPED, "those of the data disk are not known");
        return;
    }
    if (survey.core < 0) {
        doctor_say(doctor, "interrupts", DOCTOR_OK,
                   "the data disk has none on a worker's core that could be moved");
        return;
    }
    doctor_say(doctor, "interrupts", DOCTOR_WARNING,
               "the data disk's interrupt %ld reaches the %s on core %d, which delays durable "
               "appends",
               survey.number,
               survey.core == doctor->config->poll_lcore ? "submission thread" : "worker",
               survey.core);
    cores_text(&survey.spare, text);
    if (survey.is_movable)
        doctor_fix(doctor,
                   "echo %s >/proc/irq/%ld/smp_affinity_list  # and boot with irqaffinity=%s", text,
                   survey.number, text);
    else
        doctor_fix(doctor,
                   "echo 'GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX isolcpus=managed_irq,domain,%s "
                   "irqaffinity=%s\"' >/etc/default/grub.d/leat-interrupts.cfg && update-grub && "
                   "reboot",
                   cores_text(&reserved, reserved_text), text);
}
