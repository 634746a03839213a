/* SPDX-License-Identifier: Apache-2.0
 *
 * A snapshot as a file in memory: the program's bytes, the timers, the sessions, and a trailer
 * (SV5). Tests: tests/apps/service/test_service_snapshots.py.
 */
#include <assert.h>
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "machine/machine.h"

#define IMAGE_FORMAT 1u

struct trailer {
    struct progress progress;
    uint32_t timer_count, session_count;
    uint64_t format;
};

_Static_assert(sizeof(struct trailer) == 72 && sizeof(struct session) == 40 &&
                   sizeof(struct timer) == 16,
               "stored formats");

int image_create(void)
{
    int file = memfd_create("leat-snapshot", MFD_CLOEXEC);
    return file >= 0 ? file : LEAT_ESYSTEM;
}

int image_write(int file, struct span bytes)
{
    for (size_t done = 0; done < bytes.length;) {
        ssize_t count = write(file, (const uint8_t *)bytes.data + done, bytes.length - done);
        if (count < 0 && errno != EINTR)
            return errno == EBADF ? LEAT_EIO : LEAT_ENOMEM;
        done += count > 0 ? (size_t)count : 0;
    }
    return LEAT_OK;
}

int image_read(int file, uint64_t at, void *bytes, size_t length)
{
    return pread(file, bytes, length, (off_t)at) == (ssize_t)length ? LEAT_OK : LEAT_EIO;
}

int machine_save(const struct machine *machine, int file)
{
    const struct trailer trailer = {machine->progress, machine->timers.count,
                                    machine->sessions.count, IMAGE_FORMAT};
    const struct span parts[] = {
        {machine->timers.heap, trailer.timer_count * sizeof(struct timer)},
        {machine->sessions.items, trailer.session_count * sizeof(struct session)},
        {&trailer, sizeof(trailer)}};
    assert(machine->phase == MACHINE_IDLE);
    int rc = lseek(file, 0, SEEK_END) < 0 ? LEAT_EIO : LEAT_OK;
    for (unsigned i = 0; i < 3 && rc == LEAT_OK; i++)
        rc = image_write(file, parts[i]);
    return rc;
}

/* Returns how many bytes are the program's. */
static int64_t image_parse(struct machine *machine, const uint8_t *bytes, size_t length)
{
    struct trailer trailer;
    struct timer timer;
    struct session session;
    memcpy(&trailer, bytes + length - sizeof(trailer), sizeof(trailer));
    size_t own_bytes = trailer.timer_count * sizeof(timer) +
                       trailer.session_count * sizeof(session) + sizeof(trailer);
    if (trailer.format != IMAGE_FORMAT)
        return LEAT_EVERSION;
    if (own_bytes > length || trailer.session_count > SESSIONS_MAX)
        return LEAT_ECORRUPT;
    machine_reset(machine, &trailer.progress);
    const uint8_t *at = bytes + length - own_bytes;
    for (uint32_t i = 0; i < trailer.timer_count; i++, at += sizeof(timer)) {
        memcpy(&timer, at, sizeof(timer));
        if (timers_set(&machine->timers, timer) < 0)
            return LEAT_ENOMEM;
    }
    for (uint32_t i = 0; i < trailer.session_count; i++, at += sizeof(session)) {
        memcpy(&session, at, sizeof(session));
        if (sessions_find(&machine->sessions, session.id))
            return LEAT_ECORRUPT;
        sessions_insert(&machine->sessions, session);
    }
    return (int64_t)(length - own_bytes);
}

int machine_load(struct machine *machine, int file)
{
    off_t length = lseek(file, 0, SEEK_END);
    if (length < (off_t)sizeof(struct trailer))
        return LEAT_ECORRUPT;
    void *bytes = mmap(NULL, (size_t)length, PROT_READ, MAP_SHARED, file, 0);
    if (bytes == MAP_FAILED)
        return LEAT_ENOMEM;
    int64_t kept = image_parse(machine, bytes, (size_t)length);
    munmap(bytes, (size_t)length);
    if (kept < 0)
        return (int)kept;
    return ftruncate(file, kept) == 0 && lseek(file, 0, SEEK_SET) == 0 ? LEAT_OK : LEAT_EIO;
}
