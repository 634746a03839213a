/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of LEAT_SERVER_TEST. Each record passes through these stages:
 *
 *   first instance -> second instance -> compare and give the outputs -> snapshot -> restore
 *
 * A query goes only to the first instance, between two snapshots of that (SQ2). If those miss its
 * change, the instances differ from then on.
 *
 * Tests: tests/apps/service/test_service_machine.py.
 */
#include <inttypes.h>
#include <unistd.h>

#include "server/server_private.h"

enum stage {
    STAGE_NEW,
    STAGE_RESTORE,
    STAGE_FIRST,
    STAGE_SECOND,
    STAGE_COMPARE,
    STAGE_BEFORE_QUERY,
    STAGE_QUERY,
    STAGE_AFTER_QUERY,
    STAGE_ANSWER
};

/* How often each byte occurs in a snapshot. Unlike a hash, it ignores the order of a map. */
struct census {
    uint64_t counts[256];
};

struct harness {
    struct leat_server server;
    enum stage stage;
    int file; /* for the second instance's next restore */
    bool is_fed;
    struct command fed;
    struct queue copy; /* of its key and value */
    struct link query; /* it has no rings */
    bool has_queried;
    unsigned census_count;
    struct census censuses[3]; /* before the query, and twice after it */
    struct machine second;
};

static int harness_open(struct leat_server *server, const struct leat_server_options *options)
{
    struct harness *harness = (struct harness *)server;
    (void)options;
    harness->file = -1;
    harness->second.version_max = server->first.version_max;
    harness->second.first_format = server->first.first_format = SERVICE_FORMAT;
    harness->second.has_lasting_sessions = server->first.has_lasting_sessions = true;
    return LEAT_OK;
}

static void harness_close(struct leat_server *server)
{
    struct harness *harness = (struct harness *)server;
    if (harness->file >= 0)
        close(harness->file);
    machine_release(&harness->second);
    free(harness->copy.bytes);
    link_release(&harness->query);
}

static void turn_to(struct harness *harness, uint32_t instance, enum stage next)
{
    harness->server.instance = instance;
    harness->server.machine = instance == 0 ? &harness->server.first : &harness->second;
    harness->stage = next;
}

/* A tick for the next timer before the fed record, or else that record. */
static struct command next_record(struct harness *harness)
{
    const struct machine *machine = &harness->server.first;
    struct command command = harness->fed;
    uint64_t now_ns = machine->progress.time_ns, due_ns = timers_due_ns(&machine->timers);
    if (due_ns <= now_ns + 1) /* as on a real log, a tick takes time */
        due_ns = now_ns + MILLISECOND;
    harness->is_fed = due_ns < command.time_ns;
    if (harness->is_fed)
        command = (struct command){.tag.kind = TAG_TICK, .time_ns = due_ns};
    command.offset = machine->progress.offset;
    return command;
}

static int give_output(struct harness *harness, struct leat_input *input)
{
    struct leat_server *server = &harness->server;
    while (outbox_first(&server->first) || outbox_first(&harness->second)) {
        struct span stored = produced_span(outbox_first(&server->first));
        struct span other = produced_span(outbox_first(&harness->second));
        if (!span_equals(stored, other)) {
            fault_of_mismatch(
                &server->fault, &server->first, output_decode(other),
                harness->has_queried
                    ? "in a second instance. The service is not deterministic, its "
                      "snapshot omits some state, or a query changes the state"
                    : "in a second instance. The service is not deterministic, or its "
                      "snapshot omits some state");
            return LEAT_EDIFFERS;
        }
        const struct output output = output_decode(stored);
        const struct tag *tag = &output.head.tag;
        outbox_drop_first(&server->first);
        outbox_drop_first(&harness->second);
        if (tag->kind != TAG_REPLY && tag->kind != TAG_EVENT)
            continue;
        turn_to(harness, 0, STAGE_COMPARE);
        *input = machine_input(&server->first,
                               tag->kind == TAG_REPLY ? LEAT_INPUT_REPLY : LEAT_INPUT_EVENT);
        input->code = tag->error;
        input->session = tag->session;
        input->data = output.value.data;
        input->length = output.value.length;
        input->key = output.key.data;
        input->key_length = output.key.length;
        return 1;
    }
    return 0;
}

