/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor checks a host for a node, before or after its start. It changes nothing.
 *
 *   leat_doctor.c   the command
 *   doctor_findings.c  collects and prints the findings
 *   doctor_system.c    reads the kernel's files and clocks
 *   doctor_card.c   card and driver, IOMMU, huge pages, NUMA
 *   doctor_host.c   cores, governor, limits, io_uring, clock
 *   doctor_latency.c  sibling threads, idle states, NUMA balancing, clock source
 *   doctor_interrupts.c  the cores that the data disk interrupts
 *   doctor_disk.c   file systems, write cache, flush time
 *   doctor_at_rest.c  encryption of the data directory and swap
 *   doctor_standby.c  a standby's directory that is left after its promotion
 *   doctor_peers.c  reachability and path MTU
 *   doctor_link_test.c  --link: MTU, loss, round trip and rate to another host
 *
 * One thread. Tests: tests/system/tools/test_setup.py, tests/system/tools/test_tuning.py,
 * tests/system/network/test_cards.py.
 */
#ifndef LEAT_TOOLS_DOCTOR_H
#define LEAT_TOOLS_DOCTOR_H

#include <sys/types.h>

#include "base/system/now.h"
#include "common/leat_cli.h"
#include "node/config.h"

#define DOCTOR_TEXT_BYTES 512u
#define DOCTOR_CONFIG     "/etc/leat/leat.yaml"
#define DOCTOR_CPUS       "/sys/devices/system/cpu"
#define DOCTOR_CORES_MAX  1024 /* as worker.lcores allows */

enum doctor_verdict {
    DOCTOR_OK,
    DOCTOR_SKIPPED, /* it does not apply, or cannot be checked here */
    DOCTOR_WARNING, /* the node runs, but slower or less safely than it could */
    DOCTOR_ERROR,   /* the node cannot run, or cannot keep its promises */
};

struct doctor {
    const struct leat_config *config;
    pid_t pid;     /* of the running node; 0: it does not run */
    cJSON *status; /* of the running node; NULL: it does not answer */
    cJSON *view;
    uint64_t asked_ns, answered_ns; /* wall clock, around the question for `status` */
    cJSON *findings;
};

void doctor_say(struct doctor *doctor, const char *check, enum doctor_verdict verdict,
                const char *format, ...) __attribute__((format(printf, 4, 5)));
/* The command that fixes the newest finding. Every warning and error has one. */
void doctor_fix(struct doctor *doctor, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same for a change of the configuration, such as "set net.mtu: 1500". */
void doctor_fix_setting(struct doctor *doctor, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
unsigned doctor_count(const cJSON *findings, enum doctor_verdict verdict);
void doctor_print(const cJSON *findings);

/* The first line of a small file, whose path is formatted. False, and "", if it cannot be read. */
bool doctor_read(char text[DOCTOR_TEXT_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The core that a worker is pinned to; -1: none. */
int doctor_core(const struct leat_config *config, uint32_t worker);
/* The same, and behind the last worker storage.poll_lcore. */
int doctor_polling_core(const struct leat_config *config, uint32_t index);
bool doctor_is_worker_core(const struct leat_config *config, int core);
/* Does every worker spin on a core that it is pinned to? `config` may be NULL. */
bool doctor_spins_pinned(const struct leat_config *config);
/* Does a list such as "2-5,8" have this number? */
bool doctor_list_has(const char *list, long number);

void doctor_card(struct doctor *doctor);
void doctor_host(struct doctor *doctor);
void doctor_latency(struct doctor *doctor);
void doctor_interrupts(struct doctor *doctor, const char *data_path);
void doctor_pace(struct doctor *doctor);
void doctor_disk(struct doctor *doctor);
void doctor_at_rest(struct doctor *doctor, const char *data_path);
void doctor_store(struct doctor *doctor);
void doctor_standby(struct doctor *doctor);
void doctor_links(struct doctor *doctor);
void doctor_peers(struct doctor *doctor);

struct doctor_link {
    uint64_t peer_id, step_ns, timeout_ns;
};

/* Returns the figures, or NULL if the port was not opened. `path` is the configuration's. */
cJSON *doctor_link_test(struct doctor *doctor, const char *path, const struct doctor_link *link);

#endif
