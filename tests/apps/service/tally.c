/* SPDX-License-Identifier: Apache-2.0
 *
 * See tally.h.
 */
#include "tally.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define PIECE_BYTES (1 << 16) /* of a snapshot's padding */

static bool has_fault(const char *name)
{
    const char *fault = getenv("TALLY_FAULT");
    return fault && strcmp(fault, name) == 0;
}

__attribute__((format(printf, 4, 5))) static int say(struct leat_server *server, uint32_t kind,
                                                     const char *key, const char *format, ...)
{
    static char text[2 << 20];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    const struct leat_action action = {.kind = kind,
                                       .data = text,
                                       .length = strlen(text),
                                       .key = key,
                                       .key_length = key ? strlen(key) : 0};
    return leat_server_act(server, &action);
}

static void apply(struct leat_server *server, struct tally *tally, const struct leat_input *in)
{
    char verb[80] = "", *second;
    struct timespec now;
    memcpy(verb, in->data, in->length < 64 ? in->length : 64);
    size_t verb_length = strcspn(verb, " "), rest_at = verb_length + (verb_length < in->length);
    verb[verb_length] = 0;
    long number = strtol(verb + rest_at, &second, 10);
    struct leat_action action = {.data = (const char *)in->data + rest_at,
                                 .length = in->length - rest_at,
                                 .id = (uint64_t)number};
    if (strcmp(verb, "add") == 0) {
        tally->total += number * (long)in->version;
        say(server, LEAT_ACT_REPLY, NULL, "%ld", tally->total);
        say(server, LEAT_ACT_EMIT, "total", "%ld", tally->total);
    } else if (strcmp(verb, "echo") == 0 || strcmp(verb, "emit") == 0) {
        action.kind = verb[1] == 'c' ? LEAT_ACT_REPLY : LEAT_ACT_EMIT;
        leat_server_act(server, &action);
    } else if (strcmp(verb, "timer") == 0 || strcmp(verb, "cancel") == 0) {
        action.kind = verb[0] == 't' ? LEAT_ACT_SCHEDULE : LEAT_ACT_CANCEL;
        action.deadline_ns = in->time_ns + strtoul(second, NULL, 10) * 1000000;
        say(server, LEAT_ACT_REPLY, NULL, "%d", leat_server_act(server, &action));
    } else if (strcmp(verb, "kick") == 0) {
        action.kind = LEAT_ACT_CLOSE;
        say(server, LEAT_ACT_REPLY, NULL, "%d", leat_server_act(server, &action));
    } else if (strcmp(verb, "reject") == 0) {
        action.kind = LEAT_ACT_REJECT;
        leat_server_act(server, &action);
    } else if (strcmp(verb, "pad") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%ld", tally->padding += number * PIECE_BYTES);
    } else if (strcmp(verb, "tell") == 0) {
        leat_server_act(server, &(struct leat_action){LEAT_ACT_EMIT, 0, action.data, action.length,
                                                      "told", 4, in->session, 0});
    } else if (strcmp(verb, "who") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%lu %u %lu %lu %.*s", in->session, in->user, in->offset,
            in->time_ns, in->key ? (int)in->key_length : 1, in->key ? (const char *)in->key : "-");
    } else if (strcmp(verb, "zeros") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%0*d", (int)number, 0);
    } else if (strcmp(verb, "clock") == 0) {
        clock_gettime(CLOCK_REALTIME, &now);
        say(server, LEAT_ACT_REPLY, NULL, "%ld%09ld", now.tv_sec, now.tv_nsec);
    } else if (strcmp(verb, "forget") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%ld", ++tally->forgotten);
    } else if (strcmp(verb, "die") == 0) {
        _exit(9);
    } else if (strcmp(verb, "crash") == 0) {
        say(server, LEAT_ACT_EMIT, "crash", "%s", "");
        say(server, LEAT_ACT_FAIL, NULL, "on purpose");
    } else {
        say(server, LEAT_ACT_REJECT, NULL, "unknown verb");
    }
}

