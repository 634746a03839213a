/* SPDX-License-Identifier: Apache-2.0
 *
 * Users of a service's commands and output (streams_private.h). Every record has a forged tag, and
 * its session field says who wrote it and how. So each reader knows the right stamp, and whether
 * the record may be there at all.
 */
#include <stdio.h>
#include <string.h>

#include "base/layout/run.h"
#include "client/catalogue.h"
#include "guests.h"
#include "leat/owner.h"
#include "leat/txn.h"
#include "streams_private.h"

#define OWNER_UID   GUEST_UID /* has a grant to administer; STRANGER_UID may only append and trim */
#define FORGED      0x5au
#define BURST       12u
#define LARGE_BYTES 20000u /* it is forwarded in pieces */

enum form { FORM_TAGGED, FORM_OTHER_HEADER, FORM_UNKEYED, FORM_RUN = 4, FORM_SHORT_RUN };

struct record {
    uint32_t prefix[3], lengths[2];
    char name[4];
    uint8_t kind, flags;
    int16_t error;
    uint32_t user;
    uint32_t writer, form;
    uint64_t id;
};

struct user {
    struct leat_client *client;
    const char *socket;
    uint32_t uid, log;
    bool is_output;
};

static const char *const names[] = {"service.in", "service.out"};

static bool is_allowed(bool is_output, uint32_t uid, uint64_t form)
{
    return form != FORM_SHORT_RUN &&
           (!is_output || (uid != STRANGER_UID && (form == FORM_TAGGED || form == FORM_RUN)));
}

/* ---- writing ---- */

static void record_put(const struct user *user, enum form form, void *to, size_t bytes)
{
    uint32_t deadline_bytes = bytes >= sizeof(struct record) + 8 && stream_any(2) == 0 ? 8 : 0;
    const struct record record = {.prefix = {sizeof(record) + deadline_bytes, 1u << 16, 0},
                                  .lengths = {4, 24 + deadline_bytes},
                                  .name = {form == FORM_OTHER_HEADER ? 'm' : 'l', 'e', 'a', 't'},
                                  .flags = FORGED,
                                  .user = FORGED,
                                  .writer = user->uid,
                                  .form = form};
    memset(to, 1, bytes);
    memcpy(to, &record, sizeof(record));
}

static size_t size_draw(bool may_be_large)
{
    return sizeof(struct record) +
           stream_any(may_be_large && stream_any(8) == 0 ? LARGE_BYTES : 40);
}

static enum form form_draw(bool is_keyed)
{
    return !is_keyed ? FORM_UNKEYED : stream_any(6) == 0 ? FORM_OTHER_HEADER : FORM_TAGGED;
}

/* The append's `user` is FORM_TAGGED if all its records have that form. */
static int append_start(const struct user *user)
{
    bool is_keyed = stream_any(8) != 0;
    enum leat_ack ack = LEAT_ACK_DURABLE | (is_keyed ? LEAT_STORED : 0);
    enum form form = form_draw(is_keyed);
    size_t bytes = size_draw(true);
    uint64_t forms = 0;
    void *to;
    if (stream_any(4) != 0) {
        int rc = leat_claim(user->client, user->log, bytes, &to);
        if (rc != LEAT_OK)
            return rc;
        record_put(user, form, to, bytes);
        return leat_publish(user->client, ack, STREAM_CALL_NS, form, NULL);
    }
    int rc = leat_batch_begin(user->client, user->log, 8, bytes + 1024);
    for (uint64_t left = 1 + stream_any(8); left > 0 && rc == LEAT_OK; left--) {
        rc = leat_batch_reserve(user->client, bytes, &to);
        if (rc == LEAT_OK)
            record_put(user, form, to, bytes);
        forms |= form;
        form = form_draw(is_keyed);
        bytes = size_draw(false);
    }
    return rc == LEAT_OK ? leat_batch_commit(user->client, ack, STREAM_CALL_NS, forms, NULL) : rc;
}

