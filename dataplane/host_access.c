/* SPDX-License-Identifier: Apache-2.0
 *
 * Why a card cannot be opened: its DPDK driver, its IOMMU group or its device file. See
 * dataplane/host.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/vfio.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "card.h"
#include "dataplane/host.h"

#define DEVICE_PATH_BYTES 64u
#define GROUPS_MAX        256
#define VENDOR_INTEL      0x8086u
#define VENDOR_VIRTIO     0x1af4u

#define WRITE(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

/* ---- DPDK's driver ---- */

/* A driver lists its cards in a string for dpdk-pmdinfo, as "[VENDOR, DEVICE, ..." in decimal. */
static bool plugin_lists(const char *path, const char *id)
{
    struct stat file = {.st_size = 0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    size_t bytes = fstat(fd, &file) == 0 ? (size_t)file.st_size : 0;
    void *content = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    if (content == MAP_FAILED)
        return false;
    bool lists = memmem(content, bytes, id, strlen(id)) != NULL;
    munmap(content, bytes);
    return lists;
}

static bool has_plugin(const struct card *seen)
{
    char id[32];
    glob_t plugins = {.gl_pathc = 0};
    bool is_found = false;
    if (seen->device != 0)
        WRITE(id, "[%u, %u, ", seen->vendor, seen->device);
    else
        WRITE(id, "[%u, ", seen->vendor);
    (void)glob(LEAT_DPDK_PLUGINS "/librte_net_*.so*", 0, NULL, &plugins);
    for (size_t i = 0; i < plugins.gl_pathc && !is_found; i++)
        is_found = plugin_lists(plugins.gl_pathv[i], id);
    globfree(&plugins);
    return is_found;
}

/* A static build, whose LEAT_DPDK_PLUGINS is empty, judges by the vendor alone. */
static bool lacks_driver(const char *card, const struct card *seen,
                         struct leat_objection *ret_objection)
{
    static const struct {
        unsigned vendor;
        const char *names;
    } packages[] = {{VENDOR_INTEL, "(e1000|igc|ixgbe|i40e|iavf|ice)"},
                    {CARD_VENDOR_MELLANOX, "mlx5"},
                    {0x14e4, "bnxt"},
                    {0x1924, "sfc"},
                    {0x1d0f, "ena"},
                    {VENDOR_VIRTIO, "virtio"}};
    if (LEAT_DPDK_PLUGINS[0] == 0) {
        if (seen->vendor == VENDOR_INTEL || seen->vendor == VENDOR_VIRTIO)
            return false;
        WRITE(ret_objection->text,
              "this build has no driver for %s, only for Intel and virtio cards", card);
        WRITE(ret_objection->fix, "meson configure build -Ddpdk=shared  # or install the packages");
        return true;
    }
    if (has_plugin(seen))
        return false;
    WRITE(ret_objection->text, "DPDK has no driver for %s (%04x:%04x) installed", card,
          seen->vendor, seen->device);
    WRITE(ret_objection->fix, "apt-cache search librte-net-  # and install the card's driver");
    for (size_t i = 0; i < sizeof(packages) / sizeof(packages[0]); i++) {
        if (packages[i].vendor == seen->vendor)
            WRITE(ret_objection->fix, "apt-get install '^librte-net-%s-?[0-9]+$'",
                  packages[i].names);
    }
    return true;
}

/* ---- the device file ---- */

static bool is_member(uid_t user, gid_t group)
{
    gid_t groups[GROUPS_MAX];
    int count = GROUPS_MAX;
    const struct passwd *entry = getpwuid(user);
    if (entry == NULL || getgrouplist(entry->pw_name, entry->pw_gid, groups, &count) < 0)
        return false;
    while (count > 0 && groups[count - 1] != group)
        count--;
    return count > 0;
}

static bool may_open(const char *path, const struct stat *file, uid_t user)
{
    if (user == geteuid())
        return faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) == 0;
    mode_t needed = S_IROTH | S_IWOTH;
    if (file->st_uid == user)
        needed = S_IRUSR | S_IWUSR;
    else if (is_member(user, file->st_gid))
        needed = S_IRGRP | S_IWGRP;
    return user == 0 || (file->st_mode & needed) == needed;
}

static bool lacks_device(const char *card, const char *path, const char *module, uid_t user,
                         struct leat_objection *ret_objection)
{
    struct stat file;
    if (stat(path, &file) != 0) {
        WRITE(ret_objection->text, "%s needs %s: %s", card, path, strerror(errno));
        WRITE(ret_objection->fix, "modprobe %s  # or pass the device to the container", module);
        return true;
    }
    if (may_open(path, &file, user))
        return false;
    WRITE(ret_objection->text, "%s needs %s, which the node's user %u may not open", card, path,
          user);
    WRITE(ret_objection->fix, "chown %u %s  # and add the udev rule of docs/operate/deployment.md",
          user, path);
    return true;
}

