/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts a card again after it was reset, as a virtual function is when its physical function is.
 * DPDK leaves that to the application, and forbids bursts meanwhile.
 *
 *   IDLE --reset wanted--> WAITING --every worker saw the round--> WORKING --started--> IDLE
 *
 * A worker copies `round` outside its bursts (port_receive.c), and from then on sees the card as
 * stopped. The bursts therefore need no lock. The reset has a thread of its own, because the
 * watch thread must be free to fail over.
 *
 * Intel's drivers of physical functions report no reset, and their statistics never fail. So a card
 * is also reset when it has a link and one of its send queues stays full.
 *
 * A driver whose reset fails may have freed what it still points to, as ice and i40e have. Such a
 * card is ABANDONED: nothing calls its driver again, not even to close it.
 *
 * Threads: the watch thread, and one for each reset. Tests: tests/pci.
 */
#include "port_dpdk.h"

#include <errno.h>
#include <time.h>

#include <rte_log.h>

#include "leat/error.h"

#define RESET_RETRY_LOOKS 10u /* between attempts */
/* A count of looks and not a time, so that a worker that was paused does not blame the card. */
#define RESET_STALLED_LOOKS 10u

static atomic_bool has_abandoned;

static int reset_event(uint16_t ethdev, enum rte_eth_event_type type, void *argument, void *unused)
{
    struct port_device *device = argument;
    (void)ethdev, (void)type, (void)unused;
    port_reset_ask(device, "was reset");
    return 0;
}

void port_reset_open(struct port_device *device)
{
    /* Without the event, the failing statistics reveal a reset (port_watch.c). */
    (void)rte_eth_dev_callback_register(device->ethdev, RTE_ETH_EVENT_INTR_RESET, reset_event,
                                        device);
}

void port_reset_close(struct port_device *device)
{
    atomic_store(&device->reset.cancelled, true);
    if (device->reset.state == PORT_RESET_WORKING)
        pthread_join(device->reset.thread, NULL);
    /* It is refused only while the callback runs. */
    while (rte_eth_dev_callback_unregister(device->ethdev, RTE_ETH_EVENT_INTR_RESET, reset_event,
                                           device) == -EAGAIN)
        continue;
}

void port_reset_ask(struct port_device *device, const char *why)
{
    atomic_store(&device->reset.wanted, why);
}

void port_reset_if_stalled(struct port_lane *lane)
{
    bool is_stalled =
        lane->queued > 0 && lane->taken == lane->taken_seen && atomic_load(&lane->device->up);
    lane->taken_seen = lane->taken;
    lane->stalled_looks = is_stalled ? lane->stalled_looks + 1 : 0;
    if (lane->stalled_looks >= RESET_STALLED_LOOKS)
        port_reset_ask(lane->device, "has a link and has taken no frame for a second");
}

static void reset_abandon(struct port_device *device)
{
    RTE_LOG(ERR, USER1, "card %s could not be reset, and is out of service: restart this node\n",
            device->name);
    device->reset.is_abandoned = true;
    atomic_store(&has_abandoned, true);
}

bool port_reset_has_abandoned(void)
{
    return atomic_load(&has_abandoned);
}

static void *reset_run(void *argument)
{
    static const struct timespec look = {.tv_nsec = PORT_LOOK_NS};
    struct port_device *device = argument;
    for (unsigned looks = 0; !atomic_load(&device->reset.cancelled); looks++) {
        if (looks % RESET_RETRY_LOOKS == 0) {
            atomic_store(&device->reset.wanted, NULL);
            int rc = port_device_restart(device);
            if (rc == LEAT_ECLOSED)
                reset_abandon(device);
            if (rc == 0 || rc == LEAT_ECLOSED)
                break;
            RTE_LOG(ERR, USER1, "card %s does not start after a reset; retrying\n", device->name);
        }
        nanosleep(&look, NULL);
    }
    atomic_store(&device->reset.done, true);
    return NULL;
}

static bool reset_is_seen(const struct port_device *device)
{
    unsigned round = atomic_load(&device->reset.round);
    for (unsigned worker = 0; worker < device->host->worker_count; worker++) {
        if (atomic_load(&device->reset.seen[worker]) != round)
            return false;
    }
    return true;
}

bool port_reset_step(struct port_device *device)
{
    struct port_reset *reset = &device->reset;
    if (reset->state == PORT_RESET_IDLE && atomic_load(&reset->wanted)) {
        RTE_LOG(ERR, USER1, "card %s %s; starting it again\n", device->name,
                atomic_load(&reset->wanted));
        atomic_store(&device->running, false);
        atomic_store(&device->up, false);
        atomic_fetch_add(&reset->round, 1);
        reset->state = PORT_RESET_WAITING;
    } else if (reset->state == PORT_RESET_WAITING && reset_is_seen(device)) {
        atomic_store(&reset->done, false);
        if (pthread_create(&reset->thread, NULL, reset_run, device) == 0)
            reset->state = PORT_RESET_WORKING;
    } else if (reset->state == PORT_RESET_WORKING && atomic_load(&reset->done)) {
        pthread_join(reset->thread, NULL);
        atomic_fetch_add(&reset->count, !reset->is_abandoned);
        reset->failed_looks = 0;
        reset->state = reset->is_abandoned ? PORT_RESET_ABANDONED : PORT_RESET_IDLE;
    }
    return reset->state != PORT_RESET_IDLE;
}
