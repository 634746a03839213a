/* SPDX-License-Identifier: Apache-2.0
 *
 * A SQLite VFS whose database file is an engine's view. A journal begins in memory and
 * continues in a temporary file. Locks do nothing, because a view never changes under a reader
 * and a database has one writer.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replica/engine.h"

#define CHANGE_COUNTER_OFFSET 24
#define ACCESSES_PER_PULSE    64u
#define JOURNAL_MEMORY_BYTES  (2u << 20)

struct file {
    sqlite3_file base;
    struct engine *engine;
    struct view *view; /* the engine's own, or an attached one */
};

static sqlite3_vfs vfs, *system_vfs;
static struct file expected;

static struct engine *usable_engine(sqlite3_file *file)
{
    struct engine *engine = ((struct file *)file)->engine;
    const struct view *view = ((struct file *)file)->view;
    if (++engine->page_accesses % ACCESSES_PER_PULSE == 0)
        engine_pulse(engine); /* some single instructions of SQLite read a whole table */
    return view->database && !view->is_lost ? engine : NULL;
}

static int store_failed(struct engine *engine, int code)
{
    fault_set(&engine->fault, ER_STORAGE, "The page file in --dir failed: %s", strerror(errno));
    return code;
}

static int file_read(sqlite3_file *file, void *to, int length, sqlite3_int64 position)
{
    struct engine *engine = usable_engine(file);
    const struct view *view = ((struct file *)file)->view;
    unsigned offset = (unsigned)(position % PAGE_BYTES);
    if (!engine || offset + (unsigned)length > PAGE_BYTES)
        return SQLITE_IOERR_READ;
    /* SQLite keeps its cache if the change counter is the same, but a discarded commit and the one
     * that replaced it can have the same counter. */
    if (position == CHANGE_COUNTER_OFFSET && engine->forgets_pages && view == &engine->view) {
        engine->forgets_pages = false;
        memset(to, 0xff, (size_t)length);
        return SQLITE_OK;
    }
    if (position / PAGE_BYTES >= view_page_count(view)) {
        memset(to, 0, (size_t)length);
        return SQLITE_IOERR_SHORT_READ;
    }
    const uint8_t *page =
        store_read(&view->database->store, (uint32_t)(position / PAGE_BYTES), view->version);
    if (!page)
        return store_failed(engine, SQLITE_IOERR_READ);
    memcpy(to, page + offset, (size_t)length);
    return SQLITE_OK;
}

static int file_write(sqlite3_file *file, const void *from, int length, sqlite3_int64 position)
{
    struct engine *engine = usable_engine(file);
    const struct view *view = ((struct file *)file)->view;
    if (!engine || !view->is_writer || length != PAGE_BYTES || position % PAGE_BYTES)
        return SQLITE_IOERR_WRITE;
    if (position / PAGE_BYTES >= PAGES_MAX)
        return SQLITE_FULL;
    uint8_t *page = store_write(&view->database->store, (uint32_t)(position / PAGE_BYTES), false);
    if (!page)
        return store_failed(engine, SQLITE_IOERR_WRITE);
    memcpy(page, from, PAGE_BYTES);
    return SQLITE_OK;
}

/* A rollback can take back the transaction's own growth. Committed pages never go. */
static int file_truncate(sqlite3_file *file, sqlite3_int64 bytes)
{
    struct engine *engine = usable_engine(file);
    const struct view *view = ((struct file *)file)->view;
    if (!engine || !view->is_writer ||
        bytes / PAGE_BYTES < view->database->store.top->below->page_count)
        return SQLITE_IOERR_TRUNCATE;
    store_truncate(&view->database->store, (uint32_t)(bytes / PAGE_BYTES));
    return SQLITE_OK;
}

static int file_size(sqlite3_file *file, sqlite3_int64 *ret_bytes)
{
    struct engine *engine = usable_engine(file);
    const struct view *view = ((struct file *)file)->view;
    if (!engine)
        return SQLITE_IOERR_FSTAT;
    *ret_bytes = (sqlite3_int64)view_page_count(view) * PAGE_BYTES;
    return SQLITE_OK;
}

static int file_nothing(sqlite3_file *file)
{
    (void)file;
    return 0;
}

static int file_ignore(sqlite3_file *file, int argument)
{
    (void)file;
    (void)argument;
    return SQLITE_OK;
}

static int file_is_reserved(sqlite3_file *file, int *ret_is_reserved)
{
    (void)file;
    *ret_is_reserved = 0;
    return SQLITE_OK;
}

static int file_control(sqlite3_file *file, int operation, void *argument)
{
    (void)file;
    (void)operation;
    (void)argument;
    return SQLITE_NOTFOUND;
}

static const sqlite3_io_methods methods = {
    .iVersion = 1,
    .xClose = file_nothing,
    .xRead = file_read,
    .xWrite = file_write,
    .xTruncate = file_truncate,
    .xSync = file_ignore,
    .xFileSize = file_size,
    .xLock = file_ignore,
    .xUnlock = file_ignore,
    .xCheckReservedLock = file_is_reserved,
    .xFileControl = file_control,
    .xSectorSize = file_nothing,
    .xDeviceCharacteristics = file_nothing,
};

/* ---- journals ---- */

struct journal {
    sqlite3_file base;
    struct gateway_buffer head; /* the first JOURNAL_MEMORY_BYTES */
    int rest;                   /* the file of the others, or -1 */
    size_t bytes;
};

