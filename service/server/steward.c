/* SPDX-License-Identifier: Apache-2.0
 *
 * The steward's thread. See steward.h. Tests: tests/apps/service/.
 */
#include "server/steward.h"

#include <sys/eventfd.h>
#include <unistd.h>

#define ROUND_NS   (25 * MILLISECOND)
#define STEP_NS    (2 * SECOND)
#define TRIM_NS    (5 * SECOND)
#define RING_BYTES (2u << 20)

static bool is_within_jump(const struct amendments *amendments, uint64_t offset, uint64_t *ret_end)
{
    for (uint64_t i = 0; i < amendments->count; i++) {
        const struct amendment *jump = &amendments->items[i];
        if (jump->kind == AMEND_JUMP && jump->offset <= offset && offset < jump->value) {
            *ret_end = jump->value;
            return true;
        }
    }
    return false;
}

/* Measures the lag, and notices a log that a forced recovery has cut below this process. */
static int survey(struct steward *steward)
{
    struct store *store = &steward->store;
    uint64_t output_end, command_end, needed_offset, now_ns = system_now_ns();
    steward->survey_ns = now_ns + MEMBER_BEAT_NS;
    int rc = store_end(store, STORE_OUT, &output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &command_end);
    if (rc != LEAT_OK)
        return rc;
    steward->orders.output_end = output_end;
    steward->orders.command_end = command_end;
    if (atomic_load(&steward->offset) >= steward->lag_offset) {
        steward->lag_offset = command_end;
        steward->lag_since_ns = now_ns;
    }
    steward->member.lag_ns = now_ns - steward->lag_since_ns;
    if (is_within_jump(&store->control.amendments, output_end, &needed_offset))
        fault_of_lost_output(&steward->unsaid, output_end, needed_offset);
    else if (command_end < steward->standing.progress.offset ||
             output_end < steward->standing.confirmed_offset)
        steward_unload(steward);
    return LEAT_OK;
}

static int steward_round(struct steward *steward)
{
    const struct control *control = &steward->store.control;
    const struct standing *standing = &steward->standing;
    int rc = steward_attend(steward);
    if (rc != LEAT_OK || steward->unsaid.kind != FAULT_NONE || control->halt.kind != FAULT_NONE)
        return rc;
    if (standing->fault.kind == FAULT_RESTORE)
        steward->unusable[steward->unusable_count++ % CONTROL_SNAPSHOTS] = steward->base.id;
    if (control->epoch != steward->epoch || standing->wants_load) {
        steward->epoch = control->epoch;
        steward_unload(steward);
    }
    if (!steward->orders.has_base)
        return steward_load(steward);
    if (system_now_ns() >= steward->survey_ns &&
        store_error_is_final(&steward->store, rc = survey(steward)))
        return rc;
    rc = steward_take(steward);
    if (steward->member.role != LEAT_SERVER_LOADING && standing->role != LEAT_SERVER_LOADING &&
        system_now_ns() >= steward->trim_ns) {
        steward->trim_ns = system_now_ns() + TRIM_NS;
        (void)store_trim(&steward->store); /* every process tries again */
    }
    return rc;
}

static void *steward_run(void *context)
{
    struct steward *steward = context;
    struct store *store = &steward->store;
    while (!atomic_load(&steward->is_closing) && steward->orders.error == LEAT_OK) {
        store->why[0] = 0;
        int rc = steward_round(steward);
        if (store_error_is_final(store, rc)) {
            steward->orders.error = rc == LEAT_EDELETED ? LEAT_ENOLOG : rc;
            fault_write(&steward->orders.halt, FAULT_NONE, 0, "%s", store_why(store, rc));
        }
        steward_exchange(steward);
        system_sleep(-1, steward->wake, ROUND_NS);
    }
    atomic_store(&steward->is_closing, true);
    steward_exchange(steward);
    if (leat_state(store->client, LEAT_STATE_ATTACHED))
        (void)steward_report(steward);
    return NULL;
}

int steward_open(struct steward *steward, struct leat_server *server,
                 const struct leat_server_options *options)
{
    struct store *store = &steward->store;
    const struct leat_options attach = {.socket = options->socket, .ring_bytes = RING_BYTES};
    pthread_mutex_init(&steward->lock, NULL);
    steward->base_file = steward->taken.file = -1;
    steward->program_wake = server->wake;
    steward->orders.generation = 1;
    steward->member = (struct member){.id = system_random_id(),
                                      .version_max = server->first.version_max,
                                      .pid = (uint32_t)getpid(),
                                      .takes_snapshots = server->has_snapshots};
    (void)gethostname(steward->member.host, sizeof(steward->member.host) - 1);
    steward->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = steward->wake >= 0 ? store_open(store, &attach, options->name, STEP_NS) : LEAT_ESYSTEM;
    if (rc == LEAT_OK && !store_error_is_final(store, rc = steward_report(steward)))
        rc = system_thread(&steward->thread, steward_run, steward); /* it waits for a quorum */
    if (rc == LEAT_EACCESS)
        store_explain(store, rc, "this user may not serve '%s': see 'leat service allow'",
                      store->name);
    if (rc != LEAT_OK)
        return server_explain(server, rc, store_why(store, rc));
    steward->pid = getpid();
    return LEAT_OK;
}

void steward_close(struct steward *steward)
{
    if (steward->pid == getpid()) {
        atomic_store(&steward->is_closing, true);
        system_signal(steward->wake);
        pthread_join(steward->thread, NULL);
        steward_unload(steward);
    } else if (steward->pid != 0) {
        return; /* after fork(), the thread's state may be half changed */
    }
    steward->pid = 0;
    store_close(&steward->store);
    if (steward->wake >= 0)
        close(steward->wake);
    steward->wake = -1;
}
