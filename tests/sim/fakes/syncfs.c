/* SPDX-License-Identifier: Apache-2.0
 *
 * The flush of a whole disk, and the kernel's release: every third host has one whose syncfs()
 * hides errors.
 */
#include <stdio.h>
#include <sys/utsname.h>

#include "files.h"

static bool kernel_is_old(void)
{
    return sim_current->process->host->number % 3 == 2;
}

int __wrap_uname(struct utsname *ret_name);
int __wrap_uname(struct utsname *ret_name)
{
    *ret_name = (struct utsname){0};
    (void)snprintf(ret_name->release, sizeof(ret_name->release),
                   kernel_is_old() ? "5.4.0" : "5.10.0");
    return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as a data directory */
static void tree_flush(struct sim_inode *inode)
{
    const struct sim_process *process = sim_current->process;
    for (uint32_t i = 0; i < inode->entry_count; i++)
        tree_flush(inode->entries[i].inode);
    if (inode->forsaken_by != 0 && inode->forsaken_by != process->pid && !process->host->forsakes)
        inode_flush_again(inode);
    inode_flush(inode);
}

int __wrap_fsync(int fd);
int __wrap_syncfs(int fd);
int __wrap_syncfs(int fd)
{
    char path[32];
    if (kernel_is_old())
        world_fail("V4", "a node trusts syncfs() of Linux 5.4");
    if (__wrap_fsync(fd) != 0) /* for its time and its faults */
        return -1;
    (void)snprintf(path, sizeof(path), "/n%u/data", sim_current->process->host->number);
    tree_flush(path_find(path));
    return 0;
}
