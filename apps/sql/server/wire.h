/* SPDX-License-Identifier: Apache-2.0
 *
 * The packets of the MySQL client/server protocol. This file has no I/O. Every parser checks its
 * bounds and returns false on malformed input.
 */
#ifndef SQL_WIRE_H
#define SQL_WIRE_H

#include "dialect/temporal.h"
#include "gateway/cursor.h"

#define SCRAMBLE_BYTES 20u
#define LATIN1_ID      8u        /* of the collation latin1_swedish_ci */
#define FRAME_BYTES    0xffffffu /* a frame of this length is continued by the next */

enum capability {
    CLIENT_LONG_PASSWORD = 1,
    CLIENT_FOUND_ROWS = 1 << 1,
    CLIENT_LONG_FLAG = 1 << 2,
    CLIENT_WITH_DATABASE = 1 << 3,
    CLIENT_LOCAL_FILES = 1 << 7,
    CLIENT_PROTOCOL_41 = 1 << 9,
    CLIENT_TLS = 1 << 11,
    CLIENT_TRANSACTIONS = 1 << 13,
    CLIENT_SECURE_CONNECTION = 1 << 15,
    CLIENT_MULTI_STATEMENTS = 1 << 16,
    CLIENT_MULTI_RESULTS = 1 << 17,
    CLIENT_PLUGIN = 1 << 19,
    CLIENT_ATTRIBUTES = 1 << 20,
    CLIENT_LONG_RESPONSE = 1 << 21,
};

enum status {
    STATUS_IN_TRANSACTION = 1,
    STATUS_AUTOCOMMIT = 2,
    STATUS_MORE_RESULTS = 8,
};

enum command {
    COMMAND_QUIT = 1,
    COMMAND_USE = 2,
    COMMAND_QUERY = 3,
    COMMAND_STATISTICS = 9,
    COMMAND_PING = 14,
    COMMAND_CHANGE_USER = 17,
    COMMAND_PREPARE = 22,
    COMMAND_EXECUTE = 23,
    COMMAND_LONG_DATA = 24,
    COMMAND_CLOSE = 25,
    COMMAND_RESET_STATEMENT = 26,
    COMMAND_SET_OPTION = 27,
    COMMAND_RESET = 31,
};

/* Joins frames into a packet. */
struct assembler {
    struct gateway_buffer packet;
    uint8_t header[4];
    unsigned header_bytes;
    size_t frame_left;
    bool is_complete;
    bool is_too_large; /* its bytes were dropped */
};

struct login {
    uint32_t capabilities;
    unsigned collation;
    const char *user, *database, *plugin; /* in the packet; "": none */
    struct value response;
};

struct output {
    struct gateway_buffer buffer;
    size_t packet_begin;
    uint8_t sequence;
    bool is_latin1;   /* text is converted */
    bool has_warning; /* for OK and EOF packets */
};

/* A column of a result. */
struct result_column {
    const char *name;
    struct type type;
    bool is_required, is_key, is_auto;
    const char *database, *table, *base_table, *base_name; /* NULL: it is no column of a table */
};

/* Consumes input until a packet is complete, and returns how much. */
size_t assembler_feed(struct assembler *assembler, const uint8_t *data, size_t length,
                      size_t bytes_max);
void assembler_reset(struct assembler *assembler);

bool wire_is_tls_request(const struct gateway_buffer *packet);
bool wire_parse_login(const struct gateway_buffer *packet, struct login *ret_login);
/* The plugin is left out, so that the server begins a new exchange. */
bool wire_parse_change_user(struct cursor *cursor, uint32_t capabilities, struct login *ret_login);
/* Parses COM_STMT_EXECUTE after its statement id. `types` has two bytes for each parameter and is
 * kept between executions. A value that is not VALUE_NULL on entry was sent as long data. `texts`
 * has TEMPORAL_PARAMETER_BYTES for each parameter. */
#define TEMPORAL_PARAMETER_BYTES 48u
bool wire_parse_parameters(struct cursor *cursor, unsigned count, struct gateway_buffer *types,
                           struct value *values, char *texts);

void wire_begin(struct output *output);
void wire_end(struct output *output);
void wire_packet(struct output *output, const void *data, size_t length);
void wire_greeting(struct output *output, uint32_t id, uint32_t capabilities, const char *scramble,
                   const char *plugin);
void wire_ok(struct output *output, uint64_t affected, uint64_t insert_id, unsigned status,
             const char *info);
void wire_eof(struct output *output, unsigned status);
void wire_error(struct output *output, const struct fault *fault);
void wire_count(struct output *output, unsigned count);
void wire_column(struct output *output, const struct result_column *column);
/* Returns false, and writes nothing, if a value does not have its column's type. */
bool wire_row(struct output *output, const struct result_column *columns, const struct value *row,
              unsigned count, bool is_binary);

#endif
