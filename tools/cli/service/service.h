/* SPDX-License-Identifier: Apache-2.0
 *
 * leat service. Functions that return an int return CLI_OK, or an exit code after they printed the
 * error. One thread. Tests: tests/apps/test_service_cli.py.
 */
#ifndef LEAT_TOOLS_SERVICE_H
#define LEAT_TOOLS_SERVICE_H

#include "service/commands.h"
#include "store/store.h"
#include "topic/leat_topic.h"

#endif
