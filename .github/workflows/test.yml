# SPDX-License-Identifier: Apache-2.0
name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    name: tests/run
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: .github/debian tests/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-all
          path: build/test-logs
