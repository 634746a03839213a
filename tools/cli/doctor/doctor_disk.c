/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <mntent.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "doctor/doctor.h"

#define FLUSHES          41u
#define FLUSH_SLOW_NS    2000000u
#define BLOCK_BYTES      4096u
#define FREE_LEAST       10u /* percent */
#define SYSTEM_UID_MAX   999u
#define WALK_DESCRIPTORS 8

/* The directory, or the nearest one above it that exists. */
static void existing(const char *path, char found[PATH_MAX])
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", path);
    while (!realpath(copy[0] ? copy : "/", found)) {
        char *slash = strrchr(copy, '/');
        *(slash ? slash : copy) = 0;
    }
}

struct mount {
    char point[PATH_MAX];
    char type[32];
    bool discards, lacks_barriers;
};

static void mount_of(const char *path, struct mount *mount)
{
    FILE *table = setmntent("/proc/self/mounts", "re");
    size_t longest = 0;
    *mount = (struct mount){.type = "unknown"};
    for (const struct mntent *entry; table && (entry = getmntent(table));) {
        size_t length = strcmp(entry->mnt_dir, "/") == 0 ? 0 : strlen(entry->mnt_dir);
        if (length < longest || strncmp(path, entry->mnt_dir, length) != 0 ||
            (path[length] != '/' && path[length] != 0))
            continue;
        longest = length;
        (void)snprintf(mount->point, sizeof(mount->point), "%s", entry->mnt_dir);
        (void)snprintf(mount->type, sizeof(mount->type), "%s", entry->mnt_type);
        mount->discards = hasmntopt(entry, "discard") != NULL;
        mount->lacks_barriers = hasmntopt(entry, "nobarrier") || hasmntopt(entry, "barrier=0");
    }
    if (table)
        endmntent(table);
}

static void check_file_system(struct doctor *doctor, const char *path)
{
    struct mount mount;
    struct statfs space = {.f_blocks = 0};
    char about[32];
    mount_of(path, &mount);
    (void)statfs(path, &space);
    cli_about_bytes((uint64_t)space.f_bavail * (uint64_t)space.f_bsize, about);
    if (strcmp(mount.type, "ext4") != 0 && strcmp(mount.type, "xfs") != 0) {
        bool is_memory = space.f_type == TMPFS_MAGIC || space.f_type == RAMFS_MAGIC;
        doctor_say(doctor, "filesystem", is_memory ? DOCTOR_ERROR : DOCTOR_WARNING,
                   "%s is on %s, %s", path, mount.type,
                   is_memory ? "which a power cut erases" : "and Leat is tested on ext4 and xfs");
        doctor_fix(doctor, "findmnt -t ext4,xfs  # and set storage.data_dir to one of these");
    } else if (mount.lacks_barriers) {
        doctor_say(doctor, "filesystem", DOCTOR_ERROR,
                   "%s is mounted without barriers, so a power cut loses durable records",
                   mount.point);
        doctor_fix(doctor, "mount -o remount,barrier %s", mount.point);
    } else if (mount.discards) {
        doctor_say(doctor, "filesystem", DOCTOR_WARNING,
                   "%s is mounted with discard, so flushes wait for deleted segments", mount.point);
        doctor_fix(doctor, "mount -o remount,nodiscard %s && systemctl enable --now fstrim.timer",
                   mount.point);
    } else if (space.f_bavail < space.f_blocks / 100 * FREE_LEAST) {
        doctor_say(doctor, "filesystem", DOCTOR_WARNING, "%s has only %s free", mount.point, about);
        doctor_fix(doctor, "leat log configure LOG --retention-bytes SIZE");
    } else {
        doctor_say(doctor, "filesystem", DOCTOR_OK, "%s is %s, with %s free", mount.point,
                   mount.type, about);
    }
}

static struct {
    uid_t owner;
    char path[PATH_MAX]; /* of the first file that another user owns */
} owner_walk;

