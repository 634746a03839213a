/* SPDX-License-Identifier: Apache-2.0
 *
 * leat standby promote (docs/internals/promotion.md).
 *
 *   promote.c        the command
 *   promote_cut.c    gives the stored cut to node/promote.h
 *   promote_probe.c  does a server of the main site answer?
 *   promote_drill.c  a drill's directory and configuration
 *
 * A function that fails leaves one line in `error`, which has STANDBY_ERROR_BYTES, or in the
 * directory's. Tests: tests/system/standby/test_promote.py.
 */
#ifndef LEAT_TOOLS_STANDBY_PROMOTE_H
#define LEAT_TOOLS_STANDBY_PROMOTE_H

#include "node/promote.h"
#include "standby/directory.h"

/* Could the node of `config` run this cut? It reads only log 0, and changes nothing. */
int promote_check(const struct leat_config *config, struct standby_directory *directory,
                  const struct standby_cut *cut);

struct promote_order {
    bool is_drill;
    bool accepts_damage; /* a log whose last segment is damaged then ends before the damage */
    void (*shortened)(void *context, const struct standby_log *log, uint64_t next_offset);
    void *context;
    struct leat_old_nodes old; /* the result */
};

/* Makes the node's data directory. */
int promote_write(const struct leat_config *config, struct standby_directory *directory,
                  const struct standby_cut *cut, struct promote_order *order);

/* SB10. Succeeds if every server of a list, as --from takes it, was called in vain. LEAT_EINUSE:
 * one accepts a connection. */
int promote_probe(const char *list, char *error);

/* Writes PATH/leat.yaml, and replaces `config` with it. */
int promote_configure_drill(struct leat_config *config, const char *path,
                            struct standby_directory *directory);

#endif
