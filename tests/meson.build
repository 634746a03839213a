# SPDX-License-Identifier: Apache-2.0
foreach folder : ['style', 'explorer', 'format', 'unit', 'dataplane', 'pci', 'storage', 'node', 'replication', 'client',
    'system', 'apps', 'compat', 'chaos', 'package', 'deploy', 'guide', 'fuzz', 'sim', 'gates', 'bench']
  if import('fs').is_file(folder / 'meson.build')
    subdir(folder)
  endif
endforeach