static int owner_visit(const char *path, const struct stat *file, int kind, struct FTW *place)
{
    if (kind == FTW_NS || strcmp(path + place->base, "lost+found") == 0)
        return FTW_SKIP_SUBTREE;
    /* The top may be a mount point or a directory that several users share. */
    if (file->st_uid == owner_walk.owner || (place->level == 0 && kind != FTW_F))
        return FTW_CONTINUE;
    (void)snprintf(owner_walk.path, sizeof(owner_walk.path), "%s", path);
    return FTW_STOP;
}

/* What a run as root has left in the directories of the node's user. */
static void check_files(struct doctor *doctor, const struct stat *data)
{
    const struct leat_config *config = doctor->config;
    const char *const places[] = {config->data_dir, config->arena_dir, config->log_file,
                                  config->audit_file};
    char top[PATH_MAX];
    owner_walk.owner = data->st_uid;
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        if (!realpath(places[i], top) ||
            nftw(top, owner_visit, WALK_DESCRIPTORS, FTW_PHYS | FTW_ACTIONRETVAL) != FTW_STOP)
            continue;
        doctor_say(doctor, "filesystem", i == 0 ? DOCTOR_ERROR : DOCTOR_WARNING,
                   "%s does not belong to user %u, who owns the data directory: did leatd run as "
                   "root?",
                   owner_walk.path, (unsigned)data->st_uid);
        doctor_fix(doctor, "chown -R %u:%u %s", (unsigned)data->st_uid, (unsigned)data->st_gid,
                   top);
    }
}

/* A directory that root formatted is the usual reason why the service does not start. */
static void check_owner(struct doctor *doctor)
{
    struct stat status;
    const char *path = doctor->config->data_dir;
    const struct passwd *user = getpwnam("leat");
    if (doctor->pid != 0 || stat(path, &status) != 0)
        return;
    if (user && strncmp(doctor->config->path, "/etc/leat/", 10) == 0 &&
        status.st_uid != user->pw_uid) {
        doctor_say(doctor, "filesystem", DOCTOR_ERROR, "%s does not belong to the user leat", path);
        doctor_fix(doctor, "chown -R leat:leat %s %s", path, doctor->config->arena_dir);
    } else if (status.st_uid != 0) {
        check_files(doctor, &status);
    }
}

static void check_arenas(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    char path[PATH_MAX];
    char about[32];
    struct mount mount;
    struct statfs space = {.f_blocks = 0};
    struct stat status = {.st_uid = 0};
    existing(config->arena_dir, path);
    mount_of(path, &mount);
    (void)statfs(path, &space);
    uint64_t bytes = (uint64_t)space.f_blocks * (uint64_t)space.f_bsize;
    uid_t owner = stat(config->arena_dir, &status) == 0 ? status.st_uid : geteuid();
    if (space.f_type != TMPFS_MAGIC) {
        doctor_say(doctor, "arenas", DOCTOR_ERROR, "%s is on %s, expected tmpfs", path, mount.type);
        doctor_fix_setting(doctor, "set memory.arena_dir: /dev/shm/leat");
    } else if (bytes < 2 * config->default_log.arena_bytes) {
        doctor_say(doctor, "arenas", DOCTOR_WARNING, "%s holds only %s", mount.point,
                   cli_about_bytes(bytes, about));
        doctor_fix(doctor, "mount -o remount,size=50%% %s", mount.point);
    } else if (owner > SYSTEM_UID_MAX && strcmp(mount.point, "/dev/shm") == 0) {
        doctor_say(doctor, "arenas", DOCTOR_WARNING,
                   "systemd-logind may delete the arenas when user %u logs out", owner);
        doctor_fix(doctor, "loginctl enable-linger %u", owner);
    } else {
        doctor_say(doctor, "arenas", DOCTOR_OK, "%s is tmpfs, of %s", mount.point,
                   cli_about_bytes(bytes, about));
    }
}

