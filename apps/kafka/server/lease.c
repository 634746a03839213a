/* SPDX-License-Identifier: Apache-2.0
 *
 * This gateway's lease. While it has one, it is a broker. Each lease has a new incarnation, and
 * connections, owners and groups end with the incarnation in which they began (KF15).
 */
#include <unistd.h>

#include "leat/owner.h"
#include "server/topics.h"

#define RENEWALS 6 /* in the time of one lease */

static struct gateway_address advertised;
static struct lease_command lease;
static int last_failure; /* of a renewal */

bool lease_options_check(void)
{
    if (!kafka.options.advertise || gateway_address_parse(kafka.options.advertise, &advertised))
        return true;
    gateway_say("--advertise is '%s', expected HOST:PORT", kafka.options.advertise);
    return false;
}

static const struct gateway_row *own_row(void)
{
    const struct gateway_row *row = state_gateway(&kafka.state, kafka.node);
    return row && row->process == lease.process &&
                   state_cluster(&kafka.state).history == cluster.history
               ? row
               : NULL;
}

void lease_turn(void)
{
    const struct gateway_row *row = own_row();
    if (kafka.incarnation == 0 || (row && row->incarnation == kafka.incarnation))
        return;
    kafka.incarnation = 0;
    gateway_say("its lease has ended: closing all connections");
}

static bool lease_is_lost(void *argument)
{
    (void)argument;
    return kafka.incarnation == 0;
}

/* False: try again later, unless the gateway is failing. */
static bool lease_may_begin(bool has_served)
{
    struct leat_service_info info;
    if (!barrier_pass() || !topics_sync(NULL))
        return false;
    const struct gateway_row *row = state_gateway(&kafka.state, kafka.node);
    leat_service_info(kafka.service, &info);
    if (info.skipped > 0 && kafka.state.bytes == 0)
        gateway_fail("the log " LEAT_DECISIONS_LOG
                     " holds other records, which a trim would delete");
    else if (has_served && row && row->process != lease.process &&
             state_cluster(&kafka.state).history == cluster.history)
        gateway_fail("another leat-kafka, at %s:%d, has taken over beside this node", row->host,
                     row->port);
    else
        return true;
    return false;
}

static bool lease_renew(bool is_first)
{
    struct submission renewal;
    lease.is_first = is_first;
    lease.history = cluster.history;
    command_start(command_head(COMMAND_LEASE), &lease, &renewal);
    (void)wait_for(flag_is_set, &renewal.has_ended, NEVER, NULL);
    if (renewal.failure != LEAT_OK && renewal.failure != last_failure && !kafka.is_stopping)
        gateway_say("cannot append to the log " LEAT_DECISIONS_LOG ": %s",
                    leat_error_text(renewal.failure));
    last_failure = renewal.failure;
    return renewal.outcome.error == KAFKA_OK;
}

/* KF18. Only renewals that succeed count, because they show that the cluster has a majority. */
static void lease_keep(void)
{
    int blind_renewals = 0;
    while (!wait_for(lease_is_lost, NULL, kafka.now_ms + lease.lease_ms / RENEWALS, NULL) &&
           !kafka.is_stopping) {
        bool is_blind = lease_renew(false) && kafka.lacks_catalogue &&
                        table_count(&kafka.state, TABLE_GATEWAYS) > 1;
        blind_renewals = is_blind ? blind_renewals + 1 : 0;
        if (blind_renewals == RENEWALS) {
            gateway_say(
                "its node cannot reach the catalogue's leader: the other gateways take over");
            lease_end();
        }
    }
}

static void lease_main(void *argument)
{
    bool has_served = false;
    (void)argument;
    while (!kafka.is_stopping) {
        const struct gateway_row *row =
            lease_may_begin(has_served) && lease_renew(true) ? own_row() : NULL;
        if (!row) {
            wait_ms(TICK_MS, NULL);
            continue;
        }
        kafka.incarnation = row->incarnation;
        has_served = true;
        gateway_ready();
        lease_keep();
    }
}

const char *lease_defect(void)
{
    if (last_failure != LEAT_OK)
        return "the gateway cannot append to the log " LEAT_DECISIONS_LOG;
    return kafka.incarnation == 0 ? "the gateway has no lease" : NULL;
}

void lease_start(void)
{
    if (!kafka.options.advertise) {
        advertised = gateway_local_address(NULL);
        if (is_same(advertised.host, "0.0.0.0") || is_same(advertised.host, "::"))
            (void)gethostname(advertised.host, sizeof(advertised.host) - 1);
    }
    lease = (struct lease_command){.host = advertised.host,
                                   .port = advertised.port,
                                   .lease_ms = (int32_t)kafka.options.lease_ms};
    lease.process = (int64_t)(PROCESS_TAG + STATE_FORMAT_EPOCHS) << 32 | arc4random();
    fiber_spawn(lease_main, NULL);
}

/* The others then take over at once. */
void lease_end(void)
{
    struct lease_command last = lease;
    last.lease_ms = 0;
    last.is_first = false;
    if (kafka.incarnation != 0)
        command_start(command_head(COMMAND_LEASE), &last, NULL);
    kafka.incarnation = 0;
}
