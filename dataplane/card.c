/* SPDX-License-Identifier: Apache-2.0 */
#include "card.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CARD_TEXT_BYTES      32
#define CARD_DIRECTORY_BYTES 96u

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

void card_look(const char *address, struct card *ret_card)
{
    char directory[CARD_DIRECTORY_BYTES];
    char link[CARD_DIRECTORY_BYTES + 8];
    char target[PATH_MAX] = "";
    char text[CARD_TEXT_BYTES];
    *ret_card = (struct card){.access = CARD_ABSENT, .numa_node = CARD_ANY_NODE};
    (void)snprintf(directory, sizeof(directory), "/sys/bus/pci/devices/%.32s", address);
    if (access(directory, F_OK) != 0)
        return;
    if (card_read(directory, "numa_node", text)[0] != 0)
        ret_card->numa_node = (int)strtol(text, NULL, 10);
    (void)snprintf(link, sizeof(link), "%s/driver", directory);
    const char *slash =
        readlink(link, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;
    (void)snprintf(ret_card->driver, sizeof(ret_card->driver), "%.31s", slash ? slash + 1 : "");
    if (strcmp(ret_card->driver, "vfio-pci") == 0)
        ret_card->access = strstr(card_read(directory, "iommu_group/name", text), "noiommu")
                               ? CARD_PHYSICAL
                               : CARD_IOMMU;
    else
        ret_card->access = strstr(ret_card->driver, "uio") ? CARD_PHYSICAL : CARD_KERNEL;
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
