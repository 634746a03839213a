/* SPDX-License-Identifier: Apache-2.0
 *
 * What is looked at now and then and never per packet: is a device's link up, what does its
 * interface carry, how much did the device drop by itself. The answers go into the shared device,
 * where workers read them as plain words.
 *
 * Of an interface and its backup, the active one stays active until its link is down and the
 * other's is up. A link that returns may not forward yet, so nothing switches back to it. A card's
 * link comes up seconds after its start, so the first card gets that time before a failover. A card
 * that is being reset counts as down.
 *
 * The virtual drivers of kernel interfaces do not follow their interface: it is asked itself.
 * memif's links are port_memif.c's; here only their drops are read.
 *
 * Threads: an alarm on the control thread watches virtual devices. A host's cards have a watch
 * thread, because a driver may wait for an interrupt that the control thread serves, as ENA's does.
 * Tests: tests/dataplane/test_veth.c, tests/pci/test_ena.c.
 */
#include "port_dpdk.h"

#include <errno.h>

#include <rte_alarm.h>
#include <rte_cycles.h>
#include <rte_lcore.h>
#include <rte_timer.h>

#include "base/assert.h"
#include "base/system/now.h"
#include "leat/error.h"

#define WATCH_FAILED_LOOKS_MAX 10u /* then the card is reset */
#define WATCH_GRACE_LOOKS      50u
#define WATCH_DEFAULT_TIMERS   0u /* the id of the lists that rte_timer_reset() uses */

static struct port_host *watch_hosts[PORT_COUNT_MAX]; /* the control thread's */
static unsigned watch_count;

/* Returns true if the link is up. */
static bool watch_interface(const struct port_host *host, struct port_device *device)
{
    port_sockets_clear_errors(&host->sockets);
    unsigned mtu = interface_mtu(device->interface);
    if (mtu > host->mtu_bytes)
        mtu = host->mtu_bytes;
    if (mtu > LEAT_NET_IPV4_BYTES + LEAT_NET_UDP_BYTES)
        atomic_store_explicit(&device->datagram_bytes_max,
                              mtu - LEAT_NET_IPV4_BYTES - LEAT_NET_UDP_BYTES, memory_order_relaxed);
    return interface_is_up(device->interface);
}

/* Returns false if the device does not answer. */
static bool watch_drops(struct port_device *device)
{
    struct rte_eth_stats stats;
    int rc = rte_eth_stats_get(device->ethdev, &stats);
    if (rc != 0)
        return rc == -ENOTSUP;
    atomic_store_explicit(&device->rx_no_buffer, stats.rx_nombuf, memory_order_relaxed);
    atomic_store_explicit(&device->rx_missed, stats.imissed, memory_order_relaxed);
    return true;
}

/* Returns true if the link is up. iavf raises no event for a reset that it notices during a request
 * for statistics: it only refuses all later ones. */
static bool watch_pci(struct port_device *device)
{
    struct rte_eth_link state = {.link_status = RTE_ETH_LINK_DOWN};
    if (port_reset_step(device))
        return false;
    if (watch_drops(device))
        device->reset.failed_looks = 0;
    else if (++device->reset.failed_looks >= WATCH_FAILED_LOOKS_MAX)
        port_reset_ask(device, "does not answer");
    return rte_eth_link_get_nowait(device->ethdev, &state) == 0 &&
           state.link_status == RTE_ETH_LINK_UP;
}

static void watch_host(struct port_host *host)
{
    bool up[2] = {false, false};
    for (unsigned i = 0; host->kind != LEAT_PORT_PCI && i < host->device_count; i++)
        watch_drops(&host->devices[i]);
    if (host->kind == LEAT_PORT_MEMIF)
        return;
    for (unsigned i = 0; i < 1u + host->has_backup; i++)
        up[i] = host->kind == LEAT_PORT_PCI ? watch_pci(&host->devices[i])
                                            : watch_interface(host, &host->devices[i]);
    unsigned active = atomic_load(&host->active) & 1;
    bool switches = atomic_exchange(&host->watch.switches, false);
    if (host->watch.grace_looks > 0)
        host->watch.grace_looks = up[0] ? 0 : host->watch.grace_looks - 1;
    else if ((switches || !up[active]) && up[1 - active])
        atomic_store(&host->active, 1 - active);
    for (unsigned i = 0; i < 1u + host->has_backup; i++)
        atomic_store_explicit(&host->devices[i].up, up[i], memory_order_release);
}

