/* SPDX-License-Identifier: Apache-2.0
 *
 * Lends the program the file of a snapshot or a restore. See server_private.h.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "server/server_private.h"

static int give_file(struct leat_server *server, uint32_t kind, struct leat_input *input)
{
    assert(server->file_kind == 0 && server->machine->phase == MACHINE_IDLE);
    server->file_kind = kind;
    *input = machine_input(server->machine, kind);
    input->code = server->file;
    if (server->file >= 0) {
        input->data = server->path;
        input->length =
            (size_t)snprintf(server->path, sizeof(server->path), "/proc/self/fd/%d", server->file);
    }
    return 1;
}

int server_give_snapshot(struct leat_server *server, int file, struct leat_input *input)
{
    server->file = file;
    if (server->file < 0)
        return server_explain(server, LEAT_ESYSTEM, "no file descriptor is left for a snapshot");
    return give_file(server, LEAT_INPUT_SNAPSHOT, input);
}

int server_give_restore(struct leat_server *server, int file, bool is_marked,
                        struct leat_input *input)
{
    struct machine *machine = server->machine;
    int rc = LEAT_OK;
    server->file = file;
    if (file < 0)
        machine_reset(machine, NULL);
    else if ((rc = machine_load(machine, file)) != LEAT_OK)
        return rc;
    if (machine->progress.version <= machine->version_max) {
        rc = give_file(server, LEAT_INPUT_RESTORE, input);
        input->id = file >= 0 && is_marked;
        return rc;
    }
    fault_write(&server->fault, FAULT_TOO_OLD, machine->progress.offset - 1,
                "the snapshot at offset %" PRIu64 " has version %" PRIu64
                ", and the program has only version %" PRIu64,
                machine->progress.offset, machine->progress.version, machine->version_max);
    return LEAT_EVERSION;
}

void server_fail_file(struct leat_server *server, struct span reason)
{
    bool writes = server->file_kind == LEAT_INPUT_SNAPSHOT;
    uint64_t offset = server->machine->progress.offset;
    fault_write(&server->fault, writes ? FAULT_SNAPSHOT : FAULT_RESTORE, offset,
                "%s at offset %" PRIu64 " failed: %.*s",
                writes              ? "writing the snapshot"
                : server->file >= 0 ? "loading the snapshot"
                                    : "creating the state",
                offset, (int)lesser(reason.length, 200),
                reason.data ? (const char *)reason.data : "");
}

int server_end_file(struct leat_server *server)
{
    uint32_t kind = server->file_kind;
    int rc = kind == LEAT_INPUT_SNAPSHOT ? machine_save(server->machine, server->file) : LEAT_OK;
    if (rc != LEAT_OK && server->fault.kind == FAULT_NONE)
        server_fail_file(server, (struct span){leat_error_text(rc), strlen(leat_error_text(rc))});
    server->file_kind = 0;
    rc = server->driver->file_done(server, kind,
                                   server->fault.kind != FAULT_NONE ? &server->fault : NULL);
    if (rc == LEAT_OK)
        server->fault = (struct fault){0};
    if (server->file >= 0)
        close(server->file);
    server->file = -1;
    return rc;
}
