/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts and ends DPDK's environment (EAL) in this process, as any user, with or without huge
 * pages. Called once per process, before the workers' threads exist.
 *
 * No file is left behind, however the process ends, because none is made: the EAL takes a missing
 * runtime directory for a warning under --no-shconf, so it is given one that cannot be made, by
 * the environment variable that it prefers to all others and that is put back right afterwards.
 *
 * The main lcore floats over the CPUs that the process may use: whoever calls pins his own
 * threads. DPDK's errors are captured while a call of ours runs, else go to stderr.
 *
 * Tests: tests/dataplane/test_memif.c.
 */
#include "port_dpdk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_log.h>
#include <rte_mempool.h>
#include <rte_version.h>

#include "base/assert.h"
#include "base/system/spool.h"
#include "card.h"
#include "dataplane/host.h"
#include "leat/error.h"

#define EAL_MEMORY_MIB_DEFAULT 64u
#define EAL_ARGUMENTS_MAX      16
#define EAL_LCORES_BYTES       (8u + 5u * CPU_SETSIZE)
#define EAL_RUNTIME_VARIABLE   "RUNTIME_DIRECTORY"
#define EAL_RUNTIME_NOWHERE    "/dev/null"    /* not a directory: nothing can be made in it */
#define EAL_PCI_NOTHING        "ffff:ff:1f.7" /* an address that no device has */
/* From DPDK 23.11 on, each small page is a VFIO mapping, and the kernel allows 65535. */
#define EAL_SMALL_PAGES_MIB_MAX (RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0) ? 255u : UINT_MAX)

static bool eal_running;
static bool eal_huge_pages;
static bool eal_has_spare;
static unsigned eal_memory_mib;
static int eal_numa_node = SOCKET_ID_ANY;
static FILE *eal_log;
static _Thread_local struct port_log_capture *eal_capture;

/* --- DPDK's log: a stream of ours, written on the thread that logs */

static ssize_t eal_log_write(void *cookie, const char *text, size_t bytes)
{
    (void)cookie;
    struct port_log_capture *capture = eal_capture;
    if (capture == NULL) {
        leat_stderr_put(text, bytes);
        return (ssize_t)bytes;
    }
    for (size_t at = 0; at < bytes;) {
        const char *end = memchr(text + at, '\n', bytes - at);
        size_t length = end != NULL ? (size_t)(end - text) - at : bytes - at;
        size_t used = strlen(capture->lines);
        if (memmem(capture->lines, used, text + at, length) == NULL) /* not empty, not repeated */
            snprintf(capture->lines + used, sizeof(capture->lines) - used, "%s%.*s",
                     used > 0 ? "; " : "", (int)length, text + at);
        at += length + 1;
    }
    return (ssize_t)bytes;
}

void port_log_capture_begin(struct port_log_capture *capture)
{
    LEAT_ASSERT(eal_capture == NULL);
    capture->lines[0] = '\0';
    eal_capture = capture;
}

void port_log_capture_end(void)
{
    LEAT_ASSERT(eal_capture != NULL);
    eal_capture = NULL;
}

int port_error(char *error, unsigned error_bytes, const char *what,
               const struct port_log_capture *capture, const char *why, int result)
{
    const char *text = capture != NULL && capture->lines[0] != '\0' ? capture->lines : why;
    snprintf(error, error_bytes, "%s: %s", what, text);
    return result;
}

bool port_eal_is_running(void)
{
    return eal_running;
}

bool port_eal_has_spare(void)
{
    return eal_has_spare;
}

bool leat_dataplane_has_huge_pages(void)
{
    return eal_huge_pages;
}

int port_eal_numa_node(void)
{
    return eal_numa_node;
}

void port_eal_explain(const char *address, char *error, unsigned error_bytes)
{
    struct card card;
    struct rlimit locked;
    struct leat_objection objection;
    size_t used = strlen(error), left = error_bytes - used;
    card_look(address, &card);
    if (card.access == CARD_ABSENT)
        snprintf(error + used, left, "; there is no card %s: name one that `lspci -D` lists",
                 address);
    else if (leat_host_uses_card(address, &objection))
        snprintf(error, error_bytes, "opening the port: %s: %s", objection.text, objection.fix);
    else if (card.access == CARD_KERNEL && strncmp(card.driver, "mlx", 3) != 0)
        snprintf(error + used, left,
                 "; %s is bound to %s: run `driverctl set-override %s vfio-pci`", address,
                 card.driver[0] ? card.driver : "no driver", address);
    else if (leat_host_blocks_card(address, geteuid(), &objection) ||
             leat_host_has_card_open(address, &objection))
        snprintf(error, error_bytes, "opening the port: %s: %s", objection.text, objection.fix);
    else if (geteuid() != 0 && getrlimit(RLIMIT_MEMLOCK, &locked) == 0 &&
             locked.rlim_cur >> 20 < eal_memory_mib)
        snprintf(error + used, left,
                 "; the card needs %u MiB of locked memory: set LimitMEMLOCK=infinity",
                 eal_memory_mib);
    else
        snprintf(error + used, left, "; if DPDK has no driver for %s, %s", address,
                 port_plugins_remedy());
}

