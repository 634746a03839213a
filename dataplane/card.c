/* SPDX-License-Identifier: Apache-2.0 */
#include "card.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CARD_TEXT_BYTES      32
#define CARD_DIRECTORY_BYTES 256u
#define CARD_CLASS_NETWORK   0x02u
#define CARD_ICE_DEFAULT     "rx_low_latency=1"

/* A driver refuses a key that it does not know, so a row covers only the cards of one driver. For
 * example, 0x1889 is the E810's virtual function, which iavf drives. See docs/reference/cards.md.
 */
static const struct {
    unsigned vendor, first_device, last_device;
    const char *argument;
} card_defaults[] = {
    {0x8086, 0x124c, 0x124f, CARD_ICE_DEFAULT},
    {0x8086, 0x151d, 0x151d, CARD_ICE_DEFAULT},
    {0x8086, 0x1591, 0x1593, CARD_ICE_DEFAULT},
    {0x8086, 0x1599, 0x159b, CARD_ICE_DEFAULT},
    {0x8086, 0x1888, 0x1888, CARD_ICE_DEFAULT},
    {0x8086, 0x188a, 0x189a, CARD_ICE_DEFAULT},
    {0x8086, 0x579c, 0x579f, CARD_ICE_DEFAULT},
    {0x1924, 0x0000, 0xffff, "perf_profile=low-latency"}, /* Solarflare */
};

/* The first line of a file; empty if it cannot be read. */
static const char *card_read(const char *directory, const char *name, char text[CARD_TEXT_BYTES])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    FILE *file = fopen(path, "re");
    if (file == NULL || fgets(text, CARD_TEXT_BYTES, file) == NULL)
        text[0] = 0;
    if (file != NULL)
        (void)fclose(file);
    return text;
}

/* The last part of what a link points to; empty if there is no such link. */
static void card_link(const char *directory, const char *name, char text[CARD_TEXT_BYTES])
{
    char path[PATH_MAX];
    char target[PATH_MAX] = "";
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    const char *slash =
        readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    (void)snprintf(text, CARD_TEXT_BYTES, "%.31s", slash ? slash + 1 : "");
}

/* Where DPDK looks for the card. It also takes an address in upper case or without leading zeros.
 */
static void card_directory(const char *address, char directory[CARD_DIRECTORY_BYTES])
{
    const char *root = getenv("SYSFS_PCI_DEVICES");
    unsigned long parts[4];
    for (unsigned i = 0; i < 4; i++) {
        char *end;
        parts[i] = strtoul(address, &end, 16);
        address = end + (*end != 0);
    }
    (void)snprintf(directory, CARD_DIRECTORY_BYTES, "%.180s/%04lx:%02lx:%02lx.%lx",
                   root != NULL ? root : "/sys/bus/pci/devices", parts[0], parts[1], parts[2],
                   parts[3]);
}

void card_list(const char *address, const char *pattern, glob_t *ret_paths)
{
    char directory[CARD_DIRECTORY_BYTES];
    char path[PATH_MAX];
    card_directory(address, directory);
    (void)snprintf(path, sizeof(path), "%s/%s", directory, pattern);
    *ret_paths = (glob_t){.gl_pathc = 0};
    (void)glob(path, GLOB_BRACE, NULL, ret_paths);
}

void card_look(const char *address, struct card *ret_card)
{
    char directory[CARD_DIRECTORY_BYTES];
    char text[CARD_TEXT_BYTES];
    *ret_card = (struct card){.access = CARD_ABSENT, .numa_node = CARD_ANY_NODE};
    card_directory(address, directory);
    if (access(directory, F_OK) != 0)
        return;
    if (card_read(directory, "numa_node", text)[0] != 0)
        ret_card->numa_node = (int)strtol(text, NULL, 10);
    ret_card->vendor = (unsigned)strtoul(card_read(directory, "vendor", text), NULL, 16);
    ret_card->device = (unsigned)strtoul(card_read(directory, "device", text), NULL, 16);
    ret_card->is_network =
        strtoul(card_read(directory, "class", text), NULL, 16) >> 16 == CARD_CLASS_NETWORK;
    card_link(directory, "driver", ret_card->driver);
    card_link(directory, "iommu_group", ret_card->group);
    if (strcmp(ret_card->driver, "vfio-pci") == 0)
        ret_card->access = strstr(card_read(directory, "iommu_group/name", text), "noiommu")
                               ? CARD_PHYSICAL
                               : CARD_IOMMU;
    else
        ret_card->access = strstr(ret_card->driver, "uio") ? CARD_PHYSICAL : CARD_KERNEL;
}

static bool card_has_key(const char *arguments, const char *argument)
{
    size_t key_bytes = strcspn(argument, "=");
    for (const char *at = arguments; *at != 0; at += strcspn(at, ","), at += *at == ',') {
        if (strcspn(at, "=,") == key_bytes && strncmp(at, argument, key_bytes) == 0)
            return true;
    }
    return false;
}

void card_add_default(const char *address, char *arguments, size_t bytes)
{
    struct card card;
    size_t used = strlen(arguments);
    const char *comma = used > 0 && arguments[used - 1] != ',' ? "," : "";
    card_look(address, &card);
    for (size_t i = 0; i < sizeof(card_defaults) / sizeof(card_defaults[0]); i++) {
        const char *argument = card_defaults[i].argument;
        if (card.vendor == card_defaults[i].vendor &&
            card.device >= card_defaults[i].first_device &&
            card.device <= card_defaults[i].last_device && !card_has_key(arguments, argument) &&
            used + strlen(comma) + strlen(argument) < bytes)
            (void)snprintf(arguments + used, bytes - used, "%s%s", comma, argument);
    }
}

uint64_t card_free_huge_mib(int numa_node)
{
    static const char prefix[] = "hugepages-"; /* then the size in KiB */
    char path[CARD_DIRECTORY_BYTES] = "/sys/kernel/mm/hugepages";
    uint64_t kib = 0;
    if (numa_node != CARD_ANY_NODE)
        (void)snprintf(path, sizeof(path), "/sys/devices/system/node/node%d/hugepages", numa_node);
    DIR *directory = opendir(path);
    if (directory == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        char name[sizeof(entry->d_name) + 16];
        char pages[CARD_TEXT_BYTES];
        if (strncmp(entry->d_name, prefix, strlen(prefix)) != 0)
            continue;
        (void)snprintf(name, sizeof(name), "%s/free_hugepages", entry->d_name);
        kib += strtoull(entry->d_name + strlen(prefix), NULL, 10) *
               strtoull(card_read(path, name, pages), NULL, 10);
    }
    closedir(directory);
    return kib / 1024;
}
