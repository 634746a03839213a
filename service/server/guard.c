/* SPDX-License-Identifier: Apache-2.0
 *
 * See guard.h. Tests: tests/apps/service/test_service_containment.py.
 */
#include "server/guard.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "server/agent.h"

static _Atomic(struct agent *) guarded, terminated;

static void terminate(void)
{
    (void)signal(SIGTERM, SIG_DFL);
    (void)kill(getpid(), SIGTERM);
}

/* A child that the program has forked has no agent. */
static void on_term(int number)
{
    struct agent *agent = atomic_load(&guarded);
    int error = errno;
    (void)number;
    if (agent && agent->pid == getpid()) {
        atomic_store(&terminated, agent);
        atomic_store(&agent->is_closing, true);
        system_signal(agent->wake);
    } else {
        terminate();
    }
    errno = error;
}

void guard_begin(struct agent *agent)
{
    struct sigaction before;
    struct agent *none = NULL;
    if (sigaction(SIGTERM, NULL, &before) == 0 && before.sa_handler == SIG_DFL &&
        atomic_compare_exchange_strong(&guarded, &none, agent))
        (void)sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_term, .sa_flags = SA_RESTART},
                        NULL);
}

void guard_end(struct agent *agent)
{
    struct sigaction now;
    if (atomic_load(&guarded) != agent)
        return;
    if (sigaction(SIGTERM, NULL, &now) == 0 && now.sa_handler == on_term)
        (void)signal(SIGTERM, SIG_DFL);
    atomic_store(&guarded, NULL);
    if (atomic_load(&terminated) == agent) { /* the agent may have ended before the signal came */
        agent_close(agent);
        terminate();
    }
}

void guard_finish(const struct agent *agent)
{
    if (atomic_load(&terminated) == agent)
        terminate();
}
