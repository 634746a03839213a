/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator lists and closes sessions. Only the processes know them, so each step appends a
 * command and reads its output. See store.h. Tests: tests/apps/service/test_service_sessions.py.
 */
#include <inttypes.h>

#include "machine/stamp.h"
#include "store/step_common.h"

#define LOOK_NS (100 * MILLISECOND)

struct question {
    struct leat_reader *reader;
    uint64_t offset; /* of the command */
    uint64_t deadline_ns;
};

/* Storing the unchanged record proves the owner's right, without which the command is a tick. */
static int check_question(struct store *store, struct control *draft, void *unused)
{
    (void)draft, (void)unused;
    return refuse_if_unserved(store);
}

static int ask(struct store *store, struct tag tag, struct question *question)
{
    uint64_t end;
    question->deadline_ns = time_after(system_now_ns(), store->timeout_ns);
    int rc = control_change(store, check_question, NULL);
    if (rc == LEAT_OK)
        rc = step_format(store);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &end);
    if (rc == LEAT_OK)
        rc = leat_reader_open(store->client, store->logs[STORE_OUT], LEAT_FROM_OFFSET, end,
                              LEAT_ACK_DURABLE, &question->reader);
    tag.flags = TAG_BY_OWNER;
    return rc == LEAT_OK ? step_append(store, tag, &question->offset) : rc;
}

/* The question's next output. Timers and expiries at its offset have output too. */
static int next_answer(struct store *store, struct question *question, struct output *ret_output)
{
    struct leat_record record;
    while (system_now_ns() < question->deadline_ns) {
        int rc = leat_reader_wait(question->reader, LOOK_NS, &record);
        if (rc == LEAT_EDEADLINE || rc == LEAT_ENONODE || rc == LEAT_EVERIFYING) {
            if (control_follow(store) == LEAT_OK && (rc = refuse_if_unserved(store)) != LEAT_OK)
                return rc;
            continue;
        }
        if (rc != LEAT_OK)
            return rc;
        *ret_output = output_decode(stored_message(question->reader));
        if (ret_output->head.command_offset == question->offset)
            return LEAT_OK;
        if (ret_output->head.command_offset > question->offset)
            return store_explain(store, LEAT_EAGAIN, "the processes have ignored the request");
    }
    return store_explain(store, LEAT_EDEADLINE,
                         "the request is recorded, but not applied yet: see 'leat service info %s'",
                         store->name);
}

static struct open_session session_of(const struct output *output)
{
    const struct tag *tag = &output->head.tag;
    struct open_session session = {
        .id = tag->session, .calls = tag->number, .user = tag->user, .is_remote = tag->error != 0};
    memcpy(&session.times, output->value.data, sizeof(session.times));
    session.label = (struct span){(const uint8_t *)output->value.data + sizeof(session.times),
                                  output->value.length - sizeof(session.times)};
    return session;
}

int step_list_sessions(struct store *store,
                       void (*take)(const struct open_session *session, void *context),
                       void *context)
{
    struct question question = {0};
    struct output output = {0};
    int rc = ask(store, (struct tag){.kind = TAG_LIST}, &question);
    while (rc == LEAT_OK && (rc = next_answer(store, &question, &output)) == LEAT_OK &&
           output.head.tag.kind != TAG_LIST_END) {
        if (output.head.tag.kind == TAG_LISTED &&
            output.value.length >= sizeof(struct listed_session)) {
            struct open_session session = session_of(&output);
            if (session.is_remote)
                session.times.timeout_ns = timeout_without_stamp(session.times.timeout_ns);
            take(&session, context);
        }
    }
    leat_reader_close(question.reader);
    return rc;
}

int step_close_session(struct store *store, uint64_t session)
{
    struct question question = {0};
    struct output output = {0};
    const struct tag *tag = &output.head.tag;
    int rc = ask(store, (struct tag){.kind = TAG_EVICT, .session = session}, &question);
    while (rc == LEAT_OK && (tag->kind != TAG_CLOSED || tag->session != session))
        rc = next_answer(store, &question, &output);
    leat_reader_close(question.reader);
    if (rc == LEAT_OK && tag->error == LEAT_ENOSESSION)
        return store_explain(store, LEAT_ENOSESSION,
                             "'%s' has no open session %" PRIu64 ": see 'leat service sessions'",
                             store->name, session);
    return rc;
}
