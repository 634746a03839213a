/* SPDX-License-Identifier: Apache-2.0
 *
 * See input.h.
 */
#include "input.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/line.h"
#include "leat/server.h"

#define INPUT_BYTES_MAX (1u << 30)

static int cannot_read(const char *path)
{
    if (!bench_interrupted)
        (void)fprintf(stderr, "logbench: cannot read %s: %s\n", path, strerror(errno));
    return 1;
}

/* Leaves room for a terminator. False: see errno. */
static bool read_all(FILE *file, struct input *input, size_t *ret_length)
{
    size_t length = 0;
    for (size_t capacity = 1u << 16; capacity <= INPUT_BYTES_MAX; capacity *= 2) {
        char *bytes = realloc(input->bytes, capacity);
        if (!bytes)
            return false;
        input->bytes = bytes;
        length += fread(bytes + length, 1, capacity - length, file);
        *ret_length = length;
        if (length < capacity)
            return !ferror(file);
    }
    errno = EFBIG;
    return false;
}

/* Returns 0, or 1 after a line on stderr. */
static int split(const char *path, struct input *input, size_t length)
{
    char *end = input->bytes + length;
    size_t count = 1, number = 0;
    for (const char *at = input->bytes; at < end; at++)
        count += *at == '\n';
    input->lines = calloc(count, sizeof(*input->lines));
    if (!input->lines)
        return cannot_read(path);
    for (char *at = input->bytes, *next; at < end; at = next) {
        char *newline = memchr(at, '\n', (size_t)(end - at));
        next = newline ? newline + 1 : end;
        size_t text_bytes = (size_t)(next - at);
        const char *problem = leat_line_problem(at, text_bytes, number == 0, true);
        if (problem) {
            (void)fprintf(stderr, "logbench: %s %s\n", path, problem);
            return 1;
        }
        char *text = at + (leat_line_text(at, &text_bytes) - at);
        text[text_bytes] = 0;
        number++;
        if (text_bytes > 0)
            /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the bytes end with a spare one */
            input->lines[input->count++] =
                (struct input_line){text, text_bytes, number, strspn(text, " \t") == text_bytes};
    }
    return 0;
}

int input_read(const char *path, const char *expected, struct input *input)
{
    size_t length = 0;
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    *input = (struct input){0};
    if (!file)
        return cannot_read(path);
    int failed = read_all(file, input, &length) ? 0 : cannot_read(path);
    if (file != stdin)
        (void)fclose(file);
    if (failed || split(path, input, length))
        return 1;
    if (input->count == 0)
        (void)fprintf(stderr, "logbench: %s is empty, expected %s\n", path, expected);
    return input->count == 0;
}

void input_release(struct input *input)
{
    free(input->bytes);
    free(input->lines);
    *input = (struct input){0};
}

/* Blanks may stand between bytes. */
static bool hex_decode(struct input_line *line)
{
    size_t length = 0;
    for (size_t at = 0; at < line->length; at++) {
        const char pair[] = {line->text[at], line->text[at + 1], 0};
        if (isblank((unsigned char)pair[0]))
            continue;
        if (!isxdigit((unsigned char)pair[0]) || !isxdigit((unsigned char)pair[1]))
            return false;
        line->text[length++] = (char)strtoul(pair, NULL, 16);
        at++;
    }
    line->length = length;
    return true;
}

static int filler_make(size_t size_bytes, struct input *input)
{
    *input = (struct input){malloc(size_bytes + 1), calloc(1, sizeof(*input->lines)), 1};
    if (!input->bytes || !input->lines)
        return bench_fail("the command", LEAT_ENOMEM);
    memset(input->bytes, 'Z', size_bytes);
    input->bytes[size_bytes] = 0;
    input->lines[0] = (struct input_line){.text = input->bytes, .length = size_bytes};
    return 0;
}

int input_commands(const struct bench_options *options, struct input *input)
{
    const char *path = options->call.commands;
    if (!path)
        return filler_make(options->size_bytes, input);
    if (input_read(path, "a command on each line", input))
        return 1;
    for (struct input_line *line = input->lines; line < input->lines + input->count; line++) {
        if (line->is_blank) {
            (void)fprintf(stderr,
                          "logbench: %s:%zu: the line has only blanks: empty it, or give such a "
                          "command with --hex\n",
                          path, line->number);
            return 1;
        }
        if (options->call.is_hex && !hex_decode(line)) {
            (void)fprintf(stderr, "logbench: %s:%zu: expected pairs of hex digits, like 0a 1f\n",
                          path, line->number);
            return 1;
        }
        if (line->length > LEAT_OUTPUT_BYTES) {
            (void)fprintf(stderr,
                          "logbench: %s:%zu: the command has %zu bytes, expected at most %u\n",
                          path, line->number, line->length, LEAT_OUTPUT_BYTES);
            return 1;
        }
    }
    return 0;
}

/* A byte order mark stays, as in leat service call: the gateway tries both. */
int input_password(struct bench_options *options)
{
    static char password[1024];
    const char *path = options->call.password_file;
    if (!path)
        return 0;
    FILE *file = fopen(path, "re");
    if (!file)
        return cannot_read(path);
    bool has_line = fgets(password, sizeof(password), file);
    (void)fclose(file);
    if (!has_line) {
        (void)fprintf(stderr, "logbench: %s has no password\n", path);
        return 1;
    }
    if (leat_is_utf16(password, strlen(password) + 1))
        (void)fprintf(stderr, "logbench: warning: %s " LEAT_UTF16_ADVICE "\n", path);
    password[strcspn(password, "\r\n")] = 0;
    options->call.password = password;
    return 0;
}
