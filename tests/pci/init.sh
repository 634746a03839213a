#!/bin/busybox sh
# SPDX-License-Identifier: Apache-2.0
# The first process of the guest that tests/pci/guest.sh starts: gives the network cards to
# vfio-pci, lets two port_echo processes speak over two of them, then a cluster over all, and powers off.
/bin/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
echo 64 > /proc/sys/vm/nr_hugepages
for module in $MODULES; do
  parameters=
  [ $module = vfio_iommu_type1 ] && parameters=allow_unsafe_interrupts=1
  [ -e /modules/$module.ko ] && { insmod /modules/$module.ko $parameters || echo "GUEST no $module"; }
done
cards='' driver=vfio-pci
[ -z "$BARE" ] || driver=uio_pci_generic
for device in /sys/bus/pci/devices/*; do
  [ "$(cat "$device/class")" = 0x020000 ] || continue
  address=${device##*/}
  [ ! -e "$device/driver" ] || echo "$address" > "$device/driver/unbind"
  echo $driver > "$device/driver_override"
  echo "$address" > /sys/bus/pci/drivers_probe
  echo "GUEST $address $(readlink "$device/driver") $(readlink "$device/iommu_group")"
  cards="$cards $address"
done
set -- $cards
if [ -n "$BARE" ]; then
  timeout 400 /bare.sh "$@" 2>&1
  poweroff -f
fi
if [ -n "$NUMA" ]; then
  echo 0 > /proc/sys/vm/nr_hugepages
  echo 0 > /proc/sys/kernel/numa_balancing
  timeout 400 /numa.sh 2>&1 | sed 's/^/NUMA /'
  poweroff -f
fi
if [ -n "$RACK" ]; then
  timeout 120 /rack.sh "$@" 2>&1
  poweroff -f
fi
run() { # run WHO CARD SELF PEER: what it prints is on the console at once
  { /port_echo pci "$2" "$3" "$4" --seconds 300 --workers 2 --idle sleep --window 2 --verbose --bytes 1400 --reference
    echo "ended with $?"; } 2>&1 | while read -r line; do
    echo "$1 $line"
    case $line in "link up 2, down 1"*) [ -z "$back" ] && back=yes || killall -q port_echo ;; esac # said again: many came
  done
}
run ONE "$1" 1 2 &
run TWO "$2" 2 1
wait
timeout 1300 /cluster.sh "$@" || { # why: what the nodes say
  echo "CLUSTER ended with $?"
  for node in 1 2 3; do
    timeout 5 /leat status --config /tmp/node$node.yaml
    tail -n 40 /tmp/node$node.log
  done
} 2>&1
dmesg | grep 'DMAR.*fault' | grep -vi default | sed 's/^/GUEST /'
poweroff -f
