/* SPDX-License-Identifier: Apache-2.0
 *
 * Tiered storage (docs/internals/tiering.md): keepers on every host (tiers.c), their object store
 * (fakes/store.c), and the rules TC and TS (checks/check_tier.c).
 */
#ifndef LEAT_SIM_TIERS_H
#define LEAT_SIM_TIERS_H

#include <stdbool.h>
#include <stdint.h>

struct leat_frame;
struct node_log;
struct sim_host;

/* ---- tiers.c ---- */

/* Draws the settings of the profile. */
void tiers_draw(void);
/* A quarter of the profile's runs end with a forced recovery. */
uint64_t tiers_draw_scene(uint64_t drawn);
void tiers_begin(void);
/* Kills or pauses a keeper, or begins an outage of the store. */
void tiers_disturb(void);
void tiers_power_cut(const struct sim_host *host);
uint64_t tiers_delay_ns(void);
/* After a forced recovery, each log grows past its lost end and is read whole. */
bool tiers_are_recovered(const char **ret_why);

/* ---- store.c ---- */

struct sim_object {
    char name[160];
    uint8_t *data;
    uint64_t bytes;
    uint32_t log_id; /* if it is a segment */
    unsigned bad_reads;
    bool is_damaged;
    struct sim_object *next; /* by name */
};

extern struct sim_store {
    struct sim_object *objects;
    uint64_t down_until_ns;
} sim_store;
extern const struct leat_store sim_store_calls;
/* Loses or damages objects whose segments the replicas have. */
void sim_store_decay(void);

/* ---- check_tier.c ---- */

/* Each committed frame, in order. */
void check_tier_frame(const struct node_log *log, uint64_t position,
                      const struct leat_frame *frame);
void check_tier_removal(const struct sim_object *object);
/* It counts as stored, and lies within the local size, so no keeper can have checked it yet. */
bool check_tier_is_spare(const struct sim_object *object);
/* Below which the copy may lack files although nothing is trimmed. */
uint64_t check_tier_start(unsigned node, const struct node_log *log);
/* A reader there may get LEAT_ECORRUPT. */
bool check_may_meet_damage(unsigned node, uint32_t log_id);
/* The survivors of a forced recovery may have been installed behind a trim, and lack its TRIM
 * frame. The manual tells the operator to repeat it. Returns its position, or 0. */
uint64_t check_lost_trim_pos(uint32_t log_id);
/* 0: the log has no committed frame yet. */
uint64_t check_segment_bytes(uint32_t log_id);
bool check_tiers_are_stored(const char **ret_why);

#endif
