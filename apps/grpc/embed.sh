#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints a file's bytes as the initializer of a C array.
od -An -v -tu1 "$1" | sed 's/[0-9]\{1,\}/&,/g'
