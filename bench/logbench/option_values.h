/* SPDX-License-Identifier: Apache-2.0
 *
 * The values of logbench's options, checked against their bounds. Main thread only.
 * Tests: tests/bench/test_logbench.py.
 */
#ifndef LEAT_BENCH_OPTION_VALUES_H
#define LEAT_BENCH_OPTION_VALUES_H

#include "bench.h"

/* After one of the functions below failed: what it would have accepted. */
const char *parse_expected(void);

/* `unit_bytes` 0: a count. Otherwise a size, counted in that unit. */
bool parse_amount(const char *text, uint64_t unit_bytes, double low, double high,
                  unsigned *ret_value);

bool parse_seconds(const char *text, double low, double high, double *ret_seconds);

/* Per cent, with or without the sign. */
bool parse_loss(const char *text, double *ret_percent);

/* Amounts, separated by commas. */
bool parse_amounts(const char *text, uint64_t unit_bytes, double low, double high,
                   struct bench_list *ret_list);

/* The place of a word among those that are allowed, or -1. */
int parse_word(const char *text, const char *const *words);

bool parse_choice(const char *text, const char *const *words, const char **ret_word);

bool parse_levels(const char *text, struct bench_list *ret_list);

bool parse_nodes(const char *text, struct bench_list *ret_list);

bool parse_lengths(const char *text, struct bench_list *ret_list);

#endif
