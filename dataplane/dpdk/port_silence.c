/* SPDX-License-Identifier: Apache-2.0
 *
 * Resets an active card that has a link and has stopped receiving. The backup then takes over.
 *
 * A node cannot tell that from the loss of all its peers. So only a card that has heard a peer is
 * reset, and only once until it hears one again. If the backup hears nobody either, the node
 * returns to the first card and stays there. Idle peers still answer ARP. Those whose address is
 * configured are not asked, so each reset also doubles the time that the next one needs.
 *
 * Time is counted in looks, so that a worker that was paused does not blame the card.
 *
 * Threads: the workers; worker 0 judges. Tests: tests/pci/test_virtual.py.
 */
#include "port_dpdk.h"

#define SILENT_LOOKS  30u
#define DOUBLINGS_MAX 5u
#define FORGET_LOOKS  36000u /* an hour without a reset undoes the doublings */

_Static_assert((uint64_t)SILENT_LOOKS *PORT_LOOK_NS > LEAT_NET_ARP_SILENCE_NS + 5ull * PORT_LOOK_NS,
               "an idle peer has time to answer ARP");

static void silence_end(struct port_host *host, struct port_device *device)
{
    struct port_silence *silence = &host->silence;
    if (silence->has_heard) {
        port_reset_ask(device, "has a link and has stopped receiving");
        silence->doublings += silence->doublings < DOUBLINGS_MAX;
        silence->sound_looks = 0;
    } else {
        atomic_store(&host->watch.switches, true);
    }
    silence->is_on_trial = silence->has_heard && host->has_backup;
    silence->has_heard = false;
    silence->looks = 0;
}

static void silence_check(struct port_host *host, unsigned active)
{
    struct port_silence *silence = &host->silence;
    struct port_device *device = &host->devices[active];
    bool hears = atomic_exchange(&device->reset.has_heard, false);
    if (++silence->sound_looks >= FORGET_LOOKS)
        silence->doublings = silence->sound_looks = 0;
    if (active != silence->device || !atomic_load(&device->up)) {
        silence->device = active; /* a new link may not forward yet */
        silence->has_heard = false;
        silence->looks = 0;
    } else if (hears) {
        silence->has_heard = true;
        silence->is_on_trial = false;
        silence->looks = 0;
    } else if ((silence->has_heard || silence->is_on_trial) &&
               ++silence->looks >= SILENT_LOOKS << silence->doublings) {
        silence_end(host, device);
    }
}

void port_silence_look(struct leat_port *port)
{
    struct port_lane *lane = &port->lanes[port->active];
    if (lane->has_heard)
        atomic_store(&lane->device->reset.has_heard, true);
    for (unsigned i = 0; i < port->device_count; i++)
        port->lanes[i].has_heard = false;
    if (port->worker == 0)
        silence_check(port->host, port->active);
}