static bool censuses_differ(const struct harness *harness, unsigned first)
{
    return memcmp(&harness->censuses[first], &harness->censuses[first + 1],
                  sizeof(struct census)) != 0;
}

/* A difference counts only if the snapshot of an unchanged state repeats. */
static int give_answer(struct harness *harness, struct leat_input *input)
{
    struct leat_server *server = &harness->server;
    struct queue *answers = &harness->query.sending;
    if (server->answers.error != LEAT_OK)
        return server->answers.error;
    if (harness->census_count == 2 && censuses_differ(harness, 0))
        return server_give_snapshot(server, system_memory_file(), input);
    if (harness->census_count == 3 && !censuses_differ(harness, 1))
        return server_explain(server, LEAT_EDIFFERS,
                              "a query has changed the state: the snapshots before and after it "
                              "differ");
    const struct link_message *answer = queue_at(answers, answers->head_pos);
    answers->head_pos = answers->tail_pos;
    harness->stage = STAGE_FIRST;
    *input = machine_input(&server->first, LEAT_INPUT_REPLY);
    input->code = (int32_t)answer->word;
    input->data = answer + 1;
    input->length = answer->length;
    return 1;
}

static int query_next(struct harness *harness, struct leat_input *input)
{
    struct leat_server *server = &harness->server;
    while (harness->stage != STAGE_ANSWER) {
        if (harness->stage++ == STAGE_QUERY) {
            answers_begin(server,
                          (struct answers){.link = &harness->query,
                                           .end_pos = harness->query.whole_pos,
                                           .count = 1},
                          input);
            return 1;
        }
        if (server->has_snapshots)
            return server_give_snapshot(server, system_memory_file(), input);
    }
    return give_answer(harness, input);
}

static int take_census(struct harness *harness)
{
    struct census *census = &harness->censuses[harness->census_count++];
    uint8_t bytes[4096];
    ssize_t count;
    *census = (struct census){0};
    for (off_t at = 0; (count = pread(harness->server.file, bytes, sizeof(bytes), at)) > 0;
         at += count) {
        for (ssize_t i = 0; i < count; i++)
            census->counts[bytes[i]]++;
    }
    return count == 0 ? LEAT_OK : LEAT_EIO;
}

static int harness_next(struct leat_server *server, struct leat_input *input)
{
    struct harness *harness = (struct harness *)server;
    int rc, file = harness->file;
    switch (harness->stage) {
    case STAGE_NEW:
        turn_to(harness, 0, STAGE_RESTORE);
        return server_give_restore(server, -1, false, input);
    case STAGE_RESTORE:
        turn_to(harness, 1, STAGE_FIRST);
        harness->file = -1;
        return server_give_restore(server, file, server->marks_snapshots, input);
    case STAGE_SECOND:
        turn_to(harness, 1, STAGE_COMPARE);
        harness->second.command = server->first.command;
        machine_begin(server->machine);
        return DRIVER_BEGAN;
    case STAGE_COMPARE:
        if ((rc = give_output(harness, input)) != 0)
            return rc;
        if (!server->has_snapshots)
            break;
        turn_to(harness, 1, STAGE_RESTORE);
        return server_give_snapshot(server, system_memory_file(), input);
    case STAGE_FIRST:
        break;
    default:
        return query_next(harness, input);
    }
    turn_to(harness, 0, harness->is_fed ? STAGE_SECOND : STAGE_FIRST);
    if (!harness->is_fed)
        return 0;
    server->first.command = next_record(harness);
    machine_begin(server->machine);
    return DRIVER_BEGAN;
}

static int harness_file_done(struct leat_server *server, uint32_t kind, const struct fault *fault)
{
    struct harness *harness = (struct harness *)server;
    if (harness->stage >= STAGE_BEFORE_QUERY)
        return fault ? LEAT_EREJECTED : take_census(harness);
    if (kind == LEAT_INPUT_SNAPSHOT) {
        harness->file = server->file;
        server->file = -1;
    }
    return fault ? LEAT_EREJECTED : LEAT_OK;
}

