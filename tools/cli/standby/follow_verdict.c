/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the facts of the follower's verdict up to date, and shows it in /health, in the metrics and
 * in the log (SB13). The metrics' thread reads only `shown` and the follower's atomic counters. It
 * assesses at each request, so the cut ages although the follower hangs. See follower.h.
 */
#include <pthread.h>
#include <string.h>

#include "base/compare.h"
#include "base/system/http.h"
#include "standby/facts.h"
#include "standby/follower.h"
#include "standby/server.h"

#define LOOK_NS   STANDBY_SECOND_NS /* between two looks at the host, at least */
#define LOOK_REST 50u               /* times as long as the look took, if that is more */

struct figures {
    struct standby_facts facts;
    uint64_t logs, stored_bytes;
    uint64_t began_ns; /* since 1970 */
};

static struct figures figures = {.facts.is_following = true}, shown;
static pthread_mutex_t shown_lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- the facts ---- */

/* It reads the configuration again, as leat standby status and a promotion would. */
static void host_look(struct follower *follower)
{
    static struct leat_config future, draft;
    struct standby_finding *host = &figures.facts.host;
    host->error = leat_config_read(follower->config->path, &draft, host->text, sizeof(host->text));
    if (host->error != LEAT_OK)
        return;
    future = draft;
    follower->future = &future;
    standby_facts_of_host(&future, &follower->directory, follower->stored, &figures.facts);
}

/* A note counts until follow_scrub() has settled it. */
static void damage_look(struct follower *follower, struct standby_finding *damage)
{
    char name[STANDBY_NAME_BYTES];
    for (struct standby_segment noted = {0};
         standby_damage_seek(&follower->directory, &noted) && noted.base_pos < UINT64_MAX;
         noted.base_pos++) {
        if (!standby_segment_log(follower->stored, noted))
            continue;
        damage->error =
            standby_fail(damage->text, LEAT_ECORRUPT, "%s/%s is damaged", follower->directory.path,
                         standby_segment_name(noted.log_id, noted.base_pos, name));
        return;
    }
    damage->error = LEAT_OK;
    follower->state.unrepaired[0] = 0;
}

static void cut_look(struct follower *follower)
{
    static uint64_t next_look_ns;
    struct standby_facts *facts = &figures.facts;
    uint64_t began_ns = standby_now_ns();
    if (began_ns >= next_look_ns) {
        host_look(follower);
        next_look_ns = began_ns + larger(LOOK_NS, LOOK_REST * (standby_now_ns() - began_ns));
    }
    damage_look(follower, &facts->damage);
    facts->cut.error = LEAT_OK;
    facts->taken_ns = standby_taken_ns(&follower->directory, follower->stored);
    figures.logs = follower->stored->log_count;
    figures.stored_bytes = standby_logs_bytes(follower->stored);
}

/* Each fault once, when it begins. The rounds tell of the others. */
static void faults_tell(void)
{
    static bool is_told[STANDBY_FAULT_COUNT];
    struct standby_verdict verdict;
    standby_assess(&figures.facts, &verdict);
    for (unsigned fault = STANDBY_FAULT_HOST; fault <= STANDBY_FAULT_DAMAGE; fault++) {
        bool is_found = verdict.faults[fault].error != LEAT_OK;
        if (is_found && !is_told[fault])
            cli_say(CLI_OK, "standby follow: this host is not ready: %s",
                    verdict.faults[fault].text);
        is_told[fault] = is_found;
    }
}

void follow_publish(struct follower *follower)
{
    struct standby_facts *facts = &figures.facts;
    facts->now_ns = leat_now_ns(CLOCK_REALTIME);
    if (figures.began_ns == 0)
        figures.began_ns = facts->now_ns;
    if (follower->stored)
        cut_look(follower);
    else
        facts->cut.error = standby_fail(facts->cut.text, LEAT_ENOLOG, "%s has no cut yet",
                                        follower->directory.path);
    follower->state.received_bytes = follower->received_bytes;
    facts->state = follower->state;
    facts->stamp = standby_credentials_stamp(follower->future);
    pthread_mutex_lock(&shown_lock);
    shown = figures;
    pthread_mutex_unlock(&shown_lock);
    standby_state_write(&follower->directory, &follower->state);
    faults_tell();
}

/* ---- the metrics' thread ---- */

static void shown_assess(struct figures *ret_figures, struct standby_verdict *ret_verdict)
{
    pthread_mutex_lock(&shown_lock);
    *ret_figures = shown;
    pthread_mutex_unlock(&shown_lock);
    ret_figures->facts.now_ns = leat_now_ns(CLOCK_REALTIME);
    standby_assess(&ret_figures->facts, ret_verdict);
}

static void verdict_write(const struct standby_verdict *verdict, FILE *out)
{
    const char *prefix = "leat_standby";
    leat_metric(out, prefix, "ready", "1 if this host can take over", verdict->is_ready);
    leat_metric_family(out, "leat_standby_fault", "1 for each reason why it cannot");
    for (unsigned fault = 0; fault < STANDBY_FAULT_COUNT; fault++)
        (void)fprintf(out, "leat_standby_fault{fault=\"%s\"} %d\n", standby_fault_name(fault),
                      verdict->faults[fault].error != LEAT_OK);
    leat_metric(out, prefix, "has_cut", "1 if a cut is stored",
                verdict->faults[STANDBY_FAULT_NO_CUT].error == LEAT_OK);
    leat_metric(out, prefix, "damaged", "1 if a file of the stored cut is damaged",
                verdict->faults[STANDBY_FAULT_DAMAGE].error != LEAT_OK);
}

bool follow_metrics_write(const void *context, FILE *out)
{
    const struct follower *follower = context;
    const char *prefix = "leat_standby";
    struct figures own;
    struct standby_verdict verdict;
    shown_assess(&own, &verdict);
    uint64_t age_ns = own.facts.cut.error == LEAT_OK
                          ? verdict.age_ns
                          : larger(own.facts.now_ns, own.began_ns) - own.began_ns;
    verdict_write(&verdict, out);
    leat_metric_family(out, "leat_standby_cut_age_seconds",
                       "Age of the stored cut; without one, the time since the follower's start");
    (void)fprintf(out, "leat_standby_cut_age_seconds %.3f\n", (double)age_ns / 1e9);
    leat_metric(out, prefix, "repairs_total", "Damaged segments that were fetched again",
                follower->scrub.repairs);
    leat_metric(out, prefix, "logs", "Logs in the stored cut", own.logs);
    leat_metric(out, prefix, "stored_bytes", "Bytes of those logs", own.stored_bytes);
    leat_metric(out, prefix, "rounds_total", "Rounds that stored a cut", own.facts.state.rounds);
    leat_metric(out, prefix, "failures_total", "Rounds that failed", own.facts.state.failures);
    leat_metric(out, prefix, "received_bytes_total", "Bytes received from servers",
                follower->received_bytes);
    leat_metric(out, prefix, "sent_bytes_total", "Bytes sent to servers", follower->sent_bytes);
    if (follower->listens)
        standby_server_metrics(out);
    return true;
}

bool follow_health_write(const void *context, FILE *out)
{
    struct figures own;
    struct standby_verdict verdict;
    (void)context;
    shown_assess(&own, &verdict);
    for (unsigned fault = 0; fault < STANDBY_FAULT_COUNT; fault++) {
        if (verdict.faults[fault].error != LEAT_OK)
            (void)fprintf(out, "%s: %s\n", standby_fault_name(fault), verdict.faults[fault].text);
    }
    if (verdict.is_ready)
        (void)fputs("ok\n", out);
    return verdict.is_ready;
}
