#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints what this host is, as a JSON object. Changes nothing, and needs no Leat.
#
# Usage: state.sh DATA_DIR
set -u

key() { sed -n "s/^$1: *[\"']\?\([0-9A-Fa-f-]*\).*/\1/p" /etc/leat/leat.yaml 2>/dev/null; }
is() { if "$@" >/dev/null 2>&1; then echo true; else echo false; fi; }
runs() { systemctl is-active "$1" | grep -qvx -e inactive -e failed; }

id=$(key node)
listed=$(grep -so '^[ {-]*id: *[0-9][0-9]*' /etc/leat/leat.yaml | grep -o '[0-9]*$' | paste -sd, -)
cat <<END
{"id": ${id:-0}, "cluster": "$(key cluster | tr A-F a-f)", "listed": [$listed],
 "unit": "$(systemctl is-enabled leat 2>/dev/null)", "runs": $(is runs leat), "drills": $(is runs leat-drill),
 "has_node": $(is test -e "$1/identity"), "has_copy": $(is test -d "$1.standby"),
 "is_promoted": $(is test -e "$1/promoted"), "has_recovered": $(is test -e "$1/recovery")}
END
