/* SPDX-License-Identifier: Apache-2.0
 *
 * Fetches a damaged segment of the stored cut again. The new file replaces the old one by rename,
 * when it is whole and leads to the frames that the cut has behind it. See follower.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"
#include "standby/follower.h"

struct repair {
    struct follower *follower;
    const struct standby_log *log; /* of the stored cut */
    uint64_t base_pos, end_pos;
    struct leat_chain chain; /* behind what the new file has */
    int file;
};

static int draft_fail(struct follower *follower, const char *verb, const char *name)
{
    int rc = standby_fail_file(&follower->directory, verb, name);
    return standby_fail(follower->state.delay, rc, "%s", follower->directory.error);
}

static int frames_mend(struct repair *repair, const struct standby_message *message, char *error)
{
    const struct leat_log_shape shape = standby_log_shape(repair->log);
    uint64_t at = repair->chain.position - repair->base_pos;
    size_t length_bytes = message->head.length_bytes, used_bytes = 0;
    if ((at == 0 && leat_chain_at_base(&shape, repair->base_pos, message->body, length_bytes,
                                       &repair->chain) != LEAT_OK) ||
        standby_frames_check(&shape, &repair->chain, message->body, length_bytes, &used_bytes) !=
            LEAT_OK ||
        used_bytes != length_bytes || repair->chain.position > repair->end_pos)
        return standby_fail(error, LEAT_ECORRUPT, "it sent damaged frames");
    return follow_write_all(repair->file, message->body, length_bytes, at)
               ? LEAT_OK
               : draft_fail(repair->follower, "write", STANDBY_REPAIR_FILE);
}

/* SB5. If the next segment's BASE frame is damaged too, its own repair makes this check. */
static bool repair_fits(const struct repair *repair)
{
    const struct standby_log *log = repair->log;
    if (repair->chain.position != repair->end_pos)
        return false;
    if (repair->end_pos == log->end_pos)
        return repair->chain.crc == log->crc;
    struct standby_walk *walk = &repair->follower->walk;
    struct leat_frame next;
    *walk = (struct standby_walk){.range = {log->row.log_id, STANDBY_RANGE_FIRST, log->end_pos,
                                            .chain.position = repair->end_pos},
                                  .shape = standby_log_shape(log),
                                  .fetch = standby_fetch_file,
                                  .source = &repair->follower->directory,
                                  .buffer = walk->buffer};
    int rc = standby_walk_step(walk);
    if (rc != LEAT_OK)
        return rc != LEAT_ENOMEM;
    memcpy(&next, walk->buffer.bytes, sizeof(next));
    return next.previous_crc == repair->chain.crc;
}

static int segment_fetch(struct repair *repair, struct follow_server *server)
{
    struct follower *follower = repair->follower;
    struct standby_link *link = &server->link;
    struct standby_message message = {0};
    repair->chain = (struct leat_chain){.position = repair->base_pos};
    const struct standby_range range = {repair->log->row.log_id, 0, repair->end_pos, repair->chain};
    if (ftruncate(repair->file, 0) != 0 ||
        ftruncate(repair->file, (off_t)repair->log->row.segment_bytes) != 0)
        return draft_fail(follower, "write", STANDBY_REPAIR_FILE);
    int rc = standby_link_send(link, STANDBY_READ, &range, sizeof(range));
    while (rc == LEAT_OK && (rc = standby_link_receive(link, true, &message)) == LEAT_OK &&
           message.head.kind == STANDBY_FRAMES)
        rc = frames_mend(repair, &message, link->error);
    if (rc == LEAT_OK && message.head.kind != STANDBY_END)
        rc = standby_fail(link->error, LEAT_EPROTO, "it sent a message out of turn");
    if (rc != LEAT_OK)
        return follow_server_fail(follower, server, rc);
    if (message.error != LEAT_OK)
        return FOLLOW_FAIL(follower, message.error, "%s: %s", server->address.name, message.text);
    return repair_fits(repair)
               ? LEAT_OK
               : FOLLOW_FAIL(follower, LEAT_ECHAIN, "%s: it has other records there",
                             server->address.name);
}

static int servers_fetch(struct repair *repair, const struct standby_log *placed)
{
    struct follower *follower = repair->follower;
    for (uint32_t i = 0; i < follower->server_count; i++) {
        struct follow_server *server = &follower->servers[i];
        if (follow_server_has(server, placed) && follow_server_open(follower, server) == LEAT_OK &&
            segment_fetch(repair, server) == LEAT_OK)
            return LEAT_OK;
    }
    follow_servers_forget(follower);
    return FOLLOW_FAIL(follower, LEAT_ENOTFOUND, "no server has a replica of that log");
}

static int draft_install(const struct repair *repair)
{
    struct follower *follower = repair->follower;
    char name[STANDBY_NAME_BYTES], folder[STANDBY_NAME_BYTES];
    int top = follower->directory.descriptor;
    uint32_t log_id = repair->log->row.log_id;
    const struct standby_log *aimed =
        follower->target ? standby_cut_log(follower->target, log_id) : NULL;
    if (fdatasync(repair->file) != 0)
        return draft_fail(follower, "flush", STANDBY_REPAIR_FILE);
    if (mkdirat(top, standby_log_name(log_id, folder), 0700) != 0 && errno != EEXIST)
        return draft_fail(follower, "create", folder);
    if (renameat(top, STANDBY_REPAIR_FILE, top,
                 standby_segment_name(log_id, repair->base_pos, name)) != 0)
        return draft_fail(follower, "replace", name);
    uint32_t index = aimed ? (uint32_t)(aimed - follower->target->logs) : 0;
    if (aimed && repair->end_pos == repair->log->end_pos &&
        follower->copies[index].start_pos <= repair->base_pos)
        follow_reset(follower, index); /* the new file lacks a spoiled round's frames */
    return follow_name_flush(follower, folder) && fsync(top) == 0
               ? LEAT_OK
               : draft_fail(follower, "flush", folder);
}

int follow_repair(struct follower *follower, const struct standby_log *log, uint64_t base_pos)
{
    int top = follower->directory.descriptor;
    const struct standby_log *placed =
        follower->target ? standby_cut_log(follower->target, log->row.log_id) : NULL;
    struct repair repair = {
        follower, log, base_pos, least(base_pos + log->row.segment_bytes, log->end_pos),
        .file = openat(top, STANDBY_REPAIR_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
    if (repair.file < 0)
        return draft_fail(follower, "create", STANDBY_REPAIR_FILE);
    follower->round_until_ns = standby_now_ns() + FOLLOW_ROUND_NS;
    int rc = servers_fetch(&repair, placed ? placed : log);
    if (rc == LEAT_OK)
        rc = draft_install(&repair);
    close(repair.file);
    (void)unlinkat(top, STANDBY_REPAIR_FILE, 0);
    return rc;
}
