# SPDX-License-Identifier: Apache-2.0
standby_pure_sources = files('cut.c', 'message.c')
standby_sources = standby_pure_sources + files('damage.c', 'directory.c', 'facts.c', 'link.c', 'options.c',
  'presence.c', 'room.c', 'state.c', 'status.c', 'sweep.c', 'trust.c', 'verdict.c', 'walk.c',
  'serve.c', 'server.c', 'source_cuts.c', 'source_directory.c', 'source_node.c',
  'follow.c', 'follow_copy.c', 'follow_files.c', 'follow_repair.c', 'follow_room.c', 'follow_round.c',
  'follow_scrub.c', 'follow_servers.c', 'follow_verdict.c')

standby_promote_sources = files('promote.c', 'promote_cut.c', 'promote_drill.c', 'promote_probe.c')
