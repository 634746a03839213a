# SPDX-License-Identifier: Apache-2.0
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests make namespaces and loop devices, and use io_uring. The host's /dev shows new loop devices.
      options: --privileged --init --ipc=host --volume /dev:/dev --volume /var/tmp
    steps:
      - name: Install what the next steps need
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linter compares with the last release
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/leat/lint
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - name: Test
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: results
          path: build-test/results
