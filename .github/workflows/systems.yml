# SPDX-License-Identifier: Apache-2.0
# The tests on other systems and on Kubernetes: each week, and by hand.
name: systems
on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    name: tests/run ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [platforms, portable, kubernetes]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: .github/debian tests/run ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.part }}
          path: build/test-logs