/* --- start */

/* Decides on the kind of pages and their NUMA node. Refuses what the card cannot work with. */
static int eal_plan_memory(const struct leat_dataplane_config *config, const struct card *card,
                           char *error, unsigned error_bytes)
{
    uint64_t free_mib = card_free_huge_mib(CARD_ANY_NODE);
    eal_memory_mib = config->memory_mib ? config->memory_mib : EAL_MEMORY_MIB_DEFAULT;
    eal_huge_pages = config->huge_pages && free_mib >= eal_memory_mib;
    if (eal_huge_pages && card->numa_node >= 0 && card->numa_node < RTE_MAX_NUMA_NODES &&
        card_free_huge_mib(card->numa_node) >= eal_memory_mib)
        eal_numa_node = card->numa_node;
    bool physical = card->access == CARD_PHYSICAL;
    bool too_many = card->access == CARD_IOMMU && eal_memory_mib > EAL_SMALL_PAGES_MIB_MAX;
    if (eal_huge_pages || (!physical && !too_many))
        return 0;
    snprintf(error, error_bytes,
             "card %s needs %u MiB of huge pages, because %s; %lu MiB are free: %s%s", config->card,
             eal_memory_mib, physical ? "it has no IOMMU" : "VFIO cannot map that many small pages",
             (unsigned long)free_mib,
             config->huge_pages ? "raise vm.nr_hugepages" : "set net.huge_pages to true",
             physical ? ", or boot with intel_iommu=on" : "");
    return LEAT_ENOMEM;
}

/* The spare memory is optional, so it changes none of those decisions. */
static void eal_add_spare(const struct leat_dataplane_config *config, const struct card *card)
{
    struct rlimit locked;
    uint64_t limit_mib = card->access == CARD_IOMMU ? EAL_SMALL_PAGES_MIB_MAX : UINT_MAX;
    if (eal_huge_pages)
        limit_mib =
            card_free_huge_mib(eal_numa_node == SOCKET_ID_ANY ? CARD_ANY_NODE : eal_numa_node);
    if (config->pci && getrlimit(RLIMIT_MEMLOCK, &locked) == 0 && geteuid() != 0 &&
        locked.rlim_cur >> 20 < limit_mib)
        limit_mib = locked.rlim_cur >> 20;
    eal_has_spare = config->spare_mib > 0 && eal_memory_mib + config->spare_mib <= limit_mib;
    eal_memory_mib += eal_has_spare ? config->spare_mib : 0;
}

/* One lcore over all CPUs of `cpus`: "0@(0,1)". */
static void eal_write_lcores(const cpu_set_t *cpus, char *text, size_t bytes)
{
    size_t used = (size_t)snprintf(text, bytes, "0@(");
    const char *separator = "";
    for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
        if (!CPU_ISSET(cpu, cpus))
            continue;
        used += (size_t)snprintf(text + used, bytes - used, "%s%d", separator, cpu);
        separator = ",";
    }
    used += (size_t)snprintf(text + used, bytes - used, ")");
    LEAT_ASSERT(used < bytes);
}

struct eal_arguments {
    int count;
    char *values[EAL_ARGUMENTS_MAX + 1];
    char lcores[EAL_LCORES_BYTES];
    char memory[16 + 2 * RTE_MAX_NUMA_NODES];
    char prefix[64];
};

static void eal_add(struct eal_arguments *arguments, const char *value)
{
    LEAT_ASSERT(arguments->count < EAL_ARGUMENTS_MAX);
    arguments->values[arguments->count++] = (char *)(uintptr_t)value; /* the EAL permutes them */
    arguments->values[arguments->count] = NULL;
}

