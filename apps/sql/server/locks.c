/* SPDX-License-Identifier: Apache-2.0
 *
 * A session's named locks, and GET_LOCK, RELEASE_LOCK and IS_FREE_LOCK. A lock lies in the log of a
 * database, so it holds across gateways. It ends after --timeout-ms unless its gateway renews it.
 */
#include <stdlib.h>

#include "server/session.h"

#define RETRY_NS         (50 * NS_PER_MS)
#define WAIT_SECONDS_MAX 1e9

struct held_lock {
    struct held_lock *next;
    struct database *database; /* with a reference */
    uint64_t name, owner;
    uint64_t count; /* of GET_LOCK calls; 0: it is being asked for */
    uint64_t renewed_ns;
    uint64_t end_ns;       /* in log time */
    uint64_t confirmed_ns; /* renewed_ns when end_ns last changed */
};

static uint32_t send_claim(const struct held_lock *lock, enum claim_kind kind)
{
    return claims_send_lock(&lock->database->claims, lock->database->service, kind, lock->name,
                            lock->owner);
}

/* Returns whether the claim was applied. */
static bool claim(const struct held_lock *lock, enum claim_kind kind)
{
    uint32_t ticket = send_claim(lock, kind);
    return ticket && queue_wait(&lock->database->claims.lockers, ticket, FIBER_FOREVER) == WAKE_OK;
}

static uint64_t owner_of(const struct held_lock *lock)
{
    return claims_lock_owner(&lock->database->claims, lock->name);
}

static void forget(struct held_lock **link)
{
    struct held_lock *lock = *link;
    *link = lock->next;
    lock->database->references--;
    free(lock);
}

static void add(struct session *session, struct held_lock **link, struct database *database,
                uint64_t name)
{
    *link = memory_zeroed(sizeof(**link));
    **link = (struct held_lock){.database = database,
                                .name = name,
                                .owner = claims_owner_of(&database->claims, session->id)};
    database->references++;
}

static struct value unavailable(struct fault *fault)
{
    fault_set(fault, ER_UNAVAILABLE, "Named locks are unavailable: this node has no majority");
    return value_text(NULL);
}

/* Returns false if the connection has closed. */
static bool pause_for(struct session *session, const struct held_lock *lock)
{
    struct wait *wait = &session->statement.wait;
    struct queue nobody = {0};
    wait->blocker = claims_connection_of(owner_of(lock));
    wait->awaited = AWAITS_NAME;
    enum wake reason = queue_wait(&nobody, 0, clock_ns() + RETRY_NS);
    wait->awaited = AWAITS_NOTHING;
    return reason != WAKE_CANCELED;
}

static struct value acquire(struct session *session, struct held_lock *lock, double seconds,
                            struct fault *fault)
{
    uint64_t deadline_ns =
        clock_ns() +
        (uint64_t)((seconds < 0 || seconds > WAIT_SECONDS_MAX ? WAIT_SECONDS_MAX : seconds) * 1e9);
    for (;;) {
        lock->renewed_ns = lock->confirmed_ns = clock_ns();
        if (!claim(lock, CLAIM_LOCK)) {
            send_claim(lock, CLAIM_UNLOCK);
            return unavailable(fault);
        }
        if (owner_of(lock) == lock->owner)
            return value_integer((int64_t)++lock->count);
        /* Only a claim finds out that the owner's time has ended. */
        uint64_t again_ns =
            lock->renewed_ns + lock->database->claims.timeout_ns / RENEWALS_PER_TIMEOUT;
        do {
            if (clock_ns() >= waits_limit(session, FIBER_FOREVER)) {
                fault_set(fault, ER_TIMEOUT, "GET_LOCK waited beyond the max_execution_time");
                return value_text(NULL);
            }
            if (clock_ns() >= deadline_ns || session->statement.is_killed ||
                !pause_for(session, lock))
                return value_integer(0);
        } while (owner_of(lock) && clock_ns() < again_ns);
    }
}

