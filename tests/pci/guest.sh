#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A real PCI driver: a small guest under software emulation with three e1000e cards on one wire, an
# emulated IOMMU, vfio-pci and a disk. First two port_echo processes in it, of two workers each, among whom
# their cards spread by RSS, exchange datagrams that they check byte for byte; one card loses its link
# meanwhile, and is reset because it holds payloads. Then three nodes, a card each, are a cluster (cluster.sh).
# The kernel is unpacked from its package, not installed.
#
# With --bare, the guest has no IOMMU and two NUMA nodes, and tests reset and failover instead (bare.sh).
# With --numa, that guest shows where a node's memory lies (numa.sh).
# With --rack, it runs the rack example on an e1000e, a virtio-net and an igb, with an NVMe disk (rack.sh). A QEMU
# before 10 gets a second e1000e and one core: 7.2 has no igb, and with -icount it starts no second core.
#
# Usage: guest.sh [--bare] PORT_ECHO LEATD LEAT, or guest.sh --rack|--numa LEATD LEAT
# Exit 77: what it needs is not here, and why.
set -euo pipefail

bare='' numa='' rack='' boot=''
cards=(e1000e e1000e e1000e) disk=virtio-blk-pci disk_size=256M
# Three sanitized nodes need more than 384 MiB.
machine=(-smp 1 -m 1024 -device 'intel-iommu,intremap=off,caching-mode=on,aw-bits=48')
if [ "$1" = --bare ] || [ "$1" = --numa ]; then
  if [ "$1" = --bare ]; then bare=yes; else numa=yes disk_size=1G; fi
  machine=(-smp '2,sockets=2' -m 768)
  for node in 0 1; do
    machine+=(-object "memory-backend-ram,id=memory$node,size=384M" -numa "node,cpus=$node,memdev=memory$node")
  done
  shift
elif [ "$1" = --rack ]; then
  rack=yes boot='iommu=pt no_timer_check' cores=1
  cards[1]=virtio-net-pci,disable-legacy=on,iommu_platform=on
  if [[ $(qemu-system-x86_64 --version 2>&1) =~ version\ [1-9][0-9] ]]; then
    cards[2]=igb cores=4 boot+=' isolcpus=2,3'
  fi
  # Time passes by instructions, so the profile's timeouts of milliseconds hold on a busy machine.
  machine=(-smp "$cores" -m 2560 -icount 'shift=2,sleep=off' "${machine[@]:4}")
  disk=nvme,serial=leat,logical_block_size=4096,physical_block_size=4096 disk_size=8G
  shift
fi
programs=("$@")
here=$(cd "$(dirname "$0")" && pwd)
PATH=$PATH:/usr/sbin:/sbin # mkfs.ext4, for who is not root
limit_s=1500 # where this machine is emulated itself, and busy, 460 were too few
modules=(irqbypass vfio vfio_virqfd vfio_iommu_type1 vfio-pci-core vfio-pci # each after what it needs
  virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk
  crc64 crc64_rocksoft_generic crc64-rocksoft crct10dif_common crct10dif_generic crc-t10dif t10-pi nvme-core nvme
  crc32c_generic crc16 mbcache jbd2 ext4 uio uio_pci_generic)

skip() { echo "1..0 # SKIP $1"; exit 77; }

for tool in qemu-system-x86_64 busybox cpio dpkg-deb apt-get ldd mkfs.ext4; do
  command -v $tool >/dev/null || skip "$tool is not installed (tools/deps.sh --all-tests)"
done

work=$(mktemp -d)
qemu=
trap '[ -z "$qemu" ] || kill "$qemu"; rm -rf "$work"' EXIT

# The kernel: a package that is kept, or fetched now.
kept=${LEAT_TEST_KERNEL_DIR:-${TMPDIR:-/tmp}/leat-test-kernel-$(id -u)}
mkdir -p -m 700 "$kept"
[ -O "$kept" ] || skip "$kept is another user's"
if ! ls "$kept"/linux-image-*.deb >/dev/null 2>&1; then
  package=$(apt-cache depends linux-image-amd64 2>/dev/null | sed -n 's/^ *Depends: //p' | head -n 1)
  [ -n "$package" ] || skip "no package linux-image-amd64 is known"
  (cd "$kept" && timeout 120 apt-get download "$package" >/dev/null 2>&1) || skip "$package cannot be fetched"