static void answer(struct leat_server *server, struct tally *tally, const struct leat_input *in)
{
    char verb[80] = "";
    memcpy(verb, in->data, in->length < 64 ? in->length : 64);
    if (strcmp(verb, "total") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%ld", tally->total);
    } else if (strncmp(verb, "echo ", 5) == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%.*s", (int)in->length - 5, (const char *)in->data + 5);
    } else if (strncmp(verb, "zeros ", 6) == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%0*d", (int)strtol(verb + 6, NULL, 10), 0);
    } else if (strcmp(verb, "who") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%u", in->user);
    } else if (strcmp(verb, "bump") == 0) {
        say(server, LEAT_ACT_REPLY, NULL, "%ld", ++tally->total);
    } else if (strcmp(verb, "die") == 0) {
        _exit(9);
    } else if (strcmp(verb, "crash") == 0) {
        say(server, LEAT_ACT_FAIL, NULL, "on purpose");
    } else {
        say(server, LEAT_ACT_REJECT, NULL, "unknown verb");
    }
}

static bool snapshot(const struct tally *tally, int file)
{
    static char piece[PIECE_BYTES];
    bool is_written = dprintf(file, "%ld", tally->total) > 0;
    for (long left = tally->padding; is_written && left > 0; left -= PIECE_BYTES)
        is_written = write(file, memset(piece, ' ', PIECE_BYTES), PIECE_BYTES) == PIECE_BYTES;
    return is_written;
}

static bool restore(struct tally *tally, int file)
{
    char text[32] = "", *end;
    struct stat status;
    if (read(file, text, sizeof(text) - 1) <= 0 || fstat(file, &status) != 0)
        return false;
    tally->total = strtol(text, &end, 10);
    tally->padding = status.st_size - (end - text);
    return true;
}

void tally_take(struct leat_server *server, struct tally *tally, const struct leat_input *in)
{
    static const char *const reasons[] = {[LEAT_CLOSED_BY_CALLER] = "closed",
                                          [LEAT_CLOSED_EXPIRED] = "expired",
                                          [LEAT_CLOSED_BY_SERVICE] = "service",
                                          [LEAT_CLOSED_BY_OPERATOR] = "operator"};
    bool fails = false;
    switch (in->kind) {
    case LEAT_INPUT_COMMAND:
        if (has_fault("slow"))
            usleep(20000);
        apply(server, tally, in);
        break;
    case LEAT_INPUT_QUERY:
        if (has_fault("slow"))
            usleep(20000);
        answer(server, tally, in);
        break;
    case LEAT_INPUT_TIMER:
        say(server, LEAT_ACT_EMIT, "timer", "%lu@%lu", in->id, in->deadline_ns);
        if (has_fault("fatal") && in->id == 13)
            _exit(9);
        fails = has_fault("timer") && in->id == 13;
        break;
    case LEAT_INPUT_SESSION_OPEN:
        say(server, LEAT_ACT_EMIT, "open", "%.*s", (int)in->length, (const char *)in->data);
        break;
    case LEAT_INPUT_SESSION_CLOSE:
        if (has_fault("fatal"))
            _exit(9);
        say(server, LEAT_ACT_EMIT, reasons[in->code], "%lu", in->session);
        break;
    case LEAT_INPUT_VERSION:
        say(server, LEAT_ACT_EMIT, "version", "%lu", in->version);
        break;
    case LEAT_INPUT_SNAPSHOT:
        while (has_fault("stuck"))
            pause();
        fails = !snapshot(tally, in->code) || has_fault("snapshot");
        break;
    case LEAT_INPUT_RESTORE:
        *tally = (struct tally){0};
        fails = in->code >= 0 && (!restore(tally, in->code) || has_fault("restore"));
        break;
    default: /* SV1 */
        if (say(server, LEAT_ACT_EMIT, "stray", "%u", in->kind) != LEAT_EINVAL)
            abort();
    }
    if (fails)
        say(server, LEAT_ACT_FAIL, NULL, "on purpose");
}
