# SPDX-License-Identifier: Apache-2.0
# libdpdk's flags (-march=corei7, a forced include) stay in the target of the port files.
inc_dataplane = include_directories('include')

dataplane_pure_lib = static_library('leat_dataplane_pure',
  'clock.c', 'doorbell.c', 'idle.c', 'net.c', 'sources.c', 'waitset.c', 'wire.c', c_args: whole_objects,
  include_directories: inc_dataplane, dependencies: base_dep, pic: true)

dataplane_udp_lib = static_library('leat_dataplane_udp',
  'udp_flow.c', 'udp_names.c', 'udp_open.c', 'udp_peers.c', 'udp_receive.c', 'udp_send.c', c_args: whole_objects,
  include_directories: inc_dataplane, dependencies: [base_dep, threads_dep], pic: true)

dpdk_dep = dependency('libdpdk', version: '>=22.11')
dpdk_compile_dep = dpdk_dep.partial_dependency(compile_args: true, includes: true).as_system('system')
dataplane_port_lib = static_library('leat_dataplane_port',
  'port_bell.c', 'port_device.c', 'port_eal.c', 'port_handover.c', 'port_memif.c', 'port_open.c',
  'port_peers.c', 'port_receive.c', 'port_send.c', 'port_sockets.c', 'port_steer.c', 'port_watch.c', c_args: whole_objects,
  include_directories: inc_dataplane,
  dependencies: [base_dep, dpdk_compile_dep],
  pic: true)

# Static drivers, and only these (ADR 0010): a shared EAL loads every driver that is installed, at
# each start. Drivers and the mempool's ring register themselves in constructors, hence
# whole-archive; what they need comes from the group behind them.
dpdk_drivers = ['mempool_ring', 'bus_vdev', 'bus_pci', 'net_memif', 'net_af_packet', 'net_af_xdp',
  'net_e1000', 'net_igc', 'net_ixgbe', 'net_i40e', 'net_iavf', 'common_iavf', 'net_ice', 'net_virtio']
dpdk_libraries = ['ethdev', 'net', 'mbuf', 'mempool', 'hash', 'rcu', 'ring', 'meter', 'pci', 'eal',
  'kvargs', 'telemetry', 'security', 'cryptodev', 'vhost', 'dmadev']
# One argument each: the build system would sort and merge separate ones.
dpdk_link_whole = '-Wl,--whole-archive'
foreach name : dpdk_drivers
  dpdk_link_whole += ',-l:librte_@0@.a'.format(name)
endforeach
dpdk_link_group = '-Wl,--start-group'
foreach name : dpdk_libraries
  dpdk_link_group += ',-l:librte_@0@.a'.format(name)
endforeach
dpdk_link_args = ['-L' + dpdk_dep.get_variable('libdir'),
  dpdk_link_whole + ',--no-whole-archive', dpdk_link_group + ',--end-group',
  '-lxdp', '-lbpf', '-lnuma', '-lbsd', '-ldl', '-lm']

# Messages, clock and idle without DPDK: for the simulator and for tools.
dataplane_pure_dep = declare_dependency(link_with: dataplane_pure_lib,
  include_directories: inc_dataplane, dependencies: base_dep)
# recvmsg, sendmsg, epoll_wait and connect of port_memif.c must win over libc's: they are in the program.
dataplane_dep = declare_dependency(link_with: [dataplane_port_lib, dataplane_udp_lib], link_args: dpdk_link_args,
  dependencies: [dataplane_pure_dep, threads_dep])
