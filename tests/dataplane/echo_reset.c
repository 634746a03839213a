/* SPDX-License-Identifier: Apache-2.0
 *
 * Raises the event by which a driver reports a reset. No card that QEMU emulates raises it.
 */
#include <pthread.h>
#include <signal.h>

#include "port_dpdk.h"
#include "port_echo.h"

/* Of DPDK's interface for drivers, whose header distributions do not install. */
struct rte_eth_dev *rte_eth_dev_allocated(const char *name);
int rte_eth_dev_callback_process(struct rte_eth_dev *device, enum rte_eth_event_type event,
                                 void *result);

static sigset_t reset_signals;

static void *reset_wait(void *unused)
{
    char name[RTE_ETH_NAME_MAX_LEN];
    int number;
    while (sigwait(&reset_signals, &number) == 0 && rte_eth_dev_get_name_by_port(0, name) == 0)
        rte_eth_dev_callback_process(rte_eth_dev_allocated(name), RTE_ETH_EVENT_INTR_RESET, NULL);
    return unused;
}

bool echo_reset_on_signal(void)
{
    pthread_t thread;
    sigemptyset(&reset_signals);
    sigaddset(&reset_signals, SIGUSR1);
    return pthread_sigmask(SIG_BLOCK, &reset_signals, NULL) == 0 &&
           pthread_create(&thread, NULL, reset_wait, NULL) == 0 && pthread_detach(thread) == 0;
}
