/* SPDX-License-Identifier: Apache-2.0
 *
 * The input of placement.c: one byte for the number of founders less one, then steps. Each step is
 * one byte, followed by what its comment lists.
 */
#ifndef LEAT_TESTS_FUZZ_PLACEMENT_STEPS_H
#define LEAT_TESTS_FUZZ_PLACEMENT_STEPS_H

enum placement_step {
    PLACEMENT_REQUEST, /* struct leat_cluster_request */
    PLACEMENT_CREATE,  /* a byte for the name, and one for the replica count */
    PLACEMENT_HEALTH,  /* two 64-bit masks: the live and the dead nodes */
    PLACEMENT_PLAN,
    PLACEMENT_FRAME, /* struct leat_cluster_payload, which nobody has judged */
};
#define PLACEMENT_STEPS (PLACEMENT_FRAME + 1u)

#endif
