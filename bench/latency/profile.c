/* SPDX-License-Identifier: Apache-2.0
 *
 * The file of --trace. Each line is one instruction: its part of the report, its program or
 * library, and its address there, with tabs between them. functions.py reads it.
 */
#include <dlfcn.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>

#include "latency.h"

static FILE *file; /* NULL: no trace is wanted */
static char *program;

void profile_open(const char *path)
{
    if (!path)
        return;
    program = realpath("/proc/self/exe", NULL);
    file = fopen(path, "w");
    if (!program || !file)
        fail("cannot create %s: %m", path);
}

void profile_write(const char *part, const uintptr_t *addresses, size_t count)
{
    for (size_t i = 0; file && i < count; i++) {
        struct link_map *module;
        Dl_info info;
        if (!dladdr1((void *)addresses[i], &info, (void **)&module, RTLD_DL_LINKMAP))
            fail("address %#lx is in no library", addresses[i]);
        fprintf(file, "%s\t%s\t%#lx\n", part, module->l_name[0] ? module->l_name : program,
                addresses[i] - module->l_addr);
    }
}

void profile_close(void)
{
    if (file && fclose(file) != 0)
        fail("cannot write the trace: %m");
}
