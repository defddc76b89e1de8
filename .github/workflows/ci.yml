# SPDX-License-Identifier: GPL-3.0-or-later
# This workflow has not run yet, because the project is not hosted. See .ci/README.md.
name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {image: 'gcc:16', script: .ci/run}  # Debian with GCC 16 in /usr/local
          - {image: 'almalinux:9', script: .ci/rhel}
          - {image: 'almalinux:10', script: .ci/rhel}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: ${{ matrix.image }}
      # The tests create namespaces, and load eBPF programs.
      options: --privileged --init
    steps:
      - name: Install git and make
        run: dnf -y install git-core make || { apt-get update && apt-get install -y git make ca-certificates; }
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: {node-version: 26}
      - run: ${{ matrix.script }}
