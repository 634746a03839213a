/* SPDX-License-Identifier: Apache-2.0
 *
 * One caller with many sessions of echo.c's service, driven by traders.py.
 *
 *     traders NAME poll|descriptor logged|direct [GATEWAYS]
 *
 * It takes one order from each line of its input, and answers with a line of JSON.
 *
 *     open COUNT [logins]    further sessions. Session N has the login userN
 *     expire SECONDS         the timeout of the sessions that it opens from now on
 *     call ROUNDS [events]   each session makes that many calls, one at a time
 *     load                   the same with events, until the next line, which it answers too
 *     burst COUNT            offers that many calls, and does not poll
 *     flood COUNT            pauses session 0, which then asks for COUNT large events
 *     settle                 lets session 0 go on, and takes all that is missing
 *     frames LOG OFFSET      counts the frames of that log from there on
 *     wait                   polls until the next line, and makes no call
 *
 * It fails unless every reply and event comes once, in order, and to its own session.
 */
#include <leat/caller.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TRADERS_MAX 4096u
#define REPLIES     1024u
#define CALL_BYTES  64u
#define FLOOD_BYTES 30000u
#define SECOND      1000000000ull

struct request {
    uint64_t number, wants_event, trader;
};

struct trader {
    int64_t handle;
    uint64_t sent, ended, event_number, goal;
    bool is_open;
};

static struct leat_caller *caller;
static struct trader traders[TRADERS_MAX];
static unsigned count, open_count;
static uint64_t unanswered, replies_taken, replies_logged, events_taken, outages, frames;
static uint64_t session_timeout_ns;
static bool wants_events, uses_descriptor;

static void require(bool holds, const char *why)
{
    if (holds)
        return;
    fprintf(stderr, "traders: %.300s\n", why);
    exit(1);
}

static bool has_input(void)
{
    return poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) > 0;
}

static int64_t submit(const struct trader *trader, uint32_t flags, const void *data, size_t length)
{
    const struct leat_session_request request = {{sizeof(request), flags, data, length, 0},
                                                 trader->handle};
    return leat_caller_submit(caller, &request.base, NULL);
}

static void offer(struct trader *trader, size_t length)
{
    static struct request command[FLOOD_BYTES / sizeof(struct request) + 1];
    int64_t number;
    command[0] = (struct request){trader->sent + 1, wants_events, (uint64_t)(trader - traders)};
    while ((number = submit(trader, 0, command, length)) == LEAT_EAGAIN)
        continue;
    require(number == (int64_t)++trader->sent, "a call is refused, or has another number");
    unanswered++;
}

static void take_output(struct trader *trader, const struct leat_reply *reply)
{
    struct request request;
    require(reply->length >= sizeof(request), "an output is short");
    memcpy(&request, reply->data, sizeof(request));
    require(&traders[request.trader] == trader, "an output has come to another session");
    require(request.number == trader->ended + 1, "an output is lost, repeated or out of order");
    if (reply->kind == LEAT_REPLY_EVENT) {
        require(trader->event_number < request.number, "an event is repeated");
        trader->event_number = request.number;
        events_taken++;
        return;
    }
    require(reply->number == ++trader->ended, "a reply has another number");
    require(!request.wants_event || trader->event_number == request.number, "an event is lost");
    unanswered--;
    replies_taken++;
    replies_logged += reply->offset != UINT64_MAX;
    if (trader->sent < trader->goal)
        offer(trader, CALL_BYTES);
}

