/* SPDX-License-Identifier: Apache-2.0
 *
 * What sysfs says about a PCI card and about huge pages, and the card's default arguments. Private
 * to dataplane/. Threads: the one that opens ports. Tests: tests/pci, tests/dataplane/test_card.c.
 */
#ifndef LEAT_DATAPLANE_CARD_H
#define LEAT_DATAPLANE_CARD_H

#include <glob.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CARD_ANY_NODE        (-1)
#define CARD_VENDOR_MELLANOX 0x15b3u

enum card_access {
    CARD_ABSENT,
    CARD_KERNEL,   /* a kernel driver, as mlx5 needs, or none */
    CARD_IOMMU,    /* vfio-pci behind an IOMMU */
    CARD_PHYSICAL, /* vfio-pci without one, or uio: the card uses physical addresses */
};

struct card {
    enum card_access access;
    int numa_node;           /* or CARD_ANY_NODE */
    char driver[32];         /* empty: none */
    char group[32];          /* of the IOMMU; empty: none */
    unsigned vendor, device; /* 0: not known */
    bool is_network;         /* by its PCI class */
};

void card_look(const char *address, struct card *ret_card);

/* Appends the card's low-latency setting to its driver's `arguments`, a buffer of `bytes`. Does
 * nothing if the card has none, if the arguments have its key, or if it does not fit. */
void card_add_default(const char *address, char *arguments, size_t bytes);

/* The paths in the card's directory that match `pattern`. The caller calls globfree(). */
void card_list(const char *address, const char *pattern, glob_t *ret_paths);

/* Free huge pages of any size, on one NUMA node or on CARD_ANY_NODE. */
uint64_t card_free_huge_mib(int numa_node);

#endif
