/* SPDX-License-Identifier: Apache-2.0
 *
 * A snapshot's file: the program's bytes, the kept streams, the timers, the sessions, and a trailer
 * (SV5). It has the format that was in force at its offset. Tests:
 * tests/apps/service/test_service_snapshots.py.
 */
#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "machine/machine.h"

#define TIMERS_AT_ONCE   SERVICE_LIMIT(1024u, 3u)
#define SESSIONS_AT_ONCE SERVICE_LIMIT(64u, 2u)

/* Format 1 has only the part from `progress` on, and shorter sessions. */
struct trailer {
    uint64_t session_bytes; /* of each one. The fields that it lacks are zero */
    uint8_t progress[PROGRESS_1_BYTES];
    uint32_t timer_count, session_count;
    uint64_t format;
};

struct stored_session {
    uint64_t id, number, heard_ns, timeout_ns, user;
    /* Format 2: */
    uint64_t opened_ns;
    uint8_t label_bytes;
    char label[SESSION_LABEL_BYTES];
    uint64_t reads_runs;
    struct route route;
    struct remote remote;
};

#define TRAILER_1_AT    offsetof(struct trailer, progress)
#define SESSION_1_BYTES offsetof(struct stored_session, opened_ns)
#define SESSION_BYTES   sizeof(struct stored_session)

/* Follows the kept bytes of each session that uses a ring. */
struct kept_range {
    uint64_t head_pos, tail_pos;
};

_Static_assert(sizeof(struct trailer) == 80 && SESSION_1_BYTES == 40 && SESSION_BYTES == 376 &&
                   sizeof(struct direct) == 32 && sizeof(struct timer) == 16,
               "stored formats");

int image_write(int file, struct span bytes)
{
    for (size_t done = 0; done < bytes.length;) {
        ssize_t count = write(file, (const uint8_t *)bytes.data + done, bytes.length - done);
        if (count < 0 && errno != EINTR)
            return errno == ENOSPC || errno == EDQUOT ? LEAT_ENOSPACE
                   : errno == ENOMEM                  ? LEAT_ENOMEM
                                                      : LEAT_EIO;
        done += count > 0 ? (size_t)count : 0;
    }
    return LEAT_OK;
}

int image_read(int file, uint64_t at, void *bytes, size_t length)
{
    return pread(file, bytes, length, (off_t)at) == (ssize_t)length ? LEAT_OK : LEAT_EIO;
}

static struct stored_session session_to_stored(const struct session *session)
{
    struct stored_session stored = {.id = session->id,
                                    .number = session->number,
                                    .heard_ns = session->heard_ns,
                                    .timeout_ns = session->timeout_ns,
                                    .user = session->user,
                                    .opened_ns = session->opened_ns,
                                    .label_bytes = session->label_bytes,
                                    .reads_runs = session->reads_runs,
                                    .route = session->route,
                                    .remote = session->remote};
    memcpy(stored.label, session->label, sizeof(stored.label));
    return stored;
}

static struct session session_from_stored(const struct stored_session *stored)
{
    struct session session = {.id = stored->id,
                              .number = stored->number,
                              .heard_ns = stored->heard_ns,
                              .timeout_ns = stored->timeout_ns,
                              .user = stored->user,
                              .opened_ns = stored->opened_ns,
                              .label_bytes = stored->label_bytes,
                              .reads_runs = stored->reads_runs != 0,
                              .route = stored->route,
                              .remote = stored->remote};
    memcpy(session.label, stored->label, sizeof(session.label));
    return session;
}

static int sessions_write(const struct sessions *sessions, int file, size_t session_bytes)
{
    uint8_t some[SESSIONS_AT_ONCE * SESSION_BYTES], *to = some;
    int rc = LEAT_OK;
    for (uint32_t i = 1; i <= sessions->count && rc == LEAT_OK; i++) {
        const struct stored_session stored = session_to_stored(&sessions->items[i - 1]);
        to = span_put(to, (struct span){&stored, session_bytes});
        if (i % SESSIONS_AT_ONCE == 0 || i == sessions->count) {
            rc = image_write(file, (struct span){some, (size_t)(to - some)});
            to = some;
        }
    }
    return rc;
}

static int streams_write(const struct machine *machine, int file)
{
    int rc = LEAT_OK;
    for (uint32_t i = 0; i < machine->sessions.count && rc == LEAT_OK; i++) {
        const struct queue *kept = &machine->sessions.items[i].kept;
        const struct kept_range range = {kept->head_pos, kept->tail_pos};
        if (queue_bytes(kept) > 0)
            rc =
                image_write(file, (struct span){queue_at(kept, kept->head_pos), queue_bytes(kept)});
        if (rc == LEAT_OK && machine->sessions.items[i].route.ring != 0)
            rc = image_write(file, (struct span){&range, sizeof(range)});
    }
    return rc == LEAT_OK
               ? image_write(file, (struct span){&machine->direct, sizeof(machine->direct)})
               : rc;
}

int machine_save(const struct machine *machine, int file)
{
    bool is_first = machine->progress.format == 1;
    size_t trailer_at = is_first ? TRAILER_1_AT : 0;
    struct trailer trailer = {.session_bytes = is_first ? SESSION_1_BYTES : SESSION_BYTES,
                              .timer_count = machine->timers.count,
                              .session_count = machine->sessions.count,
                              .format = machine->progress.format};
    assert(machine->phase == MACHINE_IDLE && queue_bytes(&machine->closing) == 0);
    memcpy(trailer.progress, &machine->progress, sizeof(trailer.progress));
    int rc = lseek(file, 0, SEEK_END) < 0 ? LEAT_EIO
             : is_first                   ? LEAT_OK
                                          : streams_write(machine, file);
    if (rc == LEAT_OK)
        rc = image_write(
            file, (struct span){machine->timers.heap, trailer.timer_count * sizeof(struct timer)});
    if (rc == LEAT_OK)
        rc = sessions_write(&machine->sessions, file, trailer.session_bytes);
    return rc != LEAT_OK ? rc
                         : image_write(file, (struct span){(const uint8_t *)&trailer + trailer_at,
                                                           sizeof(trailer) - trailer_at});
}

