/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service replay --history: prints the commands that the program's library writes to a pipe
 * (service/server/report.h). See history.h.
 */
#include <poll.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "machine/queue.h"
#include "server/report.h"
#include "service/history.h"

#define READ_BYTES (64u << 10)
#define LOOK_MS    5

/* With -n, the entries that may be among the last ones. */
struct held {
    struct queue entries;
    uint64_t count;
};

/* Reads the queue's first entry. Returns its length, or 0 if it is incomplete. */
static size_t entry_read(const struct queue *bytes, struct history_line *ret_line)
{
    struct replayed_command head;
    if (queue_bytes(bytes) < sizeof(head))
        return 0;
    const uint8_t *key = (const uint8_t *)queue_at(bytes, bytes->head_pos) + sizeof(head);
    memcpy(&head, key - sizeof(head), sizeof(head));
    size_t length = sizeof(head) + head.key_bytes + head.command_bytes + head.reply_bytes;
    if (queue_bytes(bytes) < length)
        return 0;
    *ret_line = (struct history_line){
        .offset = head.offset,
        .time_ns = head.time_ns,
        .session = head.session,
        .user = head.user,
        .has_user = head.session != 0,
        .outcome = head.has_reply ? outcome_of_reply(head.error) : OUTCOME_NONE,
        .key = {head.has_key ? key : NULL, head.key_bytes},
        .command = {key + head.key_bytes, head.command_bytes},
        .reply = {key + head.key_bytes + head.command_bytes, head.reply_bytes}};
    return length;
}

static void line_print(struct history_filter *filter, const struct history_line *line)
{
    if (filter->count == 0)
        return;
    filter->count--;
    history_print(filter, line);
}

/* False: out of memory. */
static bool entry_hold(struct held *held, uint64_t most, const void *entry, size_t length)
{
    struct history_line oldest;
    void *copy = queue_add(&held->entries, length);
    if (!copy)
        return false;
    memcpy(copy, entry, length);
    if (held->count < most)
        held->count++;
    else
        held->entries.head_pos += queue_extent(entry_read(&held->entries, &oldest));
    return true;
}

static void held_print(struct history_filter *filter, struct held *held)
{
    struct history_line line;
    for (size_t length; (length = entry_read(&held->entries, &line)) > 0;
         held->entries.head_pos += queue_extent(length))
        line_print(filter, &line);
}

/* False: out of memory. */
static bool entries_take(struct history_filter *filter, struct queue *bytes, struct held *held)
{
    struct history_line line;
    for (size_t length; (length = entry_read(bytes, &line)) > 0; bytes->head_pos += length) {
        if (!history_matches(filter, &line))
            continue;
        if (!filter->has_last)
            line_print(filter, &line);
        else if (!entry_hold(held, filter->last, queue_at(bytes, bytes->head_pos), length))
            return false;
    }
    return true;
}

static bool has_ended(pid_t child)
{
    siginfo_t info = {0};
    return child <= 0 || waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
           info.si_pid != 0;
}

bool replay_history_print(struct history_filter *filter, int pipe, pid_t child)
{
    struct queue bytes = {0};
    struct held held = {0};
    bool has_room = true;
    for (bool is_last = false; !cli_interrupted && !ferror(stdout);) {
        uint8_t *room = queue_add(&bytes, READ_BYTES);
        if (!(has_room = room != NULL))
            break;
        ssize_t count = read(pipe, room, READ_BYTES);
        bytes.tail_pos -= READ_BYTES - (size_t)(count > 0 ? count : 0);
        if (!(has_room = entries_take(filter, &bytes, &held)))
            break;
        if (count > 0)
            continue;
        if (is_last)
            break;
        is_last = has_ended(child);
        (void)fflush(stdout);
        (void)poll(&(struct pollfd){.fd = pipe, .events = POLLIN}, 1, LOOK_MS);
    }
    if (has_room && !cli_interrupted)
        held_print(filter, &held);
    free(held.entries.bytes);
    free(bytes.bytes);
    return has_room && !ferror(stdout);
}
