/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor: are the data directory and the swap space on dm-crypt? See doctor.h.
 */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "doctor/doctor.h"

#define DEPTH_MAX 8u /* of stacked devices */

/* dm-verity and dm-integrity devices have a CRYPT- prefix too, and do not encrypt. */
static bool is_crypt_target(const char *device)
{
    char uuid[DOCTOR_TEXT_BYTES];
    return doctor_read(uuid, "%s/dm/uuid", device) &&
           (strncmp(uuid, "CRYPT-LUKS", 10) == 0 || strncmp(uuid, "CRYPT-PLAIN", 11) == 0);
}

/* A logical volume or an array is encrypted if everything below it is. `device` is in sysfs. */
static bool is_encrypted(const char *device, unsigned depth) /* NOLINT(misc-no-recursion) */
{
    char path[PATH_MAX];
    if (is_crypt_target(device))
        return true;
    (void)snprintf(path, sizeof(path), "%.3000s/slaves", device);
    DIR *listing = depth < DEPTH_MAX ? opendir(path) : NULL;
    unsigned count = 0, encrypted = 0;
    for (const struct dirent *entry; listing && (entry = readdir(listing));) {
        if (entry->d_name[0] == '.')
            continue;
        (void)snprintf(path, sizeof(path), "%.3000s/slaves/%s", device, entry->d_name);
        count++;
        encrypted += is_encrypted(path, depth + 1);
    }
    if (listing)
        closedir(listing);
    return count > 0 && encrypted == count;
}

enum rest { REST_ENCRYPTED, REST_CLEAR, REST_UNKNOWN };

/* Of a block device, or of the one that holds a file. */
static enum rest rest_of(const char *path)
{
    struct stat status;
    char device[64];
    if (stat(path, &status) != 0)
        return REST_UNKNOWN;
    dev_t number = S_ISBLK(status.st_mode) ? status.st_rdev : status.st_dev;
    if (major(number) == 0) /* btrfs, ZFS, overlays and network file systems */
        return REST_UNKNOWN;
    (void)snprintf(device, sizeof(device), "/sys/dev/block/%u:%u", major(number), minor(number));
    return is_encrypted(device, 0) ? REST_ENCRYPTED : REST_CLEAR;
}

/* Cleartext swap matters once the data is encrypted: arenas and the clients' rings can be swapped.
 */
static void check_swap(struct doctor *doctor, bool data_is_encrypted)
{
    char line[PATH_MAX + 128];
    unsigned count = 0;
    FILE *table = fopen("/proc/swaps", "re");
    if (!table) {
        doctor_say(doctor, "swap", DOCTOR_SKIPPED, "/proc/swaps cannot be read");
        return;
    }
    while (fgets(line, sizeof(line), table)) {
        line[strcspn(line, " \t\n")] = 0;
        if (line[0] != '/' || strncmp(line, "/dev/zram", 9) == 0)
            continue;
        count++;
        enum rest rest = rest_of(line);
        bool warns = rest == REST_CLEAR && data_is_encrypted;
        doctor_say(doctor, "swap",
                   warns                  ? DOCTOR_WARNING
                   : rest == REST_UNKNOWN ? DOCTOR_SKIPPED
                                          : DOCTOR_OK,
                   "%.300s %s", line,
                   rest == REST_ENCRYPTED ? "is encrypted (dm-crypt)"
                   : rest == REST_CLEAR   ? "is not encrypted, and can hold records"
                                          : "is on no single block device");
        if (warns)
            doctor_fix(doctor, "swapoff -a  # or encrypt it: see man crypttab");
    }
    (void)fclose(table);
    if (count == 0)
        doctor_say(doctor, "swap", DOCTOR_OK, "there is no swap space on a disk");
}

void doctor_at_rest(struct doctor *doctor, const char *data_path)
{
    enum rest rest = rest_of(data_path);
    doctor_say(doctor, "at_rest", rest == REST_UNKNOWN ? DOCTOR_SKIPPED : DOCTOR_OK, "%.300s %s",
               data_path,
               rest == REST_ENCRYPTED ? "is encrypted (dm-crypt)"
               : rest == REST_CLEAR   ? "is not encrypted by dm-crypt"
                                      : "is on no single block device");
    check_swap(doctor, rest == REST_ENCRYPTED);
}