/* Returns the trailer's length. */
static int trailer_read(int file, uint64_t length, struct trailer *trailer)
{
    size_t bytes = lesser(length, sizeof(*trailer));
    if (bytes < sizeof(*trailer) - TRAILER_1_AT)
        return LEAT_ECORRUPT;
    int rc = image_read(file, length - bytes, (uint8_t *)(trailer + 1) - bytes, bytes);
    if (rc != LEAT_OK)
        return rc;
    if (trailer->format == 1) {
        trailer->session_bytes = SESSION_1_BYTES;
        return sizeof(*trailer) - TRAILER_1_AT;
    }
    return trailer->format != SERVICE_FORMAT || trailer->session_bytes > SESSION_BYTES
               ? LEAT_EVERSION
               : (int)sizeof(*trailer);
}

static int timers_read(struct timers *timers, int file, uint64_t at, uint32_t count)
{
    struct timer some[TIMERS_AT_ONCE];
    for (uint32_t i = 0; i < count; i++) {
        if (i % TIMERS_AT_ONCE == 0 &&
            image_read(file, at + i * sizeof(*some), some,
                       lesser(count - i, TIMERS_AT_ONCE) * sizeof(*some)) != LEAT_OK)
            return LEAT_EIO;
        if (timers_set(timers, some[i % TIMERS_AT_ONCE]) < 0)
            return LEAT_ENOMEM;
    }
    return LEAT_OK;
}

static int sessions_read(struct sessions *sessions, int file, uint64_t at,
                         const struct trailer *trailer)
{
    uint8_t some[SESSIONS_AT_ONCE * SESSION_BYTES];
    size_t bytes = trailer->session_bytes;
    for (uint32_t i = 0; i < trailer->session_count; i++) {
        struct stored_session stored = {0};
        if (i % SESSIONS_AT_ONCE == 0 &&
            image_read(file, at + i * bytes, some,
                       lesser(trailer->session_count - i, SESSIONS_AT_ONCE) * bytes) != LEAT_OK)
            return LEAT_EIO;
        memcpy(&stored, some + i % SESSIONS_AT_ONCE * bytes, bytes);
        const struct session session = session_from_stored(&stored);
        if (sessions_find(sessions, session.id))
            return LEAT_ECORRUPT;
        sessions_insert(sessions, &session);
    }
    return LEAT_OK;
}

/* Reads the bytes that end at *end, and moves that before them. */
static int read_back(int file, uint64_t *end, void *bytes, size_t length)
{
    return length > *end ? LEAT_ECORRUPT : image_read(file, *end -= length, bytes, length);
}

static int kept_read(struct queue *kept, int file, uint64_t *end)
{
    struct kept_range range;
    int rc = read_back(file, end, &range, sizeof(range));
    if (rc != LEAT_OK)
        return rc;
    uint64_t length = range.tail_pos - range.head_pos;
    if (length > *end || (range.head_pos | length) % sizeof(uint64_t) != 0)
        return LEAT_ECORRUPT;
    kept->head_pos = kept->tail_pos = range.head_pos;
    if (length == 0)
        return LEAT_OK;
    void *bytes = queue_add(kept, length);
    return bytes ? read_back(file, end, bytes, length) : LEAT_ENOMEM;
}

static int streams_read(struct machine *machine, int file, uint64_t *end)
{
    int rc = read_back(file, end, &machine->direct, sizeof(machine->direct));
    for (uint32_t i = machine->sessions.count; i-- > 0 && rc == LEAT_OK;) {
        struct session *session = &machine->sessions.items[i];
        if (session->route.ring != 0)
            rc = kept_read(&session->kept, file, end);
        machine->kept_bytes += queue_bytes(&session->kept);
    }
    return rc;
}

int machine_load(struct machine *machine, int file)
{
    struct trailer trailer = {0};
    off_t length = lseek(file, 0, SEEK_END);
    int rc = length < 0 ? LEAT_EIO : trailer_read(file, (uint64_t)length, &trailer);
    if (rc < 0)
        return rc;
    uint64_t timer_bytes = trailer.timer_count * sizeof(struct timer);
    uint64_t own_bytes = timer_bytes + trailer.session_count * trailer.session_bytes + (uint64_t)rc;
    if (own_bytes > (uint64_t)length || trailer.session_count > SESSIONS_MAX)
        return LEAT_ECORRUPT;
    uint64_t kept = (uint64_t)length - own_bytes;
    struct progress progress = {.format = trailer.format};
    memcpy(&progress, trailer.progress, sizeof(trailer.progress));
    machine_reset(machine, &progress);
    if ((rc = timers_read(&machine->timers, file, kept, trailer.timer_count)) != LEAT_OK ||
        (rc = sessions_read(&machine->sessions, file, kept + timer_bytes, &trailer)) != LEAT_OK)
        return rc;
    if (trailer.session_bytes > offsetof(struct stored_session, route) &&
        (rc = streams_read(machine, file, &kept)) != LEAT_OK)
        return rc;
    return ftruncate(file, (off_t)kept) == 0 && lseek(file, 0, SEEK_SET) == 0 ? LEAT_OK : LEAT_EIO;
}
