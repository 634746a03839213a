# SPDX-License-Identifier: Apache-2.0
# A guest under software emulation: its own suite, since it takes a minute or more of CPU.
test('pci-guest', find_program('guest.sh'), args: [port_echo_exe, leatd, leat], protocol: 'tap', suite: ['pci', 'slow'], priority: 8,
  timeout: 1600, is_parallel: false) # starved of the processor, its nodes miss the timeouts of leat's commands
test('pci-guest without an IOMMU', find_program('guest.sh'), args: ['--bare', port_echo_exe, leatd, leat], protocol: 'tap',
  suite: ['pci', 'slow'], priority: 8, timeout: 1600)
test('pci-guest with two NUMA nodes', find_program('guest.sh'), args: ['--numa', leatd, leat], protocol: 'tap',
  suite: ['pci', 'slow', 'unsanitized'], priority: 8, timeout: 1600)
test('pci-guest with the rack example', find_program('guest.sh'), args: ['--rack', leatd, leat], protocol: 'tap',
  suite: ['pci', 'long', 'unsanitized'], priority: 8, timeout: 1600)

# Nodes whose cards are DPDK's vhost and virtio-user ports. A static build has virtio's driver already.
virtual_drivers = dpdk_shared ? '-Wl,--push-state,--no-as-needed,-l:librte_net_vhost.so,-l:librte_net_virtio.so,--pop-state' \
  : '-Wl,--whole-archive,-l:librte_net_vhost.a,--no-whole-archive'
virtual_wraps = '-Wl'
foreach name : ['eal_hotplug_add', 'eal_hotplug_remove', 'eth_dev_get_port_by_name', 'eth_dev_info_get', 'eth_dev_start',
    'eth_dev_stop', 'eth_dev_reset', 'eth_link_get_nowait', 'dev_dma_map']
  virtual_wraps += ',--wrap=rte_' + name
endforeach
virtual_leatd = executable('virtual_leatd', objects: leatd.extract_all_objects(recursive: false),
  link_whole: static_library('virtual_card', 'virtual_card.c', include_directories: inc_dataplane_private,
    dependencies: [dataplane_pure_dep, dpdk_compile_dep]),
  dependencies: [leatd_deps, node_links], link_args: [virtual_drivers, virtual_wraps])
virtual_switch = executable('virtual_switch', 'virtual_switch.c', include_directories: inc_dataplane_private,
  dependencies: [dataplane_pure_dep, dpdk_compile_dep, threads_dep], link_args: [virtual_drivers, dpdk_link_args])
test('pci-virtual', python, args: files('test_virtual.py'), protocol: 'tap',
  depends: [virtual_leatd, virtual_switch, leat, ledger, libleat.get_shared_lib()], suite: ['pci', 'slow', 'unsanitized'], timeout: 600,
  env: {'LEAT_BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'})

# Always with the shared DPDK, which has the driver and lets the model replace four of its functions.
test('pci-ena', executable('test_ena', 'test_ena.c', 'ena_model.c', export_dynamic: true,
    c_args: ['-DALLOW_INTERNAL_API', '-DALLOW_EXPERIMENTAL_API'], include_directories: inc_dataplane_private,
    link_with: [dataplane_port_lib, dataplane_udp_lib, dataplane_host_lib], link_args: ['-lrte_bus_vdev', '-lxdp', '-lbpf'],
    dependencies: [dataplane_pure_dep, dpdk_dep.as_system('system'), threads_dep, cmocka_dep]),
  protocol: 'tap', suite: ['pci', 'unsanitized'], env: dataplane_test_env, timeout: 200)