static struct value act(struct session *session, enum lock_action action, struct held_lock *lock,
                        double seconds, struct fault *fault)
{
    if (lock->count > 0 && (action != LOCK_RELEASE || lock->count > 1)) {
        lock->count += (uint64_t)((action == LOCK_GET) - (action == LOCK_RELEASE));
        return value_integer(action != LOCK_IS_FREE);
    }
    if (action == LOCK_GET)
        return acquire(session, lock, seconds, fault);
    bool was_mine = lock->count > 0;
    lock->count = 0;
    if (!claim(lock, CLAIM_UNLOCK)) /* for another's lock it only brings the state up to date */
        return unavailable(fault);
    if (action == LOCK_IS_FREE || was_mine)
        return value_integer(was_mine || !owner_of(lock));
    return owner_of(lock) ? value_integer(0) : value_text(NULL);
}

static void find_database(struct session *session)
{
    struct statement *statement = &session->statement;
    if (!statement->default_database)
        parser_fail(&statement->parser, ER_NO_DATABASE,
                    "No database selected: a named lock belongs to the default database");
    *(struct database **)statement->work =
        catalog_find(session, statement->default_database, LEAT_MAY_APPEND);
}

struct value locks_act(void *context, enum lock_action action, const struct value *name,
                       double seconds, struct fault *fault)
{
    struct session *session = context;
    struct database *database = NULL;
    void *work = session->statement.work;
    session->statement.work = &database;
    bool is_found = statement_try(session, find_database);
    session->statement.work = work;
    if (!is_found) {
        *fault = session->statement.parser.fault;
        return value_text(NULL);
    }
    uint64_t hash = hash_name(0, *name) | (READ_LOCK_LAST + 1);
    struct held_lock **link = &session->locks;
    while (*link &&
           ((*link)->name != hash || ((*link)->database != database && action == LOCK_GET)))
        link = &(*link)->next;
    if (!*link)
        add(session, link, database, hash);
    struct value result = act(session, action, *link, seconds, fault);
    if ((*link)->count == 0)
        forget(link);
    return result;
}

bool locks_try(struct session *session, struct database *database, uint64_t name)
{
    struct held_lock **link = &session->locks;
    struct fault ignored;
    while (*link && (*link)->name != name)
        link = &(*link)->next;
    if (!*link)
        add(session, link, database, name);
    act(session, LOCK_GET, *link, 0, &ignored);
    bool is_taken = (*link)->count > 0;
    if (!is_taken)
        forget(link);
    return is_taken;
}

void locks_release(struct session *session, uint64_t last)
{
    for (struct held_lock **link = &session->locks; *link;) {
        if ((*link)->name > last) {
            link = &(*link)->next;
            continue;
        }
        send_claim(*link, CLAIM_UNLOCK);
        forget(link);
    }
}

bool locks_are_held(const struct session *session)
{
    for (const struct held_lock *lock = session->locks; lock; lock = lock->next)
        if (owner_of(lock) != lock->owner)
            return false;
    return true;
}

bool locks_are_in_doubt(const struct session *session)
{
    for (const struct held_lock *lock = session->locks; lock; lock = lock->next) {
        uint64_t timeout_ns = lock->database->claims.timeout_ns;
        if (lock->database->error != LEAT_ENOLOG &&
            clock_ns() - lock->confirmed_ns > timeout_ns - timeout_ns / RENEWALS_PER_TIMEOUT)
            return true;
    }
    return false;
}

void locks_renew(uint64_t now_ns)
{
    for (struct session *session = sessions; session; session = session->next) {
        for (struct held_lock *lock = session->locks; lock; lock = lock->next) {
            int error = lock->database->error;
            session->has_lost_lock |= lock->count > 0 && error && error != LEAT_ENOLOG;
            if (lock->count == 0 || !lock->database->service || lock->database->is_restoring)
                continue;
            session->has_lost_lock |= owner_of(lock) != lock->owner;
            uint64_t end_ns = claims_lock_end(&lock->database->claims, lock->name);
            if (end_ns != lock->end_ns)
                lock->confirmed_ns = lock->renewed_ns;
            lock->end_ns = end_ns;
            if (session->has_lost_lock ||
                now_ns - lock->renewed_ns <
                    lock->database->claims.timeout_ns / RENEWALS_PER_TIMEOUT)
                continue;
            lock->renewed_ns = now_ns;
            send_claim(lock, CLAIM_LOCK);
        }
    }
}