static void watch_alarm(void *unused)
{
    (void)unused;
    for (unsigned i = 0; i < watch_count; i++)
        watch_host(watch_hosts[i]);
    if (watch_count > 0) {
        int rc = rte_eal_alarm_set(PORT_LOOK_NS / 1000, watch_alarm, NULL);
        LEAT_ASSERT(rc == 0); /* the entry that just ran is free again */
    }
}

static void watch_add(void *argument)
{
    LEAT_ASSERT(watch_count < PORT_COUNT_MAX);
    watch_hosts[watch_count++] = argument;
    rte_eal_alarm_cancel(watch_alarm, NULL);
    watch_alarm(NULL);
}

static void watch_remove(void *argument)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < watch_count; i++) {
        if (watch_hosts[i] != argument)
            watch_hosts[kept++] = watch_hosts[i];
    }
    watch_count = kept;
    if (kept == 0)
        rte_eal_alarm_cancel(watch_alarm, NULL);
}

static void watch_timer_fires(struct rte_timer *timer)
{
    timer->f(timer, timer->arg);
}

/* ENA's watchdog is a timer. The driver sets it on the main lcore, where a worker runs, and it
 * moves to the lcore that has run it. */
static void watch_timers(void)
{
    unsigned lcores[] = {rte_get_main_lcore(), rte_lcore_id()};
    (void)rte_timer_alt_manage(WATCH_DEFAULT_TIMERS, lcores, RTE_DIM(lcores), watch_timer_fires);
}

static void *watch_cards(void *argument)
{
    struct port_host *host = argument;
    bool has_lcore = host->watch.runs_timers && rte_thread_register() == 0;
    for (;;) {
        uint64_t until_ns = leat_now_ns(CLOCK_MONOTONIC) + PORT_LOOK_NS;
        struct timespec until = {(time_t)(until_ns / NS_PER_S), (long)(until_ns % NS_PER_S)};
        if (sem_clockwait(&host->watch.stop, CLOCK_MONOTONIC, &until) == 0)
            break;
        if (has_lcore)
            watch_timers();
        watch_host(host);
    }
    if (has_lcore)
        rte_thread_unregister();
    return NULL;
}

/* On the control thread, whose cores and signal mask the new thread inherits. */
static void watch_start_thread(void *argument)
{
    struct port_host *host = argument;
    host->watch.has_thread = pthread_create(&host->watch.thread, NULL, watch_cards, host) == 0;
}

static void watch_on_control_thread(void (*function)(void *), struct port_host *host)
{
    int rc = port_control_do(function, host);
    LEAT_ASSERT(rc == 0); /* the control thread is ours and never waits */
}

int port_watch_add(struct port_host *host)
{
    if (host->kind != LEAT_PORT_PCI) {
        watch_on_control_thread(watch_add, host);
        return 0;
    }
    for (unsigned i = 0; i < host->device_count; i++)
        port_reset_open(&host->devices[i]);
    sem_init(&host->watch.stop, 0, 0);
    host->watch.grace_looks = WATCH_GRACE_LOOKS;
    watch_host(host);
    watch_on_control_thread(watch_start_thread, host);
    return host->watch.has_thread ? 0 : LEAT_ESYSTEM;
}

void port_watch_remove(struct port_host *host)
{
    if (host->kind != LEAT_PORT_PCI) {
        watch_on_control_thread(watch_remove, host);
        return;
    }
    sem_post(&host->watch.stop);
    if (host->watch.has_thread)
        pthread_join(host->watch.thread, NULL);
    sem_destroy(&host->watch.stop);
    for (unsigned i = 0; i < host->device_count; i++)
        port_reset_close(&host->devices[i]);
}
