# SPDX-License-Identifier: Apache-2.0
# libdpdk's flags (-march=corei7, a forced include) stay in the target of the port files.
inc_dataplane = include_directories('include')
inc_dataplane_private = include_directories('.', 'dpdk', 'udp', 'wire')

dataplane_pure_lib = static_library('leat_dataplane_pure',
  'clock.c', 'doorbell.c', 'idle.c', 'wire/net.c', 'wire/sealed.c', 'sources.c', 'waitset.c', 'wire/wire.c',
  c_args: whole_objects,
  include_directories: [inc_dataplane, inc_dataplane_private], dependencies: base_dep, pic: true)

dataplane_udp_lib = static_library('leat_dataplane_udp',
  'udp/udp_flow.c', 'udp/udp_names.c', 'udp/udp_open.c', 'udp/udp_path.c', 'udp/udp_peers.c', 'udp/udp_receive.c',
  'udp/udp_send.c', c_args: whole_objects,
  include_directories: [inc_dataplane, inc_dataplane_private], dependencies: [base_dep, threads_dep], pic: true)

dpdk_dep = dependency('libdpdk', version: '>=22.11')
dpdk_shared = get_option('dpdk') == 'shared'
dpdk_compile_dep = dpdk_dep.partial_dependency(compile_args: true, includes: true).as_system('system')

# What the leat command needs too. It does not link with DPDK.
dataplane_host_lib = static_library('leat_dataplane_host', 'buffers.c', 'card.c', 'host_access.c', 'host_network.c',
  'interface.c', c_args: whole_objects + ['-DLEAT_DPDK_PLUGINS=' +
    (dpdk_shared ? cc.get_define('RTE_EAL_PMD_PATH', dependencies: dpdk_compile_dep) : '""')],
  include_directories: [inc_dataplane, inc_dataplane_private], dependencies: base_dep, pic: true)

dataplane_port_lib = static_library('leat_dataplane_port',
  'dpdk/port_bell.c', 'dpdk/port_device.c', 'dpdk/port_dma.c', 'dpdk/port_eal.c', 'dpdk/port_handover.c',
  'dpdk/port_memif.c', 'dpdk/port_open.c', 'dpdk/port_peers.c', 'dpdk/port_plugins.c', 'dpdk/port_receive.c',
  'dpdk/port_references.c', 'dpdk/port_reset.c', 'dpdk/port_send.c', 'dpdk/port_silence.c',
  'dpdk/port_sockets.c', 'dpdk/port_steer.c',
  'dpdk/port_watch.c', 'dpdk/port_xdp.c',
  c_args: whole_objects + ['-DLEAT_DPDK_SHARED=@0@'.format(dpdk_shared.to_int())],
  include_directories: [inc_dataplane, inc_dataplane_private],
  dependencies: [base_dep, dpdk_compile_dep],
  pic: true)

# Drivers register themselves in constructors, so the linker must keep them although nothing calls them.
# A shared EAL loads the drivers of cards itself (port_plugins.c).
dpdk_drivers = ['mempool_ring', 'bus_vdev', 'net_memif', 'net_af_packet', 'net_af_xdp']
dpdk_card_drivers = ['bus_pci', 'net_e1000', 'net_igc', 'net_ixgbe', 'net_i40e', 'net_iavf', 'common_iavf', 'net_ice',
  'net_virtio']
dpdk_libraries = ['ethdev', 'net', 'mbuf', 'mempool', 'hash', 'rcu', 'ring', 'meter', 'pci', 'eal', 'log', 'argparse',
  'kvargs', 'telemetry', 'security', 'cryptodev', 'vhost', 'dmadev', 'timer']
dpdk_dir = dpdk_dep.get_variable('libdir')
dpdk_suffix = dpdk_shared ? 'so' : 'a'
dpdk_files = {}
foreach part, names : {'drivers': dpdk_drivers + (dpdk_shared ? [] : dpdk_card_drivers), 'libraries': dpdk_libraries}
  # One argument for each part: meson would sort and merge separate ones.
  files = ''
  foreach name : names
    file = 'librte_@0@.@1@'.format(name, dpdk_suffix)
    # Only some releases of DPDK have these four.
    if name not in ['log', 'argparse', 'net_igc', 'common_iavf'] or import('fs').exists(dpdk_dir / file)
      files += ',-l:' + file
    endif
  endforeach
  dpdk_files += {part: files}
endforeach
dpdk_link_args = ['-L' + dpdk_dir]
if dpdk_shared
  dpdk_link_args += ['-Wl,--push-state,--no-as-needed@0@,--pop-state'.format(dpdk_files['drivers']),
    '-Wl' + dpdk_files['libraries']]
else
  dpdk_link_args += ['-Wl,--whole-archive@0@,--no-whole-archive'.format(dpdk_files['drivers']),
    '-Wl,--start-group@0@,--end-group'.format(dpdk_files['libraries']), '-lnuma']
  if cc.get_define('RTE_HAS_LIBARCHIVE', dependencies: dpdk_compile_dep) != ''
    dpdk_link_args += '-larchive'
  endif
endif
dpdk_link_args += ['-lxdp', '-lbpf', '-lbsd', '-ldl', '-lm']

# Messages, clock and idle without DPDK: for the simulator and for tools.
dataplane_pure_dep = declare_dependency(link_with: dataplane_pure_lib,
  include_directories: inc_dataplane, dependencies: base_dep)
# recvmsg, sendmsg, epoll_wait and connect of port_memif.c must win over libc's: they are in the program.
dataplane_dep = declare_dependency(link_with: [dataplane_port_lib, dataplane_udp_lib, dataplane_host_lib],
  link_args: dpdk_link_args, dependencies: [dataplane_pure_dep, threads_dep])
