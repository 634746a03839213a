/* SPDX-License-Identifier: Apache-2.0
 *
 * The simulated file system. Below "/n<host>/data" lies a host's disk: what is not flushed may be
 * lost in a power cut, page by page and name by name; elsewhere is tmpfs, gone with the power.
 * Contents of a disk's file are pages, each as programs see it and, while it differs, as it is on
 * the medium. Files of tmpfs are plain memory, which is also what is mapped.
 */
#ifndef LEAT_SIM_FILES_H
#define LEAT_SIM_FILES_H

#include "system.h"

#define SIM_PAGE_BYTES   4096u
#define SIM_SECTOR_BYTES 512u
#define SIM_NAME_BYTES   64u
#define SIM_RECORDS_LAST 16u

enum inode_kind { INODE_DIRECTORY, INODE_DISK, INODE_MEMORY, INODE_SOCKET };

struct sim_page {
    uint8_t *now;    /* NULL: zeros */
    uint8_t *medium; /* dirty: what a power cut may bring back; NULL: zeros */
    bool dirty;
    bool forsaken;      /* a flush of it failed; until it is written again */
    bool was_corrupted; /* by a changed bit or a misdirected write, at any time */
};

struct sim_entry {
    char name[SIM_NAME_BYTES];
    struct sim_inode *inode;
};

#define SIM_HOLE_WORDS 33u /* for an arena of 8 MiB */

struct sim_inode {
    enum inode_kind kind;
    uint64_t number;
    unsigned references; /* names, opens, mappings, changes of names that are not flushed */
    struct sim_host *host;
    uint64_t bytes, medium_bytes;
    bool of_log;     /* a segment, or on its way to be one */
    bool of_index;   /* what can be made anew: a node may go on when it cannot be flushed */
    int forsaken_by; /* the process that was told of a flush of it that failed; 0: none was */
    bool loses;      /* of a segment: its last write where something lay before was lost */
    uint64_t writes; /* of a journal: complete ones */
    uint64_t recorded_at[SIM_RECORDS_LAST]; /* where its last complete records begin */
    /* DISK */
    struct sim_page *pages;
    uint64_t page_count;
    uint32_t *dirty; /* numbers of pages that may be */
    uint32_t dirty_count, dirty_room;
    /* MEMORY */
    uint8_t *memory;
    uint64_t memory_bytes;
    uint64_t holes[SIM_HOLE_WORDS]; /* a bit for each of its first pages that was freed */
    /* DIRECTORY */
    struct sim_entry *entries;
    uint32_t entry_count, entry_room;
    bool names_kept; /* in the power cut that is being worked out */
    /* SOCKET */
    struct sim_listener *listener;
    struct sim_open *lock; /* who holds flock() */
};

struct sim_inode *inode_hold(struct sim_inode *inode);
void inode_release(struct sim_inode *inode);
struct sim_inode *inode_new(enum inode_kind kind, struct sim_host *host);
void *inode_map(struct sim_inode *inode, uint64_t offset, size_t bytes);

/* Both clip to the file's end (reads) or move it (writes). */
uint64_t inode_read(struct sim_inode *inode, void *to, uint64_t bytes, uint64_t offset);
void inode_write(struct sim_inode *inode, const void *from, uint64_t bytes, uint64_t offset);
/* On the medium too when it returns: O_DIRECT with data sync. */
void inode_write_through(struct sim_inode *inode, const void *from, uint64_t bytes,
                         uint64_t offset);
void inode_truncate(struct sim_inode *inode, uint64_t bytes);
/* What was written, or what happened to a directory's names, is on the medium. */
void inode_flush(struct sim_inode *inode);
/* The flush failed: what it should have made durable reads back, counts as written, and goes with
 * the power whatever later flushes say (Rebello et al., Can Applications Recover from fsync
 * Failures?, USENIX ATC 2020, section 3). */
void inode_flush_failed(struct sim_inode *inode, int pid);
/* Later flushes do it after all. */
void inode_flush_again(struct sim_inode *inode);

/* NULL: nothing there. */
struct sim_inode *path_find(const char *path);
/* These return 0 or an errno value. DISK: MEMORY on a tmpfs. */
int path_make(const char *path, enum inode_kind kind, struct sim_inode **ret_inode);
/* Gives an existing inode a name that is free. */
int path_link(const char *path, struct sim_inode *inode);
int path_remove(const char *path, bool directory);
int path_rename(const char *from, const char *to);

/* Does a file hold these bytes, at most FILES_HOLD_MAX of them, on the medium too? */
#define FILES_HOLD_MAX 64u
bool files_hold(const char *path, const void *bytes, size_t count);
/* Any of the host's segments; NULL: there is none. */
struct sim_inode *files_segment(struct sim_host *host);

/* The host loses power: its tmpfs is empty, of its disk's unflushed bytes and names some are lost.
 */
void files_power_cut(struct sim_host *host);
/* Its directories, with nothing in them. */
void files_host(struct sim_host *host);
/* Every file of a host is forgotten. */
void files_wipe(struct sim_host *host);

/* image.c: what is on the host's disk now; what was, is again (after a power cut), and the image is
 * used up. */
struct sim_inode *files_image(const struct sim_host *host);
void files_restore(struct sim_host *host, struct sim_inode *image);

#endif
