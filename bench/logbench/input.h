/* SPDX-License-Identifier: Apache-2.0
 *
 * What logbench reads from the user's files: commands, a password, and earlier results.
 * Main thread only. Tests: tests/bench/test_calls.py.
 */
#ifndef LEAT_BENCH_INPUT_H
#define LEAT_BENCH_INPUT_H

#include "bench.h"

struct input_line {
    char *text; /* terminated */
    size_t length;
    size_t number; /* from 1; 0: it is from no file */
    bool is_blank;
};

struct input {
    char *bytes;
    struct input_line *lines;
    size_t count;
};

/* Each returns 0, or 1 after a line on stderr. Release the input in both cases. */

/* The lines that are not empty, without line ends and byte order marks. "-" is stdin. There is at
 * least one; `expected` tells the user what a line should hold. */
int input_read(const char *path, const char *expected, struct input *input);
/* The lines of --commands, or else one command of --size. */
int input_commands(const struct bench_options *options, struct input *input);
void input_release(struct input *input);

/* Sets call.password from --password-file, if that is given. */
int input_password(struct bench_options *options);

#endif
