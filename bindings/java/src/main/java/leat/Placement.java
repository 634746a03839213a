// SPDX-License-Identifier: Apache-2.0
package leat;

import java.util.List;

/** The node ids of a log. The leader is 0 if there is none. */
public record Placement(int leader, List<Integer> replicas) { }