fi
kernel=$kept/kernel-${#modules[@]}
if [ ! -d "$kernel" ]; then # a hundredth of the package, and whole once it has that name
  unpacked=$(mktemp -d -p "$kept")
  dpkg-deb --fsys-tarfile "$(ls "$kept"/linux-image-*.deb | head -n 1)" |
    tar -x -C "$unpacked" --wildcards './boot/vmlinuz-*' -T <(printf '*/%s.ko\n' "${modules[@]}")
  mv -T "$unpacked" "$kernel" || rm -r "$unpacked" # another run was faster
fi

root=$work/root
mkdir -p "$root"/{bin,proc,sys,dev,tmp,modules}
cp "$(command -v busybox)" "$root/bin/busybox"
! ldd "$root/bin/busybox" >/dev/null 2>&1 || skip "busybox is not the static one (busybox-static)"
cp "${programs[@]}" "$here"/{cluster,bare,numa,rack}.sh "$here/../../docs/leat.rack.yaml" "$root"
plugins=() # a shared DPDK loads the driver at run time, and the driver its bus
if [[ $(ldd "${programs[0]}") = *librte_eal* ]]; then
  plugins=("$(pkg-config --variable=libdir libdpdk)"/dpdk/pmds-*/librte_net_{e1000,virtio}.so.*.*)
  cp --parents "${plugins[@]}" "$root"
fi
ldd "${programs[@]}" "${plugins[@]}" | grep -o '[[:space:]]/[^ ]*' | sort -u | while read -r library; do
  mkdir -p "$root$(dirname "$library")"
  cp -L "$library" "$root$library"
done
cp --parents /etc/ld.so.cache "$root" # a compiler's libraries may lie outside the default folders
for module in "${modules[@]}"; do
  find "$kernel/lib/modules" -name "$module.ko" -exec cp {} "$root/modules/" \;
done
{ head -n 1 "$here/init.sh"; echo "MODULES='${modules[*]}' BARE=$bare NUMA=$numa RACK=$rack"; tail -n +2 "$here/init.sh"; } > "$root/init"
chmod +x "$root/init"
(cd "$root" && find . | cpio -o -H newc --quiet) > "$work/initramfs"
truncate -s $disk_size "$work/disk"
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$work/disk"

mkfifo "$work/monitor"
exec 3<>"$work/monitor"
timeout "$limit_s" qemu-system-x86_64 -machine q35 -accel tcg -cpu Westmere "${machine[@]}" \
  -nodefaults -display none -no-reboot -serial file:"$work/serial" \
  -netdev hubport,id=wire1,hubid=1 -device "${cards[0]}",id=card1,netdev=wire1,mac=02:00:00:00:00:01 \
  -netdev hubport,id=wire2,hubid=1 -device "${cards[1]}",id=card2,netdev=wire2,mac=02:00:00:00:00:02 \
  -netdev hubport,id=wire3,hubid=1 -device "${cards[2]}",netdev=wire3,mac=02:00:00:00:00:03 \
  -drive file="$work/disk",format=raw,if=none,id=disk,cache=unsafe,discard=unmap,detect-zeroes=unmap -device "$disk",drive=disk \
  -kernel "$kernel"/boot/vmlinuz-* -initrd "$work/initramfs" \
  -append "console=ttyS0 quiet intel_iommu=on panic=-1 mitigations=off init_on_alloc=0 cryptomgr.notests norandmaps $boot" -monitor stdio <&3 >"$work/qemu" 2>&1 &
qemu=$!

until_said() { # until_said PATTERN: fails when the guest has ended without
  until grep -q "$1" "$work/serial" 2>/dev/null; do
    kill -0 $qemu 2>/dev/null || return 1
    sleep 0.1
  done
}
if [ -n "$bare" ]; then
  until_said '^BARE flows with .link up 3, down 1' && echo 'set_link card2 off' >&3 || true
elif [ -z "$rack$numa" ]; then
  until_said '^ONE link up 1, down 0, good [1-9]' && echo 'set_link card1 off' >&3 &&
    until_said '^ONE link up 1, down 1,' && echo 'set_link card1 on' >&3 || true
fi
status=0
wait $qemu || status=$?
qemu=
[ $status -eq 0 ] || cat "$work/qemu" >> "$work/serial"
[ -z "${LEAT_TEST_VERBOSE:-}" ] || cat "$work/qemu" "$work/serial" >&2
tr -d '\r' < "$work/serial" > "$work/lines"

fail() { echo "not ok $1 - $2"; echo "# $2" >&2; exit 1; } # fail TEST WHY: ends that test's subshell
number() { sed -n "s/^$1  *$2  *\([0-9]*\)\$/\1/p" "$work/lines" | head -n 1; }

ports() (
  for who in ONE TWO; do
    good=$(number $who good) bad=$(number $who bad)
    [ "${good:-0}" -ge 100 ] || fail 1 "$who received ${good:-nothing} datagrams well"
    [ "${bad:-1}" -eq 0 ] || fail 1 "$who received $bad damaged ones"
    [ "$(number $who rx_arp)" -ge 1 ] || fail 1 "$who saw no ARP"
    grep -q "^$who pci, .*received by RSS" "$work/lines" || fail 1 "$who: two queues, and no RSS"
    [ "$(number $who rx_handed_over)" -ge 10 ] || fail 1 "$who: RSS takes half to the wrong worker, and nothing was handed over"
    grep -q "^$who pci, .*checksums by the device" "$work/lines" || fail 1 "$who: no checksum offload"
    [ "$(number $who tx_referenced)" -ge 100 ] || fail 1 "$who sent next to nothing by reference"
    [ -z "$(number $who tx_gathered_bytes)$(number $who rx_moved_bytes)" ] || fail 1 "$who copied payloads"
    echo "# $who: $good datagrams; $(grep "^$who pci" "$work/lines")"
  done
  [ "$(number ONE device_resets)" -eq 1 ] || fail 1 "ONE's card held payloads without a link, and was not reset once"
  before=$(sed -n 's/^ONE link up 2, down 1, good //p' "$work/lines" | head -n 1)
  [ -n "$before" ] || fail 1 "ONE did not count that its link went and came back"
  [ "$(number ONE good)" -ge $((before + 100)) ] || fail 1 "ONE received next to nothing when its link was back"
  echo "ok 1 - e1000e by vfio-pci exchanges datagrams, also when its link was away"
)

cluster() (
  [ $status -ne 124 ] || fail 2 "the guest did not end within $limit_s s"
  [ $status -eq 0 ] || fail 2 "qemu ended with $status"
  sed -n 's/^CLUSTER/#/p' "$work/lines"
  grep -q '^CLUSTER .* all is well$' "$work/lines" || fail 2 "the cluster's last step is missing"
  ! grep -q '^GUEST .*DMAR' "$work/lines" || fail 2 "a card read memory that was not mapped"
  echo "ok 2 - three nodes on e1000e cards are a cluster, also when its leader was killed"
)

without_iommu() (
  grep -q '^BARE .*needs [0-9]* MiB of huge pages, because it has no IOMMU' "$work/lines" || fail 1 "small pages were not refused"
  for who in ONE TWO; do
    grep -q "^$who pci, .*memory on NUMA node 1" "$work/lines" || fail 1 "$who: no memory on the card's node"
    [ "$(number $who good)" -ge 100 ] || fail 1 "$who received next to nothing"
    [ "$(number $who bad)" -eq 0 ] || fail 1 "$who received damaged datagrams"
    [ "$(grep -c "^$who copying: the card has no IOMMU" "$work/lines")" -eq 1 ] || fail 1 "$who did not say once why it copies"
    [ "$(number $who dma_refusals)" -eq 2 ] || fail 1 "$who did not count two refused arenas"
    [ -z "$(number $who tx_referenced)$(number $who rx_moved_bytes)" ] || fail 1 "$who referred to an arena, or moved bytes"
  done
  echo "ok 1 - cards work without an IOMMU, with huge pages of their NUMA node"
)

reset_and_failover() (
  grep -q '^BARE all is well$' "$work/lines" || fail 2 "the last step is missing; qemu ended with $status"
  [ "$(number ONE device_resets)" -eq 1 ] || fail 2 "ONE did not count one reset"
  [ "$(number ONE failovers)" -eq 2 ] || fail 2 "ONE did not count two failovers"
  echo "ok 2 - the backup takes over from a card that is reset, and that card from the backup"
)

rack_example() (
  sed -n 's/^RACK/#/p' "$work/lines"
  grep -q '^RACK .* all is well$' "$work/lines" || fail 1 "the last step is missing; qemu ended with $status"
  echo "ok 1 - the rack example runs on ${cards[*]%%,*} and NVMe; cores: $cores"
)

placement() (
  sed -n 's/^NUMA/#/p' "$work/lines"
  grep -q '^NUMA all is well$' "$work/lines" || fail 1 "the last step is missing; qemu ended with $status"
  echo "ok 1 - a worker's arenas, rings and state lie on its NUMA node"
)

sound=true
if [ -n "$numa" ]; then
  echo "1..1"
  placement || sound=false
elif [ -n "$rack" ]; then
  echo "1..1"
  rack_example || sound=false
elif [ -n "$bare" ]; then
  echo "1..2"
  without_iommu || sound=false
  reset_and_failover || sound=false
else
  echo "1..2"
  ports || sound=false
  cluster || sound=false
fi
$sound || { # meson shows what is on stderr
  { echo "# the guest's console:"; sed 's/^/# /' "$work/lines" | tail -n 200; } >&2
  exit 1
}
