# SPDX-License-Identifier: Apache-2.0
name: soak
on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    name: ${{ matrix.preset }}, ${{ matrix.hours }} h
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - {preset: release, hours: 2}
          - {preset: asan, hours: 0.5}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: >-
          .github/debian sh -ec 'tests/install-deps;
          cmake --preset ${{ matrix.preset }}; cmake --build --preset ${{ matrix.preset }} --target covey;
          COVEY_BIN=build/${{ matrix.preset }}/covey setarch -R
          tests/soak/run --hours ${{ matrix.hours }} --seed ${{ github.run_number }} --out build/soak'
      - if: always()
        run: mkdir results && sudo find build/soak -maxdepth 1 -name '*.*' -type f -exec install -m 644 -t results {} +
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: soak-${{ matrix.preset }}
          path: results
  long:
    uses: ./.github/workflows/long.yml
