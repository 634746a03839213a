/* SPDX-License-Identifier: Apache-2.0
 *
 * leat doctor --link: runs leatd's link test (tools/daemon/link_test.c) and judges its figures.
 * See doctor.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/port.h"
#include "doctor/doctor.h"
#include "launch.h"

#define LINE_BYTES        1024u
#define LOSS_WARNING      0.001
#define TRIPS_IN_ELECTION 4u /* a pre-vote, a vote and the first heartbeat must fit a timeout */

/* Returns the figures that leatd printed. Without them, `last` has its last line. */
static cJSON *run_leatd(const char *path, const struct doctor_link *link, char last[LINE_BYTES])
{
    char peer[32];
    char step[32];
    char timeout[32];
    int ends[2];
    cJSON *result = NULL;
    (void)snprintf(peer, sizeof(peer), "%" PRIu64, link->peer_id);
    (void)snprintf(step, sizeof(step), "%" PRIu64 "ns", link->step_ns);
    (void)snprintf(timeout, sizeof(timeout), "%" PRIu64 "ns", link->timeout_ns);
    const char *words[] = {"leatd",     "--config", path,        "--link", peer,
                           "--seconds", step,       "--timeout", timeout,  NULL};
    if (pipe2(ends, O_CLOEXEC) != 0)
        return NULL;
    pid_t child =
        launch_spawn(&(struct launch){.words = words,
                                      .remedy = "install leatd beside leat, or set LEAT_LEATD",
                                      .output = ends[1],
                                      .death_signal = SIGTERM});
    close(ends[1]);
    FILE *output = fdopen(ends[0], "r");
    for (char line[LINE_BYTES]; output && !cli_interrupted && fgets(line, sizeof(line), output);) {
        if (line[0] == '{' && !result)
            result = leat_json_parse(line);
        (void)snprintf(last, LINE_BYTES, "%.*s", (int)strcspn(line, "\n"), line);
    }
    if (child > 0 && cli_interrupted)
        (void)kill(child, SIGTERM);
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
        continue;
    (void)(output ? fclose(output) : close(ends[0]));
    return result;
}

static void judge_mtu(struct doctor *doctor, const cJSON *result)
{
    const struct leat_config *config = doctor->config;
    uint64_t mtu = cli_json_number(result, "mtu_bytes");
    if (mtu >= config->mtu_bytes) {
        doctor_say(doctor, "mtu", DOCTOR_OK, "packets of %" PRIu64 " bytes arrive", mtu);
        return;
    }
    doctor_say(doctor, "mtu", DOCTOR_ERROR,
               "packets of at most %" PRIu64 " bytes arrive, and net.mtu is %u", mtu,
               config->mtu_bytes);
    doctor_fix_setting(doctor,
                       "lower net.mtu on all hosts (to at least %u), or raise the path's MTU",
                       LEAT_PORT_MTU_MIN);
}

static void judge_loss(struct doctor *doctor, const cJSON *result)
{
    uint64_t sent = cli_json_number(result, "sent");
    uint64_t lost = cli_json_number(result, "lost");
    double share = (double)lost / (double)sent;
    doctor_say(doctor, "loss", share > LOSS_WARNING ? DOCTOR_WARNING : DOCTOR_OK,
               "%" PRIu64 " of %" PRIu64 " packets (%.2f%%) are lost under a light load", lost,
               sent, 100 * share);
    if (share > LOSS_WARNING)
        doctor_fix(doctor,
                   "ip -statistics link  # and check the cables and the switches' counters");
}

static void judge_round_trip(struct doctor *doctor, const cJSON *result)
{
    char median[32];
    char tail[32];
    uint64_t tail_ns = cli_json_number(result, "round_trip_p99_ns");
    bool is_slow = tail_ns > doctor->config->election_min_ns / TRIPS_IN_ELECTION;
    doctor_say(doctor, "round_trip", is_slow ? DOCTOR_WARNING : DOCTOR_OK, "p50 %s, p99 %s%s",
               cli_about_ns(cli_json_number(result, "round_trip_p50_ns"), median),
               cli_about_ns(tail_ns, tail),
               is_slow ? ", which is long for raft.election_timeout" : "");
    if (is_slow)
        doctor_fix_setting(doctor, "raise raft.election_timeout above %s",
                           cli_about_ns(TRIPS_IN_ELECTION * tail_ns, tail));
}

cJSON *doctor_link_test(struct doctor *doctor, const char *path, const struct doctor_link *link)
{
    char last[LINE_BYTES] = "leatd gave no result";
    cJSON *result = run_leatd(path, link, last);
    if (!result) {
        doctor_say(doctor, "link", DOCTOR_ERROR, "%s", last);
        doctor_fix(doctor, "leat doctor --config %s", path);
    } else if (cli_json_string(result, "failure")[0]) {
        doctor_say(doctor, "link", DOCTOR_ERROR, "node %" PRIu64 ": %s", link->peer_id,
                   cli_json_string(result, "failure"));
        doctor_fix(doctor,
                   "leat doctor --link %u  # on that host at the same time; check cables, VLANs "
                   "and firewalls",
                   doctor->config->node_id);
    } else {
        doctor_say(doctor, "link", DOCTOR_OK, "node %" PRIu64 " answers over %s", link->peer_id,
                   cli_json_string(result, "port"));
        judge_mtu(doctor, result);
        judge_loss(doctor, result);
        judge_round_trip(doctor, result);
        doctor_say(doctor, "rate", DOCTOR_OK, "%.1f Mbit/s arrive from one worker",
                   (double)cli_json_number(result, "bits_per_second") / 1e6);
    }
    return result;
}
