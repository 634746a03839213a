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

static void entries_print(struct history_filter *filter, struct queue *bytes)
{
    struct replayed_command head;
    while (queue_bytes(bytes) >= sizeof(head)) {
        const uint8_t *key = (const uint8_t *)queue_at(bytes, bytes->head_pos) + sizeof(head);
        memcpy(&head, key - sizeof(head), sizeof(head));
        uint64_t extent = sizeof(head) + head.key_bytes + head.command_bytes + head.reply_bytes;
        if (queue_bytes(bytes) < extent)
            return;
        const struct history_line line = {
            .offset = head.offset,
            .time_ns = head.time_ns,
            .session = head.session,
            .user = head.user,
            .has_user = head.session != 0,
            .outcome = head.has_reply ? outcome_of_reply(head.error) : OUTCOME_NONE,
            .key = {head.has_key ? key : NULL, head.key_bytes},
            .command = {key + head.key_bytes, head.command_bytes},
            .reply = {key + head.key_bytes + head.command_bytes, head.reply_bytes}};
        if (history_matches(filter, &line))
            history_print(filter, &line);
        bytes->head_pos += extent;
    }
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
    bool has_room = true;
    for (bool is_last = false; !cli_interrupted && !ferror(stdout);) {
        uint8_t *room = queue_add(&bytes, READ_BYTES);
        if (!(has_room = room != NULL))
            break;
        ssize_t count = read(pipe, room, READ_BYTES);
        bytes.tail_pos -= READ_BYTES - (size_t)(count > 0 ? count : 0);
        entries_print(filter, &bytes);
        if (count > 0)
            continue;
        if (is_last)
            break;
        is_last = has_ended(child);
        (void)fflush(stdout);
        (void)poll(&(struct pollfd){.fd = pipe, .events = POLLIN}, 1, LOOK_MS);
    }
    free(bytes.bytes);
    return has_room && !ferror(stdout);
}