static bool lacks_verbs(const char *card, uid_t user, struct leat_objection *ret_objection)
{
    char path[DEVICE_PATH_BYTES];
    glob_t verbs;
    card_list(card, "infiniband_verbs/uverbs*", &verbs);
    WRITE(path, "/dev/infiniband/%s", verbs.gl_pathc > 0 ? basename(verbs.gl_pathv[0]) : "uverbsN");
    globfree(&verbs);
    return lacks_device(card, path, "mlx5_ib", user, ret_objection);
}

/* ---- the IOMMU group ---- */

/* False: the card is not VFIO's. */
static bool group_path(const struct card *seen, char path[DEVICE_PATH_BYTES])
{
    (void)snprintf(path, DEVICE_PATH_BYTES, "/dev/vfio/%s%s",
                   seen->access == CARD_PHYSICAL ? "noiommu-" : "", seen->group);
    return strcmp(seen->driver, "vfio-pci") == 0;
}

/* The kernel has the last word, because its releases differ in the drivers that they tolerate. */
static bool group_is_known_viable(const char *path)
{
    struct vfio_group_status status = {.argsz = sizeof(status)};
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno == EBUSY;
    int rc = ioctl(fd, VFIO_GROUP_GET_STATUS, &status);
    close(fd);
    return rc == 0 && (status.flags & VFIO_GROUP_FLAGS_VIABLE) != 0;
}

/* The fix does not unbind the other device, which may be the host's disk or uplink. */
static bool shares_group(const char *card, const char *path, struct leat_objection *ret_objection)
{
    glob_t members;
    bool is_shared = false;
    card_list(card, "iommu_group/devices/*", &members);
    for (size_t i = members.gl_pathc; i > 0 && !is_shared; i--) { /* bridges sort first */
        struct card other;
        const char *address = basename(members.gl_pathv[i - 1]);
        card_look(address, &other);
        is_shared = other.driver[0] != 0 && strstr(other.driver, "vfio") == NULL &&
                    strcmp(other.driver, "pci-stub") != 0 &&
                    strcmp(other.driver, "pcieport") != 0 && !group_is_known_viable(path);
        if (!is_shared)
            continue;
        WRITE(ret_objection->text, "%s shares its IOMMU group with %s, which is bound to %s", card,
              address, other.driver);
        WRITE(ret_objection->fix, "lspci -k -s %s  # %smove the card to another slot", address,
              other.is_network ? "bind it to vfio-pci if the host does not need it, or " : "");
    }
    globfree(&members);
    return is_shared;
}

bool leat_host_blocks_card(const char *card, uid_t user, struct leat_objection *ret_objection)
{
    char path[DEVICE_PATH_BYTES];
    struct card seen;
    card_look(card, &seen);
    if (lacks_driver(card, &seen, ret_objection))
        return true;
    if (seen.vendor == CARD_VENDOR_MELLANOX)
        return lacks_verbs(card, user, ret_objection);
    return group_path(&seen, path) &&
           (shares_group(card, path, ret_objection) ||
            lacks_device(card, path, "vfio-pci", user, ret_objection) ||
            lacks_device(card, "/dev/vfio/vfio", "vfio", user, ret_objection));
}

static bool is_open_here(const char *path)
{
    glob_t descriptors = {.gl_pathc = 0};
    bool is_open = false;
    (void)glob("/proc/self/fd/*", GLOB_NOSORT, NULL, &descriptors);
    for (size_t i = 0; i < descriptors.gl_pathc && !is_open; i++) {
        char target[DEVICE_PATH_BYTES] = "";
        is_open = readlink(descriptors.gl_pathv[i], target, sizeof(target) - 1) > 0 &&
                  strcmp(target, path) == 0;
    }
    globfree(&descriptors);
    return is_open;
}

bool leat_host_has_card_open(const char *card, struct leat_objection *ret_objection)
{
    char path[DEVICE_PATH_BYTES];
    struct card seen;
    card_look(card, &seen);
    if (!group_path(&seen, path) || is_open_here(path))
        return false;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd >= 0)
        close(fd);
    if (fd >= 0 || errno != EBUSY)
        return false;
    WRITE(ret_objection->text, "another process has %s open", card);
    WRITE(ret_objection->fix, "fuser -v %s  # and stop that process", path);
    return true;
}