static void eal_make_arguments(struct eal_arguments *arguments, const cpu_set_t *cpus,
                               const struct leat_dataplane_config *config, const struct card *card)
{
    size_t used = 0;
    *arguments = (struct eal_arguments){.count = 0};
    eal_write_lcores(cpus, arguments->lcores, sizeof(arguments->lcores));
    for (int node = 0; node < eal_numa_node; node++) /* --socket-mem lists every node */
        used += (size_t)snprintf(arguments->memory + used, sizeof(arguments->memory) - used, "0,");
    snprintf(arguments->memory + used, sizeof(arguments->memory) - used, "%u", eal_memory_mib);
    if (config->file_prefix != NULL)
        snprintf(arguments->prefix, sizeof(arguments->prefix), "%s", config->file_prefix);
    else
        snprintf(arguments->prefix, sizeof(arguments->prefix), "leat-%ld", (long)getpid());
    eal_add(arguments, "leat");
    eal_add(arguments, "--no-shconf");
    eal_add(arguments, "--no-telemetry");
    eal_add(arguments, "--log-level=error");
    eal_add(arguments, card->access == CARD_PHYSICAL ? "--iova-mode=pa" : "--iova-mode=va");
    /* --in-memory: huge pages are unlinked at once; it cannot be combined with --no-huge */
    eal_add(arguments, eal_huge_pages ? "--in-memory" : "--no-huge");
    eal_add(arguments, eal_numa_node == SOCKET_ID_ANY ? "-m" : "--socket-mem");
    eal_add(arguments, arguments->memory);
    eal_add(arguments, "--lcores");
    eal_add(arguments, arguments->lcores);
    eal_add(arguments, "--file-prefix");
    eal_add(arguments, arguments->prefix);
    if (!config->pci)
        eal_add(arguments, "--no-pci");
    else /* only what a port names, when it is opened: other devices are other processes' */
        eal_add(arguments, "-a"), eal_add(arguments, EAL_PCI_NOTHING);
}

/* rte_eal_init in an environment without a runtime directory. Returns 0 or its rte_errno. */
static int eal_init(struct eal_arguments *arguments)
{
    const char *old = getenv(EAL_RUNTIME_VARIABLE);
    char *kept = old != NULL ? strdup(old) : NULL;
    if ((old != NULL && kept == NULL) || setenv(EAL_RUNTIME_VARIABLE, EAL_RUNTIME_NOWHERE, 1) != 0)
        return ENOMEM;
    int rc = rte_eal_init(arguments->count, arguments->values) < 0 ? rte_errno : 0;
    if (kept != NULL)
        setenv(EAL_RUNTIME_VARIABLE, kept, 1);
    else
        unsetenv(EAL_RUNTIME_VARIABLE);
    free(kept);
    return rc;
}

static int eal_open_log(void)
{
    static const cookie_io_functions_t functions = {.write = eal_log_write};
    eal_log = fopencookie(NULL, "w", functions);
    if (eal_log == NULL)
        return LEAT_ENOMEM;
    return rte_openlog_stream(eal_log) == 0 ? 0 : LEAT_ESYSTEM;
}

int leat_dataplane_start(const struct leat_dataplane_config *config, char *error,
                         unsigned error_bytes)
{
    static bool tried;                     /* the EAL can be started once in a process's life */
    static struct eal_arguments arguments; /* the EAL keeps pointers into it */
    struct port_log_capture capture;
    struct card card = {.access = CARD_ABSENT, .numa_node = CARD_ANY_NODE};
    cpu_set_t cpus;
    if (config->without_dpdk)
        return 0;
    if (tried)
        return port_error(error, error_bytes, "starting DPDK", NULL,
                          "it was started before in this process", LEAT_EINVAL);
    tried = true;
    if (sched_getaffinity(0, sizeof(cpus), &cpus) != 0 || eal_open_log() != 0)
        return port_error(error, error_bytes, "starting DPDK", NULL, strerror(errno), LEAT_ESYSTEM);
    if (config->card != NULL)
        card_look(config->card, &card);
    int rc = eal_plan_memory(config, &card, error, error_bytes);
    if (rc != 0)
        return rc;
    eal_add_spare(config, &card);
    eal_make_arguments(&arguments, &cpus, config, &card);
    port_log_capture_begin(&capture);
    port_plugins_hide(!config->pci);
    rc = eal_init(&arguments);
    port_plugins_hide(false);
    port_log_capture_end();
    if (rc != 0)
        return port_error(
            error, error_bytes,
            card.access == CARD_PHYSICAL
                ? "starting DPDK without an IOMMU, which needs CAP_SYS_ADMIN and CAP_SYS_RAWIO"
                : "starting DPDK",
            &capture, rte_strerror(rc), rc == ENOMEM ? LEAT_ENOMEM : LEAT_ESYSTEM);
    if (sched_setaffinity(0, sizeof(cpus), &cpus) != 0 || port_memif_start() != 0) {
        rte_eal_cleanup();
        return port_error(error, error_bytes, "starting DPDK", NULL,
                          "its control thread does not answer", LEAT_ESYSTEM);
    }
    eal_running = true;
    return 0;
}

void leat_dataplane_stop(void)
{
    if (!eal_running)
        return;
    eal_running = false;
    struct port_log_capture capture; /* its complaints at the end are of no use to anybody */
    port_memif_stop();
    port_log_capture_begin(&capture);
    if (!port_reset_has_abandoned()) /* it would close that card */
        rte_eal_cleanup();
    port_log_capture_end();
    rte_openlog_stream(NULL);
    fclose(eal_log);
    eal_log = NULL;
}
