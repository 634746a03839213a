/* SPDX-License-Identifier: Apache-2.0
 *
 * Cuts a file or a pipe into records. It reads by itself, not through stdio, whose reads block
 * while nobody looks after the appends that are on their way. Tests: tests/client/test_cli.sh,
 * tests/system/tools/test_cli.py.
 */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/text/line.h"
#include "common/leat_cli.h"

#define BUFFER_BYTES (256u << 10)
#define LENGTH_MAX   (256u << 20) /* larger than any log's largest entry */

/* A sentence on why there is no further record. */
__attribute__((format(printf, 2, 3))) static int input_broken(struct cli_input *input,
                                                              const char *format, ...)
{
    va_list arguments;
    int at = snprintf(input->broken, sizeof(input->broken), "%.250s: ", input->name);
    va_start(arguments, format);
    vsnprintf(input->broken + at, sizeof(input->broken) - (size_t)at, format, arguments);
    va_end(arguments);
    return -1;
}

/* Bytes are there. False: the input ended, broke, or is to be read no more. */
static bool input_fill(struct cli_input *input)
{
    while (input->begin == input->end) {
        if (input->ended || input->broken[0] || !input->wait(input->context, input->descriptor))
            return false;
        ssize_t bytes = read(input->descriptor, input->buffer, BUFFER_BYTES);
        if (bytes < 0 && errno != EINTR && errno != EAGAIN)
            input_broken(input, "%s", strerror(errno));
        input->ended = bytes == 0;
        input->begin = 0;
        input->end = bytes > 0 ? (size_t)bytes : 0;
    }
    return true;
}

/* Fewer bytes than wanted: there are no more. */
static size_t input_take(struct cli_input *input, char *to, size_t wanted)
{
    size_t got = 0;
    while (got < wanted && input_fill(input)) {
        size_t there = input->end - input->begin;
        size_t bytes = wanted - got < there ? wanted - got : there;
        memcpy(to + got, input->buffer + input->begin, bytes);
        input->begin += bytes;
        got += bytes;
    }
    return got;
}

/* Without a further record: -1 when that is an error. */
static int input_end(const struct cli_input *input)
{
    return input->broken[0] ? -1 : 0;
}

/* Not more of an endless line than shows that it is too long. */
static int next_line(struct cli_input *input, size_t *ret_bytes)
{
    size_t bytes = 0;
    while (bytes <= input->record_max && input_fill(input)) {
        size_t there = input->end - input->begin, room = input->record_max + 1 - bytes;
        const char *from = input->buffer + input->begin;
        const char *newline = memchr(from, '\n', there < room ? there : room);
        bytes += input_take(input, input->record + bytes,
                            newline        ? (size_t)(newline + 1 - from)
                            : there < room ? there
                                           : room);
        if (newline)
            break;
    }
    *ret_bytes = bytes;
    bool whole = bytes > input->record_max || (bytes > 0 && input->record[bytes - 1] == '\n');
    return whole || (bytes > 0 && input->ended) ? 1 : input_end(input);
}

/* A byte order mark would join a key. Files that were concatenated have one on a later line too. */
static int line_check(struct cli_input *input, size_t *io_bytes)
{
    char *line = input->record;
    const char *problem =
        leat_line_problem(line, *io_bytes, input->record_count == 0, !input->is_text);
    if (problem)
        return input_broken(input, "%s%s", problem,
                            input->is_text ? "" : ", or append its bytes with --raw");
    if (input->is_text && *io_bytes <= input->record_max && leat_has_bom(line, *io_bytes)) {
        *io_bytes -= LEAT_BOM_BYTES;
        memmove(line, line + LEAT_BOM_BYTES, *io_bytes);
    }
    return 1;
}

bool cli_input_is_blank(const struct cli_input *input)
{
    bool is_blank = input->cut == CLI_LINES && input->last_bytes <= input->record_max;
    for (size_t i = 0; is_blank && i < input->last_bytes; i++)
        is_blank = isspace((unsigned char)input->record[i]);
    return is_blank;
}

static int next_length(struct cli_input *input, size_t *ret_bytes)
{
    uint8_t prefix[4];
    size_t got = input_take(input, (char *)prefix, sizeof(prefix));
    if (got < sizeof(prefix) && (got == 0 || !input->ended))
        return input_end(input);
    if (got < sizeof(prefix))
        return input_broken(input, "ends inside the length of record %" PRIu64,
                            input->record_count);
    *ret_bytes = (size_t)prefix[0] | (size_t)prefix[1] << 8 | (size_t)prefix[2] << 16 |
                 (size_t)prefix[3] << 24;
    if (*ret_bytes > LENGTH_MAX)
        return input_broken(input,
                            "the length prefix of record %" PRIu64
                            " is %zu, expected at most %u: is the input length-prefixed?",
                            input->record_count, *ret_bytes, LENGTH_MAX);
    return 1;
}

/* As much of a record that is larger than the log takes as shows that. */
static int next_bytes(struct cli_input *input, size_t wanted, size_t *ret_bytes)
{
    wanted = wanted > input->record_max ? input->record_max + 1 : wanted;
    *ret_bytes = input_take(input, input->record, wanted);
    if (*ret_bytes == wanted)
        return 1;
    if (!input->ended)
        return input_end(input);
    if (input->cut == CLI_LENGTH_PREFIX)
        return input_broken(input, "ends inside record %" PRIu64, input->record_count);
    return *ret_bytes > 0;
}

int cli_input_next(struct cli_input *input, size_t *ret_bytes)
{
    size_t wanted = input->piece_bytes;
    int more = input->cut == CLI_LINES           ? next_line(input, ret_bytes)
               : input->cut == CLI_LENGTH_PREFIX ? next_length(input, &wanted)
                                                 : 1;
    if (more > 0 && input->cut != CLI_LINES)
        more = next_bytes(input, wanted, ret_bytes);
    else if (more > 0)
        more = line_check(input, ret_bytes);
    input->record_count += more > 0;
    if (more > 0)
        input->last_bytes =
            input->cut != CLI_LINES && *ret_bytes > input->record_max ? wanted : *ret_bytes;
    return more;
}

static bool wait_until(void *context, int descriptor)
{
    const struct timespec *end = context;
    struct timespec now;
    struct pollfd look = {.fd = descriptor, .events = POLLIN};
    clock_gettime(CLOCK_MONOTONIC, &now);
    long left_ms = (end->tv_sec - now.tv_sec) * 1000 + (end->tv_nsec - now.tv_nsec) / 1000000;
    return left_ms > 0 && poll(&look, 1, (int)left_ms) > 0;
}

bool cli_input_measure(struct cli_input *input)
{
    struct timespec end;
    if (input->cut != CLI_LINES || input->last_bytes <= input->record_max ||
        input->record[input->record_max] == '\n')
        return true;
    clock_gettime(CLOCK_MONOTONIC, &end);
    end.tv_sec++;
    input->wait = wait_until;
    input->context = &end;
    const char *newline = NULL;
    while (!newline && input_fill(input)) {
        const char *from = input->buffer + input->begin;
        newline = memchr(from, '\n', input->end - input->begin);
        input->last_bytes += newline ? (size_t)(newline + 1 - from) : input->end - input->begin;
        input->begin = input->end;
    }
    input->context = NULL;
    return newline || input->ended;
}

bool cli_input_begin(struct cli_input *input)
{
    input->buffer = malloc(BUFFER_BYTES);
    input->record = malloc(input->record_max + 1);
    return input->buffer && input->record;
}

void cli_input_end(struct cli_input *input)
{
    free(input->buffer);
    free(input->record);
}
