#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stands in for ssh: runs the last argument in the test host whose process 1 has the id before it.
# The id "off" stands for a host that does not answer.
[ "${*: -2:1}" != off ] || exit 255
exec nsenter --target "${*: -2:1}" --mount --pid --net --uts --ipc --root --wd \
  env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c "${*: -1}"
