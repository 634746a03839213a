# SPDX-License-Identifier: Apache-2.0
standby_pure_sources = files('cut.c', 'message.c')
standby_sources = standby_pure_sources + files('directory.c', 'link.c', 'options.c', 'presence.c', 'state.c',
  'status.c', 'sweep.c', 'walk.c', 'serve.c', 'server.c', 'source_cuts.c', 'source_directory.c', 'source_node.c',
  'follow.c', 'follow_copy.c', 'follow_files.c', 'follow_repair.c', 'follow_round.c', 'follow_scrub.c',
  'follow_servers.c')

standby_promote_sources = files('promote.c', 'promote_cut.c', 'promote_drill.c', 'promote_probe.c')