static int tag_of_input(struct machine *machine, const struct leat_input *input, struct tag *tag)
{
    const struct session *session = sessions_find(&machine->sessions, input->session);
    *tag = (struct tag){.session = input->session,
                        .user = session ? (uint32_t)session->user : input->user};
    switch (input->kind) {
    case LEAT_INPUT_COMMAND:
        tag->kind = session ? TAG_CALL : TAG_PLAIN;
        tag->number = session ? session->number + 1 : 0;
        return session || input->session == 0 ? LEAT_OK : LEAT_ENOSESSION;
    case LEAT_INPUT_TIMER:
        tag->kind = TAG_TICK;
        return LEAT_OK;
    case LEAT_INPUT_SESSION_OPEN:
        tag->kind = TAG_OPEN;
        if (input->session == 0 || input->session > INT64_MAX)
            return LEAT_EINVAL;
        return session ? LEAT_EEXISTS : LEAT_OK;
    case LEAT_INPUT_SESSION_CLOSE:
        tag->kind = input->code == LEAT_CLOSED_BY_OPERATOR ? TAG_EVICT : TAG_CLOSE;
        tag->flags = tag->kind == TAG_EVICT ? TAG_BY_OWNER : 0;
        tag->number = (uint64_t)input->code;
        return session ? LEAT_OK : LEAT_ENOSESSION;
    case LEAT_INPUT_VERSION:
        *tag = (struct tag){.kind = TAG_VERSION, .flags = TAG_BY_OWNER, .number = input->version};
        return input->version > machine->progress.version ? LEAT_OK : LEAT_EINVAL;
    default:
        return LEAT_EINVAL;
    }
}

static int feed_query(struct harness *harness, const struct leat_input *input)
{
    struct link *query = &harness->query;
    if (!harness->server.has_queries)
        return LEAT_EVERSION;
    if (input->length > LEAT_OUTPUT_BYTES)
        return LEAT_ETOOBIG;
    if (!message_add(&query->received, input->user, (struct span){input->data, input->length}))
        return LEAT_ENOMEM;
    query->whole_pos = query->received.tail_pos;
    harness->has_queried = true;
    harness->census_count = 0;
    harness->stage = STAGE_BEFORE_QUERY;
    return LEAT_OK;
}

int leat_server_feed(struct leat_server *server, const struct leat_input *input)
{
    struct harness *harness = (struct harness *)server;
    uint64_t now_ns = server->first.progress.time_ns;
    struct command fed = {.time_ns = input->time_ns != 0 ? input->time_ns : now_ns};
    if (server->driver != &harness_driver || harness->stage != STAGE_FIRST || harness->is_fed ||
        server->error != LEAT_OK || fed.time_ns < now_ns || fed.time_ns > INT64_MAX ||
        (input->length > 0 && !input->data) || (input->key_length > 0 && !input->key) ||
        (input->length | input->key_length) > INT32_MAX)
        return LEAT_EINVAL;
    if (input->kind == LEAT_INPUT_QUERY)
        return feed_query(harness, input);
    int rc = tag_of_input(&server->first, input, &fed.tag);
    if (rc != LEAT_OK)
        return rc;
    if (!queue_make_room(&harness->copy, input->key_length + input->length + 1))
        return LEAT_ENOMEM;
    uint8_t *value = span_put(harness->copy.bytes, (struct span){input->key, input->key_length});
    span_put(value, (struct span){input->data, input->length});
    fed.key = (struct span){input->key ? harness->copy.bytes : NULL, input->key_length};
    fed.value = (struct span){value, input->length};
    fed.deadline_ns = fed.tag.kind == TAG_CALL ? input->deadline_ns : 0;
    harness->fed = fed;
    harness->is_fed = true;
    return LEAT_OK;
}

const struct driver harness_driver = {.server_bytes = sizeof(struct harness),
                                      .open = harness_open,
                                      .next = harness_next,
                                      .file_done = harness_file_done,
                                      .close = harness_close};