/* Its records are numbered from 1, and its head is forged. A short one names too many. */
static int run_start(const struct user *user)
{
    static const uint8_t value[40];
    uint8_t room[LARGE_BYTES];
    uint64_t form = stream_any(8) == 0 ? FORM_SHORT_RUN : FORM_RUN;
    struct leat_run_writer writer = leat_run_begin(room, sizeof(room));
    struct leat_run_record record = {.tag.session = form << 32 | user->uid, .value = value};
    for (uint64_t left = 1 + stream_any(stream_any(8) == 0 ? 700 : 8); left > 0; left--) {
        record.tag.number = writer.count + 1;
        record.value_bytes = record.tag.number % sizeof(value);
        (void)leat_run_add(&writer, LEAT_RUN_OF_COMMANDS, &record);
    }
    size_t bytes = leat_run_end(&writer, LEAT_RUN_OF_COMMANDS);
    struct leat_run_head head = leat_run_head_of(
        stream_any(2) ? LEAT_RUN_OF_COMMANDS : LEAT_RUN_OF_OUTPUT,
        form == FORM_RUN ? writer.count : (uint32_t)(bytes / sizeof(struct leat_run_entry)));
    head.user = head.flags = FORGED;
    memcpy(room, &head, sizeof(head));
    int rc = leat_batch_begin(user->client, user->log, 1, bytes);
    if (rc == LEAT_OK)
        rc = leat_batch_add(user->client, room, bytes);
    if (rc == LEAT_OK)
        rc = leat_batch_commit(user->client, LEAT_ACK_DURABLE | LEAT_STORED | LEAT_STORED_RUN,
                               STREAM_CALL_NS, form, NULL);
    return rc;
}

static bool burst_append(const struct user *user)
{
    struct leat_result result;
    uint64_t count = 1 + stream_any(BURST);
    for (uint64_t i = 0; i < count; i++) {
        if ((stream_any(5) == 0 ? run_start(user) : append_start(user)) != LEAT_OK)
            return false;
    }
    for (; count > 0 && leat_wait(user->client, &result, 1, 2 * STREAM_CALL_NS) == 1; count--) {
        bool may = is_allowed(user->is_output, user->uid, result.user);
        if (may ? result.error == LEAT_EPERM : leat_outcome(result.error) == LEAT_END_OK)
            world_fail("SV12", "an append of user %u to %s ends with %s", user->uid,
                       names[user->is_output], leat_error_name(result.error));
        reached.service_refusals += result.error == LEAT_EPERM;
    }
    return count == 0;
}

static int transaction_try(const struct user *user, struct leat_result *result)
{
    int rc = leat_txn_begin(user->client);
    if (rc == LEAT_OK)
        rc = leat_txn_add(user->client, user->log, "x", 1);
    return rc == LEAT_OK ? leat_txn_commit(user->client, STREAM_CALL_NS, result) : rc;
}

static int provisional_try(const struct user *user, struct leat_result *result)
{
    const struct leat_envelope envelope = {.size = sizeof(envelope)};
    const struct leat_stamp stamp = {.size = sizeof(stamp), .flags = LEAT_STAMP_TXN};
    if (leat_batch_begin(user->client, user->log, 1, 64) != LEAT_OK ||
        leat_batch_add_stamped(user->client, &envelope, &stamp) != LEAT_OK ||
        leat_batch_commit_owned(user->client, 0, STREAM_CALL_NS, 0) != LEAT_OK ||
        leat_wait(user->client, result, 1, 2 * STREAM_CALL_NS) != 1)
        return LEAT_EAGAIN;
    return result->error;
}

static int foreign_try(const struct user *user, uint64_t which)
{
    struct leat_result result;
    switch (which) {
    case 0:
        return leat_fence(user->client, user->log, 1, STREAM_CALL_NS, &result);
    case 1:
        return transaction_try(user, &result);
    case 2:
        return leat_trim(user->socket, user->log, user->uid == STRANGER_UID ? LEAT_TRIM_OWN : 0,
                         NULL, 0);
    case 3:
        return leat_topic_grow(user->socket, names[user->is_output], 2, STREAM_CALL_NS, NULL, 0);
    case 4:
        return leat_topic_delete(user->socket, names[user->is_output], NULL, 0);
    case 5:
        return leat_log_delete(user->socket, user->log, NULL, 0);
    case 6:
        return provisional_try(user, &result);
    default:
        return leat_topic_configure(user->socket, names[0], 2u << 20, 0, NULL, 0);
    }
}

/* ---- reading ---- */

/* A reader that keeps runs gets the whole run from any of its offsets. */
static void kept_run_check(const struct user *user, uint64_t offset, uint64_t number)
{
    struct leat_reader *reader;
    struct leat_record record;
    struct leat_run_reader run;
    if (leat_reader_open(user->client, user->log, LEAT_FROM_OFFSET, offset,
                         stream_any(2) ? LEAT_ACK_DURABLE : LEAT_ACK_REPLICATED,
                         &reader) != LEAT_OK)
        return;
    leat_reader_keep_compressed(reader, LEAT_KEEP_RUNS);
    if (leat_reader_next(reader, &record) == LEAT_OK &&
        (leat_reader_stored(reader, &record.data, &record.length) != LEAT_READ_RUN ||
         record.offset != offset ||
         leat_reader_offset(reader) !=
             offset + 1 - number + leat_run_open(&run, record.data, record.length)))
        world_fail("SR1", "offset %lu of %s does not give its run", (unsigned long)offset,
                   names[user->is_output]);
    leat_reader_close(reader);
}

