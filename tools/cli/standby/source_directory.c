/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives a follower's stored cut and its frames to the site's other hosts. It pins nothing, so a
 * slow host costs this one no space.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "standby/damage.h"
#include "standby/server.h"

#define NEWER_NS STANDBY_SECOND_NS /* for which a TAKE waits */

struct directory_session {
    struct standby_directory directory;
    struct standby_cut *cut; /* when the READ came */
};

static const char *_Atomic offered_path;
static _Atomic uint64_t offered_ns;

void standby_source_offer(const char *path, uint64_t time_ns)
{
    offered_path = path;
    offered_ns = time_ns;
}

static int cut_load(struct standby_session *session, struct standby_cut **ret_cut)
{
    struct standby_directory *directory = &((struct directory_session *)session->source)->directory;
    if (directory->path[0])
        standby_close(directory);
    int rc = standby_open(directory, offered_path, false);
    if (rc == LEAT_OK)
        rc = standby_load(directory, ret_cut);
    return rc == LEAT_OK ? rc : standby_fail(session->error, rc, "%s", directory->error);
}

static int directory_take(struct standby_session *session, uint64_t after_ns,
                          struct standby_cut **ret_cut)
{
    for (uint64_t until_ns = standby_now_ns() + NEWER_NS;
         offered_ns <= after_ns && standby_now_ns() < until_ns;)
        usleep(10000);
    return cut_load(session, ret_cut);
}

static int directory_prepare(struct standby_session *session)
{
    struct directory_session *own = session->source;
    free(own->cut);
    own->cut = NULL;
    return cut_load(session, &own->cut);
}

static int directory_fetch(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                           size_t length_bytes, void *to)
{
    struct standby_session *session = source;
    struct standby_directory *directory = &((struct directory_session *)session->source)->directory;
    int rc = standby_fetch_file(directory, log_id, base_pos, position, length_bytes, to);
    return rc == LEAT_OK ? rc : standby_fail(session->error, rc, "%s", directory->error);
}

static int directory_open(struct standby_session *session)
{
    const struct directory_session *own = session->source;
    struct standby_walk *walk = &session->walk;
    const struct standby_log *log = standby_cut_log(own->cut, walk->range.log_id);
    if (!log || walk->range.chain.position < log->start_pos || walk->range.end_pos > log->end_pos)
        return standby_fail(session->error, LEAT_ETRIMMED, "its stored cut lacks that part");
    walk->shape = standby_log_shape(log);
    walk->fetch = directory_fetch;
    walk->source = session;
    return LEAT_OK;
}

/* SB18. Only a walk fails with these errors. */
static void directory_close(struct standby_session *session, int rc)
{
    const struct directory_session *own = session->source;
    const struct standby_walk *walk = &session->walk;
    if (rc == LEAT_ECORRUPT || rc == LEAT_EIO)
        (void)standby_damage_note(
            &own->directory,
            (struct standby_segment){walk->range.log_id,
                                     leat_segment_base(&walk->shape, walk->range.chain.position)});
}

static void directory_end(struct standby_session *session)
{
    struct directory_session *own = session->source;
    if (own->directory.path[0])
        standby_close(&own->directory);
    free(own->cut);
}

const struct standby_source standby_directory_source = {
    .is_follower = true,
    .session_bytes = sizeof(struct directory_session),
    .take = directory_take,
    .prepare = directory_prepare,
    .open = directory_open,
    .close = directory_close,
    .end = directory_end,
};
