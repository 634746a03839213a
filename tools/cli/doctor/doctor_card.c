/* SPDX-License-Identifier: Apache-2.0 */
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/host.h"
#include "doctor/doctor.h"
#include "node/node.h"

#define PCI_DEVICE    "/sys/bus/pci/devices/%s"
#define INTERFACE     "/sys/class/net/%s"
#define HUGE_PAGES    "/sys/kernel/mm/hugepages/hugepages-%ukB/%s"
#define VENDOR_MLX    "0x15b3"
#define VENDOR_INTEL  "0x8086"
#define ICE_PACKAGE   "/lib/firmware/{updates/,}intel/ice/ddp/ice{,-????????????????}.pkg"
#define HUGE_PAGE_MIB 2u

/* The last part of what a link of the card points to; "" if there is no such link. */
static const char *card_link(const char *card, const char *name, char target[PATH_MAX])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), PCI_DEVICE "/%s", card, name);
    ssize_t length = readlink(path, target, PATH_MAX - 1);
    target[length > 0 ? length : 0] = 0;
    const char *slash = strrchr(target, '/');
    return slash ? slash + 1 : target;
}

static void check_iommu(struct doctor *doctor, const char *card)
{
    char target[PATH_MAX];
    char name[DOCTOR_TEXT_BYTES];
    const char *group = card_link(card, "iommu_group", target);
    (void)doctor_read(name, PCI_DEVICE "/iommu_group/name", card);
    if (group[0] && !strstr(name, "noiommu")) {
        doctor_say(doctor, "iommu", DOCTOR_OK, "%s is in IOMMU group %s", card, group);
        return;
    }
    doctor_say(doctor, "iommu", doctor->config->huge_pages ? DOCTOR_WARNING : DOCTOR_ERROR,
               "no IOMMU protects the host from %s; the node needs huge pages, CAP_SYS_ADMIN "
               "and CAP_SYS_RAWIO",
               card);
    doctor_fix(doctor, "echo 'GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX intel_iommu=on iommu=pt\"' "
                       ">/etc/default/grub.d/leat-iommu.cfg && update-grub && reboot");
}

static void object(struct doctor *doctor, enum doctor_verdict verdict,
                   const struct leat_objection *objection)
{
    doctor_say(doctor, "card", verdict, "%s", objection->text);
    doctor_fix(doctor, "%s", objection->fix);
}

/* The node runs as the owner of its data directory, which the packages' user would format. */
static uid_t node_user(const struct leat_config *config)
{
    struct stat data;
    if (stat(config->data_dir, &data) == 0)
        return data.st_uid;
    const struct passwd *packaged = getpwnam("leat");
    return packaged ? packaged->pw_uid : geteuid();
}

/* A card in use is only a warning, because the node that this one replaces may have it. */
static void check_access(struct doctor *doctor, const char *card)
{
    struct leat_objection objection;
    if (leat_host_blocks_card(card, node_user(doctor->config), &objection))
        object(doctor, DOCTOR_ERROR, &objection);
    else if (doctor->pid == 0 && leat_host_has_card_open(card, &objection))
        object(doctor, DOCTOR_WARNING, &objection);
}

static bool is_e800(const char *card)
{
    static const unsigned long ids[][2] = {{0x124c, 0x124f}, {0x151d, 0x151d}, {0x1591, 0x1593},
                                           {0x1599, 0x159b}, {0x1888, 0x1888}, {0x188a, 0x189a},
                                           {0x579c, 0x579f}};
    char text[DOCTOR_TEXT_BYTES];
    bool is_listed = false;
    (void)doctor_read(text, PCI_DEVICE "/device", card);
    unsigned long id = strtoul(text, NULL, 16);
    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++)
        is_listed |= id >= ids[i][0] && id <= ids[i][1];
    return is_listed;
}

static bool has_file(const char *pattern)
{
    glob_t found = {.gl_pathc = 0};
    bool is_found = glob(pattern, GLOB_BRACE, NULL, &found) == 0;
    globfree(&found);
    return is_found;
}

/* Only a DPDK that was built with libarchive reads a compressed package. */
static void check_ice_package(struct doctor *doctor, const char *card)
{
    if (!is_e800(card) || has_file(ICE_PACKAGE) ||
        strstr(doctor->config->arguments, "safe-mode-support=1"))
        return;
    bool is_compressed = has_file(ICE_PACKAGE ".{xz,zst}");
    doctor_say(doctor, "card", is_compressed ? DOCTOR_WARNING : DOCTOR_ERROR,
               "the driver of %s needs /lib/firmware/intel/ice/ddp/ice.pkg, which is %s", card,
               is_compressed ? "compressed" : "missing");
    doctor_fix(doctor,
               "ls /lib/firmware/intel/ice/ddp  # and %s it, or add safe-mode-support=1 to "
               "net.arguments",
               is_compressed ? "decompress" : "install");
}

