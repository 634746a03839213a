/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives the program a slice of one asker's queries, and collects their answers. Nothing here
 * reaches the machine, so a query can neither act nor stop the process (SQ2). Tests:
 * tests/service_sim, tests/bindings/test_services.py.
 */
#include <assert.h>

#include "server/server_private.h"

#define CLOCK_QUERIES SERVICE_LIMIT(16u, 2u) /* between two looks at the clock */

/* The service sees the asker's own uid. Only uid 0, as a gateway has it, may name another (SN1). */
static uint32_t user_of(const struct answers *answers, const struct link_message *query)
{
    return answers->user != 0 ? answers->user : query->word;
}

static void show_first(const struct leat_server *server, struct leat_input *input)
{
    const struct link_message *query = link_first(server->answers.link);
    *input = machine_input(server->machine, LEAT_INPUT_QUERY);
    input->data = query + 1;
    input->length = query->length;
    input->user = user_of(&server->answers, query);
}

static void show_slice(struct answers *answers, struct leat_server_run *run)
{
    const struct queue *received = &answers->link->received;
    uint32_t count = 0, user = user_of(answers, link_first(answers->link));
    for (uint64_t pos = received->head_pos; pos < answers->end_pos && count < answers->count;) {
        const struct link_message *query = queue_at(received, pos);
        uint32_t at = (uint32_t)(pos - received->head_pos);
        if (user_of(answers, query) != user)
            break;
        run->commands[count++] = (struct leat_run_command){at, query->length};
        run->data_bytes = at + query->length;
        pos += message_extent(query);
    }
    run->count = answers->count = count;
}

void answers_begin(struct leat_server *server, struct answers answers, struct leat_input *input)
{
    assert(server->answers.count == 0 && server->machine->input_kind == 0);
    assert(answers.count > 0 && answers.count <= LEAT_RUN_COMMANDS);
    assert(answers.link->received.head_pos < answers.end_pos);
    server->answers = answers;
    server->answers.answer_pos = answers.link->sending.tail_pos;
    server->answers.began_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
    atomic_fetch_add(&server->query_edges, 1);
    if (server->runs.shared)
        show_slice(&server->answers, server->runs.shared);
    show_first(server, input);
}

static inline bool has_answer(const struct answers *answers)
{
    return answers->link->sending.tail_pos != answers->answer_pos;
}

/* It replaces the current query's answer. */
static inline void put_answer(struct answers *answers, int error, struct span value)
{
    if (value.length > LEAT_OUTPUT_BYTES) {
        value.length = error == LEAT_OK ? 0 : LEAT_OUTPUT_BYTES;
        error = error == LEAT_OK ? LEAT_ETOOBIG : error;
    }
    answers->link->sending.tail_pos = answers->answer_pos;
    if (!message_add(&answers->link->sending, (uint32_t)error, value))
        answers->error = LEAT_ENOMEM;
}

static inline int take_action(struct answers *answers, uint32_t kind, struct span value)
{
    if (kind == LEAT_ACT_REPLY && !has_answer(answers))
        put_answer(answers, LEAT_OK, value);
    else if (kind == LEAT_ACT_REJECT || kind == LEAT_ACT_FAIL)
        put_answer(answers, LEAT_EREJECTED, value);
    else
        return LEAT_EINVAL;
    return LEAT_OK;
}

static inline void end_query(struct answers *answers)
{
    if (!has_answer(answers))
        put_answer(answers, LEAT_OK, (struct span){0});
    link_drop_first(answers->link);
    answers->answer_pos = answers->link->sending.tail_pos;
    answers->index++;
}

static bool has_room(const struct answers *answers)
{
    return queue_bytes(&answers->link->sending) < LINK_BACKLOG_BYTES;
}

bool answers_give_next(struct leat_server *server, struct leat_input *input)
{
    struct answers *answers = &server->answers;
    const struct link *link = answers->link;
    if (answers->index + 1 >= answers->count || !has_room(answers) ||
        link->received.head_pos + message_extent(link_first(link)) >= answers->end_pos ||
        (answers->index % CLOCK_QUERIES == CLOCK_QUERIES - 1 &&
         system_clock_ns(CLOCK_MONOTONIC_COARSE) != answers->began_ns))
        return false;
    end_query(answers);
    show_first(server, input);
    return true;
}

static inline bool move_to(struct answers *answers, uint32_t index)
{
    if (index < answers->index || index >= answers->count)
        return false;
    while (answers->index < index)
        end_query(answers);
    return true;
}

static bool take_actions(struct answers *answers, const uint8_t *at, size_t bytes)
{
    static const char refused[] = "the query has tried an action that only a command may take";
    for (const uint8_t *end = at + bytes; at < end;) {
        struct leat_run_action head;
        size_t key_length;
        if (!(at = run_action_read(at, end, &head, &key_length)) || !move_to(answers, head.index))
            return false;
        if (take_action(answers, head.kind, (struct span){at + key_length, head.length}) != LEAT_OK)
            put_answer(answers, LEAT_EREJECTED, (struct span){refused, sizeof(refused) - 1});
        at += queue_extent(key_length + head.length);
    }
    return true;
}

static void follow(struct answers *answers, struct leat_server_run *run)
{
    if (run->action_bytes > sizeof(run->actions) ||
        !take_actions(answers, (const uint8_t *)run->actions, run->action_bytes) ||
        !move_to(answers, run->index))
        answers->error = LEAT_EINVAL;
    run->action_bytes = 0;
}

int answers_act(struct leat_server *server, const struct leat_action *action)
{
    struct answers *answers = &server->answers;
    struct leat_server_run *run = server->runs.shared;
    if (run)
        follow(answers, run);
    int rc = take_action(answers, action->kind, (struct span){action->data, action->length});
    if (run && !has_room(answers))
        run->count = answers->count = answers->index + 1;
    return rc;
}

void answers_end(struct leat_server *server)
{
    struct answers *answers = &server->answers;
    struct leat_server_run *run = server->runs.shared;
    if (run) {
        follow(answers, run);
        run->count = 0;
        __atomic_store_n(&run->index, 0, __ATOMIC_RELAXED);
    }
    end_query(answers);
    answers->count = 0;
    atomic_fetch_add(&server->query_edges, 1);
}