/* A partition has its queue in the folder above. */
static void check_write_cache(struct doctor *doctor, const char *path)
{
    static const char *const places[] = {"queue", "../queue"};
    struct stat status = {.st_dev = 0};
    char cache[DOCTOR_TEXT_BYTES];
    char fua[DOCTOR_TEXT_BYTES];
    (void)stat(path, &status);
    for (size_t i = 0; i < 2; i++) {
        unsigned high = major(status.st_dev);
        unsigned low = minor(status.st_dev);
        if (!doctor_read(cache, "/sys/dev/block/%u:%u/%s/write_cache", high, low, places[i]))
            continue;
        (void)doctor_read(fua, "/sys/dev/block/%u:%u/%s/fua", high, low, places[i]);
        doctor_say(doctor, "write_cache", DOCTOR_OK, "%s: %s", cache,
                   strcmp(cache, "write back") != 0
                       ? "the kernel sends no flushes, so the disk must protect its cache"
                   : strcmp(fua, "1") == 0 ? "durable writes bypass the cache (FUA)"
                                           : "every durable write also flushes the cache");
        return;
    }
    doctor_say(doctor, "write_cache", DOCTOR_SKIPPED, "the directory is on no single block device");
}

static int by_value(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a;
    uint64_t second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

/* Overwrites blocks of a file without a name, as the journal does. The first lap allocates them. */
static bool flushes_measure(const char *path, uint64_t *times_ns)
{
    static _Alignas(BLOCK_BYTES) char block[BLOCK_BYTES];
    int descriptor = open(path, O_TMPFILE | O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC, 0600);
    bool is_written = descriptor >= 0;
    memset(block, 0xa5, sizeof(block));
    for (unsigned i = 0; i < 2 * FLUSHES && is_written; i++) {
        uint64_t began_ns = leat_now_ns(CLOCK_MONOTONIC);
        is_written = pwrite(descriptor, block, sizeof(block), (off_t)(i % FLUSHES) * BLOCK_BYTES) ==
                     (ssize_t)sizeof(block);
        times_ns[i % FLUSHES] = leat_now_ns(CLOCK_MONOTONIC) - began_ns;
    }
    int error = errno;
    if (descriptor >= 0)
        close(descriptor);
    errno = error;
    return is_written;
}

static void check_flush(struct doctor *doctor, const char *path)
{
    uint64_t times_ns[FLUSHES];
    char median[32];
    char longest[32];
    if (!flushes_measure(path, times_ns)) {
        bool is_unfit = errno == EINVAL || errno == EIO || errno == EROFS || errno == ENOSPC;
        doctor_say(doctor, "flush", is_unfit ? DOCTOR_ERROR : DOCTOR_SKIPPED,
                   "cannot write to %s with O_DIRECT: %s", path, strerror(errno));
        if (is_unfit)
            doctor_fix(doctor, "findmnt -t ext4,xfs  # and set storage.data_dir to one of these");
        return;
    }
    qsort(times_ns, FLUSHES, sizeof(times_ns[0]), by_value);
    bool is_slow = times_ns[FLUSHES / 2] > FLUSH_SLOW_NS;
    doctor_say(doctor, "flush", is_slow ? DOCTOR_WARNING : DOCTOR_OK,
               "a durable write of 4 KiB takes %s, and at most %s; no durable append is faster",
               cli_about_ns(times_ns[FLUSHES / 2], median),
               cli_about_ns(times_ns[FLUSHES - 1], longest));
    if (is_slow)
        doctor_fix(doctor, "lsblk -o NAME,MODEL,ROTA  # and put storage.data_dir on an SSD with "
                           "power-loss protection");
}

void doctor_disk(struct doctor *doctor)
{
    char path[PATH_MAX];
    existing(doctor->config->data_dir, path);
    check_file_system(doctor, path);
    check_owner(doctor);
    check_write_cache(doctor, path);
    check_flush(doctor, path);
    doctor_interrupts(doctor, path);
    check_arenas(doctor);
    doctor_at_rest(doctor, path);
}
