#!/bin/busybox sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# Runs in the guest of `guest.sh --bare`, which has no IOMMU and two NUMA nodes. ONE has a card and a backup,
# and exchanges datagrams with TWO. Its first card is reset. Then its backup loses the link, so that only the
# card that was reset can carry the rest. The caller bounds the time.
#
# Usage: bare.sh CARD CARD CARD   their PCI addresses
set -eu

echo_port() { exec /port_echo pci "$@" --seconds 300 --workers 2 --idle sleep --window 2 --verbose --bytes 1400 --reference; }

until_true() { # fails when a port has ended
  until "$@"; do
    kill -0 "$one"
    kill -0 "$two"
    sleep 0.1
  done
}

has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }

flows() { # flows PATTERN: ONE reports these links, and then both report more datagrams twice
  until_true grep -q "$1" /tmp/ONE
  for file in /tmp/ONE /tmp/TWO; do
    until_true has_lines $file $(($(wc -l < $file) + 2))
  done
  echo "BARE flows with $1"
}

for card; do echo 1 > "/sys/bus/pci/devices/$card/numa_node"; done
echo 0 > /proc/sys/vm/nr_hugepages
(echo_port "$1" 1 2) 2>&1 | sed 's/^/BARE /'
echo 72 > /sys/devices/system/node/node1/hugepages/hugepages-2048kB/nr_hugepages
echo 8 > /sys/devices/system/node/node0/hugepages/hugepages-2048kB/nr_hugepages

touch /tmp/ONE /tmp/TWO
trap 'sed "s/^/ONE /" /tmp/ONE; sed "s/^/TWO /" /tmp/TWO' EXIT
(echo_port "$1" 1 2 --backup "$2" --resets) >> /tmp/ONE 2>&1 &
one=$!
(echo_port "$3" 2 1) >> /tmp/TWO 2>&1 &
two=$!
flows '^link up 2, down 0, good [1-9]'
kill -s USR1 $one
flows '^link up 3, down 1'
flows '^link up 3, down 2'
kill -s TERM $one $two
wait $one
wait $two
echo "BARE all is well"