/* On the descriptor, it also returns when there is input. */
static void take(void)
{
    static struct leat_session_reply replies[REPLIES];
    struct pollfd waits[] = {{.fd = -1, .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    int taken = leat_caller_poll_sessions(caller, replies, REPLIES, uses_descriptor ? 0 : SECOND);
    require(taken >= 0, taken < 0 ? replies[0].base.data : "");
    if (taken == 0 && uses_descriptor) {
        waits[0].fd = leat_caller_fd(caller);
        require(waits[0].fd >= 0 && poll(waits, 2, -1) > 0, "the descriptor fails");
    }
    for (const struct leat_session_reply *reply = replies; reply < replies + taken; reply++) {
        struct trader *trader = &traders[reply->context];
        char why[300];
        if (reply->base.kind == LEAT_REPLY_CONNECTION) {
            outages += reply->base.error != LEAT_OK;
        } else if (reply->base.error != LEAT_OK || reply->handle != trader->handle) {
            snprintf(why, sizeof(why), "%.*s", (int)reply->base.length,
                     (const char *)reply->base.data);
            require(false, why);
        } else if (reply->base.kind == LEAT_REPLY_OPENED) {
            require(!trader->is_open, "a session opens twice");
            trader->is_open = ++open_count;
        } else {
            take_output(trader, &reply->base);
        }
    }
}

static void open_sessions(unsigned more, bool has_logins)
{
    require(count + more <= TRADERS_MAX, "too many sessions");
    for (unsigned end = count + more; count < end; count++) {
        char user[32], password[48];
        snprintf(user, sizeof(user), "user%u", count);
        snprintf(password, sizeof(password), "%s's secret", user);
        const struct leat_session_options options = {.size = sizeof(options),
                                                     .label = user,
                                                     .session_timeout_ns = session_timeout_ns,
                                                     .user = has_logins ? user : NULL,
                                                     .password = has_logins ? password : NULL,
                                                     .context = count};
        while ((traders[count].handle = leat_caller_add(caller, &options, NULL)) == LEAT_EAGAIN)
            continue;
        require(traders[count].handle > 0, "a session is refused");
    }
    while (open_count < count)
        take();
}

/* A session that still has calls in flight is left out. Without rounds, it ends at the next line.
 */
static void make_calls(uint64_t rounds)
{
    const uint64_t left_out = unanswered;
    for (struct trader *trader = traders; trader < traders + count; trader++) {
        if (trader->sent > trader->ended)
            continue;
        trader->goal = rounds > 0 ? trader->sent + rounds : UINT64_MAX;
        offer(trader, CALL_BYTES);
    }
    while (rounds == 0 && !has_input())
        take();
    for (unsigned i = 0; i < count && rounds == 0; i++)
        traders[i].goal = 0;
    while (unanswered > left_out)
        take();
}

static void count_frames(uint32_t log, uint64_t offset)
{
    struct leat_client *client;
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t position = UINT64_MAX;
    require(leat_attach(&(struct leat_options){0}, &client) == LEAT_OK, "no node answers");
    require(leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, LEAT_ACK_DURABLE, &reader) ==
                LEAT_OK,
            "the log cannot be read");
    for (frames = 0; leat_reader_next(reader, &record) == LEAT_OK; position = record.position)
        frames += record.position != position;
    leat_reader_close(reader);
    leat_detach(client);
}

static void obey(const char *verb, unsigned number, const char *word)
{
    const bool has_word = *word == ' ';
    wants_events = strcmp(verb, "call") != 0 || has_word;
    if (strcmp(verb, "open") == 0) {
        open_sessions(number, has_word);
    } else if (strcmp(verb, "expire") == 0) {
        session_timeout_ns = number * SECOND;
    } else if (strcmp(verb, "call") == 0 || strcmp(verb, "load") == 0) {
        make_calls(number);
    } else if (strcmp(verb, "burst") == 0) {
        for (unsigned i = 0; i < number; i++)
            offer(&traders[i % count], CALL_BYTES);
    } else if (strcmp(verb, "flood") == 0) {
        require(submit(traders, LEAT_REQUEST_PAUSE, NULL, 0) == LEAT_OK, "a pause is refused");
        for (unsigned i = 0; i < number; i++)
            offer(traders, FLOOD_BYTES);
    } else if (strcmp(verb, "frames") == 0) {
        count_frames(number, strtoull(word, NULL, 10));
    } else if (strcmp(verb, "settle") == 0) {
        require(submit(traders, LEAT_REQUEST_CONTINUE, NULL, 0) == LEAT_OK, "it cannot go on");
        while (unanswered > 0)
            take();
    }
    while (strcmp(verb, "wait") == 0 && !has_input())
        take();
}

int main(int argc, char **argv)
{
    char line[64], why[400] = "";
    require(argc == 4 || argc == 5, "see the head of traders.c");
    const struct leat_caller_remote_options options = {
        .base = {.size = sizeof(options),
                 .flags = LEAT_CALLER_SESSIONS | LEAT_CALLER_EVENTS |
                          (strcmp(argv[3], "direct") == 0 ? LEAT_CALLER_DIRECT : 0),
                 .name = argv[1],
                 .timeout_ns = 120 * SECOND,
                 .explanation = why,
                 .explanation_bytes = sizeof(why)},
        .gateways = argv[4]};
    uses_descriptor = strcmp(argv[2], "descriptor") == 0;
    setvbuf(stdin, NULL, _IONBF, 0);
    setvbuf(stdout, NULL, _IOLBF, 0);
    require(leat_caller_open(&options.base, &caller, NULL) == LEAT_OK, why);
    while (fgets(line, sizeof(line), stdin)) {
        char *end = line + strcspn(line, " \n"), *rest;
        unsigned number = (unsigned)strtoul(end, &rest, 10);
        char verb[16] = "";
        memcpy(verb, line, (size_t)(end - line) % sizeof(verb));
        obey(verb, number, rest);
        printf("{\"replies\": %lu, \"events\": %lu, \"unanswered\": %lu, \"outages\": %lu, "
               "\"frames\": %lu, \"logged\": %lu}\n",
               replies_taken, events_taken, unanswered, outages, frames, replies_logged);
    }
    require(leat_caller_close(caller) == unanswered, "the close counts other calls as unknown");
    return 0;
}
