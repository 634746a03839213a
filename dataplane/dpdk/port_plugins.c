/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps a shared EAL from loading drivers that the process will not use.
 *
 * A shared EAL loads every file of its plugin directory, and has no option to prevent that. The
 * virtual drivers are linked into the program, so only a process that opens a card needs the
 * directory. For any other, opendir() shows it as empty while the EAL starts. An EAL that finds its
 * drivers in another way loads them all, which costs only time.
 *
 * Threads: the one that starts the dataplane. Tests: tests/system/network/test_network.py.
 */
#include "port_dpdk.h"

#include <dirent.h>
#include <dlfcn.h>
#include <string.h>

static _Thread_local bool plugins_hidden;

void port_plugins_hide(bool hidden)
{
    plugins_hidden = hidden;
}

const char *port_plugins_remedy(void)
{
    return LEAT_DPDK_SHARED ? "install the card's librte-net package"
                            : "build Leat with -Ddpdk=shared for more drivers";
}

#if LEAT_DPDK_SHARED
__attribute__((visibility("default"))) DIR *opendir(const char *path)
{
    DIR *(*libc_opendir)(const char *);
    *(void **)&libc_opendir = dlsym(RTLD_NEXT, "opendir");
    DIR *directory = libc_opendir(path);
    if (directory != NULL && plugins_hidden && strcmp(path, RTE_EAL_PMD_PATH) == 0) {
        while (readdir(directory) != NULL)
            continue;
    }
    return directory;
}
#endif
