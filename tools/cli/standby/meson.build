# SPDX-License-Identifier: Apache-2.0
standby_pure_sources = files('cut.c')
standby_sources = standby_pure_sources + files('directory.c')

standby_promote_sources = files('promote.c', 'promote_cut.c', 'promote_drill.c', 'promote_probe.c')
