/* SPDX-License-Identifier: Apache-2.0
 *
 * `leat service replay` creates a file with this struct, and names it in the environment of the
 * user's program. The library maps the file, so it shows the offset even after a crash.
 * The tool and the library may be of different releases. Release 0.5 has only the first struct.
 */
#ifndef LEAT_SERVICE_REPORT_H
#define LEAT_SERVICE_REPORT_H

#include "machine/control.h"

#define REPORT_VARIABLE "LEAT_REPLAY"
#define REPORT_FORMAT   1u

enum report_state { REPORT_UNOPENED, REPORT_RUNNING, REPORT_ENDED };

struct report_output {
    uint64_t length; /* 0: there is no such output */
    uint8_t stored[1u << 20];
};

struct replay_report {
    /* From the tool: */
    uint64_t format;
    char name[LEAT_LONG_NAME_BYTES];
    char socket[256];         /* replaces the program's */
    uint64_t snapshot_offset; /* to start from; 0: the oldest state whose commands are kept */
    /* From the library: */
    uint32_t state;
    int32_t error;                             /* 0: no output differs */
    uint64_t begin_offset, offset, end_offset; /* of the commands */
    uint64_t equal, trimmed, unpublished;      /* outputs; only the first kind was compared */
    struct fault fault;                        /* its text explains every error */
    struct report_output published, replayed;  /* LEAT_EDIFFERS */
};

/* It follows the report, if the file is long enough. */
struct replay_extension {
    /* From the tool: */
    char history_path[64]; /* of a named pipe, which gets each command; empty: none */
    /* From the library: */
    uint64_t is_known; /* 1 */
    uint64_t commands; /* without the other records */
};

struct replay_file {
    struct replay_report report;
    struct replay_extension extension;
};

/* In that pipe, the key, the command and the reply follow it. */
struct replayed_command {
    uint64_t offset, time_ns, session;
    uint32_t user;
    int16_t error;
    uint8_t has_key, has_reply;
    uint32_t key_bytes, command_bytes, reply_bytes, reserved;
};

#endif
