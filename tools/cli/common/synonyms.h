/* SPDX-License-Identifier: Apache-2.0
 *
 * What rpk, Kafka's scripts and other tools call leat's commands. These names are only suggested,
 * because the arguments differ. Tests: tests/system/tools/test_typed_input.py.
 */
#ifndef LEAT_TOOLS_SYNONYMS_H
#define LEAT_TOOLS_SYNONYMS_H

/* The command that does what `words` ask of another tool, or NULL. There is at least one word. */
const char *cli_synonym(int count, char **words);

#endif