static size_t head_bytes(size_t position, size_t length)
{
    size_t room = position < JOURNAL_MEMORY_BYTES ? JOURNAL_MEMORY_BYTES - position : 0;
    return length < room ? length : room;
}

static int journal_read(sqlite3_file *file, void *to, int length, sqlite3_int64 position)
{
    struct journal *journal = (struct journal *)file;
    size_t at = (size_t)position, left = at < journal->bytes ? journal->bytes - at : 0;
    size_t count = (size_t)length < left ? (size_t)length : left, first = head_bytes(at, count);
    memset(to, 0, (size_t)length);
    if (first)
        memcpy(to, journal->head.bytes + at, first);
    if (count > first && pread(journal->rest, (char *)to + first, count - first,
                               (off_t)(at + first)) != (ssize_t)(count - first))
        return SQLITE_IOERR_READ;
    return count < (size_t)length ? SQLITE_IOERR_SHORT_READ : SQLITE_OK;
}

static bool open_rest(struct journal *journal)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/journal-XXXXXX", sqlite3_temp_directory);
    journal->rest = mkostemp(path, O_CLOEXEC);
    return journal->rest >= 0 && unlink(path) == 0;
}

static int journal_write(sqlite3_file *file, const void *from, int length, sqlite3_int64 position)
{
    struct journal *journal = (struct journal *)file;
    size_t at = (size_t)position, end = at + (size_t)length, first = head_bytes(at, (size_t)length);
    if (head_bytes(0, end) > journal->head.length) {
        size_t missing = head_bytes(0, end) - journal->head.length;
        memset(buffer_extend(&journal->head, missing), 0, missing);
    }
    if (first)
        memcpy(journal->head.bytes + at, from, first);
    size_t others = (size_t)length - first;
    if (others && ((journal->rest < 0 && !open_rest(journal)) ||
                   pwrite(journal->rest, (const char *)from + first, others, (off_t)(at + first)) !=
                       (ssize_t)others))
        return SQLITE_FULL;
    journal->bytes = end > journal->bytes ? end : journal->bytes;
    return SQLITE_OK;
}

static int journal_truncate(sqlite3_file *file, sqlite3_int64 bytes)
{
    struct journal *journal = (struct journal *)file;
    journal->bytes = (size_t)bytes < journal->bytes ? (size_t)bytes : journal->bytes;
    return SQLITE_OK;
}

static int journal_size(sqlite3_file *file, sqlite3_int64 *ret_bytes)
{
    *ret_bytes = (sqlite3_int64)((struct journal *)file)->bytes;
    return SQLITE_OK;
}

static int journal_close(sqlite3_file *file)
{
    struct journal *journal = (struct journal *)file;
    gateway_buffer_release(&journal->head);
    if (journal->rest >= 0)
        close(journal->rest);
    return SQLITE_OK;
}

static const sqlite3_io_methods journal_methods = {
    .iVersion = 1,
    .xClose = journal_close,
    .xRead = journal_read,
    .xWrite = journal_write,
    .xTruncate = journal_truncate,
    .xSync = file_ignore,
    .xFileSize = journal_size,
    .xLock = file_ignore,
    .xUnlock = file_ignore,
    .xCheckReservedLock = file_is_reserved,
    .xFileControl = file_control,
    .xSectorSize = file_nothing,
    .xDeviceCharacteristics = file_nothing,
};

/* ---- the file system ---- */

static int vfs_open(sqlite3_vfs *self, const char *name, sqlite3_file *file, int flags,
                    int *ret_flags)
{
    (void)self;
    if (flags & (SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_SUBJOURNAL | SQLITE_OPEN_SUPER_JOURNAL)) {
        *(struct journal *)file = (struct journal){.base.pMethods = &journal_methods, .rest = -1};
        return SQLITE_OK;
    }
    if (!name)
        return system_vfs->xOpen(system_vfs, NULL, file, flags, ret_flags);
    file->pMethods = NULL;
    if (!(flags & SQLITE_OPEN_MAIN_DB) || !expected.engine)
        return SQLITE_CANTOPEN;
    *(struct file *)file = expected;
    expected.engine = NULL;
    if (ret_flags)
        *ret_flags = flags;
    return SQLITE_OK;
}

static int vfs_delete(sqlite3_vfs *self, const char *name, int syncs)
{
    (void)self;
    (void)name;
    (void)syncs;
    return SQLITE_OK;
}

static int vfs_access(sqlite3_vfs *self, const char *name, int flags, int *ret_exists)
{
    (void)self;
    (void)name;
    (void)flags;
    *ret_exists = 0;
    return SQLITE_OK;
}

static int vfs_path(sqlite3_vfs *self, const char *name, int bytes, char *path)
{
    (void)self;
    sqlite3_snprintf(bytes, path, "%s", name);
    return SQLITE_OK;
}

void vfs_expect(struct engine *engine, struct view *view)
{
    expected = (struct file){{&methods}, engine, view};
}

bool vfs_register(void)
{
    system_vfs = sqlite3_vfs_find(NULL);
    if (!system_vfs)
        return false;
    vfs = *system_vfs;
    vfs.zName = VFS_NAME;
    vfs.szOsFile += (int)sizeof(struct journal);
    vfs.xOpen = vfs_open;
    vfs.xDelete = vfs_delete;
    vfs.xAccess = vfs_access;
    vfs.xFullPathname = vfs_path;
    return sqlite3_vfs_register(&vfs, 0) == SQLITE_OK;
}
