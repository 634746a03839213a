/* SPDX-License-Identifier: Apache-2.0 */
#include "hurt.h"

#include "aim.h"
#include "cluster.h"
#include "draw.h"
#include "faults.h"
#include "loss.h"
#include "roster.h"
#include "rot.h"

static struct sim_node *any_victim(void)
{
    if (draw_reshapes())
        hurt_choose_victims();
    for (unsigned tries = 0; tries < 32; tries++) {
        struct sim_node *node = any_node();
        if (node->victim && !cluster_is_out(node))
            return node;
    }
    return NULL;
}

static bool hit(struct sim_node *node, bool harmed)
{
    node->host.hurt |= harmed;
    return harmed;
}

static void rot_seen(void *context, uint64_t loses_power)
{
    struct sim_node *node = context;
    if (faults_are_on() && loses_power)
        cluster_power_cut(node);
    else if (faults_are_on())
        cluster_kill(node);
}

/* What is hurt is met when the node starts again: often soon, before it was repaired or came to lie
 * far behind. */
void hurt_by_rot(void)
{
    struct sim_node *node = any_victim();
    if (node && world_chance(STREAM_FAULTS, draw.rot_base_ppm) && hit(node, aim_at_base(node))) {
        fault_counts.rot++;
        rot_seen(node, world_draw(STREAM_FAULTS, 2));
        return;
    }
    if (node && world_chance(STREAM_FAULTS, draw.lost_file_ppm) && hit(node, loss_of_segment(node)))
        return;
    if (node && world_chance(STREAM_FAULTS, draw.lost_newest_ppm) &&
        hit(node, loss_of_newest_records(node)))
        return;
    if (!node || !hit(node, rot_anywhere(node)))
        return;
    if (world_chance(STREAM_FAULTS, 400000))
        world_at(world.now_ns + world_log_uniform(STREAM_FAULTS, SIM_MS, 300 * SIM_MS), rot_seen,
                 node, world_draw(STREAM_FAULTS, 2));
}

/* Beyond the atlas every disk may rot. A lost majority of nodes would need a forced recovery. */
static struct sim_node *any_victim_to_lose(void)
{
    unsigned out = 0;
    for (unsigned i = 0; i < cluster.count; i++)
        out += !cluster.nodes[i].removed && cluster_is_out(&cluster.nodes[i]);
    return draw.beyond && draw_reshapes() && out >= draw_minority() ? NULL : any_victim();
}

void hurt_by_wipe(void)
{
    struct sim_node *node = any_victim_to_lose();
    fault_counts.wipe += node && hit(node, cluster_wipe(node));
}

void hurt_by_destruction(void)
{
    struct sim_node *node = any_victim_to_lose();
    if (!node)
        return;
    fault_counts.destroy++;
    cluster_destroy(node);
}

void hurt_by_rollback(void)
{
    struct sim_node *node = any_victim();
    if (!node || !node->formatted)
        return;
    if (!node->image)
        cluster_image(node);
    else
        fault_counts.rollback += hit(node, cluster_roll_back(node));
}

void hurt_by_clone(void)
{
    fault_counts.clone += cluster_clone(any_node());
}

/* A minority: what the others have is enough. Beyond that it may be gone everywhere. */
void hurt_choose_victims(void)
{
    bool hurts = draw.rot_ms > 0 || draw.wipe_ms > 0 || draw.rollback_ms > 0 ||
                 draw.misdirect_ppm > 0 || draw.read_error_ppm > 0 || draw.rewrite_ppm > 0 ||
                 draw.destroy_ms > 0;
    unsigned count = draw.beyond ? cluster.count : hurts ? draw_minority() : 0;
    for (unsigned i = 0; i < cluster.count; i++)
        count -= cluster.nodes[i].victim && !cluster.nodes[i].removed;
    for (unsigned tries = 0; count > 0 && tries < 1000; tries++) {
        struct sim_node *node = any_node();
        if (node->victim || roster_state(node->host.number) != LEAT_NODE_ACTIVE)
            continue;
        count--;
        node->victim = true;
        if (draw_reshapes())
            faults_meet(node);
    }
}
