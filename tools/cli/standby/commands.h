/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands of leat standby (docs/internals/standby.md). Each has a file of its name, and a row
 * in the table of leat.c.
 */
#ifndef LEAT_TOOLS_STANDBY_COMMANDS_H
#define LEAT_TOOLS_STANDBY_COMMANDS_H

int cli_standby_serve(int count, char **arguments);
int cli_standby_follow(int count, char **arguments);
int cli_standby_status(int count, char **arguments);

int cli_standby_promote(int count, char **arguments);

#endif
