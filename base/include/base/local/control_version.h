/* SPDX-License-Identifier: Apache-2.0
 *
 * Versions on the control socket (base/local/control.h). Each is a reply's `offset`, which older
 * nodes leave 0, and counts within one instance of the node. PARTITIONS gives the catalogue's. The
 * STATUS of the cluster gives that of the leaders, the lagging replicas and the nodes that are up.
 */
#ifndef LEAT_BASE_CONTROL_VERSION_H
#define LEAT_BASE_CONTROL_VERSION_H

#define LEAT_CONTROL_NO_TEXT 1u /* as that STATUS's node_id: the version is enough */

#endif
