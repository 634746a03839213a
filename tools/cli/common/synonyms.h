/* SPDX-License-Identifier: Apache-2.0
 *
 * What rpk, Kafka's scripts and other tools call leat's commands and options. These names are only
 * suggested, because the arguments differ. Tests: tests/system/tools/test_typed_input.py.
 */
#ifndef LEAT_TOOLS_SYNONYMS_H
#define LEAT_TOOLS_SYNONYMS_H

#include "common/leat_cli.h"

/* The command that does what `words` ask of another tool, or NULL. There is at least one word. */
const char *cli_synonym(int count, char **words);
/* The name of the one of `options` that another tool calls `word`, such as "-p", or NULL. */
const char *cli_option_synonym(const char *word, const struct cli_option *options, size_t count);

#endif
