/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns to write and named locks. docs/internals/sql.md describes the protocol.
 */
#include "replica/claims.h"

#include <assert.h>
#include <string.h>

#define TURN_NS        (10 * NS_PER_MS) /* after which a busy gateway lets a waiting one write */
#define SILENT_ROUNDS  3u
#define SILENCE_NS_MIN (100 * NS_PER_MS)

/* A holder that has been silent for so long loses its turn. */
static uint64_t silence_ns(const struct claims *claims)
{
    return claims->timeout_ns / 20 > SILENCE_NS_MIN ? claims->timeout_ns / 20 : SILENCE_NS_MIN;
}

static unsigned find_waiting(const struct claims *claims, uint64_t gateway)
{
    unsigned i = 0;
    while (i < claims->waiting_count && claims->waiting[i] != gateway)
        i++;
    return i;
}

void claims_hear(struct claims *claims)
{
    claims->heard_ns = clock_ns();
    claims->silent_rounds = 0;
}

static void give_turn(struct claims *claims, uint64_t gateway)
{
    unsigned i = find_waiting(claims, gateway);
    claims_hear(claims);
    if (gateway == claims->holder)
        return;
    if (i < claims->waiting_count)
        memmove(&claims->waiting[i], &claims->waiting[i + 1],
                (--claims->waiting_count - i) * sizeof(gateway));
    claims->holder = gateway;
    claims->is_closing = false;
    claims->busy_ns = claims->writer = 0;
    claims->began_ns = claims->passed_ns = claims->announced_ns = 0;
    if (gateway == claims->me)
        claims->asked_ns = 0;
}

static void apply_want(struct claims *claims, const struct claim *claim)
{
    uint64_t gateway = claim->subject, now_ns = clock_ns();
    if (now_ns - claims->wanted_ns > claims->timeout_ns)
        claims_hear(claims); /* the holder may have stopped answering */
    claims->wanted_ns = now_ns;
    if (gateway != claims->me && !claim->is_modest)
        claims->insisted_ns = now_ns;
    if (gateway == claims->me) {
        claims->is_asking = false;
        claims->silent_rounds++;
    }
    if (!claims->holder) {
        give_turn(claims, gateway);
    } else if (gateway != claims->holder &&
               find_waiting(claims, gateway) == claims->waiting_count &&
               claims->waiting_count < WAITING_GATEWAYS_MAX) {
        claims->waiting[claims->waiting_count++] = gateway;
        if (gateway == claims->me)
            claims_hear(claims); /* the holder had no reason to speak before */
    }
}

static void apply_pass(struct claims *claims, const struct claim *claim)
{
    give_turn(claims, claim->subject);
    if (claim->subject != claim->object)
        return;
    claims->busy_ns = claims->heard_ns;
    claims->writer = (uint32_t)claim->writer;
}

static void apply_lock(struct claims *claims, const struct claim *claim, uint64_t now_ns)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < claims->lock_count; i++) {
        const struct named_lock *lock = &claims->locks[i];
        if (lock->end_ns > now_ns && (lock->name != claim->object || lock->owner != claim->subject))
            claims->locks[kept++] = *lock;
    }
    claims->lock_count = kept;
    if (claim->kind == CLAIM_LOCK && kept < LOCKS_MAX && !claims_lock_owner(claims, claim->object))
        claims->locks[claims->lock_count++] =
            (struct named_lock){claim->object, claim->subject, now_ns + claim->duration_ns};
    queue_wake(&claims->blocked, UINT64_MAX, WAKE_OK);
}

void claims_apply(struct claims *claims, const struct claim *claim,
                  const struct leat_command *command)
{
    if (claim->kind == CLAIM_WANT)
        apply_want(claims, claim);
    else if (claim->kind != CLAIM_PASS)
        apply_lock(claims, claim, command->time_ns);
    else if (claim->object == claims->holder)
        apply_pass(claims, claim);
    if (command->user)
        queue_wake(&claims->lockers, (uintptr_t)command->user, WAKE_OK);
}

/* ---- sending ---- */

static int send_claim(struct claims *claims, struct leat_service *service, struct claim claim)
{
    claim.magic = CLAIM_MAGIC;
    claims->tickets = claims->tickets % TICKET_MAX + 1;
    return leat_service_append(service, &claim, sizeof(claim), (void *)(uintptr_t)claims->tickets);
}

