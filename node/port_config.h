/* SPDX-License-Identifier: Apache-2.0 */
#ifndef LEAT_NODE_PORT_CONFIG_H
#define LEAT_NODE_PORT_CONFIG_H

#include "dataplane/port.h"
#include "node/config.h"

/* Worker 0's port, without addresses and peers. Its strings point into `config`. */
void port_config_own(const struct leat_config *config, struct leat_port_config *ret_port);

void port_config_dataplane(const struct leat_config *config,
                           struct leat_dataplane_config *ret_dataplane);

#endif
