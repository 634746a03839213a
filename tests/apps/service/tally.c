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
#include <time.h>
#include <unistd.h>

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
    } else if (strcmp(verb, "echo") == 0) {
        action.kind = LEAT_ACT_REPLY;
        leat_server_act(server, &action);
    } else if (strcmp(verb, "timer") == 0 || strcmp(verb, "cancel") == 0) {
        action.kind = verb[0] == 't' ? LEAT_ACT_SCHEDULE : LEAT_ACT_CANCEL;
        action.deadline_ns = in->time_ns + strtoul(second, NULL, 10) * 1000000;
        say(server, LEAT_ACT_REPLY, NULL, "%d", leat_server_act(server, &action));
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

void tally_take(struct leat_server *server, struct tally *tally, const struct leat_input *in)
{
    char text[32] = "";
    bool fails = false;
    switch (in->kind) {
    case LEAT_INPUT_COMMAND:
        if (has_fault("slow"))
            usleep(20000);
        apply(server, tally, in);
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
        say(server, LEAT_ACT_EMIT, in->code == LEAT_CLOSED_EXPIRED ? "expired" : "closed", "%lu",
            in->session);
        break;
    case LEAT_INPUT_VERSION:
        say(server, LEAT_ACT_EMIT, "version", "%lu", in->version);
        break;
    case LEAT_INPUT_SNAPSHOT:
        while (has_fault("stuck"))
            pause();
        fails = dprintf(in->code, "%ld", tally->total) < 0 || has_fault("snapshot");
        break;
    case LEAT_INPUT_RESTORE:
        fails =
            in->code >= 0 && (read(in->code, text, sizeof(text) - 1) <= 0 || has_fault("restore"));
        *tally = (struct tally){.total = strtol(text, NULL, 10)};
        break;
    default: /* SV1 */
        if (say(server, LEAT_ACT_EMIT, "stray", "%u", in->kind) != LEAT_EINVAL)
            abort();
    }
    if (fails)
        say(server, LEAT_ACT_FAIL, NULL, "on purpose");
}