/* The holder's part, while other gateways wait. */
static int end_turn(struct claims *claims, struct leat_service *service, struct demand demand,
                    uint64_t now_ns)
{
    struct claim pass = {.kind = CLAIM_PASS, .subject = claims->me, .object = claims->me};
    claims->is_closing |=
        !demand.has_waiters || (claims->began_ns && now_ns - claims->began_ns >= TURN_NS);
    if (claims->is_closing && !demand.is_writing) {
        if (claims->passed_ns && now_ns - claims->passed_ns < silence_ns(claims))
            return 0;
        claims->passed_ns = now_ns;
        pass.subject = claims->waiting[0];
        return send_claim(claims, service, pass);
    }
    /* Passing the turn to itself shows that the gateway is alive. */
    if (!claims->announced_ns)
        claims->announced_ns = now_ns;
    if (now_ns - claims->announced_ns < silence_ns(claims) / 5 ||
        now_ns > claims->wanted_ns + 2 * claims->timeout_ns) /* the others have given up */
        return 0;
    pass.writer = demand.writer;
    claims->announced_ns = now_ns;
    return send_claim(claims, service, pass);
}

int claims_flush(struct claims *claims, struct leat_service *service, struct demand demand,
                 uint64_t now_ns)
{
    bool is_mine = claims->holder == claims->me;
    int error = is_mine && claims->waiting_count ? end_turn(claims, service, demand, now_ns) : 0;
    if (error || !demand.has_waiters || (is_mine && !claims->passed_ns))
        return error;
    /* Repeated requests show that the log works, and so that the holder could have spoken. They
     * also reach a holder that has loaded a snapshot since the first. */
    if (claims->silent_rounds >= SILENT_ROUNDS && now_ns >= claims->heard_ns + silence_ns(claims)) {
        claims_hear(claims);
        return send_claim(
            claims, service,
            (struct claim){.kind = CLAIM_PASS, .subject = claims->me, .object = claims->holder});
    }
    if (claims->asked_ns &&
        now_ns - claims->asked_ns <
            (claims->is_asking ? claims->timeout_ns : silence_ns(claims) / (SILENT_ROUNDS + 1)))
        return 0;
    claims->asked_ns = now_ns;
    claims->is_asking = true;
    return send_claim(
        claims, service,
        (struct claim){.kind = CLAIM_WANT, .subject = claims->me, .is_modest = !demand.insists});
}

bool claims_admit_writer(const struct claims *claims)
{
    return claims->holder == claims->me && !claims->is_closing;
}

/* ---- snapshots ---- */

void claims_save(const struct claims *claims, struct gateway_buffer *out)
{
    struct claim claim = {CLAIM_MAGIC, CLAIM_PASS, .subject = claims->holder};
    buffer_add(out, &claim, claims->holder ? sizeof(claim) : 0);
    for (const struct named_lock *lock = claims->locks; lock < claims->locks + claims->lock_count;
         lock++) {
        claim = (struct claim){CLAIM_MAGIC, CLAIM_LOCK, lock->owner, lock->name, {lock->end_ns}};
        buffer_add(out, &claim, sizeof(claim));
    }
}

void claims_clear(struct claims *claims)
{
    give_turn(claims, 0);
    claims->lock_count = claims->waiting_count = 0;
    claims->asked_ns = 0;
}

void claims_restore(struct claims *claims, const struct claim *claim)
{
    claims_apply(claims, claim, &(struct leat_command){0});
}

/* ---- named locks ---- */

uint64_t claims_lock_owner(const struct claims *claims, uint64_t name)
{
    for (unsigned i = 0; i < claims->lock_count; i++)
        if (claims->locks[i].name == name)
            return claims->locks[i].owner;
    return 0;
}

uint64_t claims_lock_end(const struct claims *claims, uint64_t name)
{
    for (unsigned i = 0; i < claims->lock_count; i++)
        if (claims->locks[i].name == name)
            return claims->locks[i].end_ns;
    return 0;
}

uint64_t claims_owner_of(const struct claims *claims, uint32_t connection)
{
    assert(connection <= INT32_MAX);
    return (claims->me | 1) << 32 | connection << 1;
}

uint32_t claims_connection_of(uint64_t owner)
{
    return owner & 1 ? 0 : (uint32_t)owner >> 1;
}

uint64_t claims_lock_out(const struct claims *claims, uint32_t connection, uint64_t first,
                         uint64_t last)
{
    for (const struct named_lock *lock = claims->locks; lock < claims->locks + claims->lock_count;
         lock++)
        if (lock->name >= first && lock->name <= last &&
            lock->owner != claims_owner_of(claims, connection))
            return lock->owner;
    return 0;
}

uint32_t claims_send_lock(struct claims *claims, struct leat_service *service, enum claim_kind kind,
                          uint64_t name, uint64_t owner)
{
    struct claim claim = {
        .kind = kind, .subject = owner, .object = name, .duration_ns = claims->timeout_ns};
    return service && send_claim(claims, service, claim) == 0 ? claims->tickets : 0;
}
