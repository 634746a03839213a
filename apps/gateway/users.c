/* SPDX-License-Identifier: Apache-2.0
 *
 * The users of all gateways of a cluster: a state machine over a private log. The log is small, so
 * it has no snapshots. A slot's version changes with its user, which ends that user's logins.
 */
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gateway_private.h"

#define USERS_LIMIT_BYTES   (16u << 20)
#define USERS_SEGMENT_BYTES (2u << 20)
#define USERS_OPEN_TRIES    6
#define WAITING             1

struct change {
    void (*done)(void *user, int error);
    void *user;
};

static struct user users[USERS_MAX];
static unsigned count;
static bool is_required;
static uint8_t secret[GATEWAY_SIGNATURE_BYTES]; /* a digest of all records, with their salts */
static struct leat_service *service;
static bool is_announced;

unsigned users_count(void)
{
    return count;
}

bool users_are_required(void)
{
    return is_required;
}

struct user *users_at(uint32_t slot)
{
    return &users[slot];
}

struct user *users_find(const char *name, uint32_t *ret_slot)
{
    for (uint32_t slot = 0; slot < USERS_MAX; slot++) {
        if (users[slot].version != 0 && strcmp(users[slot].record.name, name) == 0) {
            *ret_slot = slot;
            return &users[slot];
        }
    }
    return NULL;
}

bool user_hash(const struct user_record *record, const void *password, size_t password_bytes,
               uint8_t *ret_hash)
{
    return PKCS5_PBKDF2_HMAC(password, (int)password_bytes, record->salt, sizeof(record->salt),
                             (int)record->iterations, EVP_sha256(), USER_HASH_BYTES, ret_hash) == 1;
}

bool gateway_sign(const void *data, size_t length, uint8_t *ret_signature)
{
    return HMAC(EVP_sha256(), secret, sizeof(secret), data, length, ret_signature, NULL) != NULL;
}

static int change_apply(const struct user_record *record, uint64_t version)
{
    uint32_t slot = 0;
    struct user *user = users_find(record->name, &slot);
    if (record->kind == USER_REMOVE && !record->name[0]) {
        is_required = count > 0;
        return is_required ? LEAT_EEXISTS : LEAT_OK;
    }
    if (record->kind == USER_REMOVE) {
        if (!user)
            return LEAT_ENOTFOUND;
        *user = (struct user){0};
        count--;
        return LEAT_OK;
    }
    if (!user) {
        if (count == USERS_MAX)
            return LEAT_EQUOTA;
        while (users[slot].version != 0)
            slot++;
        count++;
    }
    is_required = true;
    users[slot] = (struct user){.record = *record, .version = version};
    return LEAT_OK;
}

static int change_begin(const struct user_record *record, struct change given)
{
    struct change *change = malloc(sizeof(*change));
    if (!change)
        return LEAT_ENOMEM;
    *change = given;
    int rc = leat_service_append(service, record, sizeof(*record), change);
    if (rc != LEAT_OK)
        free(change);
    return rc;
}

static void change_end(void *context, void *user, int error)
{
    struct change *change = user;
    (void)context;
    if (change)
        change->done(change->user, error);
    free(change);
}

static int users_apply(void *context, const struct leat_command *command)
{
    struct user_record record;
    uint8_t digest[sizeof(secret)];
    if (command->length != sizeof(record))
        return LEAT_EVERSION;
    memcpy(&record, command->data, sizeof(record));
    if (record.kind == USER_ANNOUNCE || record.kind == USER_ANNOUNCE_06) {
        is_announced |= record.kind == USER_ANNOUNCE_06;
        change_end(context, command->user, LEAT_OK);
        return LEAT_OK;
    }
    if (record.kind != USER_SET && record.kind != USER_REMOVE)
        return LEAT_EVERSION;
    if (!gateway_sign(&record, sizeof(record), digest))
        return LEAT_ESYSTEM;
    memcpy(secret, digest, sizeof(secret));
    gateway_counters.rights_changes++;
    record.name[GATEWAY_NAME_BYTES - 1] = 0;
    change_end(context, command->user, change_apply(&record, command->offset + 1));
    return LEAT_OK;
}

static void outcome_set(void *user, int error)
{
    *(int *)user = error;
}

/* An empty table would admit anyone, so a log that was trimmed stops the gateway. */
static int users_refuse_restore(void *context)
{
    (void)context;
    return LEAT_ETRIMMED;
}

static int users_refuse_bytes(void *context, const void *data, size_t length)
{
    (void)data, (void)length;
    return users_refuse_restore(context);
}

static void users_stopped(void *context, int error)
{
    (void)context;
    gateway_fail("cannot follow the log " USERS_LOG ": %s", leat_error_text(error));
}

/* `outcome` belongs to an append or a read, which ends within its timeout. */
static int outcome_await(struct leat_host *host, const int *outcome)
{
    for (;;) {
        int wait_ms = leat_host_step(host);
        if (*outcome != WAITING)
            return *outcome;
        (void)poll(&(struct pollfd){.fd = leat_host_fd(host), .events = POLLIN}, 1, wait_ms);
    }
}

int gateway_users_read(void (*done)(void *user, int error), void *user)
{
    return leat_service_read(service, done, user);
}

bool gateway_is_announced(void)
{
    return is_announced;
}

int gateway_announce(void (*done)(void *user, int error), void *user)
{
    return change_begin(&(struct user_record){.kind = USER_ANNOUNCE_06},
                        (struct change){done, user});
}

int users_change(struct leat_host *host, const struct user_record *record)
{
    static int outcome;
    outcome = WAITING;
    int rc = change_begin(record, (struct change){outcome_set, &outcome});
    return rc != LEAT_OK ? rc : outcome_await(host, &outcome);
}

int users_refresh(struct leat_host *host)
{
    static int outcome;
    outcome = WAITING;
    int rc = gateway_users_read(outcome_set, &outcome);
    return rc != LEAT_OK ? rc : outcome_await(host, &outcome);
}

int users_open(struct leat_host *host)
{
    static const struct leat_machine machine = {.apply = users_apply,
                                                .failed = change_end,
                                                .restore_begin = users_refuse_restore,
                                                .restore_write = users_refuse_bytes,
                                                .restore_end = users_refuse_restore,
                                                .stopped = users_stopped};
    struct leat_log_entry log = {.name = USERS_LOG,
                                 .segment_bytes = USERS_SEGMENT_BYTES,
                                 .retention_bytes = gateway_log_limit() ? USERS_LIMIT_BYTES : 0};
    int rc = logs_ensure(&log, &log);
    if (rc != LEAT_OK)
        return rc;
    if (!logs_is_operator(log.owner_uid) && log.owner_uid != geteuid()) {
        gateway_say("the log " USERS_LOG " belongs to user %u, but must belong to root, the "
                    "node's user or this user; run as its owner, or delete it",
                    log.owner_uid);
        return LEAT_EPERM;
    }
    rc = gateway_service_open(host, log.name,
                              &(struct leat_service_options){.log = log.log, .machine = &machine},
                              &service);
    for (int i = 0; rc == LEAT_OK || (rc == LEAT_EDEADLINE && i < USERS_OPEN_TRIES); i++) {
        if ((rc = users_refresh(host)) == LEAT_OK)
            return LEAT_OK;
    }
    gateway_say("cannot read the log " USERS_LOG ": %s", leat_error_text(rc));
    return rc;
}
