# SPDX-License-Identifier: Apache-2.0
# A guest under software emulation: its own suite, since it takes a minute or more of CPU.
test('pci-guest', find_program('guest.sh'), args: [port_echo_exe, leatd, leat], protocol: 'tap', suite: ['pci', 'slow'], priority: 8,
  timeout: 1600)
test('pci-guest without an IOMMU', find_program('guest.sh'), args: ['--bare', port_echo_exe, leatd, leat], protocol: 'tap',
  suite: ['pci', 'slow'], priority: 8, timeout: 1600)