static void check_address(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    struct leat_objection objection;
    enum leat_host_address use = leat_host_uses_address(
        config->nodes[leat_config_node_index(config, config->node_id)].ipv4, &objection);
    if (use != LEAT_HOST_ADDRESS_FREE)
        object(doctor, use == LEAT_HOST_ADDRESS_UPLINK ? DOCTOR_ERROR : DOCTOR_WARNING, &objection);
}

/* Mellanox cards stay on their kernel driver. All others need one for user space. */
static void check_pci(struct doctor *doctor, const char *key, const char *card)
{
    char vendor[DOCTOR_TEXT_BYTES];
    char target[PATH_MAX];
    if (!doctor_read(vendor, PCI_DEVICE "/vendor", card)) {
        doctor_say(doctor, "card", DOCTOR_ERROR, "there is no PCI device %s", card);
        doctor_fix(doctor, "lspci -D -d ::0200  # and set net.%s to one of these", key);
        return;
    }
    bool is_mellanox = strcmp(vendor, VENDOR_MLX) == 0;
    const char *driver = card_link(card, "driver", target);
    const char *wanted = is_mellanox ? "mlx5_core" : "vfio-pci";
    struct leat_objection objection;
    if (leat_host_uses_card(card, &objection)) {
        object(doctor, DOCTOR_ERROR, &objection);
    } else if (strcmp(driver, wanted) == 0 || (!is_mellanox && strstr(driver, "uio"))) {
        doctor_say(doctor, "card", DOCTOR_OK, "%s is bound to %s", card, driver);
        check_access(doctor, card);
        if (strcmp(vendor, VENDOR_INTEL) == 0)
            check_ice_package(doctor, card);
    } else {
        doctor_say(doctor, "card", DOCTOR_ERROR, "%s is bound to %s, expected %s", card,
                   driver[0] ? driver : "no driver", wanted);
        doctor_fix(doctor, "driverctl set-override %s %s", card, wanted);
    }
    if (is_mellanox)
        doctor_say(doctor, "iommu", DOCTOR_SKIPPED, "mlx5 does not need one");
    else
        check_iommu(doctor, card);
}

static void check_interface(struct doctor *doctor, const char *key, const char *name)
{
    char mtu[DOCTOR_TEXT_BYTES];
    char state[DOCTOR_TEXT_BYTES];
    unsigned wanted = doctor->config->mtu_bytes;
    (void)doctor_read(state, INTERFACE "/operstate", name);
    if (!doctor_read(mtu, INTERFACE "/mtu", name)) {
        doctor_say(doctor, "card", DOCTOR_ERROR, "there is no interface %s", name);
        doctor_fix(doctor, "ip -brief link  # and set net.%s to one of these", key);
    } else if (strtoul(mtu, NULL, 10) < wanted) {
        doctor_say(doctor, "card", DOCTOR_ERROR, "%s has an MTU of %s, and net.mtu is %u", name,
                   mtu, wanted);
        doctor_fix(doctor, "ip link set %s mtu %u", name, wanted);
    } else if (strstr(state, "down")) {
        doctor_say(doctor, "card", DOCTOR_ERROR, "%s is down or has no carrier", name);
        doctor_fix(doctor, "ip link set %s up", name);
    } else {
        doctor_say(doctor, "card", DOCTOR_OK, "%s is up, with an MTU of %s", name, mtu);
    }
}

static void check_socket_buffers(struct doctor *doctor)
{
    char receive[DOCTOR_TEXT_BYTES];
    char send[DOCTOR_TEXT_BYTES];
    uint32_t wanted = doctor->config->socket_buffer_bytes;
    if (!doctor_read(receive, "/proc/sys/net/core/rmem_max") ||
        !doctor_read(send, "/proc/sys/net/core/wmem_max")) {
        doctor_say(doctor, "card", DOCTOR_SKIPPED, "the limits of socket buffers cannot be read");
    } else if (strtoull(receive, NULL, 10) >= wanted && strtoull(send, NULL, 10) >= wanted) {
        doctor_say(doctor, "card", DOCTOR_OK, "udp: the kernel grants net.socket_buffer");
    } else {
        doctor_say(doctor, "card", DOCTOR_WARNING,
                   "udp: the kernel limits socket buffers to %s and %s bytes, which limits "
                   "throughput",
                   receive, send);
        doctor_fix(doctor, "sysctl -w net.core.rmem_max=%" PRIu32 " net.core.wmem_max=%" PRIu32,
                   wanted, wanted);
    }
}

