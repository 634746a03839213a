/* SPDX-License-Identifier: Apache-2.0 */
#include "support.h"

void fake_rig_start(struct rig *rig)
{
    fake_reset();
    rig_format(rig);
    rig_start(rig);
}

int fake_rig_remove(void **state)
{
    rig_remove(*state);
    fake_reset();
    return 0;
}

void rig_restart(struct rig *rig)
{
    rig_crash(rig);
    rig_start(rig);
}

void rig_index_path(const struct rig *rig, uint32_t index, uint64_t base_pos, char path[600])
{
    rig_segment_path(rig, index, base_pos, path);
    memcpy(path + strlen(path) - strlen("segment"), "index", sizeof("index"));
}

void rig_forget_index(const struct rig *rig, uint32_t index, uint64_t base_pos)
{
    char path[600];
    rig_index_path(rig, index, base_pos, path);
    assert_int_equal(unlink(path), 0);
}
