# SPDX-License-Identifier: Apache-2.0
# Two nodes' sealers and handshakes, for a unit test and a fuzz target.
seal_rig_sources = files('node/seal_rig.c', '../node/peer/gate.c', '../node/peer/path.c', '../node/peer/replay.c',
  '../node/peer/seal.c', '../node/secure/attempt.c', '../node/secure/handshaker.c', '../node/secure/requirement.c',
  '../node/secure/sessions.c')
seal_rig_deps = [node_front_dep, crypto_dep, replication_dep, storage_dep.partial_dependency(includes: true)]

foreach folder : ['style', 'explorer', 'format', 'unit', 'dataplane', 'storage', 'node', 'replication', 'client',
    'system', 'pci', 'bindings', 'chaos', 'apps', 'operations', 'rack', 'compat', 'package', 'deploy', 'guide', 'fuzz',
    'sim', 'service_sim', 'gates', 'bench', 'tools']
  if import('fs').is_file(folder / 'meson.build')
    subdir(folder)
  endif
endforeach