static void run_check(const struct user *user, const struct record *record, uint64_t offset)
{
    if (record->user != (user->is_output ? 0 : record->writer) ||
        record->flags != (!user->is_output && record->writer != STRANGER_UID) ||
        record->lengths[1] != (user->is_output ? 40 : 24))
        world_fail("SR4", "record %lu of user %u has user %u, flags %u and a tag of %u bytes",
                   (unsigned long)offset, record->writer, record->user, record->flags,
                   record->lengths[1]);
    if (stream_any(8 * record->id) == 0)
        kept_run_check(user, offset, record->id);
    reached.service_runs += record->id == 1;
}

static void record_check(const struct user *user, const struct leat_reader *reader, uint64_t offset)
{
    struct record record = {0};
    const void *stored;
    size_t bytes = 0;
    if (leat_reader_stored(reader, &stored, &bytes) >= 0 && bytes >= sizeof(record))
        memcpy(&record, stored, sizeof(record));
    if (bytes < sizeof(record) || !is_allowed(user->is_output, record.writer, record.form))
        world_fail("SV12", "%s has a foreign record at %lu", names[user->is_output],
                   (unsigned long)offset);
    if (record.form == FORM_RUN) {
        run_check(user, &record, offset);
        return;
    }
    bool is_stamped = !user->is_output && record.form == FORM_TAGGED;
    if (record.user != (is_stamped ? record.writer : FORGED))
        world_fail("SV7", "record %lu of user %u names user %u", (unsigned long)offset,
                   record.writer, record.user);
    if (record.flags != (is_stamped ? record.writer != STRANGER_UID : FORGED))
        world_fail("SV10", "record %lu of user %u has the flags %u", (unsigned long)offset,
                   record.writer, record.flags);
    reached.service_stamps += is_stamped;
}

static void records_check(const struct user *user)
{
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t *offset = &streams.service_offsets[user->is_output];
    if (leat_reader_open(user->client, user->log, LEAT_FROM_OFFSET, *offset, LEAT_ACK_DURABLE,
                         &reader) != LEAT_OK)
        return;
    while (leat_reader_next(reader, &record) == LEAT_OK) {
        record_check(user, reader, record.offset);
        *offset = record.offset + 1;
    }
    leat_reader_close(reader);
}

/* ---- a life ---- */

static void topic_define(const char *socket, bool is_output)
{
    struct leat_topic_info info = {
        .size = sizeof(info),
        .flags = is_output ? LEAT_TOPIC_OUTPUT : LEAT_TOPIC_COMMANDS,
        .partitions = 1,
        .replicas = draw.voters_least > 3 ? (uint32_t)draw.voters_least : 0,
        .settings = {
            .segment_bytes = 1u << 20,
            .arena_bytes = 2u << 20,
            .entry_bytes_max = 32u << 10,
            .grants = {{.grantee = LEAT_GRANT_USER, .id = OWNER_UID, .may = LEAT_MAY_ADMIN},
                       {.grantee = LEAT_GRANT_USER,
                        .id = STRANGER_UID,
                        .may = LEAT_MAY_APPEND | LEAT_MAY_TRIM}}}};
    (void)snprintf(info.name, sizeof(info.name), "%s", names[is_output]);
    (void)leat_topic_define(socket, &info, STREAM_CALL_NS, NULL, 0);
}

static void user_act(const struct user *user)
{
    uint64_t which = stream_any(8);
    for (uint64_t left = 1 + stream_any(4); left > 0; left--) {
        if (!burst_append(user))
            return;
    }
    records_check(user);
    if (foreign_try(user, which) == LEAT_OK)
        world_fail("SV12", "foreign operation %lu of user %u on %s succeeds", (unsigned long)which,
                   user->uid, names[user->is_output]);
}

void stream_service_live(struct stream_life *life)
{
    static const uint32_t uids[] = {0, OWNER_UID, STRANGER_UID};
    const struct leat_options options = {.socket = life->socket,
                                         .ring_bytes = 256u << 10,
                                         .in_flight_max = 16,
                                         .attach_timeout_ns = STREAM_CALL_NS};
    struct leat_topic_info info = {.size = sizeof(info)};
    struct user user = {.socket = life->socket, .uid = uids[stream_any(3)]};
    user.is_output = stream_any(2);
    if (leat_topic_describe(life->socket, names[user.is_output], &info, &user.log, 1) != LEAT_OK) {
        topic_define(life->socket, user.is_output);
        return;
    }
    sim_current->process->uid = user.uid;
    if (leat_attach(&options, &user.client) != LEAT_OK)
        return;
    user_act(&user);
    leat_detach(user.client);
}
