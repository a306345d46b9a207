# SPDX-License-Identifier: Apache-2.0
# `tests/run long`, with one job for each part: each week by soak.yml, and by hand. The artifacts long-* hold the results
# that deploy/release demands.
name: long
on:
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          parts=$(tests/run long --matrix)
          echo "parts=$parts" >>"$GITHUB_OUTPUT"
  part:
    name: tests/run ${{ matrix.part }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
          persist-credentials: false
      - run: rm -rf tests/long-results # the artifact has only this job's result
      - uses: mamba-org/setup-micromamba@v2
      - run: .github/debian tests/run ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        with:
          name: long-${{ strategy.job-index }}
          path: tests/long-results
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.part }}
          path: build/test-logs
