#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/lint/css.sh FILE...
set -e
for file; do
  sassc "$file" >/dev/null
done
