#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/lint/proto.sh FILE...
#
# One file at a time, because the copies of earlier releases define the same names.
set -e
for file; do
  protoc --fatal_warnings --descriptor_set_out=/dev/null "$file"
done