static uint64_t huge_mib(const char *counter)
{
    static const unsigned sizes_kib[] = {2048, 1048576};
    char pages[DOCTOR_TEXT_BYTES];
    uint64_t mib = 0;
    for (size_t i = 0; i < sizeof(sizes_kib) / sizeof(sizes_kib[0]); i++) {
        if (doctor_read(pages, HUGE_PAGES, sizes_kib[i], counter))
            mib += strtoull(pages, NULL, 10) * (sizes_kib[i] / 1024);
    }
    return mib;
}

static void check_huge_pages(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    bool is_pci = config->net == LEAT_NET_PCI;
    if (config->net == LEAT_NET_UDP || (!config->huge_pages && !is_pci)) {
        doctor_say(doctor, "huge_pages", DOCTOR_SKIPPED, "this node uses none");
        return;
    }
    if (!config->huge_pages) {
        doctor_say(doctor, "huge_pages", DOCTOR_WARNING, "a card is slower without huge pages");
        doctor_fix_setting(doctor, "set net.huge_pages: true");
        return;
    }
    unsigned needed_mib = leat_node_packet_memory_mib(config);
    /* A running node has taken its pages. */
    uint64_t mib = huge_mib(doctor->pid != 0 ? "nr_hugepages" : "free_hugepages");
    if (mib >= needed_mib) {
        doctor_say(doctor, "huge_pages", DOCTOR_OK, "%" PRIu64 " MiB, of which the node needs %u",
                   mib, needed_mib);
        return;
    }
    char pages[DOCTOR_TEXT_BYTES];
    (void)doctor_read(pages, HUGE_PAGES, HUGE_PAGE_MIB * 1024, "nr_hugepages");
    doctor_say(doctor, "huge_pages", is_pci ? DOCTOR_ERROR : DOCTOR_WARNING,
               "%" PRIu64 " MiB are available, and the node needs %u", mib, needed_mib);
    /* The kernel spreads pages over the NUMA nodes, and the node takes them from one. The
     * file must sort after the Ansible role's 60-leat.conf. */
    doctor_fix(doctor,
               "echo vm.nr_hugepages=%llu >/etc/sysctl.d/70-leat-pages.conf && sysctl --system",
               strtoull(pages, NULL, 10) + 2 * ((needed_mib - mib) / HUGE_PAGE_MIB + 1));
}

static void check_numa(struct doctor *doctor, const char *card)
{
    const struct leat_config *config = doctor->config;
    char node[DOCTOR_TEXT_BYTES] = "";
    char cores[DOCTOR_TEXT_BYTES];
    char nodes[DOCTOR_TEXT_BYTES];
    if (config->net == LEAT_NET_PCI)
        (void)doctor_read(node, PCI_DEVICE "/numa_node", card);
    else if (card[0])
        (void)doctor_read(node, INTERFACE "/device/numa_node", card);
    if (!doctor_read(nodes, "/sys/devices/system/node/online") || strcmp(nodes, "0") == 0) {
        doctor_say(doctor, "numa", DOCTOR_OK, "the host has one NUMA node");
        return;
    }
    if (!doctor_read(cores, "/sys/devices/system/node/node%s/cpulist", node)) {
        doctor_say(doctor, "numa", DOCTOR_SKIPPED, "the card's NUMA node is not known");
        return;
    }
    for (uint32_t worker = 0; worker < config->worker_count; worker++) {
        if (doctor_list_has(cores, doctor_core(config, worker)))
            continue;
        doctor_say(doctor, "numa", DOCTOR_WARNING,
                   "worker %" PRIu32 " is not pinned to NUMA node %s, which has %s", worker, node,
                   card);
        doctor_fix_setting(doctor, "choose worker.lcores from %s", cores);
        return;
    }
    doctor_say(doctor, "numa", DOCTOR_OK, "%s and the workers are on NUMA node %s", card, node);
}

void doctor_card(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    if (config->net == LEAT_NET_PCI)
        check_pci(doctor, "interface", config->interface);
    else if (config->net == LEAT_NET_UDP)
        check_socket_buffers(doctor);
    else if (config->net == LEAT_NET_MEMIF)
        doctor_say(doctor, "card", DOCTOR_SKIPPED, "memif needs none");
    else
        check_interface(doctor, "interface", config->interface);
    if (config->backup[0] && config->net == LEAT_NET_PCI)
        check_pci(doctor, "backup", config->backup);
    else if (config->backup[0])
        check_interface(doctor, "backup", config->backup);
    if (config->net == LEAT_NET_PCI || config->net == LEAT_NET_AF_XDP)
        check_address(doctor);
    if (config->net != LEAT_NET_PCI)
        doctor_say(doctor, "iommu", DOCTOR_SKIPPED, "only net.kind pci needs one");
    check_huge_pages(doctor);
    check_numa(doctor, config->interface);
    if (config->backup[0])
        check_numa(doctor, config->backup);
}
