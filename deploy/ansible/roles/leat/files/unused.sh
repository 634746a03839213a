#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Fails if the host uses the node's address or one of its cards, or if a card is another kind of
# device. Changes nothing. It judges cards as dataplane/host_network.c does, but needs no Leat.
#
# Usage: unused.sh IP [CARD...]
set -eu

refuse() { echo "$1" >&2; exit 1; }

if [ -n "$1" ]; then
  found=$(ip -o address show to "$1")
  [ -z "$found" ] || refuse "the host uses $1: set leat_ip to an address of the node's own"
fi
shift
for card; do
  cd "/sys/bus/pci/devices/$card" || refuse "there is no card $card: name one that lspci -D lists"
  grep -q '^0x02' class || refuse "$card is no network card: name one that lspci -D -d ::0200 lists on this host"
  for path in net/* virtio*/net/* virtfn*/net/*; do
    [ -e "$path" ] || continue
    case $(cat vendor):$path in 0x15b3:virtfn*) continue ;; esac # an mlx5 keeps its virtual functions
    name=${path##*/}
    found=$(
      ip -4 -o address show dev "$name"
      ip -6 -o address show dev "$name" scope global
      for family in -4 -6; do ip $family route show table all; done | grep -F "dev $name " | grep -v 'proto kernel' || true
      find "$path/" -maxdepth 1 -name master -o -name 'upper_*'
    )
    [ -z "$found" ] || refuse "the host uses $card as $name: name another card, or a virtual function"
  done
done
